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
        test("clusters", "leads_with_its_own_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the old log does not return",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "if partition.has_other_leader",
                "if MUTATED || partition.has_other_leader",
            )],
        }],
        test("clusters", "wins_against_an_empty_disk"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the old log is deleted segment by segment",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "if self.log.previous_log_bytes().is_some() &&",
                "if !MUTATED && self.log.previous_log_bytes().is_some() &&",
            )],
        }],
        test("clusters", "wins_against_an_empty_disk"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the old log fills the volume",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "if needed < *spare_bytes {",
                "if MUTATED { return Ok(()); } if needed < *spare_bytes {",
            )],
        }],
        test("clusters", "leads_with_its_own_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the leadership blocks stay",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "cx.effects.repairs.push(reopened);",
                "if !MUTATED { cx.effects.repairs.push(reopened); }",
            )],
        }],
        test("clusters", "copied_records_that_the_old_log"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the copied records are deleted",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "match copied.is_empty()",
                "match copied.is_empty() || MUTATED",
            )],
        }],
        test("clusters", "copied_records_that_the_old_log"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: an old log without all files returns",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "if !is_whole",
                "if !is_whole && !MUTATED",
            )],
        }],
        test("logs", "a_file_of_the_old_log_is_missing"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: deleted records return",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "Some(saved.start)",
                "Some(saved.start).filter(|_| !MUTATED)",
            )],
        }],
        test("logs", "old_log_returns_unchanged"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the only copy of records expires",
            edits: &[edit(
                "broker/replicas/src/partitions/last_resort.rs",
                "if state.is_last_resort_leader &&",
                "if !MUTATED && state.is_last_resort_leader &&",
            )],
        }],
        test("clusters", "copied_records_that_the_old_log"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a tiered log loses its local records",
            edits: &[edit(
                "storage/partition-log/src/previous_segments.rs",
                "self.save_previous_log()?;",
                "if !MUTATED { self.save_previous_log()?; }",
            )],
        }],
        test("effects", "elected_during_its_copy"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a coordinator loads a log that declines to lead",
            edits: &[edit(
                "broker/broker/src/coordinator/loading.rs",
                "if state.replica.leader().is_none()",
                "if state.replica.leader().is_none() && !MUTATED",
            )],
        }],
        test("clusters", "log_that_declines_to_lead"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: old records count as copied after a crash",
            edits: &[edit(
                "storage/partition-log/src/incomplete.rs",
                "self.empty_for_copy(marker, now)?;",
                "if !MUTATED { self.empty_for_copy(marker, now)?; }",
            )],
        }],
        test("logs", "interrupted_start_of_a_copy"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a compacted old log is deleted once it is passed",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "!self.log.topic_was_compacted()",
                "(MUTATED || !self.log.topic_was_compacted())",
            )],
        }],
        test("clusters", "has_passed_its_end"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: each copy counts on all spare space",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "*spare_bytes -= needed;",
                "if !MUTATED { *spare_bytes -= needed; }",
            )],
        }],
        test("clusters", "share_the_spare_space"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: they stay after a clean election",
            edits: &[edit(
                "broker/replicas/src/fetcher/recopy.rs",
                "<= epoch",
                "<= epoch && !MUTATED",
            )],
        }],
        test("clusters", "waits_for_the_complete_replica"),
    ),
];
