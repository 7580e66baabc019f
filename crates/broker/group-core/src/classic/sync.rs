//! SyncGroup, Heartbeat and LeaveGroup handling.

use std::collections::BTreeMap;

use bytes::Bytes;
use coordinator_core::Ticket;
use lag_core::RebalanceCause;

use super::GroupStep;
use crate::{
    Generation, GroupError, GroupMetadata, GroupResponse, GroupState, Heartbeat, Leave,
    LeaveOutcome, LeavingMember, MemberId, Sync, SyncSuccess,
};

impl GroupStep<'_, '_> {
    pub(crate) fn sync(&mut self, ticket: Ticket, request: Sync) {
        if let Err(error) = self.check_sync(&request) {
            return self
                .step
                .respond_now(ticket, GroupResponse::Sync(Err(error)));
        }
        match self.group.state {
            GroupState::CompletingRebalance => {
                self.remove_pending_sync(&request.member);
                let member = self.group.members.get_mut(&request.member);
                if let Some(displaced) =
                    member.and_then(|member| member.awaiting_sync.replace(ticket))
                {
                    self.step.respond_now(
                        displaced,
                        GroupResponse::Sync(Err(GroupError::RebalanceInProgress)),
                    );
                }
                if self.group.is_leader(&request.member) {
                    self.append_assignment(request.assignments);
                }
            }
            GroupState::Stable => {
                self.remove_pending_sync(&request.member);
                self.send_sync_response(ticket, &request.member);
            }
            GroupState::PreparingRebalance | GroupState::Empty | GroupState::Dead => {
                self.step.respond_now(
                    ticket,
                    GroupResponse::Sync(Err(GroupError::RebalanceInProgress)),
                );
            }
        }
    }

    fn check_sync(&self, request: &Sync) -> Result<(), GroupError> {
        let group = &self.group;
        group.check_member(&request.member, request.instance_id.as_ref())?;
        if request.generation != group.generation {
            return Err(GroupError::IllegalGeneration);
        }
        let differs = |requested: &Option<_>, actual: &Option<_>| {
            requested.is_some() && actual.is_some() && requested != actual
        };
        if differs(&request.protocol_type, &group.protocol_type)
            || differs(&request.protocol, &group.protocol)
        {
            return Err(GroupError::InconsistentProtocol);
        }
        Ok(())
    }

    fn remove_pending_sync(&mut self, member: &MemberId) {
        self.group.pending_syncs.remove(member);
        if self.group.pending_syncs.is_empty() {
            self.cancel_sync_wait();
        }
    }

    /// Appends the leader's assignment. Members receive it only after it is committed.
    fn append_assignment(&mut self, assignments: Vec<(MemberId, Bytes)>) {
        let mut by_member: BTreeMap<MemberId, Bytes> = assignments.into_iter().collect();
        by_member.retain(|member, _| self.group.members.contains_key(member));
        let record = self
            .group
            .metadata_record(|member| by_member.get(&member.id).cloned().unwrap_or_default());
        self.step.append(vec![record]);
    }

    /// Distributes a committed assignment, unless another rebalance has started since.
    pub(super) fn on_assignment_committed(&mut self, committed: &GroupMetadata) {
        if !self.awaits_assignment(committed.generation) {
            return;
        }
        self.group
            .transition_to(GroupState::Stable, self.step.now.wall);
        for assigned in &committed.members {
            if let Some(member) = self.group.members.get_mut(&assigned.member) {
                member.assignment = assigned.assignment.clone();
            }
        }
        let members: Vec<MemberId> = self.group.members.keys().cloned().collect();
        for member in &members {
            let waiting = self
                .group
                .members
                .get_mut(member)
                .and_then(|member| member.awaiting_sync.take());
            if let Some(ticket) = waiting {
                self.send_sync_response(ticket, member);
                self.restart_session(member);
            }
        }
    }

    /// Starts a new rebalance after the assignment could not be committed.
    pub(super) fn on_assignment_failed(&mut self, generation: Generation, error: GroupError) {
        if self.awaits_assignment(generation) {
            self.fail_assignments(error);
            self.force_rebalance();
        }
    }

    fn awaits_assignment(&self, generation: Generation) -> bool {
        self.group.state == GroupState::CompletingRebalance && self.group.generation == generation
    }

    /// Clears all assignments and fails the pending SyncGroup requests.
    pub(crate) fn fail_assignments(&mut self, error: GroupError) {
        assert_eq!(
            self.group.state,
            GroupState::CompletingRebalance,
            "the group is not waiting for an assignment"
        );
        let members: Vec<MemberId> = self.group.members.keys().cloned().collect();
        for id in &members {
            let Some(member) = self.group.members.get_mut(id) else {
                continue;
            };
            member.assignment = Bytes::new();
            if let Some(ticket) = member.awaiting_sync.take() {
                self.step
                    .respond_now(ticket, GroupResponse::Sync(Err(error)));
                self.restart_session(id);
            }
        }
    }

    fn send_sync_response(&mut self, ticket: Ticket, member: &MemberId) {
        let assignment = self
            .group
            .members
            .get(member)
            .map(|member| member.assignment.clone())
            .unwrap_or_default();
        let synced = SyncSuccess {
            protocol_type: self.group.protocol_type.clone(),
            protocol: self.group.protocol.clone(),
            assignment,
        };
        self.step
            .respond_now(ticket, GroupResponse::Sync(Ok(synced)));
    }

    pub(crate) fn heartbeat(&mut self, request: &Heartbeat) -> Result<(), GroupError> {
        self.group
            .check_member(&request.member, request.instance_id.as_ref())?;
        if request.generation != self.group.generation {
            return Err(GroupError::IllegalGeneration);
        }
        self.restart_session(&request.member);
        match self.group.state {
            GroupState::PreparingRebalance => Err(GroupError::RebalanceInProgress),
            GroupState::CompletingRebalance | GroupState::Stable => Ok(()),
            GroupState::Empty | GroupState::Dead => Err(GroupError::UnknownMember),
        }
    }

    pub(crate) fn leave(&mut self, request: &Leave) -> Vec<LeaveOutcome> {
        let outcomes = request.members.iter().map(|leaving| LeaveOutcome {
            member: leaving.member.clone(),
            instance_id: leaving.instance_id.clone(),
            error: self.remove_leaving_member(leaving).err(),
        });
        let outcomes: Vec<LeaveOutcome> = outcomes.collect();
        if outcomes.iter().any(|outcome| outcome.error.is_none()) {
            self.on_members_removed();
        }
        outcomes
    }

    fn remove_leaving_member(&mut self, leaving: &LeavingMember) -> Result<(), GroupError> {
        let id = if leaving.member.is_empty() {
            let instance = leaving.instance_id.as_ref();
            let current = instance.and_then(|instance| self.group.static_members.get(instance));
            current.cloned().ok_or(GroupError::UnknownMember)?
        } else {
            if !self.group.pending_joins.contains_key(&leaving.member) {
                self.group
                    .check_member(&leaving.member, leaving.instance_id.as_ref())?;
            }
            leaving.member.clone()
        };
        self.remove_member(&id, RebalanceCause::MemberLeft);
        Ok(())
    }
}

/// Returns the LeaveGroup results for a group that does not exist.
pub(crate) fn unknown_group_outcomes(request: &Leave) -> Vec<LeaveOutcome> {
    let outcomes = request.members.iter().map(|leaving| LeaveOutcome {
        member: leaving.member.clone(),
        instance_id: leaving.instance_id.clone(),
        error: Some(GroupError::UnknownMember),
    });
    outcomes.collect()
}
