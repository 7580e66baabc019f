//! An operator stops the brokers before deleted files are removed, and gets their records back.

use environment::Disk as _;
use environment_sim::Crash;
use records::Batch;
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, fetch_request};
use types::BrokerId;

use crate::ledger::{
    REPLICAS, SHORT_RETENTION, assert_recovers_with, delete_records, elect_uncleanly, leader,
    read_from, recover, set_aside, setups, start_ledger, try_reassign, write,
};
use crate::restored_groups::{
    all_offsets_request, commit_offset, committed_offset, start_with_group,
};
use crate::restores::{back_up, restore};

#[test]
fn restore_of_metadata_undoes_recent_deletion_of_topic() {
    for (setup, is_moved) in setups().zip([true, false]) {
        let fixture = &mut start_ledger(1, setup, "");
        try_reassign(fixture, &[BrokerId(2)]);
        fixture.run_for_secs(70);
        let backup = back_up(fixture, 0);
        if is_moved {
            try_reassign(fixture, &[BrokerId(3)]);
            fixture.wait_until("the move", |it| {
                it.partition(TOPIC, 0).replicas == [BrokerId(3)]
            });
        }
        write(fixture, 1);
        delete_records(fixture, 1);
        fixture.delete_topic(TOPIC);
        restore(fixture, &[backup]);
        for member in REPLICAS {
            fixture.declare_restore(member);
        }
        fixture.start_nodes();
        fixture.run_for_secs(30);
        assert_eq!(read_from(fixture, 1, 1), [1]);
        assert_eq!(
            fixture
                .fetch_from(1, &fetch_request(TOPIC, 0, 1))
                .log_start_offset,
            1
        );
    }
}

#[test]
fn deleted_log_stays_until_broker_has_the_metadata() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "log.initial.task.delay.ms=0\n");
    let backup = back_up(fixture, 0);
    write(fixture, 1);
    fixture.delete_topic(TOPIC);
    restore(fixture, &[backup]);
    for member in REPLICAS {
        fixture.start_node(member);
    }
    fixture.run_for_secs(5);
    fixture.start_node(0);
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn log_of_topic_that_stays_deleted_expires_after_restore() {
    let fixture = &mut start_ledger(1, setups().last().unwrap(), SHORT_RETENTION);
    fixture.delete_topic(TOPIC);
    restore(fixture, &[]);
    fixture.declare_restore(1);
    fixture.start_nodes();
    fixture.run_for_secs(40);
    assert_eq!(set_aside(fixture, 1), [0]);
    fixture.accept_rollback();
    fixture.wait_until("the expiry", |it| set_aside(it, 1).is_empty());
}

#[test]
fn segments_that_are_renamed_back_are_served_again() {
    for (is_killed, suffix) in [
        (false, ".log.deleted"),
        (true, ".log.deleted"),
        (false, ".deleted"),
    ] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "log.roll.ms=1000\n");
        for number in 1..4 {
            fixture.run_for_secs(2);
            write(fixture, number);
        }
        delete_records(fixture, 3);
        fixture.run_for_secs(2);
        for member in REPLICAS {
            match is_killed {
                true => fixture.cluster.crash(member, Crash::Process),
                false => fixture.stop_node(member),
            }
            let disk = fixture.disk(member);
            let mut files = disk.files_below("/data".as_ref());
            files.retain(|it| it.ends_with(suffix));
            assert!(files.len() >= 3);
            for file in files {
                disk.rename(file.as_ref(), file.trim_end_matches(".deleted").as_ref())
                    .unwrap();
            }
        }
        for _ in 0..2 {
            assert_recovers_with(fixture, &[0, 1, 2, 3]);
            assert_eq!(set_aside(fixture, 1), [0, 1, 2]);
            assert_eq!(
                read_from(fixture, leader(fixture).unwrap(), 0),
                [0, 1, 2, 3]
            );
            for member in REPLICAS {
                fixture.cluster.crash(member, Crash::Process);
            }
        }
    }
}

#[test]
fn segment_that_is_put_back_after_power_failure_is_set_aside() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "log.roll.ms=1000\n");
    fixture.run_for_secs(2);
    write(fixture, 1);
    let path = format!("/data/{TOPIC}-0/{:020}.log", 0);
    let content = fixture.disk(1).read(path.as_ref()).unwrap();
    delete_records(fixture, 1);
    back_up(fixture, 1);
    fixture.cluster.crash(1, Crash::Machine);
    fixture
        .disk(1)
        .write_atomically(path.as_ref(), &content)
        .unwrap();
    recover(fixture);
    assert_eq!(set_aside(fixture, 1), [0]);
}

#[test]
fn records_that_were_set_aside_outlast_undone_deletion() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    for member in [2, 3] {
        fixture.stop_node(member);
    }
    write(fixture, 1);
    fixture.stop_node(1);
    fixture.start_node(2);
    fixture.run_for_secs(10);
    elect_uncleanly(fixture, 2);
    write(fixture, 2);
    recover(fixture);
    let backup = back_up(fixture, 0);
    fixture.delete_topic(TOPIC);
    restore(fixture, &[backup]);
    fixture.cluster.configure(1, SHORT_RETENTION);
    recover(fixture);
    fixture.accept_rollback();
    fixture.run_for_secs(70);
    assert_eq!(set_aside(fixture, 1), [1]);
}

#[test]
fn offsets_return_with_their_topic() {
    for is_recreated in [false, true] {
        let fixture = &mut start_with_group(1, setups().next().unwrap());
        let backup = back_up(fixture, 0);
        commit_offset(fixture, 1);
        fixture.delete_topic(TOPIC);
        fixture.run_for_secs(1);
        assert!(
            fixture
                .send_to(1, 7, &all_offsets_request())
                .topics
                .is_empty()
        );
        if is_recreated {
            fixture.create_assigned_topic(TOPIC, &[&[3]], &[]);
            commit_offset(fixture, 0);
        }
        restore(fixture, &[backup]);
        recover(fixture);
        assert_eq!(committed_offset(fixture).0, 1);
        write(fixture, 1);
        commit_offset(fixture, 2);
        back_up(fixture, 1);
        assert_eq!(committed_offset(fixture).0, 2);
    }
}

#[test]
fn returned_offsets_are_written_once_isr_is_large_enough() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.create_assigned_topic(
        "__consumer_offsets",
        &[&[2, 3]],
        &[("min.insync.replicas", "2")],
    );
    commit_offset(fixture, 1);
    let backup = back_up(fixture, 0);
    fixture.delete_topic(TOPIC);
    fixture.run_for_secs(1);
    let batch_count =
        |it: &Fixture| Batch::split(it.log(1, "__consumer_offsets", 0).unwrap()).count();
    let before = batch_count(fixture);
    restore(fixture, &[backup]);
    recover(fixture);
    fixture.run_for_secs(20);
    assert_eq!(batch_count(fixture), before + 1);
}

#[test]
fn offset_of_newer_topic_outlasts_start_with_old_metadata() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 0);
    let old = back_up(fixture, 0);
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[&[2, 3, 4]], &[]);
    write(fixture, 1);
    commit_offset(fixture, 1);
    for (backup, offset) in [(old, 0), (back_up(fixture, 0), 1)] {
        restore(fixture, &[backup]);
        recover(fixture);
        fixture.run_for_secs(10);
        assert_eq!(committed_offset(fixture).0, offset);
    }
}

#[test]
fn log_is_set_aside_if_restore_repeats_its_deletion() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let old = back_up(fixture, 0);
    fixture.delete_topic(TOPIC);
    fixture.stop_node(0);
    let current = fixture.disk(0).copy();
    restore(fixture, &[old]);
    recover(fixture);
    write(fixture, 1);
    restore(fixture, &[current]);
    fixture.start_nodes();
    fixture.run_for_secs(100);
    assert_eq!(set_aside(fixture, 1), [0, 1]);
}

#[test]
fn deletion_within_only_segment_is_undone_on_all_replicas() {
    for case in 0..4 {
        let (is_killed, has_expired) = (case % 2 == 0, case / 2 == 0);
        println!("killed: {is_killed}, expired: {has_expired}");
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        back_up(fixture, 1);
        write(fixture, 1);
        if has_expired {
            expire_all_records(fixture);
        } else {
            delete_records(fixture, 1);
        }
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "-1");
        fixture.run_for_secs(10);
        for member in REPLICAS {
            match is_killed {
                true => fixture.cluster.crash(member, Crash::Process),
                false => fixture.stop_node(member),
            }
            undo_deletion(fixture, member);
        }
        for member in REPLICAS {
            assert_recovers_with(fixture, &[0, 1]);
            assert_eq!(read_from(fixture, leader(fixture).unwrap(), 0), [0, 1]);
            fixture.stop_node(member);
        }
    }
}

#[test]
fn replica_that_missed_an_undo_warns_and_its_remedy_works() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    write(fixture, 1);
    delete_records(fixture, 1);
    REPLICAS.into_iter().for_each(|it| fixture.stop_node(it));
    [2, 3].into_iter().for_each(|it| undo_deletion(fixture, it));
    recover(fixture);
    assert!(simulator::branches::take_counts().contains_key("a follower starts after its leader"));
    fixture.stop_node(1);
    fixture
        .disk(1)
        .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
        .unwrap();
    recover(fixture);
    [2, 3].into_iter().for_each(|it| fixture.stop_node(it));
    assert_eq!(read_from(fixture, 1, 0), [0, 1]);
}

#[test]
fn records_are_set_aside_before_a_skipped_leader_deletes_them_again() {
    for properties in ["", "log.roll.ms=1000\n"] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), properties);
        fixture.run_for_secs(2);
        write(fixture, 1);
        delete_records(fixture, 1);
        fixture.run_for_secs(2);
        [3, 2, 1].into_iter().for_each(|it| fixture.stop_node(it));
        [2, 3].into_iter().for_each(|it| undo_deletion(fixture, it));
        recover(fixture);
        fixture.run_for_secs(100);
        assert_eq!(leader(fixture), Some(1));
        assert_eq!(set_aside(fixture, 2).first(), Some(&0));
    }
}

fn file_paths(fixture: &Fixture, member: usize) -> Vec<String> {
    fixture
        .disk(member)
        .files_below(format!("/data/{TOPIC}-0").as_ref())
}

/// Follows the manual.
fn undo_deletion(fixture: &Fixture, member: usize) {
    let (disk, files) = (fixture.disk(member), file_paths(fixture, member));
    let has_deleted_segments = files.iter().any(|it| it.ends_with(".log.deleted"));
    for file in files {
        if let Some(name) = file
            .strip_suffix(".deleted")
            .filter(|it| it.contains("/000"))
        {
            disk.rename(file.as_ref(), name.as_ref()).expect("renamed");
        } else if !has_deleted_segments
            && [".start", "epoch-checkpoint"]
                .iter()
                .any(|it| file.ends_with(it))
        {
            disk.remove_file(file.as_ref()).expect("removed");
        }
    }
}

fn expire_all_records(fixture: &mut Fixture) {
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "1");
    fixture.wait_until("the deletion", |it| {
        file_paths(it, leader(it).expect("a leader"))
            .iter()
            .any(|it| it.ends_with(".log.deleted"))
    });
}

#[test]
fn followers_delete_their_expired_active_segment() {
    let fixture = &mut start_ledger(
        1,
        setups().next().unwrap(),
        "log.retention.check.interval.ms=1000\n",
    );
    expire_all_records(fixture);
    fixture.run_for_secs(70);
    for member in REPLICAS {
        assert!(
            !file_paths(fixture, member)
                .iter()
                .any(|it| it.contains("00.log")),
            "{member}"
        );
    }
}
