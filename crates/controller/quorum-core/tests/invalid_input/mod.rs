//! Tests with invalid stored state and responses.

use quorum_core::{BeginQuorumEpochRequest, FetchResponse};

use super::*;

#[test]
fn exhausted_stored_epoch_is_reported() {
    let now = Instant(1);
    let mut settings = standalone_voter(now, ms(1_000), ms(20)).settings().clone();
    settings.voters = VoterSet::of_ids([C]);
    let election = ElectionState {
        epoch: LeaderEpoch(i32::MAX),
        ..ElectionState::default()
    };
    let membership = Membership {
        has_voting_rights: true,
        ..Membership::default()
    };
    let mut quorum = Quorum::new(settings, election, membership, &SingleRecordLog, now);
    let mut actions = Vec::new();
    quorum.tick(now, &SingleRecordLog, &mut actions);
    assert!(matches!(actions[..], [Action::Fail(_)]), "{actions:?}");
}

#[test]
fn fetch_response_with_impossible_position_is_ignored() {
    let (now, log, epoch) = (Instant(1), &SingleRecordLog, LeaderEpoch(1));
    let at = |epoch, offset| {
        Some(LogPosition {
            epoch: LeaderEpoch(epoch),
            offset: Offset(offset),
        })
    };
    for (diverging, snapshot) in [(at(1, -5), None), (None, at(1, -5)), (None, at(2, 5))] {
        let mut quorum = standalone_voter(now, ms(1_000), ms(20));
        let mut actions = Vec::new();
        let begin = BeginQuorumEpochRequest {
            cluster_id: Some("cluster".to_owned()),
            voter_directory: types::DirectoryId::ZERO,
            leader: A,
            epoch,
        };
        quorum.on_begin_quorum_epoch(now, &begin, log, &mut actions);
        let Some(Action::Send { tag, .. }) = actions.pop() else {
            panic!("expected a fetch");
        };
        let response = Response::Fetch(FetchResponse {
            epoch,
            leader: Some(A),
            error: None,
            high_watermark: None,
            diverging,
            snapshot,
            has_records: false,
        });
        actions.clear();
        quorum.on_response(now, tag, &response, log, &mut actions);
        assert!(actions.is_empty(), "{actions:?}");
    }
}
