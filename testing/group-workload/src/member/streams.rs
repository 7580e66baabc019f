//! The client side of the streams protocol (KIP-1071).
//!
//! The topology has one subtopology for each subscribed topic, named after it. An active task then
//! corresponds to one partition, and a member behaves like one of the consumer protocol. This
//! module translates its heartbeats, and adds the topology and the standby tasks.

use bytes::Bytes;
use protocol::messages::consumer_group_heartbeat::{
    self as consumer, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::streams_group_heartbeat::StreamsGroupHeartbeatRequest;
use protocol::messages::streams_group_heartbeat::request::{
    Subtopology, TaskIds, TopicInfo, Topology,
};
use protocol::{ErrorCode, Frame, Text};

use crate::group::Context;
use crate::topics::Topics;
use crate::wire::{decode, encode};

#[derive(Debug)]
pub(super) struct StreamsProtocol {
    version: i16,
    /// Some members share a process, like the threads of one application instance.
    process_id: Text,
    standby_tasks: Vec<TaskIds>,
    /// Whether the standby tasks have changed since they were last reported.
    pub(super) has_unreported_tasks: bool,
}

impl StreamsProtocol {
    pub(super) fn new(context: &mut Context<'_>) -> Self {
        let process = context.choose(0..4).unwrap_or(0);
        Self {
            version: i16::from(context.one_in(2)),
            process_id: format!("process-{process}").into(),
            standby_tasks: Vec::new(),
            has_unreported_tasks: false,
        }
    }

    pub(super) fn encode(
        &mut self,
        heartbeat: ConsumerGroupHeartbeatRequest,
        topics: &Topics,
    ) -> Frame {
        let is_joining = heartbeat.member_epoch == 0;
        if is_joining {
            self.standby_tasks.clear();
        }
        let active_tasks = heartbeat.topic_partitions.map(|owned| {
            let tasks = owned.into_iter().map(|it| TaskIds {
                subtopology_id: topics.name_by_id(it.topic_id).unwrap_or_default().into(),
                partitions: it.partitions,
            });
            tasks.collect()
        });
        let reports_tasks = active_tasks.is_some();
        self.has_unreported_tasks &= !reports_tasks;
        let sources = heartbeat.subscribed_topic_names.filter(|_| is_joining);
        let request = StreamsGroupHeartbeatRequest {
            group_id: heartbeat.group_id,
            member_id: heartbeat.member_id,
            member_epoch: heartbeat.member_epoch,
            instance_id: heartbeat.instance_id,
            rebalance_timeout_ms: heartbeat.rebalance_timeout_ms,
            topology: sources.map(build_topology),
            process_id: is_joining.then(|| self.process_id.clone()),
            active_tasks,
            standby_tasks: reports_tasks.then(|| self.standby_tasks.clone()),
            warmup_tasks: reports_tasks.then(Vec::new),
            ..StreamsGroupHeartbeatRequest::default()
        };
        encode(self.version, &request)
    }

    pub(super) fn decode(
        &mut self,
        response: Bytes,
        topics: &Topics,
    ) -> Result<ConsumerGroupHeartbeatResponse, ErrorCode> {
        let response = decode::<StreamsGroupHeartbeatRequest>(self.version, response)?;
        if let Some(tasks) = response.standby_tasks {
            let tasks = tasks.into_iter().map(|it| TaskIds {
                subtopology_id: it.subtopology_id,
                partitions: it.partitions,
            });
            let tasks: Vec<TaskIds> = tasks.collect();
            self.has_unreported_tasks |= tasks != self.standby_tasks;
            self.standby_tasks = tasks;
        }
        let assignment = response.active_tasks.map(|tasks| {
            let partitions = tasks
                .into_iter()
                .map(|it| consumer::response::TopicPartitions {
                    topic_id: topics.id_by_name(&it.subtopology_id).unwrap_or_default(),
                    partitions: it.partitions,
                });
            consumer::response::Assignment {
                topic_partitions: partitions.collect(),
            }
        });
        Ok(ConsumerGroupHeartbeatResponse {
            error_code: response.error_code,
            member_id: None,
            member_epoch: response.member_epoch,
            heartbeat_interval_ms: response.heartbeat_interval_ms,
            assignment,
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }
}

/// Builds a topology whose first subtopology is stateful, so that its tasks have standbys. Its
/// source topic is also its changelog, as for an optimized table.
fn build_topology(sources: Vec<Text>) -> Topology {
    let subtopologies = sources.into_iter().enumerate().map(|(index, topic)| {
        let changelog = (index == 0).then(|| TopicInfo {
            name: topic.clone(),
            ..TopicInfo::default()
        });
        Subtopology {
            subtopology_id: topic.clone(),
            source_topics: vec![topic],
            state_changelog_topics: changelog.into_iter().collect(),
            ..Subtopology::default()
        }
    });
    Topology {
        epoch: 0,
        subtopologies: subtopologies.collect(),
    }
}
