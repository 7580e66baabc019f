//! Tests for unexpected znodes: those of another cluster or of Kafka, corrupt ones, and ones
//! restored from an old backup.

use std::time::Duration;

use bytes::Bytes;
use environment::{Stat, Write};
use metadata::Record;
use metadata::records::ProducerIdsRecord;
use types::ControllerEpoch;

use super::{ZookeeperCluster, large_topic, reported_records, settings, wait_for_controller};
use crate::tests::{TestCluster, campaign_all};
use crate::{StoreEvent, Ticket, Zookeeper, ZookeeperSettings};

#[test]
fn cluster_id_mismatch_exits_without_changing_znodes() {
    let mut instances = ZookeeperCluster::without_faults(2, 6);
    instances.campaign(0);
    wait_for_controller(&mut instances, ControllerEpoch(0));
    let before = instances.zookeeper.paths();
    let mut stranger = settings(1);
    stranger.cluster_id = Some("another".to_owned());
    instances.instances[1] = Zookeeper::new(stranger.clone());
    instances.campaign(1);
    instances.advance(Duration::from_secs(1));
    let reason = instances.exits[1].clone().expect("the process exits");
    assert!(
        reason.contains("cluster-of-0")
            && reason.contains("another")
            && reason.contains("zookeeper.connect"),
        "{reason}"
    );
    assert_eq!(
        instances.zookeeper.paths(),
        before,
        "no znode was created, not even an ephemeral one"
    );
    // A node that already belongs to a cluster also rejects an empty tree.
    let mut instances = ZookeeperCluster::without_faults(1, 7);
    instances.instances[0] = Zookeeper::new(stranger);
    instances.campaign(0);
    instances.advance(Duration::from_secs(1));
    assert!(
        instances.exits[0]
            .as_deref()
            .is_some_and(|reason| reason.contains("does not exist"))
    );
}

#[test]
fn corrupt_state_znode_blocks_election_until_repaired() {
    let mut instances = ZookeeperCluster::without_faults(2, 8);
    campaign_all(&mut instances);
    let (instance, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    instances.commit(instance, epoch, Ticket(1), large_topic("t", 2));
    instances.advance(Duration::from_millis(100));
    let path = "/brokers/topics/t/partitions/1/state";
    let (good, _) = instances.znode(path).expect("a state");
    instances.set_znode(path, "no JSON");
    instances.delete_controller();
    instances.advance(Duration::from_secs(20));
    let wins = |instances: &ZookeeperCluster| {
        instances
            .events
            .iter()
            .flatten()
            .filter(|event| matches!(event, StoreEvent::Elected { .. }))
            .count()
    };
    assert_eq!(
        wins(&instances),
        1,
        "no controller while a znode is corrupt"
    );
    assert!(instances.znode(path).is_some());
    let set = Write::Set {
        path: format!("/a/chroot{path}"),
        data: good,
        version: None,
    };
    instances
        .zookeeper
        .write_as_operator(instances.now.instant, &[set])
        .expect("repaired");
    instances.advance(Duration::from_secs(12));
    assert_eq!(wins(&instances), 2);
}

/// Creates the znodes of `import/kafka-3.9.1.txt` below the chroot.
fn create_kafka_znodes(instances: &mut ZookeeperCluster) {
    let mut tree: crate::ZnodeTree = include_str!("../../zookeeper/import/kafka-3.9.1.txt")
        .lines()
        .map(|line| {
            let mut words = line.splitn(3, ' ');
            let path = words.next().unwrap_or_default().to_owned();
            let data = words.nth(1).filter(|data| *data != "-").unwrap_or_default();
            (path, (Bytes::from_static(data.as_bytes()), Stat::default()))
        })
        .collect();
    tree.remove("/");
    let roots = ["/a".to_owned(), "/a/chroot".to_owned()].map(|path| (path, Bytes::new()));
    let below = tree
        .into_iter()
        .map(|(path, (data, _))| (format!("/a/chroot{path}"), data));
    let now = instances.now.instant;
    for (path, data) in roots.into_iter().chain(below) {
        let create = Write::Create {
            path,
            data,
            ephemeral: false,
        };
        instances
            .zookeeper
            .write_as_operator(now, &[create])
            .expect("a parent");
    }
}

/// Returns all znodes below the chroot.
fn tree(instances: &ZookeeperCluster) -> crate::ZnodeTree {
    let paths = instances.zookeeper.paths().into_iter();
    let below = paths.filter_map(|path| {
        let node = instances.zookeeper.get(&path)?;
        Some((path.strip_prefix("/a/chroot")?.to_owned(), node))
    });
    below.filter(|(path, _)| !path.is_empty()).collect()
}

#[test]
fn kafka_znodes_are_untouched_before_import_and_loaded_after() {
    let mut instances = ZookeeperCluster::without_faults(2, 4);
    create_kafka_znodes(&mut instances);
    let before = tree(&instances);
    campaign_all(&mut instances);
    instances.advance(Duration::from_secs(2));
    for exit in &instances.exits {
        let reason = exit.as_deref().expect("the process exits");
        assert!(
            reason.contains("highwater cluster import-zookeeper"),
            "{reason}"
        );
    }
    let contents = |tree: &crate::ZnodeTree| {
        let all = tree.iter();
        all.map(|(path, (data, _))| (path.clone(), data.clone()))
            .collect::<Vec<_>>()
    };
    assert_eq!(contents(&tree(&instances)), contents(&before));
    for write in crate::plan_import(&before)
        .expect("no import blockers")
        .writes
    {
        let below = write.into_iter().map(|write| match write {
            Write::Create {
                path,
                data,
                ephemeral,
            } => Write::Create {
                path: format!("/a/chroot{path}"),
                data,
                ephemeral,
            },
            other => panic!("{other:?}"),
        });
        let below: Vec<_> = below.collect();
        instances
            .zookeeper
            .write_as_operator(instances.now.instant, &below)
            .expect("it fits");
    }
    instances.exits = vec![None; 2];
    instances.restart(0);
    instances.restart(1);
    let (instance, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    assert_eq!(epoch, ControllerEpoch(2));
    let read = reported_records(&instances.events[instance]);
    let count = |name: &str| read.iter().filter(|record| record.name() == name).count();
    assert_eq!(count("TopicRecord"), 2);
    assert_eq!(count("PartitionRecord"), 7);
    assert_eq!(count("RegisterBrokerRecord"), 3);
    assert_eq!(instances.exits, [None, None]);
}

#[test]
fn malformed_znode_blocks_election_and_nothing_is_deleted() {
    let wrong: [(&str, &str); 8] = [
        ("/brokers/topics/orders", "{"),
        ("/brokers/topics/orders", r#"{"version":7}"#),
        ("/brokers/topics/orders/partitions/0/state", "[]"),
        ("/config/topics/orders", "null"),
        ("/latest_producer_id_block", r#"{"version":1}"#),
        ("/highwater/features", "7"),
        ("/highwater/brokers/1", r#"{"version":1,"epoch":"x"}"#),
        ("/controller_epoch", "many"),
    ];
    for (path, data) in wrong {
        let mut instances = ZookeeperCluster::without_faults(1, 4);
        create_kafka_znodes(&mut instances);
        let survey = crate::plan_import(&tree(&instances)).expect("no import blockers");
        for write in survey.writes.concat() {
            if let Write::Create { path, data, .. } = write {
                let path = format!("/a/chroot{path}");
                let ephemeral = false;
                let create = Write::Create {
                    path,
                    data,
                    ephemeral,
                };
                instances
                    .zookeeper
                    .write_as_operator(instances.now.instant, &[create])
                    .expect("it fits");
            }
        }
        instances.set_znode(path, data);
        let before: Vec<String> = tree(&instances).into_keys().collect();
        campaign_all(&mut instances);
        instances.advance(Duration::from_secs(12));
        let won = instances.events[0]
            .iter()
            .any(|event| matches!(event, StoreEvent::Elected { .. }));
        assert!(!won, "{path}");
        let after = tree(&instances);
        assert!(before.iter().all(|path| after.contains_key(path)), "{path}");
        assert_eq!(
            instances.znode(path).expect("it is there").0,
            data,
            "{path}"
        );
    }
}

#[test]
fn corrupt_epoch_deposes_controller_until_repaired() {
    let mut instances = ZookeeperCluster::without_faults(2, 4);
    campaign_all(&mut instances);
    let (first, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    instances.set_znode("/controller_epoch", "many");
    instances.commit(first, epoch, Ticket(1), large_topic("orders", 1));
    instances.advance(Duration::from_secs(12));
    let lost = StoreEvent::LeadershipLost { epoch };
    assert!(
        instances.events[first].contains(&lost),
        "the commit is rejected"
    );
    assert_eq!(instances.exits, [None, None]);
    instances.set_znode("/controller_epoch", "7");
    let (_, next) = wait_for_controller(&mut instances, epoch);
    assert_eq!(next, ControllerEpoch(8));
}

#[test]
fn restored_backup_blocks_election_until_epoch_is_raised() {
    let mut instances = ZookeeperCluster::without_faults(2, 4);
    campaign_all(&mut instances);
    let (_, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    assert_eq!(epoch, ControllerEpoch(1));
    for instance in 0..2 {
        let (now, client) = (instances.now.instant, instances.client(instance));
        instances.zookeeper.crash_client(now, client);
        instances.restarts[instance] += 1;
        instances.instances[instance] = Zookeeper::new(ZookeeperSettings {
            highest_seen_epoch: ControllerEpoch(6),
            ..settings(instance)
        });
        instances.events[instance].clear();
        instances.campaign(instance);
    }
    instances.advance(Duration::from_secs(12));
    let won = |event: &StoreEvent| matches!(event, StoreEvent::Elected { .. });
    assert!(!instances.events.iter().flatten().any(won));
    assert_eq!(instances.exits, [None, None]);
    instances.set_znode("/controller_epoch", "6");
    let (_, next) = wait_for_controller(&mut instances, ControllerEpoch(0));
    assert_eq!(next, ControllerEpoch(7));
}

#[test]
fn missing_commit_znode_blocks_election_without_busy_retries() {
    let mut instances = ZookeeperCluster::without_faults(1, 4);
    campaign_all(&mut instances);
    let (_, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    let path = "/a/chroot/highwater/commit".to_owned();
    let (delete, version) = (path.clone(), None);
    let delete = Write::Delete {
        path: delete,
        version,
    };
    let now = instances.now.instant;
    instances
        .zookeeper
        .write_as_operator(now, &[delete])
        .expect("it is there");
    instances.delete_controller();
    let before = instances.events[0].len();
    let asked = instances.request_count;
    instances.advance(Duration::from_secs(12));
    assert!(
        instances.request_count - asked < 100,
        "{} requests",
        instances.request_count - asked
    );
    assert!(
        !instances.events[0][before..]
            .iter()
            .any(|event| matches!(event, StoreEvent::Elected { .. }))
    );
    let create = Write::Create {
        path,
        data: Bytes::new(),
        ephemeral: false,
    };
    let now = instances.now.instant;
    instances
        .zookeeper
        .write_as_operator(now, &[create])
        .expect("there is none");
    wait_for_controller(&mut instances, epoch);
}

#[test]
fn producer_ids_are_not_reused_after_block_znode_is_deleted() {
    let next = |reported: &[StoreEvent]| {
        let ids = reported_records(reported).into_iter().rev();
        let mut ids = ids.filter_map(|record| match record {
            Record::ProducerIds(record) => Some(record.next_producer_id),
            _ => None,
        });
        ids.next()
    };
    let block = |next_producer_id| ProducerIdsRecord {
        broker_id: 1,
        broker_epoch: 4,
        next_producer_id,
    };
    let mut instances = ZookeeperCluster::without_faults(1, 4);
    campaign_all(&mut instances);
    let (_, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    instances.commit(0, epoch, Ticket(1), vec![block(1_000).into()]);
    instances.advance(Duration::from_secs(1));
    let path = "/latest_producer_id_block";
    let delete = Write::Delete {
        path: format!("/a/chroot{path}"),
        version: None,
    };
    let now = instances.now.instant;
    instances
        .zookeeper
        .write_as_operator(now, &[delete])
        .expect("it is there");
    // The write of the current controller is rejected. The next controller sees that the znode is
    // gone.
    instances.commit(0, epoch, Ticket(2), vec![block(2_000).into()]);
    let (_, epoch) = wait_for_controller(&mut instances, epoch);
    assert_eq!(next(&instances.events[0]), Some(1_000));
    instances.commit(0, epoch, Ticket(3), vec![block(2_000).into()]);
    instances.advance(Duration::from_secs(1));
    let (data, _) = instances.znode(path).expect("it is there again");
    assert!(data.windows(6).any(|it| it == b"\"1999\""));
    // Another process recreates the znode without data.
    instances.set_znode(path, "");
    instances.restart(0);
    wait_for_controller(&mut instances, epoch);
    assert_eq!(next(&instances.events[0]), Some(2_000));
}

#[test]
fn running_node_survives_deletion_of_cluster_id_znode() {
    let mut instances = ZookeeperCluster::without_faults(1, 6);
    instances.campaign(0);
    wait_for_controller(&mut instances, ControllerEpoch(0));
    let (now, client) = (instances.now.instant, instances.client(0));
    let delete = Write::Delete {
        path: "/a/chroot/cluster/id".to_owned(),
        version: None,
    };
    let deleted = instances.zookeeper.write_as_operator(now, &[delete]);
    deleted.expect("the znode exists");
    instances.zookeeper.expire(now, client);
    instances.advance(Duration::from_secs(10));
    assert_eq!(instances.exits[0], None);
    assert!(!instances.instances[0].is_registered());
    assert_eq!(instances.znode("/controller"), None);
}
// RENAME all instances cluster
// RENAME all stranger foreign
// RENAME all survey plan
// RENAME all wrong cases
// RENAME all won is_elected
// RENAME all wins election_count
// RENAME all asked requests_before
