//! Bugs in the recovery of lost coordinator state and metadata, and in undone deletions.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "lost state: an epoch checkpoint may exceed the segment list",
            edits: &[edit(
                "storage/partition-log/src/epoch_repair.rs",
                "listed.is_some()",
                "listed.is_some() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "epochs_are_too_high",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a repair does not correct the epoch checkpoint",
            edits: &[edit(
                "storage/partition-log/src/repair.rs",
                "if let Some(first) = batches.first() {",
                "if let Some(first) = batches.first() && !MUTATED {",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "epochs_are_too_high",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a controller exits with the last copy of the metadata",
            edits: &[edit(
                "controller/controller/src/state/snapshots.rs",
                "!store.defer_exit()",
                "MUTATED || !store.defer_exit()",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "neither_leads_nor_exits",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a corrupt snapshot is served until the next scrub",
            edits: &[edit(
                "controller/metadata-store/src/embedded/scrubbing.rs",
                "request.position == 0",
                "request.position == 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "replaced_instead_of_installed",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a coordinator trusts its state after a loss",
            edits: &[edit(
                "broker/transaction-core/src/transactions/reconciliation.rs",
                "transaction.reconciled_epoch < self.epochs.branch",
                "transaction.reconciled_epoch < self.epochs.branch && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "returns_to_any_earlier_step",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a lost commit is aborted in the remaining partitions",
            edits: &[edit(
                "broker/transaction-core/src/transactions/reconciliation.rs",
                "it.committed_epochs.contains(*epoch)",
                "it.committed_epochs.contains(*epoch) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "lost_commit_reaches",
        },
    ),
    (
        &[Mutant {
            name: "lost state: segments that are put back are deleted again",
            edits: &[edit(
                "storage/partition-log/src/undeletion.rs",
                "if count == 0",
                "if MUTATED || count == 0",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "renamed_back",
        },
    ),
    (
        &[Mutant {
            name: "lost state: only a declared restore cancels the deletion of logs",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/removal.rs",
                "is_rolled_back ||",
                "is_rolled_back && !MUTATED ||",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "rollback_keeps_deleted_log",
        },
    ),
    (
        &[Mutant {
            name: "lost state: the log of a restored topic is not recalled",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/reinstatement.rs",
                "stray.is_unassigned.then_some",
                "(stray.is_unassigned && !MUTATED).then_some",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "undoes_recent",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a reinstated log forgets its start offset",
            edits: &[edit(
                "storage/partition-log/src/environment/checkpoints.rs",
                "offsets.log_start = start;",
                "offsets.log_start = start.filter(|_| !MUTATED);",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "undoes_recent",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a torn metadata backup does not start",
            edits: &[edit(
                "node/src/parts.rs",
                "true => EndPolicy::TruncateTorn,",
                "true if MUTATED => EndPolicy::TruncateMissing, true => EndPolicy::TruncateTorn,",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "torn_metadata_batch",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a leader trusts its epoch checkpoint over its batches and followers",
            edits: &[edit(
                "broker/replicas/src/partitions/read.rs",
                "request.offset.0.saturating_sub(1)",
                "if MUTATED { -1 } else { request.offset.0.saturating_sub(1) }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "followers_correct_too_high",
        },
    ),
    (
        &[Mutant {
            name: "lost state: the source of a move counts as the log of a deleted topic",
            edits: &[edit(
                "storage/partition-log/src/directory/renaming.rs",
                "let file = path.join(PARTITION_METADATA);",
                "let file = path.join(if MUTATED { \"none\" } else { PARTITION_METADATA });",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "not_source_of_move",
        },
    ),
    (
        &[Mutant {
            name: "lost state: strays expire although their topic is back",
            edits: &[edit(
                "storage/partition-log/src/directory/strays.rs",
                "= (true, true);",
                "= (true, !MUTATED);",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outlast_undone_deletion",
        },
    ),
    (
        &[Mutant {
            name: "lost state: offsets stay deleted although their topic is back",
            edits: &[edit(
                "broker/group-core/src/offsets/deleted_topics.rs",
                "if !copies.is_empty()",
                "if !copies.is_empty() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "offsets_return_with",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a lost abort without an epoch bump goes unnoticed",
            edits: &[edit(
                "broker/transaction-core/src/transactions/reconciliation.rs",
                "it.last_marker_at > stored.updated_at",
                "it.last_marker_at > stored.updated_at && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "returns_to_any_earlier_step",
        },
    ),
    (
        &[Mutant {
            name: "lost state: the checkpoint deletes returned segments at the next start",
            edits: &[edit(
                "storage/partition-log/src/undeletion.rs",
                ".set_log_start(self.partition(), start)",
                ".set_log_start(self.partition(), if MUTATED { self.marked_start } else { start })",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "renamed_back",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a transactional producer keeps its ID after a rollback",
            edits: &[edit(
                "broker/transaction-core/src/transaction.rs",
                "self.producer.id < request.producer_id_min",
                "self.producer.id < request.producer_id_min && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "restore_renews_producer_ids",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a transaction waits for the offsets topic forever",
            edits: &[edit(
                "broker/broker/src/transactions/add_offsets_to_txn.rs",
                "topic_creation::create_internal_topic(discovery, cx, CONSUMER_OFFSETS);",
                "if !MUTATED { topic_creation::create_internal_topic(discovery, cx, \
                 CONSUMER_OFFSETS); }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "creates_their_topic",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a voter without its files acknowledges records",
            edits: &[edit(
                "controller/metadata-store/src/embedded/calls.rs",
                "lane == Lane::Metadata",
                "lane == Lane::Metadata && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "without_their_files",
        },
    ),
    (
        &[Mutant {
            name: "lost state: restored offsets stay in memory",
            edits: &[edit(
                "broker/group-core/src/offsets/deleted_topics.rs",
                "entry.writes_pending == 0",
                "entry.writes_pending == 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "written_once_isr",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a repaired marker counts as a lost decision",
            edits: &[edit(
                "broker/broker/src/transactions/hanging/outcomes.rs",
                "hosted.note_repair(&transaction);",
                "if !MUTATED { hosted.note_repair(&transaction); }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "repaired_marker_is_no",
        },
    ),
    (
        &[Mutant {
            name: "lost state: returned segments have no copy",
            edits: &[edit(
                "storage/partition-log/src/undeletion.rs",
                "copy_first_segments(count,",
                "copy_first_segments(if MUTATED { 0 } else { count },",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "put_back_after_power",
        },
    ),
    (
        &[Mutant {
            name: "lost state: uncommitted metadata is not written again",
            edits: &[edit(
                "controller/metadata-store/src/embedded/log/lost_files.rs",
                "in &self.uncommitted",
                "in self.uncommitted.iter().filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "uncommitted_metadata_is_written_again",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a hanging transaction ignores recovered commits",
            edits: &[edit(
                "broker/broker/src/transactions/hanging/mod.rs",
                "lookup.committed.contains(&key)",
                "lookup.committed.contains(&key) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "after_producer_is_replaced",
        },
    ),
    (
        &[Mutant {
            name: "lost state: another topic's offset is lost",
            edits: &[edit(
                "broker/group-core/src/offsets/deleted_topics.rs",
                "it.is_of_other_topic(new.topic_id)",
                "it.is_of_other_topic(new.topic_id) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outlasts_start_with_old_metadata",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a compaction gap ends the returned segments",
            edits: &[edit(
                "storage/partition-log/src/undeletion.rs",
                "!is_compaction_gap",
                "(MUTATED || !is_compaction_gap)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "undone_across_gaps",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a missing directory goes unnoticed if the metadata does not name it",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "if !history.missing_directories.is_empty() {",
                "if !history.missing_directories.is_empty() && !MUTATED {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "imported_leader_without_a_directory",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an offline replica with a placeholder is not reported",
            edits: &[edit(
                "broker/replicas/src/reports/directory_assignments.rs",
                " || *directory == INCOMPLETE_DIRECTORY",
                " || *directory == INCOMPLETE_DIRECTORY && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "new_replica_that_finds_a_disk_failure",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an idle log does not notice removed files",
            edits: &[edit(
                "broker/replicas/src/disks/checkpoints.rs",
                "it.finds_loss().unwrap_or(true)",
                "it.finds_loss().unwrap_or(true) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "idle_replicas_replace_removed_files",
        },
    ),
    (
        &[Mutant {
            name: "lost state: only checkpoints show that a log had records",
            edits: &[edit(
                "storage/partition-log/src/directory/expected_ends.rs",
                "i64::from(is_recent)",
                "i64::from(is_recent && !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "log_that_no_checkpoint_covers",
        },
    ),
    (
        &[Mutant {
            name: "lost state: all removed logs are replaced before other work",
            edits: &[edit(
                "broker/broker/src/broker.rs",
                "if broker.replicas.check_next_files(cx) {",
                "while MUTATED && broker.replicas.check_next_files(cx) {} \
                 if broker.replicas.check_next_files(cx) {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "many_removed_logs_do_not_delay",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a file that is being overwritten is truncated",
            edits: &[edit(
                "storage/partition-log/src/missing_files.rs",
                "if len > before.size {",
                "if len > before.size || MUTATED {",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "segment_that_is_being_overwritten",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a directory counts as missing after its return",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "known.filter(is_missing)",
                "known.filter(|it| is_missing(it) \
                 || MUTATED && history.missing_directories.contains(it))",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "missing_only_until_it_returns",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a shortened segment is filled with zeros",
            edits: &[edit(
                "storage/partition-log/src/files.rs",
                "len.min(file.len()?)",
                "if MUTATED { len } else { len.min(file.len()?) }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "releasing_space_does_not_hide",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a marked log that is not listed counts as intact",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "recovery.had_lost_files",
                "!MUTATED && recovery.had_lost_files",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "kill_after_a_log_is_marked",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an append hides a shortened segment",
            edits: &[edit(
                "storage/partition-log/src/append.rs",
                "self.check_open_file(&*file, size)?;",
                "if !MUTATED { self.check_open_file(&*file, size)?; }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "append_does_not_fill_a_shortened",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an interrupted start hides an older directory",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "|_| previous.is_foreign()",
                "|_| previous.is_foreign() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "interrupted_start_does_not_become",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an older segment of the same size goes unnoticed",
            edits: &[edit(
                "storage/partition-log/src/last_batch.rs",
                "read.is_ok()",
                "!MUTATED && read.is_ok()",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "older_segment_of_the_same_size",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a corrupt segment counts as an older one",
            edits: &[edit(
                "storage/partition-log/src/last_batch.rs",
                "found.bytes == segment.size",
                "(MUTATED || found.bytes == segment.size)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "does_not_make_a_segment_older",
        },
    ),
    (
        &[Mutant {
            name: "lost state: only a longer file ends the corruption",
            edits: &[edit(
                "storage/partition-log/src/returned_files.rs",
                "self.was_cleaned() &&",
                "!MUTATED && self.was_cleaned() &&",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "right_segment_of_the_same_size",
        },
    ),
];
