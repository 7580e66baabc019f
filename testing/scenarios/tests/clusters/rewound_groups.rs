//! Groups skip no records when a partition reuses offsets without a restore.

use std::time::Duration;

use environment::Disk as _;
use environment_sim::Crash;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE};

use crate::ledger::{elect_uncleanly, recover, setups, stored, write};
use crate::restored_groups::{
    all_offsets_request, commit_offset, committed_offset, restore_replica, start_with_group,
};
use crate::restores::{back_up, restore};
use crate::volumes::{move_log, start_on, use_directories};

#[test]
fn group_resumes_at_first_record_on_replaced_or_older_disk() {
    for (setup, is_empty) in setups().zip([true, false, false, true]) {
        let fixture = &mut start_with_group(1, setup);
        let backup = back_up(fixture, 2);
        (0..3).for_each(|_| write(fixture, 1));
        commit_offset(fixture, 4);
        fixture.stop_node(2);
        match is_empty {
            true => fixture.disk(2).wipe(),
            false => fixture.disk(2).restore(&backup),
        }
        recover(fixture);
        (0..5).for_each(|_| write(fixture, 2));
        assert_eq!(committed_offset(fixture).0, i64::from(!is_empty));
        commit_offset(fixture, 5);
        assert_eq!(committed_offset(fixture).0, 5);
        let partition = fixture.partition(TOPIC, 0);
        assert_eq!(partition.last_rewind.epoch, partition.leader_epoch);
    }
}

#[test]
fn commit_while_partition_waits_is_limited_too() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    fixture.reassign(TOPIC, &[3, 4]);
    for member in 2..4 {
        fixture.stop_node(member);
        fixture.disk(member).wipe();
    }
    fixture.start_nodes();
    fixture.run_for_secs(20);
    commit_offset(fixture, 1);
    elect_uncleanly(fixture, 1);
    write(fixture, 2);
    assert_eq!(committed_offset(fixture).0, 0);
}

#[test]
fn rewind_is_requested_again_after_crash() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    fixture.stop_node(2);
    let disk = fixture.disk(2);
    disk.remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
        .unwrap();
    fixture.start_node(2);
    let is_stored = |_: &mut Fixture| disk.exists("/data/highwater-substitutes".as_ref());
    assert!(
        fixture
            .poll(
                Duration::from_micros(20),
                Duration::from_secs(30),
                is_stored
            )
            .is_some()
    );
    let list = disk.read("/data/highwater-substitutes".as_ref()).unwrap();
    assert!(list.starts_with(b"pending"));
    // The broker applies the metadata, but its request does not arrive.
    fixture.disconnect_one_way(2, 0);
    fixture.run_for_secs(1);
    fixture.cluster.crash(2, Crash::Process);
    fixture.heal();
    recover(fixture);
    assert!(fixture.partition(TOPIC, 0).last_rewind.epoch.0 > 0);
}

#[test]
fn group_resumes_at_first_record_after_power_failure() {
    for setup in setups() {
        let fixture = &mut start_with_group(1, setup);
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "1000");
        // A crash may keep the unflushed records.
        let end = (0..20).find_map(|_| {
            (0..3).for_each(|_| write(fixture, 1));
            let count = stored(fixture, 2).len();
            commit_offset(fixture, count as i64);
            fixture.cluster.crash(2, Crash::Machine);
            recover(fixture);
            Some(stored(fixture, 2).len()).filter(|it| *it < count)
        });
        (0..5).for_each(|_| write(fixture, 2));
        assert_eq!(committed_offset(fixture).0, end.unwrap() as i64);
    }
}

/// Leaves the partition offline, with a live replica that has only the first of two records.
fn lose_second_record(fixture: &mut Fixture, before_loss: impl FnOnce(&mut Fixture)) {
    fixture.reassign(TOPIC, &[3, 4]);
    fixture.run_for_secs(5);
    fixture.stop_node(3);
    write(fixture, 1);
    before_loss(fixture);
    fixture.stop_node(2);
    fixture.start_node(3);
    fixture.run_for_secs(10);
}

#[test]
fn group_resumes_at_first_record_after_unclean_election() {
    let commits = [commit_offset, commit_in_old_format];
    for (setup, commit) in setups().flat_map(|setup| commits.map(|it| (setup, it))) {
        let fixture = &mut start_with_group(1, setup);
        lose_second_record(fixture, |it| commit(it, 2));
        elect_uncleanly(fixture, 1);
        (0..3).for_each(|_| write(fixture, 2));
        assert_eq!(committed_offset(fixture).0, 1);
    }
}

#[test]
fn offset_is_unchanged_if_no_record_was_lost() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    (0..3).for_each(|_| write(fixture, 1));
    for offset in 1..5 {
        commit_offset(fixture, offset);
        fixture.cluster.crash(2, Crash::Machine);
        recover(fixture);
        assert_eq!(committed_offset(fixture), (offset, -1));
    }
    commit_offset(fixture, 100);
    start_on(fixture, 2, "/data");
    assert_eq!(committed_offset(fixture), (100, -1));
}

#[test]
fn group_returns_to_its_offset_in_original_log() {
    for (setup, original) in setups().zip([2, 0, 2, 6]) {
        let fixture = &mut start_with_group(1, setup);
        (0..5).for_each(|_| write(fixture, 1));
        if original > 0 {
            commit_offset(fixture, original);
        }
        for directory in ["/empty", "/other"] {
            start_on(fixture, 2, directory);
            for offset in 1..5 {
                write(fixture, 2);
                commit_offset(fixture, offset);
            }
        }
        // The controller and the coordinator must have stored what they know.
        restore(fixture, &[]);
        recover(fixture);
        start_on(fixture, 2, "/data");
        write(fixture, 3);
        assert_eq!(committed_offset(fixture).0, original);
        fixture.stop_node(2);
        assert_eq!(committed_offset(fixture).0, original);
    }
}

#[test]
fn group_follows_rewind_that_metadata_has_lost() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    let metadata = fixture.disk(0).copy();
    start_on(fixture, 2, "/empty");
    (0..3).for_each(|_| write(fixture, 2));
    restore(fixture, &[metadata]);
    // The metadata does not know the new disk, which could also be that of a clone.
    fixture.declare(2, "/empty", node::RestoredMetadata::SameOrigin);
    recover(fixture);
    assert_eq!(committed_offset(fixture).0, 0);
}

/// Commits so many offsets that they are stored without their history.
fn commit_in_old_format(fixture: &mut Fixture, offset: i64) {
    commit_offset(fixture, 0);
    let mut request = scenarios::offset_commit_request(scenarios::GROUP, TOPIC, offset);
    let partitions = &mut request.topics[0].partitions;
    partitions.resize(4097, partitions[0].clone());
    fixture.send_to(1, 4, &request);
    start_on(fixture, 1, "/data");
}

#[test]
fn offset_in_old_format_is_dated_by_its_time() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_in_old_format(fixture, 1);
    start_on(fixture, 2, "/empty");
    write(fixture, 2);
    assert_eq!(committed_offset(fixture).0, 0);
    commit_in_old_format(fixture, 1);
    assert_eq!(committed_offset(fixture).0, 1);
    start_on(fixture, 2, "/data");
    assert_eq!(committed_offset(fixture).0, 0);
}

#[test]
fn group_keeps_its_progress_in_quiet_partition() {
    for (setup, fixed) in setups().zip(["", ",/b", ",/b", ""]) {
        let fixture = &mut start_with_group(1, setup);
        start_on(fixture, 2, &format!("/data{fixed}"));
        (0..5).for_each(|_| write(fixture, 1));
        for offset in [2, 5, 3] {
            commit_offset(fixture, offset);
            let wrong = if setup.has_elr && !fixed.is_empty() {
                "/b"
            } else {
                &format!("/empty{offset}{fixed}")
            };
            start_on(fixture, 2, wrong);
            assert_eq!(committed_offset(fixture).0, 0);
            commit_offset(fixture, 0);
            start_on(fixture, 2, &format!("/data{fixed}"));
            assert_eq!(committed_offset(fixture).0, offset);
        }
    }
}

#[test]
fn offset_has_epoch_while_partition_is_offline() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    let epoch = fixture.partition(TOPIC, 0).leader_epoch;
    fixture.stop_node(2);
    assert_eq!(committed_offset(fixture), (1, epoch.0));
}

#[test]
fn first_request_after_loss_gets_no_error() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    start_on(fixture, 2, "/empty");
    let response = fixture.send_to(1, 7, &all_offsets_request());
    assert_eq!(response.topics[0].partitions[0].committed_offset, 0);
}

#[test]
fn new_group_keeps_its_offset_in_backup_from_before_power_failures() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    (0..3).for_each(|_| write(fixture, 1));
    let backup = back_up(fixture, 2);
    for _ in 0..3 {
        write(fixture, 2);
        fixture.cluster.crash(2, Crash::Machine);
        recover(fixture);
        fixture.run_for_secs(5);
    }
    commit_offset(fixture, 3);
    restore_replica(fixture, &backup);
    assert_eq!(committed_offset(fixture).0, 3);
}

#[test]
fn group_does_not_resume_below_start_of_original_log() {
    for (log_start, is_new_group) in [(5, false), (3, true)] {
        let fixture = &mut start_with_group(1, setups().next().unwrap());
        (0..4).for_each(|_| write(fixture, 1));
        if !is_new_group {
            commit_offset(fixture, 5);
        }
        fixture.first_broker = 2;
        assert_eq!(fixture.try_delete_records(TOPIC, log_start), 0);
        start_on(fixture, 2, "/empty");
        write(fixture, 2);
        commit_offset(fixture, 1);
        start_on(fixture, 2, "/data");
        assert_eq!(committed_offset(fixture).0, log_start);
    }
}

#[test]
fn running_consumer_goes_back_to_where_logs_differ() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    let older = back_up(fixture, 2);
    (0..4).for_each(|_| write(fixture, 1));
    let epochs = [older, back_up(fixture, 2)].map(|backup| {
        let epoch = fixture.partition(TOPIC, 0).leader_epoch.0;
        restore_replica(fixture, &backup);
        fixture.run_for_secs(3);
        epoch
    });
    start_on(fixture, 2, "/data");
    let partitions = epochs.map(|leader_epoch| OffsetForLeaderPartition {
        leader_epoch,
        ..Default::default()
    });
    let request = OffsetForLeaderEpochRequest {
        topics: vec![OffsetForLeaderTopic {
            topic: TOPIC.into(),
            partitions: partitions.into(),
        }],
        ..Default::default()
    };
    let results = fixture.send_to(2, 4, &request).topics.remove(0).partitions;
    assert_eq!([results[0].end_offset, results[1].end_offset], [5, 1]);
}

#[test]
fn commit_of_many_partitions_has_no_additional_bytes() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    start_on(fixture, 2, "/empty");
    let mut request = scenarios::offset_commit_request(scenarios::GROUP, TOPIC, 0);
    request.topics[0].partitions = vec![Default::default(); 10_000];
    assert_eq!(
        fixture.send_to(1, 8, &request).topics[0].partitions[0].error_code,
        0
    );
}

#[test]
fn lag_counts_from_where_group_resumes() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    start_on(fixture, 2, "/empty");
    (0..3).for_each(|_| write(fixture, 2));
    fixture.scrape(1);
    fixture.run_for_secs(40);
    let text = fixture.scrape(1);
    let lag = text
        .lines()
        .find(|it| it.starts_with("highwater_group_lag_records{"));
    assert!(lag.is_some_and(|it| it.ends_with(" 3")), "{lag:?}");
}

#[test]
fn commit_before_branch_is_reported_skips_no_record() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 0);
    fixture.stop_node(2);
    use_directories(fixture, 2, "/empty");
    fixture.delay_flushes(0, Duration::from_millis(300));
    fixture.start_node(2);
    write(fixture, 1);
    commit_offset(fixture, 1);
    assert!(fixture.partition(TOPIC, 0).awaits_branch());
    start_on(fixture, 2, "/data");
    assert_eq!(committed_offset(fixture).0, 0);
}

#[test]
fn limit_follows_log_start_offset() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 3);
    start_on(fixture, 2, "/empty");
    (0..4).for_each(|_| write(fixture, 2));
    assert_eq!(committed_offset(fixture).0, 0);
    fixture.first_broker = 2;
    assert_eq!(fixture.try_delete_records(TOPIC, 2), 0);
    assert_eq!(committed_offset(fixture).0, 2);
}

#[test]
fn reset_into_shared_records_survives_return_of_original_log() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    let backups = [(); 2].map(|()| {
        write(fixture, 1);
        back_up(fixture, 2)
    });
    for (backup, offset) in backups.iter().zip([3, 1]) {
        commit_offset(fixture, offset);
        restore_replica(fixture, backup);
        fixture.run_for_secs(5);
    }
    assert_eq!(committed_offset(fixture).0, 1);
}

fn commit_with_first_epoch(fixture: &mut Fixture, offset: i64) {
    commit_with_epoch(fixture, offset, 0);
}

fn commit_with_epoch(fixture: &mut Fixture, offset: i64, epoch: i32) {
    let mut request = scenarios::offset_commit_request(scenarios::GROUP, TOPIC, offset);
    request.topics[0].partitions[0].committed_leader_epoch = epoch;
    fixture.send_to(1, 8, &request);
}

#[test]
fn offset_with_the_epoch_of_another_cluster_is_limited() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 0);
    let epoch = fixture.partition(TOPIC, 0).leader_epoch.0 + 4;
    commit_with_epoch(fixture, 1, epoch);
    assert_eq!(committed_offset(fixture).0, 1);
    start_on(fixture, 2, "/empty");
    write(fixture, 1);
    fixture.stop_node(2);
    recover(fixture);
    assert!(fixture.partition(TOPIC, 0).leader_epoch.0 >= epoch);
    assert_eq!(committed_offset(fixture).0, 0);
}

#[test]
fn late_commit_is_limited_before_the_branch_is_recorded() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    lose_second_record(fixture, |it| commit_offset(it, 1));
    fixture.delay_flushes(0, Duration::from_millis(500));
    elect_uncleanly(fixture, 1);
    fixture.wait_until("the new leader", |it| {
        it.broker(1)
            .image()
            .topic(TOPIC)
            .unwrap()
            .partitions
            .iter()
            .all(|(_, it)| it.has_leader())
    });
    commit_with_first_epoch(fixture, 2);
    assert!(fixture.partition(TOPIC, 0).awaits_branch());
    write(fixture, 2);
    assert_eq!(committed_offset(fixture).0, 1);
}

#[test]
fn late_commit_is_limited_after_a_second_loss() {
    for has_offset in [true, false] {
        let fixture = &mut start_with_group(1, setups().next().unwrap());
        if has_offset {
            commit_offset(fixture, 0);
        }
        start_on(fixture, 2, "/empty");
        write(fixture, 1);
        fixture.cluster.crash(2, Crash::Machine);
        recover(fixture);
        fixture.run_for_secs(5);
        assert_eq!(
            fixture.partition(TOPIC, 0).branches.latest().start_offset.0,
            1
        );
        commit_with_first_epoch(fixture, 1);
        assert_eq!(committed_offset(fixture).0, 0);
    }
}

#[test]
fn commits_with_an_old_epoch_are_limited_until_they_advance_much_later() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 0);
    start_on(fixture, 2, "/empty");
    for (pause, offset, expected) in [
        (0, 0, 0),
        (0, 1, 0),
        (0, 2, 0),
        (600, 2, 0),
        (0, 4, 4),
        (0, 4, 4),
    ] {
        fixture.run_for_secs(pause);
        commit_with_first_epoch(fixture, offset);
        assert_eq!(committed_offset(fixture).0, expected, "{offset}");
    }
}

#[test]
fn group_follows_partition_directory_that_is_put_back() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    fixture.stop_node(2);
    fixture.disk(2).create_dir_all("/right".as_ref()).unwrap();
    move_log(fixture, 2, "/data", "/right");
    recover(fixture);
    fixture.run_for_secs(10);
    commit_offset(fixture, 0);
    fixture.stop_node(2);
    fixture
        .disk(2)
        .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
        .unwrap();
    move_log(fixture, 2, "/right", "/data");
    recover(fixture);
    fixture.run_for_secs(10);
    assert_eq!(committed_offset(fixture).0, 1);
}

#[test]
fn kill_after_a_log_is_marked_as_lost_does_not_prevent_its_rewind() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    fixture.stop_node(2);
    let (disk, log) = (fixture.disk(2), format!("/data/{TOPIC}-0"));
    disk.remove_dir_all(log.as_ref()).unwrap();
    disk.create_dir_all(log.as_ref()).unwrap();
    disk.write_atomically(format!("{log}/lost-files").as_ref(), b"0\n")
        .unwrap();
    for name in ["recovery-point", "replication"] {
        disk.write_atomically(
            format!("/data/{name}-offset-checkpoint").as_ref(),
            b"0\n0\n",
        )
        .unwrap();
    }
    recover(fixture);
    write(fixture, 2);
    assert_eq!(committed_offset(fixture).0, 0);
    assert!(fixture.strays_report(2, TOPIC).contains("set_aside_files"));
}

#[test]
fn commit_with_an_unknown_epoch_keeps_the_offset_in_the_original_log() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    (1..5).for_each(|it| write(fixture, it));
    commit_offset(fixture, 1);
    start_on(fixture, 2, "/empty");
    (5..8).for_each(|it| write(fixture, it));
    let epoch = fixture.partition(TOPIC, 0).leader_epoch.0;
    commit_with_epoch(fixture, 2, epoch + 1);
    commit_offset(fixture, 3);
    start_on(fixture, 2, "/data");
    assert_eq!(committed_offset(fixture).0, 1);
}
