//! Remembers how transactions have ended, for a partition that has lost their markers. The
//! producer's next marker would otherwise end them too, whatever their outcome was.

use std::fmt;
use std::ops::RangeInclusive;

use types::{
    LeaderEpoch, PartitionIndex, ProducerEpoch, ProducerId, Timestamp, TopicName, TopicPartition,
};

use crate::{Producer, State, Transaction};

const RANGES_MAX: usize = 8;
/// Keeps a record well below the size limit of a batch.
const FIRST_MARKERS_MAX: usize = 500;
/// How long a replaced log can learn an outcome when it returns.
const FIRST_MARKER_RETENTION_MS: i64 = 7 * 86_400_000;
/// How far the coordinator's clock may be ahead of the controller's.
const CLOCK_SKEW_MS_MAX: i64 = 60_000;

/// What the cluster's metadata knows of logs that may have lost records.
pub trait LogLosses: fmt::Debug + Send + Sync {
    /// Returns a number that changes whenever `__transaction_state` may have lost records.
    fn coordinator_losses(&self) -> i64;

    /// Returns the leader epoch and the time at which a partition's log was last replaced.
    fn last_rewind(&self, partition: &TopicPartition) -> Option<(LeaderEpoch, Timestamp)>;
}

/// The outcomes of the recent transactions of one transactional ID.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Outcomes {
    /// [`LogLosses::coordinator_losses`] when the producer got its ID.
    coordinator_losses: i64,
    /// Oldest first.
    ranges: Vec<EpochRange>,
    /// Oldest first.
    first_markers: Vec<FirstMarker>,
}

/// Consecutive transactions with the same outcome, each of which had its own producer epoch.
#[derive(Clone, PartialEq, Eq, Debug)]
struct EpochRange {
    producer_id: ProducerId,
    is_commit: bool,
    epochs: RangeInclusive<ProducerEpoch>,
}

/// The first marker for a partition since its log was replaced. It ends the transaction that is
/// open in the replaced log, which the producer epoch identifies only in transaction version 2.
#[derive(Clone, PartialEq, Eq, Debug)]
struct FirstMarker {
    producer: Producer,
    is_commit: bool,
    partition: TopicPartition,
    rewind_epoch: LeaderEpoch,
    written_at: Timestamp,
}

impl Outcomes {
    /// Returns whether a transaction was committed, or `None` if it is not known to have ended. Its
    /// last batch in `partition` has `leader_epoch`.
    #[must_use]
    pub fn find(
        &self,
        producer: Producer,
        partition: &TopicPartition,
        leader_epoch: LeaderEpoch,
    ) -> Option<bool> {
        let range = self
            .ranges
            .iter()
            .find(|it| it.producer_id == producer.id && it.epochs.contains(&producer.epoch));
        let marker = self
            .first_markers
            .iter()
            .find(|it| it.partition == *partition && it.rewind_epoch > leader_epoch);
        // An abort may have fenced the producer with a higher epoch.
        let marker = marker.filter(|it| {
            it.producer == producer
                || !it.is_commit
                    && it.producer.id == producer.id
                    && it.producer.epoch > producer.epoch
        });
        range
            .map(|it| it.is_commit)
            .or(marker.map(|it| it.is_commit))
    }

    /// Returns the producer IDs that the outcomes refer to, with duplicates.
    pub fn producer_ids(&self) -> impl Iterator<Item = ProducerId> {
        let of_markers = self.first_markers.iter().map(|it| it.producer.id);
        self.ranges
            .iter()
            .map(|it| it.producer_id)
            .chain(of_markers)
    }

    /// Updates the outcomes of `next`, which follows `previous`.
    pub(crate) fn update(
        previous: Option<&Transaction>,
        next: &mut Transaction,
        losses: &dyn LogLosses,
    ) {
        if let Some(prepared) = previous.filter(|it| it.state.is_ending()) {
            next.outcomes.add(prepared, losses, next.updated_at);
        }
        if previous.is_none_or(|it| it.producer.id != next.producer.id) {
            next.outcomes.coordinator_losses = losses.coordinator_losses();
        }
    }

    fn add(&mut self, prepared: &Transaction, losses: &dyn LogLosses, now: Timestamp) {
        let (mut producer, is_commit) = (prepared.producer, prepared.state == State::PrepareCommit);
        if prepared.client_version.bumps_epoch() {
            producer.epoch.0 = producer.epoch.0.saturating_sub(1);
            // A coordinator that has lost records may reuse the epoch of an unfinished transaction.
            if !is_commit || self.coordinator_losses == losses.coordinator_losses() {
                self.add_epoch(producer, is_commit);
            }
        }
        let markers = &mut self.first_markers;
        markers.retain(|it| now.0.saturating_sub(it.written_at.0) < FIRST_MARKER_RETENTION_MS);
        for partition in &prepared.partitions {
            if let Some((rewind_epoch, time)) = losses.last_rewind(partition)
                && prepared.started_at.0.saturating_sub(time.0) < CLOCK_SKEW_MS_MAX
                && markers.len() < FIRST_MARKERS_MAX
                && !markers
                    .iter()
                    .any(|it| it.rewind_epoch == rewind_epoch && it.partition == *partition)
            {
                markers.push(FirstMarker {
                    producer,
                    is_commit,
                    partition: partition.clone(),
                    rewind_epoch,
                    written_at: now,
                });
            }
        }
    }

    fn add_epoch(&mut self, Producer { id, epoch }: Producer, is_commit: bool) {
        let extended = self.ranges.pop_if(|it| {
            (it.producer_id, it.is_commit) == (id, is_commit)
                && it.epochs.end().0.checked_add(1) == Some(epoch.0)
        });
        let first = extended.map_or(epoch, |it| *it.epochs.start());
        self.ranges.push(EpochRange {
            producer_id: id,
            is_commit,
            epochs: first..=epoch,
        });
        if self.ranges.len() > RANGES_MAX {
            self.ranges.remove(0);
        }
    }

    /// Parses the output of `Display`, and skips the lines that it does not understand.
    #[must_use]
    pub fn parse(text: &[u8]) -> Self {
        let mut outcomes = Self::default();
        for line in String::from_utf8_lossy(text).lines() {
            outcomes.add_line(line);
        }
        outcomes
    }

    fn add_line(&mut self, line: &str) -> Option<()> {
        let parse_epoch = |text: &str| text.parse().ok().map(ProducerEpoch);
        match Vec::from_iter(line.split(' '))[..] {
            ["losses", count] => self.coordinator_losses = count.parse().ok()?,
            ["epochs", id, first, last, is_commit] => self.ranges.push(EpochRange {
                producer_id: ProducerId(id.parse().ok()?),
                is_commit: is_commit.parse().ok()?,
                epochs: parse_epoch(first)?..=parse_epoch(last)?,
            }),
            ["marker", id, epoch, topic, index, rewind, time, is_commit] => {
                self.first_markers.push(FirstMarker {
                    producer: Producer {
                        id: ProducerId(id.parse().ok()?),
                        epoch: parse_epoch(epoch)?,
                    },
                    is_commit: is_commit.parse().ok()?,
                    partition: TopicPartition {
                        topic: TopicName::trusted(topic),
                        partition: PartitionIndex(index.parse().ok()?),
                    },
                    rewind_epoch: LeaderEpoch(rewind.parse().ok()?),
                    written_at: Timestamp(time.parse().ok()?),
                })
            }
            _ => return None,
        }
        Some(())
    }
}

impl fmt::Display for Outcomes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.coordinator_losses != 0 {
            writeln!(f, "losses {}", self.coordinator_losses)?;
        }
        for it in &self.ranges {
            let (first, last) = (it.epochs.start(), it.epochs.end());
            writeln!(
                f,
                "epochs {} {first} {last} {}",
                it.producer_id, it.is_commit
            )?;
        }
        for it in &self.first_markers {
            let (Producer { id, epoch }, TopicPartition { topic, partition }) =
                (it.producer, &it.partition);
            writeln!(
                f,
                "marker {id} {epoch} {topic} {partition} {} {} {}",
                it.rewind_epoch, it.written_at.0, it.is_commit
            )?;
        }
        Ok(())
    }
}
