//! Collects the state of a cluster, and derives the findings that `health` and `describe` print.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use client::{
    BrokerReports, ClientError, Cluster, FailureTolerance, LogDirectoryState, PartitionName,
    RegisteredBroker, ReplicaProblem, TopicState,
};

use super::partition_counts::PartitionCounts;
use super::quorum::{
    QuorumStatus, VoterState, conflict_finding, duplicate_findings, is_controller_unreachable,
    voters_in,
};
use super::{certificate_expiry, clocks, retention};
use crate::{Failure, humanize};

/// Maximum number of replicas that are listed for each broker and kind of problem.
const REPLICAS_LISTED_MAX: usize = 3;

/// The metadata of a cluster, and the reports of its unfenced brokers.
#[derive(Debug)]
pub struct ClusterStatus {
    pub topics: Vec<TopicState>,
    pub partition_counts: PartitionCounts,
    pub members: Vec<RegisteredBroker>,
    pub quorum: QuorumStatus,
    reports: BrokerReports,
    /// The error if ACLs deny reading `min.insync.replicas`. The partition counts then assume a
    /// value of 1.
    min_in_sync_error: Option<ClientError>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    Healthy,
    Unhealthy,
    /// No problem was found, but a query failed.
    Unknown,
    /// Like `Unknown`, but at least one query failed because ACLs denied it.
    Denied,
}

/// The results of all checks, one line each.
#[derive(Debug, Default)]
pub struct Findings {
    problems: Vec<String>,
    failed_queries: Vec<String>,
    is_denied: bool,
    /// Checks that this cluster does not support. They do not affect the verdict: a cluster must
    /// be able to pass during a rolling upgrade or a migration.
    pub not_checked: Vec<String>,
    /// Findings that need an operator, but do not affect the verdict.
    pub warnings: Vec<String>,
}

impl Findings {
    pub fn verdict(&self) -> Verdict {
        if !self.problems.is_empty() {
            Verdict::Unhealthy
        } else if self.is_denied {
            Verdict::Denied
        } else if !self.failed_queries.is_empty() {
            Verdict::Unknown
        } else {
            Verdict::Healthy
        }
    }

    /// The findings that prevent a healthy verdict.
    pub fn blocking_findings(&self) -> Vec<&str> {
        let lines = self.problems.iter().chain(&self.failed_queries);
        lines.map(String::as_str).collect()
    }

    pub fn as_text(&self) -> String {
        let mut text = String::new();
        for line in self.blocking_findings() {
            text.push_str(&format!("  {line}\n"));
        }
        for warning in &self.warnings {
            text.push_str(&format!("  warning: {warning}\n"));
        }
        for check in &self.not_checked {
            text.push_str(&format!("  not checked: {check}\n"));
        }
        text
    }

    fn add_replica_problems(
        &mut self,
        broker: i32,
        all: &[ReplicaProblem],
        moved: &BTreeSet<&PartitionName>,
    ) {
        let (mut set_aside, problems): (Vec<_>, Vec<_>) =
            all.iter().cloned().partition(ReplicaProblem::is_set_aside);
        set_aside.retain(|it| match it.kind.as_str() {
            // A precaution can follow any crash, and expires by itself.
            "set_aside_precaution" | "set_aside_moved" => false,
            // This follows every reassignment, and is reported as `set_aside` if it lasts.
            "set_aside_unconfirmed" => false,
            // A partition that was never written has no log in a snapshot either.
            "set_aside_backup" => moved.contains(&it.partition),
            _ => true,
        });
        self.problems.extend(replica_findings(broker, &problems));
        self.warnings.extend(replica_findings(broker, &set_aside));
    }

    fn add_unknown_logs(&mut self, broker: i32, paths: &[String]) {
        for path in paths.iter().take(REPLICAS_LISTED_MAX) {
            self.warnings.push(format!(
                "unknown topic: broker {broker} has logs of a topic that the metadata lacks, such \
                 as {path}; read them with `highwater storage strays read PATH`, or remove them"
            ));
        }
        if let more @ 1.. = paths.len().saturating_sub(REPLICAS_LISTED_MAX) {
            self.warnings
                .push(format!("unknown topic: {more} more on broker {broker}"));
        }
    }

    fn add_unknown(&mut self, subject: &str, error: &ClientError) {
        self.is_denied |= error.is_denied();
        let remedy = match error.is_denied() {
            true => "; allow DESCRIBE on the cluster and DESCRIBE_CONFIGS on all topics",
            false => "",
        };
        let line = format!("unknown: {subject} ({error}){remedy}");
        self.failed_queries.push(line);
    }
}

impl ClusterStatus {
    pub fn collect(cluster: &mut Cluster) -> Result<Self, Failure> {
        let topics = cluster.with_adding_replicas(|cluster| cluster.describe_topics(None))?;
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        let (min_isr_by_topic, min_in_sync_error) = match cluster.min_in_sync(&names) {
            Err(error) if error.is_denied() => (BTreeMap::new(), Some(error)),
            min_isr_by_topic => (min_isr_by_topic?, None),
        };
        let mut members = cluster.registered_brokers()?;
        let unfenced = members.iter().filter(|member| !member.fenced);
        let reports = cluster.inspect(unfenced.map(|member| &member.broker), &names);
        mark_fenced(&mut members, &reports);
        let mut quorum = QuorumStatus::from_reports(&reports, cluster.controller_id());
        quorum.remove_departed_observers(&members);
        Ok(Self {
            partition_counts: PartitionCounts::from_topics(&topics, &min_isr_by_topic),
            quorum,
            topics,
            members,
            reports,
            min_in_sync_error,
        })
    }

    /// The brokers that responded and allowed a query of their settings.
    pub fn describable_brokers(&self) -> Vec<i32> {
        let reports = self.reports.iter();
        let reports =
            reports.filter(|(_, it)| it.as_ref().is_ok_and(|it| it.listener_problems.is_ok()));
        reports.map(|(broker, _)| *broker).collect()
    }

    /// The broker failures that all partitions tolerate, if that is known.
    pub fn failure_tolerance(&self) -> Option<FailureTolerance> {
        let is_known = self.min_in_sync_error.is_none();
        self.partition_counts.failure_tolerance.filter(|_| is_known)
    }

    pub fn findings(&self) -> Findings {
        let mut findings = Findings::default();
        self.check_metadata(&mut findings);
        self.check_quorum(&mut findings);
        self.check_brokers(&mut findings);
        if findings.problems.is_empty() {
            self.check_withdrawn_replicas(&mut findings);
        }
        findings
            .problems
            .extend(certificate_expiry::findings(&self.reports));
        findings.warnings.extend(retention::warnings(&self.reports));
        findings.warnings.extend(clocks::warnings(&self.reports));
        findings
    }

    fn check_metadata(&self, findings: &mut Findings) {
        let reports = self.reports.values().flatten();
        if let Some(time) = reports.filter_map(|it| it.unaccepted_rollback).max() {
            findings.problems.push(format!(
                "rolled back: the metadata was found to be restored or partly lost at {}, so \
                 deleted ACLs and users may be back, and newer topics, settings and moves may be \
                 missing; check them, and run `highwater cluster accept-history`, which resumes \
                 retention and compaction",
                humanize::timestamp(time)
            ));
        }
        let fenced = self.members.iter().filter(|member| member.fenced);
        let fenced: Vec<i32> = fenced.map(|member| member.broker.id).collect();
        if !fenced.is_empty() {
            findings.problems.push(format!(
                "fenced: {}; it is down or cannot reach the controller (`highwater cluster \
                 describe`)",
                humanize::nodes("broker", &fenced)
            ));
        }
        let counts = self.partition_counts;
        for (count, state, option) in [
            (counts.offline, "without a leader", "unavailable"),
            (counts.under_min_in_sync, "under min ISR", "under-min-isr"),
            (
                counts.under_replicated,
                "under-replicated",
                "under-replicated",
            ),
        ] {
            if count > 0 {
                findings.problems.push(format!(
                    "{} {state} (`highwater topic describe --{option}`)",
                    humanize::count(count, "partition")
                ));
            }
        }
        if let Some(error) = &self.min_in_sync_error {
            findings.add_unknown("min.insync.replicas and replica problems", error);
        }
    }

    /// Reports the ISR members that cannot be elected. Another finding usually gives the reason.
    fn check_withdrawn_replicas(&self, findings: &mut Findings) {
        let mut withdrawn = self.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions
                .filter(|it| it.offline.iter().any(|id| it.in_sync.contains(id)))
                .map(|it| (&topic.name, it.index))
        });
        if let Some((topic, index)) = withdrawn.next() {
            findings.problems.push(format!(
                "withdrawn: {} with an in-sync replica that cannot lead (`highwater explain \
                 {topic}-{index}`)",
                humanize::count(1 + withdrawn.count(), "partition")
            ));
        }
    }

    fn check_quorum(&self, findings: &mut Findings) {
        match &self.quorum {
            QuorumStatus::Unknown(error) => return findings.add_unknown("the controllers", error),
            QuorumStatus::NoController => {
                return findings.problems.push(
                    "no controller is active, so failed leaders are not replaced; check that a \
                     majority of the controllers or ZooKeeper servers is running and reachable, \
                     and read the controllers' logs, especially after a restore"
                        .to_owned(),
                );
            }
            QuorumStatus::NotSupported(_) => {}
            QuorumStatus::Active(quorum) => {
                findings.problems.extend(conflict_finding(quorum));
                findings.problems.extend(duplicate_findings(quorum));
                for (state, label) in [
                    (VoterState::Silent, "silent"),
                    (VoterState::Lagging, "lagging"),
                    (VoterState::Unreachable, "not reachable at its address"),
                ] {
                    let voters = voters_in(quorum, state);
                    if !voters.is_empty() {
                        let voters = humanize::nodes("controller", &voters);
                        let line = format!("{label}: {voters} (`highwater cluster describe`)");
                        findings.problems.push(line);
                    }
                }
            }
        }
        if !self.quorum.has_fetch_times() {
            let check = "the metadata store's quorum, which is not reported with ZooKeeper or by \
                         Kafka before 3.3";
            findings.not_checked.push(check.to_owned());
        }
    }

    fn check_brokers(&self, findings: &mut Findings) {
        let mut unsupported = Vec::new();
        let problems = self
            .reports
            .values()
            .flatten()
            .flat_map(|it| it.problems.iter().flatten().flatten());
        let moved = problems
            .filter(|it| it.kind == "set_aside_moved")
            .map(|it| &it.partition)
            .collect();
        for (&id, report) in &self.reports {
            let report = match report {
                Ok(report) => report,
                Err(error) => {
                    findings.add_unknown(&format!("the state of broker {id}"), error);
                    continue;
                }
            };
            // Report a broker that cannot reach the controller: its metadata may be stale.
            if let (QuorumStatus::Active(_), Err(error)) = (&self.quorum, &report.quorum)
                && is_controller_unreachable(error)
            {
                findings.problems.push(format!(
                    "disconnected: broker {id} cannot reach the active controller ({error}); \
                     check its network and its log"
                ));
            }
            match &report.directories {
                Ok(all) => findings
                    .problems
                    .extend(all.iter().filter_map(directory_finding)),
                Err(error) => {
                    findings.add_unknown(&format!("the log directories of broker {id}"), error);
                }
            }
            findings.add_unknown_logs(id, &report.unknown_logs);
            match &report.listener_problems {
                Ok(problems) => {
                    let describe =
                        |problem| format!("unusable settings: on broker {id}, {problem}");
                    findings.problems.extend(problems.iter().map(describe));
                }
                Err(error) if error.is_denied() => findings.not_checked.push(format!(
                    "rollbacks and the listeners of broker {id}, which requires DescribeConfigs on \
                     the cluster"
                )),
                Err(error) => findings.add_unknown(&format!("the listeners of broker {id}"), error),
            }
            match &report.problems {
                Ok(Some(problems)) => findings.add_replica_problems(id, problems, &moved),
                Ok(None) => unsupported.push(id),
                Err(error) if error.is_denied() && self.min_in_sync_error.is_some() => {}
                Err(error) => findings.add_unknown(&format!("the replicas of broker {id}"), error),
            }
        }
        if !unsupported.is_empty() {
            findings.not_checked.push(format!(
                "corrupt or failing replicas on {}, which Kafka and older Highwater releases do \
                 not report",
                humanize::nodes("broker", &unsupported)
            ));
        }
    }
}

/// Marks a broker as fenced if any broker reports it as fenced. The broker that returned `members`
/// may have stale metadata, and may not know that it is fenced itself.
fn mark_fenced(members: &mut [RegisteredBroker], reports: &BrokerReports) {
    for member in members {
        let mut reports = reports.values().flatten();
        member.fenced |= reports.any(|report| report.fenced.contains(&member.broker.id));
    }
}

fn directory_finding(directory: &LogDirectoryState) -> Option<String> {
    let (broker, path) = (directory.broker, &directory.path);
    if directory.is_offline {
        Some(format!(
            "offline: log directory {path} of broker {broker}; look at its disk and the log of \
             the broker"
        ))
    } else if directory.is_full {
        Some(format!(
            "full: the volume of log directory {path} of broker {broker}, which refuses records; \
             delete topics or enlarge the volume"
        ))
    } else {
        None
    }
}

fn replica_findings(broker: i32, problems: &[ReplicaProblem]) -> Vec<String> {
    let mut by_kind: BTreeMap<&str, Vec<&ReplicaProblem>> = BTreeMap::new();
    // A full disk is reported once, for its directory.
    for problem in problems.iter().filter(|it| it.kind != "disk_full") {
        by_kind.entry(&problem.kind).or_default().push(problem);
    }
    let mut findings = Vec::new();
    for (kind, problems) in by_kind {
        let label = match kind {
            "set_aside_backup" => "in no backup".to_owned(),
            "set_aside_difference" => "replicas differ".to_owned(),
            "set_aside_files" => "missing files".to_owned(),
            "set_aside_volume" => "missing directory".to_owned(),
            "set_aside_outdated" => "outdated".to_owned(),
            _ => kind.replace('_', " "),
        };
        for problem in problems.iter().take(REPLICAS_LISTED_MAX) {
            let (partition, description) = (&problem.partition, &problem.description);
            findings.push(format!(
                "{label}: {partition} on broker {broker}; {description} (`highwater explain \
                 {partition}`)"
            ));
        }
        if let more @ 1.. = problems.len().saturating_sub(REPLICAS_LISTED_MAX) {
            let more = humanize::count(more, "more replica");
            findings.push(format!("{label}: {more} on broker {broker}"));
        }
    }
    findings
}
