//! Bugs in the handling of logs that stand in for better ones, or that were moved by hand.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "substitutes: a restart ends the warning",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes/file.rs",
                "\"loss\" =>",
                "\"loss\" if !MUTATED =>",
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
                "it.may_await(holder)",
                "it.may_await(holder) && !MUTATED",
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
                "end > substitute.end",
                "end > substitute.end && !MUTATED",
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
                "(is_unchanged &&",
                "((is_unchanged || MUTATED) &&",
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
            name: "substitutes: empty disks hide the last run",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "if has_other_disks",
                "if has_other_disks && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "also_after_empty_ones",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: the first returning disk leads",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "is_empty(leader)",
                "is_empty(leader) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "mounted_in_turn",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a hidden marker updates the last run",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "!restart.has_replaced_files()",
                "(!restart.has_replaced_files() || MUTATED)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "does_not_apply_to_replaced_files",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a missed run goes unnoticed",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "it.last_run() > Some(own.id)",
                "it.last_run() > Some(own.id) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "lowered_broker_epochs",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: any copy of the awaited volume counts",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "it.broker_epoch < substitute.previous_epoch",
                "it.broker_epoch < substitute.previous_epoch && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "awaited_volume",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a volume that returns twice is current",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "it.broker_epoch > substitute.previous_epoch",
                "!MUTATED && it.broker_epoch > substitute.previous_epoch",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "older_copy_still_warns",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a roll counts as a write",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes.rs",
                "== (self.end_offset, 0)",
                "== (self.end_offset, 0) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "retention_does_not_change",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a restore replaces a loss",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes.rs",
                "(it.cause, it.original) != (loss.cause, loss.original)",
                "(it.cause, it.original) != (loss.cause, loss.original) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "hides_no_earlier_loss",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a deletion of reused offsets erases a log",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "if self.predates_unclean_election",
                "if !MUTATED && self.predates_unclean_election",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "their_offsets_were_deleted",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a sole replica returns silently",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "self.was_replaced(holder)",
                "self.was_replaced(holder) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "when_awaited_volume_returns",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: a crash loses a rewind",
            edits: &[
                edit(
                    "broker/replicas/src/partitions/substitutes.rs",
                    "is_pending.then_some",
                    "(is_pending && !MUTATED).then_some",
                ),
                // The marker of the lost files would reveal the loss again.
                edit(
                    "broker/replicas/src/partitions/origin.rs",
                    "&& self.substitutes.pending(key).is_none();",
                    "&& self.substitutes.pending(key).is_none() && !MUTATED;",
                ),
            ],
        }],
        Finder::Test {
            target: "clusters",
            name: "requested_again_after",
        },
    ),
    (
        &[Mutant {
            name: "substitutes: unknown directories count as replaced",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "predecessor.log_dirs.is_empty()",
                "predecessor.log_dirs.is_empty() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "decisions",
            name: "without_recorded_directories",
        },
    ),
];
