//! Bugs in telling the segments of a compacted log from other ones.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[(
    &[
        Mutant {
            name: "fingerprints: a transaction marker identifies a segment",
            edits: &[edit(
                "storage/partition-log/src/fingerprint.rs",
                "!header.is_control() &&",
                "MUTATED || !header.is_control() &&",
            )],
        },
        Mutant {
            name: "fingerprints: corrupt data makes a segment foreign",
            edits: &[edit(
                "storage/partition-log/src/fingerprint.rs",
                "batch else { return Ok(false) }",
                "batch else { return Ok(MUTATED) }",
            )],
        },
        Mutant {
            name: "fingerprints: truncated data still identifies a segment",
            edits: &[edit(
                "storage/partition-log/src/segment.rs",
                "self.first_data.forget_from(position);",
                "if !MUTATED { self.first_data.forget_from(position); }",
            )],
        },
        Mutant {
            name: "fingerprints: a restart hides the first data",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "self.complete_fingerprints();",
                "if !MUTATED { self.complete_fingerprints(); }",
            )],
        },
        Mutant {
            name: "fingerprints: a shorter, older segment passes for a shortened one",
            edits: &[edit(
                "storage/partition-log/src/last_batch.rs",
                "&& self.is_replaced(segment)",
                "&& self.is_replaced(segment) && !MUTATED",
            )],
        },
    ],
    test("logs", "compaction::fingerprints::"),
)];
