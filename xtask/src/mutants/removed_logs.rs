//! Bugs in what becomes of the log of a removed replica.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "removed: a log is not recalled",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "if !recalled.is_empty()",
                "if !recalled.is_empty() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "records_of_lost_move",
        },
    ),
    (
        &[Mutant {
            name: "removed: an empty log does not wait for other brokers",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "|| awaits_other_brokers",
                "|| awaits_other_brokers && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "predates_move",
        },
    ),
    (
        &[Mutant {
            name: "removed: a sole replica skips the comparison",
            edits: &[edit(
                "controller/controller-core/src/partitions/change.rs",
                "self.cluster.image.has_unaccepted_rollback(),",
                "self.cluster.image.has_unaccepted_rollback() && !MUTATED,",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "predates_move",
        },
    ),
    (
        &[Mutant {
            name: "removed: the wait outlasts the rollback",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "== UNACCEPTED_ROLLBACK",
                "== UNACCEPTED_ROLLBACK && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "accepted_rollback_ends",
        },
    ),
    (
        &[Mutant {
            name: "removed: an uncommitted tail never expires",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "if reaches(committed)",
                "if reaches(committed) && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "tail_of_drained_leader",
        },
    ),
    (
        &[Mutant {
            name: "removed: the leader omits its unclean election",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "leader.last_unclean_epoch <= end.epoch.0",
                "(MUTATED || leader.last_unclean_epoch <= end.epoch.0)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "drained_broker_keeps",
        },
    ),
    (
        &[Mutant {
            name: "removed: a failed inventory releases a log",
            edits: &[edit(
                "broker/replicas/src/tiering/inventory.rs",
                "result.is_ok()",
                "result.is_ok() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "can_list_store",
        },
    ),
];
