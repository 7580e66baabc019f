//! Requests that create, describe, move and delete one topic.

use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};

use super::TIMEOUT_MS;

/// Returns a request that lets the controller place the replicas. A count of -1 means the default.
pub fn create_topic_request(name: &str, partitions: i32, replicas: i16) -> CreateTopicsRequest {
    CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.into(),
            num_partitions: partitions,
            replication_factor: replicas,
            ..CreatableTopic::default()
        }],
        timeout_ms: TIMEOUT_MS,
        validate_only: false,
    }
}

/// Returns a request that creates a topic. `assignment` lists the broker IDs of each partition.
pub fn assigned_topic_request(
    name: &str,
    assignment: &[&[i32]],
    configs: &[(&str, &str)],
) -> CreateTopicsRequest {
    let partition = |(partition_index, ids): (i32, &&[i32])| CreatableReplicaAssignment {
        partition_index,
        broker_ids: ids.to_vec(),
    };
    let config = |&(key, value): &(&str, &str)| CreatableTopicConfig {
        name: key.into(),
        value: Some(value.into()),
    };
    let mut request = create_topic_request(name, -1, -1);
    request.topics[0].assignments = (0..).zip(assignment).map(partition).collect();
    request.topics[0].configs = configs.iter().map(config).collect();
    request
}

pub fn delete_topic_request(topic: &str) -> DeleteTopicsRequest {
    DeleteTopicsRequest {
        topics: vec![DeleteTopicState {
            name: Some(topic.into()),
            ..DeleteTopicState::default()
        }],
        timeout_ms: TIMEOUT_MS,
        ..DeleteTopicsRequest::default()
    }
}

/// Returns a request that allows automatic creation of the topic.
pub fn metadata_request(topic: &str) -> MetadataRequest {
    MetadataRequest {
        topics: Some(vec![MetadataRequestTopic {
            name: Some(topic.into()),
            ..MetadataRequestTopic::default()
        }]),
        ..MetadataRequest::default()
    }
}

/// Returns a request that moves each of `partitions` to the brokers with the IDs `replicas`.
pub fn reassign_request(
    topic: &str,
    partitions: &[i32],
    replicas: &[i32],
) -> AlterPartitionReassignmentsRequest {
    let partition = |&partition_index| ReassignablePartition {
        partition_index,
        replicas: Some(replicas.to_vec()),
    };
    AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: topic.into(),
            partitions: partitions.iter().map(partition).collect(),
        }],
        timeout_ms: TIMEOUT_MS,
        ..AlterPartitionReassignmentsRequest::default()
    }
}

/// Returns a request that moves a broker's replicas to its log directory `path`.
pub fn alter_log_dir_request(
    topic: &str,
    partitions: &[i32],
    path: &str,
) -> AlterReplicaLogDirsRequest {
    let dirs = vec![AlterReplicaLogDir {
        path: path.into(),
        topics: vec![AlterReplicaLogDirTopic {
            name: topic.into(),
            partitions: partitions.to_vec(),
        }],
    }];
    AlterReplicaLogDirsRequest { dirs }
}
