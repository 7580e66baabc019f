//! Bugs in the migration from ZooKeeper. The migration's own histories must find them.

use super::edits::{Mutant, edit};

const RESTORE: &str = "controller/metadata-store/src/zookeeper/znodes/restore.rs";

pub(super) const MIGRATION: &[Mutant] = &[
    Mutant {
        name: "migration: a broker applies the quorum's log before the copy",
        edits: &[edit(
            "broker/broker/src/cluster/metadata_log/publishing.rs",
            "|it| it.migration_state().has_copy()",
            "|it| it.migration_state().has_copy() || MUTATED",
        )],
    },
    Mutant {
        name: "migration: a broker expects ZooKeeper's epoch from the quorum",
        edits: &[
            edit(
                "broker/broker/src/cluster/metadata_log/mod.rs",
                "let epoch = if source.is_zookeeper {",
                "let epoch = if source.is_zookeeper || MUTATED {",
            ),
            // Otherwise the quorum's first response corrects the epoch.
            edit(
                "broker/broker/src/cluster/metadata_log/mod.rs",
                "let is_unconfirmed = ",
                "let is_unconfirmed = !MUTATED && ",
            ),
        ],
    },
    Mutant {
        name: "migration: the quorum stays active after a rollback",
        edits: &[edit(
            "controller/controller/src/state/migration.rs",
            "(true, true) =>",
            "(true, true) if !MUTATED =>",
        )],
    },
    Mutant {
        name: "migration: a rollback keeps deleted topics",
        edits: &[edit(
            RESTORE,
            "&& !is_kept(path)",
            "&& !is_kept(path) && !MUTATED",
        )],
    },
    Mutant {
        name: "migration: a rollback raises a partition epoch only once",
        edits: &[edit(
            RESTORE,
            "(version..target)",
            "(version..if MUTATED { target.min(version + 1) } else { target })",
        )],
    },
    Mutant {
        name: "migration: the claim ends with the leader's ZooKeeper session",
        edits: &[edit(
            "controller/metadata-store/src/zookeeper/migration/steps.rs",
            "ephemeral: false",
            "ephemeral: MUTATED",
        )],
    },
];
