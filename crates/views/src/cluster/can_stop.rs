//! Determines whether nodes can stop without making partitions or the controller unavailable.

use std::collections::BTreeSet;

use client::{ClientError, Cluster, StopCheckError, StopReport};
pub use maintenance_core::Downtime;
use maintenance_core::Shortfall;
use protocol::ErrorCode;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Failure, failure, humanize};

/// The effects of stopping nodes now. The result is not a lock.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StopVerdict {
    pub nodes: Vec<i32>,
    pub can_stop: bool,
    /// Whether the nodes can stop if unavoidable downtime is accepted.
    #[serde(skip)]
    pub can_stop_with_downtime: bool,
    /// The partitions that would reject writes with acks=all.
    pub unwritable: Vec<PartitionShortfall>,
    /// The partitions that have too few replicas to survive any stop.
    pub too_few_replicas: Vec<PartitionShortfall>,
    /// Null if a controller would remain active.
    pub controllers: Option<ControllerShortfall>,
    /// The brokers that are fenced or did not respond.
    pub unavailable_brokers: Vec<i32>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartitionShortfall {
    pub topic: String,
    pub partition: i32,
    /// The in-sync replicas that would remain.
    pub remaining: Vec<i32>,
    pub required: usize,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ControllerShortfall {
    /// The caught-up controllers that would remain.
    pub remaining: Vec<i32>,
    pub required: usize,
    /// Whether the quorum has too few voters to survive any stop.
    pub too_few_replicas: bool,
}

/// Checks whether `nodes` can stop together. Fails if information is missing.
pub fn check(
    cluster: &mut Cluster,
    nodes: &[i32],
    downtime: Downtime,
) -> Result<StopVerdict, Failure> {
    let nodes: BTreeSet<i32> = nodes.iter().copied().collect();
    let nodes: Vec<i32> = nodes.into_iter().collect();
    let report = cluster.check_stop(&nodes).map_err(to_failure)?;
    Ok(StopVerdict::new(nodes, report, downtime))
}

impl StopVerdict {
    pub fn new(nodes: Vec<i32>, report: StopReport, downtime: Downtime) -> Self {
        let assessment = &report.assessment;
        let partitions = |is_unavoidable| {
            let all = assessment.partitions.iter();
            all.filter(|(_, it)| it.is_unavoidable == is_unavoidable)
                .map(|(name, shortfall)| PartitionShortfall {
                    topic: name.topic.clone(),
                    partition: name.index,
                    remaining: remaining_ids(shortfall),
                    required: shortfall.required,
                })
                .collect()
        };
        let controllers = assessment.controllers.as_ref();
        Self {
            nodes,
            can_stop: assessment.is_safe(downtime),
            can_stop_with_downtime: assessment.is_safe(Downtime::Accept),
            unwritable: partitions(false),
            too_few_replicas: partitions(true),
            controllers: controllers.map(|shortfall| ControllerShortfall {
                remaining: remaining_ids(shortfall),
                required: shortfall.required,
                too_few_replicas: shortfall.is_unavoidable,
            }),
            unavailable_brokers: report.unavailable_brokers,
        }
    }

    /// Returns each nonempty group of affected partitions, with a heading.
    pub fn partition_groups(&self) -> impl Iterator<Item = (String, &[PartitionShortfall])> {
        let groups = [
            (&self.unwritable, "would be unwritable"),
            (
                &self.too_few_replicas,
                "with too few replicas to survive any stop",
            ),
        ];
        let groups = groups.into_iter().filter(|(it, _)| !it.is_empty());
        groups.map(|(partitions, problem)| {
            let count = humanize::count(partitions.len(), "partition");
            (format!("{count} {problem}"), partitions.as_slice())
        })
    }
}

impl PartitionShortfall {
    /// Returns a phrase that starts with "needs".
    pub fn describe(&self) -> String {
        describe_shortfall(&self.remaining, self.required, "in-sync replica", "broker")
    }
}

impl ControllerShortfall {
    /// Returns a phrase that starts with "needs".
    pub fn describe(&self) -> String {
        describe_shortfall(&self.remaining, self.required, "controller", "node")
    }
}

fn describe_shortfall(remaining: &[i32], required: usize, member: &str, node: &str) -> String {
    let remaining = match remaining {
        [] => "none".to_owned(),
        ids => format!("only {}", humanize::nodes(node, ids)),
    };
    let required = humanize::count(required, member);
    format!("needs {required}, but {remaining} would remain")
}

fn remaining_ids(shortfall: &Shortfall) -> Vec<i32> {
    shortfall.remaining.iter().map(|id| id.0).collect()
}

fn to_failure(error: StopCheckError) -> Failure {
    let message = format!("cannot determine whether stopping is safe: {error}");
    let unknown = Failure::new(
        failure::FAILED,
        &message,
        "`highwater cluster health` shows the cluster's problems.",
    );
    let denied = Failure::new(
        failure::REJECTED,
        message,
        "Allow DESCRIBE on the cluster, and DESCRIBE and DESCRIBE_CONFIGS on all topics.",
    );
    match error {
        StopCheckError::UnknownNode(_) => {
            let remedy = "`highwater cluster describe` shows the nodes.";
            Failure::new(failure::USAGE, error.to_string(), remedy)
        }
        StopCheckError::HiddenTopics(_) => {
            let code = ErrorCode::TopicAuthorizationFailed.code();
            denied.with_cause(ClientError::rejected("describing topics", code, None))
        }
        StopCheckError::Request(cause) if cause.is_denied() => denied.with_cause(cause),
        StopCheckError::Request(cause) => unknown.with_cause(cause),
        StopCheckError::NoController | StopCheckError::NoMinInSync(_) => unknown,
    }
}
