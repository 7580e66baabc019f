//! A backup lacks a partition, has that of an earlier topic with the same name, or was used in a
//! drill.

use std::io::ErrorKind;

use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation};
use scenarios::{Fixture, Layout, TOPIC, broker_id};

use crate::ledger::{
    REPLICAS, assert_recovers_with, has_unaccepted_rollback, leader, read_all, recover, set_aside,
    setups, start_ledger, write,
};
use crate::restored_groups::{commit_offset, committed_offset, start_with_group};
use crate::volumes::{move_log, start_on};

#[test]
fn directory_of_an_earlier_topic_counts_as_a_lost_log() {
    for (seconds, is_killed, destination) in [
        (0, false, "/data"),
        (0, true, "/data"),
        (20, true, "/data"),
        (0, false, "/second"),
        (20, true, "/second"),
    ] {
        let fixture = &mut start_with_group(1, setups().next().unwrap());
        fixture.stop_node(2);
        fixture.disk(2).create_dir_all("/old".as_ref()).unwrap();
        move_log(fixture, 2, "/data", "/old");
        recover(fixture);
        fixture.delete_topic(TOPIC);
        fixture.create_assigned_topic(TOPIC, &[&[3]], &[]);
        write(fixture, 1);
        commit_offset(fixture, 1);
        if destination != "/data" {
            start_on(fixture, 2, "/data,/second");
        }
        fixture.run_for_secs(seconds);
        match is_killed {
            true => fixture.cluster.crash(2, Crash::Process),
            false => fixture.stop_node(2),
        }
        fixture
            .disk(2)
            .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
            .unwrap();
        move_log(fixture, 2, "/old", destination);
        recover(fixture);
        write(fixture, 2);
        let report = fixture.strays_report(2, TOPIC);
        assert!(
            report.contains("set_aside_files"),
            "{destination}: {report}"
        );
        assert_eq!(
            committed_offset(fixture).0,
            0,
            "{seconds} {is_killed} {destination}"
        );
    }
}

#[test]
fn log_that_an_incomplete_backup_lacks_is_reported() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    fixture.stop_node(2);
    fixture
        .disk(2)
        .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
        .unwrap();
    fixture.declare_restore(2);
    recover(fixture);
    fixture.run_for_secs(5);
    assert!(fixture.strays_report(2, TOPIC).contains("set_aside_files"));
}

#[test]
fn partition_waits_if_all_replicas_have_an_earlier_topic() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    fixture.reassign(TOPIC, &[2, 3, 4]);
    fixture.run_for_secs(5);
    for member in 1..4 {
        fixture.stop_node(member);
        fixture
            .disk(member)
            .create_dir_all("/old".as_ref())
            .unwrap();
        move_log(fixture, member, "/data", "/old");
        recover(fixture);
    }
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[&[2, 3, 4]], &[]);
    write(fixture, 1);
    for member in 1..4 {
        fixture.stop_node(member);
        fixture
            .disk(member)
            .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
            .unwrap();
        move_log(fixture, member, "/old", "/data");
    }
    fixture.start_nodes();
    fixture.run_for_secs(30);
    assert!(!fixture.partition(TOPIC, 0).has_leader());
}

/// Stops all nodes, and returns a function that gives a cluster their current state again.
fn stop_and_back_up(fixture: &mut Fixture, layout: Layout) -> impl Fn(&mut Fixture) + use<> {
    (0..4).rev().for_each(|member| fixture.stop_node(member));
    let disks = [0, 1, 2, 3].map(|member| fixture.disk(member).copy());
    let znodes = matches!(layout, Layout::Zookeeper(_)).then(|| fixture.back_up_zookeeper());
    move |fixture| {
        (0..4).for_each(|member| fixture.disk(member).restore(&disks[member]));
        znodes.iter().for_each(|it| fixture.restore_zookeeper(it));
    }
}

#[track_caller]
fn assert_is_rejected(fixture: &mut Fixture, member: usize) {
    fixture.wait_until("the exit", |it| it.exit_reason(member).is_some());
    let reason = fixture.cluster.reap_exited_node(member).expect("exited");
    assert!(reason.contains("drill"), "{reason}");
}

#[test]
fn disk_of_a_clone_from_snapshots_is_rejected() {
    // The controller knows of the broker's shutdown or progress, or the clone was declared.
    for (is_killed, seconds, is_declared, has_failed_directory) in [
        (false, 0, false, false),
        (true, 70, false, false),
        (true, 70, false, true),
        (true, 0, true, false),
    ] {
        let setup = setups().next().unwrap();
        let fixture = &mut start_ledger(1, setup, "");
        if has_failed_directory {
            start_on(fixture, 1, "/data,/second");
            fixture.fail_disk(1, DiskOperation::Write, "/second", u32::MAX);
            fixture.wait_until("a failed directory", |it| {
                (it.image().broker(broker_id(1))).is_some_and(|it| it.log_dirs.len() == 1)
            });
        }
        fixture.run_for_secs(10);
        let snapshots = [0, 1, 2, 3].map(|member| fixture.disk(member).copy());
        write(fixture, 1);
        fixture.run_for_secs(seconds);
        if is_killed {
            (0..4).for_each(|member| fixture.cluster.crash(member, Crash::Process));
        }
        fixture.disk(1).clear_faults();
        let restore_original = stop_and_back_up(fixture, setup.layout);
        (0..4).for_each(|member| fixture.disk(member).restore(&snapshots[member]));
        if is_declared {
            (1..4).for_each(|member| fixture.declare_restore(member));
        }
        fixture.start_nodes();
        fixture.run_for_secs(30);
        (0..4).rev().for_each(|member| fixture.stop_node(member));
        let clone_disk = fixture.disk(1).copy();

        restore_original(fixture);
        fixture.disk(1).restore(&clone_disk);
        fixture.start_nodes();
        assert_is_rejected(fixture, 1);
    }
}

#[test]
fn disk_of_a_clone_is_rejected_after_a_run_that_was_not_stored() {
    let setup = setups().next().unwrap();
    let fixture = &mut start_ledger(1, setup, "");
    let restore_backup = stop_and_back_up(fixture, setup.layout);
    recover(fixture);
    write(fixture, 1);
    fixture.stop_node(1);
    fixture.disk(1).inject(DiskFault {
        operation: DiskOperation::Write,
        path_contains: "highwater-last-run".into(),
        error: ErrorKind::StorageFull,
        times: u32::MAX,
    });
    recover(fixture);
    let restore_original = stop_and_back_up(fixture, setup.layout);
    fixture.disk(1).clear_faults();
    restore_backup(fixture);
    recover(fixture);
    write(fixture, 9);
    (0..4).rev().for_each(|member| fixture.stop_node(member));
    let clone_disk = fixture.disk(1).copy();

    restore_original(fixture);
    fixture.disk(1).restore(&clone_disk);
    fixture.start_nodes();
    assert_is_rejected(fixture, 1);
}

#[test]
fn idle_broker_records_no_progress() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.run_for_secs(130);
    let position = fixture.image().position();
    fixture.run_for_secs(300);
    assert_eq!(fixture.image().position(), position);
}

#[test]
fn one_volume_of_a_clone_is_rejected() {
    let setup = setups().next().unwrap();
    let fixture = &mut start_ledger(1, setup, "");
    start_on(fixture, 1, "/data,/second");
    let restore_backup = stop_and_back_up(fixture, setup.layout);
    let restart = |fixture: &mut Fixture| {
        recover(fixture);
        stop_and_back_up(fixture, setup.layout)
    };
    drop(restart(fixture));
    let restore_original = restart(fixture);
    restore_backup(fixture);
    drop(restart(fixture));
    let stamp = "/second/.highwater-history".as_ref();
    let clone_stamp = fixture.disk(1).read(stamp).unwrap();

    restore_original(fixture);
    fixture
        .disk(1)
        .write_atomically(stamp, &clone_stamp)
        .unwrap();
    fixture.start_nodes();
    assert_is_rejected(fixture, 1);
}

#[test]
fn disk_of_a_drill_replaces_intact_replicas_only_if_it_is_declared() {
    for (setup, case) in setups().flat_map(|it| [0, 1, 2].map(|case| (it, case))) {
        let (is_drill_declared, is_declared) = (case > 0, case == 2);
        let fixture = &mut start_ledger(1, setup, "");
        let restore_backup = stop_and_back_up(fixture, setup.layout);
        recover(fixture);
        write(fixture, 1);
        let restore_original = stop_and_back_up(fixture, setup.layout);
        let own_disk = fixture.disk(1).copy();

        restore_backup(fixture);
        if is_drill_declared {
            (fixture.first_broker..4).for_each(|member| fixture.declare_restore(member));
        }
        recover(fixture);
        write(fixture, 2);
        (0..4).rev().for_each(|member| fixture.stop_node(member));
        let drill_disk = fixture.disk(1).copy();

        restore_original(fixture);
        fixture.disk(1).restore(&drill_disk);
        fixture.start_nodes();
        assert_is_rejected(fixture, 1);
        fixture.run_for_secs(30);
        assert!(!has_unaccepted_rollback(fixture));
        // The partition may wait for its last complete replica.
        if let Some(member) = leader(fixture) {
            assert_eq!(read_all(fixture, member), [0, 1]);
        }
        // `storage rejoin` does this on a node that is also a controller.
        let (directories, now) = (["/data".into()], fixture.cluster.simulation.wall());
        let metadata = node::RestoredMetadata::RejoinedQuorum;
        node::declare_restore(&fixture.disk(1), &directories, metadata, now).unwrap();
        fixture.start_node(1);
        assert_is_rejected(fixture, 1);
        if is_declared {
            fixture.declare_restore(1);
            recover(fixture);
            assert!(has_unaccepted_rollback(fixture));
        } else {
            fixture.disk(1).restore(&own_disk);
            assert_recovers_with(fixture, &[0, 1]);
            assert!(REPLICAS.iter().all(|it| set_aside(fixture, *it).is_empty()));
        }
    }
}

#[test]
fn accepted_metadata_of_a_drill_is_rejected_or_rolled_back_by_the_original_brokers() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let restore_backup = stop_and_back_up(fixture, setup.layout);
        recover(fixture);
        write(fixture, 1);
        (0..4).rev().for_each(|member| fixture.stop_node(member));
        let own_disks = REPLICAS.map(|member| (member, fixture.disk(member).copy()));

        restore_backup(fixture);
        (fixture.first_broker..4).for_each(|member| fixture.declare_restore(member));
        // Only member 1 takes part in the drill.
        for _ in 0..5 {
            // Brokers ignore a ZooKeeper whose controller epoch is below theirs.
            (0..2).rev().for_each(|member| fixture.stop_node(member));
            (0..2).for_each(|member| fixture.start_node(member));
            fixture.run_for_secs(30);
        }
        fixture.accept_rollback();
        fixture.stop_node(1);
        for (member, disk) in &own_disks {
            fixture.disk(*member).restore(disk);
        }
        fixture.start_node(1);
        assert_is_rejected(fixture, 1);
        [2, 3].into_iter().for_each(|it| fixture.start_node(it));
        fixture.wait_until("the rollback", |it| has_unaccepted_rollback(it));
        fixture.declare_restore(1);
        assert_recovers_with(fixture, &[0, 1]);
    }
}
