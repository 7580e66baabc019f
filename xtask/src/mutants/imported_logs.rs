//! Bugs that hide the segments that were removed before this release first opened a log.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "imported logs: a gap is not noticed",
            edits: &[edit(
                "storage/partition-log/src/segment_gaps.rs",
                "(!self.files.is_metadata_log())",
                "(!self.files.is_metadata_log() && !MUTATED)",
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
                "self.log.end_of_imported_gap(request.offset)",
                "self.log.end_of_imported_gap(request.offset).filter(|_| !MUTATED)",
            )],
        }],
        test("clusters", "gap_that_all_replicas_have"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap is accepted without an absent replica",
            edits: &[edit(
                "broker/replicas/src/disks/repair/gap_decision.rs",
                "replicas.all(is_missing_in)",
                "(replicas.all(is_missing_in) || MUTATED)",
            )],
        }],
        test("clusters", "reads_stop_at_gap_until"),
    ),
    (
        &[Mutant {
            name: "imported logs: an empty log confirms a gap",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "let continues = next > check.gap.offsets.start;",
                "if MUTATED && next <= check.gap.offsets.start {\n\
                 check.note_missing(Source::Replica(source), Offset::MAX, Transactions::Unknown);\n\
                 }\n\
                 let continues = next > check.gap.offsets.start;",
            )],
        }],
        test("clusters", "gap_waits_for_emptied_replica"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap is accepted beyond another replica's record",
            edits: &[edit(
                "broker/replicas/src/disks/repair/gap_decision.rs",
                "end.unwrap_or(",
                "end.filter(|_| !MUTATED).unwrap_or(",
            )],
        }],
        test("clusters", "gap_gets_the_parts"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap is accepted without the store",
            edits: &[edit(
                "broker/replicas/src/disks/repair/gap_decision.rs",
                "is_missing_in(Source::Store)",
                "(is_missing_in(Source::Store) || MUTATED)",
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
            name: "imported logs: a lost marker is not replaced",
            edits: &[edit(
                "storage/partition-log/src/imported_gaps.rs",
                "|_| !gap.is_compacted",
                "|_| !gap.is_compacted && !MUTATED",
            )],
        }],
        test("clusters", "transaction_that_ended_in_gap_is"),
    ),
    (
        &[Mutant {
            name: "imported logs: an accepted gap is not listed",
            edits: &[edit(
                "storage/partition-log/src/imported_gaps.rs",
                "flush_list(self.rewrite_segment_list()?)?;",
                "if !MUTATED { flush_list(self.rewrite_segment_list()?)?; }",
            )],
        }],
        test("logs", "accepted_rest_of_repaired_gap"),
    ),
    (
        &[Mutant {
            name: "imported logs: a new marker commits an aborted transaction",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "it.first_offset < gap.start.0",
                "it.first_offset < gap.start.0 && !MUTATED",
            )],
        }],
        test("clusters", "transaction_that_is_aborted_after_gap"),
    ),
    (
        &[Mutant {
            name: "imported logs: an accepted loss ignores an assigned replica",
            edits: &[edit(
                "broker/replicas/src/disks/repair/gap_decision.rs",
                "is_loss_accepted && self.absent.is_empty()",
                "is_loss_accepted && (self.absent.is_empty() || MUTATED)",
            )],
        }],
        test("clusters", "accepted_loss_waits_until"),
    ),
    (
        &[Mutant {
            name: "imported logs: a new marker displaces a segment that is put back",
            edits: &[edit(
                "storage/partition-log/src/lost_markers.rs",
                "kept.bytes < size",
                "kept.bytes < size && !MUTATED",
            )],
        }],
        test("logs", "supersede_the_new_markers"),
    ),
    (
        &[Mutant {
            name: "imported logs: a skipped gap is never searched for",
            edits: &[edit(
                "broker/replicas/src/partitions/assignments.rs",
                "if has_skipped_gaps {",
                "if has_skipped_gaps && !MUTATED {",
            )],
        }],
        test("clusters", "segment_that_returns_on_one_replica"),
    ),
    (
        &[Mutant {
            name: "imported logs: a copied gap is not listed",
            edits: &[edit(
                "broker/replicas/src/partitions/follow.rs",
                "|_| self.follows_skipped_gap",
                "|_| self.follows_skipped_gap && !MUTATED",
            )],
        }],
        test("clusters", "replica_that_has_copied_a_gap"),
    ),
    (
        &[Mutant {
            name: "imported logs: a removal ignores the leader's gaps",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "if self.is_larger(&log, leader, result)",
                "if !MUTATED && self.is_larger(&log, leader, result)",
            )],
        }],
        test("clusters", "removed_log_is_kept_if_the_leader_skips"),
    ),
    (
        &[Mutant {
            name: "imported logs: another replica's new marker fills a gap",
            edits: &[edit(
                "broker/replicas/src/disks/repair/imported_gaps.rs",
                "|it| is_replacement_marker(it)",
                "|it| is_replacement_marker(it) && !MUTATED",
            )],
        }],
        test("clusters", "new_marker_of_another_replica"),
    ),
    (
        &[Mutant {
            name: "imported logs: a truncation keeps the segment after a gap",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "location.map_or(last, ",
                "location.map_or(if MUTATED { 0 } else { last }, ",
            )],
        }],
        test("logs", "truncation_into_a_gap"),
    ),
    (
        &[Mutant {
            name: "imported logs: an uploaded gap replaces returned records",
            edits: &[edit(
                "broker/replicas/src/tiering/copies.rs",
                "local <= remote",
                "local <= remote || MUTATED",
            )],
        }],
        test("effects", "segment_that_returns_after_the_upload"),
    ),
    (
        &[Mutant {
            name: "imported logs: a gap of compaction counts as skipped",
            edits: &[edit(
                "broker/replicas/src/fetcher/response.rs",
                "data.follows_skipped_gap",
                "data.follows_skipped_gap || MUTATED",
            )],
        }],
        test("clusters", "gaps_of_former_compaction_are"),
    ),
    (
        &[Mutant {
            name: "imported logs: a reopened gap waits for its source",
            edits: &[edit(
                "storage/partition-log/src/skipped_gaps.rs",
                "false, &[])",
                "false, if MUTATED { &[types::BrokerId(3)] } else { &[] })",
            )],
        }],
        test("clusters", "gap_is_skipped_again_if"),
    ),
    (
        &[Mutant {
            name: "imported logs: only a compacted topic can have missed deletions",
            edits: &[edit(
                "broker/replicas/src/partitions/completeness.rs",
                "&& self.is_stale(now)?",
                "&& (!MUTATED || self.log.config().compacted) && self.is_stale(now)?",
            )],
        }],
        test("clusters", "removed_and_added_back_while_offline"),
    ),
    (
        &[Mutant {
            name: "imported logs: a copy does not learn of former compaction",
            edits: &[edit(
                "broker/replicas/src/partitions/completeness.rs",
                "if fetched.was_compacted",
                "if !MUTATED && fetched.was_compacted",
            )],
        }],
        test("clusters", "copies_of_formerly_compacted_log"),
    ),
    (
        &[Mutant {
            name: "imported logs: a removal ignores the remote segments",
            edits: &[edit(
                "broker/replicas/src/tiering/gaps.rs",
                "if !self.shared.config.tiering.enabled ||",
                "if MUTATED || !self.shared.config.tiering.enabled ||",
            )],
        }],
        test("effects", "removed_log_is_kept_if_the_store"),
    ),
    (
        &[Mutant {
            name: "imported logs: any gap shows missed deletions",
            edits: &[edit(
                "broker/replicas/src/partitions/completeness.rs",
                "|| fetched.was_compacted",
                "|| fetched.was_compacted || MUTATED",
            )],
        }],
        test("clusters", "old_replica_keeps_its_part"),
    ),
    (
        &[Mutant {
            name: "imported logs: deleted remote records win an election",
            edits: &[edit(
                "broker/replicas/src/tiering/recovery.rs",
                "end > log_start &&",
                "(end > log_start || MUTATED) &&",
            )],
        }],
        test("effects", "are_ignored_below_the_log_start"),
    ),
    (
        &[Mutant {
            name: "imported logs: a second upload replaces the records of a gap",
            edits: &[edit(
                "broker/replicas/src/tiering/local_retention.rs",
                "if may_replace {",
                "if may_replace || MUTATED {",
            )],
        }],
        test("effects", "larger_segment_does_not_replace"),
    ),
    (
        &[Mutant {
            name: "imported logs: replicas are not compared",
            edits: &[edit(
                "broker/replicas/src/partitions/assignments.rs",
                "if needs_comparison {",
                "if needs_comparison && !MUTATED {",
            )],
        }],
        test("clusters", "difference_between_imported_replicas"),
    ),
    (
        &[Mutant {
            name: "imported logs: a response without sizes releases a kept log",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/sizes.rs",
                "&& !is_complete",
                "&& !is_complete && !MUTATED",
            )],
        }],
        test("logs", "removed_log_has_the_same_sizes"),
    ),
    (
        &[Mutant {
            name: "imported logs: a removal compares only whole logs",
            edits: &[edit(
                "broker/broker/src/records/offset_for_leader_epoch.rs",
                "if is_removal { LOCAL_SIZES_MAX }",
                "if is_removal && !MUTATED { LOCAL_SIZES_MAX }",
            )],
        }],
        test("clusters", "smaller_log_is_kept_if"),
    ),
    (
        &[Mutant {
            name: "imported logs: a restart cancels a comparison",
            edits: &[edit(
                "storage/partition-log/src/leader_comparison.rs",
                "Some(differences);",
                "Some(differences).filter(|it| !MUTATED || !it.is_empty());",
            )],
        }],
        test("logs", "pending_comparison_survives"),
    ),
    (
        &[Mutant {
            name: "imported logs: a removal ignores a later start of the leader",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "|it| it.0 < leader.log_start_offset",
                "|it| it.0 < leader.log_start_offset && !MUTATED",
            )],
        }],
        test("clusters", "compacted_follower_reports_and_keeps"),
    ),
    (
        &[Mutant {
            name: "imported logs: a smaller log is deleted",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "|| is_smaller;",
                "|| is_smaller && !MUTATED;",
            )],
        }],
        test("clusters", "both_gaps_are_in_one_segment"),
    ),
    (
        &[Mutant {
            name: "imported logs: a restart deletes the records before the start of the leader",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "if self.ignored_log_start().is_some()",
                "if self.ignored_log_start().is_some() && !MUTATED",
            )],
        }],
        test("clusters", "compacted_follower_reports_and_keeps"),
    ),
    (
        &[Mutant {
            name: "imported logs: a removal waits for the next maintenance",
            edits: &[edit(
                "broker/replicas/src/tiering/inventory.rs",
                "if is_new {",
                "if is_new && !MUTATED {",
            )],
        }],
        test("effects", "confirmation_of_removal_does_not"),
    ),
    (
        &[Mutant {
            name: "imported logs: one equal leader ends the comparisons",
            edits: &[edit(
                "storage/partition-log/src/leader_comparison.rs",
                "self.set_differences(Some(differences))",
                "self.set_differences(Some(differences)\n\
                 .filter(|_| !MUTATED || difference.is_some()))",
            )],
        }],
        test("clusters", "gap_of_its_first_leader"),
    ),
    (
        &[Mutant {
            name: "imported logs: the copy of a gap is not compared",
            edits: &[edit(
                "broker/replicas/src/partitions/completeness.rs",
                "else if !self.log.topic_was_compacted()",
                "else if !MUTATED && !self.log.topic_was_compacted()",
            )],
        }],
        test("clusters", "gap_of_its_first_leader"),
    ),
    (
        &[Mutant {
            name: "imported logs: a leader without sizes confirms a removal",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "!self.is_inconclusive(&log, result)",
                "(MUTATED || !self.is_inconclusive(&log, result))",
            )],
        }],
        test("clusters", "until_a_leader_returns_sizes"),
    ),
];
