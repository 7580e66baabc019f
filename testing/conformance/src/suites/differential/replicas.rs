//! Waits for replicas to converge. Followers learn the high watermark and log start offset later
//! than the leader, and consumers can fetch from followers.

use std::collections::BTreeMap;
use std::time::Duration;

use kafka_protocol::messages::ResponseKind;

use super::clients::Clients;
use super::requests::request;
use super::spec::{FetchSpec, PartitionRef, RequestSpec, Session, TimestampSpec};
use crate::Failure;
use crate::harness::cluster::until;

const TIMEOUT: Duration = Duration::from_secs(180);
/// Maximum number of partitions per topic.
const PARTITIONS: i32 = 4;
/// Errors to retry: `OFFSET_OUT_OF_RANGE` from a lagging follower, and `OFFSET_NOT_AVAILABLE` from
/// a new leader that does not know the high watermark yet.
const RETRIABLE_ERRORS: [i16; 2] = [1, 78];
/// Request versions that identify topics by name and allow fetching from followers.
const LIST_OFFSETS_VERSION: i16 = 5;
const FETCH_VERSION: i16 = 12;
const POLLING_CLIENT: u8 = 99;

/// A broker's ListOffsets result for one partition.
struct LatestOffset {
    partition: PartitionRef,
    error: i16,
    end_offset: i64,
}

/// The log start offset and high watermark that a broker reports for one partition.
struct LogRange {
    partition: PartitionRef,
    error: i16,
    log_start_offset: i64,
    high_watermark: i64,
}

impl Clients {
    /// Waits until all replicas agree on the high watermark and log start offset.
    pub(super) fn wait_for_replicas(&mut self) -> Result<(), Failure> {
        if self.brokers.len() == 1 || self.context.topics.is_empty() {
            return Ok(());
        }
        until(TIMEOUT, "all replicas know the watermark", || {
            Ok(self.replicas_agree()?.then_some(()))
        })
    }

    fn replicas_agree(&mut self) -> Result<bool, Failure> {
        let mut ends = BTreeMap::new();
        for broker in 0..self.brokers.len() {
            for LatestOffset {
                partition: partition_ref,
                error,
                end_offset: end,
            } in self.latest_offsets(broker)?
            {
                match error {
                    0 => drop(ends.insert(partition_ref, end)),
                    _ if RETRIABLE_ERRORS.contains(&error) => return Ok(false),
                    // The broker is not the leader.
                    _ => {}
                }
            }
        }
        let mut starts = BTreeMap::new();
        for broker in 0..self.brokers.len() {
            for LogRange {
                partition: partition_ref,
                error,
                log_start_offset: start,
                high_watermark: watermark,
            } in self.log_ranges(broker, &ends)?
            {
                let is_same = error == 0
                    && Some(&watermark) == ends.get(&partition_ref)
                    && *starts.entry(partition_ref).or_insert(start) == start;
                if RETRIABLE_ERRORS.contains(&error) || error == 0 && !is_same {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Requests the latest offset of every partition from `broker`. Only the leader returns one.
    fn latest_offsets(&mut self, broker: usize) -> Result<Vec<LatestOffset>, Failure> {
        let topics = self.context.topics.keys();
        let partition_refs = topics.flat_map(|topic| {
            let partition_ref = |partition| PartitionRef {
                topic: *topic,
                index: partition,
            };
            (0..PARTITIONS).map(partition_ref)
        });
        let spec = RequestSpec::ListOffsets {
            partitions: partition_refs
                .map(|partition_ref| (partition_ref, TimestampSpec::Special(-1)))
                .collect(),
            read_committed: false,
        };
        let ResponseKind::ListOffsets(response) =
            self.call_broker(broker, LIST_OFFSETS_VERSION, &spec)?
        else {
            return Err("no offsets".to_owned());
        };
        let mut results = Vec::new();
        for topic in &response.topics {
            for partition in &topic.partitions {
                if let Some(partition_ref) =
                    self.partition_ref(&topic.name.0, partition.partition_index)
                {
                    results.push(LatestOffset {
                        partition: partition_ref,
                        error: partition.error_code,
                        end_offset: partition.offset,
                    });
                }
            }
        }
        Ok(results)
    }

    /// Fetches at the given end offsets to get the broker's log start offset and high watermark for
    /// each partition.
    fn log_ranges(
        &mut self,
        broker: usize,
        ends: &BTreeMap<PartitionRef, i64>,
    ) -> Result<Vec<LogRange>, Failure> {
        let from = ends.iter().map(|(partition_ref, end)| FetchSpec {
            partition: *partition_ref,
            offset: *end,
            max_bytes: 1,
            leader_epoch: -1,
        });
        let spec = RequestSpec::Fetch {
            session: Session::None,
            partitions: from.collect(),
            forget: Vec::new(),
            max_bytes: 1,
            min_bytes: 0,
            read_committed: false,
        };
        let ResponseKind::Fetch(response) = self.call_broker(broker, FETCH_VERSION, &spec)? else {
            return Err("no records".to_owned());
        };
        let mut results = Vec::new();
        for topic in &response.responses {
            for partition in &topic.partitions {
                if let Some(partition_ref) =
                    self.partition_ref(&topic.topic.0, partition.partition_index)
                {
                    results.push(LogRange {
                        partition: partition_ref,
                        error: partition.error_code,
                        log_start_offset: partition.log_start_offset,
                        high_watermark: partition.high_watermark,
                    });
                }
            }
        }
        Ok(results)
    }

    fn call_broker(
        &mut self,
        broker: usize,
        version: i16,
        spec: &RequestSpec,
    ) -> Result<ResponseKind, Failure> {
        let request = request(spec, version, POLLING_CLIENT, &self.context)?;
        let mut connection = self.take_connection(POLLING_CLIENT, broker)?;
        let response = connection.call(spec.key(), version, &request);
        self.release_connection(POLLING_CLIENT, broker, connection);
        response
    }

    fn partition_ref(&self, name: &str, partition: i32) -> Option<PartitionRef> {
        let mut topics = self.context.topics.keys().copied();
        let topic = topics.find(|topic| self.context.topic(*topic).as_str() == name)?;
        Some(PartitionRef {
            topic,
            index: partition,
        })
    }
}
