//! The first partition of a topic, on the wire: batches go in, and records come out with their offsets.

use bytes::Bytes;
use codec::{Records, Text};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::{Batch, Record};
use types::Offset;

use crate::Failure;
use crate::clients::wire::Connection;

/// The first versions that know topics by name alone and say all that is needed here.
const PRODUCE: i16 = 9;
const FETCH: i16 = 12;
/// Bytes of one answer to a fetch.
const FETCH_BYTES: i32 = 4 << 20;
/// What the records of a batch may inflate to.
const INFLATED_BYTES_MAX: u64 = 1 << 30;

/// Sends a batch to all in-sync replicas; the error code of the answer.
///
/// # Errors
/// The connection has ended.
pub fn produce(connection: &mut Connection, topic: &str, batch: Bytes) -> Result<i16, Failure> {
    let partition = PartitionProduceData {
        index: 0,
        records: Some(Records::from(batch)),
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
    let response = connection.call(PRODUCE, &request)?;
    let mut topics = response.responses.iter();
    let partition = topics.find_map(|topic| topic.partition_responses.first());
    Ok(partition.ok_or("no partition is answered for")?.error_code)
}

/// Hands on every record that consumers may see, from an offset on; where the next one will be.
///
/// # Errors
/// The answer is an error, or a batch is damaged.
pub fn read(
    bootstrap: &str,
    topic: &str,
    from: Offset,
    mut each: impl FnMut(Record),
) -> Result<Offset, Failure> {
    let mut connection = Connection::open(bootstrap)?;
    let mut next = from;
    loop {
        let response = connection.call(FETCH, &request(topic, next))?;
        let mut topics = response.responses.into_iter();
        let partition = topics.find_map(|topic| topic.partitions.into_iter().next());
        let partition = partition.ok_or("no partition is answered for")?;
        let before = next;
        let at = |what: &dyn std::fmt::Display| format!("{topic} at {before}: {what}");
        if partition.error_code != 0 {
            return Err(at(&format!("error {}", partition.error_code)));
        }
        let bytes = partition.records.map(Records::into_bytes).transpose();
        let bytes = bytes.map_err(|error| at(&error))?.unwrap_or_default();
        for batch in Batch::split_lenient(bytes) {
            let whole = batch.and_then(|batch| batch.verify_crc().map(|()| batch));
            let batch = whole.map_err(|error| at(&error))?;
            next = next.max(batch.header().next_offset());
            if batch.header().is_control() {
                continue;
            }
            let records = batch.records(INFLATED_BYTES_MAX);
            for record in records.map_err(|error| at(&error))? {
                let record = record.map_err(|error| at(&error))?;
                if record.offset >= before {
                    each(record);
                }
            }
        }
        if next.0 >= partition.high_watermark {
            return Ok(next);
        }
        if next == before {
            return Err(at(&format!("nothing, of {}", partition.high_watermark)));
        }
    }
}

fn request(topic: &str, from: Offset) -> FetchRequest {
    let partition = FetchPartition {
        fetch_offset: from.0,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        partition_max_bytes: FETCH_BYTES,
        ..FetchPartition::default()
    };
    FetchRequest {
        replica_id: -1,
        max_bytes: FETCH_BYTES,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: Text::from(topic),
            partitions: vec![partition],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}
