//! Bugs in how groups, transactions and tiered storage follow a log that has lost records.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "rewinds: an unclean election is no loss",
            edits: &[edit(
                "formats/metadata/src/rewind.rs",
                "self.last_unclean_epoch",
                "self.last_unclean_epoch.filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "first_record_after",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a group keeps its offset in the wrong log",
            edits: &[edit(
                "base/types/src/branch.rs",
                "found >= branch.epoch",
                "found >= branch.epoch || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "group_skips_no_record",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a batch joins a transaction in doubt",
            edits: &[edit(
                "broker/replicas/src/partitions/in_doubt.rs",
                "self.transaction_in_doubt(id).is_some()",
                "self.transaction_in_doubt(id).is_some() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "until_coordinator_has_responded",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a marker ends a transaction in doubt",
            edits: &[edit(
                "broker/replicas/src/partitions/in_doubt.rs",
                "state.awaits_outcome(id)",
                "state.awaits_outcome(id) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "waiting_marker_does_not",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an older catalogue claims the store",
            edits: &[edit(
                "broker/replicas/src/tiering/ownership.rs",
                "has_claim && is_sole",
                "has_claim && is_sole && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "older_copy_of_only",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: one returning directory of several is not reported",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "log.exists() && self.has_missed_run(holder)",
                "log.exists() && self.has_missed_run(holder) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "mounted_in_turn",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a restart loses the outcomes",
            edits: &[edit(
                "broker/transaction-core/src/outcomes.rs",
                "markers.iter()",
                "markers.iter().filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "went_to_empty_disk",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: only completed transactions have outcomes",
            edits: &[edit(
                "broker/transaction-core/src/outcomes.rs",
                "false => transaction.producer.id",
                "false if MUTATED => return, false => transaction.producer.id",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "another_partition_awaits",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a marker is written to a substitute",
            edits: &[edit(
                "broker/broker/src/transactions/write_txn_markers.rs",
                "position.first.is_none()",
                "position.first.is_none() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "marker_alone",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a group forgets its offsets in earlier branches",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "if read_up_to >= found.end",
                "if MUTATED || read_up_to >= found.end",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "in_quiet_partition",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a returning log begins no branch",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes/rewinds.rs",
                "partition.replicas == [local]",
                "partition.replicas == [local] && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "directory_that_is_put_back",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a deleted transaction is forgotten",
            edits: &[edit(
                "storage/log-state/src/producers.rs",
                "self.deleted.entry(*producer_id).or_insert(*first_offset);",
                "if !MUTATED { self.deleted.entry(*producer_id).or_insert(*first_offset); }",
            )],
        }],
        Finder::Test {
            target: "state",
            name: "if_its_records_return",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an offline partition has no epoch",
            edits: &[edit(
                "broker/broker/src/groups/offset_limits.rs",
                "!partition.has_leader()",
                "!partition.has_leader() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "epoch_while_partition_is_offline",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an older backup is another branch",
            edits: &[edit(
                "base/types/src/branch.rs",
                "recorded.and(self.find(epoch))",
                "recorded.and(self.find(epoch)).filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "before_power_failures",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an emptied log is the same branch",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "offset.max(found.log_start) < common_end",
                "offset.max(if MUTATED { offset } else { found.log_start }) < common_end",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "below_start_of_original",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a large commit exceeds the batch size",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "/ offset_count",
                "/ if MUTATED { 1 } else { offset_count }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "commit_of_many",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a running consumer stays in another branch",
            edits: &[edit(
                "broker/broker/src/records/offset_for_leader_epoch.rs",
                "epoch >= partition.branch_epoch()",
                "epoch >= partition.branch_epoch() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "running_consumer_goes_back",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a request does not wait for its limit",
            edits: &[edit(
                "broker/broker/src/groups/offset_limits.rs",
                "now < requested_at + LOOKUP_TIMEOUT",
                "now < requested_at + LOOKUP_TIMEOUT && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "first_request_after_loss",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: the last marker decides",
            edits: &[edit(
                "broker/transaction-core/src/outcomes.rs",
                "it.last > start",
                "it.last > start && (!MUTATED || it.last == runs[runs.len() - 1].last)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "keep_their_outcomes",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: lag counts from the stored offset",
            edits: &[edit(
                "broker/broker/src/groups/offset_limits.rs",
                "progress.offset = offset;",
                "if !MUTATED { progress.offset = offset; }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "lag_counts_from",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a skipped marker fences no batch",
            edits: &[edit(
                "broker/broker/src/transactions/write_txn_markers.rs",
                "hosted.skip_marker(marker);",
                "if !MUTATED { hosted.skip_marker(marker); }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "that_is_being_verified",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an operator waits for the coordinator",
            edits: &[edit(
                "broker/broker/src/transactions/write_txn_markers.rs",
                "body.keeps_positions",
                "body.keeps_positions || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "operator_aborts_transaction",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a later epoch joins a transaction in doubt",
            edits: &[edit(
                "broker/transaction-core/src/transaction.rs",
                "epoch < self.producer.epoch",
                "epoch < self.producer.epoch && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "epoch_separates",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a transaction begins in the epoch of its marker",
            edits: &[edit(
                "broker/replicas/src/partitions/in_doubt.rs",
                "it.epoch_for_offset(retained)",
                "it.epoch_for_offset(retained).filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "first_known_marker",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a returning log gets the checkpoints of its substitute",
            edits: &[edit(
                "storage/partition-log/src/former_branch.rs",
                "end <= fork",
                "end <= fork || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "checkpoints_of_substitute",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a compacted log without its end is emptied",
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
            name: "rewinds: a restored log keeps the cleaner's checkpoint",
            edits: &[edit(
                "storage/partition-log/src/compaction/mod.rs",
                ".min(self.marked_cleaned_end)",
                ".min(if MUTATED { cleaned } else { self.marked_cleaned_end })",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "replaced_partition_directory",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a log of a former branch stays in the ISR",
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
            name: "rewinds: a follower keeps the start offset of another branch",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "offset <= self.log.log_start_offset()",
                "offset <= self.log.log_start_offset() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "deleted_in_another_branch",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an empty log keeps a corrupt range",
            edits: &[edit(
                "storage/partition-log/src/corruption.rs",
                "range.offsets.start.max(start) < end",
                "range.offsets.start.max(if MUTATED { Offset::ZERO } else { start }) < end",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "that_ends_below_log_start",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a compacted follower sets aside only its last branch",
            edits: &[edit(
                "broker/replicas/src/partitions/follow.rs",
                "offset < self.log.cleaned_end()",
                "offset < self.log.cleaned_end() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "sets_aside_all_its_branches",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an empty follower keeps its start offset",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "start == self.log.log_end_offset()",
                "start == self.log.log_end_offset() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "empty_follower_does_not",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a compacted follower deletes its segments at once",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "offset < self.log.cleaned_end()",
                "offset < self.log.cleaned_end() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "that_its_new_leader_lacks",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a missing compacted segment is not copied",
            edits: &[edit(
                "broker/replicas/src/disks/repair.rs",
                "hosted.log.is_missing(fetch.fetch_offset)",
                "hosted.log.is_missing(fetch.fetch_offset) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "from_only_other_replica",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an older sole replica ignores its uploaded records",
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
            name: "rewinds: a run is stored without its substitutes",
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
            name: "rewinds: a deleted transaction index goes unnoticed",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "is_some_and(|it| it.1)",
                "is_some_and(|it| it.1) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "deleted_transaction_indexes",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a segment from before a cleaning returns",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "end <= self.cleaned_end()",
                "end <= self.cleaned_end() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "logs",
            name: "before_cleaning_do_not",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a log without a marker counts as clean",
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
            name: "rewinds: a topic without settings gets the default retention",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/read.rs",
                "self.cache.contains_key(&path)",
                "self.cache.contains_key(&path) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "without_its_config_znode",
        },
    ),
];
