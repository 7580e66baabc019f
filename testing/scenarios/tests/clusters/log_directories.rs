//! Replica placement and disk failures on nodes with multiple log directories.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::test_client::{delete_topic_request, send_request, try_create_topic};
use environment::Disk;
use environment_sim::{Crash, DiskFault, DiskOperation, SimulationSettings};
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use protocol::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use protocol::messages::metadata::{MetadataRequest, MetadataResponse};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings, WorkloadSummary, checkers};

const TIMEOUT: Duration = Duration::from_secs(30);
const FIRST_DIR: &str = "/data";
const SECOND_DIR: &str = "/data2";

fn new_cluster(seed: u64, nodes: usize) -> Cluster {
    new_cluster_with(seed, nodes, "")
}

fn new_cluster_with(seed: u64, nodes: usize, properties: &str) -> Cluster {
    let simulation = SimulationSettings {
        seed,
        keeps_trace: true,
        ..SimulationSettings::default()
    };
    Cluster::new(&ClusterSettings {
        nodes,
        properties: format!(
            "log.dirs={FIRST_DIR},{SECOND_DIR}\nmetadata.log.dir={FIRST_DIR}\n{properties}"
        ),
        simulation,
    })
}

fn start_with_workload(seed: u64) -> (Cluster, Arc<Workload>) {
    let mut cluster = new_cluster(seed, 1);
    cluster.start(0).expect("the node starts");
    let workload = cluster.start_workload(WorkloadSettings {
        partitions: 4,
        configs: vec![("flush.messages".into(), "1".into())],
        ..WorkloadSettings::default()
    });
    let all_written = |observed: &WorkloadSummary| {
        (0..4).all(|partition| {
            observed
                .acknowledged
                .keys()
                .filter(|key| key.0 == partition)
                .count()
                > 10
        })
    };
    assert!(
        cluster
            .simulation
            .run_until(TIMEOUT, |_| all_written(&workload.summary()))
    );
    (cluster, workload)
}

fn inject_disk_error(cluster: &Cluster, operation: DiskOperation, path: &str, times: u32) {
    cluster
        .simulation
        .disk(cluster.process(0))
        .inject(DiskFault {
            operation,
            path_contains: path.into(),
            error: std::io::ErrorKind::Other,
            times,
        });
}

fn partitions_in(cluster: &Cluster, directory: &str) -> Vec<i32> {
    let entries = cluster
        .simulation
        .disk(cluster.process(0))
        .list(Path::new(directory));
    let entries = entries.expect("it exists");
    let names = entries
        .iter()
        .filter_map(|entry| entry.name.strip_prefix("events-"));
    names.filter_map(|number| number.parse().ok()).collect()
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PartitionState {
    index: i32,
    leader: i32,
    is_offline: bool,
}

/// Returns the state of each partition of the workload's topic.
fn partitions(cluster: &mut Cluster) -> Vec<PartitionState> {
    let request = MetadataRequest {
        topics: None,
        ..MetadataRequest::default()
    };
    let response: MetadataResponse = send_request(cluster, 0, 12, &request);
    let topic = response
        .topics
        .iter()
        .find(|topic| topic.name.as_deref() == Some("events"));
    let mut states: Vec<_> = topic
        .expect("it exists")
        .partitions
        .iter()
        .map(|partition| PartitionState {
            index: partition.partition_index,
            leader: partition.leader_id,
            is_offline: partition.offline_replicas == [1],
        })
        .collect();
    states.sort_unstable();
    states
}

fn describe_log_dirs(cluster: &mut Cluster) -> DescribeLogDirsResponse {
    send_request(cluster, 0, 4, &DescribeLogDirsRequest { topics: None })
}

fn read_back(cluster: &mut Cluster, workload: &Workload) {
    workload.read_back();
    let read = cluster
        .simulation
        .run_until(TIMEOUT * 2, |_| workload.has_read_all());
    assert!(
        read,
        "the consumer did not reach the log end, {:?}",
        workload.summary().errors
    );
    assert_eq!(checkers::check_workload(&workload.summary()), [""; 0]);
}

#[test]
fn replicas_are_spread_evenly_over_log_directories() {
    let (mut cluster, _) = start_with_workload(1);
    assert_eq!(partitions_in(&cluster, FIRST_DIR).len(), 2);
    assert_eq!(partitions_in(&cluster, SECOND_DIR).len(), 2);
    let response = describe_log_dirs(&mut cluster);
    let directories: Vec<_> = response
        .results
        .iter()
        .map(|result| {
            let partitions = result
                .topics
                .iter()
                .map(|topic| topic.partitions.len())
                .sum::<usize>();
            assert!(result.total_bytes > result.usable_bytes && result.usable_bytes > 0);
            (&*result.log_dir, result.error_code, partitions)
        })
        .collect();
    assert_eq!(directories, [(FIRST_DIR, 0, 2), (SECOND_DIR, 0, 2)]);
}

/// Sends AlterReplicaLogDirs to broker 2 to place two partitions in its second directory. Returns
/// their errors.
fn request_second_directory(cluster: &mut Cluster) -> Vec<Option<ErrorCode>> {
    let request = AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir {
            path: SECOND_DIR.into(),
            topics: vec![AlterReplicaLogDirTopic {
                name: "placed".into(),
                partitions: vec![0, 1],
            }],
        }],
    };
    let response = send_request(cluster, 1, 2, &request);
    let partitions = response.results.iter().flat_map(|topic| &topic.partitions);
    partitions
        .map(|it| ErrorCode::from_code(it.error_code))
        .collect()
}

#[test]
fn reassigned_replica_is_created_in_requested_directory() {
    let mut cluster = new_cluster(7, 2);
    for member in 0..2 {
        cluster.start(member).expect("the node starts");
    }
    cluster.simulation.run_for(Duration::from_secs(5));
    let on_first = |index| CreatableReplicaAssignment {
        partition_index: index,
        broker_ids: vec![1],
    };
    let create = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: "placed".into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![on_first(0), on_first(1)],
            ..CreatableTopic::default()
        }],
        timeout_ms: 2000,
        ..CreateTopicsRequest::default()
    };
    assert_eq!(
        send_request(&mut cluster, 0, 7, &create).topics[0].error_code,
        0
    );
    cluster.simulation.run_for(Duration::from_secs(1));
    assert_eq!(
        request_second_directory(&mut cluster),
        [Some(ErrorCode::ReplicaNotAvailable); 2]
    );
    let to_second = |index| ReassignablePartition {
        partition_index: index,
        replicas: Some(vec![2]),
    };
    let reassign = AlterPartitionReassignmentsRequest {
        timeout_ms: 2000,
        topics: vec![ReassignableTopic {
            name: "placed".into(),
            partitions: vec![to_second(0), to_second(1)],
        }],
        ..AlterPartitionReassignmentsRequest::default()
    };
    assert_eq!(send_request(&mut cluster, 0, 0, &reassign).error_code, 0);
    cluster.simulation.run_for(Duration::from_secs(5));
    let described: DescribeLogDirsResponse =
        send_request(&mut cluster, 1, 4, &DescribeLogDirsRequest { topics: None });
    let partition_count = |directory: &str| {
        let results = described.results.iter();
        let matching = results.filter(|result| &*result.log_dir == directory);
        let topics = matching.flat_map(|result| &result.topics);
        topics.map(|topic| topic.partitions.len()).sum::<usize>()
    };
    assert_eq!(
        (partition_count(FIRST_DIR), partition_count(SECOND_DIR)),
        (0, 2)
    );
    assert_eq!(
        request_second_directory(&mut cluster),
        [Some(ErrorCode::None); 2]
    );
}

#[test]
fn failed_directory_takes_only_its_own_replicas_offline() {
    for operation in [DiskOperation::Flush, DiskOperation::Write] {
        let (mut cluster, workload) = start_with_workload(2);
        let process = cluster.process(0);
        let lost = partitions_in(&cluster, SECOND_DIR);
        inject_disk_error(&cluster, operation, "/data2/events", 1);
        let is_down = |cluster: &mut Cluster| {
            partitions(cluster)
                .iter()
                .filter(|it| it.leader == -1)
                .count()
                == lost.len()
        };
        for _ in 0..100 {
            cluster.simulation.run_for(Duration::from_millis(20));
            if is_down(&mut cluster) {
                break;
            }
        }
        for PartitionState {
            index,
            leader,
            is_offline,
        } in partitions(&mut cluster)
        {
            let is_lost = lost.contains(&index);
            assert_eq!(
                (leader, is_offline),
                if is_lost { (-1, true) } else { (1, false) }
            );
        }
        let before = workload.summary();
        cluster.simulation.run_for(Duration::from_secs(5));
        let after = workload.summary();
        let written = |observed: &WorkloadSummary, index: i32| {
            observed
                .acknowledged
                .keys()
                .filter(|key| key.0 == index)
                .count()
        };
        for index in 0..4 {
            let has_progressed = written(&after, index) > written(&before, index) + 10;
            assert_eq!(has_progressed, !lost.contains(&index), "partition {index}");
        }
        assert!(
            after.errors.keys().any(|error| error.contains("Storage")),
            "{:?}",
            after.errors
        );
        assert_eq!(cluster.simulation.exited(process), None);
        let results = describe_log_dirs(&mut cluster).results;
        let errors: Vec<_> = results
            .iter()
            .map(|result| (&*result.log_dir, result.error_code))
            .collect();
        assert_eq!(
            errors,
            [
                (FIRST_DIR, 0),
                (SECOND_DIR, ErrorCode::KafkaStorageError.code())
            ]
        );
        // All records are available after a restart with a healthy disk.
        assert!(cluster.stop(0, TIMEOUT));
        cluster.start(0).expect("the node restarts");
        let served = |cluster: &mut Cluster| partitions(cluster).iter().all(|it| it.leader == 1);
        for _ in 0..200 {
            cluster.simulation.run_for(Duration::from_millis(50));
            if served(&mut cluster) {
                break;
            }
        }
        read_back(&mut cluster, &workload);
    }
}

#[test]
fn broker_exits_if_directory_failure_cannot_be_reported_in_time() {
    let setting = "log.dir.failure.timeout.ms=20000";
    for has_quorum in [true, false] {
        let mut cluster = new_cluster_with(8, 3, setting);
        for member in 0..3 {
            cluster.start(member).expect("the node starts");
        }
        let workload = cluster.start_workload(WorkloadSettings {
            partitions: 6,
            configs: vec![("flush.messages".into(), "1".into())],
            ..WorkloadSettings::default()
        });
        let written = cluster.simulation.run_until(TIMEOUT, |_| {
            let acknowledged = workload.summary().acknowledged;
            (0..6).all(|index| acknowledged.keys().any(|key| key.0 == index))
        });
        assert!(written, "{:?}", workload.summary().errors);
        let process = cluster.process(0);
        cluster.crash(1, Crash::Process);
        if !has_quorum {
            cluster.crash(2, Crash::Process);
        }
        inject_disk_error(&cluster, DiskOperation::Write, "/data2/events", 1);
        cluster.simulation.run_for(Duration::from_secs(18));
        let failed = describe_log_dirs(&mut cluster).results[1].error_code;
        assert_eq!(failed, ErrorCode::KafkaStorageError.code());
        assert_eq!(cluster.simulation.exited(process), None);
        cluster.simulation.run_for(Duration::from_secs(12));
        let exited = cluster.simulation.exited(process).map(str::to_owned);
        assert_eq!(exited.is_none(), has_quorum, "{exited:?}");
        assert!(exited.is_none_or(|reason| reason.contains(setting)));
    }
}

#[test]
fn node_exits_when_metadata_log_directory_fails() {
    let (mut cluster, _) = start_with_workload(3);
    let process = cluster.process(0);
    inject_disk_error(&cluster, DiskOperation::Write, "/data/events", 1);
    assert!(
        cluster
            .simulation
            .run_until(TIMEOUT, |simulation| simulation.exited(process).is_some())
    );
    let reason = cluster.simulation.exited(process).unwrap_or_default();
    assert!(
        reason.contains("/data failed and it holds the log of this node's controller"),
        "{reason}"
    );
}

#[test]
fn unopenable_directory_is_offline_until_disk_recovers() {
    let (mut cluster, workload) = start_with_workload(4);
    let lost = partitions_in(&cluster, SECOND_DIR);
    assert!(cluster.stop(0, TIMEOUT));
    inject_disk_error(&cluster, DiskOperation::Open, "/data2/meta.properties", 1);
    cluster.start(0).expect("one directory is enough");
    cluster.simulation.run_for(Duration::from_secs(5));
    for PartitionState { index, leader, .. } in partitions(&mut cluster) {
        assert_eq!(leader, if lost.contains(&index) { -1 } else { 1 });
    }
    // The offline replicas are not recreated in the other directory.
    assert!(
        partitions_in(&cluster, FIRST_DIR)
            .iter()
            .all(|index| !lost.contains(index))
    );
    assert!(cluster.stop(0, TIMEOUT));
    cluster.start(0).expect("the node restarts");
    cluster.simulation.run_for(Duration::from_secs(5));
    read_back(&mut cluster, &workload);
}

#[test]
fn startup_without_usable_directory_reports_every_error() {
    let mut cluster = new_cluster(5, 1);
    inject_disk_error(&cluster, DiskOperation::Directory, "/data", 100);
    let error = cluster.start(0).expect_err("no directory is usable");
    assert!(error.contains("none of log.dirs can be used"), "{error}");
    for directory in [FIRST_DIR, SECOND_DIR] {
        let reason = format!("writing {directory}/meta.properties failed");
        assert!(error.contains(&reason), "{error}");
    }
}

/// KAFKA-16157: the disk comes back with replicas of a deleted topic that had the same name.
#[test]
fn topic_recreated_while_disk_is_offline_keeps_new_records() {
    let (mut cluster, first) = start_with_workload(6);
    let old = partitions_in(&cluster, SECOND_DIR);
    first.read_back();
    assert!(
        cluster
            .simulation
            .run_until(TIMEOUT, |_| first.has_read_all())
    );
    inject_disk_error(&cluster, DiskOperation::Write, "/data2/", 1);
    cluster.simulation.run_for(Duration::from_secs(1));
    // A disk failure is only detected by a write.
    assert_eq!(try_create_topic(&mut cluster, 0, "nudge"), 0);
    cluster.simulation.run_for(Duration::from_secs(10));
    let results = describe_log_dirs(&mut cluster).results;
    assert_eq!(results[1].error_code, ErrorCode::KafkaStorageError.code());
    let delete = delete_topic_request("events");
    assert_eq!(
        send_request(&mut cluster, 0, 6, &delete).responses[0].error_code,
        0
    );
    cluster.simulation.run_for(Duration::from_secs(1));
    let second = cluster.start_workload(WorkloadSettings {
        partitions: 4,
        ..WorkloadSettings::default()
    });
    assert!(
        cluster
            .simulation
            .run_until(TIMEOUT, |_| second.acknowledged() > 200)
    );
    assert_eq!(partitions_in(&cluster, FIRST_DIR), [0, 1, 2, 3]);
    assert!(cluster.stop(0, TIMEOUT));
    cluster.start(0).expect("the node restarts");
    cluster.simulation.run_for(Duration::from_secs(5));
    read_back(&mut cluster, &second);
    assert_eq!(partitions_in(&cluster, FIRST_DIR), [0, 1, 2, 3]);
    // The old topic's replicas are deleted, because the metadata shows that their topic ID was
    // removed.
    assert_eq!(
        (old.len(), partitions_in(&cluster, SECOND_DIR).len()),
        (2, 0)
    );
    let results = describe_log_dirs(&mut cluster).results;
    assert!(
        results[1]
            .topics
            .iter()
            .all(|topic| &*topic.name != "events"),
        "{results:?}"
    );
}

#[test]
fn machine_crash_after_failed_flush_loses_no_acked_record() {
    for seed in 10..16 {
        let (mut cluster, workload) = start_with_workload(seed);
        inject_disk_error(&cluster, DiskOperation::Flush, "/data2/events", 1);
        cluster.simulation.run_for(Duration::from_secs(2));
        cluster.crash(0, Crash::Machine);
        cluster.start(0).expect("the node restarts");
        cluster.simulation.run_for(Duration::from_secs(5));
        read_back(&mut cluster, &workload);
    }
}
