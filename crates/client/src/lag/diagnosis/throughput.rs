//! Compares consume and produce rates to find out why members that advance do not catch up.

use std::collections::BTreeMap;
use std::time::Duration;

use super::backlog::Backlog;
use super::finding::{Cause, Finding, describe_backlog, describe_member, describe_rates};
use crate::GroupMember;
use crate::lag::figures::PartitionLag;
use crate::lag::format::{format_count, format_duration, format_rate, join_names};

/// A backlog that takes longer than this to consume needs an explanation, although it shrinks.
const CATCH_UP_TIME_MAX: Duration = Duration::from_secs(10 * 60);
/// How many times the records of a typical partition of its topic a skewed partition receives.
const SKEW_FACTOR: f64 = 3.0;
/// How many times faster than a slow member a typical other member is, if that one is behind too.
const SLOW_FACTOR: f64 = 2.0;
/// The same factor if the other member keeps up, in which case its rate understates its capacity.
const SLOW_FACTOR_AGAINST_CURRENT: f64 = 1.25;

/// The development of a backlog. Worse trends sort last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Trend {
    CatchingUp(Duration),
    Unmeasured,
    FallingBehind,
}

/// The partitions of one member, or all partitions that have no known owner.
struct Workload<'a> {
    member: Option<&'a GroupMember>,
    partitions: Vec<&'a PartitionLag>,
    /// The partitions with a backlog that no other cause explains.
    behind: Vec<&'a PartitionLag>,
}

impl Workload<'_> {
    fn consume_rate(&self) -> f64 {
        self.partitions
            .iter()
            .filter_map(|lag| lag.consume_rate())
            .sum()
    }

    fn produce_rate(&self) -> f64 {
        self.partitions
            .iter()
            .filter_map(|lag| lag.produce_rate())
            .sum()
    }

    /// Uses the totals of all partitions, because a consumer alternates between them.
    fn trend(&self) -> Trend {
        if self.behind.is_empty() {
            return Trend::CatchingUp(Duration::ZERO);
        }
        let lacks_produce_rate = self.behind.iter().any(|lag| lag.produce_rate().is_none());
        let advances = |lag: &&PartitionLag| lag.consume_rate().is_some_and(|rate| rate > 0.0);
        if lacks_produce_rate || !self.behind.iter().any(advances) {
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

    fn describe(&self) -> String {
        let (consume_rate, produce_rate) = (self.consume_rate(), self.produce_rate());
        format!(
            "{} {} on {}",
            self.member.map_or("the group".to_owned(), describe_member),
            describe_rates(consume_rate, produce_rate),
            format_count(self.partitions.len(), "partition"),
        )
    }

    fn shares_topic_with(&self, other: &Self) -> bool {
        let mut topics = self.behind.chunk_by(|a, b| a.name.topic == b.name.topic);
        topics.any(|own| {
            other
                .partitions
                .iter()
                .any(|lag| lag.name.topic == own[0].name.topic)
        })
    }
}

/// Adds the findings about the unexplained backlog, and returns its worst trend.
pub(super) fn analyze(
    backlog: &Backlog,
    causes: &mut Vec<Finding>,
    warnings: &mut Vec<Finding>,
) -> Trend {
    let workloads = split_by_owner(backlog);
    let volumes = TopicVolumes::new(&backlog.facts.lag.partitions);
    // Rates that were measured across a rebalance say little about the current owners.
    let is_settled = backlog.group.is_stable()
        && backlog
            .since_rebalance()
            .is_none_or(|time| time >= backlog.max_lag);
    let mut overloaded = Vec::new();
    let mut worst = Trend::CatchingUp(Duration::ZERO);
    for workload in workloads
        .iter()
        .filter(|workload| !workload.behind.is_empty())
    {
        let skew = find_skewed_partition(workload, &volumes);
        let trend = match workload.trend() {
            Trend::FallingBehind if workload.member.is_some() && !is_settled => Trend::Unmeasured,
            trend => trend,
        };
        worst = worst.max(trend);
        if trend != Trend::FallingBehind {
            warnings.extend(skew);
        } else if let Some(finding) = find_slow_member(workload, &workloads).or(skew) {
            causes.push(finding);
        } else if workload.member.is_some() {
            overloaded.push(workload);
        }
    }
    match (
        find_idle_members(backlog, &overloaded),
        overloaded.is_empty(),
    ) {
        (idle, true) => warnings.extend(idle),
        (Some(idle), false) => causes.push(idle),
        (None, false) => causes.push(describe_overload(backlog, &overloaded)),
    }
    worst
}

fn split_by_owner<'a>(backlog: &Backlog<'a>) -> Vec<Workload<'a>> {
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

fn find_slow_member(workload: &Workload, workloads: &[Workload]) -> Option<Finding> {
    let member = workload.member?;
    let is_peer = |other: &&Workload| {
        other.member.is_some_and(|peer| peer.id != member.id)
            && other.consume_rate() > 0.0
            && workload.shares_topic_with(other)
    };
    let mut peers: Vec<&Workload> = workloads.iter().filter(is_peer).collect();
    peers.sort_by(|a, b| a.consume_rate().total_cmp(&b.consume_rate()));
    let typical = peers.get(peers.len().checked_sub(1)? / 2)?;
    let factor = match typical.behind.is_empty() {
        true => SLOW_FACTOR_AGAINST_CURRENT,
        false => SLOW_FACTOR,
    };
    if typical.consume_rate() < workload.consume_rate() * factor {
        return None;
    }
    let finding = Finding::new(
        Cause::SlowMember,
        format!(
            "Member {} is slower than the others.",
            describe_member(member)
        ),
        "Check its host for CPU, memory or network problems, and its log for slow calls or \
         retries. If the delay moves with the partitions after a restart, their records are the \
         reason.",
    );
    let comparison = format!(
        "a typical other member consumes {}",
        format_rate(typical.consume_rate())
    );
    let finding = finding
        .with_evidence([workload.describe(), comparison])
        .with_evidence(workload.behind.iter().map(|lag| describe_backlog(lag)));
    Some(
        finding
            .with_members([member])
            .with_partitions(&workload.behind),
    )
}

/// The produce rates of each topic's partitions, in ascending order.
struct TopicVolumes<'a>(BTreeMap<&'a str, Vec<f64>>);

impl<'a> TopicVolumes<'a> {
    fn new(partitions: &'a [PartitionLag]) -> Self {
        let mut topics: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
        for lag in partitions {
            topics
                .entry(&lag.name.topic)
                .or_default()
                .extend(lag.produce_rate());
        }
        topics
            .values_mut()
            .for_each(|rates| rates.sort_by(f64::total_cmp));
        Self(topics)
    }

    /// Returns the median rate of a topic's partitions, not counting the busiest one.
    fn typical_rate(&self, topic: &str) -> Option<f64> {
        let rates = self.0.get(topic)?;
        rates.get(rates.len().checked_sub(2)? / 2).copied()
    }
}

fn find_skewed_partition(workload: &Workload, volumes: &TopicVolumes) -> Option<Finding> {
    let rates = workload
        .behind
        .iter()
        .filter_map(|&lag| Some((lag, lag.produce_rate()?)));
    let (busiest, rate) = rates.max_by(|a, b| a.1.total_cmp(&b.1))?;
    let typical = volumes.typical_rate(&busiest.name.topic)?;
    // If the member's other partitions make up most of its load, more members would help.
    let dominates_member = rate * 2.0 >= workload.produce_rate();
    if rate == 0.0 || rate < typical * SKEW_FACTOR || !dominates_member {
        return None;
    }
    let name = &busiest.name;
    let finding = Finding::new(
        Cause::SkewedPartition,
        format!("Partition {name} receives far more records than the others."),
        "Spread the records with a different key or partitioner. More members do not help, \
         because only one member can read a partition.",
    );
    let (rate, typical) = (format_rate(rate), format_rate(typical));
    let finding = finding.with_evidence([
        format!("{name} receives {rate}, and a typical partition of the topic {typical}"),
        describe_backlog(busiest),
        workload.describe(),
    ]);
    Some(
        finding
            .with_members(workload.member)
            .with_partitions(&[busiest]),
    )
}

fn find_idle_members(backlog: &Backlog, overloaded: &[&Workload]) -> Option<Finding> {
    let members = &backlog.group.members;
    let is_idle = |member: &&GroupMember| {
        member.assigned.is_empty() && member.target.as_ref().is_none_or(Vec::is_empty)
    };
    let idle: Vec<&GroupMember> = members.iter().filter(is_idle).collect();
    if idle.is_empty() || !backlog.group.is_stable() || !backlog.has_assignments() {
        return None;
    }
    let remedy = if overloaded.is_empty() {
        "Idle members only serve as standbys. Add partitions to put them to work, or stop them."
    } else if overloaded
        .iter()
        .any(|workload| workload.partitions.len() > 1)
    {
        "The assignor leaves members idle while others have several partitions. Use an assignor \
         that balances across topics, such as uniform or cooperative-sticky, or add partitions."
    } else {
        "More members do not help. Add partitions with `highwater topic alter-partitions`, which \
         changes the partition of existing keys, or process records faster."
    };
    let summary = format!(
        "The group has more members than its topics have partitions: {} of {} are idle.",
        idle.len(),
        members.len()
    );
    let idle_names = join_names(idle.iter().map(|member| describe_member(member)));
    let finding = Finding::new(Cause::MoreMembersThanPartitions, summary, remedy)
        .with_evidence([format!("no partitions are assigned to {idle_names}")]);
    Some(add_overload_evidence(finding, overloaded).with_members(idle))
}

fn describe_overload(backlog: &Backlog, overloaded: &[&Workload]) -> Finding {
    let members = &backlog.group.members;
    let partition_count: usize = members.iter().map(|member| member.assigned.len()).sum();
    let finding = if overloaded
        .iter()
        .any(|workload| workload.partitions.len() > 1)
    {
        Finding::new(
            Cause::FewerMembersThanPartitions,
            format!(
                "The group has only {} for {partition_count} partitions.",
                format_count(members.len(), "member")
            ),
            format!("Start more consumers. Up to {partition_count} can work in parallel."),
        )
    } else {
        Finding::new(
            Cause::InsufficientCapacity,
            "Members cannot keep up although each has only one partition.",
            "Process records faster, or add both partitions and members.",
        )
    };
    let members = overloaded.iter().filter_map(|workload| workload.member);
    add_overload_evidence(finding, overloaded).with_members(members)
}

fn add_overload_evidence(finding: Finding, overloaded: &[&Workload]) -> Finding {
    let behind = overloaded.iter().flat_map(|workload| &workload.behind);
    let mut behind: Vec<&PartitionLag> = behind.copied().collect();
    behind.sort_by_key(|lag| &lag.name);
    let oldest = behind.iter().filter_map(|lag| lag.summary()?.age).max();
    let oldest = oldest.map(|age| {
        format!(
            "the oldest unread record is from {} ago",
            format_duration(age)
        )
    });
    finding
        .with_evidence(overloaded.iter().map(|workload| workload.describe()))
        .with_evidence(oldest)
        .with_partitions(&behind)
}
