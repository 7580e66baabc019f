//! Administration of share groups: their members and their start offsets.

use std::collections::BTreeMap;

use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponseGroup,
};
use protocol::messages::share_group_describe::ShareGroupDescribeRequest;

use crate::admin::{check_error_code, empty_response_error};
use crate::group_admin::{CommittedOffsets, OffsetsByGroup};
use crate::group_description::{flatten_topics, sort_members};
use crate::{ClientError, Cluster, GroupMember, GroupState, GroupType};

impl Cluster {
    pub(crate) fn describe_share_group(
        &mut self,
        coordinator: i32,
        group: &str,
    ) -> Result<GroupState, ClientError> {
        let request = ShareGroupDescribeRequest {
            group_ids: vec![group.into()],
            ..Default::default()
        };
        let response = self.call(coordinator, &request, i16::MAX)?;
        let result = response.groups.into_iter().next();
        let result = result.ok_or_else(|| empty_response_error("ShareGroupDescribe"))?;
        check_error_code(
            format!("group {group}"),
            result.error_code,
            result.error_message.as_deref(),
        )?;
        let members = result.members.iter().map(|member| {
            let topics = member.assignment.topic_partitions.iter();
            GroupMember {
                id: member.member_id.to_string(),
                client_id: member.client_id.to_string(),
                host: member.client_host.to_string(),
                member_type: Some(GroupType::Share),
                epoch: Some(member.member_epoch),
                assigned: flatten_topics(
                    topics.map(|it| (it.topic_name.as_str(), &it.partitions[..])),
                ),
                ..GroupMember::default()
            }
        });
        Ok(GroupState {
            group_type: GroupType::Share,
            state: result.group_state.to_string(),
            assignor: result.assignor_name.to_string(),
            coordinator,
            group_epoch: Some(result.group_epoch),
            assignment_epoch: Some(result.assignment_epoch),
            members: sort_members(members),
            are_members_hidden: false,
        })
    }

    /// Returns the offset of the oldest unfinished record in each partition of a share group.
    pub fn share_offsets(&mut self, group: &str) -> Result<CommittedOffsets, ClientError> {
        self.with_retries(|cluster| {
            let coordinator = cluster.coordinator(group)?;
            let result = cluster
                .fetch_share_offsets(coordinator, &[group])?
                .remove(group);
            result.ok_or_else(|| empty_response_error("DescribeShareGroupOffsets"))?
        })
    }

    /// Fetches the start offsets of several share groups of one coordinator in one request.
    pub(crate) fn fetch_share_offsets(
        &mut self,
        coordinator: i32,
        groups: &[&str],
    ) -> Result<OffsetsByGroup, ClientError> {
        let groups = groups
            .iter()
            .map(|&group| DescribeShareGroupOffsetsRequestGroup {
                group_id: group.into(),
                topics: None,
            });
        let request = DescribeShareGroupOffsetsRequest {
            groups: groups.collect(),
        };
        let response = self.call(coordinator, &request, i16::MAX)?;
        let results = response.groups.iter();
        Ok(results
            .map(|it| (it.group_id.to_string(), convert_offsets(it)))
            .collect())
    }

    /// Sets start offsets of a share group, which must have no members.
    pub fn reset_share_offsets(
        &mut self,
        group: &str,
        topic: &str,
        offsets: &BTreeMap<i32, i64>,
    ) -> Result<(), ClientError> {
        let partitions = offsets.iter().map(|(&partition_index, &start_offset)| {
            AlterShareGroupOffsetsRequestPartition {
                partition_index,
                start_offset,
            }
        });
        let request = AlterShareGroupOffsetsRequest {
            group_id: group.into(),
            topics: vec![AlterShareGroupOffsetsRequestTopic {
                topic_name: topic.into(),
                partitions: partitions.collect(),
            }],
        };
        self.with_retries(|cluster| {
            let coordinator = cluster.coordinator(group)?;
            let response = cluster.call(coordinator, &request, i16::MAX)?;
            let context = format!("resetting offsets of group {group}");
            check_error_code(
                context.clone(),
                response.error_code,
                response.error_message.as_deref(),
            )?;
            for result in response.responses.iter().flat_map(|it| &it.partitions) {
                let context = format!("{context} for {topic}-{}", result.partition_index);
                check_error_code(context, result.error_code, result.error_message.as_deref())?;
            }
            Ok(())
        })
    }
}

fn convert_offsets(
    group: &DescribeShareGroupOffsetsResponseGroup,
) -> Result<CommittedOffsets, ClientError> {
    let context = || format!("offsets of group {}", group.group_id);
    check_error_code(context(), group.error_code, group.error_message.as_deref())?;
    let mut offsets = CommittedOffsets::new();
    for topic in &group.topics {
        for partition in &topic.partitions {
            check_error_code(context(), partition.error_code, None)?;
            if partition.start_offset >= 0 {
                let offsets = offsets.entry(topic.topic_name.to_string()).or_default();
                offsets.insert(partition.partition_index, partition.start_offset);
            }
        }
    }
    Ok(offsets)
}
