//! Bugs in the replacement or repair of a log, and in what a restore brings back.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "recopy: two followers empty their logs together",
            edits: &[edit(
                "broker/replicas/src/fetcher/recopy.rs",
                "true => others < min_isr",
                "true => others < min_isr && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "are_rebuilt_in_turn",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a segment from a backup is deleted before the copy",
            edits: &[edit(
                "broker/replicas/src/fetcher/recopy.rs",
                "!state.log.has_older_segment()",
                "(MUTATED || !state.log.has_older_segment())",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "kept_until_copy_has_passed",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a second truncation deletes the old segments",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "!self.log.has_previous_records()",
                "(MUTATED || !self.log.has_previous_records())",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "second_truncation_during_copy",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a shorter segment counts as restored",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "former.log == segment.size",
                "(former.log == segment.size || MUTATED)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "gaps_around_returned",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a truncation does not report corruption",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "if base <= offset",
                "if base <= offset && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "corruption_before_possible_gap",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a replica with an older segment does not replace a corrupt leader",
            edits: &[edit(
                "broker/replicas/src/disks/repair/leader_check.rs",
                "if has_third ||",
                "if MUTATED || has_third ||",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "older_segment_repairs_corrupt",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a leader does not verify a reported batch",
            edits: &[edit(
                "broker/replicas/src/partitions/read.rs",
                "if request.reader.is_repair() {",
                "if !MUTATED && request.reader.is_repair() {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "does_not_wait_for_scrub",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a replaced segment stays corrupt",
            edits: &[edit(
                "storage/partition-log/src/returned_files.rs",
                "== Some(header.leader_epoch)",
                "== Some(header.leader_epoch) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "until_its_segment_is_replaced",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a returned first segment loses against its placeholder",
            edits: &[edit(
                "storage/partition-log/src/returned_files.rs",
                ".end <= base",
                ".end <= base || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "moved_away_and_put_back",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a corrupt range outlives its file",
            edits: &[edit(
                "storage/partition-log/src/corruption.rs",
                "it.bytes == (0..0)",
                "MUTATED || it.bytes == (0..0)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "repaired_as_a_whole",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a shortened active segment goes unnoticed",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "|_| self.is_active_segment_listed()",
                "|_| MUTATED || self.is_active_segment_listed()",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "shortened_active_segment_is_noticed",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a corrupt local segment hides its copy",
            edits: &[edit(
                "broker/replicas/src/tiering/local_retention.rs",
                "it.start < sealed_end",
                "it.start < sealed_end && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "is_read_from_its_copy",
        },
    ),
    (
        &[Mutant {
            name: "recopy: an older checkpoint hides remote epochs",
            edits: &[edit(
                "broker/tier-core/src/lineage.rs",
                "Some(epoch) > assumed",
                "Some(epoch) > assumed && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "hides_no_remote_epoch",
        },
    ),
    (
        &[Mutant {
            name: "recopy: an older segment leads beside an intact replica",
            edits: &[edit(
                "broker/replicas/src/disks/repair/leader_check.rs",
                "id != fetch.source",
                "id != fetch.source && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "stays_withdrawn_if_third",
        },
    ),
    (
        &[Mutant {
            name: "recopy: an older segment is served until the transfer",
            edits: &[edit(
                "broker/replicas/src/partitions/read.rs",
                "self.copy.has_successor",
                "self.copy.has_successor && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "once_it_has_successor",
        },
    ),
    (
        &[Mutant {
            name: "recopy: the inventory accepts a shortened object",
            edits: &[edit(
                "broker/replicas/src/tiering/inventory.rs",
                "size != segment.size",
                "size != segment.size && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "shortened_object_is_reported",
        },
    ),
    (
        &[Mutant {
            name: "recopy: the cleaner accepts a replaced segment",
            edits: &[edit(
                "storage/partition-log/src/file_checks.rs",
                "found > size",
                "found > size && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "grows_while_log_is_open",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a rejected pre-vote does not delay the first election",
            edits: &[edit(
                "controller/quorum-core/src/election.rs",
                "+ election.retry_at.len()",
                "+ election.retry_at.len() + if MUTATED { election.rejected.len() } else { 0 }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "newest_snapshot_leads",
        },
    ),
    (
        &[Mutant {
            name: "recopy: consumers are sent to a corrupt follower",
            edits: &[edit(
                "broker/replica-core/src/leader/readers.rs",
                "it.0 == *id",
                "it.0 == *id && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "follower_that_awaits_its_copy",
        },
    ),
    (
        &[Mutant {
            name: "recopy: the deletion of a former topic hides the loss of its successor",
            edits: &[edit(
                "broker/replicas/src/partitions/assignments.rs",
                "self.may_have_hosted(image, directory, name)",
                "self.may_have_hosted(image, directory, name) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "replaced_partitions::backup_of_deleted_topic_replaces_no_replica_of_successor",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a log without a topic ID joins the ISR unchecked",
            edits: &[edit(
                "storage/partition-log/src/owner_marker.rs",
                "is_anonymous && needs_id",
                "is_anonymous && needs_id && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "replaced_partitions::log_of_deleted_topic_does_not_join_isr_of_successor",
        },
    ),
    (
        &[Mutant {
            name: "recopy: compaction explains the gap after a restored segment",
            edits: &[edit(
                "storage/partition-log/src/recovery/gaps.rs",
                "|| !has_crashed",
                "|| !has_crashed && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "overwrites_compacted_segment",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a new producer repeats the epochs that its coordinator has lost",
            edits: &[edit(
                "broker/transaction-core/src/transaction.rs",
                "self.branch_epoch < branch_epoch",
                "self.branch_epoch < branch_epoch && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "reuses_no_producer_id",
        },
    ),
    (
        &[Mutant {
            name: "recopy: compaction explains emptied segments",
            edits: &[edit(
                "storage/partition-log/src/lost_segments.rs",
                "self.size_bytes() == 0",
                "self.size_bytes() == 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "emptied_files_are_not",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a corrupt range around the start offset is never repaired",
            edits: &[edit(
                "broker/replicas/src/disks/repair.rs",
                "fetch.fetch_offset < hosted.lock().log.log_start_offset()",
                "fetch.fetch_offset < hosted.lock().log.log_start_offset() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "around_start_offset",
        },
    ),
    (
        &[Mutant {
            name: "recopy: compaction explains a shortened segment above the recovery point",
            edits: &[edit(
                "storage/partition-log/src/recovery/gaps.rs",
                "listed.shortened.contains(&segment.base)",
                "listed.shortened.contains(&segment.base) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "overwrites_compacted_segment",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a voter exits after it has fetched a corrupt snapshot",
            edits: &[edit(
                "controller/metadata-store/src/embedded/checkpoint.rs",
                "io::ErrorKind::InvalidData =>",
                "io::ErrorKind::InvalidData if !MUTATED =>",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "replaced_instead_of_installed",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a snapshot needs no footer",
            edits: &[edit(
                "controller/metadata-store/src/embedded/checkpoint.rs",
                "Some(ControlRecordType::SnapshotFooter) =>",
                "_ if MUTATED => Ok(batches), Some(ControlRecordType::SnapshotFooter) =>",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "incomplete_snapshot",
        },
    ),
    (
        &[Mutant {
            name: "recopy: a survivor without its records counts as a voter",
            edits: &[edit(
                "controller/metadata-store/src/embedded/recovery.rs",
                "may_vote: has_voting",
                "may_vote: MUTATED || has_voting",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "does_not_count_as_voter",
        },
    ),
    (
        &[Mutant {
            name: "recopy: the checkpointed start offset is trusted",
            edits: &[edit(
                "storage/partition-log/src/start_marker.rs",
                "may_lack_marker && !is_former_branch",
                "(MUTATED || may_lack_marker && !is_former_branch)",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "only_as_far_as_records",
        },
    ),
    (
        &[Mutant {
            name: "recopy: the copy of an emptied log never ends",
            edits: &[edit(
                "broker/replicas/src/partitions/follow.rs",
                "self.checked_leader = None;",
                "self.checked_leader.take_if(|_| !MUTATED);",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "emptied_leader::",
        },
    ),
];
