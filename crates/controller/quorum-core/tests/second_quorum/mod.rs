//! A member recognizes the logs and the leaders of another quorum.

use quorum_core::{
    BeginQuorumEpochRequest, EpochHistory, EpochMarker, EpochSpan, FetchResponse, QuorumError,
    RequestTag,
};

use super::*;

/// The checksum that marks a forced epoch in [`history`].
const FORCED: u32 = 99;

fn at(epoch: i32, offset: i64) -> LogPosition {
    LogPosition {
        epoch: LeaderEpoch(epoch),
        offset: Offset(offset),
    }
}

/// Builds a history from the number, checksum and end offset of each epoch.
fn history(epochs: &[(i32, u32, i64)], committed: i64) -> EpochHistory {
    let (mut history, mut start) = (EpochHistory::default(), Offset::ZERO);
    for &(epoch, checksum, end) in epochs {
        let (epoch, end, is_forced) = (LeaderEpoch(epoch), Offset(end), checksum == FORCED);
        let marker = Some(EpochMarker {
            checksum,
            is_forced,
        });
        history.append(EpochSpan {
            epoch,
            start,
            end,
            marker,
        });
        start = end;
    }
    history.commit(Offset(committed));
    history
}

#[test]
fn histories_conflict_only_if_one_quorum_cannot_have_written_both() {
    let own = history(&[(1, 0, 10), (3, 0, 30)], 20);
    for (name, epochs, committed, conflict) in [
        ("empty", &[][..], 0, None),
        ("behind", &[(1, 0, 5)], 5, None),
        ("deposed leader", &[(1, 0, 8), (2, 0, 40)], 8, None),
        ("successor", &[(1, 0, 10), (3, 0, 20), (4, 0, 50)], 50, None),
        (
            "recovered",
            &[(1, 0, 10), (3, 0, 30), (9, FORCED, 50)],
            50,
            None,
        ),
        ("formatted", &[(1, 7, 10)], 0, Some(0)),
        ("formatted, other epoch", &[(2, 0, 10)], 10, Some(0)),
        (
            "restored",
            &[(1, 0, 10), (3, 0, 19), (4, 0, 50)],
            50,
            Some(19),
        ),
        (
            "restored, lower epoch",
            &[(1, 0, 10), (2, 0, 11)],
            11,
            Some(10),
        ),
        (
            "restored, same epoch",
            &[(1, 0, 10), (3, 7, 30)],
            20,
            Some(10),
        ),
        (
            "recovered early",
            &[(1, 0, 10), (3, 0, 29), (9, FORCED, 50)],
            0,
            Some(29),
        ),
    ] {
        let (other, conflict) = (history(epochs, committed), conflict.map(Offset));
        assert_eq!(own.find_conflict(&other), conflict, "{name}");
        assert_eq!(other.find_conflict(&own), conflict, "{name}");
    }
}

#[test]
fn snapshot_keeps_only_committed_epochs_that_it_continues() {
    let own = history(&[(1, 0, 10), (2, 0, 30)], 10);
    let later = own.up_to_snapshot(at(3, 20));
    assert_eq!(later.committed(), at(3, 20));
    assert_eq!(
        later.find_conflict(&history(&[(1, 0, 15), (3, 0, 40)], 40)),
        None
    );
    assert!(later.find_conflict(&history(&[(1, 7, 5)], 5)).is_some());
    assert_eq!(own.up_to_snapshot(at(3, 5)).spans().len(), 1);
}

fn last_tag(actions: &[Action]) -> RequestTag {
    match actions.last() {
        Some(Action::Send { tag, .. }) => *tag,
        _ => panic!("expected a request: {actions:?}"),
    }
}

#[test]
fn restarted_voter_rejects_leader_without_its_committed_records() {
    let (now, log, epoch) = (Instant(1), &SingleRecordLog, LeaderEpoch(5));
    for (diverging, snapshot) in [(Some(at(0, 0)), None), (None, Some(at(0, 9)))] {
        let (mut quorum, mut actions) = (standalone_voter(now, ms(1_000), ms(20)), Vec::new());
        let begin = BeginQuorumEpochRequest {
            cluster_id: None,
            voter_directory: types::DirectoryId::ZERO,
            leader: A,
            epoch,
        };
        quorum.on_begin_quorum_epoch(now, &begin, log, &mut actions);
        let response = Response::Fetch(FetchResponse {
            epoch,
            leader: Some(A),
            error: None,
            high_watermark: Some(Offset(9)),
            diverging,
            snapshot,
            has_records: false,
        });
        let tag = last_tag(&std::mem::take(&mut actions));
        quorum.on_response(now, tag, &response, log, &mut actions);
        assert_eq!(actions, [Action::LeaderRejected(A)]);
        assert!(!quorum.has_leader());
    }
}

/// Starts a pre-vote at `now`, and delivers `response` from one voter.
fn respond_to_pre_vote(quorum: &mut Quorum, now: Instant, response: VoteResponse) {
    let (log, mut actions) = (&SingleRecordLog, Vec::new());
    quorum.tick(now, log, &mut actions);
    quorum.on_response(
        now,
        last_tag(&actions),
        &Response::Vote(response),
        log,
        &mut actions,
    );
}

#[test]
fn epoch_of_responder_with_another_disk_is_ignored() {
    let mut quorum = standalone_voter(Instant(0), ms(1_000), ms(20));
    let response = VoteResponse {
        epoch: LeaderEpoch(9),
        leader: Some(B),
        granted: false,
        error: Some(QuorumError::VoterKey),
    };
    respond_to_pre_vote(&mut quorum, Instant(0) + ms(1_000), response);
    assert_eq!((quorum.epoch(), quorum.leader()), (LeaderEpoch(1), None));
}

#[test]
fn older_majority_waits_for_newer_log_until_timeout() {
    let mut quorum = standalone_voter(Instant(0), ms(1_000), ms(20));
    quorum.on_commit_reported(at(1, 2));
    // The time without a majority does not count.
    for (elapsed_ms, state) in [(20_000, State::Prospective), (30_000, State::Candidate)] {
        let now = Instant(0) + ms(elapsed_ms);
        let response = VoteResponse {
            epoch: LeaderEpoch(1),
            leader: None,
            granted: true,
            error: None,
        };
        respond_to_pre_vote(&mut quorum, now, response);
        assert_eq!(quorum.state(), state);
    }
}
