//! Reads partitions as a `read_committed` consumer does.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use codec::Text;
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use records::{Batch, ControlRecordType};

use super::client::{Client, Error, Route, check_error_code, only_element};
use super::security::CONSUMER_USER;
use super::topics::{Partition, TRACKED_TOPICS, partitions_of};
use super::{Context, now_ms};

const FETCH_BYTES_MAX: i32 = 1 << 20;
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const READ_COMMITTED: i8 = 1;
const EARLIEST: i64 = -2;
pub(super) const EARLIEST_LOCAL: i64 = -4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Record {
    pub(super) offset: i64,
    pub(super) key: Bytes,
    pub(super) value: Option<Bytes>,
    /// The record's index in the history's list of writes, taken from the record header.
    pub(super) write_index: Option<usize>,
}

/// The committed records of a partition, as one reader received them.
#[derive(Clone, Debug)]
pub(super) struct Log {
    pub(super) partition: Partition,
    /// Name of the reader in failure messages.
    pub(super) reader_name: String,
    /// The highest log start offset that a broker reported.
    pub(super) log_start_offset: i64,
    pub(super) position: i64,
    /// The high watermark in the last response.
    pub(super) high_watermark: i64,
    /// Unix time of the last response.
    pub(super) read_at_ms: i64,
    pub(super) records: Vec<Record>,
}

impl Log {
    pub(super) fn new(partition: Partition, source: String) -> Self {
        Self {
            partition,
            reader_name: source,
            log_start_offset: 0,
            position: 0,
            high_watermark: 0,
            read_at_ms: 0,
            records: Vec::new(),
        }
    }

    /// Fetches until the position reaches the last stable offset.
    pub(super) fn catch_up(&mut self, client: &mut Client<'_>, route: &Route) -> Result<(), Error> {
        loop {
            let before = self.position;
            match self.fetch(client, route) {
                Ok(last_stable_offset) if self.position >= last_stable_offset => return Ok(()),
                Ok(_) => {}
                Err(Error::Rejected(ErrorCode::OffsetOutOfRange)) => {
                    let earliest = list_offset(client, route, self.partition, EARLIEST)?;
                    self.log_start_offset = self.log_start_offset.max(earliest);
                    self.position = self.position.max(self.log_start_offset);
                    self.read_at_ms = now_ms();
                }
                Err(error) => return Err(error),
            }
            if self.position == before {
                return Err(Error::NoResponse(format!(
                    "a fetch at offset {before} makes no progress"
                )));
            }
        }
    }

    /// Fetches once and returns the last stable offset.
    fn fetch(&mut self, client: &mut Client<'_>, route: &Route) -> Result<i64, Error> {
        let request = FetchRequest {
            max_bytes: FETCH_BYTES_MAX,
            isolation_level: READ_COMMITTED,
            topics: vec![FetchTopic {
                topic_id: self.partition.topic_id,
                partitions: vec![FetchPartition {
                    partition: self.partition.index,
                    fetch_offset: self.position,
                    partition_max_bytes: FETCH_BYTES_MAX,
                    ..FetchPartition::default()
                }],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        let (stable, next) = client.call(route, 13, &request, |response| {
            check_error_code(response.error_code)?;
            let data = only_element(only_element(response.responses)?.partitions)?;
            check_error_code(data.error_code)?;
            let mut next = Self::new(self.partition, String::new());
            let stable = data.last_stable_offset;
            (next.position, next.log_start_offset, next.high_watermark) =
                (self.position, data.log_start_offset, data.high_watermark);
            next.decode(data)
                .ok_or(Error::Rejected(ErrorCode::CorruptMessage))?;
            Ok((stable, next))
        })?;
        self.records.extend(next.records);
        self.log_start_offset = self.log_start_offset.max(next.log_start_offset);
        (self.position, self.high_watermark, self.read_at_ms) =
            (next.position, next.high_watermark, now_ms());
        Ok(stable)
    }

    /// Appends the committed records of a response. Returns `None` if a batch is corrupt.
    fn decode(&mut self, data: PartitionData) -> Option<()> {
        let mut pending = data.aborted_transactions.unwrap_or_default();
        let mut aborting = BTreeSet::new();
        let bytes = data.records.unwrap_or_default().into_bytes().ok()?;
        for batch in Batch::split_lenient(bytes) {
            let batch = batch.ok()?;
            batch.verify_crc().ok()?;
            let header = batch.header();
            let begun =
                pending.extract_if(.., |aborted| aborted.first_offset <= header.last_offset().0);
            aborting.extend(begun.map(|aborted| aborted.producer_id));
            let is_aborted = header.is_transactional() && aborting.contains(&header.producer_id.0);
            for record in batch.records(1 << 24).ok()? {
                let record = record.ok()?;
                let key = record.key.unwrap_or_default();
                if header.is_control() {
                    if ControlRecordType::from_key(&key) == Some(ControlRecordType::Abort) {
                        aborting.remove(&header.producer_id.0);
                    }
                } else if !is_aborted && record.offset.0 >= self.position {
                    let number = record
                        .headers
                        .first()
                        .and_then(|header| header.value.as_deref());
                    let write = number.and_then(|number| str::from_utf8(number).ok()?.parse().ok());
                    self.records.push(Record {
                        offset: record.offset.0,
                        key,
                        value: record.value,
                        write_index: write,
                    });
                }
            }
            self.position = self.position.max(header.next_offset().0);
        }
        Some(())
    }
}

pub(super) fn list_offset(
    client: &mut Client<'_>,
    route: &Route,
    partition: Partition,
    timestamp: i64,
) -> Result<i64, Error> {
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: Text::from(partition.topic.name),
            partitions: vec![ListOffsetsPartition {
                partition_index: partition.index,
                current_leader_epoch: -1,
                timestamp,
            }],
        }],
        ..ListOffsetsRequest::default()
    };
    client.call(route, 8, &request, |response| {
        let result = only_element(only_element(response.topics)?.partitions)?;
        check_error_code(result.error_code).map(|()| result.offset)
    })
}

/// Follows all tracked partitions until the run ends, and returns the records that it received.
pub(super) fn tail_partitions(context: &Context) -> Vec<Log> {
    let mut client = Client::new(context, Some(CONSUMER_USER));
    client.retry_timeout = Duration::ZERO;
    let partitions = partitions_of(&context.deployment.partitions, &TRACKED_TOPICS).into_iter();
    let mut logs: Vec<_> = partitions
        .map(|partition| Log::new(partition, "the live consumer".to_owned()))
        .collect();
    while context.sleep_unless_stopping(POLL_INTERVAL) {
        for log in logs
            .iter_mut()
            .take_while(|_| context.sleep_unless_stopping(Duration::ZERO))
        {
            // The next round continues from the same position.
            drop(log.catch_up(&mut client, &Route::Leader(log.partition)));
        }
    }
    logs
}
