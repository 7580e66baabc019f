//! Tests of uncommitted and failed writes, and of loading logs.

use std::sync::Arc;

use coordinator_core::WriteFailure;

use super::fixture::*;
use crate::tests::simulation::*;
use crate::*;

fn consumer_record(record: ConsumerRecord) -> GroupRecord {
    GroupRecord::Consumer {
        group: GROUP.into(),
        record,
    }
}

/// Appends records as another broker would have, and loads the log.
fn restart_with(simulation: &mut Simulation, records: Vec<GroupRecord>) {
    simulation.log.records.extend(records);
    simulation.high_watermark = simulation.log.records.len();
    simulation.restart();
}

/// Returns the records with which a release without consumer groups creates a classic group.
fn empty_classic_group_records() -> Vec<GroupRecord> {
    let mut simulation = Simulation::new();
    simulation.join(join_request("classic", ""));
    simulation.log.records
}

#[test]
fn uncommitted_state_is_not_visible() {
    let mut simulation = simulation_with_topic(4);
    simulation.auto_commit = false;
    let joined = simulation.send_consumer_heartbeat(join("a"));
    let unchanged = simulation.send_consumer_heartbeat(heartbeat("a", 2));
    assert!(simulation.is_pending(joined) && simulation.is_pending(unchanged));
    assert_eq!(simulation.listed_states(), []);
    simulation.commit_all();
    assert!(simulation.heartbeat_result(unchanged).is_ok());
    simulation.send_consumer_heartbeat(heartbeat("a", -1));
    assert_eq!(simulation.consumer_ids(), ["a"]);
}

#[test]
fn steady_heartbeat_does_not_wait_for_offset_commits() {
    let mut simulation = simulation_with_topic(4);
    simulation.expect_success(join("a"));
    simulation.auto_commit = false;
    simulation.commit("a", 2, &[("t", 0, 1)]);
    simulation.expect_success(heartbeat("a", 2));
}

#[test]
fn failed_append_changes_no_state() {
    let mut simulation = simulation_with_topic(4);
    simulation.log.append_error = Some(WriteFailure::NotAvailable);
    assert_eq!(simulation.expect_error(join("a")), GroupError::NotAvailable);
    assert_eq!(
        simulation.expect_error(heartbeat("a", 2)),
        GroupError::GroupNotFound
    );

    simulation.log.append_error = None;
    simulation.expect_success(join("a"));
    simulation.log.append_error = Some(WriteFailure::NotAvailable);
    for request in [join("b"), join_by_regex("b", "t"), heartbeat("a", -1)] {
        assert_eq!(simulation.expect_error(request), GroupError::NotAvailable);
    }
    assert!(!simulation.groups().has_work());
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", 2))),
        (2, None)
    );
    assert_eq!(
        simulation.expect_error(heartbeat("b", 3)),
        GroupError::UnknownMember
    );
}

#[test]
fn topic_change_is_not_forgotten_after_failed_append() {
    let mut simulation = simulation_with_topic(1);
    simulation.expect_success(join("a"));
    simulation.set_topic("t", 2);
    simulation.log.append_error = Some(WriteFailure::NotAvailable);
    simulation.expect_error(heartbeat("a", 2));
    simulation.log.append_error = None;
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", 2))),
        (3, Some(2))
    );
}

#[test]
fn expired_member_is_removed_once_log_recovers() {
    let mut simulation = simulation_with_topic(1);
    simulation.expect_success(join("a"));
    simulation.log.append_error = Some(WriteFailure::NotAvailable);
    simulation.advance_seconds(60);
    assert_eq!(simulation.consumer_ids(), ["a"]);
    simulation.log.append_error = None;
    simulation.advance_seconds(1);
    assert_eq!(simulation.consumer_group().state, ConsumerGroupState::Empty);
}

#[test]
fn large_target_assignment_is_split_and_recovers_from_partial_write() {
    let mut simulation = simulation_with_topic(40);
    simulation.log.batch_bytes_max = Some(400_000);
    simulation.cluster.timing.assignment_interval = std::time::Duration::from_secs(1);
    simulation.publish_cluster(&[]);
    let members: Vec<String> = (0..40).map(|index| format!("{index:030000}")).collect();
    for member in &members {
        simulation.expect_success(join(member));
    }
    simulation.advance_seconds(1);
    simulation.log.appends_left = Some(1);
    assert_eq!(
        simulation.expect_error(heartbeat(&members[1], 2)),
        GroupError::NotAvailable
    );
    assert_eq!(
        simulation.consumer_group().state,
        ConsumerGroupState::Assigning
    );

    simulation.log.appends_left = None;
    simulation.expect_success(heartbeat(&members[1], 2));
    let group = simulation.consumer_group();
    assert!(
        group
            .members
            .iter()
            .all(|member| member.target_assignment.len() == 1)
    );
    simulation.restart();
    assert_eq!(simulation.consumer_group(), group);
}

#[test]
fn failover_causes_no_rebalance_and_restarts_sessions() {
    let mut simulation = simulation_with_topic(4);
    simulation.form_pair();
    let before = simulation.consumer_group();
    simulation.advance_seconds(40);
    simulation.restart_compacted(usize::MAX, false);
    let written = simulation.log.records.len();
    simulation.advance_seconds(44);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", 3))),
        (3, None)
    );
    assert_eq!(
        (simulation.consumer_group(), simulation.log.records.len()),
        (before, written)
    );
    simulation.advance_seconds(1);
    assert_eq!(simulation.consumer_ids(), ["a"]);
}

#[test]
fn rebalance_timeout_continues_after_failover() {
    let mut simulation = simulation_with_topic(4);
    simulation.expect_success(join("a"));
    simulation.expect_success(join("b"));
    simulation.expect_success(heartbeat("a", 2));
    simulation.restart();
    simulation.advance_seconds(30);
    assert_eq!(simulation.consumer_ids(), ["b"]);
}

/// Compaction during loading can remove any superseded record, independently of the others
/// (KAFKA-19857, KAFKA-19862).
#[test]
fn log_loads_without_any_single_superseded_record() {
    let mut simulation = simulation_with_topic(4);
    simulation.commit("", -1, &[("t", 0, 1)]);
    simulation.form_pair();
    simulation.expect_success(heartbeat("a", -1));
    simulation.expect_success(heartbeat("b", 3));
    simulation.expect_success(join("a"));
    let (records, expected) = (simulation.log.records.clone(), simulation.consumer_group());
    let keys: Vec<String> = records
        .iter()
        .map(|record| key_and_is_tombstone(record).0)
        .collect();
    for (index, key) in keys.iter().enumerate() {
        if keys[index + 1..].contains(key) {
            simulation.log.records.clear();
            restart_with(
                &mut simulation,
                [&records[..index], &records[index + 1..]].concat(),
            );
            assert_eq!(
                simulation.consumer_group(),
                expected,
                "without record {index}"
            );
        }
    }
}

#[test]
fn owner_without_member_record_expires() {
    let mut simulation = simulation_with_topic(1);
    simulation.expect_success(join("a"));
    restart_with(
        &mut simulation,
        vec![consumer_record(ConsumerRecord::Member("a".into(), None))],
    );
    simulation.advance_seconds(45);
    assert_eq!(
        simulation
            .expect_success(join("b"))
            .assignment
            .unwrap()
            .len(),
        1
    );
}

#[test]
fn member_in_unknown_state_must_rejoin() {
    let mut simulation = simulation_with_topic(1);
    simulation.expect_success(join("a"));
    let current = Arc::new(CurrentAssignment {
        epoch: GroupEpoch(2),
        state: MemberState::from_code(9),
        ..CurrentAssignment::default()
    });
    let record = ConsumerRecord::Current("a".into(), Some(current));
    restart_with(&mut simulation, vec![consumer_record(record)]);
    let error = simulation.expect_error(heartbeat("a", 2));
    assert!(
        matches!(error, GroupError::FencedMemberEpoch { .. }),
        "{error:?}"
    );
    assert_eq!(
        epoch_and_size(&simulation.expect_success(join("a"))),
        (2, Some(1))
    );
}

#[test]
fn partition_metadata_of_old_kafka_is_deleted_at_next_epoch() {
    let mut simulation = simulation_with_topic(1);
    restart_with(
        &mut simulation,
        vec![consumer_record(ConsumerRecord::PartitionMetadata(Some(())))],
    );
    simulation.expect_success(join("a"));
    let tombstone = consumer_record(ConsumerRecord::PartitionMetadata(None));
    assert!(simulation.log.records.contains(&tombstone));
}

#[test]
fn members_superseded_by_classic_group_do_not_return_after_upgrade() {
    let mut simulation = simulation_with_topic(4);
    simulation.form_pair();
    restart_with(&mut simulation, empty_classic_group_records());
    assert_eq!(
        simulation.listed_states(),
        [ListedState::Classic(GroupState::Empty)]
    );
    assert_eq!(
        epoch_and_size(&simulation.expect_success(join("c"))),
        (2, Some(4))
    );
    simulation.restart_compacted(usize::MAX, false);
    assert_eq!(simulation.consumer_ids(), ["c"]);
}

#[test]
fn group_superseded_by_classic_group_does_not_return_after_deletion() {
    let mut simulation = simulation_with_topic(4);
    simulation.form_pair();
    restart_with(&mut simulation, empty_classic_group_records());
    simulation.delete_group();
    assert_eq!(compact(&simulation.log.records, usize::MAX, false), []);
}
