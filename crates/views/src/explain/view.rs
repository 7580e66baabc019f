//! The explanation of a partition, as the command and the console show it.

use client::{Loss, ReplicaLog};
use schemars::JsonSchema;
use serde::Serialize;

use super::facts::PartitionSnapshot;
use super::reasons::{self, Candidate, Eligibility};
use super::text;
use crate::remote::TieredPartition;

/// The diagnosis of a partition. Timestamps are Unix milliseconds.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartitionExplanation {
    pub topic: String,
    pub partition: i32,
    /// `good`, or the most severe condition.
    pub state: &'static str,
    pub leader: Option<i32>,
    pub leader_epoch: i32,
    pub in_sync: Vec<i32>,
    /// The eligible leader replicas (ELR).
    pub eligible: Vec<i32>,
    pub last_known_eligible: Vec<i32>,
    pub min_in_sync_replicas: usize,
    pub unclean_leader_election: bool,
    /// The replicas that a reassignment is adding.
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    pub replicas: Vec<ExplainedReplica>,
    /// Omitted if the topic is not tiered, or the leader does not report it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub storage: Option<TieredPartition>,
    /// The causes of the state.
    pub reasons: Vec<String>,
    /// The leader candidates, best first.
    pub candidates: Vec<LeaderCandidate>,
    /// Past truncations that discarded records, newest first.
    pub lost: Vec<RecordedLoss>,
    /// Suggested actions, best first.
    pub advice: Vec<String>,
}

/// A replica and its log. Values that its broker did not report are null.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ExplainedReplica {
    pub broker: i32,
    /// `leader`, `in sync`, `eligible`, `being added` or `out of sync`.
    pub role: &'static str,
    /// The broker's state, followed by the reason if the log could not be queried.
    pub state: String,
    pub log_start_offset: Option<i64>,
    pub log_end_offset: Option<i64>,
    pub lag: Option<i64>,
    pub high_watermark: Option<i64>,
    /// The leader epochs, newest first.
    pub epochs: Option<Vec<EpochEndOffset>>,
    pub size_bytes: Option<u64>,
    pub directory: Option<String>,
    pub problems: Vec<ExplainedProblem>,
    pub timestamp_max: Option<i64>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct EpochEndOffset {
    pub epoch: i32,
    pub end_offset: i64,
}

/// A problem that a broker reports for its replica.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ExplainedProblem {
    pub kind: String,
    pub description: String,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LeaderCandidate {
    pub broker: i32,
    /// `leads`, `next`, `on return`, `last known`, `unclean` or `absent`.
    #[serde(rename = "claim")]
    pub eligibility: &'static str,
    /// Null if no loss is known.
    pub loss: Option<ElectionLoss>,
    #[serde(skip)]
    pub description: String,
}

/// The records that electing a replica would discard.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ElectionLoss {
    pub from_offset: i64,
    /// The offset after the last lost record.
    pub to_offset: i64,
    pub records: i64,
    /// The broker that has these records.
    pub held_by: Option<i32>,
    pub committed_at_least: i64,
    pub bytes_about: Option<u64>,
    pub timestamp_after: Option<i64>,
    pub timestamp_until: Option<i64>,
    /// Unreachable replicas that may have more records.
    #[serde(rename = "not_known_of")]
    pub unreachable_replicas: Vec<i32>,
}

/// A truncation that discarded records.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RecordedLoss {
    pub broker: i32,
    /// The time of the truncation.
    pub at: i64,
    pub leader: i32,
    pub leader_epoch: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    /// Number of records that were known to be committed.
    pub committed: i64,
    pub records: u64,
    pub bytes: u64,
    pub first_timestamp: i64,
    pub last_timestamp: i64,
    pub unclean_election: bool,
    #[serde(skip)]
    pub description: String,
}

impl PartitionExplanation {
    pub fn new(facts: &PartitionSnapshot) -> Self {
        let explanation = reasons::explain(facts);
        let state = facts.state.clone();
        let (replicas, candidates) = (state.replicas.iter(), explanation.candidates.iter());
        Self {
            topic: facts.partition.topic.clone(),
            partition: facts.partition.index,
            state: explanation.verdict,
            leader: (state.leader >= 0).then_some(state.leader),
            leader_epoch: state.leader_epoch,
            in_sync: state.in_sync,
            eligible: state.eligible,
            last_known_eligible: state.last_known_eligible,
            min_in_sync_replicas: facts.min_in_sync,
            unclean_leader_election: facts.unclean_enabled,
            adding: state.adding,
            removing: facts.removing.clone(),
            replicas: replicas
                .filter_map(|&id| convert_replica(facts, id))
                .collect(),
            storage: facts.storage.clone(),
            reasons: explanation.reasons,
            candidates: candidates.map(|it| convert_candidate(facts, it)).collect(),
            lost: facts.losses().into_iter().map(convert_loss).collect(),
            advice: explanation.advice,
        }
    }
}

impl ExplainedReplica {
    pub fn latest_epoch(&self) -> Option<i32> {
        Some(self.epochs.as_ref()?.first()?.epoch)
    }
}

fn convert_replica(facts: &PartitionSnapshot, broker: i32) -> Option<ExplainedReplica> {
    let replica = facts.replicas.get(&broker)?;
    let log = replica.log.as_ref().ok();
    let epochs = |log: &ReplicaLog| {
        let epochs = log.epochs.iter().map(|it| EpochEndOffset {
            epoch: it.epoch,
            end_offset: it.end,
        });
        epochs.collect()
    };
    let problems = replica.problems.iter().map(|it| ExplainedProblem {
        kind: it.kind.clone(),
        description: it.description.clone(),
    });
    Some(ExplainedReplica {
        broker,
        role: text::role_label(facts, broker),
        state: text::state_label(replica),
        log_start_offset: log.map(|log| log.start),
        log_end_offset: log.map(|log| log.end),
        lag: lag(facts, broker),
        high_watermark: log.and_then(|log| log.high_watermark),
        epochs: log.map(epochs),
        size_bytes: log.and_then(|log| log.size_bytes),
        directory: log.and_then(|log| log.directory.clone()),
        problems: problems.collect(),
        timestamp_max: log.and_then(|log| log.max_timestamp),
    })
}

/// Returns a replica's lag behind the leader, or behind the longest log if the leader's is
/// unavailable.
fn lag(facts: &PartitionSnapshot, broker: i32) -> Option<i64> {
    let replica_log = facts.log(broker)?;
    let longest = || {
        let logs = facts.replicas.keys().filter_map(|&id| facts.log(id));
        logs.map(|log| log.end).max()
    };
    let end = match facts.log(facts.state.leader) {
        Some(leader) => leader.end,
        None => longest()?,
    };
    Some((end - replica_log.end).max(0))
}

fn convert_candidate(facts: &PartitionSnapshot, candidate: &Candidate) -> LeaderCandidate {
    let eligibility = match candidate.eligibility {
        Eligibility::Leader => "leads",
        Eligibility::Ready => "next",
        Eligibility::CompleteButOffline => "on return",
        Eligibility::LastKnown => "last known",
        Eligibility::Unclean => "unclean",
        Eligibility::IncompleteAndOffline => "absent",
    };
    let loss = candidate.loss.as_ref().map(|loss| ElectionLoss {
        from_offset: loss.from,
        to_offset: loss.to,
        records: loss.records(),
        held_by: loss.held_by,
        committed_at_least: loss.committed,
        bytes_about: loss.bytes,
        timestamp_after: loss.after,
        timestamp_until: loss.until,
        unreachable_replicas: loss.unreachable_replicas.clone(),
    });
    LeaderCandidate {
        broker: candidate.broker,
        eligibility,
        loss,
        description: text::describe_candidate(facts, candidate),
    }
}

fn convert_loss((broker, loss): (i32, &Loss)) -> RecordedLoss {
    RecordedLoss {
        broker,
        at: loss.at,
        leader: loss.leader,
        leader_epoch: loss.leader_epoch,
        first_offset: loss.first_offset,
        last_offset: loss.last_offset,
        committed: loss.committed_count(),
        records: loss.records,
        bytes: loss.bytes,
        first_timestamp: loss.first_timestamp,
        last_timestamp: loss.last_timestamp,
        unclean_election: loss.unclean,
        description: text::describe_recorded_loss(broker, loss),
    }
}
