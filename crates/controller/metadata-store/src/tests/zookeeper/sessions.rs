//! Tests for session expiry, restarts and duplicate broker IDs.

use std::time::Duration;

use environment_sim::SimDisk;
use metadata::records::RegisterBrokerRecord;
use types::ControllerEpoch;

use super::{ZookeeperCluster, new_disk, outcome_of, port, settings, wait_for_controller};
use crate::tests::{TestCluster, campaign_all, node, records, view_of, wait_for, wait_for_leader};
use crate::{SessionEpoch, Store, StoreEvent, Ticket};

#[test]
fn restarted_process_reclaims_its_znodes_immediately() {
    let mut test_cluster = ZookeeperCluster::without_faults(1, 4);
    campaign_all(&mut test_cluster);
    let (_, epoch) = wait_for_controller(&mut test_cluster, ControllerEpoch(0));
    test_cluster.advance(Duration::from_millis(100));
    let SessionEpoch::Session(crate::StoreSession(before)) =
        test_cluster.instances[0].session_epoch(node(0))
    else {
        panic!("it has a session");
    };
    test_cluster.restart(0);
    test_cluster.advance(Duration::from_millis(500));
    let (_, newer) = wait_for_controller(&mut test_cluster, epoch);
    assert_eq!(newer, epoch.next(), "long before the old session ends");
    let SessionEpoch::Session(crate::StoreSession(after)) =
        test_cluster.instances[0].session_epoch(node(0))
    else {
        panic!("it has a session");
    };
    assert!(after > before);
    test_cluster.advance(Duration::from_secs(30));
    assert!(
        test_cluster.znode("/brokers/ids/1").is_some(),
        "expiry of the old session does not delete the new znode"
    );
    assert_eq!(wait_for_controller(&mut test_cluster, epoch).1, newer);
}

/// Replaces the first instance with a process that uses the second node's broker ID.
fn start_second_process(test_cluster: &mut ZookeeperCluster, disk: &SimDisk) {
    let mut other = settings(0);
    other.node = node(1);
    test_cluster.restart_with(0, other, disk);
}

#[test]
fn process_with_duplicate_broker_id_exits() {
    let mut test_cluster = ZookeeperCluster::without_faults(2, 5);
    campaign_all(&mut test_cluster);
    wait_for_controller(&mut test_cluster, ControllerEpoch(0));
    start_second_process(&mut test_cluster, &new_disk());
    test_cluster.advance(Duration::from_secs(2));
    let reason = test_cluster.exits[0]
        .as_deref()
        .expect("the second process exits");
    assert!(
        reason.contains(
            "another process has registered as broker 2 and is running at localhost:9001"
        ),
        "{reason}"
    );
    assert_eq!(test_cluster.exits[1], None);
}

#[test]
fn copied_log_directory_cannot_take_over_broker_id() {
    let mut test_cluster = ZookeeperCluster::without_faults(2, 5);
    campaign_all(&mut test_cluster);
    wait_for_controller(&mut test_cluster, ControllerEpoch(0));
    test_cluster.advance(Duration::from_millis(100));
    let znode = test_cluster.znode("/brokers/ids/2").expect("registered");
    // Simulate another machine with the same files. The original process accepts connections but
    // does not respond.
    let clone = new_disk();
    clone.restore(&test_cluster.disks[1].copy());
    test_cluster.unresponsive_ports.insert(port(1));
    start_second_process(&mut test_cluster, &clone);
    test_cluster.advance(Duration::from_secs(30));
    let reason = test_cluster.exits[0]
        .as_deref()
        .expect("the second process exits");
    assert!(reason.contains("does not end"), "{reason}");
    assert_eq!(test_cluster.exits[1], None);
    assert_eq!(test_cluster.znode("/brokers/ids/2"), Some(znode));
}

#[test]
fn late_notice_of_expired_session_is_no_conflict() {
    let mut test_cluster = ZookeeperCluster::without_faults(1, 5);
    campaign_all(&mut test_cluster);
    wait_for_controller(&mut test_cluster, ControllerEpoch(0));
    test_cluster.disks[0] = new_disk();
    test_cluster.restart(0);
    test_cluster.advance(Duration::from_secs(2));
    let (end, mut events) = (
        test_cluster.now.instant + Duration::from_secs(60),
        Vec::new(),
    );
    while test_cluster.zookeeper.next_event() < end {
        events.extend(
            test_cluster
                .zookeeper
                .run(test_cluster.zookeeper.next_event()),
        );
    }
    test_cluster.now.instant = end;
    test_cluster.with_store(0, |store, now, effects| store.tick(now, effects));
    events.retain(|(client, _)| *client == test_cluster.client(0));
    for (_, event) in events {
        test_cluster.with_store(0, |store, now, effects| {
            store.on_zookeeper_event(now, event, effects)
        });
    }
    test_cluster.advance(Duration::from_secs(1));
    assert_eq!(test_cluster.exits, [None]);
    assert!(test_cluster.instances[0].is_registered());
}

#[test]
fn node_with_new_disk_waits_for_old_session_to_expire() {
    let mut test_cluster = ZookeeperCluster::without_faults(1, 5);
    campaign_all(&mut test_cluster);
    let (_, epoch) = wait_for_controller(&mut test_cluster, ControllerEpoch(0));
    test_cluster.advance(Duration::from_millis(100));
    let (_, before) = test_cluster.znode("/brokers/ids/1").expect("registered");
    test_cluster.disks[0] = new_disk();
    test_cluster.restart(0);
    test_cluster.advance(Duration::from_secs(2));
    let (_, same) = test_cluster.znode("/brokers/ids/1").expect("still there");
    assert_eq!(same, before);
    assert!(!test_cluster.instances[0].is_registered());
    assert_eq!(
        wait_for_controller(&mut test_cluster, epoch).1,
        epoch.next()
    );
    assert!(test_cluster.instances[0].is_registered());
    test_cluster.advance(Duration::from_secs(30));
    assert_eq!(test_cluster.exits, [None]);
}

#[test]
fn controller_steps_down_during_zookeeper_outage() {
    let mut test_cluster = ZookeeperCluster::without_faults(3, 9);
    campaign_all(&mut test_cluster);
    let (instance, epoch) = wait_for_leader(&mut test_cluster);
    test_cluster.advance(Duration::from_millis(100));
    test_cluster
        .zookeeper
        .set_majority(test_cluster.now.instant, false);
    test_cluster.advance(Duration::from_millis(10));
    test_cluster.commit(instance, epoch, Ticket(1), records(Ticket(1), 2));
    test_cluster.advance(Duration::from_secs(60));
    assert_eq!(
        view_of(&test_cluster, instance).active_epoch,
        None,
        "the controller steps down on its own timer"
    );
    assert_eq!(
        view_of(&test_cluster, instance).outcomes.get(&Ticket(1)),
        Some(&StoreEvent::PartiallyCommitted {
            ticket: Ticket(1),
            records: 0
        })
    );
    test_cluster
        .zookeeper
        .set_majority(test_cluster.now.instant, true);
    let (instance, newer) = wait_for_leader(&mut test_cluster);
    assert_eq!(newer, epoch.next());
    test_cluster.commit(instance, newer, Ticket(2), records(Ticket(2), 1));
    wait_for(&mut test_cluster, "commits resume", |cluster| {
        outcome_of(cluster.events(instance), Ticket(2)).is_some()
    });
    test_cluster.advance(Duration::from_secs(30));
    for instance in 0..3 {
        assert!(
            test_cluster
                .znode(&format!("/brokers/ids/{}", node(instance)))
                .is_some(),
            "every session survives"
        );
    }
}

#[test]
fn controller_reports_expired_broker_session() {
    let mut test_cluster = ZookeeperCluster::without_faults(3, 10);
    campaign_all(&mut test_cluster);
    let (instance, epoch) = wait_for_controller(&mut test_cluster, ControllerEpoch(0));
    let broker = RegisterBrokerRecord {
        broker_id: node((instance + 1) % 3).0,
        ..RegisterBrokerRecord::default()
    };
    test_cluster.commit(instance, epoch, Ticket(1), vec![broker.into()]);
    test_cluster.advance(Duration::from_secs(1));
    let other = (instance + 1) % 3;
    let client = test_cluster.client(other);
    test_cluster
        .zookeeper
        .crash_client(test_cluster.now.instant, client);
    test_cluster.advance(Duration::from_secs(10));
    let down = StoreEvent::Session {
        broker: node(other),
        up: false,
    };
    assert_eq!(test_cluster.events[instance].last(), Some(&down));
    assert_eq!(
        test_cluster.instances[instance].session_epoch(node(other)),
        SessionEpoch::None
    );
}

/// A controller would retry a commit that is rejected earlier in an endless loop.
#[test]
fn commit_is_rejected_only_together_with_the_loss_of_leadership() {
    let mut cluster = ZookeeperCluster::without_faults(1, 4);
    campaign_all(&mut cluster);
    let (instance, epoch) = wait_for_leader(&mut cluster);
    cluster.commit(instance, epoch, Ticket(1), records(Ticket(1), 1));
    cluster.with_store(instance, |store, now, effects| {
        store.resign(now, epoch, effects)
    });
    cluster.commit(instance, epoch, Ticket(2), records(Ticket(2), 1));
    assert_eq!(view_of(&cluster, instance).active_epoch, Some(epoch));
    assert_eq!(outcome_of(cluster.events(instance), Ticket(2)), None);
    cluster.advance(Duration::from_secs(1));
    assert_eq!(view_of(&cluster, instance).active_epoch, None);
    let (ticket, records) = (Ticket(2), 0);
    assert_eq!(
        outcome_of(cluster.events(instance), ticket),
        Some(StoreEvent::PartiallyCommitted { ticket, records })
    );
}
