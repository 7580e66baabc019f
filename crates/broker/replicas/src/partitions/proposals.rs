//! Sends ISR proposals to the controller with AlterPartition (KIP-497).
//!
//! At most one request is in flight. Proposals that arrive in the meantime are queued and sent
//! together in the next request.

use std::collections::BTreeMap;
use std::sync::Arc;

use environment::CallError;
use protocol::ErrorCode;
use protocol::messages::alter_partition::request::{BrokerState, PartitionData, TopicData};
use protocol::messages::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, response,
};
use replica_core::{IsrProposal, LeaderRecovery, ProposalOutcome};
use types::{BrokerId, LeaderEpoch, PartitionEpoch, PartitionIndex, TopicId};

use super::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::shared::ImageView;
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

/// The queued and in-flight ISR proposals. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct Proposals {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    queued: BTreeMap<PartitionKey, (Arc<HostedPartition>, IsrProposal)>,
    in_flight: BTreeMap<PartitionKey, (Arc<HostedPartition>, IsrProposal)>,
}

impl State {
    /// Keeps the later of two proposals for a partition, which waits only for that one. Threads
    /// queue them after releasing the partition lock, and therefore in any order.
    fn enqueue(&mut self, partition: Arc<HostedPartition>, proposal: IsrProposal) {
        let key = (partition.topic_id, partition.name.partition);
        let order = |replica: &HostedPartition, it: &IsrProposal| {
            (replica.serial, it.leader_epoch, it.partition_epoch)
        };
        let is_outdated = self
            .queued
            .get(&key)
            .is_some_and(|(replica, queued)| order(replica, queued) > order(&partition, &proposal));
        if !is_outdated {
            self.queued.insert(key, (partition, proposal));
        }
    }
}

impl Replicas {
    /// Queues a proposal, and sends the queue unless a request is in flight.
    pub fn propose_isr(
        &self,
        cx: &mut Context<'_>,
        partition: &Arc<HostedPartition>,
        proposal: &IsrProposal,
    ) {
        self.log_shrink(partition, proposal);
        locked(&self.proposals.state).enqueue(partition.clone(), proposal.clone());
        self.send_proposals(cx);
    }

    /// Logs a proposal that removes followers from the ISR.
    fn log_shrink(&self, partition: &HostedPartition, proposal: &IsrProposal) {
        let image = self.shared.image.load();
        let Some(current) = image.partition(partition.topic_id, partition.name.partition) else {
            return;
        };
        let isr: Vec<String> = proposal
            .members
            .iter()
            .map(|(id, _)| id.to_string())
            .collect();
        let members = current.in_sync.iter().map(ToString::to_string);
        let removed: Vec<String> = members.filter(|id| !isr.contains(id)).collect();
        if !removed.is_empty() {
            tracing::warn!(
                name: "a leader shrinks the ISR", partition = %partition.name,
                removed = %removed.join(","), isr = %isr.join(","),
                "shrinking the ISR: followers have lagged for too long (see \
                 replica.lag.time.max.ms). Check their disks, load and links"
            );
        }
    }

    /// Sends the queued proposals, unless a request is in flight or the broker is not registered.
    pub fn send_proposals(&self, cx: &mut Context<'_>) {
        let Some(epoch) = self.shared.controllers.broker_epoch() else {
            tracing::debug!(name: "an ISR change waits for registration",
                "delaying ISR changes until the broker is registered");
            return;
        };
        let mut state = locked(&self.proposals.state);
        if !state.in_flight.is_empty() || state.queued.is_empty() {
            return;
        }
        state.in_flight = std::mem::take(&mut state.queued);
        let mut topics: BTreeMap<TopicId, Vec<PartitionData>> = BTreeMap::new();
        for ((topic, index), (_, proposal)) in &state.in_flight {
            topics
                .entry(*topic)
                .or_default()
                .push(to_partition_data(*index, proposal));
        }
        drop(state);
        let topics = topics
            .into_iter()
            .map(|(topic_id, partitions)| TopicData {
                topic_id,
                partitions,
            })
            .collect();
        let request = AlterPartitionRequest {
            broker_id: self.shared.id.0,
            broker_epoch: epoch.0,
            topics,
            waits_for_elr: true,
        };
        let to = self.shared.controllers.update_request_target();
        let controller = to.node;
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                replicas.on_alter_partition_response(cx, controller, response);
            });
    }

    fn on_alter_partition_response(
        &self,
        cx: &mut Context<'_>,
        controller: BrokerId,
        result: Result<AlterPartitionResponse, CallError>,
    ) {
        let sent = std::mem::take(&mut locked(&self.proposals.state).in_flight);
        let outcomes = match result {
            Ok(response) if response.error_code == 0 => outcomes_by_partition(response),
            _ => {
                // The outcome is unknown, so resend the whole batch to the next controller.
                self.shared.controllers.note_not_active(controller, None);
                BTreeMap::new()
            }
        };
        let image = self.shared.image.load();
        let mut needs_retry = false;
        for (key, (partition, proposal)) in sent {
            let outcome = outcomes
                .get(&key)
                .cloned()
                .unwrap_or(ProposalOutcome::Unknown);
            if outcome == ProposalOutcome::Unknown {
                needs_retry = true;
                locked(&self.proposals.state).enqueue(partition, proposal);
                continue;
            }
            if outcome == ProposalOutcome::Rejected {
                self.shared.counters.failed_isr_updates.increment();
            }
            partition.change(cx.now, &mut cx.effects, |hosted| {
                let view = ImageView(&image);
                (
                    (),
                    hosted
                        .replica
                        .on_proposal_outcome(cx.now.instant, &proposal, outcome, &view),
                )
            });
        }
        if needs_retry {
            self.shared.deadlines.schedule(
                cx.now.instant + self.shared.controllers.retry_delay(),
                TimerEvent::Task(Task::Proposals),
                cx.out,
            );
        } else {
            self.send_proposals(cx);
        }
    }
}

fn to_partition_data(index: PartitionIndex, proposal: &IsrProposal) -> PartitionData {
    PartitionData {
        partition_index: index.0,
        leader_epoch: proposal.leader_epoch.0,
        new_isr_with_epochs: proposal
            .members
            .iter()
            .map(|(id, epoch)| BrokerState {
                broker_id: id.0,
                broker_epoch: epoch.0,
            })
            .collect(),
        leader_recovery_state: match proposal.recovery {
            LeaderRecovery::Recovered => 0,
            LeaderRecovery::Recovering => 1,
        },
        partition_epoch: proposal.partition_epoch.0,
        ..PartitionData::default()
    }
}

fn outcomes_by_partition(
    response: AlterPartitionResponse,
) -> BTreeMap<PartitionKey, ProposalOutcome> {
    let mut outcomes = BTreeMap::new();
    for topic in response.topics {
        for partition in topic.partitions {
            let key = (topic.topic_id, PartitionIndex(partition.partition_index));
            outcomes.insert(key, proposal_outcome(&partition));
        }
    }
    outcomes
}

fn proposal_outcome(partition: &response::PartitionData) -> ProposalOutcome {
    use ErrorCode as E;
    match E::from_code(partition.error_code) {
        Some(E::None) => ProposalOutcome::Committed {
            in_sync: partition.isr.iter().map(|id| BrokerId(*id)).collect(),
            leader_epoch: LeaderEpoch(partition.leader_epoch),
            partition_epoch: PartitionEpoch(partition.partition_epoch),
        },
        Some(E::IneligibleReplica | E::OperationNotAttempted) => ProposalOutcome::Rejected,
        Some(
            E::UnknownTopicOrPartition
            | E::UnknownTopicId
            | E::FencedLeaderEpoch
            | E::InvalidUpdateVersion
            | E::InvalidRequest
            | E::NewLeaderElected,
        ) => ProposalOutcome::AwaitMetadata,
        _ => ProposalOutcome::Unknown,
    }
}
