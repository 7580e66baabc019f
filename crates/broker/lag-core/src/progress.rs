//! What a group coordinator reports about the commits for one partition.

use std::time::Duration;

use types::{Offset, PartitionIndex, Timestamp, TopicName};

use crate::fields::{FieldWriter, Fields, time_between};
use crate::rate::RateMeter;

/// Tracks the commits of one group for one partition. It uses only what commit records contain, so
/// a new coordinator rebuilds it from the records that compaction has not removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CommitProgress {
    meter: RateMeter,
    /// Time of the first commit of the current offset.
    advanced_at: Timestamp,
    commit_interval: Option<Duration>,
    previous_interval: Option<Duration>,
}

impl CommitProgress {
    #[must_use]
    pub fn new(committed_at: Timestamp, offset: Offset) -> Self {
        Self {
            meter: RateMeter::new(committed_at, offset),
            advanced_at: committed_at,
            commit_interval: None,
            previous_interval: None,
        }
    }

    pub fn record(&mut self, committed_at: Timestamp, offset: Offset) {
        if offset != self.meter.latest_offset() {
            self.previous_interval = self.commit_interval;
            self.commit_interval = Some(time_between(self.advanced_at, committed_at));
            self.advanced_at = committed_at;
        }
        self.meter.record(committed_at, offset);
    }

    #[must_use]
    pub fn report(
        &self,
        topic: TopicName,
        partition: PartitionIndex,
        now: Timestamp,
    ) -> PartitionProgress {
        PartitionProgress {
            topic,
            partition,
            offset: self.meter.latest_offset(),
            consume_rate: self.meter.per_second(now),
            since_commit: time_between(self.meter.latest_time(), now),
            since_advance: time_between(self.advanced_at, now),
            commit_interval: self.commit_interval,
            previous_interval: self.previous_interval,
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub struct PartitionProgress {
    pub topic: TopicName,
    pub partition: PartitionIndex,
    /// The committed offset.
    pub offset: Offset,
    /// Growth of the committed offset per second. `None` if there are too few commits.
    pub consume_rate: Option<f64>,
    pub since_commit: Duration,
    /// Time since the committed offset changed. It is a lower bound after a change of coordinator.
    pub since_advance: Duration,
    /// Time between the last two commits that changed the offset.
    pub commit_interval: Option<Duration>,
    /// The value of `commit_interval` before the last change of the offset.
    pub previous_interval: Option<Duration>,
}

impl PartitionProgress {
    #[must_use]
    pub fn encode(&self) -> String {
        FieldWriter::default()
            .field("topic", &self.topic)
            .field("partition", self.partition)
            .field("offset", self.offset)
            .rate("rate", self.consume_rate)
            .duration("commit.age.ms", self.since_commit)
            .duration("advance.age.ms", self.since_advance)
            .optional_duration("interval.ms", self.commit_interval)
            .optional_duration("previous.interval.ms", self.previous_interval)
            .finish()
    }

    #[must_use]
    pub fn decode(value: &str) -> Option<Self> {
        let fields = Fields::parse(value);
        Some(Self {
            topic: TopicName::new(fields.get("topic")?).ok()?,
            partition: PartitionIndex(fields.number("partition")?),
            offset: Offset(fields.number("offset")?),
            consume_rate: fields.rate("rate"),
            since_commit: fields.duration("commit.age.ms")?,
            since_advance: fields.duration("advance.age.ms")?,
            commit_interval: fields.duration("interval.ms"),
            previous_interval: fields.duration("previous.interval.ms"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_commit_is_not_an_advance() {
        let mut progress = CommitProgress::new(Timestamp(0), Offset(0));
        progress.record(Timestamp(5_000), Offset(50));
        progress.record(Timestamp(10_000), Offset(50));
        let topic = TopicName::new("orders").unwrap();
        let report = progress.report(topic, PartitionIndex(2), Timestamp(11_000));
        let expected = "topic=orders partition=2 offset=50 rate=5 commit.age.ms=1000 \
                        advance.age.ms=6000 interval.ms=5000";
        assert_eq!(report.encode(), expected);
        assert_eq!(PartitionProgress::decode(expected), Some(report));
    }

    #[test]
    fn last_two_intervals_are_reported() {
        let mut progress = CommitProgress::new(Timestamp(0), Offset(0));
        progress.record(Timestamp(5_000), Offset(50));
        progress.record(Timestamp(65_000), Offset(600));
        let topic = TopicName::new("orders").unwrap();
        let report = progress.report(topic, PartitionIndex(2), Timestamp(65_000));
        let encoded = report.encode();
        assert!(encoded.ends_with(" interval.ms=60000 previous.interval.ms=5000"));
        assert_eq!(PartitionProgress::decode(&encoded), Some(report));
    }
}
