//! Creates many partitions, and writes and reads a record in each.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use codec::Records;
use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::cluster::{Cluster, Layout, NewTopic, until};
use protocol::messages::fetch::FetchPartition;
use protocol::messages::produce::PartitionProduceData;
use records::HEADER_LEN;

use super::{STEP_TIMEOUT, measure_restarts, print_memory, run_step};
use crate::brokers::highwater;
use crate::requests::{
    FETCH_VERSION, PRODUCE_VERSION, fetch_request, produce_request, single_record,
};

const PARTITIONS_PER_TOPIC: i32 = 1000;

/// The test topics and the batch that is written to each partition.
struct Topics {
    names: Vec<String>,
    batch: Bytes,
}

impl Topics {
    fn create_and_write(
        cluster: &Cluster,
        partitions: i32,
        replicas: i16,
    ) -> Result<Self, Failure> {
        let topics = Self {
            names: (0..partitions / PARTITIONS_PER_TOPIC)
                .map(|number| format!("many-{number}"))
                .collect(),
            batch: single_record(b"the first record"),
        };
        let create = |name: &String| {
            cluster.admin().create_topic(&NewTopic::auto_assigned(
                name,
                PARTITIONS_PER_TOPIC,
                replicas,
            ))
        };
        run_step("create", || topics.names.iter().try_for_each(create))?;
        run_step("first record into each", || {
            topics.for_each_leader(cluster, Self::write_batch)
        })?;
        run_step("consume", || {
            topics.for_each_leader(cluster, Self::read_batch)
        })?;
        print_memory(cluster)?;
        Ok(topics)
    }

    /// Calls `send` for each leader with its partitions, retrying until all partitions have
    /// succeeded.
    fn for_each_leader(
        &self,
        cluster: &Cluster,
        send: impl Fn(&Self, &mut Connection, &str, &[i32]) -> Result<Vec<i32>, Failure>,
    ) -> Result<(), Failure> {
        let bootstrap = cluster.bootstrap();
        let addresses: BTreeMap<i32, &str> = cluster
            .brokers()
            .into_iter()
            .zip(bootstrap.split(','))
            .collect();
        for name in &self.names {
            let mut remaining: BTreeSet<i32> = (0..PARTITIONS_PER_TOPIC).collect();
            until(
                STEP_TIMEOUT,
                &format!("all partitions of {name} respond"),
                || {
                    let view = cluster.admin().topic(name)?;
                    for (id, address) in &addresses {
                        let led_partitions = view
                            .partitions
                            .iter()
                            .filter(|it| it.leader == *id && remaining.contains(&it.partition));
                        let led_partitions: Vec<i32> =
                            led_partitions.map(|it| it.partition).collect();
                        if led_partitions.is_empty() {
                            continue;
                        }
                        for done in
                            send(self, &mut Connection::open(address)?, name, &led_partitions)?
                        {
                            remaining.remove(&done);
                        }
                    }
                    Ok(remaining.is_empty().then_some(()))
                },
            )?;
        }
        Ok(())
    }

    /// Returns the partitions that acknowledged the batch.
    fn write_batch(
        &self,
        leader: &mut Connection,
        topic: &str,
        partitions: &[i32],
    ) -> Result<Vec<i32>, Failure> {
        let mut request = produce_request(topic, 0, -1, &self.batch);
        let data = |index: &i32| PartitionProduceData {
            index: *index,
            records: Some(Records::from(self.batch.clone())),
        };
        request.topic_data[0].partition_data = partitions.iter().map(data).collect();
        let topics = leader.call(PRODUCE_VERSION, &request)?.responses;
        let responses = topics.iter().flat_map(|topic| &topic.partition_responses);
        Ok(responses
            .filter(|it| it.error_code == 0)
            .map(|it| it.index)
            .collect())
    }

    /// Returns the partitions that have the record.
    fn read_batch(
        &self,
        leader: &mut Connection,
        topic: &str,
        partitions: &[i32],
    ) -> Result<Vec<i32>, Failure> {
        let mut request = fetch_request(topic, 0);
        let first = request.topics[0].partitions[0].clone();
        let from_start = |partition: &i32| FetchPartition {
            partition: *partition,
            ..first.clone()
        };
        request.topics[0].partitions = partitions.iter().map(from_start).collect();
        let topics = leader.call(FETCH_VERSION, &request)?.responses;
        let responses = topics.into_iter().flat_map(|topic| topic.partitions);
        let readable = responses.filter_map(|it| {
            let bytes = it.records?.into_bytes().ok()?;
            bytes
                .ends_with(&self.batch[HEADER_LEN..])
                .then_some(it.partition_index)
        });
        Ok(readable.collect())
    }

    /// Reads the last partition of the last topic from a single broker.
    fn read_one_partition(&self, cluster: &Cluster) -> Result<(), Failure> {
        let topic = self.names.last().ok_or("there is no topic")?;
        until(STEP_TIMEOUT, "a partition responds", || {
            let mut broker = Connection::open(&cluster.bootstrap())?;
            let read = self.read_batch(&mut broker, topic, &[PARTITIONS_PER_TOPIC - 1])?;
            Ok((!read.is_empty()).then_some(()))
        })
    }

    fn wait_for_full_isr(&self, cluster: &Cluster) -> Result<(), Failure> {
        self.names.iter().try_for_each(|name| {
            until(STEP_TIMEOUT, "all replicas are in sync", || {
                let partitions = cluster.admin().topic(name)?.partitions;
                Ok(partitions
                    .iter()
                    .all(|it| it.isr.len() == it.replicas.len())
                    .then_some(()))
            })
        })
    }
}

pub(super) fn run_on_one_broker(partitions: i32) -> Result<(), Failure> {
    println!("one broker, {partitions} partitions; a start ends when all of them were read");
    let mut cluster = Cluster::start(&highwater(), &Layout::combined(1))?;
    let topics = Topics::create_and_write(&cluster, partitions, 1)?;
    measure_restarts(
        &mut cluster,
        |cluster| topics.read_one_partition(cluster),
        |cluster| topics.for_each_leader(cluster, Topics::read_batch),
    )?;
    run_step("second record into each", || {
        topics.for_each_leader(&cluster, Topics::write_batch)
    })?;
    run_step("clean stop after writing", || cluster.node(0)?.stop())
}

pub(super) fn run_on_three_brokers(partitions: i32) -> Result<(), Failure> {
    println!("three brokers, {partitions} partitions of three replicas");
    let mut cluster = Cluster::start(&highwater(), &Layout::combined(3))?;
    let topics = Topics::create_and_write(&cluster, partitions, 3)?;
    topics.wait_for_full_isr(&cluster)?;
    let victim = (cluster.active_controller()? + 1) % 3;
    let led_partitions = cluster
        .admin()
        .leaders()?
        .into_iter()
        .filter(|leader| *leader == victim)
        .count();
    run_step(
        &format!("kill -9, until its {led_partitions} partitions have other leaders"),
        || {
            cluster.node(victim)?.kill();
            until(STEP_TIMEOUT, "every partition has a live leader", || {
                let leaders = cluster.admin().leaders()?;
                Ok((!leaders.contains(&victim) && !leaders.contains(&-1)).then_some(()))
            })
        },
    )?;
    run_step("consume without it", || {
        topics.for_each_leader(&cluster, Topics::read_batch)
    })?;
    run_step("second record into each", || {
        topics.for_each_leader(&cluster, Topics::write_batch)
    })?;
    run_step("start, until all replicas are in sync", || {
        cluster.node(victim)?.start()?;
        topics.wait_for_full_isr(&cluster)
    })
}
