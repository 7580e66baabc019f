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
                "filter(|_| may_open)",
                "filter(|_| may_open && !MUTATED)",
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
                "if !exists",
                "if MUTATED || !exists",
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
                name: "postponed: a log that opens late is not outdated",
                edits: &[edit(
                    "broker/replicas/src/partitions/origin.rs",
                    "== Some(Unopened::Outdated)",
                    "== Some(Unopened::Outdated) && !MUTATED",
                )],
            },
            Mutant {
                name: "postponed: a restart hides the age of a postponed log",
                edits: &[edit(
                    "broker/replicas/src/partitions/substitutes/file.rs",
                    "self.unopened.insert(key, Unopened::Outdated)",
                    "!MUTATED && self.unopened.insert(key, Unopened::Outdated).is_some()",
                )],
            },
            Mutant {
                name: "postponed: a shutdown is clean although a log was not recovered",
                edits: &[edit(
                    "storage/partition-log/src/directory.rs",
                    "let clean = !self.has_unrecovered_log()",
                    "let clean = (MUTATED || !self.has_unrecovered_log())",
                )],
            },
            Mutant {
                name: "postponed: a restored broker stores no run",
                edits: &[edit(
                    "broker/replicas/src/partitions/substitutes/file.rs",
                    "let _writer =",
                    "if MUTATED && !locked(&self.substitutes.state).unopened.is_empty() {\n\
                     return false; }\n\
                     let _writer =",
                )],
            },
            Mutant {
                name: "postponed: a log that needs an operator is deleted",
                edits: &[edit(
                    "broker/replicas/src/partitions/postponed.rs",
                    "&& !may_be_foreign",
                    "&& (MUTATED || !may_be_foreign)",
                )],
            },
            Mutant {
                name: "postponed: a restart hides that a log was restored",
                edits: &[edit(
                    "broker/replicas/src/partitions/origin.rs",
                    "== Some(Unopened::Restored)",
                    "== Some(Unopened::Restored) && !MUTATED",
                )],
            },
            Mutant {
                name: "postponed: a log that was not located is not outdated",
                edits: &[edit(
                    "broker/replicas/src/partitions/postponed.rs",
                    ".record_unopened(topic, name);",
                    ".record_unopened(\n\
                     if MUTATED && error.to_string().contains(\".metadata\") { TopicId::ZERO }\n\
                     else { topic }, name);",
                )],
            },
            Mutant {
                name: "postponed: a log stays closed below the reserve",
                edits: &[edit(
                    "broker/replicas/src/partitions/postponed.rs",
                    "*it > before",
                    "*it > before && !MUTATED",
                )],
            },
        ],
        test("clusters", "postponed_logs::"),
    ),
    (
        &[Mutant {
            name: "postponed: a failed recovery keeps its files open",
            edits: &[edit(
                "storage/partition-log/src/close.rs",
                "fn drop(&mut self) {",
                "fn drop(&mut self) { if MUTATED { return; }",
            )],
        }],
        test("logs", "keeps_no_file_open"),
    ),
];
