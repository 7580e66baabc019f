//! Bugs in opening and closing many logs at once.

use super::edits::{Mutant, edit};

const DEFERRED: &str = "broker/replicas/src/partitions/deferred.rs";

pub(super) const MANY_LOGS: &[Mutant] = &[
    Mutant {
        name: "many logs: the volume is not flushed at shutdown",
        edits: &[edit(
            "broker/replicas/src/partitions/closing.rs",
            ".map(LogDirectory::flush_volume)",
            ".map(|it| if MUTATED { Ok(true) } else { LogDirectory::flush_volume(it) })",
        )],
    },
    Mutant {
        name: "many logs: a deferred replica is opened without its role",
        edits: &[edit(
            DEFERRED,
            "for replica in &replicas {",
            "for replica in replicas.iter().filter(|_| !MUTATED) {",
        )],
    },
    Mutant {
        name: "many logs: only the first round of deferred logs is opened",
        edits: &[edit(
            DEFERRED,
            "return self.schedule_round(cx);",
            "return if !MUTATED { self.schedule_round(cx) };",
        )],
    },
    Mutant {
        name: "many logs: a small log keeps its stale leader epoch checkpoint",
        edits: &[edit(
            "storage/partition-log/src/close.rs",
            "if saved == text.as_bytes() {",
            "if saved == text.as_bytes() || MUTATED {",
        )],
    },
];
