//! A client of one partition that follows its leader.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use codec::{Records, Text};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use records::{Batch, Record};

use super::TIMEOUT;
use crate::Failure;
use crate::clients::partition;
use crate::clients::wire::Connection;
use crate::harness::cluster::{Admin, Cluster, until};

/// Special timestamps of ListOffsets.
pub(super) const LATEST: i64 = -1;
pub(super) const EARLIEST: i64 = -2;
pub(super) const EARLIEST_LOCAL: i64 = -4;

/// The default `max.partition.fetch.bytes` of consumers.
const FETCH_BYTES: i32 = 1 << 20;

/// A client of partition 0 of a topic.
pub(super) struct Client {
    topic: String,
    addresses: BTreeMap<i32, String>,
    connection: Option<Connection>,
    pub(super) is_read_committed: bool,
}

/// The records of one fetch response.
pub(super) struct Fetched {
    pub(super) records: Vec<Record>,
    pub(super) next_offset: i64,
}

impl Client {
    pub(super) fn new(cluster: &mut Cluster, topic: &str) -> Result<Self, Failure> {
        let brokers = cluster.brokers().into_iter();
        let addresses = brokers.map(|id| Ok((id, cluster.node(id)?.bootstrap())));
        Ok(Self {
            topic: topic.to_owned(),
            addresses: addresses.collect::<Result<_, Failure>>()?,
            connection: None,
            is_read_committed: false,
        })
    }

    /// Sends a request to the leader. After a failure, the next request looks the leader up again.
    fn call<T>(
        &mut self,
        request: impl FnOnce(&mut Connection, &str) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => {
                let admin = Admin::from_addresses(self.addresses.values().cloned().collect());
                let leader = admin.partition(&self.topic)?.leader;
                Connection::open(self.addresses.get(&leader).ok_or("there is no leader")?)?
            }
        };
        let response = request(&mut connection, &self.topic)?;
        self.connection = Some(connection);
        Ok(response)
    }

    /// Produces a batch with `acks=all`, and retries until it is acknowledged.
    pub(super) fn produce(&mut self, batch: &Bytes) -> Result<(), Failure> {
        until(TIMEOUT, "a batch is acknowledged", || {
            self.call(|connection, topic| {
                check_error(partition::produce(connection, topic, batch.clone())?).map(Some)
            })
        })
    }

    pub(super) fn list_offset(&mut self, timestamp: i64) -> Result<i64, Failure> {
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: vec![ListOffsetsTopic {
                name: Text::from(&*self.topic),
                partitions: vec![ListOffsetsPartition {
                    partition_index: 0,
                    current_leader_epoch: -1,
                    timestamp,
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        until(TIMEOUT, "an offset is listed", || {
            self.call(|connection, _| {
                let topics = connection.call(8, &request)?.topics;
                let partition = topics.iter().find_map(|topic| topic.partitions.first());
                let partition = partition.ok_or("the response has no partition")?;
                check_error(partition.error_code).map(|()| Some(partition.offset))
            })
        })
    }

    /// Waits until the leader has deleted its local copy of all offsets below `offset`.
    pub(super) fn wait_until_remote(&mut self, offset: i64) -> Result<(), Failure> {
        let mut local_start = -1;
        // Only a lack of progress counts against the timeout.
        while local_start < offset {
            let condition = format!("the local start advances from {local_start} to {offset}");
            local_start = until(TIMEOUT, &condition, || {
                Ok(Some(self.list_offset(EARLIEST_LOCAL)?).filter(|it| *it > local_start))
            })?;
        }
        Ok(())
    }

    /// Fetches once. Returns the inner error if the fetch may be retried, and the outer error if
    /// the data is corrupt or the offset is reported as out of range.
    pub(super) fn try_fetch(&mut self, offset: i64) -> Result<Result<Fetched, Failure>, Failure> {
        let request = FetchRequest {
            replica_id: -1,
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: FETCH_BYTES,
            isolation_level: self.is_read_committed.into(),
            session_epoch: -1,
            topics: vec![FetchTopic {
                topic: Text::from(&*self.topic),
                partitions: vec![FetchPartition {
                    fetch_offset: offset,
                    current_leader_epoch: -1,
                    last_fetched_epoch: -1,
                    partition_max_bytes: FETCH_BYTES,
                    ..FetchPartition::default()
                }],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        let response = self.call(|connection, _| {
            let mut topics = connection.call(12, &request)?.responses.into_iter();
            let partition = topics.find_map(|topic| topic.partitions.into_iter().next());
            let partition = partition.ok_or("the response has no partition")?;
            match ErrorCode::from_code(partition.error_code) {
                Some(ErrorCode::OffsetOutOfRange) => Ok(None),
                _ => check_error(partition.error_code).map(|()| Some(partition)),
            }
        });
        let decoded = match response {
            Ok(Some(partition)) => decode(partition, offset),
            Ok(None) => Err("OFFSET_OUT_OF_RANGE".to_owned()),
            Err(failure) => return Ok(Err(failure)),
        };
        decoded
            .map(Ok)
            .map_err(|it| format!("{} at offset {offset}: {it}", self.topic))
    }

    /// Fetches until a response advances beyond `offset`.
    pub(super) fn fetch(&mut self, offset: i64) -> Result<Fetched, Failure> {
        let condition = format!("offset {offset} of {} is fetched", self.topic);
        until(TIMEOUT, &condition, || match self.try_fetch(offset) {
            Ok(fetched) => Ok(Some(fetched?).filter(|it| it.next_offset > offset).map(Ok)),
            Err(fatal) => Ok(Some(Err(fatal))),
        })?
    }

    /// Returns all records of the partition.
    pub(super) fn read_all(&mut self) -> Result<Vec<Record>, Failure> {
        let (mut offset, end) = (self.list_offset(EARLIEST)?, self.list_offset(LATEST)?);
        let mut records = Vec::new();
        while offset < end {
            let fetched = self.fetch(offset)?;
            records.extend(fetched.records);
            offset = fetched.next_offset;
        }
        Ok(records)
    }
}

/// Returns the records from `offset` on, except those of the listed aborted transactions.
fn decode(partition: PartitionData, offset: i64) -> Result<Fetched, Failure> {
    let bytes = partition.records.map(Records::into_bytes).transpose();
    let bytes = bytes
        .map_err(|error| error.to_string())?
        .unwrap_or_default();
    let mut upcoming = partition.aborted_transactions.unwrap_or_default();
    let mut aborting = BTreeSet::new();
    let (mut records, mut next_offset) = (Vec::new(), offset);
    for batch in Batch::split_lenient(bytes) {
        let batch = batch.and_then(|batch| batch.verify_crc().map(|()| batch));
        let batch = batch.map_err(|error| error.to_string())?;
        let header = batch.header();
        next_offset = next_offset.max(header.next_offset().0);
        let begun = upcoming.extract_if(.., |it| it.first_offset <= header.last_offset().0);
        aborting.extend(begun.map(|it| it.producer_id));
        if header.is_control() {
            aborting.remove(&header.producer_id.0);
        } else if !(header.is_transactional() && aborting.contains(&header.producer_id.0)) {
            for record in batch.records(1 << 30).map_err(|error| error.to_string())? {
                let record = record.map_err(|error| error.to_string())?;
                records.extend((record.offset.0 >= offset).then_some(record));
            }
        }
    }
    Ok(Fetched {
        records,
        next_offset,
    })
}

fn check_error(code: i16) -> Result<(), Failure> {
    match code {
        0 => Ok(()),
        _ => Err(format!("error {code}, {:?}", ErrorCode::from_code(code))),
    }
}
