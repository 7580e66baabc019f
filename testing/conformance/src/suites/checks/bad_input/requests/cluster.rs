//! Invalid requests about brokers, elections, reassignments, log directories and coordinators.

use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsRequest};
use protocol::messages::describe_quorum::DescribeQuorumRequest;
use protocol::messages::describe_quorum::request::{PartitionData, TopicData};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsTopics,
};
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;

use super::{MISSING_TOPIC, REMOTE_TOPIC, Recorder, TOPIC, text};
use crate::Failure;

pub(super) fn run_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    election_cases(recorder)?;
    reassignment_cases(recorder)?;
    alter_log_dirs(recorder)?;
    describe_cases(recorder)?;
    find_coordinator_cases(recorder)?;
    init_producer_id_cases(recorder)?;
    for (case, name, version) in [
        ("an empty name", "", "1"),
        ("a name with a blank", "a b", "1"),
        ("an empty version", "a", ""),
    ] {
        let request = ApiVersionsRequest {
            client_software_name: text(name),
            client_software_version: text(version),
            ..ApiVersionsRequest::default()
        };
        recorder.record_with(case, 3, &request, |response| response.api_keys.clear())?;
    }
    misrouted_connections(recorder)?;
    for broker_id in [7, -1] {
        let request = UnregisterBrokerRequest { broker_id };
        recorder.record(&format!("broker {broker_id}"), 0, &request)?;
        let controller_id = broker_id;
        let request = UnregisterControllerRequest { controller_id };
        recorder.record(&format!("controller {controller_id}"), 0, &request)?;
    }
    Ok(())
}

/// Sends ApiVersions requests whose expected cluster ID and node ID are correct, wrong or
/// incomplete.
fn misrouted_connections(recorder: &mut Recorder) -> Result<(), Failure> {
    let actual_id = recorder.cluster_id.clone();
    for (case, cluster_id, node_id) in [
        ("this broker", Some(actual_id.clone()), 0),
        ("another broker", Some(actual_id.clone()), 9),
        ("another cluster", Some(text("another")), 0),
        ("a cluster alone", Some(actual_id), -1),
        ("a broker alone", None, 0),
    ] {
        let request = ApiVersionsRequest {
            client_software_name: text("a"),
            client_software_version: text("1"),
            cluster_id,
            node_id,
        };
        recorder.record_with(case, 5, &request, |response| {
            if response.error_code == 0 {
                *response = ApiVersionsResponse::default();
            }
        })?;
    }
    Ok(())
}

fn election_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    for (case, election_type, topic, partition) in [
        ("an unknown topic", 0, MISSING_TOPIC, 0),
        ("a name that is none", 0, "a b", 0),
        ("an unknown partition", 0, TOPIC, 9),
        ("a negative partition", 0, TOPIC, -1),
        ("a preferred leader that leads", 0, TOPIC, 0),
        ("a leader that is there", 1, TOPIC, 0),
        ("an unknown type", 9, TOPIC, 0),
    ] {
        let topic = TopicPartitions {
            topic: text(topic),
            partitions: vec![partition],
        };
        let request = ElectLeadersRequest {
            election_type,
            topic_partitions: Some(vec![topic]),
            timeout_ms: 5000,
        };
        for version in [0, 2] {
            if version > 0 || election_type == 0 {
                recorder.record(case, version, &request)?;
            }
        }
    }
    Ok(())
}

fn reassignment_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let cases: [(&str, &str, i32, Option<&[i32]>); 9] = [
        ("an unknown topic", MISSING_TOPIC, 0, Some(&[0])),
        ("an unknown partition", TOPIC, 9, Some(&[0])),
        ("a negative partition", TOPIC, -1, Some(&[0])),
        ("to nobody", TOPIC, 0, Some(&[])),
        ("to an unknown broker", TOPIC, 0, Some(&[7])),
        ("to a negative broker", TOPIC, 0, Some(&[-1])),
        ("to a broker twice", TOPIC, 0, Some(&[0, 0])),
        ("to where it is", TOPIC, 0, Some(&[0])),
        ("nothing to cancel", TOPIC, 0, None),
    ];
    for (case, topic, partition_index, replicas) in cases {
        let partition = ReassignablePartition {
            partition_index,
            replicas: replicas.map(<[i32]>::to_vec),
        };
        let topic = ReassignableTopic {
            name: text(topic),
            partitions: vec![partition],
        };
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: 5000,
            topics: vec![topic],
            ..AlterPartitionReassignmentsRequest::default()
        };
        recorder.record(case, 0, &request)?;
    }
    for (case, topic) in [("an unknown topic", MISSING_TOPIC), ("a topic", TOPIC)] {
        let topic = ListPartitionReassignmentsTopics {
            name: text(topic),
            partition_indexes: vec![0, 9],
        };
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: 5000,
            topics: Some(vec![topic]),
        };
        recorder.record(case, 0, &request)?;
    }
    let all = ListPartitionReassignmentsRequest {
        timeout_ms: 5000,
        topics: None,
    };
    recorder.record("all", 0, &all)
}

fn alter_log_dirs(recorder: &mut Recorder) -> Result<(), Failure> {
    for (case, path, topic, partition) in [
        ("an unknown directory", "/nowhere", TOPIC, 0),
        ("a relative directory", "nowhere", TOPIC, 0),
        ("no directory", "", TOPIC, 0),
        (
            "an unknown directory for an unknown topic",
            "/nowhere",
            MISSING_TOPIC,
            0,
        ),
    ] {
        let topic = AlterReplicaLogDirTopic {
            name: text(topic),
            partitions: vec![partition],
        };
        let directory = AlterReplicaLogDir {
            path: text(path),
            topics: vec![topic],
        };
        let request = AlterReplicaLogDirsRequest {
            dirs: vec![directory],
        };
        recorder.record(case, 2, &request)?;
    }
    let log_dir = recorder.log_directory()?;
    let mut cases = vec![
        ("an unknown topic", MISSING_TOPIC, 0),
        ("an unknown partition", TOPIC, 9),
        ("to where it is", TOPIC, 0),
    ];
    if recorder.is_multi_broker {
        recorder.create_remote_topic(REMOTE_TOPIC)?;
        cases.push(("of another broker's replica", REMOTE_TOPIC, 0));
    }
    for (case, topic, partition) in cases {
        let topic = AlterReplicaLogDirTopic {
            name: text(topic),
            partitions: vec![partition],
        };
        let directory = AlterReplicaLogDir {
            path: log_dir.clone(),
            topics: vec![topic],
        };
        let request = AlterReplicaLogDirsRequest {
            dirs: vec![directory],
        };
        recorder.record(case, 1, &request)?;
    }
    Ok(())
}

fn describe_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    for endpoint_type in [0, 1, 2, 9] {
        let request = DescribeClusterRequest {
            endpoint_type,
            ..DescribeClusterRequest::default()
        };
        recorder.record(&format!("endpoints of type {endpoint_type}"), 2, &request)?;
    }
    let operations = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..DescribeClusterRequest::default()
    };
    recorder.record("allowed operations", 0, &operations)?;
    for (case, topic, partition) in [
        ("an unknown topic", MISSING_TOPIC, 0),
        ("an unknown partition", TOPIC, 9),
        ("a partition", TOPIC, 1),
    ] {
        let topic = DescribableLogDirTopic {
            topic: text(topic),
            partitions: vec![partition],
        };
        let request = DescribeLogDirsRequest {
            topics: Some(vec![topic]),
        };
        recorder.record_with(case, 4, &request, |response| {
            for directory in &mut response.results {
                directory.log_dir = text("<directory>");
                directory.total_bytes = 0;
                directory.usable_bytes = 0;
            }
        })?;
    }
    for (case, topic, partition) in [
        ("an unknown topic", MISSING_TOPIC, 0),
        ("an unknown partition", "__cluster_metadata", 1),
    ] {
        let partitions = vec![PartitionData {
            partition_index: partition,
        }];
        let topic = TopicData {
            topic_name: text(topic),
            partitions,
        };
        let request = DescribeQuorumRequest {
            topics: vec![topic],
        };
        for version in [0, 2] {
            recorder.record(case, version, &request)?;
        }
    }
    Ok(())
}

fn find_coordinator_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    for (case, key_type, key) in [
        ("of an unknown type", 9, "g"),
        ("of a negative type", -1, "g"),
        ("of a share group without its topic", 2, "g"),
        ("of a group", 0, "g"),
        ("of a group without a name", 0, ""),
    ] {
        for version in [0, 1, 3, 4, 6] {
            if version == 0 && key_type != 0 {
                continue;
            }
            let many = if version >= 4 {
                vec![text(key)]
            } else {
                Vec::new()
            };
            let one = if version >= 4 { "" } else { key };
            let request = FindCoordinatorRequest {
                key: text(one),
                key_type,
                coordinator_keys: many,
            };
            recorder.record(case, version, &request)?;
        }
    }
    let none = FindCoordinatorRequest::default();
    recorder.record("of nothing", 4, &none)
}

fn init_producer_id_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let none = InitProducerIdRequest::default();
    let none = InitProducerIdRequest {
        transactional_id: None,
        producer_id: -1,
        producer_epoch: -1,
        ..none
    };
    let cases = [
        ("a good one", none.clone()),
        (
            "an empty transactional id",
            InitProducerIdRequest {
                transactional_id: Some(text("")),
                ..none.clone()
            },
        ),
        (
            "an epoch without an id",
            InitProducerIdRequest {
                producer_epoch: 3,
                ..none.clone()
            },
        ),
        (
            "an id without an epoch",
            InitProducerIdRequest {
                producer_id: 3,
                ..none.clone()
            },
        ),
        (
            "an id and an epoch",
            InitProducerIdRequest {
                producer_id: 3,
                producer_epoch: 3,
                ..none
            },
        ),
    ];
    for (case, request) in cases {
        for version in [0, 3, 5] {
            // The producer ID and epoch fields were added in version 3.
            if version < 3 && request.producer_id + i64::from(request.producer_epoch) > -2 {
                continue;
            }
            recorder.record_with(case, version, &request, |response| {
                if response.producer_id >= 0 {
                    response.producer_id = 0;
                }
            })?;
        }
    }
    Ok(())
}
