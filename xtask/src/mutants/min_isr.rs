//! Bugs in handling a change of `min.insync.replicas`.

use super::edits::{Mutant, edit};

pub(super) const MIN_ISR: &[Mutant] = &[Mutant {
    name: "KIP-966: a leader with an outdated minimum commits without the ELR",
    edits: &[edit(
        "broker/replica-core/src/leader/mod.rs",
        "members.any(|id| assignment",
        "!MUTATED && members.any(|id| assignment",
    )],
}];

pub(super) const STATIC_VALUES: &[Mutant] = &[
    Mutant {
        name: "enabling the ELR lowers the minimum in a broker's file",
        edits: &[edit(
            "controller/controller/src/handlers/configs.rs",
            ".max(reported)",
            ".max(reported.filter(|_| !MUTATED))",
        )],
    },
    Mutant {
        name: "the minimum in a controller's file leaves new topics at 1",
        edits: &[edit(
            "controller/controller-core/src/topics/create.rs",
            "(is_dedicated &&",
            "(is_dedicated && !MUTATED &&",
        )],
    },
];
