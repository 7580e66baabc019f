//! Describes and lists consumer groups. Only committed state is visible.

use std::sync::Arc;

use super::ConsumerGroups;
use super::stored::elect_assignor;
use crate::classic::CONSUMER_PROTOCOL_TYPE;
use crate::{
    DescribedConsumer, DescribedConsumerGroup, GroupError, GroupId, Groups, ListedGroup,
    ListedState,
};

impl ConsumerGroups {
    pub(crate) fn list(&self) -> impl Iterator<Item = ListedGroup> {
        let groups = self.groups.iter();
        let committed = groups.filter(|(_, group)| !group.committed.is_empty());
        committed.map(|(id, group)| ListedGroup {
            group: id.clone(),
            protocol_type: CONSUMER_PROTOCOL_TYPE.into(),
            state: ListedState::Consumer(group.committed.state()),
        })
    }
}

impl Groups {
    /// Describes a consumer group and its members.
    pub fn describe_consumer_group(
        &self,
        id: &GroupId,
    ) -> Result<DescribedConsumerGroup, GroupError> {
        let Some(group) = self.consumer.committed(id) else {
            let has_other_type = self.visible_classic_group(id).is_some()
                || self.share.get(id).is_some()
                || self.streams.get(id).is_some();
            return Err(match has_other_type {
                true => GroupError::NotConsumerGroup,
                false => GroupError::GroupNotFound,
            });
        };
        let members = group.members.iter().map(|(member, metadata)| {
            let current = group.current_assignment(member);
            DescribedConsumer {
                member: member.clone(),
                member_epoch: current.epoch,
                metadata: Arc::clone(metadata),
                assignment: current.owned_partitions().collect(),
                target_assignment: group.target_assignment(member),
            }
        });
        let count_votes = |name: &str| {
            let members = group.members.values();
            members
                .filter(|member| member.assignor.as_deref() == Some(name))
                .count()
        };
        Ok(DescribedConsumerGroup {
            state: group.state(),
            group_epoch: group.group_epoch(),
            assignment_epoch: group.assignment_epoch(),
            assignor: elect_assignor(&self.settings.assignors, count_votes),
            members: members.collect(),
        })
    }
}
