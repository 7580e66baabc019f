//! Tests for session expiry, restarts and duplicate broker IDs.

use std::time::Duration;

use environment_sim::SimDisk;
use metadata::records::RegisterBrokerRecord;
use types::{BrokerEpoch, ControllerEpoch};

use super::{ZookeeperCluster, new_disk, outcome_of, port, settings, wait_for_controller};
use crate::tests::{TestCluster, campaign_all, node, records, view_of, wait_for, wait_for_leader};
use crate::{SessionEpoch, Store, StoreEvent, Ticket};

#[test]
fn restarted_process_reclaims_its_znodes_immediately() {
    let mut instances = ZookeeperCluster::without_faults(1, 4);
    campaign_all(&mut instances);
    let (_, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    instances.advance(Duration::from_millis(100));
    let SessionEpoch::Session(BrokerEpoch(before)) = instances.instances[0].session_epoch(node(0))
    else {
        panic!("it has a session");
    };
    instances.restart(0);
    instances.advance(Duration::from_millis(500));
    let (_, newer) = wait_for_controller(&mut instances, epoch);
    assert_eq!(newer, epoch.next(), "long before the old session ends");
    let SessionEpoch::Session(BrokerEpoch(after)) = instances.instances[0].session_epoch(node(0))
    else {
        panic!("it has a session");
    };
    assert!(after > before);
    instances.advance(Duration::from_secs(30));
    assert!(
        instances.znode("/brokers/ids/1").is_some(),
        "expiry of the old session does not delete the new znode"
    );
    assert_eq!(wait_for_controller(&mut instances, epoch).1, newer);
}

/// Replaces the first instance with a process that uses the second node's broker ID.
fn start_second_process(instances: &mut ZookeeperCluster, disk: &SimDisk) {
    let mut other = settings(0);
    other.node = node(1);
    instances.restart_with(0, other, disk);
}

#[test]
fn process_with_duplicate_broker_id_exits() {
    let mut instances = ZookeeperCluster::without_faults(2, 5);
    campaign_all(&mut instances);
    wait_for_controller(&mut instances, ControllerEpoch(0));
    start_second_process(&mut instances, &new_disk());
    instances.advance(Duration::from_secs(2));
    let reason = instances.exits[0]
        .as_deref()
        .expect("the second process exits");
    assert!(
        reason.contains(
            "another process has registered as broker 2 and is running at localhost:9001"
        ),
        "{reason}"
    );
    assert_eq!(instances.exits[1], None);
}

#[test]
fn copied_log_directory_cannot_take_over_broker_id() {
    let mut instances = ZookeeperCluster::without_faults(2, 5);
    campaign_all(&mut instances);
    wait_for_controller(&mut instances, ControllerEpoch(0));
    instances.advance(Duration::from_millis(100));
    let znode = instances.znode("/brokers/ids/2").expect("registered");
    // Simulate another machine with the same files. The original process accepts connections but
    // does not respond.
    let clone = new_disk();
    clone.restore(&instances.disks[1].copy());
    instances.unresponsive_ports.insert(port(1));
    start_second_process(&mut instances, &clone);
    instances.advance(Duration::from_secs(30));
    let reason = instances.exits[0]
        .as_deref()
        .expect("the second process exits");
    assert!(reason.contains("does not end"), "{reason}");
    assert_eq!(instances.exits[1], None);
    assert_eq!(instances.znode("/brokers/ids/2"), Some(znode));
}

#[test]
fn node_with_new_disk_waits_for_old_session_to_expire() {
    let mut instances = ZookeeperCluster::without_faults(1, 5);
    campaign_all(&mut instances);
    let (_, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    instances.advance(Duration::from_millis(100));
    let (_, before) = instances.znode("/brokers/ids/1").expect("registered");
    instances.disks[0] = new_disk();
    instances.restart(0);
    instances.advance(Duration::from_secs(2));
    let (_, same) = instances.znode("/brokers/ids/1").expect("still there");
    assert_eq!(same, before);
    assert!(!instances.instances[0].is_registered());
    assert_eq!(wait_for_controller(&mut instances, epoch).1, epoch.next());
    assert!(instances.instances[0].is_registered());
    instances.advance(Duration::from_secs(30));
    assert_eq!(instances.exits, [None]);
}

#[test]
fn zookeeper_outage_ends_leadership_but_not_sessions() {
    let mut instances = ZookeeperCluster::without_faults(3, 9);
    campaign_all(&mut instances);
    let (instance, epoch) = wait_for_leader(&mut instances);
    instances.advance(Duration::from_millis(100));
    instances
        .zookeeper
        .set_majority(instances.now.instant, false);
    instances.advance(Duration::from_millis(10));
    instances.commit(instance, epoch, Ticket(1), records(Ticket(1), 2));
    instances.advance(Duration::from_secs(60));
    assert_eq!(
        view_of(&instances, instance).active_epoch,
        None,
        "the controller steps down on its own timer"
    );
    assert_eq!(
        view_of(&instances, instance).outcomes.get(&Ticket(1)),
        Some(&StoreEvent::PartiallyCommitted {
            ticket: Ticket(1),
            records: 0
        })
    );
    instances
        .zookeeper
        .set_majority(instances.now.instant, true);
    let (instance, newer) = wait_for_leader(&mut instances);
    assert_eq!(newer, epoch.next());
    instances.commit(instance, newer, Ticket(2), records(Ticket(2), 1));
    wait_for(&mut instances, "commits resume", |cluster| {
        outcome_of(cluster.events(instance), Ticket(2)).is_some()
    });
    instances.advance(Duration::from_secs(30));
    for instance in 0..3 {
        assert!(
            instances
                .znode(&format!("/brokers/ids/{}", node(instance)))
                .is_some(),
            "every session survives"
        );
    }
}

#[test]
fn controller_reports_expired_broker_session() {
    let mut instances = ZookeeperCluster::without_faults(3, 10);
    campaign_all(&mut instances);
    let (instance, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
    let broker = RegisterBrokerRecord {
        broker_id: node((instance + 1) % 3).0,
        ..RegisterBrokerRecord::default()
    };
    instances.commit(instance, epoch, Ticket(1), vec![broker.into()]);
    instances.advance(Duration::from_secs(1));
    let other = (instance + 1) % 3;
    let client = instances.client(other);
    instances
        .zookeeper
        .crash_client(instances.now.instant, client);
    instances.advance(Duration::from_secs(10));
    let down = StoreEvent::Session {
        broker: node(other),
        up: false,
    };
    assert_eq!(instances.events[instance].last(), Some(&down));
    assert_eq!(
        instances.instances[instance].session_epoch(node(other)),
        SessionEpoch::None
    );
}
// RENAME all instances test_cluster
