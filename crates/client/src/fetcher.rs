//! Fetches records from a fixed set of partitions, querying all leaders in parallel.

mod aborted;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use records::{Batch, BatchError, Record};

pub use self::aborted::AbortedFilter;
use crate::{ClientError, Cluster, IsolationLevel, OffsetSpec, PartitionName, TopicOffsets};

/// The last Fetch version that identifies topics by name.
const FETCH_VERSION: i16 = 12;
const FETCH_BYTES_MAX: i32 = 16 << 20;
const PARTITION_BYTES_MAX: i32 = 1 << 20;
/// Maximum decompressed size of one batch.
pub(crate) const DECOMPRESSED_BYTES_MAX: u64 = 1 << 30;
/// A poll stops decoding batches once their records occupy this much memory. The remaining batches
/// are fetched again.
const POLL_BYTES_MAX: usize = 32 << 20;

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
    /// The number of the last poll that advanced `next`. Partitions that have waited longest go
    /// first, so that a backlog in some partitions cannot starve the others.
    last_served: u64,
}

impl Position {
    fn has_stopped(&self) -> bool {
        self.next >= self.stop
    }

    /// Passes the records between `next` and `stop` to `accept`, except for control records and
    /// aborted records, and advances past them. Subtracts the decoded size from `budget`, and
    /// starts no batch once that is zero.
    fn read_batches(
        &mut self,
        batches: bytes::Bytes,
        mut filter: AbortedFilter,
        budget: &mut usize,
        mut accept: impl FnMut(Record),
    ) -> Result<(), BatchError> {
        for batch in Batch::split_stored(batches) {
            if self.has_stopped() || *budget == 0 {
                break;
            }
            let batch = batch?;
            batch.verify_crc()?;
            if !filter.should_skip(&batch)? {
                for record in batch.records(DECOMPRESSED_BYTES_MAX)? {
                    let record = record?;
                    *budget = budget.saturating_sub(decoded_size(&record));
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

/// Estimates the memory that a decoded record occupies.
fn decoded_size(record: &Record) -> usize {
    let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
    let headers = record.headers.iter();
    let headers = headers.map(|it| size_of_val(it) + it.key.len() + length(&it.value));
    size_of::<FetchedRecord>()
        + length(&record.key)
        + length(&record.value)
        + headers.sum::<usize>()
}

/// Fetches a fixed set of partitions.
#[derive(Debug)]
pub struct Fetcher {
    positions: BTreeMap<String, BTreeMap<i32, Position>>,
    /// The offset to reset to after OFFSET_OUT_OF_RANGE.
    reset_to: OffsetSpec,
    isolation: IsolationLevel,
    resets: Vec<PositionReset>,
    poll_count: u64,
}

impl Fetcher {
    /// Creates a fetcher that starts at the given offset in each partition.
    pub fn new(start: TopicOffsets, reset_to: OffsetSpec, isolation: IsolationLevel) -> Self {
        let position = |next| Position {
            next,
            stop: i64::MAX,
            readable_end: i64::MAX,
            last_served: 0,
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
            poll_count: 0,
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

    /// Waits up to `wait` for records, and advances the positions past the returned records. A
    /// partition without a leader is an error only if no other partition has records.
    pub fn poll(
        &mut self,
        cluster: &mut Cluster,
        wait: Duration,
    ) -> Result<Vec<FetchedRecord>, ClientError> {
        self.poll_count += 1;
        let mut failure = self.refresh_missing_leaders(cluster)?;
        let requests = self.build_requests(cluster, wait);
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
        let mut results = Vec::new();
        for topic in topics {
            let name: Arc<str> = Arc::from(topic.topic.as_str());
            let partitions = topic.partitions.into_iter();
            results.extend(partitions.map(|result| (Arc::clone(&name), result)));
        }
        results.sort_by_key(|(topic, result)| {
            let position = self.positions.get(&**topic)?.get(&result.partition_index)?;
            Some(position.last_served)
        });
        let mut fetched = Vec::new();
        let mut budget = POLL_BYTES_MAX;
        for (topic, result) in results {
            let outcome =
                self.handle_partition_response(cluster, &topic, result, &mut budget, &mut fetched);
            failure = outcome.err().or(failure);
        }
        match failure {
            // Return the fetched records first. A persistent error will recur in the next poll.
            Some(error) if fetched.is_empty() => Err(error),
            _ => Ok(fetched),
        }
    }

    /// Refreshes the metadata of topics in which an unfinished partition has no leader. Returns the
    /// error for a partition that still has none.
    fn refresh_missing_leaders(
        &self,
        cluster: &mut Cluster,
    ) -> Result<Option<ClientError>, ClientError> {
        let mut failure = None;
        for (topic, positions) in &self.positions {
            let find_leaderless = |cluster: &Cluster| {
                let mut unfinished = positions.iter().filter(|(_, it)| !it.has_stopped());
                unfinished.find(|(partition, _)| cluster.leader(topic, **partition) < 0)
            };
            if find_leaderless(cluster).is_some() {
                cluster.refresh(topic)?;
            }
            if let Some((partition, _)) = find_leaderless(cluster) {
                let context = format!("partition {topic}-{partition}");
                let code = ErrorCode::LeaderNotAvailable.code();
                failure = Some(ClientError::rejected(context, code, None));
            }
        }
        Ok(failure)
    }

    /// Builds one request per leader for the partitions that have not stopped.
    fn build_requests(&self, cluster: &Cluster, wait: Duration) -> BTreeMap<i32, FetchRequest> {
        let mut unfinished = Vec::new();
        for (topic, positions) in &self.positions {
            let positions = positions.iter().filter(|(_, it)| !it.has_stopped());
            unfinished.extend(positions.map(|(&partition, position)| (topic, partition, position)));
        }
        // A broker fills its response in the order of the request.
        unfinished.sort_by_key(|(_, _, position)| position.last_served);
        let mut requests = BTreeMap::new();
        for (topic, partition, position) in unfinished {
            let leader = cluster.leader(topic, partition);
            if leader < 0 {
                continue;
            }
            let request = requests.entry(leader).or_insert_with(|| FetchRequest {
                max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
                min_bytes: 1,
                max_bytes: FETCH_BYTES_MAX,
                isolation_level: self.isolation.id(),
                ..Default::default()
            });
            let entry = FetchPartition {
                partition,
                fetch_offset: position.next,
                partition_max_bytes: PARTITION_BYTES_MAX,
                ..Default::default()
            };
            match request.topics.last_mut() {
                Some(last) if last.topic.as_str() == topic => last.partitions.push(entry),
                _ => request.topics.push(FetchTopic {
                    topic: topic.into(),
                    partitions: vec![entry],
                    ..Default::default()
                }),
            }
        }
        requests
    }

    fn handle_partition_response(
        &mut self,
        cluster: &mut Cluster,
        topic: &Arc<str>,
        result: PartitionData,
        budget: &mut usize,
        fetched: &mut Vec<FetchedRecord>,
    ) -> Result<(), ClientError> {
        let partition = result.partition_index;
        let positions = self.positions.get_mut(&**topic);
        let Some(position) = positions.and_then(|positions| positions.get_mut(&partition)) else {
            return Ok(());
        };
        let context = || format!("reading {topic}-{partition}");
        let is_out_of_range = result.error_code == ErrorCode::OffsetOutOfRange.code();
        let ends_early = result.error_code == 0 && result.high_watermark < position.stop;
        if position.stop != i64::MAX && (is_out_of_range || ends_early) {
            check_stop_exists(cluster, topic, partition, position.stop)?;
        }
        if is_out_of_range {
            let offsets =
                cluster.visible_offsets(topic, &[partition], self.reset_to, self.isolation)?;
            if let Some(&to) = offsets.get(&partition) {
                let from = std::mem::replace(&mut position.next, to);
                self.resets.push(PositionReset {
                    partition: PartitionName {
                        topic: topic.to_string(),
                        index: partition,
                    },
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
        let previous = position.next;
        let outcome = position.read_batches(batches.unwrap_or_default(), filter, budget, accept);
        if position.next > previous {
            position.last_served = self.poll_count;
        }
        outcome.map_err(|error| protocol_error(error.to_string()))
    }
}

/// Fails if the partition ends before `stop`. This uses ListOffsets, because the high watermark in
/// a Fetch response can move backward briefly after a leader change.
fn check_stop_exists(
    cluster: &mut Cluster,
    topic: &str,
    partition: i32,
    stop: i64,
) -> Result<(), ClientError> {
    let ends = cluster.offsets(topic, &[partition], OffsetSpec::Latest)?;
    let Some(end) = ends.get(&partition).filter(|&&end| end < stop) else {
        return Ok(());
    };
    Err(ClientError::rejected(
        format!("reading {topic}-{partition} until offset {stop}"),
        ErrorCode::OffsetOutOfRange.code(),
        Some(&format!(
            "the partition was truncated or recreated, and now ends at offset {end}"
        )),
    ))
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
            last_served: 0,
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
        let mut budget = POLL_BYTES_MAX;
        let outcome = position.read_batches(batches.concat().into(), filter, &mut budget, accept);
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
