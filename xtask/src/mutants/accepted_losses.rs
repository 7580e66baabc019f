//! Bugs in skipping a corrupt range whose loss the operator has accepted.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "accepted losses: a coordinator never loads",
            edits: &[edit(
                "broker/replicas/src/disks/repair/accepted_loss.rs",
                "(true, can_skip)",
                "(true, can_skip && !MUTATED)",
            )],
        }],
        test("clusters", "coordinator_loads_after_an_accepted"),
    ),
    (
        &[Mutant {
            name: "accepted losses: they apply to every topic",
            edits: &[edit(
                "broker/replicas/src/disks/repair/accepted_loss.rs",
                "(self.log.config().compacted",
                "(MUTATED || self.log.config().compacted",
            )],
        }],
        test("clusters", "topic_that_allows_deletion"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a replica that is down is not awaited",
            edits: &[edit(
                "broker/replicas/src/disks/repair/accepted_loss.rs",
                "remaining: others",
                "remaining: others.filter(|_| !MUTATED)",
            )],
        }],
        test("clusters", "no_effect_while_a_replica_is_down"),
    ),
    (
        &[Mutant {
            name: "accepted losses: they last until the replica is back",
            edits: &[edit(
                "broker/replicas/src/disks/repair/accepted_loss.rs",
                "repair.accepts_corruption = false",
                "repair.accepts_corruption = MUTATED",
            )],
        }],
        test("clusters", "no_effect_while_a_replica_is_down"),
    ),
    (
        &[Mutant {
            name: "accepted losses: an intact replica is not awaited",
            edits: &[edit(
                "broker/replicas/src/disks/repair/accepted_loss.rs",
                "if can_take_over",
                "if can_take_over && !MUTATED",
            )],
        }],
        test("clusters", "intact_replica_that_is_catching_up"),
    ),
    (
        &[Mutant {
            name: "accepted losses: the previous log is deleted",
            edits: &[edit(
                "broker/replicas/src/partitions/placeholders.rs",
                "if self.log.has_previous_records() &&",
                "if !MUTATED && self.log.has_previous_records() &&",
            )],
        }],
        test("clusters", "returns_after_the_loss_is_set"),
    ),
    (
        &[Mutant {
            name: "accepted losses: every previous log is set aside",
            edits: &[edit(
                "storage/partition-log/src/previous_segments.rs",
                "it.header().base_offset < offsets.end",
                "(MUTATED || it.header().base_offset < offsets.end)",
            )],
        }],
        test("clusters", "lacks_the_same_range"),
    ),
    (
        &[Mutant {
            name: "accepted losses: an abandoned copy is deleted",
            edits: &[edit(
                "broker/replicas/src/partitions/placeholders.rs",
                "self.log.keep_abandoned_copies(&lost)?;",
                "if !MUTATED { self.log.keep_abandoned_copies(&lost)?; }",
            )],
        }],
        test("clusters", "copy_that_skips_its_records"),
    ),
    (
        &[Mutant {
            name: "accepted losses: an older segment replaces an intact log",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "|| fetched.has_older_segment",
                "|| !MUTATED && fetched.has_older_segment",
            )],
        }],
        test("clusters", "copy_is_from_an_older_segment"),
    ),
    (
        &[Mutant {
            name: "accepted losses: compaction removes the placeholders",
            edits: &[edit(
                "storage/partition-log/src/compaction/filter.rs",
                "_ if skipped_offsets(",
                "_ if !MUTATED && skipped_offsets(",
            )],
        }],
        test("logs", "survive_compaction"),
    ),
    (
        &[Mutant {
            name: "accepted losses: later ranges keep their positions",
            edits: &[edit(
                "storage/partition-log/src/placeholders/swap.rs",
                "else if other.offsets",
                "else if !MUTATED && other.offsets",
            )],
        }],
        test("logs", "remaining_records_readable"),
    ),
    (
        &[Mutant {
            name: "accepted losses: the corrupt bytes are deleted",
            edits: &[edit(
                "storage/partition-log/src/placeholders.rs",
                "(!range.bytes.is_empty())",
                "(!MUTATED && !range.bytes.is_empty())",
            )],
        }],
        test("logs", "before_they_are_replaced"),
    ),
    (
        &[Mutant {
            name: "accepted losses: an aborted transaction is committed",
            edits: &[edit(
                "storage/partition-log/src/placeholders/markers.rs",
                "committed: outcomes",
                "committed: MUTATED || outcomes",
            )],
        }],
        test("logs", "replaced_with_its_outcome"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a follower keeps some of the records",
            edits: &[edit(
                "broker/replicas/src/partitions/placeholders.rs",
                "if differs",
                "if !MUTATED && differs",
            )],
        }],
        test("clusters", "ends_inside_the_range"),
    ),
    (
        &[Mutant {
            name: "accepted losses: another damaged replica is awaited",
            edits: &[edit(
                "broker/replicas/src/disks/repair/accepted_loss.rs",
                "!lacks_records &&",
                "(MUTATED || !lacks_records) &&",
            )],
        }],
        test("clusters", "lack_different_ranges"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a removed log is deleted",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "|| may_be_skipped",
                "|| may_be_skipped && !MUTATED",
            )],
        }],
        test("clusters", "kept_after_an_accepted_loss"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a log that returns keeps the records",
            edits: &[edit(
                "broker/replicas/src/partitions/placeholders.rs",
                "= !self.log.confirm_placeholders(",
                "= !MUTATED && !self.log.confirm_placeholders(",
            )],
        }],
        test("clusters", "returns_after_the_loss_is_set"),
    ),
    (
        &[Mutant {
            name: "accepted losses: placeholders outlast an intact leader",
            edits: &[edit(
                "broker/replicas/src/partitions/placeholders.rs",
                "|| self.log.placeholders()",
                "|| !MUTATED && self.log.placeholders()",
            )],
        }],
        test("clusters", "elected_after_the_loss"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a restart forgets the placeholders",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "if listing.has(PLACEHOLDERS_FILE)",
                "if !MUTATED && listing.has(PLACEHOLDERS_FILE)",
            )],
        }],
        test("logs", "survive_compaction"),
    ),
    (
        &[Mutant {
            name: "accepted losses: an outdated rewrite replaces the segment",
            edits: &[edit(
                "storage/partition-log/src/placeholders.rs",
                "|_| is_current",
                "|_| (MUTATED || is_current)",
            )],
        }],
        test("logs", "discarded_after_a_truncation"),
    ),
    (
        &[Mutant {
            name: "accepted losses: another producer gets the marker",
            edits: &[edit(
                "storage/partition-log/src/placeholders/markers.rs",
                "if self.has_ended_in(",
                "if MUTATED || self.has_ended_in(",
            )],
        }],
        test("logs", "replaced_with_its_outcome"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a readable marker is ignored",
            edits: &[edit(
                "storage/partition-log/src/placeholders/markers.rs",
                "if batch.header().is_control()",
                "if !MUTATED && batch.header().is_control()",
            )],
        }],
        test("logs", "replaced_with_its_outcome"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a later epoch joins the transaction",
            edits: &[edit(
                "storage/partition-log/src/placeholders/markers.rs",
                "> last_epoch",
                "> last_epoch && !MUTATED",
            )],
        }],
        test("logs", "later_epoch_shows_it"),
    ),
    (
        &[Mutant {
            name: "accepted losses: the previous log of another branch is deleted",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "from < Offset::MAX",
                "!MUTATED && from < Offset::MAX",
            )],
        }],
        test("clusters", "aside_within_the_limit"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a coordinator trusts its earlier state",
            edits: &[edit(
                "broker/broker/src/coordinator/loading.rs",
                "if header.lost_offsets()",
                "if !MUTATED && header.lost_offsets()",
            )],
        }],
        test("clusters", "last_record_is_skipped"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a recovery discards the aborts",
            edits: &[edit(
                "storage/partition-log/src/recovery.rs",
                "if segment.has_transaction_index()",
                "if !MUTATED && segment.has_transaction_index()",
            )],
        }],
        test("logs", "later_epoch_shows_it"),
    ),
    (
        &[Mutant {
            name: "accepted losses: the index of a missing segment is discarded",
            edits: &[edit(
                "storage/partition-log/src/placeholders/former_aborts.rs",
                "if self.config.compacted",
                "if !MUTATED && self.config.compacted",
            )],
        }],
        test("logs", "only_the_index_of_its_segment"),
    ),
    (
        &[Mutant {
            name: "accepted losses: markers are not compared",
            edits: &[edit(
                "storage/partition-log/src/placeholders/markers.rs",
                "== COORDINATOR_EPOCH",
                "== COORDINATOR_EPOCH && !MUTATED",
            )],
        }],
        test("logs", "replaced_with_its_outcome"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a segment that is put back is replaced",
            edits: &[edit(
                "storage/partition-log/src/placeholders/swap.rs",
                "if (len_min",
                "if MUTATED || (len_min",
            )],
        }],
        test("logs", "put_back_is_not_replaced"),
    ),
    (
        &[Mutant {
            name: "accepted losses: the copy fills the volume",
            edits: &[edit(
                "storage/partition-log/src/placeholders.rs",
                "if needed >",
                "if !MUTATED && needed >",
            )],
        }],
        test("logs", "before_it_fills_the_volume"),
    ),
    (
        &[Mutant {
            name: "accepted losses: the first range blocks the others",
            edits: &[edit(
                "broker/replicas/src/disks/repair/accepted_loss.rs",
                "if !self.check_next_range(cx, &hosted",
                "if MUTATED || !self.check_next_range(cx, &hosted",
            )],
        }],
        test("clusters", "ends_between_two_ranges"),
    ),
    (
        &[Mutant {
            name: "accepted losses: an earlier range commits an aborted transaction",
            edits: &[edit(
                "storage/partition-log/src/placeholders/markers.rs",
                ".any(aborts_in_later_range)",
                ".any(aborts_in_later_range) && !MUTATED",
            )],
        }],
        test("logs", "ranges_or_their_order"),
    ),
    (
        &[Mutant {
            name: "accepted losses: another range erases an abort",
            edits: &[edit(
                "storage/partition-log/src/transaction_index.rs",
                "if !self.corrupt_ranges.is_empty()",
                "if !MUTATED && !self.corrupt_ranges.is_empty()",
            )],
        }],
        test("logs", "ranges_or_their_order"),
    ),
    (
        &[Mutant {
            name: "accepted losses: a follower deletes a segment that is put back",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "|| has_bytes()",
                "|| !MUTATED && has_bytes()",
            )],
        }],
        test("logs", "kept_during_a_copy"),
    ),
    (
        &[Mutant {
            name: "accepted losses: the log of a broker that was down expires",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "|_| disposal !=",
                "|_| MUTATED || disposal !=",
            )],
        }],
        test("clusters", "its_broker_returns_after"),
    ),
];
