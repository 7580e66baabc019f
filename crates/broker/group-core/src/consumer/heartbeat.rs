//! ConsumerGroupHeartbeat handling.

use std::sync::Arc;
use std::time::Duration;

use assignor_core::Assignment;
use coordinator_core::{Step, Ticket};
use lag_core::RebalanceCause;

use super::membership::{MemberProtocol, SubscriptionChange};
use super::step::ConsumerStep;
use crate::{
    ConsumerHeartbeat, ConsumerHeartbeatError, ConsumerHeartbeatSuccess, ConsumerMetadata,
    ConsumerRecord, CurrentAssignment, GroupEpoch, GroupError, GroupResponse, Groups, MemberId,
    MemberState, PartitionEpochs,
};

/// Maximum heartbeat interval of a member without partitions while the target assignment is
/// computed in the background. Other members keep their interval, because librdkafka derives its
/// request timeout from it, and a timeout can cost a member its partitions.
const HEARTBEAT_INTERVAL_WHILE_ASSIGNING: Duration = Duration::from_millis(500);

pub(super) type HeartbeatResult = Result<ConsumerHeartbeatSuccess, ConsumerHeartbeatError>;

impl Groups {
    /// Handles a ConsumerGroupHeartbeat request. A joining member creates the group, or converts a
    /// classic group with the same ID.
    pub fn consumer_heartbeat(
        &mut self,
        ticket: Ticket,
        request: ConsumerHeartbeat,
        step: &mut Step<'_, Self>,
    ) {
        let result = self.route_consumer_heartbeat(&request, step);
        let response = GroupResponse::ConsumerHeartbeat(result);
        self.respond_when_committed(&request.group, ticket, response, step);
    }

    fn route_consumer_heartbeat(
        &mut self,
        request: &ConsumerHeartbeat,
        step: &mut Step<'_, Self>,
    ) -> HeartbeatResult {
        if !self.cluster.is_consumer_protocol_enabled() {
            return Err(GroupError::ConsumerProtocolDisabled.into());
        }
        request.validate(&self.settings.assignors)?;
        let id = &request.group;
        if self.consumer.get(id).is_some() {
            self.try_update_consumer_group(id, step, |group| {
                if request.member_epoch < GroupEpoch::JOIN {
                    group.leave(request)
                } else {
                    group.heartbeat(request)
                }
            })
        } else if self.share.get(id).is_some() || self.streams.get(id).is_some() {
            Err(GroupError::NotConsumerGroup.into())
        } else if request.member_epoch == GroupEpoch::JOIN {
            self.create_consumer_group(request, step)
        } else if self.groups.contains_key(id) {
            Err(GroupError::NotConsumerGroup.into())
        } else {
            Err(GroupError::GroupNotFound.into())
        }
    }
}

impl ConsumerStep<'_> {
    pub(super) fn heartbeat(&mut self, request: &ConsumerHeartbeat) -> HeartbeatResult {
        let instance = request.instance_id.as_ref();
        let owned = request.owned_partitions.as_ref();
        let is_joining = request.member_epoch == GroupEpoch::JOIN;
        self.check_capacity(&request.member, instance)?;
        let member = if request.member.is_empty() {
            MemberId::from_uuid(request.member_id_entropy)
        } else {
            request.member.clone()
        };
        if is_joining {
            self.admit_member(&member, instance, MemberProtocol::Consumer)?;
        } else {
            self.group.find_member(&member, instance)?;
        }
        let before = self.group.latest.current_assignment(&member);
        check_member_epoch(&before, request.member_epoch, owned)?;

        let change = self.update_member_from_heartbeat(&member, request)?;
        self.refresh_metadata();
        self.refresh_regexes(request.requester.as_ref());
        self.update_target_assignment();
        let after = self.reconcile(&member, owned, change);
        self.restart_session(&member);

        let has_changed = !Arc::ptr_eq(&before, &after) && before.assigned != after.assigned;
        // A revocation is repeated until it is acknowledged, because a response may be lost.
        let is_revoking = after.state == MemberState::UnrevokedPartitions;
        let sends_assignment = is_joining || request.is_full() || has_changed || is_revoking;
        Ok(ConsumerHeartbeatSuccess {
            member,
            member_epoch: after.epoch,
            heartbeat_interval: self.heartbeat_interval(&after),
            assignment: sends_assignment.then(|| after.assigned_partitions()),
        })
    }

    fn heartbeat_interval(&self, member: &CurrentAssignment) -> Duration {
        let interval = self.cluster.group_timing(self.id).heartbeat_interval;
        if self.group.assignment_job.is_some() && member.owned_partitions().next().is_none() {
            interval.min(HEARTBEAT_INTERVAL_WHILE_ASSIGNING)
        } else {
            interval
        }
    }

    fn update_member_from_heartbeat(
        &mut self,
        member: &MemberId,
        request: &ConsumerHeartbeat,
    ) -> Result<SubscriptionChange, ConsumerHeartbeatError> {
        let stored = self.group.latest.members.get(member);
        if stored.is_some_and(|stored| is_metadata_unchanged(stored, request)) {
            return Ok(SubscriptionChange::Unchanged);
        }
        if let (Some(regex), Some(reason)) = (&request.regex, &request.regex_error)
            && !self.group.index.regexes.contains(regex)
        {
            return Err(ConsumerHeartbeatError::InvalidRegex(Arc::clone(reason)));
        }
        let stored = stored.cloned().unwrap_or_default();
        Ok(self.update_member(member, merge_metadata(&stored, request)))
    }

    fn leave(&mut self, request: &ConsumerHeartbeat) -> HeartbeatResult {
        let member = &request.member;
        self.group
            .find_member(member, request.instance_id.as_ref())?;
        if request.member_epoch == GroupEpoch::LEAVE_TEMPORARILY {
            self.release_instance(member);
        } else {
            self.remove_members(&[(member.clone(), RebalanceCause::MemberLeft)].into());
        }
        Ok(ConsumerHeartbeatSuccess {
            member: member.clone(),
            member_epoch: request.member_epoch,
            heartbeat_interval: Duration::ZERO,
            assignment: None,
        })
    }

    /// Reserves a static member's partitions for its successor. The successor starts at epoch zero,
    /// so the partitions' epochs are reset.
    fn release_instance(&mut self, member: &MemberId) {
        let current = self.group.latest.current_assignment(member);
        let assigned = current.assigned.keys();
        let released = CurrentAssignment {
            epoch: GroupEpoch::LEAVE_TEMPORARILY,
            assigned: assigned.map(|key| (*key, GroupEpoch::JOIN)).collect(),
            pending_revocation: PartitionEpochs::new(),
            ..*current
        };
        self.write(ConsumerRecord::Current(
            member.clone(),
            Some(released.into()),
        ));
    }
}

/// Checks the epoch of a heartbeat. The previous epoch is accepted in case the last response was
/// lost, provided that the member owns no partition that it should have given up.
fn check_member_epoch(
    current: &CurrentAssignment,
    received: GroupEpoch,
    owned: Option<&Assignment>,
) -> Result<(), GroupError> {
    let owns_only_assigned =
        || owned.is_some_and(|owned| owned.iter().all(|key| current.assigned.contains_key(&key)));
    let has_valid_epoch = received == GroupEpoch::JOIN
        || received == current.epoch
        || (received < current.epoch && received == current.previous_epoch && owns_only_assigned());
    // A member in an unknown state can only start over without partitions.
    let has_valid_state =
        current.state != MemberState::Unknown || owned.is_some_and(Assignment::is_empty);
    if has_valid_epoch && has_valid_state {
        Ok(())
    } else {
        Err(GroupError::FencedMemberEpoch {
            received,
            current: current.epoch,
        })
    }
}

/// Returns whether [`merge_metadata`] would return `stored`, without copying the subscription.
fn is_metadata_unchanged(stored: &ConsumerMetadata, request: &ConsumerHeartbeat) -> bool {
    fn is_absent_or_equal<T: PartialEq>(requested: Option<T>, stored: Option<T>) -> bool {
        requested.is_none() || requested == stored
    }
    let stored_regex = stored.regex.as_deref().unwrap_or_default();
    stored.classic.is_none()
        && stored.client_id == request.client_id
        && stored.client_host == request.client_host
        && is_absent_or_equal(request.instance_id.as_ref(), stored.instance_id.as_ref())
        && is_absent_or_equal(request.rack.as_ref(), stored.rack.as_ref())
        && is_absent_or_equal(
            request.rebalance_timeout_ms,
            Some(stored.rebalance_timeout_ms),
        )
        && is_absent_or_equal(request.topics.as_ref(), Some(&stored.topics))
        && is_absent_or_equal(request.regex.as_deref(), Some(stored_regex))
        && is_absent_or_equal(request.assignor.as_ref(), stored.assignor.as_ref())
}

/// Returns a member's metadata with the fields that the heartbeat sets.
fn merge_metadata(stored: &ConsumerMetadata, request: &ConsumerHeartbeat) -> ConsumerMetadata {
    let instance_id = request.instance_id.as_ref().or(stored.instance_id.as_ref());
    let regex = request.regex.as_ref().or(stored.regex.as_ref());
    ConsumerMetadata {
        instance_id: instance_id.cloned(),
        rack: request.rack.as_ref().or(stored.rack.as_ref()).cloned(),
        client_id: Arc::clone(&request.client_id),
        client_host: Arc::clone(&request.client_host),
        topics: request.topics.as_ref().unwrap_or(&stored.topics).clone(),
        regex: regex.filter(|regex| !regex.is_empty()).cloned(),
        rebalance_timeout_ms: request
            .rebalance_timeout_ms
            .unwrap_or(stored.rebalance_timeout_ms),
        assignor: request
            .assignor
            .as_ref()
            .or(stored.assignor.as_ref())
            .cloned(),
        classic: None,
    }
}
