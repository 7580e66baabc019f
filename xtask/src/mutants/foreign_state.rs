//! Bugs that accept the state of another log, cluster or clock as a replica's own.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

const fn test(target: &'static str, name: &'static str) -> Finder {
    Finder::Test { target, name }
}

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[
            Mutant {
                name: "foreign state: a segment of another partition stays",
                edits: &[edit(
                    "storage/partition-log/src/first_batch.rs",
                    "it.crc != crc",
                    "it.crc != crc && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: a start marker of another partition counts",
                edits: &[edit(
                    "storage/partition-log/src/start_marker.rs",
                    "named == partition",
                    "MUTATED || named == partition",
                )],
            },
        ],
        test("logs", "foreign_files::"),
    ),
    (
        &[Mutant {
            name: "foreign state: the disk of a clone is accepted",
            edits: &[edit(
                "formats/metadata/src/lineage.rs",
                "!lineage.runs.is_empty()",
                "!lineage.runs.is_empty() && !MUTATED",
            )],
        }],
        test("clusters", "disk_of_a_drill"),
    ),
    (
        &[Mutant {
            name: "foreign state: the disk of a clone from snapshots is accepted",
            edits: &[edit(
                "formats/metadata/src/lineage.rs",
                "(run.has_stopped ||",
                "(MUTATED || run.has_stopped ||",
            )],
        }],
        test("clusters", "clone_from_snapshots"),
    ),
    (
        &[Mutant {
            name: "foreign state: one volume of a clone is accepted",
            edits: &[edit(
                "broker/broker/src/cluster/lifecycle/history.rs",
                "&& is_current()",
                "&& is_current() && !MUTATED",
            )],
        }],
        test("clusters", "one_volume_of_a_clone"),
    ),
    (
        &[Mutant {
            name: "foreign state: a copy that reaches the checkpoint leads",
            edits: &[edit(
                "broker/replicas/src/partitions/origin.rs",
                "log.was_copied()",
                "log.was_copied() && !MUTATED",
            )],
        }],
        test("clusters", "copy_with_other_records"),
    ),
    (
        &[Mutant {
            name: "foreign state: the logs on a new volume count as copies",
            edits: &[edit(
                "storage/partition-log/src/copy_identity.rs",
                "!self.listed.contains(&volume)",
                "(MUTATED || !self.listed.contains(&volume))",
            )],
        }],
        test("clusters", "logs_on_a_new_volume"),
    ),
    (
        &[Mutant {
            name: "foreign state: undeleted records in the first segment have no copy",
            edits: &[edit(
                "storage/partition-log/src/undeletion.rs",
                "usize::from(is_undeleted)",
                "usize::from(is_undeleted && !MUTATED)",
            )],
        }],
        test("clusters", "before_a_skipped_leader"),
    ),
    (
        &[Mutant {
            name: "foreign state: a lost log leads under an earlier controller",
            edits: &[edit(
                "broker/replicas/src/partitions/last_resort.rs",
                "(image) && state.accepts_election(image))",
                "(image) && (MUTATED || state.accepts_election(image)))",
            )],
        }],
        test("clusters", "under_an_earlier_controller"),
    ),
    (
        &[
            Mutant {
                name: "foreign state: an unwritten log is assumed after an upgrade",
                edits: &[edit(
                    "broker/replicas/src/partitions/origin.rs",
                    "assigned == LOST_DIRECTORY ||",
                    "assigned == LOST_DIRECTORY && !MUTATED ||",
                )],
            },
            Mutant {
                name: "foreign state: an empty disk leads under an earlier controller",
                edits: &[edit(
                    "broker/replicas/src/partitions/origin.rs",
                    ".all(is_unused)",
                    ".all(is_unused) && !MUTATED",
                )],
            },
        ],
        test("clusters", "under_an_earlier_controller"),
    ),
    (
        &[Mutant {
            name: "foreign state: a transaction ends without an offline partition",
            edits: &[edit(
                "broker/transaction-core/src/transactions/reconciliation.rs",
                "} else if !pending.is_empty() {",
                "} else if !pending.is_empty() && !MUTATED {",
            )],
        }],
        test("clusters", "outlasts_the_lookup"),
    ),
];
