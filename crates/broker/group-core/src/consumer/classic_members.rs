//! JoinGroup, SyncGroup, Heartbeat and LeaveGroup requests of classic members in a consumer group.
//!
//! The member epoch serves as the generation, and the coordinator acts as the leader. Whenever a
//! member can make progress towards its target, its heartbeat tells it to rejoin. The JoinGroup
//! request reports the partitions that it owns, and the SyncGroup response has its assignment.

use std::collections::BTreeMap;
use std::sync::Arc;

use coordinator_core::{Step, Ticket};
use lag_core::RebalanceCause;

use super::membership::MemberProtocol;
use super::step::ConsumerStep;
use crate::classic::{CONSUMER_PROTOCOL_TYPE, Subscription, distinct_protocols, encode_assignment};
use crate::{
    ClassicMetadata, ConsumerMetadata, CurrentAssignment, Generation, GroupError, GroupResponse,
    Groups, Heartbeat, InstanceId, Join, JoinFailure, JoinProtocol, JoinSuccess, Leave,
    LeaveOutcome, LeavingMember, MemberId, MemberState, MigrationPolicy, Sync, SyncSuccess,
};

impl Groups {
    pub(crate) fn join_consumer_group(
        &mut self,
        ticket: Ticket,
        mut request: Join,
        step: &mut Step<'_, Self>,
    ) {
        request.protocols = distinct_protocols(request.protocols);
        let id = &request.group;
        let result = self.try_update_consumer_group(id, step, |group| group.join(&request));
        let result = result.map_err(|error| JoinFailure {
            member: match error {
                GroupError::MemberIdRequired => MemberId::from_uuid(request.member_id_entropy),
                _ => MemberId::default(),
            },
            error,
        });
        self.respond_when_committed(id, ticket, GroupResponse::Join(result), step);
    }

    pub(crate) fn sync_consumer_group(
        &mut self,
        ticket: Ticket,
        request: &Sync,
        step: &mut Step<'_, Self>,
    ) {
        let id = &request.group;
        let result = self.update_consumer_group(id, step, |group| group.sync(request));
        self.respond_when_committed(id, ticket, GroupResponse::Sync(result), step);
    }

    pub(crate) fn classic_heartbeat_to_consumer_group(
        &mut self,
        ticket: Ticket,
        request: &Heartbeat,
        step: &mut Step<'_, Self>,
    ) {
        let id = &request.group;
        let result = self.update_consumer_group(id, step, |group| group.classic_heartbeat(request));
        self.respond_when_committed(id, ticket, GroupResponse::Heartbeat(result), step);
    }

    /// Handles a LeaveGroup request. Administrators also use it to remove members of either kind.
    pub(crate) fn leave_consumer_group(
        &mut self,
        ticket: Ticket,
        request: &Leave,
        step: &mut Step<'_, Self>,
    ) {
        let id = &request.group;
        let outcomes = self.update_consumer_group(id, step, |group| group.classic_leave(request));
        self.respond_when_committed(id, ticket, GroupResponse::Leave(Ok(outcomes)), step);
    }
}

impl ConsumerStep<'_> {
    fn join(&mut self, request: &Join) -> Result<JoinSuccess, GroupError> {
        let instance = request.instance_id.as_ref();
        let replaces_consumer = self.static_member(instance).is_some_and(|predecessor| {
            let metadata = self.group.latest.members.get(predecessor);
            metadata.is_some_and(|metadata| metadata.classic.is_none())
        });
        let member = self.admit_classic_member(request)?;
        let preferred = request.protocols.first();
        let preferred = preferred.ok_or(GroupError::InconsistentProtocol)?;
        let subscription = Subscription::parse(&preferred.metadata);
        let subscription = subscription.ok_or(GroupError::InconsistentProtocol)?;
        let owned = subscription.owned_partitions.resolve(&**self.cluster);

        let stored = self.group.latest.members.get(&member).cloned();
        let metadata = merge_metadata(&stored.unwrap_or_default(), request, subscription);
        let group_epoch = self.group.latest.group_epoch();
        let member_epoch = self.group.latest.current_assignment(&member).epoch;
        let change = self.update_member(&member, metadata);
        self.refresh_metadata();
        // A downgrade must be a single batch, so it cannot follow a large target assignment.
        let may_downgrade = replaces_consumer && self.may_downgrade_without(&BTreeMap::new());
        if !may_downgrade {
            self.update_target_assignment();
        }
        let current = self.reconcile(&member, Some(&owned), change);
        self.restart_session(&member);
        self.expect_sync(&member);
        let is_target_outdated = self.group.latest.is_target_outdated();
        if replaces_consumer {
            self.downgrade_without(&BTreeMap::new(), group_epoch);
        }

        let (generation, protocol) = match &self.downgraded {
            // The member must rejoin for the classic rebalance, so it stays in its epoch.
            Some(downgraded) if is_target_outdated => (
                Generation(member_epoch.0),
                downgraded.group.protocol.clone(),
            ),
            Some(downgraded) => (
                downgraded.group.generation,
                downgraded.group.protocol.clone(),
            ),
            None => (
                Generation(current.epoch.0),
                Some(Arc::clone(&preferred.name)),
            ),
        };
        Ok(JoinSuccess {
            generation,
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.into()),
            protocol,
            leader: MemberId::default(),
            skip_assignment: false,
            member,
            members: Vec::new(),
        })
    }

    /// Checks that a classic member may join, and returns its ID.
    fn admit_classic_member(&mut self, request: &Join) -> Result<MemberId, GroupError> {
        let instance = request.instance_id.as_ref();
        if self.settings.migration_policy == MigrationPolicy::Disabled {
            return Err(GroupError::MigrationDisabled);
        }
        self.check_capacity(&request.member, instance)?;
        // The classic members must keep a protocol in common, in case the group is downgraded.
        let index = &self.group.index;
        let is_supported_by_all = |protocol: &JoinProtocol| {
            index.classic_protocols.count(&protocol.name) == index.classic_member_count
        };
        if &*request.protocol_type != CONSUMER_PROTOCOL_TYPE
            || !request.protocols.iter().any(is_supported_by_all)
        {
            return Err(GroupError::InconsistentProtocol);
        }
        let member = if !request.member.is_empty() {
            request.member.clone()
        } else if instance.is_none() && request.requires_known_member_id {
            return Err(GroupError::MemberIdRequired);
        } else {
            MemberId::from_uuid(request.member_id_entropy)
        };
        if instance.is_some() && !request.member.is_empty() {
            self.group.find_member(&member, instance)?;
        } else {
            self.admit_member(&member, instance, MemberProtocol::Classic)?;
        }
        Ok(member)
    }

    /// Validates a classic member. Returns its preferred protocol and its current assignment.
    fn find_classic_member(
        &self,
        member: &MemberId,
        instance: Option<&InstanceId>,
        generation: Generation,
    ) -> Result<(JoinProtocol, Arc<CurrentAssignment>), GroupError> {
        let classic = self.group.find_member(member, instance)?.classic.as_ref();
        let protocol = classic.and_then(|classic| classic.protocols.first());
        let protocol = protocol.ok_or(GroupError::UnknownMember)?;
        let current = self.group.latest.current_assignment(member);
        if generation.0 != current.epoch.0 {
            return Err(GroupError::IllegalGeneration);
        }
        Ok((protocol.clone(), current))
    }

    fn sync(&mut self, request: &Sync) -> Result<SyncSuccess, GroupError> {
        let member = &request.member;
        let (protocol, current) =
            self.find_classic_member(member, request.instance_id.as_ref(), request.generation)?;
        let differs = |requested: &Option<Arc<str>>, actual: &str| {
            requested.as_deref().is_some_and(|name| name != actual)
        };
        if differs(&request.protocol_type, CONSUMER_PROTOCOL_TYPE)
            || differs(&request.protocol, &protocol.name)
        {
            return Err(GroupError::InconsistentProtocol);
        }
        // A member that must revoke partitions stays in its epoch, and learns of them only here.
        if current.epoch < self.group.latest.assignment_epoch()
            && current.state != MemberState::UnrevokedPartitions
        {
            self.expect_join(member);
            return Err(GroupError::RebalanceInProgress);
        }
        self.cancel_sync_timeout(member);
        self.restart_session(member);
        let assigned = current.assigned_partitions();
        let assignment = encode_assignment(&assigned, &protocol.metadata, &**self.cluster);
        Ok(SyncSuccess {
            protocol_type: request.protocol_type.clone(),
            protocol: request.protocol.clone(),
            assignment,
        })
    }

    fn classic_heartbeat(&mut self, request: &Heartbeat) -> Result<(), GroupError> {
        let member = &request.member;
        let (_, current) =
            self.find_classic_member(member, request.instance_id.as_ref(), request.generation)?;
        self.restart_session(member);
        // The group may have no other kind of member that would trigger these updates.
        self.refresh_metadata();
        self.update_target_assignment();
        let can_advance = match current.state {
            MemberState::Stable => false,
            MemberState::UnreleasedPartitions => !self.awaits_other_members(member, &current),
            MemberState::UnrevokedPartitions | MemberState::Unknown => true,
        };
        if can_advance || current.epoch < self.group.latest.assignment_epoch() {
            self.expect_join(member);
            return Err(GroupError::RebalanceInProgress);
        }
        Ok(())
    }

    fn classic_leave(&mut self, request: &Leave) -> Vec<LeaveOutcome> {
        let mut removed = BTreeMap::new();
        let mut outcomes = Vec::with_capacity(request.members.len());
        for leaving in &request.members {
            let found = self.find_leaving_member(leaving);
            outcomes.push(LeaveOutcome {
                member: leaving.member.clone(),
                instance_id: leaving.instance_id.clone(),
                error: found.as_ref().err().copied(),
            });
            if let Ok(member) = found {
                removed.insert(member, RebalanceCause::MemberLeft);
            }
        }
        self.remove_members(&removed);
        outcomes
    }

    fn find_leaving_member(&self, leaving: &LeavingMember) -> Result<MemberId, GroupError> {
        let instance = leaving.instance_id.as_ref();
        if leaving.member.is_empty() {
            let member = self.static_member(instance).cloned();
            return member.ok_or(GroupError::UnknownMember);
        }
        self.group.find_member(&leaving.member, instance)?;
        Ok(leaving.member.clone())
    }
}

/// Returns a member's metadata with the fields that the JoinGroup request sets.
fn merge_metadata(
    stored: &ConsumerMetadata,
    request: &Join,
    subscription: Subscription,
) -> ConsumerMetadata {
    let instance_id = request.instance_id.as_ref().or(stored.instance_id.as_ref());
    ConsumerMetadata {
        instance_id: instance_id.cloned(),
        rack: subscription.rack.or_else(|| stored.rack.clone()),
        client_id: Arc::clone(&request.client_id),
        client_host: Arc::clone(&request.client_host),
        topics: subscription.topics,
        regex: None,
        rebalance_timeout_ms: request.rebalance_timeout_ms,
        assignor: stored.assignor.clone(),
        classic: Some(ClassicMetadata {
            session_timeout_ms: request.session_timeout_ms,
            protocols: request.protocols.clone(),
        }),
    }
}
