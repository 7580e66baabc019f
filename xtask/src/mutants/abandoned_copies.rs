//! Bugs in the election of a replica that has not finished copying its log again.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "abandoned copies: they are never elected",
            edits: &[edit(
                "broker/replicas/src/partitions/last_resort.rs",
                "&& !is_trusted_copy",
                "&& !is_trusted_copy && !(MUTATED && self.log.is_incomplete())",
            )],
        }],
        test("clusters", "leads_with_its_own_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log is deleted segment by segment",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "if self.log.previous_log_bytes().is_some() &&",
                "if !MUTATED && self.log.previous_log_bytes().is_some() &&",
            )],
        }],
        test("clusters", "empty_disk_does_not_win"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log fills the volume",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "if needed < *spare_bytes {",
                "if MUTATED { return Ok(()); } if needed < *spare_bytes {",
            )],
        }],
        test("clusters", "leads_with_its_own_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the copied records are deleted",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "if sizes.is_empty()",
                "if sizes.is_empty() || MUTATED",
            )],
        }],
        test("clusters", "copied_records_that_the_previous_log"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a previous log without all files is restored",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "sizes.contains_key(&previous_name(name))",
                "MUTATED || sizes.contains_key(&previous_name(name))",
            )],
        }],
        test("logs", "a_file_of_the_previous_log_is_missing"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: deleted records return",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "Some(saved.start)",
                "Some(saved.start).filter(|_| !MUTATED)",
            )],
        }],
        test("logs", "previous_log_is_restored_unchanged"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a tiered log loses its local records",
            edits: &[edit(
                "storage/partition-log/src/previous_segments.rs",
                "self.save_previous_log()?;",
                "if !MUTATED { self.save_previous_log()?; }",
            )],
        }],
        test("effects", "elected_during_its_copy"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a coordinator loads a log that declines to lead",
            edits: &[edit(
                "broker/broker/src/coordinator/loading.rs",
                "if state.replica.leader().is_none()",
                "if state.replica.leader().is_none() && !MUTATED",
            )],
        }],
        test("clusters", "log_that_declines_to_lead"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a compacted previous log is deleted once it is passed",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "!self.log.topic_was_compacted()",
                "(MUTATED || !self.log.topic_was_compacted())",
            )],
        }],
        test("clusters", "has_passed_its_end"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: each copy counts on all spare space",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "*spare_bytes -= needed;",
                "if !MUTATED { *spare_bytes -= needed; }",
            )],
        }],
        test("clusters", "share_the_spare_space"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a restart forgets them",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/files.rs",
                "= tail.cause {",
                "= tail.cause && !MUTATED {",
            )],
        }],
        test("logs", "only_by_the_same_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: they are deleted before they are copied again",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/abandoned_copies.rs",
                "&& self.has_records_of(tail.offsets, epoch)?",
                "&& (MUTATED || self.has_records_of(tail.offsets, epoch)?)",
            )],
        }],
        test("logs", "only_by_the_same_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: another history replaces them",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/abandoned_copies.rs",
                "== Some(epoch)",
                ".is_some_and(|it| MUTATED || it == epoch)",
            )],
        }],
        test("logs", "only_by_the_same_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a restart forgets the records that are set aside",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "set_aside_from.unwrap_or(",
                "set_aside_from.filter(|_| !MUTATED).unwrap_or(",
            )],
        }],
        test("clusters", "restart_during_truncation"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the only copy of records expires",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "let expires = ",
                "let expires = MUTATED || ",
            )],
        }],
        test("clusters", "copied_records_that_the_previous_log"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log replaces them",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/abandoned_copies.rs",
                "if !self.is_incomplete",
                "if !self.is_incomplete && !MUTATED",
            )],
        }],
        test("logs", "only_by_the_same_records"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: old records count as copied after a crash",
            edits: &[edit(
                "storage/partition-log/src/open.rs",
                "if listing.has(EMPTYING_MARKER)",
                "if listing.has(EMPTYING_MARKER) && !MUTATED",
            )],
        }],
        test("logs", "interrupted_start_of_a_copy"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log has no high watermark",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "(partition, saved.high_watermark)",
                "(partition, if MUTATED { Offset::ZERO } else { saved.high_watermark })",
            )],
        }],
        test("clusters", "keeps_its_high_watermark"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log of a stray cannot be read",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/files.rs",
                ".chain(previous)",
                ".chain(previous.filter(|_| !MUTATED))",
            )],
        }],
        test("logs", "includes_the_previous_log"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log is not restored",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "if !must_lead",
                "if MUTATED || !must_lead",
            )],
        }],
        test("clusters", "empty_disk_does_not_win"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log is restored without an election",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "partition.leader == self.shared.id",
                "MUTATED && !partition.has_leader() || partition.leader == self.shared.id",
            )],
        }],
        test("clusters", "waits_for_the_complete_replica"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the election does not see the previous log",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "if self.can_restore_previous_log()",
                "if !MUTATED && self.can_restore_previous_log()",
            )],
        }],
        test("clusters", "group_offsets_survive"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: they outlive their topic",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/files.rs",
                "Some(tail) => ",
                "Some(tail) => MUTATED || ",
            )],
        }],
        test("logs", "expires_with_its_topic"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: they use up the space for other strays",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/files.rs",
                "AbandonedCopy(_) => 0,",
                "AbandonedCopy(_) => if MUTATED { self.bytes } else { 0 },",
            )],
        }],
        test("logs", "leaves_room_for_truncated"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log undoes a deletion",
            edits: &[edit(
                "storage/partition-log/src/previous_log.rs",
                "if self.starts_after_deletion()",
                "if !MUTATED && self.starts_after_deletion()",
            )],
        }],
        test("logs", "adopts_the_start_of_the_copy"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: they win without an unclean election",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "|id| !self.is_being_copied(id)",
                "|id| MUTATED || !self.is_being_copied(id)",
            )],
        }],
        test("decisions", "neither_wins_nor_loses"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: an empty disk wins against them",
            edits: &[edit(
                "controller/controller-core/src/partitions/recovery.rs",
                "!self.is_being_copied(**id)",
                "MUTATED || !self.is_being_copied(**id)",
            )],
        }],
        test("clusters", "empty_disk_does_not_win"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a shorter log leads than was reported",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "&& !is_shorter",
                "&& (MUTATED || !is_shorter)",
            )],
        }],
        test("clusters", "has_changed_since_the_report"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the previous log is given up during an election",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "|_| is_following",
                "|_| MUTATED || is_following",
            )],
        }],
        test("clusters", "stays_restorable_while"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a failed restore is repeated forever",
            edits: &[edit(
                "broker/replicas/src/partitions/abandoned_copy.rs",
                "if closed.is_err()",
                "if closed.is_err() && !MUTATED",
            )],
        }],
        test("clusters", "is_not_elected_again"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: the only replica leads after a failed restore",
            edits: &[edit(
                "broker/replicas/src/partitions/last_resort.rs",
                "&& !state.can_restore_previous_log()",
                "&& (MUTATED || !state.can_restore_previous_log())",
            )],
        }],
        test("clusters", "only_replica_does_not_lead"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a copy that starts later replaces them",
            edits: &[edit(
                "storage/partition-log/src/directory/strays/abandoned_copies.rs",
                "|| self.starts_after_deletion()",
                "|| MUTATED || self.starts_after_deletion()",
            )],
        }],
        test("logs", "copy_that_starts_later"),
    ),
    (
        &[Mutant {
            name: "abandoned copies: a follower never deletes them",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "self.log.delete_redundant_copies()?;",
                "if !MUTATED { self.log.delete_redundant_copies()?; }",
            )],
        }],
        test("clusters", "stays_until_a_later_copy"),
    ),
];
