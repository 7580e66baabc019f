//! Moves one member towards its target assignment without ever giving a partition two owners.

use std::sync::Arc;

use assignor_core::Assignment;
use types::{PartitionIndex, TopicId};

use super::membership::SubscriptionChange;
use super::step::ConsumerStep;
use crate::{ConsumerRecord, CurrentAssignment, MemberId, MemberState, PartitionEpochs};

impl ConsumerStep<'_> {
    /// Advances a member as far as possible and returns its current assignment. `owned` has the
    /// partitions that the member reports, if it has sent any list.
    pub(super) fn reconcile(
        &mut self,
        member: &MemberId,
        owned: Option<&Assignment>,
        subscription: SubscriptionChange,
    ) -> Arc<CurrentAssignment> {
        let current = self.group.latest.current_assignment(member);
        let can_advance = match current.state {
            MemberState::Stable => current.epoch != self.group.latest.assignment_epoch(),
            MemberState::UnrevokedPartitions => !may_own_any(owned, &current.pending_revocation),
            MemberState::UnreleasedPartitions | MemberState::Unknown => true,
        };
        let next = if can_advance {
            Some(self.advance_to_target(member, &current, owned))
        } else if subscription == SubscriptionChange::Changed {
            self.revoke_unsubscribed(member, &current, owned)
        } else {
            None
        };
        let Some(next) = next.filter(|next| *next != *current) else {
            return current;
        };
        let next = Arc::new(next);
        self.write(ConsumerRecord::Current(
            member.clone(),
            Some(Arc::clone(&next)),
        ));
        if next.state == MemberState::UnrevokedPartitions {
            self.start_revocation_timeout(member);
        }
        next
    }

    /// Asks the member to revoke what is not in its target. If there is nothing to revoke, moves it
    /// to the target's epoch and assigns the partitions that are free.
    fn advance_to_target(
        &self,
        member: &MemberId,
        current: &CurrentAssignment,
        owned: Option<&Assignment>,
    ) -> CurrentAssignment {
        let target = self.subscribed_target(member);
        let (mut assigned, revoked): (PartitionEpochs, PartitionEpochs) = current
            .assigned
            .iter()
            .partition(|((topic, partition), _)| target.contains(*topic, *partition));
        if may_own_any(owned, &revoked) {
            return CurrentAssignment {
                epoch: current.epoch,
                previous_epoch: current.epoch,
                state: MemberState::UnrevokedPartitions,
                assigned,
                pending_revocation: revoked,
            };
        }
        let epoch = self.group.latest.assignment_epoch();
        let mut state = MemberState::Stable;
        for partition in target.iter() {
            if self.is_held_by_other_member(current, partition) {
                state = MemberState::UnreleasedPartitions;
            } else {
                assigned.entry(partition).or_insert(epoch);
            }
        }
        CurrentAssignment {
            epoch,
            previous_epoch: current.epoch,
            state,
            assigned,
            pending_revocation: PartitionEpochs::new(),
        }
    }

    /// Takes away the topics that the member has unsubscribed from, without waiting for the next
    /// target assignment. Returns `None` if it has no partitions of such topics.
    fn revoke_unsubscribed(
        &self,
        member: &MemberId,
        current: &CurrentAssignment,
        owned: Option<&Assignment>,
    ) -> Option<CurrentAssignment> {
        let (assigned, mut revoked): (PartitionEpochs, PartitionEpochs) = current
            .assigned
            .iter()
            .partition(|((topic, _), _)| self.is_member_subscribed(member, *topic));
        if revoked.is_empty() {
            return None;
        }
        revoked.extend(&current.pending_revocation);
        let (state, pending_revocation) = if may_own_any(owned, &revoked) {
            (MemberState::UnrevokedPartitions, revoked)
        } else {
            (current.state, current.pending_revocation.clone())
        };
        Some(CurrentAssignment {
            epoch: current.epoch,
            previous_epoch: current.epoch,
            state,
            assigned,
            pending_revocation,
        })
    }

    /// Returns whether another member has yet to revoke a part of this member's target.
    pub(super) fn awaits_other_members(
        &self,
        member: &MemberId,
        current: &CurrentAssignment,
    ) -> bool {
        let target = self.subscribed_target(member);
        let mut partitions = target.iter();
        partitions.any(|partition| self.is_held_by_other_member(current, partition))
    }

    fn is_held_by_other_member(
        &self,
        current: &CurrentAssignment,
        partition: (TopicId, PartitionIndex),
    ) -> bool {
        self.group.index.owned_partitions.contains(&partition)
            && current.assignment_epoch(partition).is_none()
    }

    /// Returns the member's target without the topics that it has since unsubscribed from, or that
    /// have been deleted.
    fn subscribed_target(&self, member: &MemberId) -> Assignment {
        let target = self.group.latest.target_assignment(member);
        let topics = target.topics().map(|(topic, _)| topic);
        let unsubscribed: Vec<TopicId> = topics
            .filter(|topic| !self.is_member_subscribed(member, *topic))
            .collect();
        if unsubscribed.is_empty() {
            target
        } else {
            target.filter(|topic, _| unsubscribed.binary_search(&topic).is_err())
        }
    }

    fn is_member_subscribed(&self, member: &MemberId, topic: TopicId) -> bool {
        let latest = &self.group.latest;
        let (Some(metadata), Some(name)) =
            (latest.members.get(member), self.cluster.topic_name(topic))
        else {
            return false;
        };
        let regex = metadata.regex.as_ref();
        let resolved = regex.and_then(|regex| latest.regexes.get(regex));
        metadata.topics.contains(&name)
            || resolved.is_some_and(|resolved| resolved.topics.contains(&name))
    }
}

/// Returns whether the member may still own one of `partitions`. A member that has sent no list is
/// assumed to own them all.
fn may_own_any(owned: Option<&Assignment>, partitions: &PartitionEpochs) -> bool {
    let mut partitions = partitions.keys();
    partitions
        .any(|(topic, partition)| owned.is_none_or(|owned| owned.contains(*topic, *partition)))
}
