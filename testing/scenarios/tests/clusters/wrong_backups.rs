//! A backup lacks a partition, or has that of an earlier topic with the same name.

use environment::Disk as _;
use environment_sim::Crash;
use scenarios::TOPIC;

use crate::ledger::{recover, setups, write};
use crate::restored_groups::{commit_offset, committed_offset, start_with_group};
use crate::volumes::{move_log, start_on};

#[test]
fn directory_of_an_earlier_topic_counts_as_a_lost_log() {
    for (seconds, is_killed, destination) in [
        (0, false, "/data"),
        (0, true, "/data"),
        (20, true, "/data"),
        (0, false, "/second"),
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
