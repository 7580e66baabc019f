//! Finds a member that is slower than its peers, and a partition that is busier than the others.
//!
//! Both checks compare recent rates. After a bulk load, the rates have dropped to zero, so they
//! compare the number of records instead.

use std::collections::BTreeMap;

use super::finding::{Cause, Finding, describe_backlog, describe_member};
use super::workload::{Workload, count_retained_records};
use crate::lag::figures::PartitionLag;
use crate::lag::format::format_rate;

/// How many times the records of a typical partition of its topic a skewed partition receives.
const SKEW_FACTOR: f64 = 3.0;
/// How many times faster than a slow member a typical other member is, if that one is behind too.
const SLOW_FACTOR: f64 = 2.0;
/// The same factor if the other member keeps up, in which case its rate understates its capacity.
const SLOW_FACTOR_AGAINST_CURRENT: f64 = 1.25;

pub(super) fn find_slow_member(workload: &Workload, workloads: &[Workload]) -> Option<Finding> {
    let member = workload.member?;
    let is_peer = |other: &&Workload| {
        other.member.is_some_and(|peer| peer.id != member.id) && workload.shares_topic_with(other)
    };
    let peers: Vec<&Workload> = workloads.iter().filter(is_peer).collect();
    let comparison = compare_consume_rates(workload, &peers)
        .or_else(|| compare_finished_work(workload, &peers))?;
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
    let finding = finding
        .with_evidence([workload.describe(), comparison])
        .with_evidence(workload.behind.iter().map(|lag| describe_backlog(lag)));
    Some(
        finding
            .with_members([member])
            .with_partitions(&workload.behind),
    )
}

/// Returns the evidence if the median of the active peers is clearly faster.
fn compare_consume_rates(workload: &Workload, peers: &[&Workload]) -> Option<String> {
    let mut active = peers.to_vec();
    active.retain(|peer| peer.consume_rate() > 0.0);
    active.sort_by(|a, b| a.consume_rate().total_cmp(&b.consume_rate()));
    let typical = active.get(active.len().checked_sub(1)? / 2)?;
    let factor = match typical.behind.is_empty() {
        true => SLOW_FACTOR_AGAINST_CURRENT,
        false => SLOW_FACTOR,
    };
    let rate = typical.consume_rate();
    (rate >= workload.consume_rate() * factor)
        .then(|| format!("a typical other member consumes {}", format_rate(rate)))
}

/// Returns the evidence if no records arrive, and most peers have consumed a comparable share.
fn compare_finished_work(workload: &Workload, peers: &[&Workload]) -> Option<String> {
    let has_finished = |peer: &&&Workload| {
        let mut summaries = peer.partitions.iter().map(|lag| lag.summary());
        summaries.all(|summary| summary.is_some_and(|lag| lag.age.is_some_and(|age| age.is_zero())))
            && peer.retained_records() * SLOW_FACTOR_AGAINST_CURRENT >= workload.retained_records()
    };
    let finished = peers.iter().filter(has_finished).count();
    (workload.produce_rate() == 0.0 && finished * 2 > peers.len())
        .then(|| "most other members have finished a similar number of records".to_owned())
}

/// The median load of a topic's partitions, not counting the busiest one.
#[derive(Clone, Copy)]
struct TypicalLoad {
    produce_rate: f64,
    retained_records: f64,
}

pub(super) struct TypicalLoads<'a>(BTreeMap<&'a str, TypicalLoad>);

impl<'a> TypicalLoads<'a> {
    /// Computes the load of each topic. `partitions` must be ordered by name.
    pub(super) fn new(partitions: &'a [PartitionLag]) -> Self {
        let topics = partitions.chunk_by(|a, b| a.name.topic == b.name.topic);
        let loads = topics.filter_map(|topic| {
            let median = |measure: fn(&PartitionLag) -> Option<f64>| {
                let mut values: Vec<f64> = topic.iter().filter_map(measure).collect();
                values.sort_by(f64::total_cmp);
                values.get(values.len().checked_sub(2)? / 2).copied()
            };
            let load = TypicalLoad {
                produce_rate: median(PartitionLag::produce_rate)?,
                retained_records: median(count_retained_records)?,
            };
            Some((topic[0].name.topic.as_str(), load))
        });
        Self(loads.collect())
    }
}

pub(super) fn find_skewed_partition(workload: &Workload, loads: &TypicalLoads) -> Option<Finding> {
    let (skewed, comparison) = workload.behind.iter().find_map(|&lag| {
        let typical = *loads.0.get(lag.name.topic.as_str())?;
        Some((lag, compare_load(lag, typical, workload)?))
    })?;
    let finding = Finding::new(
        Cause::SkewedPartition,
        format!(
            "Partition {} receives far more records than the others.",
            skewed.name
        ),
        "Spread the records with a different key or partitioner. More members do not help, \
         because only one member can read a partition.",
    );
    let finding =
        finding.with_evidence([comparison, describe_backlog(skewed), workload.describe()]);
    Some(
        finding
            .with_members(workload.member)
            .with_partitions(&[skewed]),
    )
}

/// Returns the evidence if a partition is skewed. It must also make up half of its owner's load,
/// because otherwise more members would help.
fn compare_load(lag: &PartitionLag, typical: TypicalLoad, owner: &Workload) -> Option<String> {
    let is_skewed = |load: f64, typical: f64, owner_load: f64| {
        load >= typical * SKEW_FACTOR && load * 2.0 >= owner_load
    };
    let name = &lag.name;
    let rate = lag.produce_rate()?;
    if rate > 0.0 {
        return is_skewed(rate, typical.produce_rate, owner.produce_rate()).then(|| {
            let (rate, typical) = (format_rate(rate), format_rate(typical.produce_rate));
            format!("{name} receives {rate}, and a typical partition of the topic {typical}")
        });
    }
    let (records, typical) = (count_retained_records(lag)?, typical.retained_records);
    is_skewed(records, typical, owner.retained_records())
        .then(|| format!("{name} holds {records} records, and a typical partition {typical}"))
}
