//! Bugs in how the replicas of a compact-only topic treat their leader's log start offset.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "start offsets: a follower ignores a purge",
            edits: &[edit(
                "storage/partition-log/src/compaction/purge.rs",
                "is_purge ||",
                "!MUTATED && is_purge ||",
            )],
        }],
        test("clusters", "follower_that_has_missed_a_purge"),
    ),
    (
        &[Mutant {
            name: "start offsets: any deletion counts as a purge",
            edits: &[edit(
                "broker/replicas/src/runtime/agreed_retention.rs",
                "!has_broker_policy(self.image)",
                "!has_broker_policy(self.image) || MUTATED",
            )],
        }],
        test("clusters", "policy_of_its_leader_is_corrected"),
    ),
    (
        &[Mutant {
            name: "start offsets: a later start is not reported",
            edits: &[edit(
                "broker/replicas/src/partitions/start_offsets.rs",
                "|| lacks_records",
                "|| lacks_records && !MUTATED",
            )],
        }],
        test("clusters", "lacks_the_oldest_records_is_named"),
    ),
    (
        &[Mutant {
            name: "start offsets: a purge is reported only after it",
            edits: &[edit(
                "broker/replicas/src/partitions/read.rs",
                "&& self.log.starts_after_purge()",
                "&& self.log.starts_after_purge() && (!MUTATED || self.log.config().compacted)",
            )],
        }],
        test("clusters", "late_metadata_follows_a_purge"),
    ),
    (
        &[Mutant {
            name: "start offsets: an error does not report a purge",
            edits: &[edit(
                "broker/broker/src/records/fetch/read.rs",
                "starts_after_purge && fetch",
                "starts_after_purge && !MUTATED && fetch",
            )],
        }],
        test("clusters", "follower_that_has_missed_a_purge"),
    ),
    (
        &[Mutant {
            name: "start offsets: a follower does not record a purge",
            edits: &[edit(
                "broker/replicas/src/partitions/start_offsets.rs",
                "match leader.is_purge &&",
                "match !MUTATED && leader.is_purge &&",
            )],
        }],
        test("clusters", "reported_by_a_leader_that_has_missed"),
    ),
    (
        &[Mutant {
            name: "start offsets: a new policy does not adopt the start",
            edits: &[edit(
                "broker/replicas/src/partitions/start_offsets.rs",
                "|_| is_allowed",
                "|_| is_allowed && !MUTATED",
            )],
        }],
        test("clusters", "ignored_start_is_adopted"),
    ),
    (
        &[Mutant {
            name: "start offsets: an earlier purge justifies any start",
            edits: &[edit(
                "broker/replicas/src/partitions/start_offsets.rs",
                "trusts_log_start(leader.is_purge)",
                "trusts_log_start(leader.is_purge) || MUTATED && self.log.was_start_advanced()",
            )],
        }],
        test("clusters", "earlier_purge_does_not_justify"),
    ),
    (
        &[Mutant {
            name: "start offsets: a log that was never cleaned adopts any start",
            edits: &[edit(
                "broker/replicas/src/partitions/start_offsets.rs",
                "trusts_log_start(leader.is_purge)",
                "trusts_log_start(leader.is_purge) || MUTATED && !self.log.was_cleaned()",
            )],
        }],
        test("clusters", "never_cleaned_keeps"),
    ),
    (
        &[Mutant {
            name: "start offsets: a new replica keeps deleted records",
            edits: &[edit(
                "broker/replicas/src/partitions/completeness.rs",
                "if was_empty",
                "if !MUTATED && was_empty",
            )],
        }],
        test("clusters", "adopts_a_start_inside"),
    ),
    (
        &[Mutant {
            name: "start offsets: a copy deletes the kept records",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                ".is_some_and(lacks_oldest_records)",
                ".is_some_and(lacks_oldest_records) && !MUTATED",
            )],
        }],
        test("clusters", "kept_records_are_set_aside"),
    ),
    (
        &[Mutant {
            name: "start offsets: a truncation deletes the kept records",
            edits: &[edit(
                "broker/replicas/src/partitions/divergence.rs",
                "return self.begin_copy(now, offset);",
                "if !MUTATED { return self.begin_copy(now, offset); }",
            )],
        }],
        test("clusters", "compacted_records_are_truncated"),
    ),
    (
        &[Mutant {
            name: "start offsets: a copy makes room before it has compared",
            edits: &[edit(
                "broker/replicas/src/partitions/log_copy.rs",
                "&& !self.copy.has_seen_leader_start",
                "&& !self.copy.has_seen_leader_start && !MUTATED",
            )],
        }],
        test("clusters", "kept_records_are_set_aside"),
    ),
    (
        &[Mutant {
            name: "start offsets: an earlier release is assumed to start at zero",
            edits: &[edit(
                "broker/replicas/src/partitions/removal/requests.rs",
                "and_modify(|it| it.log_start_offset = start.0)",
                "and_modify(|it| it.log_start_offset = if MUTATED { 0 } else { start.0 })",
            )],
        }],
        test("clusters", "removed_in_favor_of_an_earlier"),
    ),
    (
        &[Mutant {
            name: "start offsets: an earlier release is not asked for its start",
            edits: &[edit(
                "broker/replicas/src/partitions/removal/requests.rs",
                "|_| !request.topics.is_empty()",
                "|_| !request.topics.is_empty() && !MUTATED",
            )],
        }],
        test("clusters", "released_by_an_earlier_release"),
    ),
    (
        &[Mutant {
            name: "start offsets: a removal ignores a purge",
            edits: &[edit(
                "broker/replicas/src/partitions/removal.rs",
                "&& !leader.starts_after_purge",
                "&& (!leader.starts_after_purge || MUTATED)",
            )],
        }],
        test("clusters", "removed_log_that_has_missed"),
    ),
    (
        &[Mutant {
            name: "start offsets: dropped remote records are no purge",
            edits: &[edit(
                "storage/partition-log/src/truncation.rs",
                "is_delete_policy_shared || self",
                "is_delete_policy_shared || !MUTATED && self",
            )],
        }],
        test("effects", "counts_as_a_purge"),
    ),
];
