//! Describes a streams group. A member's partitions are the inputs of its active tasks.

use protocol::messages::metadata::MetadataResponseTopic;
use protocol::messages::streams_group_describe::{Assignment, StreamsGroupDescribeRequest};

use crate::admin::{check_error_code, empty_response_error};
use crate::cluster::AutoCreate;
use crate::group_description::{flatten_topics, sort_members};
use crate::{ClientError, Cluster, GroupMember, GroupState, GroupType};

impl Cluster {
    pub(crate) fn describe_streams_group(
        &mut self,
        coordinator: i32,
        group: &str,
    ) -> Result<GroupState, ClientError> {
        let request = StreamsGroupDescribeRequest {
            group_ids: vec![group.into()],
            ..Default::default()
        };
        let response = self.call(coordinator, &request, i16::MAX)?;
        let result = response.groups.into_iter().next();
        let result = result.ok_or_else(|| empty_response_error("StreamsGroupDescribe"))?;
        check_error_code(
            format!("group {group}"),
            result.error_code,
            result.error_message.as_deref(),
        )?;
        let subtopologies = result
            .topology
            .iter()
            .flat_map(|it| it.subtopologies.iter().flatten());
        let inputs = subtopologies.flat_map(|it| {
            let topics = it
                .source_topics
                .iter()
                .chain(it.repartition_source_topics.iter().map(|it| &it.name));
            topics.map(|topic| (&it.subtopology_id, topic.as_str()))
        });
        let inputs: Vec<_> = inputs.collect();
        let names: Vec<String> = inputs
            .iter()
            .map(|(_, topic)| (*topic).to_owned())
            .collect();
        let topics = self.metadata(Some(&names), AutoCreate::No)?.topics;
        let list_partitions = |assignment: &Assignment| {
            let lists = assignment.active_tasks.iter().flat_map(|tasks| {
                let inputs = inputs.iter().filter(|(id, _)| **id == tasks.subtopology_id);
                inputs.map(|(_, topic)| (*topic, &tasks.partitions[..]))
            });
            let mut partitions = flatten_topics(lists);
            // A subtopology has as many tasks as its widest input has partitions.
            partitions.retain(|it| has_partition(&topics, &it.topic, it.index));
            partitions
        };
        let members = result.members.iter().map(|member| GroupMember {
            id: member.member_id.to_string(),
            instance_id: member.instance_id.as_ref().map(ToString::to_string),
            client_id: member.client_id.to_string(),
            host: member.client_host.to_string(),
            member_type: Some(GroupType::Streams),
            epoch: Some(member.member_epoch),
            assigned: list_partitions(&member.assignment),
            target: Some(list_partitions(&member.target_assignment)),
        });
        Ok(GroupState {
            group_type: GroupType::Streams,
            state: result.group_state.to_string(),
            assignor: result
                .assignor_name
                .as_deref()
                .unwrap_or_default()
                .to_owned(),
            coordinator,
            group_epoch: Some(result.group_epoch),
            assignment_epoch: Some(result.assignment_epoch),
            members: sort_members(members),
            are_members_hidden: false,
        })
    }
}

fn has_partition(topics: &[MetadataResponseTopic], name: &str, index: i32) -> bool {
    let topic = topics.iter().find(|it| it.name.as_deref() == Some(name));
    topic.is_some_and(|topic| usize::try_from(index).is_ok_and(|it| it < topic.partitions.len()))
}
