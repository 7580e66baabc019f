//! Cordoned log directories (KIP-1066).

use std::time::Duration;

use environment_sim::SimulationSettings;
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::messages::incremental_alter_configs::request::{
    AlterConfigsResource, AlterableConfig,
};
use simulator::{Cluster, ClusterSettings};

use crate::test_client::{send_request, try_create_topic};

const SETTLE_TIME: Duration = Duration::from_secs(5);

fn new_cluster(cordoned: &str) -> Cluster {
    Cluster::new(&ClusterSettings {
        nodes: 1,
        properties: format!("log.dirs=/data,/data2\ncordoned.log.dirs={cordoned}\n"),
        simulation: SimulationSettings::default(),
    })
}

fn start_cluster(cordoned: &str) -> Cluster {
    let mut cluster = new_cluster(cordoned);
    cluster.start(0).expect("the node starts");
    cluster.simulation.run_for(SETTLE_TIME);
    cluster
}

/// Sets `cordoned.log.dirs` dynamically, and returns the error code.
fn cordon(cluster: &mut Cluster, value: &str) -> i16 {
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 4,
            resource_name: "1".into(),
            configs: vec![AlterableConfig {
                name: "cordoned.log.dirs".into(),
                config_operation: 0,
                value: Some(value.into()),
            }],
        }],
        validate_only: false,
    };
    let response = send_request(cluster, 0, 1, &request);
    cluster.simulation.run_for(SETTLE_TIME);
    response.responses[0].error_code
}

/// Returns whether each directory is cordoned, and its number of replicas.
fn describe(cluster: &mut Cluster) -> Vec<(bool, usize)> {
    cluster.simulation.run_for(SETTLE_TIME);
    let response = send_request(cluster, 0, 5, &DescribeLogDirsRequest { topics: None });
    let directories = response.results.iter().map(|directory| {
        let counts = directory.topics.iter().map(|topic| topic.partitions.len());
        (directory.is_cordoned, counts.sum())
    });
    directories.collect()
}

#[test]
fn cordoned_directory_gets_no_new_replicas() {
    let mut cluster = start_cluster("/data");
    assert_eq!(try_create_topic(&mut cluster, 0, "first"), 0);
    assert_eq!(describe(&mut cluster), [(true, 0), (false, 1)]);
    assert_eq!(cordon(&mut cluster, "/data2"), 0);
    assert_eq!(try_create_topic(&mut cluster, 0, "second"), 0);
    assert_eq!(try_create_topic(&mut cluster, 0, "third"), 0);
    assert_eq!(describe(&mut cluster), [(false, 2), (true, 1)]);
    let request = AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir {
            path: "/data2".into(),
            topics: vec![AlterReplicaLogDirTopic {
                name: "second".into(),
                partitions: vec![0],
            }],
        }],
    };
    let response = send_request(&mut cluster, 0, 2, &request);
    let error = response.results[0].partitions[0].error_code;
    assert_eq!(error, ErrorCode::InvalidReplicaAssignment.code());
}

#[test]
fn fully_cordoned_broker_gets_no_new_replicas_until_uncordoned() {
    let mut cluster = start_cluster("");
    assert_eq!(cordon(&mut cluster, "*"), 0);
    let error = try_create_topic(&mut cluster, 0, "first");
    assert_eq!(error, ErrorCode::InvalidReplicationFactor.code());
    assert_eq!(cordon(&mut cluster, ""), 0);
    assert_eq!(try_create_topic(&mut cluster, 0, "first"), 0);
    assert_eq!(describe(&mut cluster), [(false, 1), (false, 0)]);
}

#[test]
fn unknown_directory_cannot_be_cordoned() {
    let mut cluster = start_cluster("");
    for value in ["/other", "/data,/other", "*,/data"] {
        assert_eq!(
            cordon(&mut cluster, value),
            ErrorCode::InvalidRequest.code()
        );
    }
    assert_eq!(describe(&mut cluster), [(false, 0), (false, 0)]);
    let error = new_cluster("/other").start(0).expect_err("an invalid file");
    assert!(error.contains("is not in log.dirs"), "{error}");
}
