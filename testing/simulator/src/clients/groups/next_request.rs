//! Chooses the next request of each consumer and of the offset reader.

use codec::Frame;
use environment::Endpoint;
use types::BrokerId;

use super::{Caller, GroupWorkload, Phase, RequestKind, State, requests};

impl GroupWorkload {
    fn random_broker(&self, state: &mut State) -> Option<(BrokerId, Endpoint)> {
        let index = usize::try_from(state.random.below(self.bootstrap.len() as u64)).unwrap_or(0);
        let endpoint = self.bootstrap.get(index).cloned()?;
        Some((BrokerId(i32::try_from(index).unwrap_or(0) + 1), endpoint))
    }

    /// Returns a caller's next request and its target, or `None` to skip this turn.
    pub(super) fn next_request(
        &self,
        state: &mut State,
        caller: Caller,
    ) -> Option<(RequestKind, Frame, (BrokerId, Endpoint))> {
        let topic = &self.settings.topic;
        let Some(number) = caller else {
            if !state.is_topic_created {
                let any = self.random_broker(state)?;
                return Some((
                    RequestKind::Create,
                    requests::create_topic(topic, self.settings.partitions),
                    any,
                ));
            }
            let Some(target) = state.coordinator.clone() else {
                return Some((
                    RequestKind::Find,
                    requests::find_coordinator(),
                    self.random_broker(state)?,
                ));
            };
            let acknowledged = state.summary.acknowledged.clone();
            let stable = state.random.below(2) == 0;
            let frame = requests::fetch_offsets(topic, self.settings.partitions, stable);
            let from = target.0;
            return Some((RequestKind::Read { acknowledged, from }, frame, target));
        };
        let consumer = state.consumers.get(number)?;
        let (member, generation) = (consumer.member.clone(), consumer.generation);
        let Some(target) = consumer
            .coordinator
            .clone()
            .filter(|_| consumer.phase != Phase::FindCoordinator)
        else {
            return Some((
                RequestKind::Find,
                requests::find_coordinator(),
                self.random_broker(state)?,
            ));
        };
        match &consumer.phase {
            Phase::FindCoordinator | Phase::Join => {
                Some((RequestKind::Join, requests::join(&member, topic), target))
            }
            Phase::Sync { members } => {
                let assigned = assignments(members, self.settings.partitions);
                Some((
                    RequestKind::Sync,
                    requests::sync(&member, generation, &assigned),
                    target,
                ))
            }
            Phase::Stable => {
                let partitions = consumer.partitions.clone();
                self.stable_member_request(state, number, &member, generation, &partitions)
                    .map(|(kind, frame)| (kind, frame, target))
            }
        }
    }

    fn stable_member_request(
        &self,
        state: &mut State,
        number: usize,
        member: &str,
        generation: i32,
        partitions: &[i32],
    ) -> Option<(RequestKind, Frame)> {
        match state.random.below(200) {
            0 => {
                // Abandon the membership without leaving, so that the session has to expire.
                state.reset_member(number);
                None
            }
            1 => Some((RequestKind::Leave, requests::leave(member))),
            2 => {
                let consumer = state.consumers.get_mut(number)?;
                consumer.phase = Phase::Join;
                None
            }
            3..10 => self.stale_commit(state, number).or_else(|| {
                Some((
                    RequestKind::Heartbeat,
                    requests::heartbeat(member, generation),
                ))
            }),
            10..80 => Some((
                RequestKind::Heartbeat,
                requests::heartbeat(member, generation),
            )),
            _ if !state.is_committing || partitions.is_empty() => Some((
                RequestKind::Heartbeat,
                requests::heartbeat(member, generation),
            )),
            _ => {
                let index =
                    usize::try_from(state.random.below(partitions.len() as u64)).unwrap_or(0);
                let partition = *partitions.get(index)?;
                let to = state.consumers.get(number)?.coordinator.as_ref()?.0;
                state.next_offset += 1;
                let offset = state.next_offset;
                let frame =
                    requests::commit(member, generation, &self.settings.topic, partition, offset);
                Some((
                    RequestKind::Commit {
                        partition,
                        offset,
                        to,
                    },
                    frame,
                ))
            }
        }
    }

    /// Builds a commit with the consumer's previous generation, which the coordinator must reject.
    fn stale_commit(&self, state: &mut State, number: usize) -> Option<(RequestKind, Frame)> {
        let newest = state.newest_generation;
        let (member, generation) = state
            .consumers
            .get_mut(number)?
            .previous_membership
            .take()?;
        if generation >= newest {
            return None;
        }
        let partition = i32::try_from(state.random.below(4)).ok()?;
        let frame = requests::commit(&member, generation, &self.settings.topic, partition, 0);
        let kind = RequestKind::LateCommit {
            generation,
            now: newest,
        };
        Some((kind, frame))
    }
}

/// Assigns the partitions to the members round-robin.
fn assignments(members: &[String], partitions: i32) -> Vec<(String, String)> {
    if members.is_empty() {
        return Vec::new();
    }
    let mut assigned: Vec<(String, String)> = members
        .iter()
        .map(|member| (member.clone(), String::new()))
        .collect();
    for (partition, index) in (0..partitions).zip((0..members.len()).cycle()) {
        if let Some((_, text)) = assigned.get_mut(index) {
            text.push_str(&format!("{partition} "));
        }
    }
    assigned
}
