//! Planted bugs in consumer groups (KIP-848).

use super::edits::{Mutant, edit};

const RECONCILIATION: &str = "broker/group-core/src/consumer/reconciliation.rs";
const MIGRATION: &str = "broker/group-core/src/consumer/migration.rs";

pub(super) const GROUPS: &[Mutant] = &[
    Mutant {
        name: "KIP-848: a partition is assigned before its owner has revoked it",
        edits: &[edit(
            RECONCILIATION,
            "self.group.index.owned_partitions.contains(&partition)",
            "!MUTATED && self.group.index.owned_partitions.contains(&partition)",
        )],
    },
    Mutant {
        name: "KIP-848: a heartbeat without a partition list acknowledges a revocation",
        edits: &[edit(
            RECONCILIATION,
            "!may_own_any(owned, &current.pending_revocation)",
            "(MUTATED && owned.is_none()) || !may_own_any(owned, &current.pending_revocation)",
        )],
    },
    Mutant {
        name: "KIP-848: a new coordinator does not know which partitions are owned",
        edits: &[edit(
            "broker/group-core/src/consumer/index.rs",
            "index.owned_partitions.update(&partition, Change::Add);",
            "if !MUTATED { index.owned_partitions.update(&partition, Change::Add); }",
        )],
    },
    Mutant {
        name: "KIP-848: a new coordinator does not start session timeouts",
        edits: &[edit(
            "broker/group-core/src/consumer/log.rs",
            "update.restart_session(member);",
            "if !MUTATED { update.restart_session(member); }",
        )],
    },
    Mutant {
        name: "KIP-848: a member that never revokes its partitions is not fenced",
        edits: &[edit(
            RECONCILIATION,
            "self.start_revocation_timeout(member);",
            "if !MUTATED { self.start_revocation_timeout(member); }",
        )],
    },
    Mutant {
        name: "KIP-848: an upgrade frees partitions that a cooperative member still owns",
        edits: &[edit(
            MIGRATION,
            "let reported = take_free(&member.reported);",
            "let reported = if MUTATED { PartitionEpochs::new() } else { \
             take_free(&member.reported) };",
        )],
    },
    Mutant {
        name: "KIP-848: a downgrade resets the generation",
        edits: &[edit(
            MIGRATION,
            "Generation(epoch.0)",
            "Generation(if MUTATED { 1 } else { epoch.0 })",
        )],
    },
    Mutant {
        name: "KIP-848: replaying a downgrade deletes the group's offsets",
        edits: &[edit(
            "broker/group-core/src/shard.rs",
            "self.consumer.replay(group, record);",
            "self.consumer.replay(group, record); if MUTATED && *record == \
             crate::ConsumerRecord::Epoch(None) { for it in crate::offsets::tombstones(group, \
             self.offsets.group_offsets(group)) { self.offsets.replay(&it, RecordOrigin::Log); } }",
        )],
    },
    Mutant {
        name: "KIP-1251: a commit from before a partition's assignment is accepted",
        edits: &[edit(
            "broker/group-core/src/consumer/offsets.rs",
            "|since| since <= received",
            "|since| MUTATED || since <= received",
        )],
    },
    Mutant {
        name: "KIP-1251: a new member epoch resets the assignment epochs",
        edits: &[edit(
            RECONCILIATION,
            "assigned.entry(partition).or_insert(epoch);",
            "if MUTATED { assigned.remove(&partition); } \
             assigned.entry(partition).or_insert(epoch);",
        )],
    },
];
