//! Offsets that producers commit in transactions.

use super::simulation::*;
use crate::*;

const NOBODY: (&str, i32) = ("", -1);

#[test]
fn an_offset_of_a_transaction_counts_when_the_transaction_does() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1)]);
    let ticket = simulation.commit_in_transaction(7, NOBODY, ("t", 0, 5));
    assert_eq!(simulation.committed(ticket), Some(Ok(())));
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

    simulation.commit_in_transaction(7, NOBODY, ("t", 0, 9));
    simulation.end_transaction(8, true);
    assert_eq!(
        simulation.fetch_stable("t", 0),
        Err(()),
        "somebody else's transaction"
    );
    simulation.end_transaction(7, false);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(5)), "aborted");
}

#[test]
fn a_transaction_ends_when_its_end_is_committed() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NOBODY, ("t", 0, 5));
    simulation.commits_at_once = false;
    let end = simulation.end_transaction(7, true);
    assert_eq!(
        (simulation.waits(end), simulation.fetch("t", 0)),
        (true, None)
    );
    simulation.commit_all();
    assert!(matches!(
        simulation.answers.get(&end),
        Some(Answer::EndTransaction(Ok(())))
    ));
    assert_eq!(simulation.fetch("t", 0), Some(5));
}

#[test]
fn a_new_coordinator_knows_of_open_transactions() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NOBODY, ("t", 0, 5));
    simulation.commit_in_transaction(8, NOBODY, ("t", 1, 6));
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

/// Compaction keeps the newest record of a key: what was written later has to count, whichever transaction ends last.
#[test]
fn what_was_written_later_counts() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NOBODY, ("t", 0, 5));
    simulation.commit_in_transaction(8, NOBODY, ("t", 0, 6));
    simulation.end_transaction(8, true);
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch_stable("t", 0)),
        (Some(6), Err(()))
    );
    simulation.end_transaction(7, true);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(6)));

    simulation.commit_in_transaction(7, NOBODY, ("t", 0, 7));
    simulation.commit("", -1, &[("t", 0, 8)]);
    simulation.end_transaction(7, true);
    assert_eq!(simulation.fetch_stable("t", 0), Ok(Some(8)));
}

#[test]
fn a_deletion_takes_what_open_transactions_have_committed() {
    let mut simulation = Simulation::new();
    simulation.commit_in_transaction(7, NOBODY, ("t", 0, 5));
    simulation.commit_in_transaction(7, NOBODY, ("t", 1, 5));
    assert_eq!(simulation.delete_offset("t", 0), Ok(None));
    assert_eq!(simulation.fetch_stable("t", 0), Ok(None));
    simulation.end_transaction(7, true);
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("t", 1)),
        (None, Some(5))
    );
}

#[test]
fn offsets_and_groups_outlive_their_time_while_a_transaction_is_open() {
    const WEEKS_SECONDS: u64 = 2 * 7 * 24 * 60 * 60;
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1)]);
    simulation.commit_in_transaction(7, NOBODY, ("t", 0, 5));
    simulation.seconds(WEEKS_SECONDS);
    assert_eq!(
        (simulation.fetch("t", 0), simulation.state()),
        (Some(1), Some(GroupState::Empty))
    );
    simulation.end_transaction(7, false);
    simulation.seconds(WEEKS_SECONDS);
    assert_eq!((simulation.fetch("t", 0), simulation.state()), (None, None));
}

#[test]
fn a_member_of_an_old_generation_commits_nothing() {
    let mut simulation = Simulation::new();
    let unknown = simulation.commit_in_transaction(7, ("a", 1), ("t", 0, 1));
    assert_eq!(
        simulation.committed(unknown),
        Some(Err(GroupError::IllegalGeneration))
    );
    let members = simulation.stable(&["a"]);
    let member = members[0].member.as_str();
    for (who, outcome) in [
        ((member, 1), Ok(())),
        ((member, 0), Err(GroupError::IllegalGeneration)),
        (("stranger", 1), Err(GroupError::UnknownMember)),
        // Producers before KIP-447 do not say who they are.
        (("", -1), Ok(())),
    ] {
        let ticket = simulation.commit_in_transaction(7, who, ("t", 0, 5));
        assert_eq!(simulation.committed(ticket), Some(outcome), "{who:?}");
    }
}
