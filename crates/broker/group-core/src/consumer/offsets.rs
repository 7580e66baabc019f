//! Validation of offset commits and fetches by member epoch, and deletion of consumer groups.

use coordinator_core::Step;

use super::{ConsumerGroup, ConsumerGroups};
use crate::offsets::CommitKind;
use crate::{
    ClusterView, Commit, ConsumerMetadata, FetchOffsets, GroupEpoch, GroupError, GroupId,
    GroupRecord, Groups, OffsetToCommit,
};

impl ConsumerGroup {
    /// Checks that the client may commit these offsets.
    ///
    /// A commit can race with the heartbeat that advances the member's epoch. An older epoch is
    /// therefore accepted for partitions that the member has owned ever since (KIP-1251).
    pub(crate) fn check_commit(
        &self,
        request: &Commit,
        kind: CommitKind,
        cluster: &dyn ClusterView,
    ) -> Result<(), GroupError> {
        let received = GroupEpoch(request.generation.0);
        if received < GroupEpoch::JOIN && !self.has_members() {
            return Ok(());
        }
        // Producers that predate KIP-447 do not identify the member.
        let is_anonymous =
            received.0 == -1 && request.member.is_empty() && request.instance_id.is_none();
        if kind == CommitKind::Transactional && is_anonymous {
            return Ok(());
        }
        let metadata = self.find_member(&request.member, None)?;
        if metadata.classic.is_none() && !request.supports_member_epoch {
            return Err(GroupError::CommitVersionTooOld);
        }
        let current = self.latest.current_assignment(&request.member);
        let was_already_owned = |offset: &OffsetToCommit| {
            let topic = Some(offset.topic_id).filter(|id| !id.is_zero());
            let topic = topic.or_else(|| cluster.topic_id(&offset.topic));
            let since = topic.and_then(|topic| current.assignment_epoch((topic, offset.partition)));
            since.is_some_and(|since| since <= received)
        };
        if received == current.epoch
            || (received < current.epoch && request.offsets.iter().all(was_already_owned))
        {
            Ok(())
        } else {
            Err(stale_epoch_error(metadata, received, current.epoch))
        }
    }
}

impl ConsumerGroups {
    /// Checks the member and epoch of an OffsetFetch request, if it has any.
    pub(crate) fn check_fetch(&self, request: &FetchOffsets) -> Result<(), GroupError> {
        let received = request.member_epoch;
        let Some(group) = self.committed(&request.group) else {
            return Ok(());
        };
        if request.member.is_none() && received < GroupEpoch::JOIN {
            return Ok(());
        }
        let member = request.member.as_ref();
        let member = member.and_then(|member| group.members.get_key_value(member));
        let (member, metadata) = member.ok_or(GroupError::UnknownMember)?;
        let current = group.current_assignment(member).epoch;
        if received == current {
            Ok(())
        } else {
            Err(stale_epoch_error(metadata, received, current))
        }
    }
}

fn stale_epoch_error(
    metadata: &ConsumerMetadata,
    received: GroupEpoch,
    current: GroupEpoch,
) -> GroupError {
    if metadata.classic.is_some() {
        GroupError::IllegalGeneration
    } else {
        GroupError::StaleMemberEpoch { received, current }
    }
}

impl Groups {
    /// Deletes an empty consumer group, but only after `offset_tombstones` have been appended.
    pub(crate) fn delete_consumer_group(
        &mut self,
        id: &GroupId,
        offset_tombstones: Vec<GroupRecord>,
        step: &mut Step<'_, Self>,
    ) {
        self.update_consumer_group(id, step, |group| {
            for tombstone in offset_tombstones {
                group.add_to_batch(tombstone);
                group.end_batch_if_full();
            }
            group.delete_group();
        });
    }
}
