//! Transactional offset commits.

use super::simulation::*;
use crate::*;

const NO_MEMBER: (&str, i32) = ("", -1);

#[test]
fn transactional_offset_takes_effect_only_on_commit() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1)]);
    let ticket = simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 5));
    assert_eq!(simulation.commit_result(ticket), Some(Ok(())));
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch_stable("t", 0)),
        (Some(1), Err(()))
    );
    assert_eq!(
        simulation.fetch_stable("t", 1),
        Ok(None),
        "another partition"
    );
    simulation.end_transaction(7, true);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(5)));

    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 9));
    simulation.end_transaction(8, true);
    assert_eq!(
        simulation.fetch_stable("t", 0),
        Err(()),
        "another producer's transaction ended"
    );
    simulation.end_transaction(7, false);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(5)), "aborted");
}

#[test]
fn transaction_ends_once_its_marker_is_replicated() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 5));
    simulation.auto_commit = false;
    let end = simulation.end_transaction(7, true);
    assert_eq!(
        (simulation.is_pending(end), simulation.fetch("t", 0)),
        (true, None)
    );
    simulation.commit_all();
    assert!(matches!(
        simulation.responses.get(&end),
        Some(GroupResponse::EndTransaction(Ok(())))
    ));
    assert_eq!(simulation.fetch("t", 0), Some(5));
}

#[test]
fn new_coordinator_restores_open_transactions() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 5));
    simulation.commit_in_transaction(8, NO_MEMBER, ("t", 1, 6));
    simulation.end_transaction(8, true);
    simulation.restart();
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("t", 1)),
        (None, Some(6))
    );
    assert_eq!(simulation.fetch_stable("t", 0), Err(()));
    simulation.end_transaction(7, true);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(5)));
}

/// Compaction keeps the newest record per key, so the later write must win regardless of which
/// transaction ends last.
#[test]
fn later_write_wins_regardless_of_commit_order() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 5));
    simulation.commit_in_transaction(8, NO_MEMBER, ("t", 0, 6));
    simulation.end_transaction(8, true);
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch_stable("t", 0)),
        (Some(6), Err(()))
    );
    simulation.end_transaction(7, true);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(6)));

    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 7));
    simulation.commit("", -1, &[("t", 0, 8)]);
    simulation.end_transaction(7, true);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(8)));
}

#[test]
fn offset_deletion_discards_pending_transactional_offsets() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 5));
    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 1, 5));
    assert_eq!(simulation.delete_offset("t", 0), Ok(None));
    assert_eq!(simulation.fetch_stable("t", 0), Ok(None));
    simulation.end_transaction(7, true);
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("t", 1)),
        (None, Some(5))
    );
}

#[test]
fn open_transaction_prevents_offset_and_group_expiry() {
    const TWO_WEEKS_SECONDS: u64 = 2 * 7 * 24 * 60 * 60;
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1)]);
    simulation.commit_in_transaction(7, NO_MEMBER, ("t", 0, 5));
    simulation.advance_seconds(TWO_WEEKS_SECONDS);
    assert_eq!(
        (simulation.fetch("t", 0), simulation.state()),
        (Some(1), Some(GroupState::Empty))
    );
    simulation.end_transaction(7, false);
    simulation.advance_seconds(TWO_WEEKS_SECONDS);
    assert_eq!((simulation.fetch("t", 0), simulation.state()), (None, None));
}

#[test]
fn transactional_commit_from_stale_generation_is_rejected() {
    let mut simulation = Simulation::new();
    let unknown = simulation.commit_in_transaction(7, ("a", 1), ("t", 0, 1));
    assert_eq!(
        simulation.commit_result(unknown),
        Some(Err(GroupError::GroupNotFound))
    );
    let members = simulation.form_stable_group(&["a"]);
    let member = members[0].member.as_str();
    for (sender, outcome) in [
        ((member, 1), Ok(())),
        ((member, 0), Err(GroupError::IllegalGeneration)),
        (("stranger", 1), Err(GroupError::UnknownMember)),
        // Producers that predate KIP-447 send no member ID or generation.
        (("", -1), Ok(())),
    ] {
        let ticket = simulation.commit_in_transaction(7, sender, ("t", 0, 5));
        assert_eq!(
            simulation.commit_result(ticket),
            Some(outcome),
            "{sender:?}"
        );
    }
}
