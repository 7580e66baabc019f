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
