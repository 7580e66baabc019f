//! Waits for replicas to converge. Followers learn the high watermark and log start offset later
//! than the leader, and consumers can fetch from followers.

use std::collections::BTreeMap;
use std::time::Duration;

use kafka_protocol::messages::ResponseKind;

use super::ask::{Ask, Place, Session, Wanted, When};
use super::clients::Clients;
use super::requests::request;
use crate::Failure;
use crate::harness::cluster::until;

// RENAME LIMIT TIMEOUT
const LIMIT: Duration = Duration::from_secs(180);
/// Maximum number of partitions per topic.
const PARTITIONS: i32 = 4;
/// `OFFSET_OUT_OF_RANGE` from a lagging follower, and `OFFSET_NOT_AVAILABLE` from a new leader that
/// does not know the high watermark yet.
// RENAME NOT_YET RETRIABLE_ERRORS
const NOT_YET: [i16; 2] = [1, 78];
/// Request versions that identify topics by name and allow fetching from followers.
// RENAME LIST_OFFSETS LIST_OFFSETS_VERSION
const LIST_OFFSETS: i16 = 5;
// RENAME FETCH FETCH_VERSION
const FETCH: i16 = 12;
const CLIENT: u8 = 99;

/// A broker's ListOffsets result for one partition.
struct LatestOffset {
    // RENAME place partition
    place: Place,
    error: i16,
    end: i64,
}

/// The log start offset and high watermark that a broker reports for one partition.
struct LogRange {
    // RENAME place partition
    place: Place,
    error: i16,
    start: i64,
    watermark: i64,
}

impl Clients {
    /// Waits until all replicas agree on the high watermark and log start offset.
    pub(super) fn wait_for_replicas(&mut self) -> Result<(), Failure> {
        if self.brokers.len() == 1 || self.known.topics.is_empty() {
            return Ok(());
        }
        until(LIMIT, "all replicas know the watermark", || {
            Ok(self.replicas_agree()?.then_some(()))
        })
    }

    fn replicas_agree(&mut self) -> Result<bool, Failure> {
        let mut ends = BTreeMap::new();
        for broker in 0..self.brokers.len() {
            for LatestOffset { place, error, end } in self.ends(broker)? {
                match error {
                    0 => drop(ends.insert(place, end)),
                    _ if NOT_YET.contains(&error) => return Ok(false),
                    // The broker is not the leader.
                    _ => {}
                }
            }
        }
        let mut starts = BTreeMap::new();
        for broker in 0..self.brokers.len() {
            for LogRange {
                place,
                error,
                start,
                watermark,
            } in self.reads(broker, &ends)?
            {
                let is_same = error == 0
                    && Some(&watermark) == ends.get(&place)
                    && *starts.entry(place).or_insert(start) == start;
                if NOT_YET.contains(&error) || error == 0 && !is_same {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Requests the latest offset of every partition from `broker`. Only the leader returns one.
    // RENAME ends latest_offsets
    fn ends(&mut self, broker: usize) -> Result<Vec<LatestOffset>, Failure> {
        let topics = self.known.topics.keys();
        let places = topics.flat_map(|topic| {
            let place = |partition| Place {
                topic: *topic,
                partition,
            };
            (0..PARTITIONS).map(place)
        });
        // RENAME ask spec
        let ask = Ask::ListOffsets {
            of: places.map(|place| (place, When::Special(-1))).collect(),
            committed: false,
        };
        let ResponseKind::ListOffsets(answer) = self.call_broker(broker, LIST_OFFSETS, &ask)?
        else {
            return Err("no offsets".to_owned());
        };
        let mut found = Vec::new();
        for topic in &answer.topics {
            for partition in &topic.partitions {
                if let Some(place) = self.place(&topic.name.0, partition.partition_index) {
                    found.push(LatestOffset {
                        place,
                        error: partition.error_code,
                        end: partition.offset,
                    });
                }
            }
        }
        Ok(found)
    }

    /// Fetches at the given end offsets to get the broker's log start offset and high watermark for
    /// each partition.
    // RENAME reads log_ranges
    fn reads(
        &mut self,
        broker: usize,
        ends: &BTreeMap<Place, i64>,
    ) -> Result<Vec<LogRange>, Failure> {
        let from = ends.iter().map(|(place, end)| Wanted {
            place: *place,
            offset: *end,
            bytes_max: 1,
            epoch: -1,
        });
        // RENAME ask spec
        let ask = Ask::Fetch {
            session: Session::None,
            from: from.collect(),
            forget: Vec::new(),
            bytes_max: 1,
            bytes_min: 0,
            committed: false,
        };
        let ResponseKind::Fetch(answer) = self.call_broker(broker, FETCH, &ask)? else {
            return Err("no records".to_owned());
        };
        let mut found = Vec::new();
        for topic in &answer.responses {
            for partition in &topic.partitions {
                if let Some(place) = self.place(&topic.topic.0, partition.partition_index) {
                    found.push(LogRange {
                        place,
                        error: partition.error_code,
                        start: partition.log_start_offset,
                        watermark: partition.high_watermark,
                    });
                }
            }
        }
        Ok(found)
    }

    fn call_broker(
        &mut self,
        broker: usize,
        version: i16,
        // RENAME ask spec
        ask: &Ask,
    ) -> Result<ResponseKind, Failure> {
        let request = request(ask, version, CLIENT, &self.known)?;
        // RENAME link connection
        let mut link = self.link(CLIENT, broker)?;
        let answer = link.call(ask.key(), version, &request);
        self.keep(CLIENT, broker, link);
        answer
    }

    // RENAME place partition_ref
    fn place(&self, name: &str, partition: i32) -> Option<Place> {
        let mut topics = self.known.topics.keys().copied();
        let topic = topics.find(|topic| self.known.topic(*topic).as_str() == name)?;
        Some(Place { topic, partition })
    }
}
