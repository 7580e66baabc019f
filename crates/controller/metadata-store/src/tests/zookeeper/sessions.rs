//! Tests for session expiry, restarts and duplicate broker IDs.

use std::time::Duration;

use environment_sim::SimDisk;
use metadata::records::RegisterBrokerRecord;
use types::{BrokerEpoch, ControllerEpoch};

use super::{Instances, end_of, holder, new_disk, port, settings};
use crate::tests::{Cluster, account, contest_all, node, records, wait_for, winner};
use crate::{SessionEpoch, Store, StoreEvent, Ticket};

#[test]
fn restarted_process_reclaims_its_znodes_immediately() {
    let mut instances = Instances::quiet(1, 4);
    contest_all(&mut instances);
    let (_, epoch) = holder(&mut instances, ControllerEpoch(0));
    instances.pass(Duration::from_millis(100));
    let SessionEpoch::Session(BrokerEpoch(before)) = instances.instances[0].session_epoch(node(0))
    else {
        panic!("it has a session");
    };
    instances.restart(0);
    instances.pass(Duration::from_millis(500));
    let (_, newer) = holder(&mut instances, epoch);
    assert_eq!(newer, epoch.next(), "long before the old session ends");
    let SessionEpoch::Session(BrokerEpoch(after)) = instances.instances[0].session_epoch(node(0))
    else {
        panic!("it has a session");
    };
    assert!(after > before);
    instances.pass(Duration::from_secs(30));
    assert!(
        instances.data("/brokers/ids/1").is_some(),
        "expiry of the old session does not delete the new znode"
    );
    assert_eq!(holder(&mut instances, epoch).1, newer);
}

/// Replaces the first instance with a process that uses the second node's broker ID.
fn start_second_process(instances: &mut Instances, disk: &SimDisk) {
    let mut other = settings(0);
    other.node = node(1);
    instances.restart_with(0, other, disk);
}

#[test]
fn process_with_duplicate_broker_id_exits() {
    let mut instances = Instances::quiet(2, 5);
    contest_all(&mut instances);
    holder(&mut instances, ControllerEpoch(0));
    start_second_process(&mut instances, &new_disk());
    instances.pass(Duration::from_secs(2));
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
    let mut instances = Instances::quiet(2, 5);
    contest_all(&mut instances);
    holder(&mut instances, ControllerEpoch(0));
    instances.pass(Duration::from_millis(100));
    let znode = instances.data("/brokers/ids/2").expect("registered");
    // Simulate another machine with the same files. The original process accepts connections but
    // does not respond.
    let clone = new_disk();
    clone.restore(&instances.disks[1].copy());
    instances.silent.insert(port(1));
    start_second_process(&mut instances, &clone);
    instances.pass(Duration::from_secs(30));
    let reason = instances.exits[0]
        .as_deref()
        .expect("the second process exits");
    assert!(reason.contains("does not end"), "{reason}");
    assert_eq!(instances.exits[1], None);
    assert_eq!(instances.data("/brokers/ids/2"), Some(znode));
}

#[test]
fn node_with_new_disk_waits_for_old_session_to_expire() {
    let mut instances = Instances::quiet(1, 5);
    contest_all(&mut instances);
    let (_, epoch) = holder(&mut instances, ControllerEpoch(0));
    instances.pass(Duration::from_millis(100));
    let (_, before) = instances.data("/brokers/ids/1").expect("registered");
    instances.disks[0] = new_disk();
    instances.restart(0);
    instances.pass(Duration::from_secs(2));
    let (_, same) = instances.data("/brokers/ids/1").expect("still there");
    assert_eq!(same, before);
    assert!(!instances.instances[0].is_registered());
    assert_eq!(holder(&mut instances, epoch).1, epoch.next());
    assert!(instances.instances[0].is_registered());
    instances.pass(Duration::from_secs(30));
    assert_eq!(instances.exits, [None]);
}

#[test]
fn zookeeper_outage_ends_leadership_but_not_sessions() {
    let mut instances = Instances::quiet(3, 9);
    contest_all(&mut instances);
    let (instance, epoch) = winner(&mut instances);
    instances.pass(Duration::from_millis(100));
    instances
        .ensemble
        .set_majority(instances.now.instant, false);
    instances.pass(Duration::from_millis(10));
    instances.commit(instance, epoch, Ticket(1), records(Ticket(1), 2));
    instances.pass(Duration::from_secs(60));
    assert_eq!(
        account(&instances, instance).holds,
        None,
        "the controller steps down on its own timer"
    );
    assert_eq!(
        account(&instances, instance).ends.get(&Ticket(1)),
        Some(&StoreEvent::Cut {
            ticket: Ticket(1),
            records: 0
        })
    );
    instances.ensemble.set_majority(instances.now.instant, true);
    let (instance, newer) = winner(&mut instances);
    assert_eq!(newer, epoch.next());
    instances.commit(instance, newer, Ticket(2), records(Ticket(2), 1));
    wait_for(&mut instances, "commits resume", |cluster| {
        end_of(cluster.reported(instance), Ticket(2)).is_some()
    });
    instances.pass(Duration::from_secs(30));
    for instance in 0..3 {
        assert!(
            instances
                .data(&format!("/brokers/ids/{}", node(instance)))
                .is_some(),
            "every session survives"
        );
    }
}

#[test]
fn controller_reports_expired_broker_session() {
    let mut instances = Instances::quiet(3, 10);
    contest_all(&mut instances);
    let (instance, epoch) = holder(&mut instances, ControllerEpoch(0));
    let broker = RegisterBrokerRecord {
        broker_id: node((instance + 1) % 3).0,
        ..RegisterBrokerRecord::default()
    };
    instances.commit(instance, epoch, Ticket(1), vec![broker.into()]);
    instances.pass(Duration::from_secs(1));
    let other = (instance + 1) % 3;
    let client = instances.client(other);
    instances.ensemble.vanish(instances.now.instant, client);
    instances.pass(Duration::from_secs(10));
    let down = StoreEvent::Session {
        broker: node(other),
        up: false,
    };
    assert_eq!(instances.reported[instance].last(), Some(&down));
    assert_eq!(
        instances.instances[instance].session_epoch(node(other)),
        SessionEpoch::None
    );
}
