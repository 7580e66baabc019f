//! Produces to and fetches from partition 0 of a topic with raw requests.

use bytes::Bytes;
use codec::{Records, Text};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::{Batch, Record};
use types::Offset;

use crate::Failure;
use crate::clients::wire::Connection;

/// Request versions that identify topics by name and have all the fields needed here.
const PRODUCE_VERSION: i16 = 9;
const FETCH_VERSION: i16 = 12;
/// Maximum size of a fetch response.
const FETCH_BYTES: i32 = 4 << 20;
const MAX_DECOMPRESSED_BYTES: u64 = 1 << 30;

/// Produces a batch with `acks=all` and returns the error code.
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
    let response = connection.call(PRODUCE_VERSION, &request)?;
    let mut topics = response.responses.iter();
    let partition = topics.find_map(|topic| topic.partition_responses.first());
    Ok(partition.ok_or("the response has no partition")?.error_code)
}

/// Calls `each` for every data record from `from` up to the high watermark, and returns the next
/// offset. Fails on an error response or a corrupt batch.
pub fn read(
    bootstrap: &str,
    topic: &str,
    from: Offset,
    mut each: impl FnMut(Record),
) -> Result<Offset, Failure> {
    let mut connection = Connection::open(bootstrap)?;
    let mut next = from;
    loop {
        let response = connection.call(FETCH_VERSION, &fetch_request(topic, next))?;
        let mut topics = response.responses.into_iter();
        let partition = topics.find_map(|topic| topic.partitions.into_iter().next());
        let partition = partition.ok_or("the response has no partition")?;
        let before = next;
        let with_context =
            |problem: &dyn std::fmt::Display| format!("{topic} at {before}: {problem}");
        if partition.error_code != 0 {
            return Err(with_context(&format!("error {}", partition.error_code)));
        }
        let bytes = partition.records.map(Records::into_bytes).transpose();
        let bytes = bytes
            .map_err(|error| with_context(&error))?
            .unwrap_or_default();
        for batch in Batch::split_lenient(bytes) {
            let verified = batch.and_then(|batch| batch.verify_crc().map(|()| batch));
            let batch = verified.map_err(|error| with_context(&error))?;
            next = next.max(batch.header().next_offset());
            if batch.header().is_control() {
                continue;
            }
            let records = batch.records(MAX_DECOMPRESSED_BYTES);
            for record in records.map_err(|error| with_context(&error))? {
                let record = record.map_err(|error| with_context(&error))?;
                if record.offset >= before {
                    each(record);
                }
            }
        }
        if next.0 >= partition.high_watermark {
            return Ok(next);
        }
        if next == before {
            return Err(with_context(&format!(
                "no records below the high watermark {}",
                partition.high_watermark
            )));
        }
    }
}

fn fetch_request(topic: &str, from: Offset) -> FetchRequest {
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
