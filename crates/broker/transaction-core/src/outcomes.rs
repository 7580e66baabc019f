//! Remembers where markers were written, for a partition that has lost them. The producer's next
//! marker would otherwise end their transactions, whatever the outcome was.
//!
//! A transaction has ended with the first marker that follows it by leader epoch and offset, even
//! if that marker is in another copy of the log.

use std::collections::BTreeMap;

use types::{LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp, TopicId};

use crate::{Producer, State, Transaction};

/// The number of runs that are kept for each producer and partition.
const RUNS_MAX: usize = 16;

type PartitionKey = (TopicId, PartitionIndex);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LogPosition {
    pub leader_epoch: LeaderEpoch,
    pub offset: Offset,
}

/// A leader's description of a marker that it has written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WrittenMarker {
    pub partition: PartitionKey,
    /// The end of the log just before the marker was appended.
    pub position: LogPosition,
    /// Where the transaction began, or `NONE` if it had no records in that log.
    pub first_offset: Offset,
}

/// Consecutive markers with the same outcome.
#[derive(Debug)]
struct Run {
    is_commit: bool,
    /// The first marker's producer epoch, which may be one above that of its transaction.
    first_epoch: ProducerEpoch,
    first_offset: Offset,
    last: LogPosition,
    updated_at: Timestamp,
}

#[derive(Debug, Default)]
pub(crate) struct Outcomes {
    /// Oldest first, and without gaps.
    runs: BTreeMap<ProducerId, BTreeMap<PartitionKey, Vec<Run>>>,
}

impl Outcomes {
    pub(crate) fn find(
        &self,
        producer: Producer,
        partition: PartitionKey,
        start: LogPosition,
    ) -> Option<bool> {
        let runs = self.runs.get(&producer.id)?.get(&partition)?;
        let (index, run) = runs.iter().enumerate().find(|(_, it)| it.last > start)?;
        // The markers before the oldest run are unknown.
        let is_covered = index > 0
            || run.first_offset <= start.offset
                && run.first_epoch.0 <= producer.epoch.0.saturating_add(1);
        is_covered.then_some(run.is_commit)
    }

    /// Adds a marker of a prepared or completed transaction, unless it is known.
    pub(crate) fn add(&mut self, transaction: &Transaction, marker: &WrittenMarker) {
        let is_commit = matches!(
            transaction.state,
            State::PrepareCommit | State::CompleteCommit
        );
        let producer_id = match transaction.state.has_ended() {
            true => transaction.previous_producer_id,
            false => transaction.producer.id,
        };
        let runs = self
            .runs
            .entry(producer_id)
            .or_default()
            .entry(marker.partition)
            .or_default();
        let (last, updated_at) = (marker.position, transaction.updated_at);
        match runs.last_mut() {
            Some(run) if run.last >= last => {}
            Some(run) if run.is_commit == is_commit => {
                (run.last, run.updated_at) = (last, updated_at)
            }
            _ => {
                if runs.len() == RUNS_MAX {
                    runs.remove(0);
                }
                runs.reserve_exact(1);
                runs.push(Run {
                    is_commit,
                    first_epoch: transaction.producer.epoch,
                    first_offset: marker.first_offset,
                    last,
                    updated_at,
                });
            }
        }
    }

    /// Adds the markers in the record of a completed transaction.
    pub(crate) fn replay(
        &mut self,
        previous: Option<&Transaction>,
        completed: &Transaction,
        markers: &[WrittenMarker],
    ) {
        // Kafka and releases before 0.4.0 neither report nor store their markers.
        if let Some(prepared) = previous.filter(|it| it.partitions.len() > markers.len()) {
            self.runs.remove(&prepared.producer.id);
        }
        markers.iter().for_each(|it| self.add(completed, it));
    }

    /// Forgets the partitions to which a producer has not written since `time`.
    pub(crate) fn expire(&mut self, time: Timestamp) {
        self.runs.retain(|_, partitions| {
            partitions.retain(|_, runs| runs.last().is_some_and(|it| it.updated_at > time));
            !partitions.is_empty()
        });
    }
}
