//! Bugs that make a request or control thread wait for a flush.

use super::table::{Mutant, edit};

pub(super) const DISKS: &[Mutant] = &[
    Mutant {
        name: "a vote is flushed on the control thread",
        edits: &[edit(
            "controller/metadata-store/src/embedded/drive.rs",
            "self.storing.unsaved.election = Some(election);",
            "self.storing.unsaved.election = Some(election); if MUTATED { self.store_blocking()?; }",
        )],
    },
    Mutant {
        name: "a follower truncates its log on a request thread",
        edits: &[edit(
            "broker/replicas/src/fetcher/answer.rs",
            "if may_flush {",
            "if may_flush && !MUTATED {",
        )],
    },
];
