//! Builds topic and cluster admin requests.

use kafka_protocol::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use kafka_protocol::messages::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use kafka_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use kafka_protocol::messages::delete_topics_request::DeleteTopicState;
use kafka_protocol::messages::describe_topic_partitions_request::{Cursor, TopicRequest};
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::list_partition_reassignments_request::*;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, BrokerId, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteTopicsRequest, DescribeClusterRequest, DescribeTopicPartitionsRequest,
    ElectLeadersRequest, ListPartitionReassignmentsRequest, MetadataRequest, RequestKind,
    TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::{TIMEOUT_MS, group_by_topic};
use crate::suites::differential::context::RunContext;
use crate::suites::differential::spec::{PartitionRef, RequestSpec};

/// First DeleteTopics version that accepts topic IDs.
const DELETE_BY_ID_VERSION: i16 = 6;
/// First Metadata version that accepts topic IDs.
const METADATA_BY_ID_VERSION: i16 = 12;

pub(super) fn create(spec: &RequestSpec, context: &RunContext) -> RequestKind {
    let RequestSpec::CreateTopic {
        topic,
        partitions,
        replicas,
        assignments,
        settings,
        validate_only,
    } = spec
    else {
        return RequestKind::CreateTopics(CreateTopicsRequest::default());
    };
    let settings = settings.iter().map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(StrBytes::from_static_str(name))
            .with_value(value.map(StrBytes::from_static_str))
    });
    let assignments = assignments.iter().zip(0..).map(|(brokers, partition)| {
        CreatableReplicaAssignment::default()
            .with_partition_index(partition)
            .with_broker_ids(broker_ids(brokers))
    });
    let topic = CreatableTopic::default()
        .with_name(TopicName(context.topic(*topic)))
        .with_num_partitions(*partitions)
        .with_replication_factor(*replicas)
        .with_assignments(assignments.collect())
        .with_configs(settings.collect());
    RequestKind::CreateTopics(
        CreateTopicsRequest::default()
            .with_topics(vec![topic])
            .with_timeout_ms(TIMEOUT_MS)
            .with_validate_only(*validate_only),
    )
}

pub(super) fn delete(
    topics: &[u8],
    by_id: bool,
    version: i16,
    context: &RunContext,
) -> RequestKind {
    let request = DeleteTopicsRequest::default().with_timeout_ms(TIMEOUT_MS);
    let name = |topic: &u8| TopicName(context.topic(*topic));
    let state = |topic: &u8| match by_id {
        true => DeleteTopicState::default()
            .with_name(None)
            .with_topic_id(context.topic_id(*topic).parse().unwrap_or_default()),
        false => DeleteTopicState::default().with_name(Some(name(topic))),
    };
    RequestKind::DeleteTopics(match version < DELETE_BY_ID_VERSION {
        true => request.with_topic_names(topics.iter().map(name).collect()),
        false => request.with_topics(topics.iter().map(state).collect()),
    })
}

fn broker_ids(brokers: &[i32]) -> Vec<BrokerId> {
    brokers.iter().copied().map(BrokerId).collect()
}

pub(super) fn create_partitions(spec: &RequestSpec, context: &RunContext) -> RequestKind {
    let RequestSpec::CreatePartitions {
        topic,
        count,
        assignments,
        validate_only,
    } = spec
    else {
        return RequestKind::CreatePartitions(CreatePartitionsRequest::default());
    };
    let assignments = assignments
        .iter()
        .map(|brokers| CreatePartitionsAssignment::default().with_broker_ids(broker_ids(brokers)));
    let assignments: Vec<CreatePartitionsAssignment> = assignments.collect();
    let topic = CreatePartitionsTopic::default()
        .with_name(TopicName(context.topic(*topic)))
        .with_count(*count)
        .with_assignments((!assignments.is_empty()).then_some(assignments));
    RequestKind::CreatePartitions(
        CreatePartitionsRequest::default()
            .with_topics(vec![topic])
            .with_timeout_ms(TIMEOUT_MS)
            .with_validate_only(*validate_only),
    )
}

pub(super) fn reassign(
    partition_ref: PartitionRef,
    brokers: Option<&[i32]>,
    context: &RunContext,
) -> RequestKind {
    let partition = ReassignablePartition::default()
        .with_partition_index(partition_ref.index)
        .with_replicas(brokers.map(broker_ids));
    let topic = ReassignableTopic::default()
        .with_name(TopicName(context.topic(partition_ref.topic)))
        .with_partitions(vec![partition]);
    RequestKind::AlterPartitionReassignments(
        AlterPartitionReassignmentsRequest::default()
            .with_timeout_ms(TIMEOUT_MS)
            .with_topics(vec![topic]),
    )
}

pub(super) fn list_reassignments(
    partitions: Option<&[PartitionRef]>,
    context: &RunContext,
) -> RequestKind {
    let topics = partitions.map(|partitions| {
        let topics = group_by_topic(partitions, |partition_ref| *partition_ref)
            .into_iter()
            .map(|(topic, partition_refs)| {
                ListPartitionReassignmentsTopics::default()
                    .with_name(TopicName(context.topic(topic)))
                    .with_partition_indexes(
                        partition_refs
                            .iter()
                            .map(|partition_ref| partition_ref.index)
                            .collect(),
                    )
            });
        topics.collect()
    });
    RequestKind::ListPartitionReassignments(
        ListPartitionReassignmentsRequest::default()
            .with_timeout_ms(TIMEOUT_MS)
            .with_topics(topics),
    )
}

pub(super) fn elect_leaders(
    partitions: Option<&[PartitionRef]>,
    unclean: bool,
    version: i16,
    context: &RunContext,
) -> RequestKind {
    let topics = partitions.map(|partitions| {
        let topics = group_by_topic(partitions, |partition_ref| *partition_ref)
            .into_iter()
            .map(|(topic, partition_refs)| {
                TopicPartitions::default()
                    .with_topic(TopicName(context.topic(topic)))
                    .with_partitions(
                        partition_refs
                            .iter()
                            .map(|partition_ref| partition_ref.index)
                            .collect(),
                    )
            });
        topics.collect()
    });
    RequestKind::ElectLeaders(
        ElectLeadersRequest::default()
            .with_election_type(i8::from(unclean && version >= 1))
            .with_topic_partitions(topics)
            .with_timeout_ms(TIMEOUT_MS),
    )
}

/// Builds a Metadata request. Versions before 4 cannot disable topic auto-creation, so it is also
/// disabled in the broker settings.
pub(super) fn metadata(
    topics: Option<&[u8]>,
    by_id: bool,
    operations: bool,
    version: i16,
    context: &RunContext,
) -> RequestKind {
    let topic = |topic: &u8| match by_id && version >= METADATA_BY_ID_VERSION {
        true => MetadataRequestTopic::default()
            .with_name(None)
            .with_topic_id(context.topic_id(*topic).parse().unwrap_or_default()),
        false => MetadataRequestTopic::default().with_name(Some(TopicName(context.topic(*topic)))),
    };
    // In version 0, an empty list means all topics.
    let topics = topics.map(|topics| topics.iter().map(topic).collect());
    let topics = if version == 0 {
        Some(topics.unwrap_or_default())
    } else {
        topics
    };
    let request = MetadataRequest::default()
        .with_topics(topics)
        .with_allow_auto_topic_creation(version < 4);
    RequestKind::Metadata(match version {
        ..=7 => request,
        8..=10 => request
            .with_include_cluster_authorized_operations(operations)
            .with_include_topic_authorized_operations(operations),
        _ => request.with_include_topic_authorized_operations(operations),
    })
}

pub(super) fn describe(
    topics: &[u8],
    limit: i32,
    cursor: Option<PartitionRef>,
    context: &RunContext,
) -> RequestKind {
    let topics = topics
        .iter()
        .map(|topic| TopicRequest::default().with_name(TopicName(context.topic(*topic))));
    let cursor = cursor.map(|partition_ref| {
        Cursor::default()
            .with_topic_name(TopicName(context.topic(partition_ref.topic)))
            .with_partition_index(partition_ref.index)
    });
    RequestKind::DescribeTopicPartitions(
        DescribeTopicPartitionsRequest::default()
            .with_topics(topics.collect())
            .with_response_partition_limit(limit)
            .with_cursor(cursor),
    )
}

pub(super) fn describe_cluster(operations: bool) -> RequestKind {
    let request = DescribeClusterRequest::default();
    RequestKind::DescribeCluster(request.with_include_cluster_authorized_operations(operations))
}
