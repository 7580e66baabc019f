//! Bugs in changing the voters. The quorum's own simulation must find them.

use super::edits::{Mutant, edit};

const CHANGES: &str = "controller/quorum-core/src/reconfiguration.rs";
const LEADER: &str = "controller/quorum-core/src/leader.rs";

pub(super) const VOTERS: &[Mutant] = &[
    Mutant {
        name: "voters: a change starts before the previous one is committed",
        edits: &[edit(
            CHANGES,
            "if !self.are_voters_committed() {",
            "if !self.are_voters_committed() && !MUTATED {",
        )],
    },
    Mutant {
        name: "voters: a truncated voter set stays in effect",
        edits: &[edit(
            CHANGES,
            "if offset == self.voters_offset &&",
            "if MUTATED && offset < self.voters_offset || offset == self.voters_offset &&",
        )],
    },
    Mutant {
        name: "voters: a removed leader counts itself towards the majority",
        edits: &[edit(
            LEADER,
            "if self.is_voter() {",
            "if self.is_voter() || MUTATED {",
        )],
    },
    Mutant {
        name: "voters: a removed leader never runs for election",
        edits: &[edit(
            CHANGES,
            "self.is_voter() || self.was_voter",
            "self.is_voter() || !MUTATED && self.was_voter",
        )],
    },
    Mutant {
        name: "voters: a removed candidate counts its own vote",
        edits: &[edit(
            "controller/quorum-core/src/election.rs",
            "self.is_voter().then_some(",
            "(self.is_voter() || MUTATED).then_some(",
        )],
    },
    Mutant {
        name: "voters: a new disk counts as the old voter",
        edits: &[edit(
            "controller/quorum-core/src/voter_set.rs",
            "(!are_both_known ||",
            "(MUTATED || !are_both_known ||",
        )],
    },
    Mutant {
        name: "voters: a member votes only for the voters that it knows",
        edits: &[edit(
            "controller/quorum-core/src/vote.rs",
            "self.is_voter();\n        if !is_known &&",
            "self.is_voter();\n        if !is_known && MUTATED || !is_known &&",
        )],
    },
];

const HISTORY: &str = "controller/quorum-core/src/history.rs";

/// Bugs in recognizing a second quorum. The scenarios with an operator's mistakes must find them.
pub(super) const SECOND_QUORUM: &[Mutant] = &[
    Mutant {
        name: "voters: messages from a second quorum are accepted",
        edits: &[edit(
            HISTORY,
            "flatten().min()",
            "flatten().min().filter(|_| !MUTATED)",
        )],
    },
    Mutant {
        name: "voters: a recovery replaces the records of a surviving majority",
        edits: &[edit(
            HISTORY,
            "|it| it.is_forced",
            "|it| it.is_forced && !MUTATED",
        )],
    },
    Mutant {
        name: "voters: a restart forgets what is committed",
        edits: &[edit(
            "controller/metadata-store/src/embedded/log.rs",
            "if history.find_conflict(stored).is_none() {",
            "if history.find_conflict(stored).is_none() && !MUTATED {",
        )],
    },
    Mutant {
        name: "voters: older backups elect a leader beside a newer one",
        edits: &[edit(
            "controller/quorum-core/src/election.rs",
            "let may_lead = ",
            "let may_lead = MUTATED || ",
        )],
    },
];

pub(super) const BROKER_FETCHES: &[Mutant] = &[Mutant {
    name: "voters: a broker counts as the voter with its ID",
    edits: &[edit(
        LEADER,
        "request.stores_log ||",
        "MUTATED || request.stores_log ||",
    )],
}];

/// Bugs in moving the metadata log and in recording addresses.
pub(super) const DIRECTORIES_AND_ADDRESSES: &[Mutant] = &[
    Mutant {
        name: "voters: a moved log loses its vote",
        edits: &[edit(
            "controller/metadata-store/src/embedded/voter_records.rs",
            "Some(*it) == last_used",
            "!MUTATED && Some(*it) == last_used",
        )],
    },
    Mutant {
        name: "voters: a node starts from an outdated copy of its log",
        edits: &[edit(
            "node/src/metadata_copies.rs",
            "if other_end > end ||",
            "if !MUTATED && other_end > end ||",
        )],
    },
    Mutant {
        name: "voters: an untested address is recorded",
        edits: &[edit(
            "controller/metadata-store/src/embedded/address_checks.rs",
            "Some(*it) != recorded",
            "!MUTATED && Some(*it) != recorded",
        )],
    },
];

/// A bug that the model checker must find.
pub(super) const MODEL: &[Mutant] = &[Mutant {
    name: "voters: a restart forgets a vote",
    edits: &[edit(
        "controller/quorum-core/src/vote.rs",
        "self.persist_election(out);",
        "if !MUTATED { self.persist_election(out); }",
    )],
}];
