//! Partitions that begin with messages of format 0 or 1, as Kafka wrote them before 0.11.

use std::path::Path;
use std::time::Duration;

use crate::test_client::{send_request, try_create_topic};
use environment::{Disk, OpenMode};
use environment_sim::{Crash, SimulationSettings};
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::metadata::MetadataRequest;
use simulator::{Cluster, ClusterSettings};

const TOPIC: &str = "old";
const TIMEOUT: Duration = Duration::from_secs(30);

/// A message of format 0 at offset 0, and one of format 1 at offset 1.
const MESSAGES: &[&[u8]] = &[
    b"\0\0\0\0\0\0\0\0\0\0\0\x16\xe0\x8a\x17\x1d\0\0\xff\xff\xff\xff\0\0\0\x08format 0",
    b"\0\0\0\0\0\0\0\x01\0\0\0\x1e\x7d\x98\xfe\x79\x01\0\0\0\0\0\0\0\x03\xe8\xff\xff\xff\xff\0\0\0\x08format 1",
];

fn isr(cluster: &mut Cluster) -> Vec<i32> {
    let request = MetadataRequest {
        topics: None,
        ..MetadataRequest::default()
    };
    let metadata = send_request(cluster, 0, 12, &request);
    let mut topics = metadata.topics.into_iter();
    let topic = topics.find(|topic| topic.name.as_deref() == Some(TOPIC));
    let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
    partition.map(|it| it.isr_nodes).unwrap_or_default()
}

#[test]
fn new_replica_copies_legacy_messages_byte_for_byte() {
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: 2,
        properties: String::new(),
        simulation: SimulationSettings::default(),
    });
    for member in 0..2 {
        cluster.start(member).expect("the node starts");
    }
    assert_eq!(try_create_topic(&mut cluster, 0, TOPIC), 0);
    cluster.simulation.run_for(Duration::from_secs(1));
    let &[leader] = &isr(&mut cluster)[..] else {
        panic!("it has one replica");
    };
    let source = usize::try_from(leader - 1).expect("a broker");
    cluster.crash(source, Crash::Process);
    let disk = cluster.simulation.disk(cluster.process(source)).clone();
    let directory = Path::new("/data").join(format!("{TOPIC}-0"));
    disk.create_dir_all(&directory).expect("created");
    let path = directory.join("00000000000000000000.log");
    let file = disk.open(&path, OpenMode::Create).expect("opened");
    file.write_all_at(MESSAGES, 0).expect("written");
    drop(file);
    cluster.start(source).expect("the node starts");
    cluster.simulation.run_for(Duration::from_secs(5));

    let request = AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: TOPIC.into(),
            partitions: vec![ReassignablePartition {
                partition_index: 0,
                replicas: Some(vec![leader, 3 - leader]),
            }],
        }],
        ..Default::default()
    };
    let response = send_request(&mut cluster, 0, 0, &request);
    assert_eq!(response.responses[0].partitions[0].error_code, 0);
    let deadline = cluster.simulation.now() + TIMEOUT;
    while isr(&mut cluster).len() < 2 {
        let now = cluster.simulation.now();
        assert!(now < deadline, "the new replica did not join the ISR");
        cluster.simulation.run_for(Duration::from_millis(100));
    }
    for member in 0..2 {
        let log = cluster.log_on_disk(member, TOPIC, 0);
        let log = log.expect("a readable disk").expect("there is a replica");
        assert_eq!(log, MESSAGES.concat(), "node {member}");
    }
}
