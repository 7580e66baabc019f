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
                "self.awaits_other_brokers",
                "self.awaits_other_brokers && !MUTATED",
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
    (
        &[Mutant {
            name: "removed: a snapshot hides an unclean election",
            edits: &[edit(
                "broker/replicas/src/monitoring/losses.rs",
                "after.last_unclean_epoch",
                "after.last_unclean_epoch.filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "drained_broker_keeps",
        },
    ),
    (
        &[Mutant {
            name: "removed: a reused epoch confirms a log",
            edits: &[edit(
                "broker/broker/src/records/offset_for_leader_epoch.rs",
                "it != crc",
                "it != crc && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "with_reused_epoch_is_kept",
        },
    ),
    (
        &[Mutant {
            name: "removed: a cordon hides a former log",
            edits: &[edit(
                "broker/replicas/src/disks/directories.rs",
                "former.max()",
                "former.max().filter(|_| !MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "late_and_cordoned",
        },
    ),
    (
        &[Mutant {
            name: "removed: an offline directory is not awaited",
            edits: &[edit(
                "controller/controller-core/src/partitions/recall.rs",
                "|| list.is_complete",
                "|| list.is_complete || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "late_and_cordoned",
        },
    ),
    (
        &[Mutant {
            name: "removed: a waiting log is never reported",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                ">= OVERDUE_AFTER",
                ">= OVERDUE_AFTER && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "effects",
            name: "can_list_store",
        },
    ),
    (
        &[Mutant {
            name: "removed: a deleted log hides the loss of its successor",
            edits: &[edit(
                "storage/partition-log/src/directory/expected_ends.rs",
                "!was_stray(it)",
                "!was_stray(it) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "deleted_predecessor",
        },
    ),
    (
        &[Mutant {
            name: "removed: a log is recalled without a restore",
            edits: &[edit(
                "controller/controller-core/src/partitions/recall.rs",
                "is_restored(*id)",
                "(is_restored(*id) || MUTATED)",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "replace_unmounted_volumes",
        },
    ),
    (
        &[Mutant {
            name: "removed: an acceptance ends the recalls",
            edits: &[edit(
                "controller/controller-core/src/partitions/recall.rs",
                ".is_current()",
                ".is_current() && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "records_of_lost_move",
        },
    ),
    (
        &[Mutant {
            name: "removed: a former log replaces an offline one",
            edits: &[edit(
                "broker/replicas/src/disks/directories.rs",
                "if may_be_offline",
                "if may_be_offline && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "one_in_offline_directory",
        },
    ),
    (
        &[Mutant {
            name: "removed: an unclean election ignores a recall",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "!it.awaits_recall()",
                "!it.awaits_recall() || MUTATED",
            )],
        }],
        Finder::Test {
            target: "decisions",
            name: "waits_for_recalled_log",
        },
    ),
    (
        &[Mutant {
            name: "removed: an election does not wait for new brokers",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "is_early ||",
                "is_early && !MUTATED ||",
            )],
        }],
        Finder::Test {
            target: "decisions",
            name: "waits_for_recalled_log",
        },
    ),
    (
        &[Mutant {
            name: "removed: empty logs replace an omitted directory",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "if is_missing",
                "if is_missing && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "omit_its_directory",
        },
    ),
    (
        &[Mutant {
            name: "removed: a partition that is in no backup is not reported",
            edits: &[edit(
                "broker/replicas/src/partitions/substitutes.rs",
                "partition.leader == local",
                "partition.leader == local && !MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "in_no_backup",
        },
    ),
    (
        &[Mutant {
            name: "removed: a deleted topic hides the loss of its successor",
            edits: &[edit(
                "storage/partition-log/src/directory.rs",
                "if !restart.is_clean() {\n            expected_ends",
                "if !restart.is_clean() || MUTATED { expected_ends",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "loss_of_recreated_one",
        },
    ),
    (
        &[Mutant {
            name: "removed: a placeholder becomes a stray",
            edits: &[edit(
                "storage/partition-log/src/directory/duplicates.rs",
                "!self.has_placeholder(partition)",
                "!self.has_placeholder(partition) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "omit_its_directory",
        },
    ),
    (
        &[Mutant {
            name: "removed: a log inherits the end of another topic",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "new.topic_id).unwrap_or(false)",
                "new.topic_id).unwrap_or(false) || MUTATED",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "recreated_after_backup",
        },
    ),
    (
        &[Mutant {
            name: "lost state: a deleted topic takes the checkpoints of its successor",
            edits: &[edit(
                "broker/replicas/src/partitions/opening.rs",
                "|_| origins.image",
                "|_| MUTATED || origins.image",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "earlier_topic_counts",
        },
    ),
    (
        &[Mutant {
            name: "lost state: an unknown epoch erases earlier offsets",
            edits: &[edit(
                "broker/group-core/src/offsets/history.rs",
                "let current_epoch =",
                "if MUTATED && commit.leader_epoch > log.leader_epoch { return None; } \
                 let current_epoch =",
            )],
        }],
        Finder::Test {
            target: "clusters",
            name: "commit_with_an_unknown_epoch",
        },
    ),
];
