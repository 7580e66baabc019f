//! What a coordinator reports about a group.

use environment_sim::Crash;
use lag_core::{PROGRESS_KEY, PartitionProgress};
use protocol::ErrorCode;

use super::*;

fn query_progress(fixture: &mut Fixture, coordinator: usize) -> Vec<PartitionProgress> {
    let group = resource(GROUP_RESOURCE, GROUP, &[PROGRESS_KEY]);
    describe_list(fixture, coordinator, group, PartitionProgress::decode)
}

#[test]
fn progress_survives_coordinator_failover() {
    let mut fixture = start_cluster(Layout::Separate(2), "", &[]);
    let coordinator = find_coordinator(&mut fixture);
    let other = 3 - coordinator;
    assert_eq!(query_progress(&mut fixture, coordinator), []);
    for offset in [0, 500, 1000, 1500, 1500] {
        commit(&mut fixture, coordinator, (GROUP, TOPIC), offset);
        fixture.run_for_ms(5000);
    }
    let before = query_progress(&mut fixture, coordinator).remove(0);
    assert_near(before.consume_rate, 75.0, 2.0);
    assert_near(Some(before.since_commit.as_secs_f64()), 5.0, 0.5);
    assert_near(Some(before.since_advance.as_secs_f64()), 10.0, 0.5);
    let group = resource(GROUP_RESOURCE, GROUP, &[PROGRESS_KEY]);
    let results = describe(&mut fixture, other, vec![group]);
    assert_eq!(results[0].error_code, ErrorCode::NotCoordinator.code());

    fixture.cluster.crash(coordinator, Crash::Process);
    fixture.run_for_ms(60_000);
    let after = query_progress(&mut fixture, other).remove(0);
    assert_eq!(
        (after.offset, after.consume_rate),
        (Offset(1500), Some(0.0))
    );
    assert_near(Some(after.since_advance.as_secs_f64()), 70.0, 0.5);
}

#[test]
fn repeated_group_is_described_only_once() {
    let mut fixture = start_cluster(Layout::Combined(1), "", &[]);
    let coordinator = find_coordinator(&mut fixture);
    commit(&mut fixture, coordinator, (GROUP, TOPIC), 0);
    let group = resource(GROUP_RESOURCE, GROUP, &[PROGRESS_KEY, PROGRESS_KEY]);
    let results = describe(&mut fixture, coordinator, vec![group.clone(), group]);
    let outcomes = results.iter().map(|it| (it.error_code, it.configs.len()));
    let rejected = ErrorCode::InvalidRequest.code();
    assert_eq!(Vec::from_iter(outcomes), [(0, 2), (rejected, 0)]);
}
