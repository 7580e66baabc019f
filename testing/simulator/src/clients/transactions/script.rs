//! Chooses the content and the outcome of a producer's transactions.

use std::time::Duration;

use environment_sim::Random;
use types::Instant;

use super::table::{IDLE_PARTITION, KeyedRecord, TABLE_TOPIC};
use super::{EXPIRING_TOPIC, LEDGER_PARTITIONS, LEDGER_TOPIC};

/// Number of distinct keys. It is large enough that many keys go several seconds without an update.
const TABLE_KEYS: u64 = 64;

/// The transactions that a producer runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Script {
    /// Random transactions on the `ledger` topic (not compacted), some with offset commits.
    Ledger,
    /// Random transactions with keys and tombstones on partition 0 of the compacted `table` topic.
    Table,
    /// Slow transactions on the `expiring` topic, which outlast its retention time.
    Expiring,
    /// One transaction in the otherwise idle partition of the `table` topic, committed at the given
    /// time.
    CommitAt(Instant),
    /// One transaction in the idle partition, aborted at the given time. The producer then restarts
    /// and commits one transaction in partition 0.
    AbortAtAndRestart(Instant),
}

pub(super) struct PlannedBatch {
    pub(super) partition: i32,
    /// One entry per record; `None` for a record without a key.
    pub(super) records: Vec<Option<KeyedRecord>>,
}

pub(super) struct PlannedTransaction {
    pub(super) batches: Vec<PlannedBatch>,
    pub(super) has_offset: bool,
    pub(super) should_commit: bool,
    /// The transaction stays open at least until this time.
    pub(super) open_until: Instant,
    /// Whether the producer requests a new epoch afterwards.
    pub(super) should_restart: bool,
}

impl Script {
    pub(super) fn topic(self) -> &'static str {
        match self {
            Self::Ledger => LEDGER_TOPIC,
            Self::Expiring => EXPIRING_TOPIC,
            _ => TABLE_TOPIC,
        }
    }

    /// Returns how long the producer waits after a batch is acknowledged.
    pub(super) fn pause_after_batch(self, random: &mut Random) -> Duration {
        match self {
            Self::Expiring => random.between(Duration::ZERO, Duration::from_millis(1_500)),
            _ => Duration::ZERO,
        }
    }

    /// Returns whether the script has a transaction with this number. The first is number 1.
    pub(super) fn has_transaction(self, number: u64) -> bool {
        match self {
            Self::Ledger | Self::Table | Self::Expiring => true,
            Self::CommitAt(_) => number <= 1,
            Self::AbortAtAndRestart(_) => number <= 2,
        }
    }

    pub(super) fn plan_transaction(
        self,
        number: u64,
        now: Instant,
        random: &mut Random,
    ) -> PlannedTransaction {
        let single = |partition, commits, open_until| {
            let (key, is_tombstone) = (0, false);
            let records = vec![Some(KeyedRecord { key, is_tombstone })];
            PlannedTransaction {
                batches: vec![PlannedBatch { partition, records }],
                has_offset: false,
                should_commit: commits,
                open_until,
                should_restart: !commits,
            }
        };
        match self {
            Self::Ledger => PlannedTransaction {
                batches: (0..=random.below(4))
                    .map(|_| ledger_batch(random))
                    .collect(),
                has_offset: random.below(2) == 0,
                should_commit: random.below(4) > 0,
                open_until: Instant(0),
                should_restart: false,
            },
            Self::Table => PlannedTransaction {
                batches: (0..=random.below(2)).map(|_| table_batch(random)).collect(),
                has_offset: false,
                should_commit: random.below(3) > 0,
                open_until: Instant(0),
                should_restart: false,
            },
            Self::Expiring => PlannedTransaction {
                batches: (0..=random.below(10))
                    .map(|_| PlannedBatch {
                        partition: 0,
                        ..ledger_batch(random)
                    })
                    .collect(),
                has_offset: false,
                should_commit: random.below(2) == 0,
                open_until: now + random.between(Duration::ZERO, Duration::from_secs(8)),
                should_restart: false,
            },
            Self::CommitAt(at) => single(IDLE_PARTITION, true, at),
            Self::AbortAtAndRestart(at) if number == 1 => single(IDLE_PARTITION, false, at),
            Self::AbortAtAndRestart(_) => single(0, true, Instant(0)),
        }
    }
}

fn ledger_batch(random: &mut Random) -> PlannedBatch {
    let partitions = LEDGER_PARTITIONS.unsigned_abs().into();
    PlannedBatch {
        partition: i32::try_from(random.below(partitions)).unwrap_or(0),
        records: (0..=random.below(3)).map(|_| None).collect(),
    }
}

fn table_batch(random: &mut Random) -> PlannedBatch {
    let records = (0..=random.below(4)).map(|_| {
        Some(KeyedRecord {
            key: random.below(TABLE_KEYS),
            is_tombstone: random.below(3) == 0,
        })
    });
    PlannedBatch {
        partition: 0,
        records: records.collect(),
    }
}
