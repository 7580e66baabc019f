//! The result of the health check.

use client::TopicState;
use schemars::JsonSchema;
use serde::Serialize;

use super::{ClusterStatus, PartitionCounts, Verdict};

/// Maximum number of unreplicated topics that are named.
const TOPICS_LISTED_MAX: usize = 5;

/// The result of the health check.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ClusterHealth {
    pub healthy: bool,
    /// `healthy`, `unhealthy` or `unknown`.
    pub state: &'static str,
    #[serde(skip)]
    pub verdict: Verdict,
    /// The problems and failed queries that prevent a healthy verdict.
    pub findings: Vec<String>,
    /// The checks that this cluster does not support.
    pub not_checked: Vec<String>,
    /// The findings that do not affect the verdict, such as records that were set aside.
    pub warnings: Vec<String>,
    /// Null if there are no partitions, or if `min.insync.replicas` is unknown.
    pub survives: Option<ToleratedFailures>,
    /// Null if it is unknown, or if the quorum has no working majority.
    pub controller_failures_tolerated: Option<usize>,
    #[serde(flatten)]
    pub counts: PartitionCounts,
    /// An abbreviated list of the topics with one replica, if there are any.
    #[serde(skip)]
    pub unreplicated_topics: Option<String>,
}

/// The number of broker failures that every partition tolerates.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
pub struct ToleratedFailures {
    /// For writes with acks=all. Null if a partition already rejects them.
    pub writes: Option<usize>,
    /// Null if a partition already has no leader.
    pub reads: Option<usize>,
    /// Permanent failures after which all acknowledged records still exist.
    pub acknowledged: usize,
}

impl ClusterHealth {
    pub fn new(status: &ClusterStatus) -> Self {
        let findings = status.findings();
        let verdict = findings.verdict();
        Self {
            healthy: verdict == Verdict::Healthy,
            state: match verdict {
                Verdict::Healthy => "healthy",
                Verdict::Unhealthy => "unhealthy",
                Verdict::Unknown | Verdict::Denied => "unknown",
            },
            verdict,
            findings: findings
                .blocking_findings()
                .into_iter()
                .map(str::to_owned)
                .collect(),
            not_checked: findings.not_checked,
            warnings: findings.warnings,
            survives: status.failure_tolerance().map(|it| ToleratedFailures {
                writes: it.writes,
                reads: it.reads,
                acknowledged: it.acknowledged,
            }),
            controller_failures_tolerated: status.quorum.failures_tolerated(),
            counts: status.partition_counts,
            unreplicated_topics: list_unreplicated_topics(&status.topics),
        }
    }
}

fn list_unreplicated_topics(topics: &[TopicState]) -> Option<String> {
    let unreplicated = topics.iter().filter(|topic| {
        let mut partitions = topic.partitions.iter();
        partitions.any(|partition| partition.replication_factor() == 1)
    });
    let mut names: Vec<String> = unreplicated.map(|topic| topic.name.clone()).collect();
    if names.is_empty() {
        return None;
    }
    if names.len() > TOPICS_LISTED_MAX {
        let omitted = names.split_off(TOPICS_LISTED_MAX).len();
        names.push(format!("and {omitted} more"));
    }
    Some(names.join(", "))
}
