//! Groups as an operator sees them: which there are, who is in them, where they stand.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use protocol::records::consumer::ConsumerProtocolAssignment;

use crate::admin::{check, empty};
use crate::group::{COMMIT_VERSION, commit_request, decode};
use crate::{ClientError, Cluster, OffsetSpec};

/// The last version of OffsetFetch that names topics by name.
const FETCH_VERSION: i16 = 9;

/// A group in a list.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ListedGroup {
    pub name: String,
    pub state: String,
    pub kind: String,
    pub coordinator: i32,
}

/// A group with its members.
#[derive(Clone, Debug)]
pub struct GroupState {
    pub state: String,
    pub protocol: String,
    pub coordinator: i32,
    pub members: Vec<GroupMember>,
}

/// A member of a group.
#[derive(Clone, Debug)]
pub struct GroupMember {
    pub id: String,
    pub client_id: String,
    pub host: String,
    /// The partitions that it reads, by topic.
    pub assigned: Vec<(String, Vec<i32>)>,
}

/// Where a group stands in one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupOffset {
    pub topic: String,
    pub partition: i32,
    /// The next offset to read.
    pub committed: i64,
    /// Behind the last committed record; none when it cannot be found.
    pub end: Option<i64>,
}

impl Cluster {
    /// All groups of all brokers.
    pub fn list_groups(&mut self) -> Result<Vec<ListedGroup>, ClientError> {
        let nodes: Vec<i32> = self.brokers().map(|broker| broker.id).collect();
        let mut groups = Vec::new();
        for node in nodes {
            let answer = self.retrying(|cluster| {
                let answer = cluster.call(node, &ListGroupsRequest::default(), i16::MAX)?;
                check(format!("groups of broker {node}"), answer.error_code, None)?;
                Ok(answer)
            })?;
            groups.extend(answer.groups.iter().map(|group| ListedGroup {
                name: group.group_id.to_string(),
                state: group.group_state.to_string(),
                kind: group.group_type.to_string(),
                coordinator: node,
            }));
        }
        groups.sort();
        Ok(groups)
    }

    /// A group's state and members. A group that nobody knows is an error.
    pub fn describe_group(&mut self, group: &str) -> Result<GroupState, ClientError> {
        let request = DescribeGroupsRequest {
            groups: vec![group.into()],
            ..Default::default()
        };
        let (coordinator, reported) = self.retrying(|cluster| {
            let node = cluster.coordinator(group)?;
            let answer = cluster.call(node, &request, i16::MAX)?;
            let reported = answer
                .groups
                .into_iter()
                .next()
                .ok_or_else(|| empty("DescribeGroups"))?;
            check(
                format!("group {group}"),
                reported.error_code,
                reported.error_message.as_deref(),
            )?;
            Ok((node, reported))
        })?;
        if reported.group_state == "Dead" {
            let code = ErrorCode::GroupIdNotFound.code();
            let message = Some("there is no such group");
            return Err(ClientError::refused(
                format!("group {group}"),
                code,
                message,
            ));
        }
        let members = reported.members.into_iter().map(|member| GroupMember {
            id: member.member_id.to_string(),
            client_id: member.client_id.to_string(),
            host: member.client_host.to_string(),
            assigned: assigned(member.member_assignment),
        });
        Ok(GroupState {
            state: reported.group_state.to_string(),
            protocol: reported.protocol_data.to_string(),
            coordinator,
            members: members.collect(),
        })
    }

    /// Where a group stands, in all partitions that it has committed.
    pub fn group_offsets(&mut self, group: &str) -> Result<Vec<GroupOffset>, ClientError> {
        let committed = self.committed(group)?;
        let mut offsets = Vec::new();
        for (topic, partitions) in committed {
            let indexes: Vec<i32> = partitions.keys().copied().collect();
            // A topic that is gone has no end, and is shown all the same.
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

    /// The committed offsets of a group, by topic and partition.
    pub fn committed(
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
        let reported = self.retrying(|cluster| {
            let node = cluster.coordinator(group)?;
            let answer = cluster.call(node, &request, FETCH_VERSION)?;
            let reported = answer
                .groups
                .into_iter()
                .next()
                .ok_or_else(|| empty("OffsetFetch"))?;
            check(
                format!("offsets of group {group}"),
                reported.error_code,
                None,
            )?;
            Ok(reported)
        })?;
        let mut committed: BTreeMap<String, BTreeMap<i32, i64>> = BTreeMap::new();
        for topic in reported.topics {
            for partition in topic.partitions {
                if partition.error_code == 0 && partition.committed_offset >= 0 {
                    let offsets = committed.entry(topic.name.to_string()).or_default();
                    offsets.insert(partition.partition_index, partition.committed_offset);
                }
            }
        }
        Ok(committed)
    }

    /// Sets where a group without members stands.
    pub fn reset_offsets(
        &mut self,
        group: &str,
        topic: &str,
        offsets: &BTreeMap<i32, i64>,
    ) -> Result<(), ClientError> {
        let request = commit_request(group, topic, offsets);
        self.retrying(|cluster| {
            let node = cluster.coordinator(group)?;
            let answer = cluster.call(node, &request, COMMIT_VERSION)?;
            for reported in answer.topics.iter().flat_map(|topic| &topic.partitions) {
                let what = format!(
                    "resetting group {group}, {topic}-{}",
                    reported.partition_index
                );
                check(what, reported.error_code, None)?;
            }
            Ok(())
        })
    }

    /// Deletes a group without members, with its offsets.
    pub fn delete_group(&mut self, group: &str) -> Result<(), ClientError> {
        let request = DeleteGroupsRequest {
            groups_names: vec![group.into()],
        };
        self.retrying(|cluster| {
            let node = cluster.coordinator(group)?;
            let answer = cluster.call(node, &request, i16::MAX)?;
            let reported = answer
                .results
                .first()
                .ok_or_else(|| empty("DeleteGroups"))?;
            check(format!("deleting group {group}"), reported.error_code, None)
        })
    }
}

fn assigned(assignment: bytes::Bytes) -> Vec<(String, Vec<i32>)> {
    // What members of other kinds say to each other is not ours to read.
    let assignment: ConsumerProtocolAssignment = decode(assignment).unwrap_or_default();
    let topics = assignment.assigned_partitions.into_iter();
    topics
        .map(|part| (part.topic.to_string(), part.partitions))
        .collect()
}
