//! Bugs that make a request or control thread wait for a flush.

use super::edits::{Mutant, edit};

pub(super) const DISKS: &[Mutant] = &[
    Mutant {
        name: "a vote is flushed on the control thread",
        edits: &[edit(
            "controller/metadata-store/src/embedded/actions.rs",
            "self.state_writer.unsaved.election = Some(election);",
            "self.state_writer.unsaved.election = Some(election); if MUTATED { \
             self.store_state_blocking()?; }",
        )],
    },
    Mutant {
        name: "a follower truncates its log on a request thread",
        edits: &[edit(
            "broker/replicas/src/fetcher/response.rs",
            "if may_flush {",
            "if may_flush && !MUTATED {",
        )],
    },
];
