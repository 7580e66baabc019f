//! The state of one classic group, and the operations that need no timers or log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordinator_core::Ticket;
use lag_core::RebalanceHistory;
use types::{Instant, Timestamp, TopicName};

use super::member::{Member, Session, distinct_protocols};
use super::subscription::{CONSUMER_PROTOCOL_TYPE, subscribed_topics};
use crate::{
    Generation, GroupError, GroupId, GroupMetadata, GroupRecord, InstanceId, JoinProtocol,
    JoinedMember, MemberId,
};

/// The lifecycle state of a group.
///
/// | from | to | when |
/// |---|---|---|
/// | Empty | PreparingRebalance | the first member joins |
/// | PreparingRebalance | CompletingRebalance | all members have joined, or the timeout expires |
/// | PreparingRebalance | Empty | no members remain |
/// | CompletingRebalance | Stable | the leader's assignment is committed |
/// | CompletingRebalance, Stable | PreparingRebalance | membership or member metadata changes |
/// | Empty | Dead | the group's tombstone is appended |
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum GroupState {
    /// The group has no members, but may have offsets.
    Empty,
    /// Waiting for members to join the next generation.
    PreparingRebalance,
    /// Waiting for the leader's assignment.
    CompletingRebalance,
    /// The assignment is committed and available to every member.
    Stable,
    /// The group will be removed once its tombstone is committed.
    Dead,
}

impl GroupState {
    /// Returns Kafka's name for the state.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
            Self::Dead => "Dead",
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct JoinPhaseTimer {
    pub(crate) until: Instant,
    /// Set only during the first rebalance of an empty group.
    pub(crate) initial: Option<InitialDelay>,
}

/// The initial rebalance delay. While new members keep arriving, the delay is extended in steps of
/// `increment` until `remaining` is used up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InitialDelay {
    pub(crate) increment: Duration,
    pub(crate) remaining: Duration,
}

#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) id: GroupId,
    pub(crate) state: GroupState,
    /// Whether the current rebalance started from the empty state.
    pub(crate) is_initial_rebalance: bool,
    /// Time of the last state change, or `None` if the log does not record it.
    pub(crate) state_changed_at: Option<Timestamp>,
    pub(crate) protocol_type: Option<Arc<str>>,
    pub(crate) protocol: Option<Arc<str>>,
    pub(crate) generation: Generation,
    pub(crate) leader: Option<MemberId>,
    pub(crate) members: BTreeMap<MemberId, Member>,
    pub(crate) static_members: BTreeMap<InstanceId, MemberId>,
    /// Member IDs that were handed out but have not joined yet, with their expiry times.
    pub(crate) pending_joins: BTreeMap<MemberId, Instant>,
    /// Members of the current generation that have not sent SyncGroup yet.
    pub(crate) pending_syncs: BTreeSet<MemberId>,
    /// Subscribed topics, or `None` if this is not a consumer group or a subscription cannot be
    /// parsed.
    pub(crate) subscribed_topics: Option<BTreeSet<TopicName>>,
    /// Whether a member has joined since the initial rebalance delay was last extended.
    pub(crate) new_member_added: bool,
    pub(crate) join_wait: Option<JoinPhaseTimer>,
    pub(crate) sync_deadline: Option<Instant>,
    /// Whether a record for the group has been committed. The group is hidden until then.
    pub(crate) is_durable: bool,
    /// Whether the group was loaded from a record without a leader, which means that nobody has
    /// computed an assignment for its members.
    pub(crate) was_loaded_without_leader: bool,
    pub(crate) rebalances: RebalanceHistory,
    awaiting_join_count: usize,
    /// Number of members that support each protocol.
    protocol_counts: BTreeMap<Arc<str>, usize>,
}

impl Group {
    pub(crate) fn new(id: GroupId, now: Option<Timestamp>) -> Self {
        Self {
            id,
            state: GroupState::Empty,
            is_initial_rebalance: false,
            state_changed_at: now,
            protocol_type: None,
            protocol: None,
            generation: Generation(0),
            leader: None,
            members: BTreeMap::new(),
            static_members: BTreeMap::new(),
            pending_joins: BTreeMap::new(),
            pending_syncs: BTreeSet::new(),
            subscribed_topics: None,
            new_member_added: false,
            join_wait: None,
            sync_deadline: None,
            is_durable: false,
            was_loaded_without_leader: false,
            rebalances: RebalanceHistory::default(),
            awaiting_join_count: 0,
            protocol_counts: BTreeMap::new(),
        }
    }

    /// Restores a group from its record. The caller must start the members' sessions.
    pub(crate) fn from_record(id: GroupId, value: GroupMetadata) -> Self {
        let mut group = Self::new(id, None);
        let protocol = value.protocol.clone().unwrap_or_default();
        for member in value.members {
            // If the record lists a member twice, the last entry applies.
            group.remove(&member.member);
            let rebalance_timeout_ms = if member.rebalance_timeout_ms < 0 {
                member.session_timeout_ms
            } else {
                member.rebalance_timeout_ms
            };
            group.insert(Member {
                id: member.member,
                instance: member.instance_id,
                client_id: member.client_id,
                client_host: member.client_host,
                rebalance_timeout_ms,
                session_timeout_ms: member.session_timeout_ms,
                protocols: vec![JoinProtocol {
                    name: protocol.clone(),
                    metadata: member.subscription,
                }],
                assignment: member.assignment,
                is_new: false,
                awaiting_join: None,
                awaiting_sync: None,
                session: Session {
                    deadline: Instant::NEVER,
                    timer_at: Instant::NEVER,
                },
                replacement: None,
            });
        }
        group.state = if group.members.is_empty() {
            GroupState::Empty
        } else {
            GroupState::Stable
        };
        group.state_changed_at = (value.current_state_timestamp != Timestamp::NONE)
            .then_some(value.current_state_timestamp);
        group.protocol_type = (!value.protocol_type.is_empty()).then_some(value.protocol_type);
        group.protocol = value.protocol;
        group.generation = value.generation;
        group.was_loaded_without_leader = value.leader.is_none() && !group.members.is_empty();
        // Replace a leader that is not a member, because it could never send an assignment.
        let leader = value
            .leader
            .filter(|leader| group.members.contains_key(leader));
        group.leader = leader.or_else(|| group.members.keys().next().cloned());
        group.subscribed_topics = group.read_subscriptions();
        group.is_durable = true;
        group
    }

    /// Creates the group that replaces a consumer group. Unlike a record, `protocols` has all the
    /// protocols of each member. Returns `None` if the members have none in common.
    pub(crate) fn from_consumer_group(
        id: GroupId,
        value: GroupMetadata,
        protocols: Vec<(MemberId, Vec<JoinProtocol>)>,
    ) -> Option<Self> {
        let mut group = Self::from_record(id, value);
        for (id, protocols) in protocols {
            let member = group.members.get(&id)?;
            let (rebalance_ms, session_ms) =
                (member.rebalance_timeout_ms, member.session_timeout_ms);
            group.update(&id, distinct_protocols(protocols), rebalance_ms, session_ms);
        }
        group.protocol = Some(group.select_protocol()?);
        group.subscribed_topics = group.read_subscriptions();
        group.is_durable = false;
        Some(group)
    }

    pub(crate) fn transition_to(&mut self, state: GroupState, now: Timestamp) {
        let allowed = match state {
            GroupState::Empty | GroupState::CompletingRebalance => {
                self.state == GroupState::PreparingRebalance
            }
            GroupState::PreparingRebalance => self.can_rebalance(),
            GroupState::Stable => self.state == GroupState::CompletingRebalance,
            GroupState::Dead => self.state == GroupState::Empty,
        };
        assert!(
            allowed,
            "group {}: invalid transition to {} from {}",
            self.id,
            state.name(),
            self.state.name()
        );
        self.state = state;
        self.state_changed_at = Some(now);
    }

    pub(crate) fn can_rebalance(&self) -> bool {
        matches!(
            self.state,
            GroupState::Stable | GroupState::CompletingRebalance | GroupState::Empty
        )
    }

    pub(crate) fn is_leader(&self, member: &MemberId) -> bool {
        self.leader.as_ref() == Some(member)
    }

    pub(crate) fn has_all_joined(&self) -> bool {
        self.members.len() == self.awaiting_join_count && self.pending_joins.is_empty()
    }

    /// Adds a member, which must not have a pending JoinGroup request yet.
    pub(crate) fn insert(&mut self, member: Member) {
        assert!(
            member.awaiting_join.is_none(),
            "a new member must not have a pending join"
        );
        if let Some(instance) = &member.instance {
            self.static_members
                .insert(instance.clone(), member.id.clone());
        }
        self.add_protocols(&member.protocols);
        self.pending_joins.remove(&member.id);
        self.leader.get_or_insert_with(|| member.id.clone());
        let previous = self.members.insert(member.id.clone(), member);
        assert!(previous.is_none(), "group {}: member added twice", self.id);
    }

    /// Removes a member or a pending member ID. The caller must fail its pending requests.
    pub(crate) fn remove(&mut self, id: &MemberId) -> Option<Member> {
        self.pending_joins.remove(id);
        self.pending_syncs.remove(id);
        let member = self.members.remove(id)?;
        self.remove_protocols(&member.protocols);
        self.awaiting_join_count -= usize::from(member.awaiting_join.is_some());
        if let Some(instance) = &member.instance {
            self.static_members.remove(instance);
        }
        if self.is_leader(id) {
            self.leader = self.members.keys().next().cloned();
        }
        Some(member)
    }

    /// Changes a static member's ID from `old` to `new`, keeping its assignment and leadership. The
    /// session is cleared; the pending JoinGroup request that follows keeps the member alive.
    pub(crate) fn change_static_member_id(
        &mut self,
        instance: &InstanceId,
        old: &MemberId,
        new: &MemberId,
    ) {
        let Some(mut member) = self.members.remove(old) else {
            return;
        };
        assert_eq!(
            member.instance.as_ref(),
            Some(instance),
            "group {}: instance ID does not match the renamed member",
            self.id
        );
        member.id = new.clone();
        member.is_new = false;
        // Reset the session, because its queued timer refers to the old ID.
        member.session = Session {
            deadline: Instant::NEVER,
            timer_at: Instant::NEVER,
        };
        self.members.insert(new.clone(), member);
        self.static_members.insert(instance.clone(), new.clone());
        if self.is_leader(old) {
            self.leader = Some(new.clone());
        }
        if self.pending_syncs.remove(old) {
            self.pending_syncs.insert(new.clone());
        }
    }

    /// Updates the protocols and timeouts of a rejoining member.
    pub(crate) fn update(
        &mut self,
        id: &MemberId,
        protocols: Vec<JoinProtocol>,
        rebalance_ms: i32,
        session_ms: i32,
    ) {
        let Some(member) = self.members.get_mut(id) else {
            return;
        };
        let old = std::mem::replace(&mut member.protocols, protocols.clone());
        member.rebalance_timeout_ms = rebalance_ms;
        member.session_timeout_ms = session_ms;
        self.remove_protocols(&old);
        self.add_protocols(&protocols);
    }

    /// Sets or clears a member's pending JoinGroup request and returns the previous one.
    pub(crate) fn set_awaiting_join(
        &mut self,
        id: &MemberId,
        ticket: Option<Ticket>,
    ) -> Option<Ticket> {
        let member = self.members.get_mut(id)?;
        let previous = std::mem::replace(&mut member.awaiting_join, ticket);
        self.awaiting_join_count -= usize::from(previous.is_some());
        self.awaiting_join_count += usize::from(ticket.is_some());
        previous
    }

    fn add_protocols(&mut self, protocols: &[JoinProtocol]) {
        for protocol in protocols {
            *self
                .protocol_counts
                .entry(protocol.name.clone())
                .or_default() += 1;
        }
    }

    fn remove_protocols(&mut self, protocols: &[JoinProtocol]) {
        for protocol in protocols {
            if let Some(count) = self.protocol_counts.get_mut(&protocol.name) {
                *count -= 1;
                if *count == 0 {
                    self.protocol_counts.remove(&protocol.name);
                }
            }
        }
    }

    /// Returns whether a client with this protocol type and these protocols may join.
    pub(crate) fn accepts_protocols(
        &self,
        protocol_type: &str,
        protocols: &[JoinProtocol],
    ) -> bool {
        if self.state == GroupState::Empty {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        let is_supported_by_all = |protocol: &JoinProtocol| {
            self.protocol_counts
                .get(&protocol.name)
                .copied()
                .unwrap_or_default()
                == self.members.len()
        };
        self.protocol_type.as_deref() == Some(protocol_type)
            && protocols.iter().any(is_supported_by_all)
    }

    /// Returns whether the group's size limit lets this member join the next generation.
    pub(crate) fn has_room_for(&self, member: &MemberId, members_max: usize) -> bool {
        let existing = self.members.get(member);
        match self.state {
            GroupState::Empty | GroupState::Dead => true,
            // Count only members that have rejoined. If the limit was lowered, this evicts the last
            // ones to arrive.
            GroupState::PreparingRebalance => {
                existing.is_some_and(|member| member.awaiting_join.is_some())
                    || self.awaiting_join_count < members_max
            }
            GroupState::CompletingRebalance | GroupState::Stable => {
                existing.is_some() || self.members.len() < members_max
            }
        }
    }

    /// Selects the protocol with the most votes among those that all members support.
    pub(crate) fn select_protocol(&self) -> Option<Arc<str>> {
        let common = self
            .protocol_counts
            .iter()
            .filter(|(_, count)| **count == self.members.len());
        let candidates: BTreeSet<&Arc<str>> = common.map(|(name, _)| name).collect();
        let mut votes: BTreeMap<&Arc<str>, usize> = BTreeMap::new();
        for choice in self
            .members
            .values()
            .filter_map(|member| member.preferred_protocol(&candidates))
        {
            *votes.entry(choice).or_default() += 1;
        }
        // Break ties by name.
        votes
            .iter()
            .max_by(|(a, x), (b, y)| x.cmp(y).then(b.cmp(a)))
            .map(|(name, _)| Arc::clone(name))
    }

    /// Ensures that the leader is a member that has rejoined. Returns `false` if none has.
    pub(crate) fn elect_joined_leader(&mut self) -> bool {
        let Some(leader) = &self.leader else {
            return false;
        };
        if self
            .members
            .get(leader)
            .is_some_and(|member| member.awaiting_join.is_some())
        {
            return true;
        }
        let joined = self
            .members
            .values()
            .find(|member| member.awaiting_join.is_some());
        let Some(joined) = joined else { return false };
        self.leader = Some(joined.id.clone());
        true
    }

    /// Starts the next generation with the current members.
    pub(crate) fn start_generation(&mut self, now: Timestamp) {
        self.generation = self.generation.next();
        self.pending_syncs.clear();
        if self.members.is_empty() {
            self.protocol = None;
            self.transition_to(GroupState::Empty, now);
        } else {
            self.protocol = self.select_protocol();
            assert!(
                self.protocol.is_some(),
                "group {}: members have no common protocol",
                self.id
            );
            self.transition_to(GroupState::CompletingRebalance, now);
        }
        self.subscribed_topics = self.read_subscriptions();
    }

    fn read_subscriptions(&self) -> Option<BTreeSet<TopicName>> {
        if !self.is_consumer_group() {
            return None;
        }
        let mut topics = BTreeSet::new();
        if !self.members.is_empty() {
            let protocol = self.protocol.as_deref()?;
            for member in self.members.values() {
                topics.append(&mut subscribed_topics(&member.metadata(protocol))?);
            }
        }
        Some(topics)
    }

    pub(crate) fn is_consumer_group(&self) -> bool {
        self.protocol_type.as_deref() == Some(CONSUMER_PROTOCOL_TYPE)
    }

    /// Returns whether a member may be consuming the topic. If a consumer's subscription cannot be
    /// parsed, every topic counts as subscribed.
    pub(crate) fn is_subscribed(&self, topic: &TopicName) -> bool {
        self.subscribed_topics
            .as_ref()
            .map_or_else(|| self.is_consumer_group(), |topics| topics.contains(topic))
    }

    /// Checks that the member exists and that its instance ID has not been fenced.
    pub(crate) fn check_member(
        &self,
        id: &MemberId,
        instance: Option<&InstanceId>,
    ) -> Result<(), GroupError> {
        if let Some(instance) = instance {
            match self.static_members.get(instance) {
                None => return Err(GroupError::UnknownMember),
                Some(current) if current != id => return Err(GroupError::FencedInstance),
                Some(_) => {}
            }
        }
        if self.members.contains_key(id) {
            Ok(())
        } else {
            Err(GroupError::UnknownMember)
        }
    }

    /// Returns the member list for the leader's JoinGroup response.
    pub(crate) fn joined_members(&self) -> Vec<JoinedMember> {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        self.members
            .values()
            .map(|member| member.to_joined_member(protocol))
            .collect()
    }

    /// Returns the largest rebalance timeout of any member.
    pub(crate) fn rebalance_timeout(&self) -> Duration {
        self.members
            .values()
            .map(Member::rebalance_timeout)
            .max()
            .unwrap_or_default()
    }

    /// Builds the metadata record of the current generation. The `assignment` function supplies
    /// each member's assignment.
    pub(crate) fn metadata_record(&self, assignment: impl Fn(&Member) -> Bytes) -> GroupRecord {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let members = self
            .members
            .values()
            .map(|member| member.to_metadata(protocol, assignment(member)));
        GroupRecord::Group {
            group: self.id.clone(),
            value: Some(GroupMetadata {
                protocol_type: self.protocol_type.clone().unwrap_or_default(),
                generation: self.generation,
                protocol: self.protocol.clone(),
                leader: self.leader.clone(),
                current_state_timestamp: self.state_changed_at.unwrap_or(Timestamp::NONE),
                members: members.collect(),
            }),
        }
    }

    /// Builds the initial record of a new group, without members.
    pub(crate) fn empty_record(&self) -> GroupRecord {
        GroupRecord::Group {
            group: self.id.clone(),
            value: Some(GroupMetadata {
                protocol_type: "".into(),
                generation: Generation(0),
                protocol: None,
                leader: None,
                current_state_timestamp: self.state_changed_at.unwrap_or(Timestamp::NONE),
                members: Vec::new(),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_listed_twice_in_record_is_loaded_once() {
        let member = crate::MemberMetadata {
            member: MemberId::default(),
            instance_id: None,
            client_id: "".into(),
            client_host: "".into(),
            rebalance_timeout_ms: 1,
            session_timeout_ms: 1,
            subscription: Bytes::new(),
            assignment: Bytes::new(),
        };
        let value = GroupMetadata {
            protocol_type: "consumer".into(),
            generation: Generation(1),
            protocol: Some("range".into()),
            leader: None,
            current_state_timestamp: Timestamp::NONE,
            members: vec![member.clone(), member],
        };
        let group = Group::from_record(GroupId::default(), value);
        assert_eq!(group.members.len(), 1);
        assert_eq!(group.select_protocol().as_deref(), Some("range"));
    }
}
