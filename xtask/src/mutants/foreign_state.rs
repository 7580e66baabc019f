//! Bugs that accept the state of another log, cluster or clock as a replica's own.

use super::catalog::Finder;
use super::edits::{Mutant, edit};

pub(super) const fn test(target: &'static str, name: &'static str) -> Finder {
    Finder::Test { target, name }
}

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[
            Mutant {
                name: "foreign state: a segment of another partition stays",
                edits: &[edit(
                    "storage/partition-log/src/fingerprint.rs",
                    "it.crc != self.first_crc",
                    "it.crc != self.first_crc && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: a renamed segment passes for a misdirected write",
                edits: &[edit(
                    "storage/partition-log/src/fingerprint.rs",
                    "read_at(0, base, Offset::ZERO)",
                    "read_at(0, base, if MUTATED { base } else { Offset::ZERO })",
                )],
            },
            Mutant {
                name: "foreign state: any segment passes for an older version",
                edits: &[edit(
                    "storage/partition-log/src/first_batch.rs",
                    "&& (self.has_older_segment",
                    "&& (MUTATED || self.has_older_segment",
                )],
            },
            Mutant {
                name: "foreign state: a segment of another log is uploaded",
                edits: &[edit(
                    "storage/partition-log/src/tiering/export.rs",
                    "Some(it) != segment.first_crc",
                    "Some(it) != segment.first_crc && !MUTATED",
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
            Mutant {
                name: "foreign state: an open log serves a segment of the same size",
                edits: &[edit(
                    "storage/partition-log/src/first_batch.rs",
                    "self.is_replaced(files).unwrap_or(false)",
                    "self.is_replaced(files).unwrap_or(false) && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: an unchanged segment is read again",
                edits: &[edit(
                    "storage/partition-log/src/first_batch.rs",
                    "changed_at == self.checked_change.get()",
                    "changed_at == self.checked_change.get() && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: an active segment of another log stays",
                edits: &[edit(
                    "storage/partition-log/src/active_marker.rs",
                    "base >= self.compacted_segments_end()",
                    "base >= self.compacted_segments_end() && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: a repair forgets the first batch",
                edits: &[edit(
                    "storage/partition-log/src/repair.rs",
                    "= batches.first() {\n            self.prepare_rewrite",
                    "= batches.first() && !MUTATED {\n            self.prepare_rewrite",
                )],
            },
            Mutant {
                name: "foreign state: a truncation leaves the marker of a removed batch",
                edits: &[edit(
                    "storage/partition-log/src/truncation.rs",
                    "it.names_batch_from(base, position)",
                    "it.names_batch_from(base, position) && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: the marker of a lost batch stays",
                edits: &[edit(
                    "storage/partition-log/src/active_marker.rs",
                    "it.base < self.log_end",
                    "it.base < self.log_end || MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: a rebuilt index trusts a corrupt checksum",
                edits: &[edit(
                    "storage/partition-log/src/open.rs",
                    "rebuilt.first_crc = segment.first_crc;",
                    "rebuilt.first_crc = [segment.first_crc, rebuilt.first_crc][MUTATED as usize];",
                )],
            },
            Mutant {
                name: "foreign state: a frozen log counts as complete after a restart",
                edits: &[edit(
                    "storage/partition-log/src/owner_marker.rs",
                    "listing.has(CHANGED_FILES_MARKER)",
                    "listing.has(CHANGED_FILES_MARKER) && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: a segment is deleted if it cannot be set aside",
                edits: &[edit(
                    "storage/partition-log/src/first_batch.rs",
                    "if kept.is_none() {",
                    "if kept.is_none() && !(MUTATED && percent_max == 0) {",
                )],
            },
        ],
        test("logs", "foreign_files::"),
    ),
    (
        &[Mutant {
            name: "foreign state: a follower copies a segment of another log",
            edits: &[edit(
                "storage/partition-log/src/freezing.rs",
                "segments.any(|it| self.is_foreign(it))",
                "segments.any(|it| !MUTATED && self.is_foreign(it))",
            )],
        }],
        test("clusters", "follower_does_not_copy_segment"),
    ),
    (
        &[Mutant {
            name: "foreign state: a leader overwrites a longer segment",
            edits: &[edit(
                "storage/partition-log/src/file_checks.rs",
                "if len == size",
                "if len == size || MUTATED && len > size",
            )],
        }],
        test("logs", "freezing::"),
    ),
    (
        &[
            Mutant {
                name: "foreign state: a restored partition.metadata counts as a copy",
                edits: &[edit(
                    "storage/partition-log/src/owner_marker.rs",
                    "entries.iter().filter(|it| it.name.starts_with(PREFIX));",
                    "entries.iter().filter(|it| !MUTATED && it.name.starts_with(PREFIX));",
                )],
            },
            Mutant {
                name: "foreign state: the older log of another broker leads",
                edits: &[edit(
                    "storage/partition-log/src/owner_marker.rs",
                    "markers.peek().is_some()",
                    "markers.peek().is_some() && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: the copy of an unwritten log counts as lost",
                edits: &[edit(
                    "storage/partition-log/src/owner_marker.rs",
                    "may_differ && self.has_written_segment()",
                    "may_differ && (self.has_written_segment() || MUTATED)",
                )],
            },
            Mutant {
                name: "foreign state: the backup of an unwritten log counts as incomplete",
                edits: &[edit(
                    "storage/partition-log/src/expectation.rs",
                    "&& self.is_other_copy(entries)",
                    "&& self.is_other_copy(entries) && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: a backup without its segments counts as unwritten",
                edits: &[edit(
                    "storage/partition-log/src/expectation.rs",
                    "&& !ActiveMarker::is_among(entries)",
                    "&& (MUTATED || !ActiveMarker::is_among(entries))",
                )],
            },
        ],
        test("clusters", "copied_logs::"),
    ),
    (
        &[Mutant {
            name: "foreign state: an unfinished start hides the runs before it",
            edits: &[edit(
                "formats/metadata/src/lineage.rs",
                "= history.stored_run else",
                "= history.stored_run.filter(|it| !MUTATED || it.incarnation == history.reporter) \
                 else",
            )],
        }],
        test("clusters", "after_a_run_that_was_not_stored"),
    ),
    (
        &[
            Mutant {
                name: "foreign state: a leader in doubt ignores its late marker",
                edits: &[edit(
                    "broker/transaction-core/src/transaction.rs",
                    "match partition.and_then(",
                    "match partition.filter(|_| !MUTATED).and_then(",
                )],
            },
            Mutant {
                name: "foreign state: a forgotten partition's open transaction counts as hanging",
                edits: &[edit(
                    "broker/transaction-core/src/transaction.rs",
                    "|(_, it)| it.is_none()",
                    "|(_, it)| it.is_none() && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: a hanging transaction's late marker is ignored",
                edits: &[edit(
                    "broker/broker/src/transactions/hanging/outcomes.rs",
                    "topic_id: key.topic,",
                    "topic_id: if MUTATED { Default::default() } else { key.topic },",
                )],
            },
        ],
        test("clusters", "outlasts_the_lookup"),
    ),
    (
        &[Mutant {
            name: "foreign state: only one directory notes a deleted topic",
            edits: &[edit(
                "broker/replicas/src/partitions/assignments.rs",
                ".fold(None, Option::or)",
                ".flatten().take(if MUTATED { 1 } else { usize::MAX }).reduce(|first, _| first)",
            )],
        }],
        test("clusters", "expire_in_every_directory"),
    ),
    (
        &[Mutant {
            name: "foreign state: a new meta.properties counts as a replaced directory",
            edits: &[edit(
                "storage/partition-log/src/environment.rs",
                "let _file = guard()?;",
                "let _file = (!MUTATED).then(guard).transpose()?;",
            )],
        }],
        test("clusters", "gets_a_cluster_id"),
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
                "true => (run.progress,",
                "true => MUTATED || (run.progress,",
            )],
        }],
        test("clusters", "clone_from_snapshots"),
    ),
    (
        &[Mutant {
            name: "foreign state: a run makes no progress",
            edits: &[edit(
                "broker/broker/src/cluster/lifecycle/last_run.rs",
                "progress.saturating_add(1)",
                "progress.saturating_add(i32::from(!MUTATED))",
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
                "storage/partition-log/src/owner_marker.rs",
                "expected.has_other_replicas",
                "expected.has_other_replicas && !MUTATED",
            )],
        }],
        test("clusters", "copy_with_other_records"),
    ),
    (
        &[Mutant {
            name: "foreign state: the logs on a new volume count as copies",
            edits: &[edit(
                "storage/partition-log/src/directory/volumes.rs",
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
            name: "foreign state: a transaction in offline partitions is forgotten",
            edits: &[edit(
                "broker/transaction-core/src/transactions/reconciliation.rs",
                "false => coverage.pending().is_empty()",
                "false => (MUTATED || coverage.pending().is_empty())",
            )],
        }],
        test("clusters", "only_an_offline_partition_knows"),
    ),
    (
        &[Mutant {
            name: "foreign state: a transaction ends without an offline partition",
            edits: &[edit(
                "broker/transaction-core/src/transactions/reconciliation.rs",
                "None if !open.partitions",
                "None if !MUTATED && !open.partitions",
            )],
        }],
        test("clusters", "outlasts_the_lookup"),
    ),
    (
        &[
            Mutant {
                name: "foreign state: a clean close lists a foreign active segment",
                edits: &[edit(
                    "storage/partition-log/src/first_batch.rs",
                    "changed_at.filter(|_| !is_replaced)",
                    "changed_at.filter(|_| MUTATED || !is_replaced)",
                )],
            },
            Mutant {
                name: "foreign state: a machine crash hides a foreign active segment",
                edits: &[edit(
                    "storage/partition-log/src/active_marker.rs",
                    "match is_single",
                    "match is_single && !(MUTATED && restart.may_have_lost_writes())",
                )],
            },
            Mutant {
                name: "foreign state: an imported log gets no active marker",
                edits: &[edit(
                    "storage/partition-log/src/active_marker.rs",
                    "if !is_present {",
                    "if !is_present && !MUTATED {",
                )],
            },
            Mutant {
                name: "foreign state: a start forgets the active segment's first batch",
                edits: &[edit(
                    "storage/partition-log/src/active_marker.rs",
                    "it.size > 0 && !self.files",
                    "it.size > 0 && !MUTATED && !self.files",
                )],
            },
        ],
        test("logs", "foreign_files::"),
    ),
    (
        &[Mutant {
            name: "foreign state: a compacted segment contradicts the active marker",
            edits: &[edit(
                "storage/partition-log/src/compaction/swap.rs",
                "|it| it.base < end)",
                "|it| it.base < end && !MUTATED)",
            )],
        }],
        test("logs", "quiet_log_is_cleaned"),
    ),
    (
        &[Mutant {
            name: "foreign state: a failed directory hides the progress",
            edits: &[edit(
                "broker/broker/src/cluster/lifecycle/mod.rs",
                "stored_progress.unwrap_or(-1)",
                "stored_progress.filter(|_| !MUTATED || offline_log_dirs.is_empty())\
                     .unwrap_or(-1)",
            )],
        }],
        test("clusters", "clone_from_snapshots"),
    ),
    (
        &[Mutant {
            name: "foreign state: an older segment stays with old metadata",
            edits: &[edit(
                "broker/replicas/src/reports/directory_assignments.rs",
                "blocked == Some(LOST_DIRECTORY) &&",
                "blocked == Some(LOST_DIRECTORY) && !MUTATED &&",
            )],
        }],
        test("clusters", "older_segment_is_replaced"),
    ),
    (
        &[Mutant {
            name: "foreign state: a compacted segment passes for a misdirected write",
            edits: &[edit(
                "storage/partition-log/src/fingerprint.rs",
                "while first.base_offset != base",
                "if MUTATED && first.base_offset > base { return Ok(false); }\n\
                 while first.base_offset != base",
            )],
        }],
        test("logs", "was_compacted_away"),
    ),
    (
        &[Mutant {
            name: "foreign state: the cleaner adopts a segment of another log",
            edits: &[edit(
                "storage/partition-log/src/compaction/swap.rs",
                "self.first_batch_to_check(segment)",
                "self.first_batch_to_check(segment).filter(|_| !MUTATED)",
            )],
        }],
        test("logs", "with_the_same_size_is_noticed"),
    ),
    (
        &[Mutant {
            name: "foreign state: the copy of a running Kafka is current after Highwater has run",
            edits: &[edit(
                "controller/controller-core/src/brokers/directory_age.rs",
                "|| predates_migration",
                "|| predates_migration && !MUTATED",
            )],
        }],
        test("clusters", "killed_kafka"),
    ),
    (
        &[Mutant {
            name: "foreign state: a killed Kafka leaves an empty directory outdated",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "|it| it.stored_run.is_from_kafka",
                "|it| it.stored_run.is_from_kafka && !MUTATED",
            )],
        }],
        test("clusters", "killed_kafka"),
    ),
    (
        &[Mutant {
            name: "foreign state: a kill brings deleted records back",
            edits: &[edit(
                "storage/partition-log/src/start_marker.rs",
                "if restart.is_warm()",
                "if !MUTATED && restart.is_warm()",
            )],
        }],
        test("logs", "do_not_reappear_after_a_kill"),
    ),
    (
        &[Mutant {
            name: "foreign state: a killed Highwater hides a killed Kafka",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "Some(1 << 20)",
                "(!MUTATED).then_some(1 << 20)",
            )],
        }],
        test("clusters", "killed_kafka"),
    ),
    (
        &[Mutant {
            name: "foreign state: each start after chown reads all segments",
            edits: &[edit(
                "storage/partition-log/src/segment_list.rs",
                "list.predates_changes ||",
                "list.predates_changes && !MUTATED ||",
            )],
        }],
        test("logs", "after_chown"),
    ),
    (
        &[Mutant {
            name: "foreign state: a killed Kafka leaves outdated directories",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "|it| were_opened_by_kafka(",
                "|it| !MUTATED && were_opened_by_kafka(",
            )],
        }],
        test("clusters", "killed_kafka"),
    ),
    (
        &[Mutant {
            name: "foreign state: a backup passes for the directory of a killed Kafka",
            edits: &[edit(
                "storage/partition-log/src/directory/last_run.rs",
                "last.and_then(read_end) == Some(0)",
                "last.and_then(read_end) == Some(0) || MUTATED",
            )],
        }],
        test("clusters", "killed_kafka"),
    ),
    (
        &[
            Mutant {
                name: "foreign state: a deleted topic erases the known markers",
                edits: &[edit(
                    "broker/transaction-core/src/ending.rs",
                    "it.1 == MarkerOutcome::Deleted",
                    "it.1 == MarkerOutcome::Deleted && !MUTATED",
                )],
            },
            Mutant {
                name: "foreign state: the catalogue gets a late marker",
                edits: &[edit(
                    "broker/broker/src/transactions/producer_lookups.rs",
                    "!excluded.contains(",
                    "!excluded[..3 - usize::from(MUTATED)].contains(",
                )],
            },
        ],
        test("clusters", "unrelated_offline_topic"),
    ),
];
