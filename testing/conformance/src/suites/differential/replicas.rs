//! Waits until all replicas know the same: a follower learns the watermark and the first offset some time after its leader, and
//! consumers can read from it.

use std::collections::BTreeMap;
use std::time::Duration;

use kafka_protocol::messages::ResponseKind;

use super::ask::{Ask, Place, Session, Wanted, When};
use super::clients::Clients;
use super::requests::request;
use crate::Failure;
use crate::harness::cluster::until;

/// Longest wait.
const LIMIT: Duration = Duration::from_secs(180);
/// Partitions that a topic may have.
const PARTITIONS: i32 = 4;
/// The follower has not copied the records yet, or a new leader does not know yet what is committed.
const NOT_YET: [i16; 2] = [1, 78];
/// Versions that name topics, and read from followers.
const LIST_OFFSETS: i16 = 5;
const FETCH: i16 = 12;
/// The client that asks.
const CLIENT: u8 = 99;

impl Clients {
    /// Waits.
    ///
    /// # Errors
    /// A broker does not answer, or they never agree.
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
            for (place, error, end) in self.ends(broker)? {
                match error {
                    0 => drop(ends.insert(place, end)),
                    _ if NOT_YET.contains(&error) => return Ok(false),
                    // Another broker leads.
                    _ => {}
                }
            }
        }
        let mut starts = BTreeMap::new();
        for broker in 0..self.brokers.len() {
            for (place, error, [start, watermark]) in self.reads(broker, &ends)? {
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

    /// The last offsets of all partitions that a broker leads.
    fn ends(&mut self, broker: usize) -> Result<Vec<(Place, i16, i64)>, Failure> {
        let topics = self.known.topics.keys();
        let places = topics.flat_map(|topic| {
            let place = |partition| Place {
                topic: *topic,
                partition,
            };
            (0..PARTITIONS).map(place)
        });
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
                    found.push((place, partition.error_code, partition.offset));
                }
            }
        }
        Ok(found)
    }

    /// The first offset and the watermark that a broker knows of partitions, read at their ends.
    fn reads(
        &mut self,
        broker: usize,
        ends: &BTreeMap<Place, i64>,
    ) -> Result<Vec<(Place, i16, [i64; 2])>, Failure> {
        let from = ends.iter().map(|(place, end)| Wanted {
            place: *place,
            offset: *end,
            bytes_max: 1,
            epoch: -1,
        });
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
                    let known = [partition.log_start_offset, partition.high_watermark];
                    found.push((place, partition.error_code, known));
                }
            }
        }
        Ok(found)
    }

    fn call_broker(
        &mut self,
        broker: usize,
        version: i16,
        ask: &Ask,
    ) -> Result<ResponseKind, Failure> {
        let request = request(ask, version, CLIENT, &self.known)?;
        let mut link = self.link(CLIENT, broker)?;
        let answer = link.call(ask.key(), version, &request);
        self.keep(CLIENT, broker, link);
        answer
    }

    fn place(&self, name: &str, partition: i32) -> Option<Place> {
        let mut topics = self.known.topics.keys().copied();
        let topic = topics.find(|topic| self.known.topic(*topic).as_str() == name)?;
        Some(Place { topic, partition })
    }
}
