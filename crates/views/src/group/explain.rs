//! Diagnoses the cause of a group's lag from one or two samples.

use std::time::{Duration, Instant};

use client::lag::{Finding, GroupFacts, Status, diagnose};
use client::{ClientError, Cluster};
use schemars::JsonSchema;
use serde::Serialize;

use super::LagFigures;

/// The diagnosis of a group's lag.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupExplanation {
    pub group: String,
    /// `classic` or `consumer`. Null if the group has no coordinator.
    #[serde(rename = "type")]
    pub kind: Option<&'static str>,
    /// `healthy`, `catching_up`, `rebalancing`, `behind` or `unknown`.
    #[serde(serialize_with = "serialize_status")]
    #[schemars(with = "String")]
    pub status: Status,
    /// One sentence that explains the status.
    pub summary: String,
    pub causes: Vec<LagFinding>,
    /// Problems that do not currently cause lag.
    pub warnings: Vec<LagFinding>,
    /// The checks that were skipped, and why.
    pub not_checked: Vec<String>,
    /// Whether the lag omits partitions, which makes it a lower bound.
    pub lag_is_partial: bool,
    #[serde(flatten)]
    pub figures: LagFigures,
}

/// A cause of lag, with its evidence and remedy.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LagFinding {
    /// A stable identifier, such as `no_members` or `open_transaction`.
    pub cause: &'static str,
    pub summary: String,
    pub evidence: Vec<String>,
    pub remedy: String,
    /// The client IDs of the members that are responsible or affected.
    pub client_ids: Vec<String>,
    pub partitions: Vec<LaggingPartition>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LaggingPartition {
    pub topic: String,
    pub partition: i32,
}

/// The facts about a group at one point in time.
///
/// If [`GroupFacts::second_sample_delay`] returns a delay, the caller waits that long and calls
/// [`GroupSample::refine`] before it explains the sample.
#[derive(Clone, Debug)]
pub struct GroupSample {
    pub facts: GroupFacts,
    pub taken_at: Instant,
}

impl GroupSample {
    pub fn take(cluster: &mut Cluster, name: &str) -> Result<Self, ClientError> {
        let facts = cluster.group_facts(name)?;
        Ok(Self {
            facts,
            taken_at: Instant::now(),
        })
    }

    /// Takes a second sample, and derives rates from its difference to this one.
    pub fn refine(&self, cluster: &mut Cluster) -> Result<Self, ClientError> {
        let mut second = Self::take(cluster, &self.facts.name)?;
        second
            .facts
            .compare_with(&self.facts, self.taken_at.elapsed());
        Ok(second)
    }

    /// Diagnoses the group. Records that have waited for less than `max_lag` are not a backlog.
    pub fn explain(&self, max_lag: Duration) -> GroupExplanation {
        let facts = &self.facts;
        let diagnosis = diagnose(facts, max_lag);
        GroupExplanation {
            group: facts.name.clone(),
            kind: facts.group.as_ref().map(|group| group.group_type.name()),
            status: diagnosis.status,
            summary: diagnosis.summary,
            causes: diagnosis.causes.into_iter().map(convert_finding).collect(),
            warnings: diagnosis
                .warnings
                .into_iter()
                .map(convert_finding)
                .collect(),
            not_checked: diagnosis.not_checked,
            lag_is_partial: facts.group.is_none() || facts.lag.is_partial(),
            figures: LagFigures::of_group(&facts.lag),
        }
    }
}

fn convert_finding(finding: Finding) -> LagFinding {
    let partitions = finding.partitions.into_iter().map(|name| LaggingPartition {
        topic: name.topic,
        partition: name.index,
    });
    LagFinding {
        cause: finding.cause.name(),
        summary: finding.summary,
        evidence: finding.evidence,
        remedy: finding.remedy,
        client_ids: finding.client_ids,
        partitions: partitions.collect(),
    }
}

fn serialize_status<S: serde::Serializer>(
    status: &Status,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(status.name())
}
