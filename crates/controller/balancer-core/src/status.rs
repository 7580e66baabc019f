//! The status that the active controller reports, and its JSON encoding.

use serde::{Deserialize, Serialize};

use crate::{Obstacle, Plan};

/// The DescribeConfigs key whose value is an encoded [`Status`].
pub const STATUS_KEY: &str = "highwater.balancer.status";

/// Maximum length of an encoded status, which must fit into a string of Kafka's protocol.
const ENCODED_BYTES_MAX: usize = 32_000;

/// The balancer's state as of its latest plan. Decoding ignores unknown fields and uses defaults
/// for missing ones, so that versions can be mixed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// The value of `highwater.balancer.mode` that the plan was made with.
    pub mode: String,
    /// The value of `highwater.balancer.request` that the plan was made with, if any.
    pub request: Option<String>,
    pub activity: Activity,
    /// Number of ongoing reassignments, whoever started them.
    pub ongoing_moves: u64,
    /// Bytes that the ongoing reassignments have yet to copy.
    pub ongoing_bytes: u64,
    /// Number of planned moves that have not started.
    pub remaining_moves: u64,
    pub remaining_bytes: u64,
    /// Number of moves that mode `full` would make, if the mode is a different one.
    pub advised_moves: u64,
    pub advised_bytes: u64,
    /// The draining brokers, including those that are already empty.
    pub drains: Vec<DrainStatus>,
    /// The obstacles, the most serious first.
    pub obstacles: Vec<Obstacle>,
    /// Number of obstacles that were left out to bound the size of the status.
    pub omitted_obstacles: u64,
    /// The obstacles that ended the last request. Empty if it was completed.
    pub unmet_request: Vec<Obstacle>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Activity {
    /// The controller has not made a plan with the current settings yet.
    #[default]
    Starting,
    /// The mode is `off`.
    Off,
    /// All enabled goals are met.
    Idle,
    /// Moves are in progress or about to start.
    Moving,
    /// Nothing is moving, and only temporary obstacles remain.
    Waiting,
    /// Nothing is moving, and an obstacle may need an operator.
    Blocked,
    /// An activity that a later version introduced.
    #[serde(other)]
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DrainStatus {
    pub broker: i32,
    /// Number of replicas that are still on the broker.
    pub replicas: u64,
    pub bytes: u64,
    /// Whether the node is also a voter of the controller quorum.
    pub is_voter: bool,
    pub is_unregistered: bool,
}

#[derive(Debug, thiserror::Error)]
#[error("the balancer status is malformed: {0}")]
pub struct StatusError(#[from] serde_json::Error);

impl Status {
    /// Summarizes the plan that the controller executes. The caller sets `request`, the advice
    /// and the roles of the draining brokers.
    #[must_use]
    pub fn new(mode: &str, plan: &Plan) -> Self {
        let is_temporary = |obstacle: &Obstacle| obstacle.kind.is_temporary();
        let is_harmless = |obstacle: &Obstacle| obstacle.kind.is_harmless();
        let activity = if plan.copying_moves > 0 || !plan.steps.is_empty() {
            Activity::Moving
        } else if !plan.obstacles.iter().all(is_temporary) {
            Activity::Blocked
        } else if plan.is_finished() && plan.obstacles.iter().all(is_harmless) {
            Activity::Idle
        } else {
            Activity::Waiting
        };
        let draining = plan.brokers.iter().filter(|broker| broker.draining);
        let drains = draining.map(|broker| DrainStatus {
            broker: broker.id.0,
            replicas: broker.before.replicas,
            bytes: broker.before.bytes,
            ..DrainStatus::default()
        });
        Self {
            mode: mode.to_owned(),
            activity,
            ongoing_moves: plan.ongoing_moves,
            ongoing_bytes: plan.ongoing_bytes,
            remaining_moves: plan.moves.len() as u64,
            remaining_bytes: plan.bytes(),
            drains: drains.collect(),
            obstacles: plan.obstacles.clone(),
            ..Self::default()
        }
    }

    /// Encodes the status as JSON, without the least serious obstacles if it would be too long.
    #[must_use]
    pub fn encode(&self) -> String {
        let mut status = self.clone();
        loop {
            let text = serde_json::to_string(&status).expect("a status has no maps");
            if text.len() <= ENCODED_BYTES_MAX || status.obstacles.is_empty() {
                return text;
            }
            let kept = status.obstacles.len() / 2;
            status.omitted_obstacles += (status.obstacles.len() - kept) as u64;
            status.obstacles.truncate(kept);
        }
    }

    /// Decodes the result of [`Status::encode`].
    pub fn decode(text: &str) -> Result<Self, StatusError> {
        Ok(serde_json::from_str(text)?)
    }
}
