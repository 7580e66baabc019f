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
    let mut cluster = ZookeeperCluster::without_faults(2, 6);
    cluster.campaign(0);
    wait_for_controller(&mut cluster, ControllerEpoch(0));
    let before = cluster.zookeeper.paths();
    let mut foreign = settings(1);
    foreign.cluster_id = Some("another".to_owned());
    cluster.instances[1] = Zookeeper::new(foreign.clone());
    cluster.campaign(1);
    cluster.advance(Duration::from_secs(1));
    let reason = cluster.exits[1].clone().expect("the process exits");
    assert!(
        reason.contains("cluster-of-0")
            && reason.contains("another")
            && reason.contains("zookeeper.connect"),
        "{reason}"
    );
    assert_eq!(
        cluster.zookeeper.paths(),
        before,
        "no znode was created, not even an ephemeral one"
    );
    // A node that already belongs to a cluster also rejects an empty tree.
    let mut cluster = ZookeeperCluster::without_faults(1, 7);
    cluster.instances[0] = Zookeeper::new(foreign);
    cluster.campaign(0);
    cluster.advance(Duration::from_secs(1));
    assert!(
        cluster.exits[0]
            .as_deref()
            .is_some_and(|reason| reason.contains("does not exist"))
    );
}

#[test]
fn corrupt_state_znode_blocks_election_until_repaired() {
    let mut cluster = ZookeeperCluster::without_faults(2, 8);
    campaign_all(&mut cluster);
    let (instance, epoch) = wait_for_controller(&mut cluster, ControllerEpoch(0));
    cluster.commit(instance, epoch, Ticket(1), large_topic("t", 2));
    cluster.advance(Duration::from_millis(100));
    let path = "/brokers/topics/t/partitions/1/state";
    let (good, _) = cluster.znode(path).expect("a state");
    cluster.set_znode(path, "no JSON");
    // The controller of the previous epoch would undo the write.
    assert_eq!(epoch, ControllerEpoch(1));
    cluster.set_znode("/controller_epoch", "2");
    cluster.delete_controller();
    cluster.advance(Duration::from_secs(20));
    let election_count = |cluster: &ZookeeperCluster| {
        cluster
            .events
            .iter()
            .flatten()
            .filter(|event| matches!(event, StoreEvent::Elected { .. }))
            .count()
    };
    assert_eq!(
        election_count(&cluster),
        1,
        "no controller while a znode is corrupt"
    );
    assert!(cluster.znode(path).is_some());
    let set = Write::Set {
        path: format!("/a/chroot{path}"),
        data: good,
        version: None,
    };
    cluster
        .zookeeper
        .write_as_operator(cluster.now.instant, &[set])
        .expect("repaired");
    cluster.advance(Duration::from_secs(12));
    assert_eq!(election_count(&cluster), 2);
}

/// Creates the znodes of `import/kafka-3.9.1.txt` below the chroot.
fn create_kafka_znodes(cluster: &mut ZookeeperCluster) {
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
    let now = cluster.now.instant;
    for (path, data) in roots.into_iter().chain(below) {
        let create = Write::Create {
            path,
            data,
            ephemeral: false,
        };
        cluster
            .zookeeper
            .write_as_operator(now, &[create])
            .expect("a parent");
    }
}

/// Returns all znodes below the chroot.
fn all_znodes(cluster: &ZookeeperCluster) -> crate::ZnodeTree {
    let paths = cluster.zookeeper.paths().into_iter();
    let below = paths.filter_map(|path| {
        let node = cluster.zookeeper.get(&path)?;
        Some((path.strip_prefix("/a/chroot")?.to_owned(), node))
    });
    below.filter(|(path, _)| !path.is_empty()).collect()
}

#[test]
fn kafka_znodes_are_loaded_only_after_import() {
    let mut cluster = ZookeeperCluster::without_faults(2, 4);
    create_kafka_znodes(&mut cluster);
    let before = all_znodes(&cluster);
    campaign_all(&mut cluster);
    cluster.advance(Duration::from_secs(2));
    for exit in &cluster.exits {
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
    assert_eq!(contents(&all_znodes(&cluster)), contents(&before));
    for write in crate::plan_import(&before)
        .expect("no import blockers")
        .writes
    {
        let below = write.into_iter().map(|mut write| {
            write.prepend_chroot("/a/chroot");
            write
        });
        let below: Vec<_> = below.collect();
        cluster
            .zookeeper
            .write_as_operator(cluster.now.instant, &below)
            .expect("it fits");
    }
    cluster.exits = vec![None; 2];
    cluster.restart(0);
    cluster.restart(1);
    let (instance, epoch) = wait_for_controller(&mut cluster, ControllerEpoch(0));
    assert_eq!(epoch, ControllerEpoch(2));
    let read = reported_records(&cluster.events[instance]);
    let count = |name: &str| read.iter().filter(|record| record.name() == name).count();
    assert_eq!(count("TopicRecord"), 2);
    assert_eq!(count("PartitionRecord"), 7);
    assert_eq!(count("RegisterBrokerRecord"), 3);
    assert_eq!(cluster.exits, [None, None]);
}

#[test]
fn malformed_znode_blocks_election_without_deleting_data() {
    let cases: [(&str, &str); 8] = [
        ("/brokers/topics/orders", "{"),
        ("/brokers/topics/orders", r#"{"version":7}"#),
        ("/brokers/topics/orders/partitions/0/state", "[]"),
        ("/config/topics/orders", "null"),
        ("/latest_producer_id_block", r#"{"version":1}"#),
        ("/highwater/features", "7"),
        ("/highwater/brokers/1", r#"{"version":1,"epoch":"x"}"#),
        ("/controller_epoch", "many"),
    ];
    for (path, data) in cases {
        let mut cluster = ZookeeperCluster::without_faults(1, 4);
        create_kafka_znodes(&mut cluster);
        let plan = crate::plan_import(&all_znodes(&cluster)).expect("no import blockers");
        for write in plan.writes.concat() {
            if let Write::Create { path, data, .. } = write {
                let path = format!("/a/chroot{path}");
                let ephemeral = false;
                let create = Write::Create {
                    path,
                    data,
                    ephemeral,
                };
                cluster
                    .zookeeper
                    .write_as_operator(cluster.now.instant, &[create])
                    .expect("it fits");
            }
        }
        cluster.set_znode(path, data);
        let before: Vec<String> = all_znodes(&cluster).into_keys().collect();
        campaign_all(&mut cluster);
        cluster.advance(Duration::from_secs(12));
        let is_elected = cluster.events[0]
            .iter()
            .any(|event| matches!(event, StoreEvent::Elected { .. }));
        assert!(!is_elected, "{path}");
        let after = all_znodes(&cluster);
        assert!(before.iter().all(|path| after.contains_key(path)), "{path}");
        assert_eq!(cluster.znode(path).expect("it is there").0, data, "{path}");
    }
}

#[test]
fn no_controller_is_active_while_epoch_znode_is_corrupt() {
    let mut cluster = ZookeeperCluster::without_faults(2, 4);
    campaign_all(&mut cluster);
    let (first, epoch) = wait_for_controller(&mut cluster, ControllerEpoch(0));
    cluster.set_znode("/controller_epoch", "many");
    cluster.commit(first, epoch, Ticket(1), large_topic("orders", 1));
    cluster.advance(Duration::from_secs(12));
    let lost = StoreEvent::LeadershipLost { epoch };
    assert!(
        cluster.events[first].contains(&lost),
        "the commit is rejected"
    );
    assert_eq!(cluster.exits, [None, None]);
    cluster.set_znode("/controller_epoch", "7");
    let (_, next) = wait_for_controller(&mut cluster, epoch);
    assert_eq!(next, ControllerEpoch(8));
}

#[test]
fn restored_backup_blocks_election_until_epoch_is_raised() {
    let mut cluster = ZookeeperCluster::without_faults(2, 4);
    campaign_all(&mut cluster);
    let (_, epoch) = wait_for_controller(&mut cluster, ControllerEpoch(0));
    assert_eq!(epoch, ControllerEpoch(1));
    for instance in 0..2 {
        let (now, client) = (cluster.now.instant, cluster.client(instance));
        cluster.zookeeper.crash_client(now, client);
        cluster.restarts[instance] += 1;
        cluster.instances[instance] = Zookeeper::new(ZookeeperSettings {
            highest_seen_epoch: ControllerEpoch(6),
            ..settings(instance)
        });
        cluster.events[instance].clear();
        cluster.campaign(instance);
    }
    cluster.advance(Duration::from_secs(12));
    let is_elected = |event: &StoreEvent| matches!(event, StoreEvent::Elected { .. });
    assert!(!cluster.events.iter().flatten().any(is_elected));
    assert_eq!(cluster.exits, [None, None]);
    cluster.set_znode("/controller_epoch", "6");
    let (_, next) = wait_for_controller(&mut cluster, ControllerEpoch(0));
    assert_eq!(next, ControllerEpoch(7));
}

#[test]
fn missing_commit_znode_blocks_election_without_busy_retries() {
    let mut cluster = ZookeeperCluster::without_faults(1, 4);
    campaign_all(&mut cluster);
    let (_, epoch) = wait_for_controller(&mut cluster, ControllerEpoch(0));
    let path = "/a/chroot/highwater/commit".to_owned();
    let (delete, version) = (path.clone(), None);
    let delete = Write::Delete {
        path: delete,
        version,
    };
    let now = cluster.now.instant;
    cluster
        .zookeeper
        .write_as_operator(now, &[delete])
        .expect("it is there");
    cluster.delete_controller();
    let before = cluster.events[0].len();
    let requests_before = cluster.request_count;
    cluster.advance(Duration::from_secs(12));
    assert!(
        cluster.request_count - requests_before < 100,
        "{} requests",
        cluster.request_count - requests_before
    );
    assert!(
        !cluster.events[0][before..]
            .iter()
            .any(|event| matches!(event, StoreEvent::Elected { .. }))
    );
    let create = Write::Create {
        path,
        data: Bytes::new(),
        ephemeral: false,
    };
    let now = cluster.now.instant;
    cluster
        .zookeeper
        .write_as_operator(now, &[create])
        .expect("there is none");
    wait_for_controller(&mut cluster, epoch);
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
    let mut cluster = ZookeeperCluster::without_faults(1, 4);
    campaign_all(&mut cluster);
    let (_, epoch) = wait_for_controller(&mut cluster, ControllerEpoch(0));
    cluster.commit(0, epoch, Ticket(1), vec![block(1_000).into()]);
    cluster.advance(Duration::from_secs(1));
    let path = "/latest_producer_id_block";
    let delete = Write::Delete {
        path: format!("/a/chroot{path}"),
        version: None,
    };
    let now = cluster.now.instant;
    cluster
        .zookeeper
        .write_as_operator(now, &[delete])
        .expect("it is there");
    // The write of the current controller is rejected. The next controller sees that the znode is
    // gone.
    cluster.commit(0, epoch, Ticket(2), vec![block(2_000).into()]);
    let (_, epoch) = wait_for_controller(&mut cluster, epoch);
    assert_eq!(next(&cluster.events[0]), Some(1_000));
    cluster.commit(0, epoch, Ticket(3), vec![block(2_000).into()]);
    cluster.advance(Duration::from_secs(1));
    let (data, _) = cluster.znode(path).expect("it is there again");
    assert!(data.windows(6).any(|it| it == b"\"1999\""));
    // Another process recreates the znode without data.
    cluster.set_znode(path, "");
    cluster.restart(0);
    wait_for_controller(&mut cluster, epoch);
    assert_eq!(next(&cluster.events[0]), Some(2_000));
}

#[test]
fn running_node_survives_deletion_of_cluster_id_znode() {
    let mut cluster = ZookeeperCluster::without_faults(1, 6);
    cluster.campaign(0);
    wait_for_controller(&mut cluster, ControllerEpoch(0));
    let (now, client) = (cluster.now.instant, cluster.client(0));
    let delete = Write::Delete {
        path: "/a/chroot/cluster/id".to_owned(),
        version: None,
    };
    let deleted = cluster.zookeeper.write_as_operator(now, &[delete]);
    deleted.expect("the znode exists");
    cluster.zookeeper.expire(now, client);
    cluster.advance(Duration::from_secs(10));
    assert_eq!(cluster.exits[0], None);
    assert!(!cluster.instances[0].is_registered());
    assert_eq!(cluster.znode("/controller"), None);
}
