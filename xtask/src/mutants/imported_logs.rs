//! Bugs that hide the segments that were removed before this release first opened a log.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "imported logs: a gap is not noticed",
            edits: &[edit(
                "storage/partition-log/src/imported_gaps.rs",
                "&& !self.may_have_gaps()",
                "&& !self.may_have_gaps() && !MUTATED",
            )],
        }],
        test("clusters", "gap_is_filled_if_any_replica"),
    ),
    (
        &[Mutant {
            name: "imported logs: a renamed file explains later offsets",
            edits: &[edit(
                "storage/partition-log/src/lost_segments.rs",
                "start.max(deleted_end)",
                "if MUTATED { first } else { start.max(deleted_end) }",
            )],
        }],
        test("logs", "renamed_segment_explains_only"),
    ),
    (
        &[Mutant {
            name: "imported logs: an earlier segment explains an orphaned index",
            edits: &[edit(
                "storage/partition-log/src/listing.rs",
                "- &interrupted",
                "- if MUTATED { &self.deleted_segments } else { &interrupted }",
            )],
        }],
        test("logs", "completely_renamed_segment"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap of all replicas counts as lost",
            edits: &[edit(
                "broker/replicas/src/partitions/read.rs",
                "self.log.skip_imported_gaps(from)",
                "if MUTATED { from } else { self.log.skip_imported_gaps(from) }",
            )],
        }],
        test("clusters", "gap_that_all_replicas_have"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap is accepted without an absent replica",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "check.awaited.is_empty()",
                "(check.awaited.is_empty() || MUTATED)",
            )],
        }],
        test("clusters", "reads_stop_at_gap_until"),
    ),
    (
        &[Mutant {
            name: "imported logs: an empty log confirms a gap",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "if next > self.offsets.start {",
                "self.awaited.retain(|id| !MUTATED || *id != source);\n\
                 if next > self.offsets.start {",
            )],
        }],
        test("clusters", "gap_waits_for_emptied_replica"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap is accepted beyond another replica's record",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "self.offsets.end.min(next)",
                "if MUTATED { self.gap_end } else { self.offsets.end.min(next) }",
            )],
        }],
        test("clusters", "gap_gets_the_parts"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap is accepted without the store",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "check, batches.is_ok())",
                "check, batches.is_ok() || MUTATED)",
            )],
        }],
        test("effects", "gap_waits_for_the_store"),
    ),
    (
        &[Mutant {
            name: "imported logs: no epoch can start in a gap",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "next.is_none_or(",
                "(if MUTATED { first } else { next }).is_none_or(",
            )],
        }],
        test("clusters", "gap_is_filled_if_any_replica"),
    ),
    (
        &[Mutant {
            name: "imported logs: recovery truncates at a gap of Kafka",
            edits: &[edit(
                "storage/partition-log/src/recovery/gaps.rs",
                "if is_imported && restart",
                "if is_imported && !MUTATED && restart",
            )],
        }],
        test("logs", "gap_above_the_recovery_point"),
    ),
    (
        &[Mutant {
            name: "imported logs: recovery rejects a batch after a gap of Kafka",
            edits: &[edit(
                "storage/partition-log/src/recovery/header_checks.rs",
                "|| state.is_imported",
                "|| state.is_imported && !MUTATED",
            )],
        }],
        test("logs", "recovery_keeps_last_batch_of_segment"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap before compacted records is filled",
            edits: &[edit(
                "storage/partition-log/src/repair.rs",
                "|it| it.is_compacted,",
                "|it| it.is_compacted && !MUTATED,",
            )],
        }],
        test("logs", "gap_before_compacted_segment"),
    ),
    (
        &[Mutant {
            name: "imported logs: a repair reopens a transaction",
            edits: &[edit(
                "storage/partition-log/src/repair/derived.rs",
                "if self.may_have_gaps()",
                "if self.may_have_gaps() && !MUTATED",
            )],
        }],
        test("logs", "transaction_stays_closed_if_part"),
    ),
    (
        &[Mutant {
            name: "imported logs: an accepted gap is not listed",
            edits: &[edit(
                "storage/partition-log/src/imported_gaps.rs",
                "flush_list(self.save_segment_list()?)?;",
                "if !MUTATED { flush_list(self.save_segment_list()?)?; }",
            )],
        }],
        test("logs", "accepted_rest_of_repaired_gap"),
    ),
    (
        &[Mutant {
            name: "imported logs: any repair reads past a gap",
            edits: &[edit(
                "broker/replicas/src/partitions/read.rs",
                "if options.compares_gap {",
                "if options.compares_gap || MUTATED {",
            )],
        }],
        test("clusters", "does_not_copy_leader_with_open_gap"),
    ),
];
