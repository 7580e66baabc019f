//! The partitions and rates of each member.

use std::collections::BTreeMap;
use std::time::Duration;

use super::backlog::Backlog;
use super::finding::{describe_member, describe_rates};
use crate::GroupMember;
use crate::lag::figures::PartitionLag;
use crate::lag::format::format_count;

/// A backlog that takes longer than this to consume needs an explanation, although it shrinks.
const CATCH_UP_TIME_MAX: Duration = Duration::from_secs(10 * 60);
/// The time within which no commit is overdue, however frequent the previous ones were.
const COMMIT_DELAY_MIN: Duration = Duration::from_secs(8);

/// The development of a backlog. Worse trends sort last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Trend {
    CatchingUp(Duration),
    Unmeasured,
    FallingBehind,
}

/// The partitions of one member, or all partitions that have no known owner.
pub(super) struct Workload<'a> {
    pub(super) member: Option<&'a GroupMember>,
    pub(super) partitions: Vec<&'a PartitionLag>,
    /// The partitions with a backlog that no other cause explains.
    pub(super) behind: Vec<&'a PartitionLag>,
}

impl Workload<'_> {
    pub(super) fn consume_rate(&self) -> f64 {
        self.partitions
            .iter()
            .filter_map(|lag| lag.consume_rate())
            .sum()
    }

    pub(super) fn produce_rate(&self) -> f64 {
        self.partitions
            .iter()
            .filter_map(|lag| lag.produce_rate())
            .sum()
    }

    pub(super) fn retained_records(&self) -> f64 {
        self.partitions
            .iter()
            .filter_map(|lag| count_retained_records(lag))
            .sum()
    }

    /// Uses the totals of all partitions, because a consumer alternates between them.
    pub(super) fn trend(&self) -> Trend {
        if self.behind.is_empty() {
            return Trend::CatchingUp(Duration::ZERO);
        }
        let lacks_produce_rate = self.behind.iter().any(|lag| lag.produce_rate().is_none());
        if lacks_produce_rate || !self.behind.iter().any(|lag| is_advancing(lag)) {
            return Trend::Unmeasured;
        }
        let summaries = self.behind.iter().filter_map(|lag| lag.summary());
        let unread: f64 = summaries
            .map(|lag| (lag.records - lag.lost_records) as f64)
            .sum();
        // The quotient is negative or infinite if the backlog does not shrink.
        match Duration::try_from_secs_f64(unread / (self.consume_rate() - self.produce_rate())) {
            Ok(time) if time <= CATCH_UP_TIME_MAX => Trend::CatchingUp(time),
            _ => Trend::FallingBehind,
        }
    }

    pub(super) fn describe(&self) -> String {
        let (consume_rate, produce_rate) = (self.consume_rate(), self.produce_rate());
        format!(
            "{} {} on {}",
            self.member.map_or("the group".to_owned(), describe_member),
            describe_rates(consume_rate, produce_rate),
            format_count(self.partitions.len(), "partition"),
        )
    }

    pub(super) fn shares_topic_with(&self, other: &Self) -> bool {
        let mut topics = self.behind.chunk_by(|a, b| a.name.topic == b.name.topic);
        topics.any(|own| {
            other
                .partitions
                .iter()
                .any(|lag| lag.name.topic == own[0].name.topic)
        })
    }
}

pub(super) fn split_by_owner<'a>(backlog: &Backlog<'a>) -> Vec<Workload<'a>> {
    let mut workloads: BTreeMap<Option<usize>, Workload> = BTreeMap::new();
    for lag in &backlog.facts.lag.partitions {
        let workload = workloads
            .entry(backlog.owner_index(lag))
            .or_insert_with(|| Workload {
                member: backlog.owner(lag),
                partitions: Vec::new(),
                behind: Vec::new(),
            });
        workload.partitions.push(lag);
    }
    for &lag in backlog.unexplained() {
        if let Some(workload) = workloads.get_mut(&backlog.owner_index(lag)) {
            workload.behind.push(lag);
        }
    }
    workloads.into_values().collect()
}

/// Returns whether a partition has a consume rate that still applies. A consumer whose commit is
/// overdue may have become stuck, and must not be called slow in the meantime.
fn is_advancing(partition: &PartitionLag) -> bool {
    partition.activity.is_some_and(|activity| {
        let is_overdue = activity.commit_interval.is_some_and(|interval| {
            activity.since_advance > interval.saturating_add(interval / 2).max(COMMIT_DELAY_MIN)
        });
        !is_overdue && activity.consume_rate.is_some_and(|rate| rate > 0.0)
    })
}

pub(super) fn count_retained_records(partition: &PartitionLag) -> Option<f64> {
    let status = partition.status()?;
    Some((status.high_watermark - status.log_start) as f64)
}
