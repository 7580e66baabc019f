//! Fetches records from a fixed set of partitions, querying all leaders in parallel.

mod aborted;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use records::{Batch, BatchError, Record};

use self::aborted::AbortedFilter;
use crate::{ClientError, Cluster, IsolationLevel, OffsetSpec, PartitionName, TopicOffsets};

/// The last Fetch version that identifies topics by name.
const FETCH_VERSION: i16 = 12;
const FETCH_BYTES_MAX: i32 = 16 << 20;
const PARTITION_BYTES_MAX: i32 = 1 << 20;
/// Maximum decompressed size of one batch.
const DECOMPRESSED_BYTES_MAX: u64 = 1 << 30;

/// A record and the partition that it was fetched from.
#[derive(Clone, Debug)]
pub struct FetchedRecord {
    pub topic: Arc<str>,
    pub partition: i32,
    pub record: Record,
}

/// A change of the fetch position after OFFSET_OUT_OF_RANGE.
#[derive(Clone, Debug)]
pub struct PositionReset {
    pub partition: PartitionName,
    pub from: i64,
    pub to: i64,
}

/// The fetch position in one partition.
#[derive(Clone, Copy, Debug)]
struct Position {
    /// The next offset to read.
    next: i64,
    /// The first offset that must not be read, or `i64::MAX` if there is no limit.
    stop: i64,
    /// The last reported high watermark or, with `read_committed`, last stable offset. It is
    /// `i64::MAX` before the first response.
    readable_end: i64,
}

impl Position {
    fn has_stopped(&self) -> bool {
        self.next >= self.stop
    }

    /// Passes the records between `next` and `stop` to `accept`, except for control records and
    /// aborted records, and advances past them.
    fn read_batches(
        &mut self,
        batches: bytes::Bytes,
        mut filter: AbortedFilter,
        mut accept: impl FnMut(Record),
    ) -> Result<(), BatchError> {
        for batch in Batch::split_stored(batches) {
            if self.has_stopped() {
                break;
            }
            let batch = batch?;
            batch.verify_crc()?;
            if !filter.should_skip(&batch)? {
                for record in batch.records(DECOMPRESSED_BYTES_MAX)? {
                    let record = record?;
                    if (self.next..self.stop).contains(&record.offset.0) {
                        self.next = record.offset.0 + 1;
                        accept(record);
                    }
                }
            }
            self.next = self.next.max(batch.header().next_offset().0.min(self.stop));
        }
        Ok(())
    }
}

/// Fetches a fixed set of partitions.
#[derive(Debug)]
pub struct Fetcher {
    positions: BTreeMap<String, BTreeMap<i32, Position>>,
    /// The offset to reset to after OFFSET_OUT_OF_RANGE.
    reset_to: OffsetSpec,
    isolation: IsolationLevel,
    resets: Vec<PositionReset>,
}

impl Fetcher {
    /// Creates a fetcher that starts at the given offset in each partition.
    pub fn new(start: TopicOffsets, reset_to: OffsetSpec, isolation: IsolationLevel) -> Self {
        let position = |next| Position {
            next,
            stop: i64::MAX,
            readable_end: i64::MAX,
        };
        let positions = start.into_iter().map(|(topic, offsets)| {
            let offsets = offsets.into_iter();
            let positions = offsets.map(|(partition, next)| (partition, position(next)));
            (topic, positions.collect())
        });
        Self {
            positions: positions.collect(),
            reset_to,
            isolation,
            resets: Vec::new(),
        }
    }

    /// Limits each partition to the records before its offset in `stop`. Partitions that `stop`
    /// omits are not read at all.
    pub fn stop_before(&mut self, stop: &TopicOffsets) {
        for (topic, positions) in &mut self.positions {
            for (partition, position) in positions {
                let offset = stop.get(topic).and_then(|offsets| offsets.get(partition));
                position.stop = offset.copied().unwrap_or(0);
            }
        }
    }

    /// Returns the next offset to fetch for each partition.
    pub fn positions(&self) -> TopicOffsets {
        let topics = self.positions.iter().map(|(topic, positions)| {
            let positions = positions.iter();
            let offsets = positions.map(|(&partition, position)| (partition, position.next));
            (topic.clone(), offsets.collect())
        });
        topics.collect()
    }

    /// Returns whether every partition has reached its stop offset. This is also the case if there
    /// are no partitions.
    pub fn has_stopped(&self) -> bool {
        let mut positions = self.positions.values().flat_map(BTreeMap::values);
        positions.all(Position::has_stopped)
    }

    /// Returns whether every partition has reached its stop offset or its last reported end.
    pub fn is_at_end(&self) -> bool {
        let mut positions = self.positions.values().flat_map(BTreeMap::values);
        positions.all(|position| position.next >= position.readable_end.min(position.stop))
    }

    /// Returns the position resets since the last call.
    pub fn take_resets(&mut self) -> Vec<PositionReset> {
        std::mem::take(&mut self.resets)
    }

    /// Waits up to `wait` for records, and advances the positions past the returned records.
    pub fn poll(
        &mut self,
        cluster: &mut Cluster,
        wait: Duration,
    ) -> Result<Vec<FetchedRecord>, ClientError> {
        let requests = self.build_requests(cluster, wait)?;
        for (&leader, request) in &requests {
            let sent = cluster
                .connection(leader)
                .and_then(|connection| connection.send(request, FETCH_VERSION));
            if let Err(error) = sent {
                for &leader in requests.keys() {
                    cluster.drop_connection(leader);
                }
                return Err(error);
            }
        }
        // Receive all responses before handling any. Handling an error sends further requests,
        // which need connections without a fetch in flight.
        let mut topics = Vec::new();
        let mut failure = None;
        for &leader in requests.keys() {
            let response = cluster
                .connection(leader)
                .and_then(|connection| connection.receive::<FetchRequest>());
            match response {
                Ok(response) if response.error_code == 0 => topics.extend(response.responses),
                Ok(response) => {
                    failure = Some(ClientError::rejected("Fetch", response.error_code, None));
                }
                Err(error) => {
                    cluster.drop_connection(leader);
                    failure = Some(error);
                }
            }
        }
        let mut fetched = Vec::new();
        for topic in topics {
            let name = Arc::from(topic.topic.as_str());
            for result in topic.partitions {
                let outcome = self.handle_partition_response(cluster, &name, result, &mut fetched);
                failure = outcome.err().or(failure);
            }
        }
        match failure {
            // Return the fetched records first. A persistent error will recur in the next poll.
            Some(error) if fetched.is_empty() => Err(error),
            _ => Ok(fetched),
        }
    }

    /// Builds one request per leader for the partitions that have not stopped.
    fn build_requests(
        &self,
        cluster: &mut Cluster,
        wait: Duration,
    ) -> Result<BTreeMap<i32, FetchRequest>, ClientError> {
        let mut requests = BTreeMap::new();
        for (topic, positions) in &self.positions {
            let mut by_leader: BTreeMap<i32, Vec<FetchPartition>> = BTreeMap::new();
            for (&partition, position) in positions {
                if position.has_stopped() {
                    continue;
                }
                let leader = cluster.leader(topic, partition);
                if leader < 0 {
                    cluster.refresh(topic)?;
                    let context = format!("partition {topic}-{partition}");
                    let code = ErrorCode::LeaderNotAvailable.code();
                    return Err(ClientError::rejected(context, code, None));
                }
                by_leader.entry(leader).or_default().push(FetchPartition {
                    partition,
                    fetch_offset: position.next,
                    partition_max_bytes: PARTITION_BYTES_MAX,
                    ..Default::default()
                });
            }
            for (leader, partitions) in by_leader {
                let request = requests.entry(leader).or_insert_with(|| FetchRequest {
                    max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
                    min_bytes: 1,
                    max_bytes: FETCH_BYTES_MAX,
                    isolation_level: self.isolation.id(),
                    ..Default::default()
                });
                request.topics.push(FetchTopic {
                    topic: topic.into(),
                    partitions,
                    ..Default::default()
                });
            }
        }
        Ok(requests)
    }

    fn handle_partition_response(
        &mut self,
        cluster: &mut Cluster,
        topic: &Arc<str>,
        result: PartitionData,
        fetched: &mut Vec<FetchedRecord>,
    ) -> Result<(), ClientError> {
        let partition = result.partition_index;
        let positions = self.positions.get_mut(&**topic);
        let Some(position) = positions.and_then(|positions| positions.get_mut(&partition)) else {
            return Ok(());
        };
        let context = || format!("reading {topic}-{partition}");
        if result.error_code == ErrorCode::OffsetOutOfRange.code() {
            let offsets =
                cluster.visible_offsets(topic, &[partition], self.reset_to, self.isolation)?;
            if let Some(&to) = offsets.get(&partition) {
                let from = std::mem::replace(&mut position.next, to);
                let partition = PartitionName {
                    topic: topic.to_string(),
                    index: partition,
                };
                self.resets.push(PositionReset {
                    partition,
                    from,
                    to,
                });
            }
            return Ok(());
        }
        if result.error_code != 0 {
            cluster.refresh(topic)?;
            return Err(ClientError::rejected(context(), result.error_code, None));
        }
        let aborted;
        (position.readable_end, aborted) = match self.isolation {
            IsolationLevel::ReadUncommitted => (result.high_watermark, None),
            IsolationLevel::ReadCommitted => {
                (result.last_stable_offset, result.aborted_transactions)
            }
        };
        let protocol_error = |reason: String| ClientError::Protocol {
            context: context(),
            reason,
        };
        let batches = result
            .records
            .map(protocol::Records::into_bytes)
            .transpose();
        let batches = batches.map_err(|error| protocol_error(error.to_string()))?;
        let filter = AbortedFilter::new(aborted.unwrap_or_default());
        let accept = |record| {
            fetched.push(FetchedRecord {
                topic: Arc::clone(topic),
                partition,
                record,
            });
        };
        position
            .read_batches(batches.unwrap_or_default(), filter, accept)
            .map_err(|error| protocol_error(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use protocol::messages::fetch::AbortedTransaction;
    use records::{BatchBuilder, ControlRecordType};
    use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

    use super::*;

    fn transactional_builder(offset: i64, producer: i64) -> BatchBuilder {
        let builder = BatchBuilder::new(Offset(offset));
        builder
            .producer(ProducerId(producer), ProducerEpoch(0), 0)
            .transactional()
    }

    fn data_batch(offset: i64, producer: i64, count: usize) -> bytes::Bytes {
        let mut builder = transactional_builder(offset, producer);
        for _ in 0..count {
            builder.append(Timestamp(0), None, Some(b"value"), &[]);
        }
        builder.build()
    }

    fn marker_batch(offset: i64, producer: i64, kind: ControlRecordType) -> bytes::Bytes {
        let mut builder = transactional_builder(offset, producer).control();
        builder.append(Timestamp(0), Some(&kind.key()), Some(&[0; 6]), &[]);
        builder.build()
    }

    /// Returns the offsets of the accepted records, and the position afterwards. `aborted` contains
    /// producer IDs and first offsets.
    fn read_range(
        range: std::ops::Range<i64>,
        batches: &[bytes::Bytes],
        aborted: &[(i64, i64)],
    ) -> (Vec<i64>, i64) {
        let mut position = Position {
            next: range.start,
            stop: range.end,
            readable_end: i64::MAX,
        };
        let aborted = aborted
            .iter()
            .map(|&(producer_id, first_offset)| AbortedTransaction {
                producer_id,
                first_offset,
            });
        let filter = AbortedFilter::new(aborted.collect());
        let mut offsets = Vec::new();
        let accept = |record: Record| offsets.push(record.offset.0);
        let outcome = position.read_batches(batches.concat().into(), filter, accept);
        outcome.expect("valid batches");
        (offsets, position.next)
    }

    #[test]
    fn only_aborted_transactions_of_interleaved_producers_are_skipped() {
        let batches = [
            data_batch(0, 7, 1),
            marker_batch(1, 7, ControlRecordType::Commit),
            data_batch(2, 7, 1),
            data_batch(3, 8, 1),
            data_batch(4, 7, 1),
            marker_batch(5, 7, ControlRecordType::Abort),
            data_batch(6, 7, 1),
            marker_batch(7, 7, ControlRecordType::Commit),
            marker_batch(8, 8, ControlRecordType::Commit),
            data_batch(9, 7, 1),
            marker_batch(10, 7, ControlRecordType::Abort),
        ];
        let aborted = [(7, 9), (7, 2)];
        assert_eq!(read_range(0..99, &batches, &aborted), (vec![0, 3, 6], 11));
        // A fetch may start inside an aborted transaction, or at its marker.
        assert_eq!(read_range(4..99, &batches[4..], &aborted), (vec![6], 11));
        assert_eq!(read_range(5..99, &batches[5..], &aborted), (vec![6], 11));
        assert_eq!(read_range(0..99, &batches, &[]).0, [0, 2, 3, 4, 6, 9]);
    }

    #[test]
    fn position_never_passes_stop_offset() {
        let batches = [data_batch(0, 7, 5), data_batch(9, 7, 1)];
        assert_eq!(read_range(1..3, &batches, &[]), (vec![1, 2], 3));
        // The stop offset is in a gap left by compaction.
        assert_eq!(read_range(4..7, &batches, &[]), (vec![4], 7));
    }
}
