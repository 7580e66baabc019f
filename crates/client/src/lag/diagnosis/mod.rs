//! Names the cause of a group's backlog. The diagnosis is a pure function of [`GroupFacts`].
//!
//! The checks run from the most to the least specific. Each one removes the partitions that it
//! explains from the backlog, so that a member that is throttled, for example, is not also called
//! slow. A cause is named only on positive evidence: an unknown figure never counts as zero.

mod backlog;
mod blockers;
mod finding;
mod imbalance;
mod rebalances;
#[cfg(test)]
mod tests;
mod throughput;
mod workload;

use std::time::Duration;

use super::facts::GroupFacts;
use super::figures::{PartitionLag, Unavailable};
use super::format::{format_count, format_duration, join_names};
use crate::GroupState;
use backlog::Backlog;
pub use finding::{Cause, Finding};
use workload::Trend;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Status {
    Healthy,
    /// There is a backlog, but it will be consumed soon without intervention.
    CatchingUp,
    /// A single rebalance is in progress, which pauses some or all members.
    Rebalancing,
    /// At least one cause was found.
    Behind,
    /// The facts are insufficient for any other status.
    Unknown,
}

impl Status {
    /// Returns a stable identifier for scripts.
    pub fn name(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::CatchingUp => "catching_up",
            Self::Rebalancing => "rebalancing",
            Self::Behind => "behind",
            Self::Unknown => "unknown",
        }
    }
}

#[derive(Clone, Debug)]
pub struct Diagnosis {
    pub status: Status,
    /// One sentence that explains the status.
    pub summary: String,
    pub causes: Vec<Finding>,
    /// Problems that do not cause a backlog at present.
    pub warnings: Vec<Finding>,
    /// The checks that lacked their facts, and why.
    pub not_checked: Vec<String>,
}

/// Diagnoses a group. Records that have waited for less than `max_lag` are not a backlog.
pub fn diagnose(facts: &GroupFacts, max_lag: Duration) -> Diagnosis {
    let Some(group) = &facts.group else {
        return Diagnosis {
            status: Status::Behind,
            summary: "The group cannot consume.".to_owned(),
            causes: vec![blockers::describe_offline_coordinator()],
            warnings: Vec::new(),
            not_checked: vec!["members and lag: only the coordinator knows them".to_owned()],
        };
    };
    let mut backlog = Backlog::new(facts, group, max_lag);
    let has_backlog = !backlog.is_explained();
    let mut causes = Vec::new();
    let mut warnings = Vec::new();
    causes.extend(blockers::find_offline_partitions(facts));
    causes.extend(blockers::find_open_transactions(&mut backlog));
    causes.extend(blockers::find_missing_members(&mut backlog));
    causes.extend(blockers::find_throttled_members(&mut backlog));
    if let Some(finding) = rebalances::find_repeated_rebalances(facts) {
        // Rebalances interrupt the other members too, so their rates prove nothing.
        match backlog.take(|_| true).is_empty() {
            true => warnings.push(finding),
            false => causes.push(finding),
        }
    }
    causes.extend(blockers::find_unassigned_partitions(&mut backlog));
    causes.extend(blockers::find_stuck_members(&mut backlog));
    let trend = throughput::analyze_rates(&backlog, &mut causes, &mut warnings);
    warnings.extend(blockers::find_lost_records(facts));
    warnings.extend(blockers::find_offsets_beyond_end(facts));
    let (status, summary) = match causes.is_empty() {
        true if has_backlog => summarize_backlog(group, trend),
        true => summarize_without_backlog(facts, max_lag),
        false => (Status::Behind, "The group is behind.".to_owned()),
    };
    Diagnosis {
        status,
        summary,
        causes,
        warnings,
        not_checked: list_unchecked(facts, group),
    }
}

fn summarize_backlog(group: &GroupState, trend: Trend) -> (Status, String) {
    let is_rebalancing = !group.is_stable() && !group.members.is_empty();
    match trend {
        Trend::CatchingUp(time) => {
            let time = format_duration(time);
            let summary = format!("The group is catching up, and needs about {time} more.");
            (Status::CatchingUp, summary)
        }
        _ if is_rebalancing => {
            let summary = "A rebalance is in progress. Try again when it has finished.";
            (Status::Rebalancing, summary.to_owned())
        }
        _ if group.members.is_empty() && !group.are_members_hidden => {
            let summary = "The group has a backlog that is not known to shrink. It commits without \
                           members, so its consumers assign partitions manually. Check their logs.";
            (Status::Unknown, summary.to_owned())
        }
        Trend::Unmeasured => {
            let summary = "The group has a backlog, but its rates are not known yet. Try again \
                           after its next commits.";
            (Status::Unknown, summary.to_owned())
        }
        Trend::FallingBehind => {
            let summary = "The group is not catching up, and its assignment is unknown.";
            (Status::Unknown, summary.to_owned())
        }
    }
}

fn summarize_without_backlog(facts: &GroupFacts, max_lag: Duration) -> (Status, String) {
    let healthy = format!(
        "The group is healthy: it has no backlog older than {}.",
        format_duration(max_lag)
    );
    let mut partitions = facts.lag.partitions.iter();
    let (status, summary) = if partitions.any(PartitionLag::has_records_without_commit) {
        (
            Status::Unknown,
            "Some partitions have records but no committed offset. Their consumer is not running, \
             has just started, is stuck at its first record, started at the end of the log, or \
             stores its offsets elsewhere.",
        )
    } else if facts.lag.is_partial() {
        (
            Status::Unknown,
            "No backlog was found, but some partitions were not checked.",
        )
    } else if facts.lag.summary().is_none() {
        (
            Status::Unknown,
            "The lag is unknown, because no committed offsets were found.",
        )
    } else {
        (Status::Healthy, healthy.as_str())
    };
    (status, summary.to_owned())
}

fn list_unchecked(facts: &GroupFacts, group: &GroupState) -> Vec<String> {
    let mut unchecked = Vec::new();
    if group.are_members_hidden {
        unchecked.push("members: the user may not describe all of the group's topics".to_owned());
    }
    if facts.lag.has_hidden_topics {
        unchecked.push("the lag of topics that the user may not describe".to_owned());
    }
    if facts.rebalances.is_none() {
        unchecked.push("repeated rebalances: the coordinator does not report them".to_owned());
    }
    if facts.throttling.is_none() {
        unchecked.push("quotas: the brokers do not report throttled clients".to_owned());
    } else if facts.is_throttling_partial {
        let reason = "quotas of other users: the user lacks DESCRIBE_CONFIGS on the cluster";
        unchecked.push(reason.to_owned());
    }
    let mut add_partitions = |reason: &str, is_affected: fn(&PartitionLag) -> bool| {
        let affected = facts.lag.partitions.iter().filter(|lag| is_affected(lag));
        let names: Vec<_> = affected.map(|partition| &partition.name).collect();
        if !names.is_empty() {
            let count = format_count(names.len(), "partition");
            unchecked.push(format!("{count} ({}): {reason}", join_names(names)));
        }
    };
    add_partitions("the user may not describe the topic", |partition| {
        matches!(partition.log, Err(Unavailable::Denied))
    });
    add_partitions("the request to the leader failed", |partition| {
        matches!(partition.log, Err(Unavailable::Failed(_)))
    });
    add_partitions(
        "no committed offset",
        PartitionLag::has_records_without_commit,
    );
    unchecked
}
