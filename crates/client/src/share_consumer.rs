//! A member of a share group. It fetches from one broker at a time, and acknowledges the records of
//! one fetch before the next.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use protocol::ErrorCode;
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{
    AcquiredRecords, FetchPartition, FetchTopic, ForgottenTopic, PartitionData, ShareFetchRequest,
    ShareFetchResponse,
};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use records::{Batch, Record};
use types::{TopicId, Uuid};

use crate::admin::check_error_code;
use crate::cluster::AutoCreate;
use crate::fetcher::DECOMPRESSED_BYTES_MAX;
use crate::{ClientError, Cluster, FetchedRecord, TopicOffsets};

const FETCH_BYTES_MAX: i32 = 4 << 20;
/// The acquire mode in which the broker keeps to the requested number of records.
const RECORD_LIMIT_MODE: i8 = 1;
const ACCEPT: i8 = 1;
/// The epoch with which a member leaves, or closes a share session.
const FINAL_EPOCH: i32 = -1;

type PartitionKey = (TopicId, i32);

#[derive(Default)]
struct Session {
    epoch: i32,
    partitions: BTreeSet<PartitionKey>,
}

pub struct ShareConsumer {
    group: String,
    member: String,
    topics: Vec<String>,
    member_epoch: i32,
    next_heartbeat: Instant,
    assigned: BTreeSet<PartitionKey>,
    names: BTreeMap<TopicId, Arc<str>>,
    sessions: BTreeMap<i32, Session>,
    /// The broker of the last fetch, and the records that it delivered.
    broker: i32,
    held: BTreeMap<PartitionKey, Vec<AcquiredRecords>>,
    /// The number of fetches since the last one that returned records.
    empty_fetches: usize,
}

impl ShareConsumer {
    /// Creates a consumer, which joins the group with its first heartbeat.
    pub fn new(group: &str, topics: Vec<String>) -> Self {
        let member = Uuid::random(|bytes| {
            getrandom::fill(bytes).expect("the system has a source of randomness")
        });
        Self {
            group: group.to_owned(),
            member: member.to_string(),
            topics,
            member_epoch: 0,
            next_heartbeat: Instant::now(),
            assigned: BTreeSet::new(),
            names: BTreeMap::new(),
            sessions: BTreeMap::new(),
            broker: -1,
            held: BTreeMap::new(),
            empty_fetches: 0,
        }
    }

    pub fn has_partitions(&self) -> bool {
        !self.assigned.is_empty()
    }

    fn context(&self) -> String {
        format!("share group {}", self.group)
    }

    /// Sends a heartbeat if one is due, and joins again if the member was removed.
    pub fn heartbeat(&mut self, cluster: &mut Cluster) -> Result<(), ClientError> {
        if Instant::now() < self.next_heartbeat {
            return Ok(());
        }
        match self.send_heartbeat(cluster, self.member_epoch) {
            Err(error)
                if self.member_epoch != 0
                    && matches!(
                        error.code(),
                        Some(
                            ErrorCode::UnknownMemberId
                                | ErrorCode::FencedMemberEpoch
                                | ErrorCode::GroupIdNotFound
                        )
                    ) =>
            {
                self.member_epoch = 0;
                self.send_heartbeat(cluster, 0)
            }
            result => result,
        }
    }

    fn send_heartbeat(
        &mut self,
        cluster: &mut Cluster,
        member_epoch: i32,
    ) -> Result<(), ClientError> {
        let request = ShareGroupHeartbeatRequest {
            group_id: self.group.as_str().into(),
            member_id: self.member.as_str().into(),
            member_epoch,
            rack_id: None,
            subscribed_topic_names: Some(self.topics.iter().map(Into::into).collect()),
        };
        let response = cluster.with_retries(|cluster| {
            let coordinator = cluster.coordinator(&self.group)?;
            let response = cluster.call(coordinator, &request, i16::MAX)?;
            check_error_code(
                self.context(),
                response.error_code,
                response.error_message.as_deref(),
            )?;
            Ok(response)
        })?;
        self.member_epoch = response.member_epoch;
        let interval = u64::try_from(response.heartbeat_interval_ms).unwrap_or(0);
        self.next_heartbeat = Instant::now() + Duration::from_millis(interval);
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.iter();
            let assigned = topics
                .flat_map(|topic| topic.partitions.iter().map(|it| (topic.topic_id, *it)))
                .collect();
            if std::mem::replace(&mut self.assigned, assigned) != self.assigned {
                cluster.with_retries(|cluster| self.refresh(cluster))?;
            }
        }
        Ok(())
    }

    /// Looks up the IDs and the leaders of the topics again.
    pub fn refresh(&mut self, cluster: &mut Cluster) -> Result<(), ClientError> {
        for topic in cluster.metadata(Some(&self.topics), AutoCreate::No)?.topics {
            self.names.extend(
                topic
                    .name
                    .map(|name| (topic.topic_id, name.as_str().into())),
            );
        }
        self.topics
            .iter()
            .try_for_each(|topic| cluster.refresh(topic))
    }

    /// Acquires up to `records_max` records from the next broker. Within a partition they are in
    /// order of offset.
    pub fn poll(
        &mut self,
        cluster: &mut Cluster,
        records_max: i32,
        wait: Duration,
    ) -> Result<Vec<FetchedRecord>, ClientError> {
        let mut by_leader: BTreeMap<i32, BTreeSet<PartitionKey>> = BTreeMap::new();
        for key in &self.assigned {
            let leader = self
                .names
                .get(&key.0)
                .map_or(-1, |name| cluster.leader(name, key.1));
            by_leader.entry(leader).or_default().insert(*key);
        }
        if by_leader.remove(&-1).is_some() {
            self.refresh(cluster)?;
        }
        let wait_ms = fetch_wait_ms(wait, by_leader.len(), self.empty_fetches);
        let next = by_leader.range(self.broker + 1..).chain(&by_leader).next();
        let Some((&broker, partitions)) = next else {
            std::thread::sleep(wait);
            return Ok(Vec::new());
        };
        self.broker = broker;
        // After an error, the session starts again.
        let session = self.sessions.remove(&broker).unwrap_or_default();
        let request = ShareFetchRequest {
            max_wait_ms: wait_ms,
            max_records: records_max,
            batch_size: records_max,
            ..self.fetch_request(&session, partitions)
        };
        let response = cluster.call(broker, &request, i16::MAX)?;
        check_error_code(
            self.context(),
            response.error_code,
            response.error_message.as_deref(),
        )?;
        let epoch = session.epoch.checked_add(1).unwrap_or(1);
        self.sessions.insert(
            broker,
            Session {
                epoch,
                partitions: partitions.clone(),
            },
        );
        self.hold_records(response)
    }

    /// Returns the acquired records of a response, and notes them for the next acknowledgement.
    fn hold_records(
        &mut self,
        response: ShareFetchResponse,
    ) -> Result<Vec<FetchedRecord>, ClientError> {
        let (mut fetched, mut outcome) = (Vec::new(), Ok(()));
        for topic in response.responses {
            let name = self.names.get(&topic.topic_id).cloned().unwrap_or_default();
            for data in topic.partitions {
                let (partition, acquired) = (data.partition_index, data.acquired_records.clone());
                match decode(&name, data) {
                    Ok(records) => {
                        self.held.insert((topic.topic_id, partition), acquired);
                        fetched.extend(records.into_iter().map(|record| FetchedRecord {
                            topic: Arc::clone(&name),
                            partition,
                            record,
                        }));
                    }
                    Err(error) => outcome = Err(error),
                }
            }
        }
        // The error recurs in a later fetch.
        if fetched.is_empty() {
            self.empty_fetches += 1;
            outcome.map(|()| fetched)
        } else {
            self.empty_fetches = 0;
            Ok(fetched)
        }
    }

    fn fetch_request(
        &self,
        session: &Session,
        partitions: &BTreeSet<PartitionKey>,
    ) -> ShareFetchRequest {
        let added: Vec<_> = partitions.difference(&session.partitions).collect();
        let topics = added.chunk_by(|a, b| a.0 == b.0).map(|keys| FetchTopic {
            topic_id: keys[0].0,
            partitions: keys
                .iter()
                .map(|it| FetchPartition {
                    partition_index: it.1,
                    ..Default::default()
                })
                .collect(),
        });
        let forgotten = session.partitions.difference(partitions);
        let forgotten = forgotten.map(|it| ForgottenTopic {
            topic_id: it.0,
            partitions: vec![it.1],
        });
        ShareFetchRequest {
            group_id: Some(self.group.as_str().into()),
            member_id: Some(self.member.as_str().into()),
            share_session_epoch: session.epoch,
            min_bytes: 1,
            max_bytes: FETCH_BYTES_MAX,
            share_acquire_mode: RECORD_LIMIT_MODE,
            topics: topics.collect(),
            forgotten_topics_data: forgotten.collect(),
            ..Default::default()
        }
    }

    /// Accepts the records of the last fetch, or with `below` only those under its offsets. The
    /// others are released when the consumer closes.
    pub fn accept(
        &mut self,
        cluster: &mut Cluster,
        below: Option<&TopicOffsets>,
    ) -> Result<(), ClientError> {
        let mut topics: BTreeMap<TopicId, Vec<AcknowledgePartition>> = BTreeMap::new();
        for ((topic, partition_index), acquired) in std::mem::take(&mut self.held) {
            let limit = |below: &TopicOffsets| {
                below
                    .get(&**self.names.get(&topic)?)?
                    .get(&partition_index)
                    .copied()
            };
            let end = below.map_or(i64::MAX, |it| limit(it).unwrap_or(0));
            let batches = acquired
                .iter()
                .filter(|it| it.first_offset < end)
                .map(|it| AcknowledgementBatch {
                    first_offset: it.first_offset,
                    last_offset: it.last_offset.min(end - 1),
                    acknowledge_types: vec![ACCEPT],
                });
            let acknowledgement_batches: Vec<_> = batches.collect();
            if !acknowledgement_batches.is_empty() {
                topics.entry(topic).or_default().push(AcknowledgePartition {
                    partition_index,
                    acknowledgement_batches,
                });
            }
        }
        let Some(session) = self
            .sessions
            .get_mut(&self.broker)
            .filter(|_| !topics.is_empty())
        else {
            return Ok(());
        };
        let epoch = session.epoch;
        session.epoch = epoch.checked_add(1).unwrap_or(1);
        let topics = topics
            .into_iter()
            .map(|(topic_id, partitions)| AcknowledgeTopic {
                topic_id,
                partitions,
            });
        self.acknowledge(cluster, self.broker, epoch, topics.collect())
    }

    fn acknowledge(
        &self,
        cluster: &mut Cluster,
        broker: i32,
        epoch: i32,
        topics: Vec<AcknowledgeTopic>,
    ) -> Result<(), ClientError> {
        let request = ShareAcknowledgeRequest {
            group_id: Some(self.group.as_str().into()),
            member_id: Some(self.member.as_str().into()),
            share_session_epoch: epoch,
            is_renew_ack: false,
            topics,
        };
        let response = cluster.call(broker, &request, i16::MAX)?;
        check_error_code(
            self.context(),
            response.error_code,
            response.error_message.as_deref(),
        )?;
        let mut results = response.responses.iter().flat_map(|it| &it.partitions);
        results.try_for_each(|it| {
            check_error_code(self.context(), it.error_code, it.error_message.as_deref())
        })
    }

    /// Releases the records that were not accepted, and leaves the group.
    pub fn close(mut self, cluster: &mut Cluster) -> Result<(), ClientError> {
        for broker in self.sessions.keys() {
            // A session also ends with its connection.
            let _ = self.acknowledge(cluster, *broker, FINAL_EPOCH, Vec::new());
        }
        match self.member_epoch {
            0 => Ok(()),
            _ => match self.send_heartbeat(cluster, FINAL_EPOCH) {
                Err(error) if error.code() == Some(ErrorCode::UnknownMemberId) => Ok(()),
                result => result,
            },
        }
    }
}

/// Returns the acquired records of one partition.
fn decode(topic: &str, data: PartitionData) -> Result<Vec<Record>, ClientError> {
    let context = || format!("fetching {topic}-{}", data.partition_index);
    check_error_code(context(), data.error_code, data.error_message.as_deref())?;
    let corrupt = |error: &dyn std::fmt::Display| {
        ClientError::rejected(
            context(),
            ErrorCode::CorruptMessage.code(),
            Some(&error.to_string()),
        )
    };
    let is_acquired = |record: &Record| {
        let next = data
            .acquired_records
            .partition_point(|it| it.last_offset < record.offset.0);
        data.acquired_records
            .get(next)
            .is_some_and(|it| it.first_offset <= record.offset.0)
    };
    let mut records = Vec::new();
    for batch in Batch::split_stored(
        data.records
            .clone()
            .into_bytes()
            .map_err(|it| corrupt(&it))?,
    ) {
        let batch = batch
            .and_then(|it| it.verify_crc().map(|()| it))
            .map_err(|it| corrupt(&it))?;
        if batch.header().is_control() {
            continue;
        }
        for record in batch
            .records(DECOMPRESSED_BYTES_MAX)
            .map_err(|it| corrupt(&it))?
        {
            records.extend(Some(record.map_err(|it| corrupt(&it))?).filter(is_acquired));
        }
    }
    Ok(records)
}

/// Divides `wait` among the brokers. Idle brokers must not delay one that has records, so nothing
/// waits until a whole round has returned none.
fn fetch_wait_ms(wait: Duration, brokers: usize, empty_fetches: usize) -> i32 {
    match empty_fetches < brokers {
        true => 0,
        false => i32::try_from(wait.as_millis() / brokers.max(1) as u128).unwrap_or(i32::MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fetch_waits_only_after_a_round_without_records() {
        let waits = [0, 2, 3].map(|it| fetch_wait_ms(Duration::from_millis(300), 3, it));
        assert_eq!(waits, [0, 0, 100]);
    }
}
