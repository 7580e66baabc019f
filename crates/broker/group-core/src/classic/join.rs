//! JoinGroup handling for new, pending, rejoining and restarted static members.

use coordinator_core::Ticket;
use lag_core::RebalanceCause;
use types::Instant;

use super::GroupStep;
use super::member::{Member, MemberReplacement, Session, distinct_protocols};
use super::subscription::subscribed_topics;
use super::timers::Timer;
use crate::settings::milliseconds;
use crate::{
    GroupError, GroupResponse, GroupState, InstanceId, Join, JoinProtocol, JoinSuccess, MemberId,
};

impl GroupStep<'_, '_> {
    pub(crate) fn join(&mut self, ticket: Ticket, mut request: Join) {
        request.protocols = distinct_protocols(request.protocols);
        let has_no_id = request.member.is_empty();
        let rejection = if self.group.state == GroupState::Dead {
            Some(GroupError::NotAvailable)
        } else if !self
            .group
            .has_room_for(&request.member, self.settings.members_max)
        {
            let member = std::mem::take(&mut request.member);
            self.remove_member(&member, RebalanceCause::Other);
            Some(GroupError::GroupFull {
                members_max: self.settings.members_max,
            })
        } else if !self
            .group
            .accepts_protocols(&request.protocol_type, &request.protocols)
        {
            Some(GroupError::InconsistentProtocol)
        } else {
            None
        };
        if let Some(error) = rejection {
            self.reject_join(ticket, request.member, error);
            if matches!(error, GroupError::GroupFull { .. }) {
                self.complete_join_phase_if_all_joined();
            }
        } else if has_no_id {
            self.join_without_id(ticket, request);
        } else if self.group.pending_joins.contains_key(&request.member) {
            self.join_pending_member(ticket, request);
        } else {
            match self
                .group
                .check_member(&request.member, request.instance_id.as_ref())
            {
                Ok(()) => self.rejoin(ticket, request),
                Err(error) => self.reject_join(ticket, request.member, error),
            }
        }
    }

    fn join_without_id(&mut self, ticket: Ticket, request: Join) {
        let member = MemberId::generate(
            &request.client_id,
            request.instance_id.as_ref(),
            request.member_id_entropy,
        );
        let static_member = request.instance_id.as_ref().and_then(|instance| {
            let old = self.group.static_members.get(instance)?;
            Some((instance.clone(), old.clone()))
        });
        if let Some((instance, old)) = static_member {
            self.replace_static_member(ticket, request, &instance, &old, member);
        } else if request.instance_id.is_none() && request.requires_known_member_id {
            let deadline = self.step.now.instant + milliseconds(request.session_timeout_ms);
            self.group.pending_joins.insert(member.clone(), deadline);
            self.timers.add(
                deadline,
                Timer::Session(self.group.id.clone(), member.clone()),
            );
            self.reject_join(ticket, member, GroupError::MemberIdRequired);
        } else {
            self.add_member(ticket, request, member);
        }
    }

    /// Adds a member that returns with the ID it was given (KIP-394). Only dynamic members get an
    /// ID this way, so a request with an instance ID is rejected.
    fn join_pending_member(&mut self, ticket: Ticket, request: Join) {
        if request.instance_id.is_some() {
            self.reject_join(ticket, request.member, GroupError::UnknownMember);
        } else {
            let member = request.member.clone();
            self.add_member(ticket, request, member);
        }
    }

    fn add_member(&mut self, ticket: Ticket, request: Join, id: MemberId) {
        if self.group.state == GroupState::PreparingRebalance && self.group.is_initial_rebalance {
            self.group.new_member_added = true;
        }
        if self.group.members.is_empty() {
            self.group.protocol_type = Some(request.protocol_type);
        }
        self.group.insert(Member {
            id: id.clone(),
            instance: request.instance_id,
            client_id: request.client_id,
            client_host: request.client_host,
            rebalance_timeout_ms: request.rebalance_timeout_ms,
            session_timeout_ms: request.session_timeout_ms,
            protocols: request.protocols,
            assignment: bytes::Bytes::new(),
            is_new: true,
            awaiting_join: None,
            awaiting_sync: None,
            session: Session {
                deadline: Instant::NEVER,
                timer_at: Instant::NEVER,
            },
            replacement: None,
        });
        self.park_join(&id, ticket);
        // A new member cannot send heartbeats yet and its client may have died, so limit the wait.
        self.extend_session(&id, self.settings.new_member_join_timeout);
        self.record_join(&id, RebalanceCause::MemberJoined);
        self.rebalance_or_complete_join();
    }

    fn rejoin(&mut self, ticket: Ticket, request: Join) {
        let Some(member) = self.group.members.get(&request.member) else {
            return;
        };
        let unchanged = member.protocols == request.protocols;
        let is_leader = self.group.is_leader(&request.member);
        match self.group.state {
            GroupState::PreparingRebalance => self.update_member(ticket, request),
            // The previous JoinGroup response may have been lost, so send it again.
            GroupState::CompletingRebalance if unchanged => {
                self.send_join_response(ticket, &request.member)
            }
            // Only followers skip the rebalance. A rejoining leader triggers one, so that it can
            // reassign partitions after a topic change.
            GroupState::Stable if unchanged && !is_leader => {
                self.send_join_response(ticket, &request.member)
            }
            GroupState::CompletingRebalance | GroupState::Stable => {
                let cause = rejoin_cause(&member.protocols, &request.protocols);
                self.record_join(&request.member, cause);
                self.update_member(ticket, request)
            }
            GroupState::Empty | GroupState::Dead => {
                self.reject_join(ticket, request.member, GroupError::UnknownMember);
            }
        }
    }

    fn update_member(&mut self, ticket: Ticket, request: Join) {
        let id = request.member;
        self.group.update(
            &id,
            request.protocols,
            request.rebalance_timeout_ms,
            request.session_timeout_ms,
        );
        self.park_join(&id, ticket);
        self.rebalance_or_complete_join();
    }

    fn park_join(&mut self, member: &MemberId, ticket: Ticket) {
        if let Some(displaced) = self.group.set_awaiting_join(member, Some(ticket)) {
            // The client has retried and no longer waits for the earlier response.
            self.reject_join(displaced, member.clone(), GroupError::RebalanceInProgress);
        }
    }

    /// Sends a JoinGroup response for the current generation. Only the leader's response lists the
    /// members.
    pub(crate) fn send_join_response(&mut self, ticket: Ticket, member: &MemberId) {
        let joined = JoinSuccess {
            generation: self.group.generation,
            protocol_type: self.group.protocol_type.clone(),
            protocol: self.group.protocol.clone(),
            leader: self.group.leader.clone().unwrap_or_default(),
            skip_assignment: false,
            member: member.clone(),
            members: if self.group.is_leader(member) {
                self.group.joined_members()
            } else {
                Vec::new()
            },
        };
        self.step
            .respond_now(ticket, GroupResponse::Join(Ok(joined)));
    }

    /// Replaces a restarted static member's ID. This causes no rebalance if the group is stable and
    /// the selected protocol is unchanged.
    fn replace_static_member(
        &mut self,
        ticket: Ticket,
        request: Join,
        instance: &InstanceId,
        old: &MemberId,
        new: MemberId,
    ) {
        let leader = self.group.leader.clone();
        self.fail_member(old, GroupError::FencedInstance);
        self.group.change_static_member_id(instance, old, &new);
        self.restart_session(&new);
        self.group.update(
            &new,
            request.protocols,
            request.rebalance_timeout_ms,
            request.session_timeout_ms,
        );
        self.park_join(&new, ticket);
        match self.group.state {
            GroupState::Stable if self.group.select_protocol() == self.group.protocol => {
                let record = self
                    .group
                    .metadata_record(|member| member.assignment.clone());
                if let Some(member) = self.group.members.get_mut(&new) {
                    member.replacement = Some(MemberReplacement {
                        old_id: old.clone(),
                        ticket,
                        previous_leader: leader,
                        supports_skipping_assignment: request.supports_skipping_assignment,
                    });
                }
                self.step.append(vec![record]);
            }
            // The leader may already be computing an assignment for the old member ID, so the new
            // ID would get none. A stable group needs a new assignment for its new protocol.
            GroupState::CompletingRebalance | GroupState::Stable => {
                self.record_join(&new, RebalanceCause::MemberRejoined);
                self.prepare_rebalance();
            }
            GroupState::PreparingRebalance => self.complete_join_phase_if_all_joined(),
            GroupState::Empty | GroupState::Dead => {
                unreachable!("group {}: a static member in an empty group", self.group.id)
            }
        }
    }

    /// Takes the member's pending replacement. Returns `None` if a rebalance has completed its
    /// JoinGroup request in the meantime.
    fn take_replacement(&mut self, id: &MemberId) -> Option<MemberReplacement> {
        let member = self.group.members.get_mut(id)?;
        let replacement = member.replacement.take()?;
        (member.awaiting_join == Some(replacement.ticket)).then_some(replacement)
    }

    /// Completes the JoinGroup request of a static member whose new ID is committed.
    pub(super) fn complete_replacement(&mut self, id: &MemberId) {
        let replacement = self.take_replacement(id);
        let Some(replacement) = replacement.filter(|_| self.group.state == GroupState::Stable)
        else {
            return;
        };
        self.group.set_awaiting_join(id, None);
        self.restart_session(id);
        let skip = replacement.supports_skipping_assignment && self.group.is_leader(id);
        // An older client would compute an assignment if it saw itself as leader, so report the
        // previous leader.
        let leader = if replacement.supports_skipping_assignment {
            self.group.leader.clone()
        } else {
            replacement.previous_leader
        };
        let joined = JoinSuccess {
            generation: self.group.generation,
            protocol_type: self.group.protocol_type.clone(),
            protocol: self.group.protocol.clone(),
            leader: leader.unwrap_or_default(),
            skip_assignment: skip,
            member: id.clone(),
            members: if skip {
                self.group.joined_members()
            } else {
                Vec::new()
            },
        };
        self.step
            .respond_now(replacement.ticket, GroupResponse::Join(Ok(joined)));
    }

    /// Restores a static member's old ID after the new one could not be committed.
    pub(super) fn revert_replacement(&mut self, id: &MemberId, error: GroupError) {
        let Some(replacement) = self.take_replacement(id) else {
            return;
        };
        self.group.set_awaiting_join(id, None);
        self.reject_join(replacement.ticket, MemberId::default(), error);
        let member = self.group.members.get(id);
        if let Some(instance) = member.and_then(|member| member.instance.clone()) {
            self.group
                .change_static_member_id(&instance, id, &replacement.old_id);
            self.restart_session(&replacement.old_id);
        }
    }
}

/// Compares only the topics, because the rest of a member's metadata changes with its assignment.
fn rejoin_cause(previous: &[JoinProtocol], new: &[JoinProtocol]) -> RebalanceCause {
    let topics = |protocols: &[JoinProtocol]| subscribed_topics(&protocols.first()?.metadata);
    if topics(previous) == topics(new) {
        RebalanceCause::MemberRejoined
    } else {
        RebalanceCause::SubscriptionChanged
    }
}
