//! Protocol-level checks of fetch session fairness. Client libraries would hide how a response is
//! divided among partitions.

use bytes::Bytes;
use codec::{Records, Text};
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::{Batch, BatchBuilder};
use types::{Offset, Timestamp};

use super::{Check, expect, run_checks};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::Broker;
use crate::report::Outcome;

const PARTITIONS: i32 = 3;
const BATCHES: usize = 3;
/// Last Fetch version that identifies topics by name.
const FETCH_VERSION: i16 = 12;
const PRODUCE_VERSION: i16 = 9;

const CHECKS: [Check<()>; 2] = [
    Check {
        name: "partitions take turns when an answer is full",
        run: |(), broker, topic| check_partition_rotation(broker, topic, 500),
    },
    Check {
        name: "what did not fit comes with the next fetch",
        run: |(), broker, topic| check_partition_rotation(broker, topic, 1_500),
    },
];

pub(super) fn suite(broker: &mut Broker) -> Vec<Outcome> {
    run_checks("wire fetch", &Ok(()), &CHECKS, broker)
}

/// Checks that no partition starves when responses are limited to `max_bytes` (but contain at least
/// one batch). Fetches from three partitions with three 1,000-byte batches each.
fn check_partition_rotation(broker: &Broker, topic: &str, max_bytes: i32) -> Result<(), Failure> {
    let mut connection = Connection::open(&broker.bootstrap())?;
    create_topic(&mut connection, topic)?;
    broker.take_leadership(topic)?;
    fill_partitions(&mut connection, topic)?;
    let mut positions = [0_i64; PARTITIONS as usize];
    let mut requested: Vec<i32> = (0..PARTITIONS).collect();
    let (mut session, mut epoch) = (0, 0);
    let mut order = Vec::new();
    // Every response should contain a batch. An empty one would return only after `max_wait_ms`.
    for _ in 0..BATCHES * positions.len() {
        let request = fetch_request(topic, &requested, &positions, (session, epoch), max_bytes);
        let response = connection.call(FETCH_VERSION, &request)?;
        expect(
            response.error_code == 0,
            format!("error {}", response.error_code),
        )?;
        (session, epoch) = (response.session_id, epoch + 1);
        requested.clear();
        for partition in response
            .responses
            .iter()
            .flat_map(|topic| &topic.partitions)
        {
            let records = partition.records.clone().unwrap_or_default();
            let bytes = records.into_bytes().map_err(|error| error.to_string())?;
            // Kafka may end the response with a partial batch.
            for batch in Batch::split_lenient(bytes) {
                let batch = batch.map_err(|error| error.to_string())?;
                let index = partition.partition_index;
                positions[usize::try_from(index).unwrap_or(0)] = batch.header().next_offset().0;
                order.push(index);
                requested.push(index);
            }
        }
        if order.len() == BATCHES * positions.len() {
            break;
        }
    }
    expect(
        positions
            .iter()
            .all(|position| *position == i64::try_from(BATCHES).unwrap_or(0)),
        format!("read up to {positions:?} in the order {order:?}"),
    )?;
    // Kafka starts rotating the partitions with the second fetch.
    let first_round = order.get(..=positions.len()).unwrap_or(&order);
    expect(
        (0..PARTITIONS).all(|partition| first_round.contains(&partition)),
        format!("the order was {order:?}"),
    )
}

fn fetch_request(
    topic: &str,
    partitions: &[i32],
    positions: &[i64],
    (session_id, session_epoch): (i32, i32),
    max_bytes: i32,
) -> FetchRequest {
    let partition = |index: &i32| FetchPartition {
        partition: *index,
        fetch_offset: positions[usize::try_from(*index).unwrap_or(0)],
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let fetch_topic = FetchTopic {
        topic: Text::from(topic),
        partitions: partitions.iter().map(partition).collect(),
        ..FetchTopic::default()
    };
    FetchRequest {
        max_wait_ms: 300,
        min_bytes: 1,
        max_bytes,
        session_id,
        session_epoch,
        topics: if partitions.is_empty() {
            Vec::new()
        } else {
            vec![fetch_topic]
        },
        ..FetchRequest::default()
    }
}

fn create_topic(connection: &mut Connection, topic: &str) -> Result<(), Failure> {
    let new_topic = CreatableTopic {
        name: Text::from(topic),
        num_partitions: PARTITIONS,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let create = CreateTopicsRequest {
        topics: vec![new_topic],
        timeout_ms: 10_000,
        validate_only: false,
    };
    connection.call(5, &create).map(drop)
}

fn fill_partitions(connection: &mut Connection, topic: &str) -> Result<(), Failure> {
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(20);
    for partition in 0..PARTITIONS {
        let mut written = 0;
        while written < BATCHES {
            // Retry until the new partition has a leader.
            if produce(connection, topic, partition)? == 0 {
                written += 1;
            } else if std::time::Instant::now() > deadline {
                return Err(format!("{topic}-{partition} has no leader"));
            }
        }
    }
    Ok(())
}

fn produce(connection: &mut Connection, topic: &str, index: i32) -> Result<i16, Failure> {
    let mut batch = BatchBuilder::new(Offset(0));
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    let time = since.map_or(0, |since| i64::try_from(since.as_millis()).unwrap_or(0));
    batch.append(Timestamp(time), None, Some(&[b'v'; 1000]), &[]);
    let records: Bytes = batch.build();
    let partition = PartitionProduceData {
        index,
        records: Some(Records::from(records)),
    };
    let topic = TopicProduceData {
        name: Text::from(topic),
        partition_data: vec![partition],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        acks: -1,
        timeout_ms: 5000,
        topic_data: vec![topic],
        ..ProduceRequest::default()
    };
    let response = connection.call(PRODUCE_VERSION, &request)?;
    let partition = response
        .responses
        .first()
        .and_then(|topic| topic.partition_responses.first());
    Ok(partition.ok_or("no partition in the response")?.error_code)
}
