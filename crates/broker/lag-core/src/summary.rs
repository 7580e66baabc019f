//! Derives the lag of a partition, and combines partitions into the lag of a topic or group.

use std::time::Duration;

use types::Offset;

use crate::partition::{FirstUnread, PartitionStatus, RetentionDeadline};

/// A consumer that keeps up still lags by what it has read but not committed. A backlog counts as
/// caught up if it is younger than this, or takes at most this long to consume. The value is three
/// of Kafka's default commit intervals.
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
        if backlog as f64 <= consume_rate.unwrap_or(0.0) * COMMIT_DELAY.as_secs_f64() {
            return Self::CaughtUp;
        }
        Backlog::new(backlog, consume_rate, produce_rate).estimate_catch_up()
    }
}

/// The totals of the partitions that have waited for longer than a commit takes. A consumer works
/// through its partitions in turn, so only their totals predict when it catches up.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Backlog {
    records: u64,
    /// The consume rate minus the produce rate.
    drain_rate: f64,
    has_unknown_rate: bool,
}

impl Backlog {
    fn new(records: u64, consume_rate: Option<f64>, produce_rate: Option<f64>) -> Self {
        if records == 0 {
            return Self::default();
        }
        Self {
            records,
            drain_rate: consume_rate.unwrap_or(0.0) - produce_rate.unwrap_or(0.0),
            // A backlog that is not consumed does not shrink, whatever the produce rate is.
            has_unknown_rate: consume_rate.is_none_or(|rate| rate > 0.0 && produce_rate.is_none()),
        }
    }

    fn merge(&mut self, other: &Self) {
        self.records = self.records.saturating_add(other.records);
        self.drain_rate += other.drain_rate;
        self.has_unknown_rate |= other.has_unknown_rate;
    }

    fn estimate_catch_up(&self) -> CatchUp {
        if self.has_unknown_rate {
            return CatchUp::Unknown;
        }
        // The quotient is negative or infinite if the backlog does not shrink.
        let time = Duration::try_from_secs_f64(self.records as f64 / self.drain_rate);
        time.map_or(CatchUp::Never, CatchUp::In)
    }
}

/// The lag of a group on one or more partitions. The default value covers no partitions.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct LagSummary {
    /// Offsets between the committed offset and the high watermark, as Kafka's tools count lag.
    pub records: u64,
    /// The part of `records` that is below the log start offset, and can no longer be read. A
    /// partition that lacks only one offset does not count.
    pub lost_records: u64,
    /// Age of the oldest unread record, or zero if there is none. `None` if the age is unknown on
    /// any partition.
    pub age: Option<Duration>,
    /// Sum of the known rates, in offsets per second.
    pub consume_rate: Option<f64>,
    /// Sum of the known rates, in offsets per second.
    pub produce_rate: Option<f64>,
    /// The unread records on which `catch_up` is based.
    pub backlog: Backlog,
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
        let deleted = offsets_until(status.log_start).min(records);
        // Some consumers never commit the marker that ends a transaction. Once it is deleted, it
        // cannot be told from a record, and would be reported as a loss on every idle partition.
        let lost_records = if deleted == 1 { 0 } else { deleted };
        let (age, backlog) = match status.first_unread {
            FirstUnread::None => (Some(Duration::ZERO), 0),
            FirstUnread::Age(age) if age < COMMIT_DELAY => (Some(age), 0),
            FirstUnread::Age(age) => (Some(age), records - deleted),
            FirstUnread::Unknown => (None, records - deleted),
        };
        Self {
            records,
            lost_records,
            age,
            consume_rate,
            produce_rate: status.produce_rate,
            backlog: Backlog::new(backlog, consume_rate, status.produce_rate),
            catch_up: CatchUp::estimate(backlog, consume_rate, status.produce_rate),
            retention: status.retention,
        }
    }

    /// Adds the partitions of `other`.
    pub fn merge(&mut self, other: &Self) {
        let has_unknown_age = |summary: &Self| summary.age.is_none() && summary.records > 0;
        let is_age_incomplete = has_unknown_age(self) || has_unknown_age(other);
        self.age = self.age.max(other.age).filter(|_| !is_age_incomplete);
        self.records = self.records.saturating_add(other.records);
        self.lost_records = self.lost_records.saturating_add(other.lost_records);
        self.consume_rate = add_rates(self.consume_rate, other.consume_rate);
        self.produce_rate = add_rates(self.produce_rate, other.produce_rate);
        self.backlog.merge(&other.backlog);
        if self.catch_up.max(other.catch_up) != CatchUp::CaughtUp {
            self.catch_up = self.backlog.estimate_catch_up();
        }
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
            first_unread_offset: None,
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
            backlog: Backlog::new(700, Some(15.0), Some(10.0)),
            catch_up: CatchUp::In(Duration::from_secs(140)),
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

    #[test]
    fn old_partition_does_not_hide_unknown_age() {
        let mut total = summarize(500, FirstUnread::Age(MINUTE), 0.0);
        total.merge(&summarize(500, FirstUnread::Unknown, 0.0));
        assert_eq!(total.age, None);
    }

    #[test]
    fn deleted_transaction_marker_is_not_a_lost_record() {
        let count_lost = |committed| summarize(committed, FirstUnread::None, 0.0).lost_records;
        assert_eq!([99, 98].map(count_lost), [0, 2]);
    }

    #[test]
    fn record_that_waits_for_the_next_commit_is_no_backlog() {
        let summary = summarize(999, FirstUnread::Age(Duration::from_secs(2)), 0.0);
        assert_eq!(summary.catch_up, CatchUp::CaughtUp);
    }

    #[test]
    fn partitions_that_are_consumed_in_turn_catch_up_together() {
        let mut total = summarize(100, FirstUnread::Age(MINUTE), 0.0);
        total.merge(&summarize(700, FirstUnread::Age(MINUTE), 30.0));
        assert_eq!(total.catch_up, CatchUp::In(MINUTE));
    }

    #[test]
    fn busy_partition_does_not_hide_stuck_partition() {
        let mut total = summarize(990, FirstUnread::Age(MINUTE), 0.0);
        total.merge(&summarize(
            500,
            FirstUnread::Age(Duration::from_secs(2)),
            900.0,
        ));
        assert_eq!(total.catch_up, CatchUp::Never);
    }
}
