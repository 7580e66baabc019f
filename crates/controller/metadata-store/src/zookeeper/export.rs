//! Plans the return of a stopped cluster to Kafka 3.9.
//!
//! Highwater keeps Kafka's znodes up to date, except that a partition's ISR can be empty. Kafka
//! elects no leader for such a partition, because it does not know about eligible leader replicas.

use std::collections::BTreeMap;
use std::path::Path;

use environment::{Disk, Write};
use metadata::{
    ConfigResource, ConfigResourceType, HistoryStamp, Image, PartitionRegistration, Position,
    Record, StampCheck, Term, replay,
};
use partition_log::{ClusterIdentity, DirectoryExport};
use types::{BrokerId, Uuid};

use super::chunks::split_by_size;
use super::import::{ImportBlocker, StoppedCluster, ZnodeTree, read_stopped_cluster};
use super::leader_state::log_start;
use super::znodes::{content, paths};

/// Kafka's code for the permission type that denies.
const DENY: i8 = 2;
const RESTORE_REMEDY: &str = "Kafka would use outdated leaders and settings: start the brokers \
                              with Highwater, and run `highwater cluster accept-history`";

#[derive(Clone, Debug)]
pub struct ExportPlan {
    pub cluster_id: String,
    pub image: Image,
    /// The number of items of each kind that Kafka 3.9 will not have.
    pub dropped: BTreeMap<&'static str, usize>,
    /// Writes that perform the export; each inner list is atomic. Empty if it is complete.
    pub writes: Vec<Vec<Write>>,
    /// The image with the term of a next controller, or `None` if ZooKeeper has no history.
    history: Option<Image>,
}

impl ExportPlan {
    /// Checks that a broker's log directory can be exported, and that its stamp shows no restore of
    /// the directory or of ZooKeeper (blocking).
    pub fn check_directory(
        &self,
        disk: &dyn Disk,
        path: &Path,
        broker: BrokerId,
    ) -> Result<DirectoryExport, String> {
        let identity = ClusterIdentity {
            cluster_id: Some(self.cluster_id.clone()),
            node_id: broker,
        };
        let directory =
            DirectoryExport::check(disk, path, &identity).map_err(|error| error.to_string())?;
        let Some(stamp) = directory.history_stamp().and_then(HistoryStamp::parse) else {
            return Ok(directory);
        };
        match &self.history {
            Some(history) if history.check_stamp(stamp) == StampCheck::Contained => Ok(directory),
            _ => Err(format!(
                "{} was restored, or is newer than ZooKeeper. {RESTORE_REMEDY}",
                path.display()
            )),
        }
    }
}

/// Validates `tree` and plans its export. On failure, returns all problems found.
pub fn plan_export(tree: &ZnodeTree) -> Result<ExportPlan, Vec<ImportBlocker>> {
    // An export that has deleted the marker may have deleted any other znode of Highwater's.
    let mut readable = tree.clone();
    if !tree.contains_key(paths::COMMIT) {
        readable.retain(|path, _| !is_highwater_znode(path));
    }
    let cluster = read_stopped_cluster(&readable)?;
    let image = &cluster.image;
    let (mut writes, mut blockers) = (Vec::new(), ignored_denials(image));
    // After the handover, the export's own writes look like those of a restore.
    let has_damage = image.expects_log_end() && cluster.has_damage;
    if image.has_unaccepted_rollback() || has_damage {
        blockers.push(ImportBlocker {
            path: "/".to_owned(),
            reason: format!("znodes were restored or edited. {RESTORE_REMEDY}"),
        });
    }
    writes.extend(handover_write(tree, image));
    writes.extend(producer_id_write(tree, image));
    for topic in image.topics().iter() {
        for (index, partition) in topic.partitions.iter() {
            if !partition.in_sync.is_empty() && !partition.has_no_complete_replica() {
                continue;
            }
            let path = paths::state(topic.name.as_str(), *index);
            if partition.eligible_leaders.is_empty() {
                let reason = "no replica is known to have all records: start the brokers with \
                              Highwater until the partition has a leader, and stop them cleanly";
                blockers.push(ImportBlocker {
                    path,
                    reason: reason.to_owned(),
                });
                continue;
            }
            let partition = PartitionRegistration {
                in_sync: partition.eligible_leaders.clone(),
                ..PartitionRegistration::clone(partition)
            };
            let data = content::encode_state(&partition, cluster.controller_epoch);
            writes.push(Write::Set {
                path,
                data,
                version: Some(partition.partition_epoch.0),
            });
        }
    }
    if !blockers.is_empty() {
        return Err(blockers);
    }
    // The marker is deleted first, so that no Highwater broker starts on the remains. Children sort
    // after their parents.
    let mut own = Vec::from_iter(tree.keys().rev().filter(|path| is_highwater_znode(path)));
    own.sort_by_key(|path| *path != paths::COMMIT);
    writes.extend(own.into_iter().map(|path| Write::Delete {
        path: path.clone(),
        version: None,
    }));
    writes.extend(unfencing_write(tree));
    Ok(ExportPlan {
        dropped: count_dropped(image),
        history: with_next_term(&cluster),
        cluster_id: cluster.cluster_id,
        image: cluster.image,
        writes: split_by_size(writes),
    })
}

fn with_settings(image: &Image, settings: &[Record]) -> Image {
    let Position { epoch, offset } = image.position();
    let (after, _) = replay(image, offset + 1, epoch, settings).expect("settings always apply");
    after
}

/// Adds the term that says where the last one has ended. Returns `None` if there is no last one.
fn with_next_term(cluster: &StoppedCluster) -> Option<Image> {
    let (image, epoch) = (&cluster.image, cluster.controller_epoch.next());
    let term = Term {
        id: Uuid::ZERO,
        log: Uuid::ZERO,
        start: Position {
            epoch,
            offset: log_start(epoch),
        },
        previous_end: cluster.log_end,
    };
    (image.stamp()).map(|_| with_settings(image, &image.term_records(term)))
}

/// Returns the write that stores a block of producer IDs, if the znode is empty or outdated. Kafka
/// allocates no IDs while it is empty.
fn producer_id_write(tree: &ZnodeTree, image: &Image) -> Option<Write> {
    let (data, _) = tree.get(paths::PRODUCER_IDS)?;
    let next = image.next_producer_id().0.max(1);
    (content::read_producer_ids(data).ok()? < Some(next)).then(|| Write::Set {
        path: paths::PRODUCER_IDS.to_owned(),
        data: content::encode_producer_ids(-1, next),
        version: None,
    })
}

/// Returns the write that lets Kafka start again.
fn unfencing_write(tree: &ZnodeTree) -> Option<Write> {
    let (data, _) = tree.get(paths::KAFKA_FEATURES)?;
    (*data == content::encode_kafka_fence()).then(|| Write::Set {
        path: paths::KAFKA_FEATURES.to_owned(),
        data: content::encode_empty_features(),
        version: None,
    })
}

/// Returns the write that keeps a later import from counting as a restore. It is too late for that
/// once the marker is gone.
fn handover_write(tree: &ZnodeTree, image: &Image) -> Option<Write> {
    if !image.expects_log_end() || !tree.contains_key(paths::COMMIT) {
        return None;
    }
    let resource = ConfigResource::internal();
    let after = with_settings(image, &[image.handover_record()]);
    Some(Write::Set {
        path: paths::config(&resource)?,
        data: content::encode_config(after.config(&resource), None),
        version: None,
    })
}

/// Returns a blocker for each ACL that denies an address range, which Kafka 3.9 never matches.
fn ignored_denials(image: &Image) -> Vec<ImportBlocker> {
    let entries = image.security_and_quotas().access_control_entries.values();
    let denials = entries.filter(|it| it.permission_type == DENY && it.host.contains('/'));
    let blockers = denials.map(|it| ImportBlocker {
        path: paths::ACLS.to_owned(),
        reason: format!(
            "Kafka 3.9 would ignore the denial of {:?} for the address range {:?}: replace \
             that ACL",
            it.resource_name.as_str(),
            it.host.as_str()
        ),
    });
    blockers.collect()
}

fn is_highwater_znode(path: &str) -> bool {
    let rest = path.strip_prefix(paths::HIGHWATER_ROOT);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

fn count_dropped(image: &Image) -> BTreeMap<&'static str, usize> {
    let configs = |kind| {
        image
            .configs()
            .keys()
            .filter(|it| it.resource_type == kind)
            .count()
    };
    let counts = [
        (
            "delegation token",
            image.security_and_quotas().delegation_tokens.len(),
        ),
        ("group configuration", configs(ConfigResourceType::GROUP)),
        (
            "client metrics subscription",
            configs(ConfigResourceType::CLIENT_METRICS),
        ),
    ];
    counts.into_iter().filter(|(_, count)| *count > 0).collect()
}

#[cfg(test)]
mod tests {
    use types::PartitionIndex;

    use super::super::import::plan_import;
    use super::super::import::tests::{kafka_tree, put_znode};
    use super::*;

    const STATE: &str = "/brokers/topics/orders/partitions/0/state";

    fn apply(tree: &mut ZnodeTree, write: &Write) {
        match write.clone() {
            Write::Create { path, data, .. } | Write::Set { path, data, .. } => {
                tree.entry(path).or_default().0 = data;
            }
            other => assert!(tree.remove(other.path()).is_some()),
        }
    }

    /// Returns an imported cluster in which one partition has an empty ISR and the given ELR.
    fn stopped_cluster(eligible: &[i32]) -> ZnodeTree {
        let mut tree = kafka_tree();
        let plan = plan_import(&tree).expect("no blockers");
        plan.writes
            .concat()
            .iter()
            .for_each(|write| apply(&mut tree, write));
        let topic = plan.image.topic("orders").expect("a topic");
        let partition = PartitionRegistration {
            leader: BrokerId::NONE,
            in_sync: Vec::new(),
            eligible_leaders: eligible.iter().copied().map(BrokerId).collect(),
            last_known_eligible_leaders: vec![BrokerId(0)],
            ..PartitionRegistration::clone(topic.partition(PartitionIndex(0)).expect("a partition"))
        };
        for (path, data) in [
            (
                STATE,
                content::encode_state(&partition, plan.controller_epoch),
            ),
            (
                "/highwater/topics/orders",
                content::encode_topic_extras(topic.id),
            ),
            (
                "/highwater/topics/orders/0",
                content::encode_partition_extras(&partition),
            ),
        ] {
            put_znode(&mut tree, path, std::str::from_utf8(&data).expect("JSON"));
        }
        tree
    }

    #[test]
    fn export_fills_empty_isr_and_can_resume_after_any_write() {
        let mut tree = stopped_cluster(&[2, 1]);
        while let Some(write) = plan_export(&tree)
            .expect("no blockers")
            .writes
            .concat()
            .first()
        {
            apply(&mut tree, write);
        }
        let state = content::read_state(&tree[STATE].0).expect("a state");
        assert_eq!(state.in_sync, [BrokerId(2), BrokerId(1)]);
        assert!(tree.keys().all(|path| !path.starts_with("/highwater")));
        assert_eq!(
            tree[paths::KAFKA_FEATURES].0,
            content::encode_empty_features()
        );
    }

    #[test]
    fn imported_cluster_has_a_feature_that_stops_kafka() {
        let features = &stopped_cluster(&[1])[paths::KAFKA_FEATURES].0;
        assert!(String::from_utf8_lossy(features).contains("export-zookeeper"));
    }

    #[test]
    fn unaccepted_rollback_blocks_export() {
        let mut tree = stopped_cluster(&[1]);
        let defaults = r#"{"version":1,"config":{"highwater.unaccepted.rollback":"1"}}"#;
        put_znode(&mut tree, paths::BROKER_DEFAULTS, defaults);
        let blockers = plan_export(&tree).expect_err("Kafka would resume retention");
        assert!(
            blockers[0].reason.contains("accept-history"),
            "{blockers:?}"
        );
    }

    #[test]
    fn export_fills_empty_block_of_producer_ids() {
        let mut tree = stopped_cluster(&[1]);
        put_znode(&mut tree, paths::PRODUCER_IDS, "");
        for write in plan_export(&tree).expect("no blockers").writes.concat() {
            apply(&mut tree, &write);
        }
        let next = content::read_producer_ids(&tree[paths::PRODUCER_IDS].0);
        assert_eq!(next, Ok(Some(1)));
    }

    #[test]
    fn denied_address_range_blocks_export() {
        let mut tree = stopped_cluster(&[1]);
        let acls = r#"{"version":1,"acls":[{"principal":"User:*",
            "permissionType":"Deny","operation":"Read","host":"10.9.0.0/16"}]}"#;
        put_znode(&mut tree, "/kafka-acl/Topic/orders", acls);
        let blockers = plan_export(&tree).expect_err("the denial would not apply");
        assert!(blockers[0].reason.contains("10.9.0.0/16"), "{blockers:?}");
    }

    #[test]
    fn partition_without_complete_replica_blocks_export() {
        let blockers = plan_export(&stopped_cluster(&[])).expect_err("records may be lost");
        assert_eq!(
            Vec::from_iter(blockers.iter().map(|it| it.path.as_str())),
            [STATE]
        );
    }
}
