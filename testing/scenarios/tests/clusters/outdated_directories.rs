//! Brokers start with older copies of their log directories, while the newer ones still exist.

use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskCopy};
use scenarios::{Fixture, TOPIC, broker_id};

use crate::ledger::{REPLICAS, assert_recovers_with, leader, recover, setups, start_ledger, write};
use crate::restored_files::CopyMethod;

/// Stops the brokers, of which member 3 leads last, and returns their disks.
fn stop_and_copy(fixture: &mut Fixture) -> [DiskCopy; 3] {
    REPLICAS.map(|member| {
        if fixture.cluster.broker(member).is_some() {
            fixture.stop_node(member);
        }
        fixture.disk(member).copy()
    })
}

fn restore(fixture: &Fixture, disks: &[DiskCopy; 3]) {
    for (member, disk) in REPLICAS.into_iter().zip(disks) {
        fixture.disk(member).restore(disk);
    }
}

/// Starts the brokers one by one, each twice, and asserts that the partition waits.
#[track_caller]
fn assert_waits_with(fixture: &mut Fixture, disks: &[DiskCopy; 3]) {
    for (member, disk) in REPLICAS.into_iter().zip(disks) {
        fixture.disk(member).restore(disk);
        fixture.start_node(member);
        fixture.run_for_secs(15);
        fixture.stop_node(member);
        fixture.start_node(member);
    }
    fixture.run_for_secs(30);
    assert_eq!(leader(fixture), None);
    assert!(fixture.strays_report(3, TOPIC).contains("older copy"));
}

#[test]
fn outdated_directories_wait_for_those_of_last_leader() {
    for (setup, is_crashed) in setups().zip([false, true, true, false]) {
        let fixture = &mut start_ledger(1, setup, "");
        let snapshots = REPLICAS.map(|it| fixture.disk(it).copy());
        stop_and_copy(fixture);
        recover(fixture);
        (1..3).for_each(|member| fixture.stop_node(member));
        write(fixture, 1);
        if is_crashed {
            fixture.cluster.crash(3, Crash::Machine);
        }
        let current = stop_and_copy(fixture);
        assert_waits_with(fixture, &snapshots);
        for (member, disk) in REPLICAS.into_iter().zip(&current) {
            fixture.stop_node(member);
            fixture.disk(member).restore(disk);
            fixture.start_node(member);
            fixture.run_for_secs(20);
        }
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn replaced_disks_lead_only_after_declaration() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let former = stop_and_copy(fixture);
    recover(fixture);
    for member in REPLICAS {
        fixture.stop_node(member);
        fixture.disk(member).wipe();
        recover(fixture);
    }
    stop_and_copy(fixture);
    restore(fixture, &former);
    fixture.start_nodes();
    fixture.run_for_secs(30);
    assert_eq!(leader(fixture), None);
    stop_and_copy(fixture);
    REPLICAS
        .into_iter()
        .for_each(|it| fixture.declare_restore(it));
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn outdated_last_copy_is_reported() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let [.., old] = stop_and_copy(fixture);
        recover(fixture);
        stop_and_copy(fixture);
        fixture.disk(3).restore(&old);
        recover(fixture);
        fixture.stop_node(3);
        recover(fixture);
        assert!(fixture.strays_report(3, TOPIC).contains("older copy"));
    }
}

#[test]
fn start_with_empty_controller_leaves_directories_current() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    stop_and_copy(fixture);
    fixture.stop_node(0);
    let metadata = fixture.disk(0).copy();
    fixture
        .disk(0)
        .remove_dir_all("/data/__cluster_metadata-0".as_ref())
        .unwrap();
    fixture.start_node(0);
    fixture.run_for_secs(5);
    fixture.start_nodes();
    for member in REPLICAS {
        fixture.wait_until("an exit", |it| it.exit_reason(member).is_some());
        fixture.cluster.reap_exited_node(member);
    }
    assert!(fixture.image().brokers().is_empty());
    fixture.stop_node(0);
    fixture.disk(0).restore(&metadata);
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn copies_of_running_brokers_wait() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        fixture.run_for_secs(6);
        let snapshots = REPLICAS.map(|it| fixture.disk(it).copy());
        write(fixture, 1);
        if setup.has_elr {
            REPLICAS
                .into_iter()
                .for_each(|it| fixture.cluster.crash(it, Crash::Process));
        }
        let current = stop_and_copy(fixture);
        for (member, disk) in REPLICAS.into_iter().zip(&snapshots) {
            fixture.disk(member).restore(disk);
            // The simulated copy has the creation times of its original.
            let _ = fixture
                .disk(member)
                .remove_file("/data/highwater-canary-checkpoint".as_ref());
        }
        let copies = stop_and_copy(fixture);
        for _ in 0..2 {
            assert_waits_with(fixture, &copies);
            stop_and_copy(fixture);
        }
        restore(fixture, &current);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn copies_that_are_restored_in_place_wait() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.run_for_secs(6);
    let copies = REPLICAS.map(|it| fixture.disk(it).copy());
    // The controller would recognize copies from before a shutdown.
    fixture.run_for_secs(6);
    REPLICAS
        .into_iter()
        .for_each(|it| fixture.cluster.crash(it, Crash::Process));
    for (member, copy) in REPLICAS.into_iter().zip(&copies) {
        CopyMethod::AllFiles.restore(&fixture.disk(member), copy);
    }
    fixture.start_nodes();
    fixture.run_for_secs(30);
    assert_eq!(leader(fixture), None);
    fixture.create_assigned_topic("new", &[&[4]], &[]);
    assert_eq!(fixture.strays_report(3, "new"), "");
}

#[test]
fn marker_shows_replaced_files_until_logs_are_recovered() {
    // The order of the registration and the first metadata varies.
    for (seed, setup) in (1..6).flat_map(|seed| setups().step_by(2).map(move |it| (seed, it))) {
        let fixture = &mut start_ledger(seed, setup, "");
        fixture.stop_node(1);
        let disk = fixture.disk(1);
        disk.remove_file("/data/recovery-point-offset-checkpoint".as_ref())
            .unwrap();
        fixture.run_for_secs(15);
        fixture.start_node(1);
        let changed = fixture.poll(Duration::from_micros(20), Duration::from_secs(30), |_| {
            let marker = disk.read("/data/.highwater-running".as_ref()).unwrap();
            !String::from_utf8_lossy(&marker).contains("epoch=-2")
        });
        assert!(changed.is_some());
        assert!(!fixture.broker(1).replica_views().is_empty());
    }
}

#[test]
fn restored_broker_is_current_once_it_has_caught_up() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let [old, ..] = stop_and_copy(fixture);
        recover(fixture);
        write(fixture, 1);
        fixture.stop_node(1);
        fixture.disk(1).restore(&old);
        recover(fixture);
        stop_and_copy(fixture);
        (2..4).for_each(|member| fixture.disk(member).wipe());
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn volume_snapshots_from_before_shutdown_wait() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        fixture.run_for_secs(6);
        let snapshots = REPLICAS.map(|it| fixture.disk(it).copy());
        write(fixture, 1);
        let current = stop_and_copy(fixture);
        for _ in 0..2 {
            assert_waits_with(fixture, &snapshots);
            stop_and_copy(fixture);
        }
        restore(fixture, &current);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn crash_during_shutdown_leaves_directories_current() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        for member in REPLICAS {
            let id = broker_id(member);
            let epoch = fixture.image().broker(id).unwrap().epoch;
            let (process, broker) = (
                fixture.cluster.process(member),
                fixture.cluster.component_count(member) - 1,
            );
            fixture.cluster.simulation.stop(process, broker);
            let is_recorded = |it: &mut Fixture| it.image().directory_history(id).shutdown == epoch;
            assert!(
                fixture
                    .poll(
                        Duration::from_micros(20),
                        Duration::from_secs(5),
                        is_recorded
                    )
                    .is_some()
            );
            fixture.cluster.crash(member, Crash::Machine);
        }
        assert_recovers_with(fixture, &[0]);
        assert_eq!(fixture.strays_report(3, TOPIC), "");
    }
}

/// Starts and stops the brokers while the controller is down.
fn start_without_controller(fixture: &mut Fixture) -> [DiskCopy; 3] {
    fixture.stop_node(0);
    REPLICAS.into_iter().for_each(|it| fixture.start_node(it));
    fixture.run_for_secs(3);
    let disks = stop_and_copy(fixture);
    fixture.start_node(0);
    disks
}

#[test]
fn directories_stay_outdated_after_start_without_controller() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let old = stop_and_copy(fixture);
    recover(fixture);
    stop_and_copy(fixture);
    restore(fixture, &old);
    let disks = start_without_controller(fixture);
    assert_waits_with(fixture, &disks);
}

#[test]
fn pending_registration_in_backup_is_not_resumed() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    stop_and_copy(fixture);
    let backups = start_without_controller(fixture);
    recover(fixture);
    write(fixture, 1);
    fixture.run_for_secs(3);
    let member = leader(fixture).unwrap();
    (0..4).for_each(|it| fixture.cluster.crash(it, Crash::Process));
    fixture.disk(member).restore(&backups[member - 1]);
    fixture.start_nodes();
    fixture.wait_until("an exit", |it| it.exit_reason(member).is_some());
    fixture.cluster.reap_exited_node(member);
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn former_directories_are_outdated_once_their_copies_have_caught_up() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let former = REPLICAS.map(|member| {
        let snapshot = fixture.disk(member).copy();
        fixture.stop_node(member);
        let former = fixture.disk(member).copy();
        fixture.disk(member).restore(&snapshot);
        recover(fixture);
        former
    });
    write(fixture, 1);
    stop_and_copy(fixture);
    assert_waits_with(fixture, &former);
}

#[test]
fn copies_that_are_restored_without_hidden_files_wait() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let old = stop_and_copy(fixture);
    recover(fixture);
    write(fixture, 1);
    stop_and_copy(fixture);
    for (member, copy) in REPLICAS.into_iter().zip(&old) {
        CopyMethod::VisibleFiles.restore(&fixture.disk(member), copy);
    }
    let disks = stop_and_copy(fixture);
    assert_waits_with(fixture, &disks);
}
