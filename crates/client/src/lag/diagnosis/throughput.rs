//! Compares consume and produce rates to find out why members that advance do not catch up.

use std::time::Duration;

use super::backlog::Backlog;
use super::finding::{Cause, Finding, describe_member};
use super::imbalance::{TypicalLoads, find_skewed_partition, find_slow_member};
use super::workload::{Trend, Workload, split_by_owner};
use crate::lag::figures::PartitionLag;
use crate::lag::format::{format_count, format_duration, join_names};
use crate::{GroupMember, GroupType};

/// Adds the findings about the unexplained backlog, and returns its worst trend.
pub(super) fn analyze_rates(
    backlog: &Backlog,
    causes: &mut Vec<Finding>,
    warnings: &mut Vec<Finding>,
) -> Trend {
    let workloads = split_by_owner(backlog);
    let loads = TypicalLoads::new(&backlog.facts.lag.partitions);
    // Rates that were measured across a rebalance say little about the current owners.
    let since_rebalance = backlog.since_rebalance().unwrap_or(Duration::MAX);
    let is_settled = backlog.group.is_stable() && since_rebalance >= backlog.max_lag;
    let mut overloaded = Vec::new();
    let mut worst = Trend::CatchingUp(Duration::ZERO);
    for workload in &workloads {
        if workload.behind.is_empty() {
            continue;
        }
        let trend = match workload.trend() {
            Trend::FallingBehind if workload.member.is_some() && !is_settled => Trend::Unmeasured,
            trend => trend,
        };
        worst = worst.max(trend);
        let imbalance = find_slow_member(workload, &workloads)
            .or_else(|| find_skewed_partition(workload, &loads));
        match (trend, imbalance) {
            (Trend::CatchingUp(_), Some(finding)) => finding.add_to(warnings),
            (Trend::FallingBehind, Some(finding)) => finding.add_to(causes),
            (Trend::FallingBehind, None) if workload.member.is_some() => overloaded.push(workload),
            _ => {}
        }
    }
    let idle = find_idle_members(backlog, &overloaded);
    match overloaded.is_empty() {
        true => warnings.extend(idle),
        false => causes.push(idle.unwrap_or_else(|| describe_overload(backlog, &overloaded))),
    }
    worst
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
    let finding = if backlog.group.group_type == GroupType::Share {
        Finding::new(
            Cause::InsufficientCapacity,
            "The members of the share group cannot keep up.",
            "Start more consumers; they can share a partition. If members are idle, raise the \
             group's share.partition.max.record.locks.",
        )
    } else if overloaded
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
