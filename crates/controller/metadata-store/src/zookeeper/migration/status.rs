//! The znodes that the quorum's leader reads in each round.

use std::collections::BTreeSet;

use environment::{Operation, OperationResponse, Stat, ZookeeperError};
use types::{BrokerId, ControllerEpoch};

use super::super::operations::describe_failure;
use super::super::znodes::migration::{Migration, QuorumOffer};
use super::super::znodes::{content, paths};
use super::client::Results;

#[derive(Clone, Debug)]
pub(super) struct Status {
    pub(super) cluster_id: String,
    /// The value and version of `/controller_epoch`.
    pub(super) epoch: (ControllerEpoch, i32),
    pub(super) has_controller: bool,
    /// The content and version of the migration znode.
    pub(super) migration: Option<(Migration, i32)>,
    pub(super) offer: Option<(QuorumOffer, Stat)>,
    /// The brokers that have a ZooKeeper session.
    pub(super) brokers: BTreeSet<BrokerId>,
}

impl Status {
    pub(super) fn reads() -> Vec<Operation> {
        let znodes = [
            paths::COMMIT,
            paths::CLUSTER_ID,
            paths::CONTROLLER_EPOCH,
            paths::CONTROLLER,
            paths::MIGRATION,
            paths::QUORUM_OFFER,
        ];
        let mut reads = vec![Operation::Sync];
        reads.extend(znodes.map(|path| Operation::Get(path.to_owned())));
        reads.push(Operation::Children(paths::BROKER_IDS.to_owned()));
        reads
    }

    /// Parses the results of [`Self::reads`].
    pub(super) fn parse(results: Results) -> Result<Self, String> {
        let mut results = results.into_iter();
        if let Some(Err(error)) = results.next() {
            return Err(error.to_string());
        }
        let results = &mut results;
        let missing = |path: &str| {
            format!("the znode {path} is missing: zookeeper.connect must name a Highwater cluster")
        };
        parse_next(results, paths::COMMIT, |_| Ok(()))?.ok_or_else(|| missing(paths::COMMIT))?;
        let cluster_id = parse_next(results, paths::CLUSTER_ID, content::read_cluster_id)?;
        let epoch = parse_next(
            results,
            paths::CONTROLLER_EPOCH,
            content::read_controller_epoch,
        )?;
        let controller = parse_next(results, paths::CONTROLLER, |_| Ok(()))?;
        let migration = parse_next(results, paths::MIGRATION, Migration::read)?;
        let offer = parse_next(results, paths::QUORUM_OFFER, QuorumOffer::read)?;
        let Some(Ok(OperationResponse::Children(names))) = results.next() else {
            return Err(format!("the znode {} cannot be listed", paths::BROKER_IDS));
        };
        let (epoch, stat) = epoch.ok_or_else(|| missing(paths::CONTROLLER_EPOCH))?;
        Ok(Self {
            cluster_id: cluster_id.ok_or_else(|| missing(paths::CLUSTER_ID))?.0,
            epoch: (epoch, stat.version),
            has_controller: controller.is_some(),
            migration: migration.map(|(migration, stat)| (migration, stat.version)),
            offer,
            brokers: names
                .iter()
                .filter_map(|it| it.parse().ok().map(BrokerId))
                .collect(),
        })
    }

    pub(super) fn migration_version(&self) -> Option<i32> {
        self.migration.as_ref().map(|(_, version)| *version)
    }
}

/// Parses the next result, which is the content of `path`. Returns `None` if it does not exist.
fn parse_next<T>(
    results: &mut <Results as IntoIterator>::IntoIter,
    path: &str,
    parse: impl FnOnce(&[u8]) -> Result<T, String>,
) -> Result<Option<(T, Stat)>, String> {
    match results.next().expect("each read has a result") {
        Ok(OperationResponse::Node(data, stat)) => {
            let parsed = content::with_path(path, parse(&data));
            Ok(Some((parsed.map_err(|error| error.to_string())?, stat)))
        }
        Err(ZookeeperError::NoNode) => Ok(None),
        other => Err(format!(
            "the znode {path} cannot be read: {}",
            describe_failure(&other)
        )),
    }
}
