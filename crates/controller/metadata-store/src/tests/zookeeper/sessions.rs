//! Sessions that end, and processes that come again.

use std::time::Duration;

use environment_sim::SimDisk;
use metadata::records::RegisterBrokerRecord;
use types::{BrokerEpoch, ControllerEpoch};

use super::{Instances, end_of, holder, new_disk, port, settings};
use crate::tests::{Cluster, account, contest_all, node, records, wait_for, winner};
use crate::{SessionEpoch, Store, StoreEvent, Ticket};

#[test]
fn a_process_that_starts_again_has_its_znodes_at_once() {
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
        "the end of the old session takes nothing of the new one"
    );
    assert_eq!(holder(&mut instances, epoch).1, newer);
}

/// Starts another process with the id of the second node; the first instance is that process from now on.
fn start_second_process(instances: &mut Instances, disk: &SimDisk) {
    let mut other = settings(0);
    other.node = node(1);
    instances.restart_with(0, other, disk);
}

#[test]
fn a_second_process_with_the_id_of_a_running_one_ends() {
    let mut instances = Instances::quiet(2, 5);
    contest_all(&mut instances);
    holder(&mut instances, ControllerEpoch(0));
    start_second_process(&mut instances, &new_disk());
    instances.pass(Duration::from_secs(2));
    let why = instances.exits[0].as_deref().expect("the second one ends");
    assert!(
        why.contains("another process has registered as broker 2 and is running at localhost:9001"),
        "{why}"
    );
    assert_eq!(instances.exits[1], None);
}

#[test]
fn a_copy_of_the_log_directories_does_not_take_the_id() {
    let mut instances = Instances::quiet(2, 5);
    contest_all(&mut instances);
    holder(&mut instances, ControllerEpoch(0));
    instances.pass(Duration::from_millis(100));
    let znode = instances.data("/brokers/ids/2").expect("registered");
    // Another machine, with the same files. The first process accepts connections and does not answer.
    let clone = new_disk();
    clone.restore(&instances.disks[1].copy());
    instances.silent.insert(port(1));
    start_second_process(&mut instances, &clone);
    instances.pass(Duration::from_secs(30));
    let why = instances.exits[0].as_deref().expect("the second one ends");
    assert!(why.contains("does not end"), "{why}");
    assert_eq!(instances.exits[1], None);
    assert_eq!(instances.data("/brokers/ids/2"), Some(znode));
}

#[test]
fn a_new_disk_waits_until_the_session_of_the_old_one_ends() {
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
fn a_minute_without_the_ensemble_ends_the_controllership_and_nothing_else() {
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
        "it stops by its own clock"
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
    wait_for(&mut instances, "commits go on", |cluster| {
        end_of(cluster.reported(instance), Ticket(2)).is_some()
    });
    instances.pass(Duration::from_secs(30));
    for instance in 0..3 {
        assert!(
            instances
                .data(&format!("/brokers/ids/{}", node(instance)))
                .is_some(),
            "every session goes on"
        );
    }
}

#[test]
fn a_controller_tells_whose_session_ends() {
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
