//! Simulated consumers of both protocols, for the random histories.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use coordinator_core::Ticket;
use types::{PartitionIndex, TopicName, Uuid};

use super::fixture::*;
use crate::classic::Subscription;
use crate::tests::cluster::TestCluster;
use crate::tests::random::Random;
use crate::tests::simulation::*;
use crate::*;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ClientKind {
    Consumer,
    /// A classic consumer that gives up all partitions before it joins.
    Eager,
    /// A classic consumer that keeps its partitions during a rebalance.
    Cooperative,
}

#[derive(Debug)]
pub(super) struct Client {
    pub(super) kind: ClientKind,
    pub(super) member: MemberId,
    pub(super) instance: Option<InstanceId>,
    /// The member epoch or generation.
    pub(super) epoch: i32,
    /// The partitions that the client consumes.
    pub(super) owned: Assignment,
    /// Whether the next request must be a full heartbeat or a JoinGroup request.
    pub(super) must_resend_state: bool,
    topics: BTreeSet<TopicName>,
    regex: &'static str,
    /// The last assignment received. The client takes its time to revoke other partitions.
    assigned: Assignment,
    /// The owned partitions in the last request that had any list.
    reported: Assignment,
    pending: Option<Ticket>,
}

impl Client {
    pub(super) fn start(
        kind: ClientKind,
        instance: Option<InstanceId>,
        random: &mut Random,
    ) -> Self {
        let member = match kind {
            ClientKind::Consumer => format!("m{:04x}", random.below(1 << 16)),
            ClientKind::Eager | ClientKind::Cooperative => String::new(),
        };
        Self {
            kind,
            member: member.as_str().into(),
            instance,
            epoch: 0,
            owned: Assignment::new(),
            must_resend_state: true,
            topics: topic_names(&["t"]),
            regex: "",
            assigned: Assignment::new(),
            reported: Assignment::new(),
            pending: None,
        }
    }

    pub(super) fn subscribed_topics(&self, cluster: &TestCluster) -> BTreeSet<TopicName> {
        let mut topics = self.topics.clone();
        if !self.regex.is_empty() {
            topics.append(&mut topics_with_prefix(cluster, self.regex));
        }
        topics
    }

    pub(super) fn change_subscription(&mut self, random: &mut Random) {
        let choices: [&[&str]; 4] = [&["t"], &["u"], &["t", "u"], &[]];
        self.topics = topic_names(choices[random.index_below(choices.len())]);
        if self.kind == ClientKind::Consumer {
            self.regex = ["", "", "t", "u", "nothing"][random.index_below(5)];
        }
        self.must_resend_state = true;
    }

    /// Abandons the pending request, as after a timeout.
    pub(super) fn lose_response(&mut self) {
        self.must_resend_state |= self.pending.take().is_some();
    }

    pub(super) fn leave(&self, simulation: &mut Simulation) {
        if self.kind == ClientKind::Consumer {
            let epoch = if self.instance.is_some() { -2 } else { -1 };
            simulation.send_consumer_heartbeat(ConsumerHeartbeat {
                instance_id: self.instance.clone(),
                ..heartbeat(self.member.as_str(), epoch)
            });
        } else if self.instance.is_none() {
            let request = Leave {
                group: GROUP.into(),
                members: vec![LeavingMember {
                    member: self.member.clone(),
                    instance_id: None,
                }],
            };
            let ticket = simulation.new_ticket();
            simulation.run(|groups, step| groups.leave(ticket, &request, step));
        }
    }

    /// Handles the response to the pending request, or sends the next request.
    pub(super) fn poll(&mut self, simulation: &mut Simulation, random: &mut Random) {
        if let Some(ticket) = self.pending {
            if let Some(response) = simulation.responses.remove(&ticket) {
                self.pending = None;
                self.handle_response(response, simulation);
            }
        } else if self.kind == ClientKind::Consumer {
            if random.one_in(2) {
                self.owned = self.owned.intersection(&self.assigned);
            }
            self.send_consumer_heartbeat(simulation);
        } else if std::mem::take(&mut self.must_resend_state) {
            self.send_join(simulation, random);
        } else {
            let request = Heartbeat {
                group: GROUP.into(),
                member: self.member.clone(),
                instance_id: self.instance.clone(),
                generation: Generation(self.epoch),
            };
            let ticket = *self.pending.insert(simulation.new_ticket());
            simulation.run(|groups, step| groups.heartbeat(ticket, &request, step));
        }
    }

    fn send_consumer_heartbeat(&mut self, simulation: &mut Simulation) {
        let is_full = std::mem::take(&mut self.must_resend_state);
        let reports_partitions = is_full || self.owned != self.reported;
        self.reported = self.owned.clone();
        self.pending = Some(simulation.send_consumer_heartbeat(ConsumerHeartbeat {
            instance_id: self.instance.clone(),
            rebalance_timeout_ms: is_full.then_some(30_000),
            topics: is_full.then(|| self.topics.clone()),
            regex: is_full.then(|| self.regex.into()),
            owned_partitions: reports_partitions.then(|| self.owned.clone()),
            ..heartbeat(self.member.as_str(), self.epoch)
        }));
    }

    fn send_join(&mut self, simulation: &mut Simulation, random: &mut Random) {
        if self.kind == ClientKind::Eager {
            self.owned = Assignment::new();
        }
        self.reported = self.owned.clone();
        let member = self.member.as_str();
        let mut request = classic_join(member, &self.topics, &self.owned, &simulation.cluster);
        request.instance_id.clone_from(&self.instance);
        request.supports_skipping_assignment = false;
        request.member_id_entropy = Uuid::from_u128(u128::from(random.next()));
        self.pending = Some(simulation.join(request));
    }

    fn handle_response(&mut self, response: GroupResponse, simulation: &mut Simulation) {
        match response {
            GroupResponse::ConsumerHeartbeat(Ok(response)) => {
                self.epoch = response.member_epoch.0;
                if let Some(assignment) = response.assignment {
                    self.owned = self.owned.union(&assignment);
                    self.assigned = assignment;
                }
            }
            GroupResponse::Join(Ok(joined)) => {
                self.member = joined.member.clone();
                self.epoch = joined.generation.0;
                let assignments = assign_cooperatively(&joined.members, &simulation.cluster);
                let request = sync_request(&joined, assignments);
                let ticket = *self.pending.insert(simulation.new_ticket());
                simulation.run(|groups, step| groups.sync(ticket, request, step));
            }
            GroupResponse::Sync(Ok(synced)) => {
                self.owned = decode_classic_assignment(&synced.assignment, &simulation.cluster);
                self.must_resend_state |= !self.reported.is_subset(&self.owned);
            }
            GroupResponse::Heartbeat(Ok(())) => {}
            GroupResponse::Join(Err(failure)) => {
                if failure.error == GroupError::MemberIdRequired {
                    self.member = failure.member;
                }
                self.handle_error(failure.error);
            }
            GroupResponse::ConsumerHeartbeat(Err(ConsumerHeartbeatError::Group(error)))
            | GroupResponse::Sync(Err(error))
            | GroupResponse::Heartbeat(Err(error)) => self.handle_error(error),
            other => panic!("unexpected response {other:?}"),
        }
    }

    fn handle_error(&mut self, error: GroupError) {
        self.must_resend_state = true;
        match error {
            GroupError::NotAvailable
            | GroupError::NotCoordinator
            | GroupError::NotAppended
            | GroupError::MemberIdRequired
            | GroupError::UnreleasedInstance
            | GroupError::RebalanceInProgress => return,
            GroupError::UnknownMember | GroupError::FencedInstance => {
                if self.kind != ClientKind::Consumer {
                    self.member = MemberId::default();
                }
            }
            GroupError::FencedMemberEpoch { .. }
            | GroupError::IllegalGeneration
            | GroupError::GroupNotFound
            | GroupError::NotConsumerGroup => {}
            other => panic!("unexpected error {other:?}"),
        }
        self.epoch = 0;
        self.owned = Assignment::new();
        self.assigned = Assignment::new();
    }
}

/// Computes a classic leader's assignment, which withholds partitions that another member owns.
fn assign_cooperatively(members: &[JoinedMember], cluster: &TestCluster) -> Vec<(MemberId, Bytes)> {
    let parse = |member: &JoinedMember| Subscription::parse(&member.metadata).expect("valid");
    let subscriptions: Vec<Subscription> = members.iter().map(parse).collect();
    let owned: Vec<Assignment> = subscriptions
        .iter()
        .map(|subscription| subscription.owned_partitions.resolve(cluster))
        .collect();
    let mut assigned: BTreeMap<usize, Vec<_>> = BTreeMap::new();
    for (name, (topic, partitions)) in &cluster.topics {
        let subscribers = (0..members.len()).filter(|&i| subscriptions[i].topics.contains(name));
        for (index, subscriber) in (0..).take(*partitions).zip(subscribers.cycle()) {
            let partition = PartitionIndex(index);
            let owner = owned
                .iter()
                .position(|owned| owned.contains(*topic, partition));
            if owner.is_none_or(|owner| owner == subscriber) {
                assigned
                    .entry(subscriber)
                    .or_default()
                    .push((*topic, partition));
            }
        }
    }
    let assignments = members.iter().enumerate().map(|(index, member)| {
        let partitions = assigned.remove(&index).into_iter().flatten().collect();
        (
            member.member.clone(),
            encode_classic_assignment(&partitions, cluster),
        )
    });
    assignments.collect()
}
