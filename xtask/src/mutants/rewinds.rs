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
                "awaits_outcome: state.awaits_outcome(id)",
                "awaits_outcome: state.awaits_outcome(id) && !MUTATED",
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
                "progress.offset = limit.offset;",
                "if !MUTATED { progress.offset = limit.offset; }",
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
            name: "rewinds: a deferred log leads before its rewind",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes/rewinds.rs",
                "is_due(partition, *it, partition.leader == local)",
                "is_due(partition, *it, partition.leader == local) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "deferred_log_accepts_no_writes",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: the marker of a lost log is removed before its rewind",
            edits: &[edit(
                "broker/replicas/src/partitions/assignments.rs",
                "if !awaits_rewind {",
                "if MUTATED || !awaits_rewind {",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "rewind_survives_a_kill_without",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a late commit counts as one of the new branch",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "< LATE_COMMITS_MS",
                "< if MUTATED { 0 } else { LATE_COMMITS_MS }",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "commits_with_an_old_epoch",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: an election cancels a requested rewind",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes/rewinds.rs",
                "|| is_leader_waiting",
                "|| is_leader_waiting && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "opened_during_their_election",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a leader awaits a rewind from an earlier controller",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes/rewinds.rs",
                "were_recorded && !records_rewinds",
                "were_recorded && !records_rewinds && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "stops_waiting_under_an_earlier",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a late commit is compared only with the last loss",
            edits: &[
                edit(
                    "broker/broker/src/groups/cluster_snapshot.rs",
                    "it.epoch > epoch",
                    "it.epoch > epoch && (!MUTATED || it.epoch == partition.branch_epoch())",
                ),
                edit(
                    "broker/broker/src/groups/cluster_snapshot.rs",
                    "partition.branches.fork(LogVersion::at(epoch))",
                    "if MUTATED { branch.start_offset } \
                 else { partition.branches.fork(LogVersion::at(epoch)) }",
                ),
            ],
        }],
        Finder::Test {
            target: "clusters",
            name: "limited_after_a_second_loss",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a commit before the record of a branch is not late",
            edits: &[edit(
                "broker/broker/src/groups/cluster_snapshot.rs",
                "partition.awaits_branch()",
                "!MUTATED && partition.awaits_branch()",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "late_commit_is_limited_before",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: the epoch of another cluster is trusted",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "== UNLIMITED_EPOCH",
                "== UNLIMITED_EPOCH || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "epoch_of_another_cluster",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a late commit is dated between two losses",
            edits: &[edit(
                "broker/broker/src/groups/cluster_snapshot.rs",
                "it.epoch > epoch",
                "it.epoch > epoch && (!MUTATED || *it == partition.branches.latest())",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "after_a_second_loss",
        },
    ),
];
