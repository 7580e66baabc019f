//! Scenario tests for a follower.

use log_state::LeaderEpochs;

use super::*;

fn follower_fixture(log_end: i64) -> Fixture {
    let mut fixture = Fixture::leader(&[1, 2], log_end, 1);
    fixture.assign(&[1, 2], 2, 6, 30);
    fixture
}

fn epochs(entries: &[(i32, i64)]) -> LeaderEpochs {
    let mut epochs = LeaderEpochs::default();
    for &(epoch, start) in entries {
        epochs.assign(LeaderEpoch(epoch), Offset(start));
    }
    epochs
}

fn decide_action(
    fixture: &Fixture,
    diverging: Option<(i32, i64)>,
    local_epochs: &[(i32, i64)],
) -> FollowerAction {
    decide_with_log_start(fixture, diverging, None, 0, local_epochs)
}

/// Returns the action for a response from a leader with the given log start offset.
fn decide_with_log_start(
    fixture: &Fixture,
    diverging: Option<(i32, i64)>,
    first: Option<i64>,
    log_start: i64,
    local_epochs: &[(i32, i64)],
) -> FollowerAction {
    let diverging = diverging.map(|(e, o)| DivergingEpoch {
        epoch: LeaderEpoch(e),
        end_offset: Offset(o),
    });
    let end = fixture.replica.offsets().log_end;
    fixture.replica.decide_on_fetch_response(
        LeaderEpoch(6),
        end,
        diverging,
        first.map(Offset),
        Offset(log_start),
        &epochs(local_epochs),
    )
}

#[test]
fn follower_discards_log_that_ends_before_leader_log_start() {
    let fixture = follower_fixture(20);
    let local_epochs = [(3, 0), (5, 12)];
    let restart = |at| FollowerAction::Restart(Offset(at));
    let diverging = Some((5, 16));
    assert_eq!(
        decide_with_log_start(&fixture, diverging, None, 16, &local_epochs),
        restart(16),
        "the leader's next epoch may have begun below 16"
    );
    assert_eq!(
        decide_with_log_start(&fixture, diverging, None, 15, &local_epochs),
        FollowerAction::Truncate(Offset(16))
    );
    assert_eq!(
        decide_with_log_start(&fixture, None, None, 20, &local_epochs),
        restart(20)
    );
    assert_eq!(
        decide_with_log_start(&fixture, None, Some(20), 20, &local_epochs),
        restart(20)
    );
    assert_eq!(
        decide_with_log_start(&fixture, None, Some(18), 20, &local_epochs),
        restart(18)
    );
    assert_eq!(
        decide_with_log_start(&fixture, None, Some(20), 19, &local_epochs),
        FollowerAction::Append
    );
    // The log was validated against the leader's before the leader deleted those records.
    let mut fixture = fixture;
    let _ = fixture.replica.on_leader_watermark(Offset(20), Offset(19));
    assert_eq!(
        decide_with_log_start(&fixture, None, None, 20, &local_epochs),
        FollowerAction::Append
    );
}

#[test]
fn diverging_epoch_truncates_to_leader_end_offset() {
    let fixture = follower_fixture(20);
    assert_eq!(
        decide_action(&fixture, Some((5, 15)), &[(5, 0)]),
        FollowerAction::Truncate(Offset(15))
    );
}

#[test]
fn unknown_diverging_epoch_truncates_to_end_of_previous_epoch() {
    let fixture = follower_fixture(20);
    let local_epochs = [(3, 0), (5, 12)];
    assert_eq!(
        decide_action(&fixture, Some((4, 18)), &local_epochs),
        FollowerAction::Truncate(Offset(12)),
        "KIP-279"
    );
}

#[test]
fn response_for_stale_epoch_or_offset_is_ignored() {
    let fixture = follower_fixture(20);
    let none = LeaderEpochs::default();
    let at = |epoch, offset| {
        fixture.replica.decide_on_fetch_response(
            LeaderEpoch(epoch),
            Offset(offset),
            None,
            None,
            Offset::ZERO,
            &none,
        )
    };
    assert_eq!(at(5, 20), FollowerAction::Ignore);
    assert_eq!(at(6, 19), FollowerAction::Ignore);
    assert_eq!(at(6, 20), FollowerAction::Append);
}

#[test]
fn fenced_follower_waits_for_new_metadata() {
    let mut fixture = follower_fixture(20);
    let step = fixture.replica.decide_on_fetch_rejection(
        LeaderEpoch(6),
        Offset(20),
        FetchRejection::FencedLeaderEpoch,
        &LeaderEpochs::new(),
    );
    assert_eq!(step, FollowerAction::AwaitMetadata);
    assert!(fixture.replica.follower().unwrap().is_awaiting_metadata());
    fixture.assign(&[1, 2], 2, 7, 31);
    assert!(!fixture.replica.follower().unwrap().is_awaiting_metadata());
}

#[test]
fn offset_out_of_range_restarts_or_truncates_log() {
    let mut fixture = follower_fixture(20);
    let mut action = |start, end| {
        let (leader_log_start, leader_log_end) = (Offset(start), Offset(end));
        let rejection = FetchRejection::OffsetOutOfRange {
            leader_log_start,
            leader_log_end,
        };
        fixture.replica.decide_on_fetch_rejection(
            LeaderEpoch(6),
            Offset(20),
            rejection,
            &LeaderEpochs::new(),
        )
    };
    assert_eq!(action(30, 40), FollowerAction::Restart(Offset(30)));
    assert_eq!(action(0, 15), FollowerAction::Truncate(Offset(15)));
    assert_eq!(action(0, 40), FollowerAction::Retry);
}

#[test]
fn follower_clamps_leader_high_watermark_to_its_log() {
    let mut fixture = follower_fixture(20);
    assert_eq!(
        fixture.replica.on_leader_watermark(Offset(50), Offset(3)),
        Some(Offset(20))
    );
    assert_eq!(fixture.replica.offsets().log_start, Offset(3));
}
