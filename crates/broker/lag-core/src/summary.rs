//! Derives the lag of a partition, and combines partitions into the lag of a topic or group.

use std::time::Duration;

use types::Offset;

use crate::partition::{FirstUnread, PartitionStatus, RetentionDeadline};

/// A consumer that keeps up still lags by what it has read but not committed. A backlog counts as
/// caught up if it takes at most this long to consume: three of Kafka's default commit intervals.
const COMMIT_DELAY: Duration = Duration::from_secs(15);

/// The estimated time until a backlog is consumed. Worse outcomes sort last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum CatchUp {
    #[default]
    CaughtUp,
    In(Duration),
    /// A rate has not been measured yet.
    Unknown,
    /// Records are produced at least as fast as they are consumed.
    Never,
}

impl CatchUp {
    fn estimate(backlog: u64, consume_rate: Option<f64>, produce_rate: Option<f64>) -> Self {
        if backlog == 0 {
            return Self::CaughtUp;
        }
        let Some(consume_rate) = consume_rate else {
            return Self::Unknown;
        };
        let backlog = backlog as f64;
        if backlog <= consume_rate * COMMIT_DELAY.as_secs_f64() {
            return Self::CaughtUp;
        }
        match produce_rate {
            Some(produce_rate) if consume_rate > produce_rate => {
                let seconds = backlog / (consume_rate - produce_rate);
                Duration::try_from_secs_f64(seconds).map_or(Self::Never, Self::In)
            }
            None if consume_rate > 0.0 => Self::Unknown,
            Some(_) | None => Self::Never,
        }
    }
}

/// The lag of a group on one or more partitions. The default value covers no partitions.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct LagSummary {
    /// Offsets between the committed offset and the high watermark, as Kafka's tools count lag.
    pub records: u64,
    /// The part of `records` that is below the log start offset, and can no longer be read.
    pub lost_records: u64,
    /// Age of the oldest unread record, or zero if there is none. `None` if there are unread
    /// records, but none of known age.
    pub age: Option<Duration>,
    /// Sum of the known rates, in offsets per second.
    pub consume_rate: Option<f64>,
    /// Sum of the known rates, in offsets per second.
    pub produce_rate: Option<f64>,
    /// The estimate for the slowest partition.
    pub catch_up: CatchUp,
    /// The earliest deadline.
    pub retention: Option<RetentionDeadline>,
}

impl LagSummary {
    #[must_use]
    pub fn of_partition(
        committed: Offset,
        status: &PartitionStatus,
        consume_rate: Option<f64>,
    ) -> Self {
        let offsets_until = |end: Offset| u64::try_from(end - committed).unwrap_or(0);
        let records = offsets_until(status.high_watermark);
        let lost_records = offsets_until(status.log_start).min(records);
        let (age, backlog) = match status.first_unread {
            FirstUnread::None => (Some(Duration::ZERO), 0),
            FirstUnread::Age(age) => (Some(age), records - lost_records),
            FirstUnread::Unknown => (None, records - lost_records),
        };
        Self {
            records,
            lost_records,
            age,
            consume_rate,
            produce_rate: status.produce_rate,
            catch_up: CatchUp::estimate(backlog, consume_rate, status.produce_rate),
            retention: status.retention,
        }
    }

    /// Adds the partitions of `other`.
    pub fn merge(&mut self, other: &Self) {
        let has_unknown_age = |summary: &Self| summary.age.is_none() && summary.records > 0;
        let is_age_incomplete = has_unknown_age(self) || has_unknown_age(other);
        // A partition without unread records must not make a backlog of unknown age look current.
        let oldest = self.age.max(other.age);
        self.age = oldest.filter(|age| !(is_age_incomplete && age.is_zero()));
        self.records = self.records.saturating_add(other.records);
        self.lost_records = self.lost_records.saturating_add(other.lost_records);
        self.consume_rate = add_rates(self.consume_rate, other.consume_rate);
        self.produce_rate = add_rates(self.produce_rate, other.produce_rate);
        self.catch_up = self.catch_up.max(other.catch_up);
        self.retention = self.retention.into_iter().chain(other.retention).min();
    }
}

fn add_rates(first: Option<f64>, second: Option<f64>) -> Option<f64> {
    first
        .into_iter()
        .chain(second)
        .reduce(|sum, rate| sum + rate)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RetentionLimit;

    const MINUTE: Duration = Duration::from_secs(60);

    fn summarize(committed: i64, first_unread: FirstUnread, consume_rate: f64) -> LagSummary {
        let status = PartitionStatus {
            log_start: Offset(100),
            high_watermark: Offset(1000),
            last_stable: Offset(1000),
            first_unread,
            produce_rate: Some(5.0),
            retention: None,
        };
        LagSummary::of_partition(Offset(committed), &status, Some(consume_rate))
    }

    #[test]
    fn catch_up_time_depends_on_difference_of_rates() {
        for (backlog, consume_rate, produce_rate, expected) in [
            (600, Some(15.0), Some(5.0), CatchUp::In(MINUTE)),
            (600, Some(5.0), Some(5.0), CatchUp::Never),
            (600, Some(0.0), Some(0.0), CatchUp::Never),
            (600, Some(0.0), None, CatchUp::Never),
            (600, Some(5.0), None, CatchUp::Unknown),
            (600, None, Some(5.0), CatchUp::Unknown),
            (500, Some(99.0), Some(100.0), CatchUp::CaughtUp),
            (0, None, None, CatchUp::CaughtUp),
            (u64::MAX, Some(1e-9), Some(0.0), CatchUp::Never),
        ] {
            let estimate = CatchUp::estimate(backlog, consume_rate, produce_rate);
            assert_eq!(estimate, expected, "{consume_rate:?} {produce_rate:?}");
        }
    }

    #[test]
    fn deleted_records_are_lost_and_take_no_time_to_consume() {
        let summary = summarize(40, FirstUnread::Age(MINUTE), 20.0);
        assert_eq!((summary.records, summary.lost_records), (960, 60));
        assert_eq!(summary.catch_up, CatchUp::In(MINUTE));
    }

    #[test]
    fn trailing_transaction_marker_is_no_backlog() {
        let summary = summarize(999, FirstUnread::None, 0.0);
        assert_eq!((summary.records, summary.age), (1, Some(Duration::ZERO)));
        assert_eq!(summary.catch_up, CatchUp::CaughtUp);
    }

    #[test]
    fn offset_beyond_high_watermark_has_no_lag() {
        assert_eq!(summarize(i64::MAX, FirstUnread::None, 0.0).records, 0);
    }

    #[test]
    fn merge_adds_counts_and_keeps_worst_times() {
        let deadline = |remaining| {
            let limit = RetentionLimit::Time;
            Some(RetentionDeadline { remaining, limit })
        };
        let mut draining = summarize(400, FirstUnread::Age(MINUTE), 15.0);
        draining.retention = deadline(MINUTE);
        let mut stuck = summarize(900, FirstUnread::Age(MINUTE * 2), 0.0);
        stuck.retention = deadline(MINUTE * 9);
        let mut total = LagSummary::default();
        total.merge(&draining);
        assert_eq!(total, draining);
        total.merge(&stuck);
        let expected = LagSummary {
            records: 700,
            lost_records: 0,
            age: Some(MINUTE * 2),
            consume_rate: Some(15.0),
            produce_rate: Some(10.0),
            catch_up: CatchUp::Never,
            retention: deadline(MINUTE),
        };
        assert_eq!(total, expected);
    }

    #[test]
    fn current_partition_does_not_hide_unknown_age() {
        let current = summarize(1000, FirstUnread::None, 0.0);
        let unknown = summarize(500, FirstUnread::Unknown, 0.0);
        for (mut first, second) in [(current, unknown), (unknown, current)] {
            first.merge(&second);
            assert_eq!(first.age, None);
        }
    }
}
