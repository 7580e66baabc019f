//! Bugs in handling the logs whose recovery lacks disk space.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "postponed: a log stays closed after a full volume",
            edits: &[edit(
                "broker/replicas/src/partitions/postponed.rs",
                "!full.contains(&log.directory)",
                "!full.contains(&log.directory) && !MUTATED",
            )],
        }],
        test("clusters", "opens_once_space_is_freed"),
    ),
    (
        &[Mutant {
            name: "postponed: a failed recovery forgets the expected end",
            edits: &[edit(
                "broker/replicas/src/disks/directories.rs",
                "postponed.contains(name)",
                "postponed.contains(name) && !MUTATED",
            )],
        }],
        test("clusters", "has_lacked_space"),
    ),
    (
        &[Mutant {
            name: "postponed: a log that cannot be opened is not deleted",
            edits: &[edit(
                "broker/replicas/src/partitions/postponed.rs",
                "_ if !exists",
                "_ if MUTATED || !exists",
            )],
        }],
        test("clusters", "is_deleted_with_its_topic"),
    ),
    (
        &[
            Mutant {
                name: "postponed: a postponed log leads",
                edits: &[edit(
                    "broker/replicas/src/partitions/assignments.rs",
                    "else if after.replicas.len() > 1",
                    "else if !MUTATED && after.replicas.len() > 1",
                )],
            },
            Mutant {
                name: "postponed: a postponed log is judged by the current history",
                edits: &[edit(
                    "broker/replicas/src/partitions/opening.rs",
                    "earlier.as_ref()",
                    "earlier.as_ref().filter(|_| !MUTATED)",
                )],
            },
            Mutant {
                name: "postponed: a restart hides the age of a postponed log",
                edits: &[edit(
                    "broker/replicas/src/partitions/postponed.rs",
                    "newer_epoch().is_some()",
                    "newer_epoch().is_some() && !MUTATED",
                )],
            },
        ],
        test("clusters", "postponed_logs::"),
    ),
];
