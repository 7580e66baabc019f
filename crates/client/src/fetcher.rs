//! Fetches records from the partitions of one topic, querying all leaders in parallel.

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use records::{Batch, Record};

use crate::{ClientError, Cluster, OffsetSpec};

/// The last Fetch version that identifies topics by name.
const FETCH_VERSION: i16 = 12;
const FETCH_BYTES_MAX: i32 = 16 << 20;
const PARTITION_BYTES_MAX: i32 = 1 << 20;
/// Maximum decompressed size of one batch.
const DECOMPRESSED_BYTES_MAX: u64 = 1 << 30;

/// A record and the partition that it was fetched from.
#[derive(Clone, Debug)]
pub struct FetchedRecord {
    pub partition: i32,
    pub record: Record,
}

/// The fetch position in one partition.
#[derive(Clone, Copy, Debug)]
struct Position {
    /// The next offset to read.
    next: i64,
    /// The last reported high watermark, or `i64::MAX` before the first response.
    high_watermark: i64,
}

/// Fetches a fixed set of partitions of one topic.
#[derive(Debug)]
pub struct Fetcher {
    topic: String,
    positions: BTreeMap<i32, Position>,
    /// The offset to reset to after OFFSET_OUT_OF_RANGE.
    reset_to: OffsetSpec,
}

impl Fetcher {
    /// Creates a fetcher that starts at the given offset in each partition.
    pub fn new(topic: &str, from: BTreeMap<i32, i64>, reset: OffsetSpec) -> Self {
        let position = |next| Position {
            next,
            high_watermark: i64::MAX,
        };
        let positions = from
            .into_iter()
            .map(|(partition, next)| (partition, position(next)));
        Self {
            topic: topic.to_owned(),
            positions: positions.collect(),
            reset_to: reset,
        }
    }

    /// Returns the next offset to fetch for each partition.
    pub fn positions(&self) -> BTreeMap<i32, i64> {
        self.positions
            .iter()
            .map(|(&partition, position)| (partition, position.next))
            .collect()
    }

    pub(crate) fn seek(&mut self, partition: i32, next: i64) {
        if let Some(position) = self.positions.get_mut(&partition) {
            position.next = next;
        }
    }

    /// Returns whether every partition has reached its last reported high watermark.
    pub fn is_at_end(&self) -> bool {
        self.positions
            .values()
            .all(|position| position.next >= position.high_watermark)
    }

    /// Waits up to `wait` for records, and advances the positions past the returned records.
    pub fn poll(
        &mut self,
        cluster: &mut Cluster,
        wait: Duration,
    ) -> Result<Vec<FetchedRecord>, ClientError> {
        let by_leader = self.partitions_by_leader(cluster)?;
        for (&leader, partitions) in &by_leader {
            let request = self.build_request(partitions, wait);
            let sent = cluster
                .connection(leader)
                .and_then(|connection| connection.send(&request, FETCH_VERSION));
            if let Err(error) = sent {
                for &leader in by_leader.keys() {
                    cluster.drop_connection(leader);
                }
                return Err(error);
            }
        }
        let mut fetched = Vec::new();
        let mut failure = None;
        for &leader in by_leader.keys() {
            let response = cluster
                .connection(leader)
                .and_then(|connection| connection.receive::<FetchRequest>());
            let outcome = response.and_then(|response| {
                if response.error_code != 0 {
                    return Err(ClientError::rejected("Fetch", response.error_code, None));
                }
                let partitions = response
                    .responses
                    .into_iter()
                    .flat_map(|topic| topic.partitions);
                for result in partitions {
                    if let Err(error) =
                        self.handle_partition_response(cluster, result, &mut fetched)
                    {
                        failure = Some(error);
                    }
                }
                Ok(())
            });
            if let Err(error) = outcome {
                cluster.drop_connection(leader);
                failure = Some(error);
            }
        }
        match failure {
            // Return the fetched records first. A persistent error will recur in the next poll.
            Some(error) if fetched.is_empty() => Err(error),
            _ => Ok(fetched),
        }
    }

    fn partitions_by_leader(
        &self,
        cluster: &mut Cluster,
    ) -> Result<BTreeMap<i32, Vec<i32>>, ClientError> {
        let mut by_leader: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for &partition in self.positions.keys() {
            by_leader
                .entry(cluster.leader(&self.topic, partition))
                .or_default()
                .push(partition);
        }
        match by_leader.get(&-1) {
            None => Ok(by_leader),
            Some(leaderless) => {
                let context = format!(
                    "partition {}-{}",
                    self.topic,
                    leaderless.first().unwrap_or(&0)
                );
                cluster.refresh(&self.topic)?;
                Err(ClientError::rejected(
                    context,
                    ErrorCode::LeaderNotAvailable.code(),
                    None,
                ))
            }
        }
    }

    fn build_request(&self, partitions: &[i32], wait: Duration) -> FetchRequest {
        let partition = |partition: &i32| FetchPartition {
            partition: *partition,
            fetch_offset: self
                .positions
                .get(partition)
                .map_or(0, |position| position.next),
            partition_max_bytes: PARTITION_BYTES_MAX,
            ..Default::default()
        };
        FetchRequest {
            max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
            min_bytes: 1,
            max_bytes: FETCH_BYTES_MAX,
            topics: vec![FetchTopic {
                topic: self.topic.as_str().into(),
                partitions: partitions.iter().map(partition).collect(),
                ..Default::default()
            }],
            ..Default::default()
        }
    }

    fn handle_partition_response(
        &mut self,
        cluster: &mut Cluster,
        result: PartitionData,
        fetched: &mut Vec<FetchedRecord>,
    ) -> Result<(), ClientError> {
        let partition = result.partition_index;
        let context = || format!("reading {}-{partition}", self.topic);
        match ErrorCode::from_code(result.error_code) {
            Some(ErrorCode::None) => {}
            Some(ErrorCode::OffsetOutOfRange) => {
                let next = cluster.offsets(&self.topic, &[partition], self.reset_to)?;
                if let Some(&next) = next.get(&partition) {
                    self.seek(partition, next);
                }
                return Ok(());
            }
            _ => {
                cluster.refresh(&self.topic)?;
                return Err(ClientError::rejected(context(), result.error_code, None));
            }
        }
        let protocol_error = |reason: String| ClientError::Protocol {
            context: context(),
            reason,
        };
        let Some(position) = self.positions.get_mut(&partition) else {
            return Ok(());
        };
        position.high_watermark = result.high_watermark;
        let bytes = result
            .records
            .map(protocol::Records::into_bytes)
            .transpose();
        let bytes = bytes
            .map_err(|error| protocol_error(error.to_string()))?
            .unwrap_or_default();
        for batch in Batch::split_stored(bytes) {
            let batch = batch.map_err(|error| protocol_error(error.to_string()))?;
            batch
                .verify_crc()
                .map_err(|error| protocol_error(error.to_string()))?;
            if !batch.header().is_control() {
                let records = batch.records(DECOMPRESSED_BYTES_MAX);
                for record in records.map_err(|error| protocol_error(error.to_string()))? {
                    let record = record.map_err(|error| protocol_error(error.to_string()))?;
                    if record.offset.0 >= position.next {
                        fetched.push(FetchedRecord { partition, record });
                    }
                }
            }
            position.next = position.next.max(batch.header().next_offset().0);
        }
        Ok(())
    }
}
