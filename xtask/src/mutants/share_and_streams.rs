//! Planted bugs in share groups (KIP-932) and streams groups (KIP-1071).

use super::edits::{Mutant, edit};

const PARTITION: &str = "broker/share-core/src/partition/mod.rs";
const STORE: &str = "broker/share-core/src/store.rs";
const DELIVERY: &str = "broker/broker/src/share/delivery/partitions.rs";
const RECONCILIATION: &str = "broker/group-core/src/streams/reconciliation.rs";

pub(super) const SHARE_AND_STREAMS: &[Mutant] = &[
    Mutant {
        name: "KIP-932: an acceptance is confirmed before it is stored",
        edits: &[edit(
            DELIVERY,
            ".filter(|_| !is_renewal)",
            ".filter(|_| !MUTATED && !is_renewal)",
        )],
    },
    Mutant {
        name: "KIP-932: an acceptance is confirmed although its write has failed",
        edits: &[edit(
            "broker/broker/src/share/delivery/response.rs",
            "self.awaited_writes.remove(&key).is_some()",
            "self.awaited_writes.remove(&key).is_some() && !MUTATED",
        )],
    },
    Mutant {
        name: "KIP-932: a leader loads only the start offset",
        edits: &[edit(
            PARTITION,
            "in merge_batches(batches, start) {",
            "in merge_batches(if MUTATED { Vec::new() } else { batches }, start) {",
        )],
    },
    Mutant {
        name: "KIP-932: a leader skips the records that were in flight at its predecessor",
        edits: &[edit(
            PARTITION,
            "window.set(window.end()..batch.first, Delivery::NEW);",
            "window.set(window.end()..batch.first, Delivery { state: if MUTATED { \
             DeliveryState::Archived } else { DeliveryState::Available }, ..Delivery::NEW });",
        )],
    },
    Mutant {
        name: "KIP-932: a record is archived when its lock expires",
        edits: &[edit(
            PARTITION,
            "(expiry(it) <= now).then(|| released(it, settings))",
            "(expiry(it) <= now).then(|| if MUTATED { undeliverable(it, settings) } else { \
             released(it, settings) })",
        )],
    },
    Mutant {
        name: "KIP-932: a stored release overrides a later acceptance",
        edits: &[edit(
            "broker/share-core/src/state.rs",
            "open.keys().next_back()",
            "(if MUTATED { open.keys().next() } else { open.keys().next_back() })",
        )],
    },
    Mutant {
        name: "KIP-932: a snapshot omits the update that it replaces",
        edits: &[edit(
            STORE,
            "snapshot.apply(leader_epoch, &update);",
            "if !MUTATED { snapshot.apply(leader_epoch, &update); }",
        )],
    },
    Mutant {
        name: "KIP-932: pruning also deletes the new snapshots",
        edits: &[edit(
            STORE,
            "Pruning::Writing(log_end, ",
            "Pruning::Writing(if MUTATED { log_end + self.entries.len() as i64 } \
             else { log_end }, ",
        )],
    },
    Mutant {
        name: "KIP-1071: a task is assigned while another member is revoking it",
        edits: &[edit(
            RECONCILIATION,
            ".chain(&other.revoking.active)",
            ".chain(other.revoking.active.iter().filter(|_| !MUTATED))",
        )],
    },
    Mutant {
        name: "KIP-1071: a heartbeat without task lists acknowledges a revocation",
        edits: &[edit(
            RECONCILIATION,
            "TaskState::Unrevoked if owns_any(",
            "TaskState::Unrevoked if !(MUTATED && owned.is_none()) && owns_any(",
        )],
    },
    Mutant {
        name: "KIP-1071: a member that never revokes its tasks is not fenced",
        edits: &[edit(
            "broker/group-core/src/streams/heartbeat.rs",
            "self.start_streams_revocation(id, group, member, now);",
            "if !MUTATED { self.start_streams_revocation(id, group, member, now); }",
        )],
    },
    Mutant {
        name: "KIP-1071: a commit from before a task's assignment is accepted",
        edits: &[edit(
            "broker/group-core/src/streams/offsets.rs",
            "|it| *it <= received",
            "|it| MUTATED || *it <= received",
        )],
    },
];
