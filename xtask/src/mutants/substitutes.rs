//! Bugs in the handling of logs that stand in for better ones, or that were moved by hand.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "substitutes: a restart ends the warning",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes/file.rs",
                "parse(\"loss\")",
                "parse(\"loss\").filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "wrong_volumes",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: an earlier acceptance counts",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes.rs",
                "!is_first {",
                "(!is_first || MUTATED) {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "until_it_is_accepted",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a missing log is not reported",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "it.end > log.log_end_offset()",
                "it.end > log.log_end_offset() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "until_it_is_accepted",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: old duplicates lead",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "it.is_old_duplicate",
                "it.is_old_duplicate && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "old_duplicates_of_all",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a remounted volume is outdated",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "it.original == Some(holder.id())",
                "it.original == Some(holder.id()) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "were_not_mounted",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: the original loses",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes.rs",
                "(is_unchanged",
                "(is_unchanged && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "old_duplicate_that_leads",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a written log loses",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes.rs",
                "it.end_position(name) == substitute.end",
                "it.end_position(name) == substitute.end || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "that_was_written",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: old checkpoints apply to a moved log",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "!moved.is_empty()",
                "!moved.is_empty() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "moves_to_retired",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a returning directory expects nothing",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "partition.directory(local) == Some(it.id())",
                "partition.directory(local) == Some(it.id()) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "reveal_short_copy",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a postponed recovery truncates a moved log",
            edits: &[edit(
                "storage/partition-log/src/directory/unused_logs.rs",
                "marker.len > 0",
                "marker.len > 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "recovery_was_postponed",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a stray hides a missing log",
            edits: &[edit(
                "storage/partition-log/src/directory.rs",
                "it.kind == DirectoryKind::Log",
                "it.kind == DirectoryKind::Log || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "without_flushed_records_is_noticed",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: moved logs on former disks wait",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "match has_other_disks",
                "match has_other_disks && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "only_old_logs_on_former",
        },
    ),
];
