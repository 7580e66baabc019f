//! What a partition leader reports about a consumer's position.

use std::time::Duration;

use types::{Offset, PartitionIndex, Timestamp};

use crate::fields::{FieldWriter, Fields, time_between};

const OFFSET_KEY_PREFIX: &str = "highwater.lag.offset.";
/// How far a producer's clock may be ahead of the leader's before its timestamps are distrusted.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(5);

/// A request for the [`PartitionStatus`] at an offset.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct OffsetQuery {
    pub partition: PartitionIndex,
    /// The next offset that the consumer will read.
    pub offset: Offset,
}

impl OffsetQuery {
    /// Returns the DescribeConfigs key.
    #[must_use]
    pub fn encode(&self) -> String {
        format!("{OFFSET_KEY_PREFIX}{}.{}", self.partition, self.offset)
    }

    #[must_use]
    pub fn decode(key: &str) -> Option<Self> {
        let (partition, offset) = key.strip_prefix(OFFSET_KEY_PREFIX)?.split_once('.')?;
        Some(Self {
            partition: PartitionIndex(partition.parse().ok()?),
            offset: Offset(offset.parse().ok()?),
        })
    }
}

/// The first batch of records between a consumer's position and the high watermark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FirstUnread {
    /// There is none. Transaction markers, aborted records and gaps from compaction may remain.
    None,
    Age(Duration),
    /// Its timestamp is missing or in the future, or it could not be read.
    Unknown,
}

impl FirstUnread {
    #[must_use]
    pub fn from_timestamp(timestamp: Timestamp, now: Timestamp) -> Self {
        if timestamp.0 < 0 || time_between(now, timestamp) > CLOCK_SKEW_MAX {
            Self::Unknown
        } else {
            Self::Age(time_between(timestamp, now))
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RetentionLimit {
    /// `retention.ms`.
    Time,
    /// `retention.bytes`, at the recent produce rate.
    Size,
}

/// When retention may delete the first unread record. Earlier deadlines sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RetentionDeadline {
    pub remaining: Duration,
    pub limit: RetentionLimit,
}

/// A leader's response to an [`OffsetQuery`].
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct PartitionStatus {
    pub log_start: Offset,
    pub high_watermark: Offset,
    pub last_stable: Offset,
    pub first_unread: FirstUnread,
    /// The offset of the first unread record. `None` if there is none, or if it is unknown.
    pub first_unread_offset: Option<Offset>,
    /// Growth of the high watermark per second. `None` until a new leader has measured it.
    pub produce_rate: Option<f64>,
    /// `None` if nothing is unread, or if no retention limit will be reached.
    pub retention: Option<RetentionDeadline>,
}

impl PartitionStatus {
    #[must_use]
    pub fn encode(&self) -> String {
        let writer = FieldWriter::default()
            .field("start", self.log_start)
            .field("end", self.high_watermark)
            .field("stable", self.last_stable)
            .rate("rate", self.produce_rate);
        let writer = match self.first_unread_offset {
            Some(offset) => writer.field("unread", offset),
            None => writer,
        };
        let writer = match self.first_unread {
            FirstUnread::None => writer,
            FirstUnread::Age(age) => writer.duration("age.ms", age),
            FirstUnread::Unknown => writer.field("age.ms", "unknown"),
        };
        let Some(RetentionDeadline { remaining, limit }) = self.retention else {
            return writer.finish();
        };
        let name = retention_field(limit);
        writer.duration(name, remaining).finish()
    }

    #[must_use]
    pub fn decode(value: &str) -> Option<Self> {
        let fields = Fields::parse(value);
        let first_unread = match (fields.get("age.ms"), fields.duration("age.ms")) {
            (None, _) => FirstUnread::None,
            (Some(_), Some(age)) => FirstUnread::Age(age),
            (Some(_), None) => FirstUnread::Unknown,
        };
        let limits = [RetentionLimit::Time, RetentionLimit::Size];
        let retention = limits.into_iter().find_map(|limit| {
            let remaining = fields.duration(retention_field(limit))?;
            Some(RetentionDeadline { remaining, limit })
        });
        Some(Self {
            log_start: Offset(fields.number("start")?),
            high_watermark: Offset(fields.number("end")?),
            last_stable: Offset(fields.number("stable")?),
            first_unread,
            first_unread_offset: fields.number("unread").map(Offset),
            produce_rate: fields.rate("rate"),
            retention,
        })
    }
}

fn retention_field(limit: RetentionLimit) -> &'static str {
    match limit {
        RetentionLimit::Time => "time.limit.ms",
        RetentionLimit::Size => "size.limit.ms",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_key_has_stable_format() {
        let query = OffsetQuery {
            partition: PartitionIndex(3),
            offset: Offset(42),
        };
        assert_eq!(query.encode(), "highwater.lag.offset.3.42");
        assert_eq!(OffsetQuery::decode(&query.encode()), Some(query));
        for suffix in ["", "3", "3.", "x.1", "3.4.5", "3.99999999999999999999"] {
            let key = format!("{OFFSET_KEY_PREFIX}{suffix}");
            assert_eq!(OffsetQuery::decode(&key), None, "{key}");
        }
    }

    #[test]
    fn status_has_stable_format() {
        for value in [
            "start=1 end=9 stable=7",
            "start=1 end=9 stable=7 rate=2.5 unread=3 age.ms=1500 time.limit.ms=60000",
            "start=1 end=9 stable=7 rate=0 age.ms=unknown size.limit.ms=0",
        ] {
            assert_eq!(PartitionStatus::decode(value).unwrap().encode(), value);
        }
        assert_eq!(PartitionStatus::decode(""), None);
        assert!(PartitionStatus::decode("start=1 end=9 stable=7 added.later=1").is_some());
    }

    #[test]
    fn missing_and_future_timestamps_are_unknown() {
        let at = |timestamp| FirstUnread::from_timestamp(Timestamp(timestamp), Timestamp(10_000));
        assert_eq!(at(7_000), FirstUnread::Age(Duration::from_secs(3)));
        assert_eq!(at(15_000), FirstUnread::Age(Duration::ZERO));
        assert_eq!(at(15_001), FirstUnread::Unknown);
        assert_eq!(at(-1), FirstUnread::Unknown);
    }
}
