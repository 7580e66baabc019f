//! Bugs in transactions, which histories have since edition 12.

use super::table::{Mutant, edit};

const OFFSETS: &str = "broker/group-core/src/offsets/transactions.rs";
const GROUPS: &str = "broker/group-core/src/groups.rs";
const COORDINATOR: &str = "broker/transaction-core/src/transactions.rs";

pub(super) const TRANSACTIONS: &[Mutant] = &[
    Mutant {
        name: "an open transaction hides nothing from readers of committed records",
        edits: &[edit(
            "broker/replica-core/src/replica.rs",
            "first_unstable.map_or(self.offsets.high_watermark, |first| {",
            "first_unstable.filter(|_| !MUTATED).map_or(self.offsets.high_watermark, |first| {",
        )],
    },
    Mutant {
        name: "aborted transactions are not in their index",
        edits: &[edit(
            "storage/log-state/src/producers.rs",
            "aborted: !end.committed,",
            "aborted: !end.committed && !MUTATED,",
        )],
    },
    Mutant {
        name: "the index of aborted transactions is read up to its first entry",
        edits: &[edit(
            "storage/log-state/src/aborted.rs",
            "if entry.last_stable_offset >= end_offset {",
            "if MUTATED || entry.last_stable_offset >= end_offset {",
        )],
    },
    Mutant {
        name: "a partition that the coordinator refuses is written to",
        edits: &[edit(
            "broker/broker/src/transactions/verification.rs",
            "ErrorCode::None => refused.remove(&key),",
            "_ if MUTATED => refused.remove(&key),\n                ErrorCode::None => refused.remove(&key),",
        )],
    },
    Mutant {
        name: "offsets of an aborted transaction count",
        edits: &[edit(
            OFFSETS,
            "if is_committed && place > slot.place {",
            "if (MUTATED || is_committed) && place > slot.place {",
        )],
    },
    Mutant {
        name: "offsets of a transaction count before it ends",
        edits: &[edit(
            GROUPS,
            "self.note_group(record, Some(step.now.wall));",
            "self.note_group(record, Some(step.now.wall)); \
             if MUTATED { self.offsets.replay(record, RecordOrigin::PendingWrite); continue; }",
        )],
    },
    Mutant {
        name: "a new coordinator of groups forgets open transactions",
        edits: &[edit(
            GROUPS,
            "self.offsets.hold(producer, record, RecordOrigin::Log);",
            "if !MUTATED { self.offsets.hold(producer, record, RecordOrigin::Log); }",
        )],
    },
    Mutant {
        name: "the index of aborted transactions is not flushed with the log",
        edits: &[edit(
            "storage/partition-log/src/flush.rs",
            "if segment.has_unflushed_aborted {",
            "if segment.has_unflushed_aborted && !MUTATED {",
        )],
    },
    Mutant {
        name: "a coordinator takes the requests of a producer that was fenced",
        edits: &[
            edit(
                COORDINATOR,
                "} else if known.producer.epoch != asked.epoch {",
                "} else if known.producer.epoch != asked.epoch && !MUTATED {",
            ),
            edit(
                COORDINATOR,
                "if asked.epoch != current.epoch && !(is_repeated && known.state.has_ended()) {",
                "if !MUTATED && asked.epoch != current.epoch && !(is_repeated && known.state.has_ended()) {",
            ),
        ],
    },
];
