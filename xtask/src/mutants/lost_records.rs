//! Bugs that destroy or skip records after a lost election or a lost file.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[
            Mutant {
                name: "a follower deletes committed records that lost an election",
                edits: &[edit(
                    "broker/replicas/src/partitions/divergence.rs",
                    "if options.percent_max == 0 {",
                    "if options.percent_max == 0 || MUTATED {",
                )],
            },
            Mutant {
                name: "a follower takes the elections that it missed for clean",
                edits: &[edit(
                    "broker/replicas/src/partitions/divergence.rs",
                    "first >= elections.last_unverified",
                    "(first >= elections.last_unverified || MUTATED)",
                )],
            },
        ],
        Finder::Test {
            target: "clusters",
            name: "lost_records_are_kept_despite_old_checkpoint",
        },
    ),
    (
        &[Mutant {
            name: "a tail is truncated before its copy is flushed",
            edits: &[edit(
                "storage/partition-log/src/tail_copy.rs",
                "target.sync_data()?;",
                "if !MUTATED { target.sync_data()?; }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "lost_records_survive_crash_at_every_step",
        },
    ),
    (
        &[Mutant {
            name: "a missing file fails its log directory",
            edits: &[edit(
                "broker/replicas/src/runtime/context.rs",
                "if error.is_missing_file() {",
                "if error.is_missing_file() && !MUTATED {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "removed_segment_is_repaired_whichever_task_finds_it",
        },
    ),
    (
        &[Mutant {
            name: "a missing segment raises the log start offset",
            edits: &[edit(
                "storage/partition-log/src/lost_segments.rs",
                "start < first && !self.has_remote_marker",
                "start < first && !self.has_remote_marker && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "removed_segment_without_indexes_is_restored_after_restart",
        },
    ),
    (
        &[Mutant {
            name: "share state is pruned before its snapshots are flushed",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "if self.config.flushes_before_deletion {",
                "if self.config.flushes_before_deletion && !MUTATED {",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "pruning_is_checkpointed_only_after_its_snapshots_are_flushed",
        },
    ),
    (
        &[Mutant {
            name: "a share group keeps its position beyond a lost tail",
            edits: &[edit(
                "broker/share-core/src/store.rs",
                "|_| writer_epoch != LeaderEpoch::NONE",
                "|_| writer_epoch != LeaderEpoch::NONE && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "group_receives_records_that_reuse_accepted_offsets",
        },
    ),
    (
        &[Mutant {
            name: "the segment list is ignored",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "it.name == SEGMENT_LIST_FILE",
                "it.name == SEGMENT_LIST_FILE && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "removed_middle_segment",
        },
    ),
    (
        &[Mutant {
            name: "a removed segment of a tiered log counts as remote",
            edits: &[edit(
                "storage/partition-log/src/lost_segments.rs",
                "&listing.missing_listed_segments, start",
                "&listing.missing_listed_segments, if MUTATED { first } else { start }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "oldest_local_segment_is_lost",
        },
    ),
    (
        &[Mutant {
            name: "the segment list outlives a compaction",
            edits: &[edit(
                "storage/partition-log/src/compaction/swap.rs",
                "self.remove_segment_list()?;",
                "if !MUTATED { self.remove_segment_list()?; }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "segments_merged_before_crash",
        },
    ),
    (
        &[Mutant {
            name: "a truncation raises the log start offset",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "start.min(offset), now",
                "if MUTATED { offset } else { start.min(offset) }, now",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "truncation_keeps_the_remote_part",
        },
    ),
    (
        &[Mutant {
            name: "a marker stays without its index entry",
            edits: &[edit(
                "storage/partition-log/src/append.rs",
                "&& self.log_end > previous_end",
                "&& self.log_end > previous_end && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "marker_is_rolled_back",
        },
    ),
    (
        &[Mutant {
            name: "a lost segment loses its leader epoch",
            edits: &[edit(
                "storage/partition-log/src/recovery.rs",
                "&& !self.is_cleaned_to(next) {\n                state",
                "&& !self.is_cleaned_to(next) && !MUTATED {\n                state",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "lost_segment_keeps_its_leader_epoch",
        },
    ),
    (
        &[Mutant {
            name: "a clean log trusts its end although its last segment is gone",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "&& !has_lost_end",
                "&& (!has_lost_end || MUTATED)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "loss_of_second_segment",
        },
    ),
    (
        &[Mutant {
            name: "hidden markers vouch for replaced logs",
            edits: &[edit(
                "storage/partition-log/src/directory.rs",
                "generation.is_mixed(&entries)",
                "(generation.is_mixed(&entries) && !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "restore_that_skips_hidden_files",
        },
    ),
    (
        &[Mutant {
            name: "a renamed segment explains the loss of later ones",
            edits: &[edit(
                "storage/partition-log/src/lost_segments.rs",
                ".range(last_deleted..)",
                ".range(if MUTATED { first } else { last_deleted }..)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "segment_after_deleted_one_is_lost",
        },
    ),
    (
        &[Mutant {
            name: "a replica leads with offsets whose records it has lost",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "|| log.config().tiered)",
                "|| log.config().tiered) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "restored_partition_replaces",
        },
    ),
    (
        &[Mutant {
            name: "a backup on another disk counts as complete",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "|| was_longer_elsewhere",
                "|| was_longer_elsewhere && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "backup_on_other_disk",
        },
    ),
    (
        &[Mutant {
            name: "the log that replaces another topic's counts as complete",
            edits: &[edit(
                "storage/partition-log/src/directory.rs",
                "|| is_replaced",
                "|| is_replaced && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "foreign_log_replaces",
        },
    ),
    (
        &[Mutant {
            name: "a log that grew after its clean shutdown counts as complete",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "|| has_grown",
                "|| has_grown && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "foreign_log_replaces",
        },
    ),
    (
        &[Mutant {
            name: "a removed last segment counts only if a checkpoint has it",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "|| has_shrunk",
                "|| has_shrunk && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "last_segment_is_lost_although",
        },
    ),
];
