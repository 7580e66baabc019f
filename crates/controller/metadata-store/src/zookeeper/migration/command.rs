//! Checks an operator's request against the znodes, and plans the write that submits it.

use std::collections::{BTreeMap, BTreeSet};

use environment::Write;
use metadata::Record;
use types::{BrokerId, ControllerEpoch};

use super::super::import::{ZnodeTree, child_names};
use super::super::znodes::migration::{Migration, MigrationPhase as Phase, QuorumOffer};
use super::super::znodes::{ReadContext, content, paths, read_tree_lenient};
use super::copy;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MigrationCommand {
    Migrate,
    Rollback,
    Finalize,
}

/// The amount of metadata in ZooKeeper.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MigrationSummary {
    pub topics: usize,
    pub partitions: usize,
    pub acls: usize,
    pub users: usize,
    pub quotas: usize,
}

#[derive(Clone, Debug)]
pub struct MigrationPlan {
    pub cluster_id: String,
    /// The state after the write.
    pub migration: Migration,
    /// The metadata to copy, if the write starts a migration.
    pub summary: Option<MigrationSummary>,
    /// `None` if the request has already been submitted.
    pub write: Option<Write>,
}

impl Migration {
    /// The path of the znode, relative to the chroot.
    pub const PATH: &str = paths::MIGRATION;

    /// Returns the latest migration in `tree`, if there is one.
    pub fn find(tree: &ZnodeTree) -> Result<Option<Self>, String> {
        parse(tree, paths::MIGRATION, Self::read)
    }
}

fn parse<T>(
    tree: &ZnodeTree,
    path: &str,
    read: impl FnOnce(&[u8]) -> Result<T, String>,
) -> Result<Option<T>, String> {
    let parsed = tree
        .get(path)
        .map(|(data, _)| content::with_path(path, read(data)));
    parsed.transpose().map_err(|error| error.to_string())
}

/// Plans `command`, or returns all reasons that prevent it. `settings` are a broker's values of
/// [`QuorumOffer::settings`].
pub fn plan_migration_command(
    tree: &ZnodeTree,
    command: MigrationCommand,
    settings: &BTreeMap<String, String>,
) -> Result<MigrationPlan, Vec<String>> {
    use MigrationCommand::{Finalize, Migrate, Rollback};
    let reject = |reason: &str| Err(vec![reason.to_owned()]);
    let cluster_id =
        parse(tree, paths::CLUSTER_ID, content::read_cluster_id).map_err(|it| vec![it])?;
    let Some(cluster_id) = cluster_id.filter(|_| tree.contains_key(paths::COMMIT)) else {
        return reject("zookeeper.connect does not name a Highwater cluster");
    };
    let current = Migration::find(tree).map_err(|it| vec![it])?;
    let current = current.filter(|it| command != Migrate || !is_void(it, tree));
    let (quorum, phase, summary) = match (command, current.clone().map(|it| (it.quorum, it.phase)))
    {
        (Migrate, None | Some((_, Phase::RolledBack))) => {
            let (offer, summary) = check_readiness(tree, &cluster_id, settings)?;
            (offer.quorum, Phase::Requested, Some(summary))
        }
        (Migrate | Finalize, Some((_, Phase::RollingBack))) => {
            return reject("a rollback is in progress");
        }
        (Migrate, Some((quorum, phase))) => (quorum, phase, None),
        (Rollback | Finalize, None) => return reject("no migration has started"),
        (Rollback, Some((_, Phase::Finalizing | Phase::Finalized))) => {
            return reject("the migration is finalized");
        }
        (Rollback, Some((quorum, Phase::Requested | Phase::RolledBack))) => {
            (quorum, Phase::RolledBack, None)
        }
        (Rollback, Some((quorum, _))) => (quorum, Phase::RollingBack, None),
        (Finalize, Some((quorum, Phase::OnQuorum))) => (quorum, Phase::Finalizing, None),
        (Finalize, Some((quorum, phase @ (Phase::Finalizing | Phase::Finalized)))) => {
            (quorum, phase, None)
        }
        (Finalize, Some(_)) => return reject("the quorum does not have the metadata yet"),
    };
    let migration = Migration {
        quorum,
        phase,
        error: None,
    };
    let (path, data) = (paths::MIGRATION.to_owned(), migration.encode());
    let write = match tree.get(&path).map(|(_, stat)| stat.version) {
        _ if current.is_some_and(|it| it.phase == phase) => None,
        None => Some(Write::Create {
            path,
            data,
            ephemeral: false,
        }),
        version => Some(Write::Set {
            path,
            data,
            version,
        }),
    };
    Ok(MigrationPlan {
        cluster_id,
        migration,
        summary,
        write,
    })
}

/// Returns whether a request is for a quorum that was replaced before it could act.
fn is_void(migration: &Migration, tree: &ZnodeTree) -> bool {
    let offer = parse(tree, paths::QUORUM_OFFER, QuorumOffer::read).unwrap_or_default();
    migration.phase == Phase::Requested
        && offer.is_some_and(|it| it.quorum.id != migration.quorum.id)
}

fn check_readiness(
    tree: &ZnodeTree,
    cluster_id: &str,
    settings: &BTreeMap<String, String>,
) -> Result<(QuorumOffer, MigrationSummary), Vec<String>> {
    let offer = parse(tree, paths::QUORUM_OFFER, QuorumOffer::read).map_err(|it| vec![it])?;
    let offer = offer.ok_or_else(|| {
        vec![format!(
            "no quorum is waiting: format new controllers with the cluster ID {cluster_id}, and \
             start them with zookeeper.connect and zookeeper.metadata.migration.enable=true"
        )]
    })?;
    let ids = |parent| -> BTreeSet<BrokerId> {
        let names = child_names(tree, parent).into_iter();
        names
            .filter_map(|it| it.parse().ok().map(BrokerId))
            .collect()
    };
    let mut blockers = Vec::new();
    for id in ids(paths::BROKER_IDS).difference(&offer.reached_by) {
        blockers.push(format!(
            "broker {id} has not reached the quorum's leader: it must run this release, and the \
             controller listener must accept its inter-broker protocol and credentials"
        ));
    }
    for id in ids(paths::BROKERS)
        .iter()
        .filter(|it| offer.quorum.controllers.contains_key(it))
    {
        blockers.push(format!(
            "node.id {id} belongs to a broker: give the controller another one"
        ));
    }
    for (key, value) in settings {
        let theirs = offer.settings.get(key).map_or("not set", String::as_str);
        if theirs != value {
            blockers.push(format!(
                "{key} is {value:?} on the broker, but {theirs:?} on the controllers: copy it to \
                 their files"
            ));
        }
    }
    // The cluster is running, so the znodes of a topic may have been read during a change.
    let context = ReadContext::new(tree, ControllerEpoch(i32::MAX));
    let records = read_tree_lenient(tree, &context).0.records;
    let summary = summarize(&records);
    blockers.extend(copy::check_passwords(records).err());
    match blockers.is_empty() {
        true => Ok((offer, summary)),
        false => Err(blockers),
    }
}

fn summarize(records: &[Record]) -> MigrationSummary {
    let (mut summary, mut users) = (MigrationSummary::default(), BTreeSet::new());
    for record in records {
        match record {
            Record::Topic(_) => summary.topics += 1,
            Record::Partition(_) => summary.partitions += 1,
            Record::AccessControlEntry(_) => summary.acls += 1,
            Record::ClientQuota(_) => summary.quotas += 1,
            Record::UserScramCredential(it) => {
                summary.users += usize::from(users.insert(it.name.as_str()))
            }
            _ => {}
        }
    }
    summary
}
