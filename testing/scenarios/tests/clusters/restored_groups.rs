//! Groups neither skip records nor lose their offsets after a restore.

use environment_sim::DiskCopy;
use protocol::messages::offset_commit::OffsetCommitRequest;
use protocol::messages::offset_fetch::OffsetFetchRequest;
use scenarios::{Fixture, GROUP, TOPIC, offset_commit_request};

use crate::ledger::{MONTH_MS, REPLICAS, Setup, recover, setups, start_ledger, write};
use crate::restores::{back_up, restore};

pub(crate) fn commit_offset(fixture: &mut Fixture, offset: i64) {
    send_commit(fixture, &offset_commit_request(GROUP, TOPIC, offset));
}

pub(crate) fn send_commit(fixture: &mut Fixture, request: &OffsetCommitRequest) {
    fixture.wait_until("a commit", |it| {
        it.send_to(1, 8, request).topics[0].partitions[0].error_code == 0
    });
}

pub(crate) fn all_offsets_request() -> OffsetFetchRequest {
    OffsetFetchRequest {
        group_id: GROUP.into(),
        topics: None,
        ..OffsetFetchRequest::default()
    }
}

/// Returns the group's offset and its leader epoch.
pub(crate) fn committed_offset(fixture: &mut Fixture) -> (i64, i32) {
    let mut topics = Vec::new();
    fixture.wait_until("the offsets", |it| {
        topics = it.send_to(1, 7, &all_offsets_request()).topics;
        !topics.is_empty()
    });
    let partition = &topics[0].partitions[0];
    (partition.committed_offset, partition.committed_leader_epoch)
}

/// Starts a cluster whose group coordinator is on member 1, and whose only replica is on member 2.
pub(crate) fn start_with_group(seed: u64, setup: Setup) -> Fixture {
    let mut fixture = start_ledger(seed, setup, "");
    fixture.create_assigned_topic("__consumer_offsets", &[&[2]], &[]);
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(2);
    fixture
}

/// Restores member 2 while the other nodes keep running, and writes five records.
pub(crate) fn restore_replica(fixture: &mut Fixture, backup: &DiskCopy) {
    fixture.stop_node(2);
    fixture.disk(2).restore(backup);
    fixture.declare_restore(2);
    recover(fixture);
    (0..5).for_each(|_| write(fixture, 2));
}

#[test]
fn group_resumes_at_first_record_that_was_written_after_restore() {
    for setup in setups().step_by(2) {
        let fixture = &mut start_with_group(1, setup);
        let backup = back_up(fixture, 2);
        (0..3).for_each(|_| write(fixture, 1));
        commit_offset(fixture, 4);
        restore_replica(fixture, &backup);
        let backup = back_up(fixture, 2);
        restore_replica(fixture, &backup);
        assert_eq!(committed_offset(fixture).0, 1);
        commit_offset(fixture, 9);
        assert_eq!(committed_offset(fixture).0, 9);
    }
}

#[test]
fn group_follows_second_restore_from_older_backup() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    let backups = [(); 2].map(|()| {
        let backup = back_up(fixture, 2);
        write(fixture, 1);
        backup
    });
    commit_offset(fixture, 3);
    for (backup, end) in [(&backups[1], 2), (&backups[0], 1)] {
        restore_replica(fixture, backup);
        assert_eq!(committed_offset(fixture).0, end);
    }
    assert_eq!(fixture.image().recent_rollbacks().len(), 2);
}

#[test]
fn offset_of_offline_partition_has_epoch_from_before_restore() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    let backup = back_up(fixture, 2);
    commit_offset(fixture, 4);
    restore_replica(fixture, &backup);
    fixture.run_for_secs(3);
    fixture.stop_node(2);
    assert_eq!(committed_offset(fixture), (1, 0));
}

#[test]
fn group_waits_for_its_limit_again_after_leader_was_unreachable() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    let backup = back_up(fixture, 2);
    commit_offset(fixture, 4);
    restore_replica(fixture, &backup);
    fixture.run_for_secs(3);
    fixture.disconnect(1, 2);
    // Only an offset that the leader has not checked has an epoch.
    assert_eq!(committed_offset(fixture), (1, 0));
    fixture.run_for_secs(30);
    fixture.heal();
    assert_eq!(committed_offset(fixture), (1, -1));
}

#[test]
fn group_follows_restore_that_metadata_has_lost() {
    for is_first_broker_old in [false, true] {
        let fixture = &mut start_with_group(1, setups().next().unwrap());
        let backup = back_up(fixture, 2);
        commit_offset(fixture, 4);
        let [metadata, broker] = [0, 3].map(|it| fixture.disk(it).copy());
        restore_replica(fixture, &backup);
        restore(fixture, &[metadata]);
        (1..4).for_each(|member| fixture.declare_restore(member));
        if is_first_broker_old {
            // The number of a rollback is up to 1,000 s ahead of the clock.
            fixture.run_for_secs(2_000);
            fixture.disk(3).restore(&broker);
            fixture.declare_restore(3);
            [0, 3].into_iter().for_each(|it| fixture.start_node(it));
            fixture.run_for_secs(30);
        }
        recover(fixture);
        assert_eq!(committed_offset(fixture).0, 1);
    }
}

#[test]
fn retention_of_offsets_starts_again_after_restore() {
    for controller_error_ms in [0, -MONTH_MS] {
        let fixture = &mut start_with_group(1, setups().next().unwrap());
        commit_offset(fixture, 1);
        restore(fixture, &[]);
        fixture.run_for_secs(120);
        for member in REPLICAS {
            let lines = "offsets.retention.minutes=1\noffsets.retention.check.interval.ms=1000";
            fixture.cluster.configure(member, lines);
        }
        fixture.declare_restore(1);
        let controller = fixture.cluster.process(0);
        (fixture.cluster.simulation).set_wall_error_ms(controller, controller_error_ms);
        recover(fixture);
        fixture.accept_rollback();
        fixture.run_for_secs(10);
        assert_eq!(committed_offset(fixture).0, 1);
        fixture.run_for_secs(60);
        assert!(
            fixture
                .send_to(1, 7, &all_offsets_request())
                .topics
                .is_empty()
        );
    }
}

#[test]
fn offset_with_own_retention_is_kept_until_rollback_is_accepted() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 0);
    let mut request = offset_commit_request(GROUP, TOPIC, 1);
    request.retention_time_ms = 60_000;
    fixture.send_to(1, 4, &request);
    restore(fixture, &[]);
    fixture
        .cluster
        .configure(1, "offsets.retention.check.interval.ms=1000");
    fixture.declare_restore(1);
    recover(fixture);
    fixture.run_for_secs(120);
    assert_eq!(committed_offset(fixture).0, 1);
}

#[test]
fn lost_rollback_does_not_limit_later_commit() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    let backup = back_up(fixture, 2);
    let metadata = fixture.disk(0).copy();
    restore_replica(fixture, &backup);
    commit_offset(fixture, 4);
    restore(fixture, &[metadata]);
    (1..4).for_each(|member| fixture.declare_restore(member));
    recover(fixture);
    assert_eq!(committed_offset(fixture).0, 4);
}

#[test]
fn group_has_no_offset_in_topic_that_was_recreated_without_its_coordinator() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    commit_offset(fixture, 1);
    fixture.stop_node(1);
    fixture.first_broker = 2;
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[&[3]], &[]);
    fixture.start_node(1);
    fixture.run_for_secs(10);
    assert_eq!(committed_offset(fixture).0, -1);
    commit_offset(fixture, 0);
    assert_eq!(committed_offset(fixture).0, 0);
}
