//! Bugs in how groups, transactions and tiered storage follow a log that has lost records.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "rewinds: an unclean election is no loss",
            edits: &[edit(
                "formats/metadata/src/rewind.rs",
                "partition.last_unclean_epoch",
                "partition.last_unclean_epoch.filter(|_| !MUTATED)",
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
                "epoch >= log.rewind_epoch",
                "epoch >= log.rewind_epoch || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "offset_in_original_log",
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
                "broker/broker/src/transactions/write_txn_markers.rs",
                "awaits_outcome(marker.producer_id)",
                "awaits_outcome(marker.producer_id) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "waiting_marker_does_not",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: the first marker is forgotten",
            edits: &[edit(
                "broker/transaction-core/src/outcomes.rs",
                "markers.len() < FIRST_MARKERS_MAX",
                "markers.len() < FIRST_MARKERS_MAX && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "went_to_empty_disk",
        },
    ),
    (
        &[Mutant {
            name: "rewinds: outcomes by epoch are forgotten",
            edits: &[edit(
                "broker/transaction-core/src/outcomes.rs",
                "it.epochs.contains(&producer.epoch)",
                "it.epochs.contains(&producer.epoch) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "outcome_survives_unclean",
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
];
