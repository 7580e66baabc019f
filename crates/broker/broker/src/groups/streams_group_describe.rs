//! Handles StreamsGroupDescribe.

use std::collections::BTreeMap;

use codec::Text;
use environment::Reply;
use group_core::streams::{DescribedStreamsGroup, InternalTopic, Layout, TaskId, Tasks, Topology};
use group_core::{Groups, MemberId};
use protocol::messages::streams_group_describe::{
    self as wire, DescribedGroup, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::TopicName;

use super::GroupCoordinator;
use super::consumer_group_describe::{Rejection, distinct_groups, find_group};
use super::convert::{error_message, instance_text};
use super::streams_convert::{to_wire_pairs, to_wire_tasks};
use super::streams_group_heartbeat::check_protocol_enabled;
use crate::api::access::{Access, Operation, Resource};
use crate::api::request::Request;

/// The `TopologyDescriptionStatus` of a broker that has no plugin to store descriptions.
const DESCRIPTION_NOT_STORED: i8 = 1;

pub(crate) fn streams_group_describe(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: StreamsGroupDescribeRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    let groups = distinct_groups(&body.group_ids).map(|group_id| {
        let found = (check_protocol_enabled(shared, &image).map_err(Rejection::disabled))
            .and_then(|()| {
                find_group(
                    group_coordinator,
                    access,
                    group_id,
                    Groups::describe_streams_group,
                )
            })
            .and_then(|group| authorize_topics(access, &group).map(|()| group_response(&group)));
        let mut described =
            found.unwrap_or_else(|Rejection(error, error_message)| DescribedGroup {
                error_code: error.code(),
                error_message,
                ..DescribedGroup::default()
            });
        described.group_id = group_id.clone();
        if body.include_authorized_operations && described.error_code == 0 {
            described.authorized_operations =
                access.authorized_operations(Resource::group(group_id));
        }
        if body.include_topology_description && described.error_code == 0 {
            described.topology_description_status = DESCRIPTION_NOT_STORED;
        }
        described
    });
    request.reply(&StreamsGroupDescribeResponse {
        groups: groups.collect(),
        ..StreamsGroupDescribeResponse::default()
    })
}

pub(crate) fn authorize_topics(
    access: Access<'_>,
    described: &DescribedStreamsGroup,
) -> Result<(), Rejection> {
    let mut topics = described.group.inputs.iter().flat_map(|it| it.topics());
    let checked =
        topics.try_for_each(|it| access.check(Operation::Describe, Resource::topic(it.as_str())));
    let message = "The client needs the Describe permission on every topic of the group's topology";
    checked.map_err(|error| Rejection(error, error_message(message)))
}

fn group_response(described: &DescribedStreamsGroup) -> DescribedGroup {
    let group = &described.group;
    DescribedGroup {
        group_state: group.state_name().into(),
        group_epoch: group.group_epoch().0,
        assignment_epoch: group.assignment_epoch().0,
        topology: group
            .inputs
            .as_ref()
            .map(|it| topology_response(it, described.layout.as_ref())),
        members: group
            .members
            .keys()
            .map(|it| member_response(described, it))
            .collect(),
        assignor_name: Some("sticky".into()),
        ..DescribedGroup::default()
    }
}

fn topology_response(topology: &Topology, layout: Option<&Layout>) -> wire::Topology {
    let names = |names: &[TopicName]| {
        let mut names: Vec<Text> = names.iter().map(|it| it.as_str().into()).collect();
        names.sort();
        names
    };
    let internal = |topics: &[InternalTopic]| {
        let topics = topics.iter().map(|it| wire::TopicInfo {
            name: it.name.as_str().into(),
            partitions: layout
                .and_then(|layout| layout.partition_counts.get(&it.name).copied())
                .unwrap_or(it.partitions),
            replication_factor: it.replication_factor,
            topic_configs: to_wire_pairs!(wire::KeyValue, it.configs),
        });
        topics.collect()
    };
    let subtopologies = topology.subtopologies.iter().map(|it| wire::Subtopology {
        subtopology_id: (*it.id).into(),
        source_topics: names(&it.source_topics),
        repartition_sink_topics: names(&it.repartition_sinks),
        state_changelog_topics: internal(&it.changelog_topics),
        repartition_source_topics: internal(&it.repartition_sources),
    });
    wire::Topology {
        epoch: topology.epoch,
        subtopologies: Some(subtopologies.collect()),
    }
}

fn member_response(described: &DescribedStreamsGroup, id: &MemberId) -> wire::Member {
    let (member, current) = (&described.group.members[id], described.group.current_of(id));
    let assignment = |tasks: &Tasks| wire::Assignment {
        active_tasks: to_wire_tasks!(wire, tasks.active),
        standby_tasks: to_wire_tasks!(wire, tasks.standby),
        warmup_tasks: to_wire_tasks!(wire, tasks.warmup),
    };
    let offsets = |offsets: &BTreeMap<TaskId, i64>| {
        let offsets = offsets.iter().map(|(task, offset)| wire::TaskOffset {
            subtopology_id: (*task.subtopology).into(),
            partition: task.partition,
            offset: *offset,
        });
        offsets.collect()
    };
    let reported = described.offsets.get(id);
    wire::Member {
        member_id: id.as_str().into(),
        member_epoch: current.epoch.0,
        instance_id: instance_text(member.instance_id.as_ref()),
        rack_id: member.rack.as_deref().map(Into::into),
        client_id: (*member.client_id).into(),
        client_host: (*member.client_host).into(),
        topology_epoch: member.topology_epoch,
        process_id: (*member.process_id).into(),
        user_endpoint: member.endpoint.as_ref().map(|it| wire::Endpoint {
            host: (*it.host).into(),
            port: it.port,
        }),
        client_tags: to_wire_pairs!(wire::KeyValue, member.tags),
        task_offsets: reported.map_or_else(Vec::new, |it| offsets(&it.positions)),
        task_end_offsets: reported.map_or_else(Vec::new, |it| offsets(&it.ends)),
        assignment: assignment(&current.assigned),
        target_assignment: assignment(&described.group.target_of(id)),
        is_classic: false,
    }
}
