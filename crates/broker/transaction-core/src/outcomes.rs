//! Remembers where markers were written, for a partition that has lost them. The producer's next
//! marker would otherwise end their transactions, whatever the outcome was.
//!
//! A transaction has ended with the first marker that follows it by leader epoch and offset, even
//! if that marker is in another copy of the log.

use std::collections::BTreeMap;

use types::{LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp, TopicId};

use crate::{Producer, State, Transaction, WrittenLateMarker};

/// The number of runs that are kept for each producer and partition.
const RUNS_MAX: usize = 16;
/// The number of producers and their partitions above which the least recent ones are forgotten.
const ENTRIES_MAX: usize = 8192;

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
    /// Where the transaction began, or `position` if it had no records in that log.
    pub first: LogPosition,
}

impl WrittenMarker {
    /// Stands for the marker of a deleted partition, which leaves no gap in the known ones.
    pub(crate) fn for_deleted(index: PartitionIndex) -> Self {
        let position = LogPosition {
            leader_epoch: LeaderEpoch::NONE,
            offset: Offset::NONE,
        };
        Self {
            partition: (TopicId::ZERO, index),
            position,
            first: position,
        }
    }
}

/// Consecutive markers with the same outcome.
#[derive(Debug)]
struct Run {
    is_commit: bool,
    /// Where the first of their transactions began.
    first: LogPosition,
    last: LogPosition,
}

#[derive(Debug, Default)]
struct ProducerMarkers {
    /// The producer epoch from which on all markers are known.
    complete_from: Option<ProducerEpoch>,
    updated_at: Timestamp,
    /// Oldest first, and without gaps.
    runs: BTreeMap<PartitionKey, Vec<Run>>,
}

#[derive(Debug, Default)]
pub(crate) struct Outcomes {
    producers: BTreeMap<ProducerId, ProducerMarkers>,
    partition_count: usize,
}

impl Outcomes {
    pub(crate) fn find(
        &self,
        producer: Producer,
        partition: PartitionKey,
        start: LogPosition,
    ) -> Option<bool> {
        let markers = self.producers.get(&producer.id)?;
        let runs = markers.runs.get(&partition)?;
        let run = runs.iter().find(|it| it.last > start)?;
        // Otherwise an unknown marker may have aborted the transaction.
        let is_first_marker = runs[0].first <= start || self.is_complete(producer);
        Some(run.is_commit && is_first_marker)
    }

    /// Returns whether all markers of the producer's epoch are known.
    fn is_complete(&self, producer: Producer) -> bool {
        let from = self
            .producers
            .get(&producer.id)
            .and_then(|it| it.complete_from);
        from.is_some_and(|it| it <= producer.epoch)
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
        self.insert((producer_id, is_commit), marker, transaction.updated_at);
    }

    fn insert(
        &mut self,
        (producer_id, is_commit): (ProducerId, bool),
        marker: &WrittenMarker,
        now: Timestamp,
    ) {
        let markers = self.producers.entry(producer_id).or_default();
        markers.updated_at = now;
        let runs = markers.runs.entry(marker.partition).or_default();
        self.partition_count += usize::from(runs.is_empty());
        let last = marker.position;
        match runs.last_mut() {
            Some(run) if run.last >= last => {}
            Some(run) if run.is_commit == is_commit => run.last = last,
            _ => {
                if runs.len() == RUNS_MAX {
                    runs.remove(0);
                    markers.complete_from = None;
                }
                runs.reserve_exact(1);
                runs.push(Run {
                    is_commit,
                    first: marker.first,
                    last,
                });
            }
        }
    }

    /// Applies a record after which no transaction is open.
    pub(crate) fn replay(
        &mut self,
        previous: Option<&Transaction>,
        current: &Transaction,
        markers: &[WrittenMarker],
    ) {
        // Kafka and releases before 0.4.0 neither report nor store their markers.
        if let Some(prepared) = previous.filter(|it| it.partitions.len() > markers.len()) {
            self.remove(prepared.producer.id);
        }
        self.make_room();
        markers.iter().for_each(|it| self.add(current, it));
        if current.state == State::Empty || current.client_version.bumps_epoch() {
            let own = self.producers.entry(current.producer.id).or_default();
            own.complete_from.get_or_insert(current.producer.epoch);
            own.updated_at = current.updated_at;
        }
    }

    /// Applies the late markers that a record has `written`. If it drops one without its position,
    /// the producer's runs would have a gap.
    pub(crate) fn replay_late_markers(
        &mut self,
        previous: Option<&Transaction>,
        current: &Transaction,
        written: &[WrittenLateMarker],
    ) {
        let decided = previous
            .into_iter()
            .flat_map(|it| it.decided_late_markers());
        let dropped = Vec::from_iter(decided.filter(|(partition, decision)| {
            current.late_markers.get(partition) != Some(&Some(*decision))
        }));
        if dropped.len() > written.len() {
            dropped.iter().for_each(|it| self.remove(it.1.producer.id));
        }
        for it in written {
            self.insert(
                (it.producer_id, it.is_commit),
                &it.marker,
                current.updated_at,
            );
        }
    }

    pub(crate) fn remove(&mut self, id: ProducerId) {
        self.partition_count -= self.producers.remove(&id).map_or(0, |it| it.runs.len());
    }

    /// Forgets the older half of the producers if there are too many entries.
    fn make_room(&mut self) {
        if self.producers.len() + self.partition_count > ENTRIES_MAX {
            let mut by_age =
                Vec::from_iter(self.producers.iter().map(|(id, it)| (it.updated_at, *id)));
            by_age.sort_unstable();
            by_age.truncate(by_age.len() / 2);
            by_age.into_iter().for_each(|(_, id)| self.remove(id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTITION: PartitionKey = (TopicId::ZERO, PartitionIndex(0));

    fn at(epoch: i32, offset: i64) -> LogPosition {
        LogPosition {
            leader_epoch: LeaderEpoch(epoch),
            offset: Offset(offset),
        }
    }

    /// Completes a transaction with one record at `offset`, in leader epoch 5.
    fn complete(outcomes: &mut Outcomes, id: i64, state: State, offset: i64) -> Producer {
        let transaction = Transaction {
            state,
            previous_producer_id: ProducerId(id),
            updated_at: Timestamp(id),
            ..Transaction::new_unused(ProducerId(id), LeaderEpoch(0))
        };
        let marker = WrittenMarker {
            partition: PARTITION,
            position: at(5, offset + 1),
            first: at(5, offset),
        };
        outcomes.replay(None, &transaction, &[marker]);
        transaction.producer
    }

    #[test]
    fn transaction_before_known_markers_is_not_committed() {
        for (is_history_complete, count, expected) in
            [(true, 16, true), (true, 18, false), (false, 1, false)]
        {
            let (outcomes, unused) = (
                &mut Outcomes::default(),
                Transaction::new_unused(ProducerId(1), LeaderEpoch(0)),
            );
            if is_history_complete {
                outcomes.replay(None, &unused, &[]);
            }
            for (index, state) in (0..count).zip(
                [State::CompleteCommit, State::CompleteAbort]
                    .into_iter()
                    .cycle(),
            ) {
                complete(outcomes, 1, state, 2 * index);
            }
            assert_eq!(
                outcomes.find(unused.producer, PARTITION, at(4, 100)),
                Some(expected)
            );
            assert_eq!(outcomes.find(unused.producer, PARTITION, at(5, 100)), None);
        }
    }

    #[test]
    fn least_recent_producers_are_forgotten() {
        let outcomes = &mut Outcomes::default();
        let producers =
            Vec::from_iter((0..10_000).map(|id| complete(outcomes, id, State::CompleteCommit, 0)));
        let found = [0, 9_000].map(|it| outcomes.find(producers[it], PARTITION, at(5, 0)));
        assert_eq!(found, [None, Some(true)]);
    }
}
