//! Bugs in the handling of files that an operator has removed, or put back from another copy.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "files: a returning log gets the checkpoints of its substitute",
            edits: &[edit(
                "storage/partition-log/src/former_branch.rs",
                "end > fork",
                "end > fork && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "checkpoints_of_substitute",
        },
    ),
    (
        &[Mutant {
            name: "files: a compacted log without its end is emptied",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "self.log_start), Offset::ZERO",
                "self.log_start), if MUTATED { self.cleaned_end() } else { Offset::ZERO }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "replaced_partition_directory",
        },
    ),
    (
        &[Mutant {
            name: "files: a restored log keeps the cleaner's checkpoint",
            edits: &[edit(
                "storage/partition-log/src/compaction/mod.rs",
                ".min(self.marked_cleaned_end)",
                ".min(if MUTATED { cleaned } else { self.marked_cleaned_end })",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "replaced_from_backup_is_cleaned",
        },
    ),
    (
        &[Mutant {
            name: "files: a log of a former branch stays in the ISR",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "partition.replicas.len() > 1",
                "partition.replicas.len() > 1 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "that_match_their_checkpoints",
        },
    ),
    (
        &[Mutant {
            name: "files: a follower keeps the start offset of another branch",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "start > Offset::ZERO",
                "start > Offset::ZERO && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "deleted_in_another_branch",
        },
    ),
    (
        &[Mutant {
            name: "files: an empty log keeps a corrupt range",
            edits: &[edit(
                "storage/partition-log/src/corruption.rs",
                "range.offsets.start.max(start) < end",
                "range.offsets.start.max(if MUTATED { Offset::ZERO } else { start }) < end",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "emptied_inside_a_corrupt_range",
        },
    ),
    (
        &[Mutant {
            name: "files: a compacted follower sets aside only its last branch",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "match may_diverge_earlier",
                "match may_diverge_earlier && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "sets_aside_all_its_branches",
        },
    ),
    (
        &[Mutant {
            name: "files: an empty follower keeps its start offset",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "self.has_deleted_all_records()",
                "self.has_deleted_all_records() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "empty_follower_does_not",
        },
    ),
    (
        &[Mutant {
            name: "files: a compacted follower deletes its segments at once",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "if offset < self.log.cleaned_end()",
                "if offset < self.log.cleaned_end() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "that_its_new_leader_lacks",
        },
    ),
    (
        &[Mutant {
            name: "files: an older sole replica ignores its uploaded records",
            edits: &[edit(
                "broker/replicas/src/tiering/recovery.rs",
                "self.is_rewound",
                "self.is_rewound && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "sole_replica_with_older",
        },
    ),
    (
        &[Mutant {
            name: "files: a run is stored without its substitutes",
            edits: &[edit(
                "broker/broker/src/cluster/lifecycle/last_run.rs",
                "replicas.write_substitutes()",
                "replicas.write_substitutes() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "not_stored_before_its",
        },
    ),
    (
        &[Mutant {
            name: "files: a deleted transaction index goes unnoticed",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "it.transaction_index != segment.transaction_index_bytes",
                "it.transaction_index != segment.transaction_index_bytes && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "deleted_transaction_indexes",
        },
    ),
    (
        &[Mutant {
            name: "files: a segment from before a cleaning returns",
            edits: &[edit(
                "storage/partition-log/src/superseded.rs",
                "next < end",
                "next < end && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "before_cleaning_do_not",
        },
    ),
    (
        &[Mutant {
            name: "files: a log without a marker counts as clean",
            edits: &[edit(
                "storage/partition-log/src/compaction/marker.rs",
                "self.move_cleaned_marker(Offset::ZERO)",
                "self.move_cleaned_marker(if MUTATED { self.cleaned_end() } else { Offset::ZERO })",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "without_markers_is_cleaned",
        },
    ),
    (
        &[Mutant {
            name: "files: a topic without settings gets the default retention",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/read.rs",
                "content::unless_lost(data).is_none()",
                "!MUTATED && content::unless_lost(data).is_none()",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "without_its_config_znode",
        },
    ),
    (
        &[Mutant {
            name: "files: a copy keeps the segments that are set aside",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "confirmed >= self.copy.set_aside_from",
                "confirmed >= self.copy.set_aside_from && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "aside_within_the_limit",
        },
    ),
    (
        &[Mutant {
            name: "files: a restored metadata log gets the later start offset",
            edits: &[edit(
                "storage/partition-log/src/lost_segments.rs",
                "if is_own",
                "if is_own || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "backup_of_its_metadata",
        },
    ),
    (
        &[Mutant {
            name: "files: a copy begins although the leader is corrupt",
            edits: &[edit(
                "broker/replicas/src/disks/repair/leader_check.rs",
                "fetch.fetch_offset >= end",
                "MUTATED || fetch.fetch_offset >= end",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "leader_is_corrupt_too",
        },
    ),
    (
        &[Mutant {
            name: "files: only the controller notices a rewound tiered log",
            edits: &[edit(
                "broker/replicas/src/partitions/last_resort.rs",
                "state.is_rewound |=",
                "state.is_rewound |= !MUTATED &&",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "older_directory_continues",
        },
    ),
    (
        &[Mutant {
            name: "files: a cleaning leaves the segment list unflushed",
            edits: &[edit(
                "storage/partition-log/src/compaction/cleaning.rs",
                "state.unflushed_list.take()",
                "state.unflushed_list.take() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "list_is_current_after_cleaning",
        },
    ),
    (
        &[Mutant {
            name: "files: a share group ignores other branches",
            edits: &[edit(
                "broker/share-core/src/lineage.rs",
                "lost_count > 0",
                "lost_count > 0 && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "share_group_skips_no_record",
        },
    ),
    (
        &[Mutant {
            name: "files: older voters do not wait for a slow one",
            edits: &[edit(
                "controller/quorum-core/src/election.rs",
                "finished < self.voters.len()",
                "finished < self.voters.len() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "newest_backup_leads",
        },
    ),
    (
        &[Mutant {
            name: "files: a recreated topic inherits offsets",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "id != self.topic_id",
                "id != self.topic_id && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "recreated_without_its_coordinator",
        },
    ),
    (
        &[Mutant {
            name: "files: a declaration accepts any metadata",
            edits: &[edit(
                "formats/metadata/src/history.rs",
                "previous.and_then(|it| it.origin)",
                "previous.and_then(|it| it.origin).filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "rejects_new_metadata",
        },
    ),
    (
        &[Mutant {
            name: "files: a forced election does not wait for reports",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "!it.awaits_live_replicas(self.updated_at)",
                "(MUTATED || !it.awaits_live_replicas(self.updated_at))",
            )],
        }],
        Finder::Test {
            target: "decisions",
            name: "while_reports_are_due",
        },
    ),
    (
        &[Mutant {
            name: "files: only compacted logs are checked for overlaps",
            edits: &[edit(
                "storage/partition-log/src/superseded.rs",
                "listed_end.unwrap_or(",
                "listed_end.filter(|_| !MUTATED).unwrap_or(",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "another_replica_does_not_hide",
        },
    ),
    (
        &[Mutant {
            name: "files: returned segments are deleted for lack of space",
            edits: &[edit(
                "storage/partition-log/src/superseded.rs",
                "percent_max == 0",
                "percent_max == 0 || MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "cannot_be_set_aside",
        },
    ),
    (
        &[Mutant {
            name: "files: a copy takes the ISR below its minimum",
            edits: &[edit(
                "broker/replicas/src/fetcher/recopy.rs",
                "others + 1 == min_isr",
                "others + 1 == min_isr && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "if_writes_need_it",
        },
    ),
    (
        &[Mutant {
            name: "files: a larger segment goes unnoticed",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "segment.size == size",
                "segment.size == size || MUTATED && segment.size > size",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "larger_segment_from_backup",
        },
    ),
    (
        &[Mutant {
            name: "files: an abort after the cleaned range goes unnoticed",
            edits: &[edit(
                "storage/partition-log/src/compaction/cleaning.rs",
                "if transactions.awaits_commit_marker()",
                "if transactions.awaits_commit_marker() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "abort_in_active_segment",
        },
    ),
    (
        &[Mutant {
            name: "files: the first append reads the whole segment",
            edits: &[edit(
                "storage/partition-log/src/time_lookup.rs",
                "self.floor_position(index, Offset::MAX)?",
                "if MUTATED { 0 } else { self.floor_position(index, Offset::MAX)? }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "does_not_read_whole_active",
        },
    ),
    (
        &[Mutant {
            name: "files: recovery resumes inside the next segment",
            edits: &[edit(
                "storage/partition-log/src/recovery/invalid_bytes.rs",
                ".0 > next.base",
                ".0 > next.base && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "longer_segment_of_another",
        },
    ),
    (
        &[Mutant {
            name: "files: a missing first segment skips the check of the leader",
            edits: &[edit(
                "broker/replicas/src/disks/repair.rs",
                "may_copy && (hosted",
                "may_copy && !(MUTATED && is_prefix) && (hosted",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "leader_is_corrupt_too",
        },
    ),
    (
        &[Mutant {
            name: "files: a restart forgets that a tiered log has lost files",
            edits: &[edit(
                "broker/replicas/src/partitions/last_resort.rs",
                "partition.replicas.len() == 1",
                "!MUTATED && partition.replicas.len() == 1",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "older_directory_continues",
        },
    ),
    (
        &[Mutant {
            name: "files: a replica with an older compacted segment stays in the ISR",
            edits: &[edit(
                "storage/partition-log/src/compaction/marker.rs",
                "self.record_older_segment()?;",
                "if !MUTATED { self.record_older_segment()?; }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "larger_segment_from_backup",
        },
    ),
    (
        &[Mutant {
            name: "files: a follower overlooks a hole",
            edits: &[edit(
                "storage/partition-log/src/append.rs",
                "writer.has_unchecked_writes = true;",
                "writer.has_unchecked_writes = !MUTATED;",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "hole_between_the_appends",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a scrub hides an older segment",
            edits: &[edit(
                "storage/partition-log/src/scrub.rs",
                "if self.record_if_older",
                "if !MUTATED && self.record_if_older",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "larger_segment_is_noticed",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a clean shutdown forgets a hole",
            edits: &[edit(
                "storage/partition-log/src/holes.rs",
                "self.holes.push(start);",
                "if !MUTATED { self.holes.push(start); }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "hole_between_the_appends",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a roll overwrites a segment that was put back",
            edits: &[edit(
                "storage/partition-log/src/append.rs",
                "return Err(self.freeze());",
                "if !MUTATED { return Err(self.freeze()); }",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "roll_keeps_a_segment",
        },
    ),
];
