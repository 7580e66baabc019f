//! Bugs in the election of a replica that has not finished copying its log again.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "abandoned copies: they are never elected",
            edits: &[edit(
                "broker/replicas/src/partitions/last_resort.rs",
                "&& !is_trusted_copy",
                "&& !is_trusted_copy && !(MUTATED && self.log.is_incomplete())",
            )],
        }],
        test("clusters", "can_be_elected_uncleanly"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the old segments are not reported",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "if !self.log.is_incomplete()",
                "if MUTATED || !self.log.is_incomplete()",
            )],
        }],
        test("clusters", "coordinator_loads_the_old"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the old segments are not appended",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "= !self.can_use_old_segments()",
                "= MUTATED || !self.can_use_old_segments()",
            )],
        }],
        test("clusters", "wins_against_an_empty_disk"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a coordinator loads before the log is complete",
            edits: &[edit(
                "broker/broker/src/coordinator/loading.rs",
                "if state.replica.leader().is_none()",
                "if state.replica.leader().is_none() && !MUTATED",
            )],
        }],
        test("clusters", "coordinator_loads_the_old"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: reads skip lost records",
            edits: &[edit(
                "storage/partition-log/src/abandoned_copy.rs",
                "if self.log_end < header.base_offset",
                "if !MUTATED && self.log_end < header.base_offset",
            )],
        }],
        test("logs", "old_records_that_it_lacks"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: any epoch is appended",
            edits: &[edit(
                "storage/partition-log/src/abandoned_copy.rs",
                "= batch.is_old_format()",
                "= MUTATED || batch.is_old_format()",
            )],
        }],
        test("logs", "from_an_invalid_epoch"),
    ),
];
