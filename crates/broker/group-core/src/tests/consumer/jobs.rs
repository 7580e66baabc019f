//! Tests of background assignments and regular expression subscriptions.

use std::time::Duration;

use super::fixture::*;
use crate::tests::simulation::Simulation;
use crate::*;

/// A partition count that is too expensive to assign inline.
const MANY_PARTITIONS: usize = assignor_core::INLINE_COST_LIMIT + 2;

fn target_sizes(simulation: &Simulation) -> Vec<usize> {
    let members = simulation.consumer_group().members.into_iter();
    members
        .map(|member| member.target_assignment.len())
        .collect()
}

#[test]
fn expensive_assignment_runs_as_one_job() {
    let mut simulation = simulation_with_topic(MANY_PARTITIONS);
    let joined = simulation.expect_success(join("a"));
    assert_eq!(epoch_and_size(&joined), (1, Some(0)));
    assert_eq!(joined.heartbeat_interval, Duration::from_millis(500));
    simulation.expect_success(heartbeat("a", 1));
    assert!(simulation.groups().has_work());
    assert_eq!(simulation.run_jobs(), 1);
    let assigned = simulation.expect_success(heartbeat("a", 1));
    assert_eq!(epoch_and_size(&assigned), (2, Some(MANY_PARTITIONS)));
    assert_eq!(assigned.heartbeat_interval, Duration::from_secs(5));
}

#[test]
fn member_with_partitions_keeps_its_heartbeat_interval_during_job() {
    let mut simulation = simulation_with_topic(MANY_PARTITIONS);
    simulation.expect_success(join("a"));
    simulation.run_jobs();
    simulation.expect_success(heartbeat("a", 1));
    simulation.advance_seconds(1);
    simulation.expect_success(join("b"));
    assert!(simulation.groups().has_work());
    let owner = simulation.expect_success(heartbeat("a", 2));
    assert_eq!(owner.heartbeat_interval, Duration::from_secs(5));
}

#[test]
fn outdated_assignment_is_stored_and_then_replaced() {
    let mut simulation = simulation_with_topic(MANY_PARTITIONS);
    simulation.expect_success(join("a"));
    let results = simulation.compute_jobs();
    simulation.expect_success(join("b"));
    simulation.complete_jobs(results);
    assert_eq!(target_sizes(&simulation), [MANY_PARTITIONS, 0]);
    assert_eq!(
        simulation.consumer_group().state,
        ConsumerGroupState::Assigning
    );
    simulation.expect_success(heartbeat("b", 1));
    simulation.run_jobs();
    assert_eq!(target_sizes(&simulation), [MANY_PARTITIONS / 2; 2]);
}

#[test]
fn static_successor_inherits_assignment_of_running_job() {
    let mut simulation = simulation_with_topic(MANY_PARTITIONS);
    simulation.expect_success(with_instance("i", join("old")));
    let results = simulation.compute_jobs();
    simulation.expect_success(with_instance("i", heartbeat("old", -2)));
    simulation.expect_success(with_instance("i", join("new")));
    simulation.complete_jobs(results);
    assert_eq!(target_sizes(&simulation), [MANY_PARTITIONS]);
}

#[test]
fn result_for_deleted_group_is_ignored() {
    let mut simulation = simulation_with_topic(MANY_PARTITIONS);
    simulation.expect_success(join("a"));
    let results = simulation.compute_jobs();
    simulation.expect_success(heartbeat("a", -1));
    simulation.delete_group();
    simulation.expect_success(join("a"));
    simulation.complete_jobs(results);
    assert_eq!(target_sizes(&simulation), [0]);
}

#[test]
fn lost_job_is_started_again() {
    let mut simulation = simulation_with_topic(MANY_PARTITIONS);
    simulation.expect_success(join("a"));
    drop(simulation.compute_jobs());
    for expected_jobs in [0, 1] {
        simulation.advance_seconds(30);
        simulation.expect_success(heartbeat("a", 1));
        assert_eq!(simulation.run_jobs(), expected_jobs);
    }
}

#[test]
fn jobs_pause_only_after_log_has_rejected_a_result() {
    let mut simulation = simulation_with_topic(MANY_PARTITIONS);
    simulation.expect_success(join("a"));
    simulation.log.batch_bytes_max = Some(1_000);
    simulation.run_jobs();
    let oversized = "b".repeat(1_000);
    for expected_jobs in [0, 1] {
        simulation.advance_seconds(5);
        assert_eq!(
            simulation.expect_error(join(&oversized)),
            GroupError::NotAppended
        );
        simulation.expect_success(heartbeat("a", 1));
        assert_eq!(simulation.compute_jobs().len(), expected_jobs);
    }
}

#[test]
fn thousand_members_converge_with_few_records_each() {
    let mut simulation = simulation_with_topic(5_000);
    simulation.cluster.timing.assignment_interval = Duration::from_secs(1);
    simulation.publish_cluster(&[]);
    let mut responses: Vec<ConsumerHeartbeatSuccess> = (0..1_000)
        .map(|index| simulation.expect_success(join(&format!("m{index}"))))
        .collect();
    for _ in 0..3 {
        simulation.run_jobs();
        simulation.advance_seconds(1);
        for response in &mut responses {
            *response = simulation.expect_success(acknowledge(response));
        }
    }
    for response in &responses {
        simulation.expect_success(acknowledge(response));
    }
    assert_eq!(
        simulation.consumer_group().state,
        ConsumerGroupState::Stable
    );
    assert_eq!(target_sizes(&simulation), [5; 1_000]);
    assert!(simulation.log.records.len() < 8_000);
}

#[test]
fn regex_member_gets_matching_topics_after_resolution() {
    let mut simulation = simulation_with_topic(2);
    simulation.set_topic("t2", 1);
    simulation.set_topic("u", 5);
    let joined = simulation.expect_success(join_by_regex("a", "t"));
    assert_eq!(epoch_and_size(&joined), (1, Some(0)));
    assert_eq!(simulation.run_jobs(), 1);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", 1))),
        (2, Some(3))
    );
    assert_eq!(
        simulation
            .expect_success(join_by_regex("b", "t"))
            .member_epoch,
        GroupEpoch(3)
    );
    assert_eq!(simulation.run_jobs(), 0);
}

#[test]
fn regex_is_refreshed_for_new_topics_acl_changes_and_age() {
    let settings = GroupSettings {
        regex_refresh_interval: Duration::from_secs(40),
        ..GroupSettings::default()
    };
    let mut simulation = simulation_with_settings(2, settings);
    let count_jobs_after = |simulation: &mut Simulation, seconds| {
        simulation.advance_seconds(seconds);
        simulation.expect_success(join_by_regex("a", "t"));
        simulation.run_jobs()
    };
    assert_eq!(count_jobs_after(&mut simulation, 0), 1);
    simulation.set_topic("t2", 1);
    assert_eq!(count_jobs_after(&mut simulation, 9), 0);
    assert_eq!(count_jobs_after(&mut simulation, 1), 1);
    assert_eq!(count_jobs_after(&mut simulation, 39), 0);
    assert_eq!(count_jobs_after(&mut simulation, 1), 1);
    simulation.publish_cluster(&[]);
    simulation.run(|groups, _| groups.invalidate_regexes());
    assert_eq!(count_jobs_after(&mut simulation, 10), 1);
    assert_eq!(simulation.consumer_group().group_epoch, GroupEpoch(3));
    assert_eq!(target_sizes(&simulation), [3]);
}

#[test]
fn partitions_are_reassigned_when_new_regex_matches_nothing() {
    let mut simulation = simulation_with_topic(2);
    simulation.expect_success(join_by_regex("a", "t"));
    simulation.run_jobs();
    simulation.expect_success(join_by_regex("b", "t"));
    assert_eq!(target_sizes(&simulation), [1, 1]);
    simulation.advance_seconds(10);
    simulation.expect_success(join_by_regex("b", "nothing"));
    simulation.run_jobs();
    simulation.expect_success(heartbeat("a", 1));
    assert_eq!(target_sizes(&simulation), [2, 0]);
}

#[test]
fn failover_after_topic_deletion_causes_no_regex_rebalance() {
    let mut simulation = simulation_with_topic(2);
    simulation.set_topic("t2", 1);
    simulation.expect_success(join_by_regex("a", "t"));
    simulation.run_jobs();
    simulation.delete_topic("t2");
    let epoch = simulation.expect_success(heartbeat("a", 1)).member_epoch;
    simulation.restart();
    simulation.advance_seconds(10);
    simulation.expect_success(heartbeat("a", epoch.0));
    assert_eq!(simulation.run_jobs(), 1);
    assert_eq!(simulation.consumer_group().group_epoch, epoch);
}
