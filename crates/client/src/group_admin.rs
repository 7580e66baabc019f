//! Consumer group administration: listing, describing and deleting groups, and resetting offsets.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use protocol::records::consumer::ConsumerProtocolAssignment;

use crate::admin::{check_error_code, empty_response_error};
use crate::group::{COMMIT_VERSION, commit_request, decode};
use crate::{ClientError, Cluster, OffsetSpec};

/// The last OffsetFetch version that identifies topics by name.
const OFFSET_FETCH_VERSION: i16 = 9;

/// One entry of a ListGroups response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ListedGroup {
    pub name: String,
    pub state: String,
    pub kind: String,
    pub coordinator: i32,
}

/// The state and members of a group.
#[derive(Clone, Debug)]
pub struct GroupState {
    pub state: String,
    pub protocol: String,
    pub coordinator: i32,
    pub members: Vec<GroupMember>,
}

#[derive(Clone, Debug)]
pub struct GroupMember {
    pub id: String,
    pub client_id: String,
    pub host: String,
    /// The assigned partitions, by topic.
    pub assigned: Vec<(String, Vec<i32>)>,
}

/// A group's committed offset in one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupOffset {
    pub topic: String,
    pub partition: i32,
    /// The next offset to read.
    pub committed: i64,
    /// The high watermark, or `None` if the lookup failed.
    pub end: Option<i64>,
}

impl Cluster {
    /// Lists the groups of all brokers.
    pub fn list_groups(&mut self) -> Result<Vec<ListedGroup>, ClientError> {
        let nodes: Vec<i32> = self.brokers().map(|broker| broker.id).collect();
        let mut groups = Vec::new();
        for node in nodes {
            let response = self.with_retries(|cluster| {
                let response = cluster.call(node, &ListGroupsRequest::default(), i16::MAX)?;
                check_error_code(
                    format!("groups of broker {node}"),
                    response.error_code,
                    None,
                )?;
                Ok(response)
            })?;
            groups.extend(response.groups.iter().map(|group| ListedGroup {
                name: group.group_id.to_string(),
                state: group.group_state.to_string(),
                kind: group.group_type.to_string(),
                coordinator: node,
            }));
        }
        groups.sort();
        Ok(groups)
    }

    /// Returns a group's state and members. Fails if the group does not exist.
    pub fn describe_group(&mut self, group: &str) -> Result<GroupState, ClientError> {
        let request = DescribeGroupsRequest {
            groups: vec![group.into()],
            ..Default::default()
        };
        let (coordinator, result) = self.with_retries(|cluster| {
            let node = cluster.coordinator(group)?;
            let response = cluster.call(node, &request, i16::MAX)?;
            let result = response
                .groups
                .into_iter()
                .next()
                .ok_or_else(|| empty_response_error("DescribeGroups"))?;
            check_error_code(
                format!("group {group}"),
                result.error_code,
                result.error_message.as_deref(),
            )?;
            Ok((node, result))
        })?;
        if result.group_state == "Dead" {
            let code = ErrorCode::GroupIdNotFound.code();
            let message = Some("there is no such group");
            return Err(ClientError::rejected(
                format!("group {group}"),
                code,
                message,
            ));
        }
        let members = result.members.into_iter().map(|member| GroupMember {
            id: member.member_id.to_string(),
            client_id: member.client_id.to_string(),
            host: member.client_host.to_string(),
            assigned: decode_assignment(member.member_assignment),
        });
        Ok(GroupState {
            state: result.group_state.to_string(),
            protocol: result.protocol_data.to_string(),
            coordinator,
            members: members.collect(),
        })
    }

    /// Returns a group's committed offsets with the high watermarks of their partitions.
    pub fn group_offsets(&mut self, group: &str) -> Result<Vec<GroupOffset>, ClientError> {
        let committed = self.committed_offsets(group)?;
        let mut offsets = Vec::new();
        for (topic, partitions) in committed {
            let indexes: Vec<i32> = partitions.keys().copied().collect();
            // Offsets of a deleted topic are still listed, without a high watermark.
            let ends = self
                .find_topic(&topic)
                .and_then(|_| self.offsets(&topic, &indexes, OffsetSpec::Latest))
                .unwrap_or_default();
            for (partition, committed) in partitions {
                let end = ends.get(&partition).copied();
                offsets.push(GroupOffset {
                    topic: topic.clone(),
                    partition,
                    committed,
                    end,
                });
            }
        }
        Ok(offsets)
    }

    /// Returns the committed offsets of a group, by topic and partition.
    pub fn committed_offsets(
        &mut self,
        group: &str,
    ) -> Result<BTreeMap<String, BTreeMap<i32, i64>>, ClientError> {
        let request = OffsetFetchRequest {
            groups: vec![OffsetFetchRequestGroup {
                group_id: group.into(),
                topics: None,
                ..Default::default()
            }],
            ..Default::default()
        };
        let result = self.with_retries(|cluster| {
            let node = cluster.coordinator(group)?;
            let response = cluster.call(node, &request, OFFSET_FETCH_VERSION)?;
            let result = response
                .groups
                .into_iter()
                .next()
                .ok_or_else(|| empty_response_error("OffsetFetch"))?;
            check_error_code(format!("offsets of group {group}"), result.error_code, None)?;
            Ok(result)
        })?;
        let mut committed: BTreeMap<String, BTreeMap<i32, i64>> = BTreeMap::new();
        for topic in result.topics {
            for partition in topic.partitions {
                if partition.error_code == 0 && partition.committed_offset >= 0 {
                    let offsets = committed.entry(topic.name.to_string()).or_default();
                    offsets.insert(partition.partition_index, partition.committed_offset);
                }
            }
        }
        Ok(committed)
    }

    /// Overwrites the committed offsets of a group, which must have no members.
    pub fn reset_offsets(
        &mut self,
        group: &str,
        topic: &str,
        offsets: &BTreeMap<i32, i64>,
    ) -> Result<(), ClientError> {
        let request = commit_request(group, topic, offsets);
        self.with_retries(|cluster| {
            let node = cluster.coordinator(group)?;
            let response = cluster.call(node, &request, COMMIT_VERSION)?;
            for result in response.topics.iter().flat_map(|topic| &topic.partitions) {
                let context = format!(
                    "resetting offsets of group {group} for {topic}-{}",
                    result.partition_index
                );
                check_error_code(context, result.error_code, None)?;
            }
            Ok(())
        })
    }

    /// Deletes an empty group and its offsets.
    pub fn delete_group(&mut self, group: &str) -> Result<(), ClientError> {
        let request = DeleteGroupsRequest {
            groups_names: vec![group.into()],
        };
        self.with_retries(|cluster| {
            let node = cluster.coordinator(group)?;
            let response = cluster.call(node, &request, i16::MAX)?;
            let result = response
                .results
                .first()
                .ok_or_else(|| empty_response_error("DeleteGroups"))?;
            check_error_code(format!("deleting group {group}"), result.error_code, None)
        })
    }
}

fn decode_assignment(assignment: bytes::Bytes) -> Vec<(String, Vec<i32>)> {
    // Groups of other protocol types use other formats. Show them as unassigned.
    let assignment: ConsumerProtocolAssignment = decode(assignment).unwrap_or_default();
    let topics = assignment.assigned_partitions.into_iter();
    topics
        .map(|part| (part.topic.to_string(), part.partitions))
        .collect()
}
