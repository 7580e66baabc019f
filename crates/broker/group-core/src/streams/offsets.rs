//! Validation of a streams group's offset commits and fetches, and its deletion.

use coordinator_core::Step;
use types::TopicName;

use super::{StreamsGroup, Subtopology, TaskId};
use crate::offsets::CommitKind;
use crate::{
    Commit, FetchOffsets, GroupEpoch, GroupError, GroupId, GroupRecord, Groups, OffsetToCommit,
};

impl StreamsGroup {
    fn readers_of(&self, topic: &TopicName) -> impl Iterator<Item = &Subtopology> {
        let all = self.inputs.iter().flat_map(|it| &it.subtopologies);
        all.filter(move |it| it.inputs().any(|input| input == topic))
    }

    pub(crate) fn is_subscribed(&self, topic: &TopicName) -> bool {
        !self.members.is_empty() && self.readers_of(topic).next().is_some()
    }

    /// Checks that the client may commit these offsets. An older epoch is accepted for tasks that
    /// have been active on the member ever since.
    pub(crate) fn check_commit(
        &self,
        request: &Commit,
        kind: CommitKind,
    ) -> Result<(), GroupError> {
        let received = GroupEpoch(request.generation.0);
        let is_anonymous =
            received.0 == -1 && request.member.is_empty() && request.instance_id.is_none();
        if (received < GroupEpoch::JOIN && self.members.is_empty())
            || (kind == CommitKind::Transactional && is_anonymous)
        {
            return Ok(());
        }
        if !self.members.contains_key(&request.member) {
            return Err(GroupError::UnknownMember);
        }
        if !request.supports_member_epoch {
            return Err(GroupError::CommitVersionTooOld);
        }
        let current = self.current_of(&request.member);
        let was_already_owned = |offset: &OffsetToCommit| {
            self.readers_of(&offset.topic).any(|subtopology| {
                let task = TaskId {
                    subtopology: subtopology.id.clone(),
                    partition: offset.partition.0,
                };
                current
                    .active_since
                    .get(&task)
                    .is_some_and(|it| *it <= received)
            })
        };
        let current = current.epoch;
        if received == current
            || (received < current && request.offsets.iter().all(was_already_owned))
        {
            Ok(())
        } else {
            Err(GroupError::StaleMemberEpoch { received, current })
        }
    }

    /// Checks the member and epoch of an OffsetFetch request, if it has any.
    pub(crate) fn check_fetch(&self, request: &FetchOffsets) -> Result<(), GroupError> {
        let received = request.member_epoch;
        match &request.member {
            None if received < GroupEpoch::JOIN => Ok(()),
            Some(member) if self.members.contains_key(member) => {
                match self.current_of(member).epoch {
                    current if current == received => Ok(()),
                    current => Err(GroupError::StaleMemberEpoch { received, current }),
                }
            }
            _ => Err(GroupError::UnknownMember),
        }
    }
}

impl Groups {
    /// Deletes an empty streams group, but only after `offset_tombstones` have been appended.
    pub(crate) fn delete_streams_group(
        &self,
        id: &GroupId,
        offset_tombstones: Vec<GroupRecord>,
        step: &mut Step<'_, Self>,
    ) {
        let mut group = self.streams.draft(id);
        for tombstone in offset_tombstones {
            group.add(tombstone);
            group.end_batch_if_full();
        }
        group.delete_group();
        group.append(step);
    }

    /// Returns the tombstones of an empty streams group that a classic group replaces.
    pub(crate) fn streams_tombstones(&self, id: &GroupId) -> Vec<GroupRecord> {
        let mut group = self.streams.draft(id);
        if self.streams.get(id).is_some() {
            group.delete_group();
        }
        group.into_records().collect()
    }
}
