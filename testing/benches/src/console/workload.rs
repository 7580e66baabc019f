//! Starts a cluster with many partitions and groups. Every partition has records, and every group
//! has lag.

use codec::Records;
use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::cluster::{Cluster, Layout, NewTopic, until};
use protocol::messages::produce::PartitionProduceData;
use records::BatchBuilder;
use types::Offset;

use super::{Options, STEP_TIMEOUT};
use crate::brokers::highwater;
use crate::groups::plan_topics;
use crate::requests::{PRODUCE_VERSION, commit_offsets, now, produce_request};

/// An additional topic with one partition per broker, on which latency and failovers are measured.
pub(super) const PROBE_TOPIC: &str = "probe";
const PARTITIONS_PER_GROUP: i32 = 4;
const RECORDS_PER_PARTITION: usize = 10;

pub(super) fn start_cluster(options: &Options) -> Result<Cluster, Failure> {
    // The security page needs an authorizer.
    let layout = Layout::combined(3)
        .with_setting(
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .with_setting("super.users=User:ANONYMOUS");
    let cluster = Cluster::start(&highwater(), &layout)?;
    let (admin, mut brokers) = (cluster.admin(), connect(&cluster)?);
    admin.create_topic(&NewTopic::auto_assigned(PROBE_TOPIC, 3, 3))?;
    let topics = plan_topics(options.partitions);
    for (topic, partitions) in &topics {
        admin.create_topic(&NewTopic::auto_assigned(topic, *partitions, 3))?;
        write_records(&mut brokers, topic, *partitions)?;
    }
    // The first FindCoordinator request creates `__consumer_offsets`.
    admin.coordinator("group-0")?;
    for (number, (topic, count)) in (0..options.groups).zip(topics.iter().cycle()) {
        let group = format!("group-{number}");
        let first = (number / topics.len()) as i32 * PARTITIONS_PER_GROUP % count;
        let end = (first + PARTITIONS_PER_GROUP).min(*count);
        until(STEP_TIMEOUT, "a coordinator accepts the commit", || {
            let commit = |broker| commit_offsets(broker, &group, topic, first..end, 1).ok();
            Ok(brokers.iter_mut().find_map(commit))
        })?;
    }
    restore_leaders(&cluster, options)?;
    Ok(cluster)
}

/// Returns a connection to each broker, indexed by broker ID.
pub(super) fn connect(cluster: &Cluster) -> Result<Vec<Connection>, Failure> {
    cluster
        .bootstrap()
        .split(',')
        .map(Connection::open)
        .collect()
}

/// Sends a batch for every partition to the brokers in turn, until its leader has accepted it.
fn write_records(brokers: &mut [Connection], topic: &str, partitions: i32) -> Result<(), Failure> {
    let mut builder = BatchBuilder::new(Offset(0));
    for _ in 0..RECORDS_PER_PARTITION {
        builder.append(now(), None, Some(&[b'x'; 100]), &[]);
    }
    let batch = builder.build();
    let data = |index| PartitionProduceData {
        index,
        records: Some(Records::from(batch.clone())),
    };
    let mut request = produce_request(topic, 0, -1, &batch);
    request.topic_data[0].partition_data = (0..partitions).map(data).collect();
    until(STEP_TIMEOUT, "every partition has records", || {
        for broker in &mut *brokers {
            let topics = broker.call(PRODUCE_VERSION, &request)?.responses;
            let responses = topics.iter().flat_map(|it| &it.partition_responses);
            let rejected = responses.filter(|it| it.error_code != 0);
            request.topic_data[0].partition_data = rejected.map(|it| data(it.index)).collect();
            if request.topic_data[0].partition_data.is_empty() {
                return Ok(Some(()));
            }
        }
        Ok(None)
    })
}

/// Waits until all replicas are in sync, and elects the preferred leaders.
pub(super) fn restore_leaders(cluster: &Cluster, options: &Options) -> Result<(), Failure> {
    let admin = cluster.admin();
    let topics = plan_topics(options.partitions)
        .into_iter()
        .map(|(name, _)| name);
    for topic in topics.chain(["__consumer_offsets", PROBE_TOPIC].map(str::to_owned)) {
        until(STEP_TIMEOUT, "the preferred replicas lead", || {
            let partitions = admin.topic(&topic)?.partitions;
            if partitions.iter().any(|it| it.isr.len() < it.replicas.len()) {
                return Ok(None);
            }
            let moved = partitions.iter().filter(|it| it.leader != it.replicas[0]);
            match moved.map(|it| it.partition).collect::<Vec<_>>().as_slice() {
                [] => Ok(Some(())),
                moved => admin.elect_preferred(&topic, moved).map(|()| None),
            }
        })?;
    }
    Ok(())
}
