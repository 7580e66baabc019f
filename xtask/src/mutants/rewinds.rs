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
                "broker/group-core/src/offsets/history.rs",
                "epoch >= branch.epoch",
                "epoch >= branch.epoch || MUTATED",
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
                "position.first_offset.is_none()",
                "position.first_offset.is_none() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "marker_alone",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: a branch without records is another log",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "end <= branch.start_offset",
                "end <= branch.start_offset && !MUTATED",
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
            name: "in_quiet_partition",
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
];
