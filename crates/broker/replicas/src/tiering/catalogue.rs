//! Reads the partitions of `__remote_log_metadata` that this broker needs.
//!
//! A partition is fetched only when a task asks for it to be current. The requests of all tasks are
//! combined, with one fetch in flight per leader.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use codec::{Records, Text};
use metadata::internal_topics::REMOTE_LOG_METADATA;
use metadata::{Image, Topic};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::offset_timestamps::{EARLIEST, LATEST};
use records::Batch;
use remote_format::{RemotePartition, catalogue};
use tier_core::{Catalogue, Claims, LeaderStamp, RemoteLog};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId};

use super::catalogue_writer::Term;
use super::status::{TierProblem, TierProblemKind};
use super::task::{Signal, Task};
use crate::Replicas;
use crate::locked;
use crate::runtime::calls::describe_call_error;
use crate::runtime::context::Context;
use crate::runtime::offset_requests::named_offsets_request;
use crate::runtime::sync::Mutex;

const FETCH_BYTES_MAX: i32 = 1 << 20;
pub(super) const DECOMPRESSED_BYTES_MAX: u64 = 64 << 20;

pub(super) fn catalogue_topic(image: &Image) -> Option<&Arc<Topic>> {
    image
        .topic(REMOTE_LOG_METADATA)
        .filter(|it| it.partition_count() > 0)
}

pub(super) fn catalogue_problem(reason: impl std::fmt::Display) -> TierProblem {
    let message = format!("cannot use {REMOTE_LOG_METADATA}: {reason}");
    TierProblem::new(TierProblemKind::Catalogue, message)
}

fn reload_problem(failure: Option<TierProblem>) -> TierProblem {
    failure.unwrap_or_else(|| catalogue_problem("it is being read again"))
}

pub(super) fn error_name(code: i16) -> &'static str {
    ErrorCode::from_code(code).map_or("an unknown error", ErrorCode::name)
}

/// The partition and the brokers of a ListOffsets request.
#[derive(Clone, Copy)]
pub(super) struct OffsetQuery<'a> {
    pub(super) leader: BrokerId,
    pub(super) leader_epoch: LeaderEpoch,
    /// The broker that asks, or `NONE` to ask as a consumer.
    pub(super) replica: BrokerId,
    pub(super) topic: &'a str,
    pub(super) partition: PartitionIndex,
}

/// Identifies a catalogue partition. The topic ID changes if the topic is created again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Shard {
    pub(super) topic_id: TopicId,
    pub(super) index: PartitionIndex,
}

impl Shard {
    /// Returns the catalogue partition that describes a tiered partition.
    pub(super) fn of(image: &Image, partition: &RemotePartition) -> Result<Self, TierProblem> {
        let topic = catalogue_topic(image).ok_or_else(|| catalogue_problem("it does not exist"))?;
        let count = topic.partition_count();
        Ok(Self {
            topic_id: topic.id,
            index: catalogue::partition_for(partition.topic_id, partition.partition, count),
        })
    }

    /// Returns the catalogue's first partition.
    pub(super) fn first(image: &Image) -> Option<Self> {
        catalogue_topic(image).map(|topic| Self {
            topic_id: topic.id,
            index: PartitionIndex(0),
        })
    }

    /// Returns the catalogue partition that `term` is about.
    pub(super) fn led_in(term: Term) -> Self {
        Self {
            topic_id: term.topic_id,
            index: term.partition,
        }
    }

    /// Returns the latest epoch in which the partition may have lost committed records, or `None`
    /// while it has no leader.
    pub(super) fn last_loss(self, image: &Image) -> Option<LeaderEpoch> {
        let partition = image
            .partition(self.topic_id, self.index)
            .filter(|it| it.has_leader())?;
        Some(image.last_loss(partition))
    }

    /// Returns when the metadata or this partition was last restored. An older entry may belong to
    /// another history.
    pub(super) fn last_restore(self, image: &Image) -> Timestamp {
        let Some(partition) = image.partition(self.topic_id, self.index) else {
            return Timestamp::default();
        };
        let rollbacks = image.rollbacks_of(partition).map(|it| it.time);
        rollbacks.fold(partition.last_rewind.time, Ord::max)
    }

    pub(super) fn leader(self, image: &Image) -> BrokerId {
        let partition = image.partition(self.topic_id, self.index);
        partition.map_or(BrokerId::NONE, |it| it.leader)
    }
}

#[derive(Default)]
struct Followed {
    catalogue: Catalogue,
    next_offset: Offset,
    /// The value of [`Shard::last_loss`] when these records were fetched.
    last_loss: LeaderEpoch,
    /// Whether the partition has been read to its end at least once.
    is_loaded: bool,
    /// Requests to be current are numbered. Those up to `served` have succeeded or failed.
    requested: u64,
    served: u64,
    /// Why the last request failed.
    problem: Option<TierProblem>,
    /// Whether a fetch for the partition is in flight.
    is_fetching: bool,
}

#[derive(Default)]
struct State {
    shards: BTreeMap<Shard, Followed>,
    /// The leaders for which a task is running.
    leaders: BTreeSet<BrokerId>,
}

/// This broker's copy of the catalogue. It holds committed records only.
#[derive(Default)]
pub(super) struct FollowedCatalogue(Mutex<State>);

/// One partition of a fetch.
struct Wanted {
    shard: Shard,
    offset: Offset,
    request_number: u64,
}

impl FollowedCatalogue {
    /// Calls `read` with a catalogue partition, under the lock. If that is not loaded yet, returns
    /// why the last attempt failed, if one did.
    fn with_shard<T>(
        &self,
        shard: Shard,
        read: impl FnOnce(&Catalogue) -> T,
    ) -> Result<T, Option<TierProblem>> {
        match locked(&self.0).shards.get(&shard) {
            Some(followed) if followed.is_loaded => Ok(read(&followed.catalogue)),
            followed => Err(followed.and_then(|it| it.problem.clone())),
        }
    }

    /// Returns a snapshot of one tiered partition's segments. Fails like [`Self::with_shard`].
    pub(super) fn log(
        &self,
        shard: Shard,
        partition: &RemotePartition,
    ) -> Result<Arc<RemoteLog>, Option<TierProblem>> {
        let log = self.with_shard(shard, |it| {
            it.log(partition.topic_id, partition.partition).cloned()
        })?;
        Ok(log.unwrap_or_else(|| Arc::new(RemoteLog::new(partition.clone()))))
    }

    /// Returns snapshots of all tiered partitions of a catalogue partition, if that is loaded.
    pub(super) fn logs(&self, shard: Shard) -> Vec<Arc<RemoteLog>> {
        let logs = self.with_shard(shard, |it| it.logs().cloned().collect());
        logs.unwrap_or_default()
    }

    pub(super) fn next_offset(&self, shard: Shard) -> Offset {
        let state = locked(&self.0);
        state
            .shards
            .get(&shard)
            .map_or(Offset::ZERO, |it| it.next_offset)
    }

    /// Claims the requested partitions that `leader` leads. If there are none, its task must end.
    fn claim(&self, image: &Image, leader: BrokerId) -> Vec<Wanted> {
        let mut state = locked(&self.0);
        let mut wanted = Vec::new();
        for (&shard, followed) in state.shards.iter_mut().filter(|(_, it)| it.is_due()) {
            let is_same_topic = wanted
                .first()
                .is_none_or(|it: &Wanted| it.shard.topic_id == shard.topic_id);
            if shard.leader(image) == leader && is_same_topic {
                if let Some(epoch) = shard
                    .last_loss(image)
                    .filter(|it| *it != followed.last_loss)
                {
                    // Other records may have taken the offsets that were already read.
                    followed.restart_at(Offset::ZERO);
                    followed.last_loss = epoch;
                }
                followed.is_fetching = true;
                wanted.push(Wanted {
                    shard,
                    offset: followed.next_offset,
                    request_number: followed.requested,
                });
            }
        }
        if wanted.is_empty() {
            state.leaders.remove(&leader);
        }
        wanted
    }

    /// Applies the outcome of a fetch for one partition.
    fn apply(&self, wanted: &Wanted, fetched: Result<Fetched, TierProblem>) {
        let mut state = locked(&self.0);
        let followed = state.shards.entry(wanted.shard).or_default();
        followed.is_fetching = false;
        match fetched {
            Ok(Fetched::Records {
                records,
                next_offset,
                high_watermark,
            }) => {
                for (record, stamp) in records {
                    followed.catalogue.apply(record, stamp);
                }
                followed.next_offset = next_offset;
                if next_offset >= high_watermark {
                    (followed.is_loaded, followed.problem) = (true, None);
                    followed.served = wanted.request_number;
                }
            }
            Ok(Fetched::RestartAt(offset)) => followed.restart_at(offset),
            Err(problem) => {
                (followed.served, followed.problem) = (wanted.request_number, Some(problem))
            }
        }
    }
}

impl Followed {
    fn restart_at(&mut self, offset: Offset) {
        (self.catalogue, self.next_offset) = (Catalogue::default(), offset);
        self.is_loaded = false;
    }

    fn is_due(&self) -> bool {
        self.requested > self.served && !self.is_fetching
    }
}

enum Fetched {
    Records {
        records: Vec<(remote_format::Record, Option<LeaderStamp>)>,
        next_offset: Offset,
        high_watermark: Offset,
    },
    /// The fetch offset is outside the log, which starts here.
    RestartAt(Offset),
}

impl Replicas {
    /// Returns the term in which this broker leads a catalogue partition. A new leader has none
    /// until it exposes all committed records.
    pub(super) fn catalogue_term(&self, index: PartitionIndex) -> Option<Term> {
        let topic_id = catalogue_topic(&self.shared.image.load())?.id;
        let hosted = self.partitions.get(topic_id, index)?;
        let state = hosted.lock_unless_stalled()?;
        state
            .term()
            .filter(|_| state.replica.may_report_latest_offset())
    }

    pub(super) fn catalogue_terms(&self) -> Vec<Term> {
        let image = self.shared.image.load();
        let partitions = catalogue_topic(&image)
            .into_iter()
            .flat_map(|it| it.partitions.iter());
        let led = partitions.filter(|(_, it)| it.leader == self.shared.id);
        led.filter_map(|(index, _)| self.catalogue_term(*index))
            .collect()
    }

    /// Starts to read a catalogue partition to its end. Returns the number of this request.
    pub(super) fn request_catalogue(&self, cx: &mut Context<'_>, shard: Shard) -> u64 {
        let number = {
            let mut state = locked(&self.tiering.catalogue.0);
            let followed = state.shards.entry(shard).or_default();
            followed.requested += 1;
            followed.requested
        };
        self.start_catalogue_fetches(cx);
        number
    }

    fn start_catalogue_fetches(&self, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        let new_leaders: Vec<BrokerId> = {
            let State { shards, leaders } = &mut *locked(&self.tiering.catalogue.0);
            let due = shards.iter().filter(|(_, it)| it.is_due());
            let due = due.map(|(shard, _)| shard.leader(&image));
            due.filter(|leader| leaders.insert(*leader)).collect()
        };
        for leader in new_leaders {
            self.spawn(cx, |task| follow_leader(task, leader));
        }
    }
}

impl Task {
    /// Reads all records that a catalogue partition has committed by now.
    pub(super) async fn refresh_catalogue(&self, shard: Shard) -> Result<(), TierProblem> {
        let number = self
            .with(move |replicas, cx| replicas.request_catalogue(cx, shard))
            .await;
        self.wait_until(Signal::CatalogueRead, || {
            let state = locked(&self.tiering.catalogue.0);
            let followed = state.shards.get(&shard).filter(|it| it.served >= number)?;
            Some(followed.problem.clone().map_or(Ok(()), Err))
        })
        .await
    }

    /// Like [`Self::refresh_catalogue`], but fails while a new leader's high watermark may be below
    /// that of its predecessor. A decision that rests on the absence of a record needs this.
    pub(super) async fn read_whole_catalogue(&self, shard: Shard) -> Result<(), TierProblem> {
        self.refresh_catalogue(shard).await?;
        let query = OffsetQuery {
            replica: BrokerId::NONE,
            ..self.catalogue_query(shard, shard.leader(&self.shared.image.load()))
        };
        let end = self.list_offset(query, LATEST);
        let failed = |reason| catalogue_problem(format!("partition {}: {reason}", shard.index));
        let end = end.await.map_err(failed)?;
        self.refresh_catalogue(shard).await?;
        match self.tiering.catalogue.next_offset(shard) >= end {
            true => Ok(()),
            false => Err(failed("its leader has changed")),
        }
    }

    /// Returns the catalogue partitions that this broker has read.
    pub(super) fn loaded_shards(&self) -> Vec<Shard> {
        let topic_id = catalogue_topic(&self.shared.image.load()).map(|it| it.id);
        let state = locked(&self.tiering.catalogue.0);
        let loaded = state.shards.iter().filter(|(_, it)| it.is_loaded);
        let shards = loaded.map(|(shard, _)| *shard);
        shards.filter(|it| Some(it.topic_id) == topic_id).collect()
    }

    /// Returns a partition's segments, after a successful [`Self::refresh_catalogue`].
    pub(super) fn remote_log(
        &self,
        shard: Shard,
        partition: &RemotePartition,
    ) -> Result<Arc<RemoteLog>, TierProblem> {
        let result = self.tiering.catalogue.log(shard, partition);
        result.map_err(reload_problem)
    }

    /// Returns the claims of a catalogue partition, like [`Self::remote_log`].
    pub(super) fn claims(&self, shard: Shard) -> Result<Arc<Claims>, TierProblem> {
        let result = (self.tiering.catalogue).with_shard(shard, |it| Arc::clone(it.claims()));
        result.map_err(reload_problem)
    }

    fn catalogue_query(&self, shard: Shard, leader: BrokerId) -> OffsetQuery<'static> {
        OffsetQuery {
            leader,
            leader_epoch: LeaderEpoch::NONE,
            replica: self.shared.id,
            topic: REMOTE_LOG_METADATA,
            partition: shard.index,
        }
    }

    /// Asks a partition's leader for one of the special offsets of ListOffsets.
    pub(super) async fn list_offset(
        &self,
        query: OffsetQuery<'_>,
        timestamp: i64,
    ) -> Result<Offset, &'static str> {
        let partitions = vec![(query.partition, query.leader_epoch)];
        let topics = [(Text::from(query.topic), partitions)];
        let request = named_offsets_request(query.replica, timestamp, topics);
        let response = self.call(query.leader, request).await;
        let response = response.map_err(|error| describe_call_error(&error))?;
        match response.topics.first().and_then(|it| it.partitions.first()) {
            Some(result) if result.error_code == 0 => Ok(Offset(result.offset)),
            result => Err(result.map_or("an empty response", |it| error_name(it.error_code))),
        }
    }
}

async fn follow_leader(task: Task, leader: BrokerId) {
    loop {
        // Decoding is slow, and meanwhile more requests can join the fetch.
        task.offload().await;
        let wanted = task
            .tiering
            .catalogue
            .claim(&task.shared.image.load(), leader);
        if wanted.is_empty() {
            // Partitions may have moved to other leaders while they were being fetched.
            return task.with(Replicas::start_catalogue_fetches).await;
        }
        let mut response = fetch(&task, leader, &wanted).await;
        task.offload().await;
        for wanted in &wanted {
            let data = response.as_mut().map_err(|reason| *reason);
            let data = data.and_then(|it| it.remove(&wanted.shard.index).ok_or("no response"));
            let fetched = match data {
                Ok(data) => read_partition(&task, leader, wanted, data).await,
                Err(reason) => Err(reason.to_owned()),
            };
            let index = wanted.shard.index;
            let fetched =
                fetched.map_err(|it| catalogue_problem(format!("partition {index}: {it}")));
            task.tiering.catalogue.apply(wanted, fetched);
        }
        task.raise(Signal::CatalogueRead).await;
    }
}

async fn fetch(
    task: &Task,
    leader: BrokerId,
    wanted: &[Wanted],
) -> Result<BTreeMap<PartitionIndex, PartitionData>, &'static str> {
    if leader == BrokerId::NONE {
        return Err("it has no leader");
    }
    let partitions = wanted.iter().map(|it| FetchPartition {
        partition: it.shard.index.0,
        fetch_offset: it.offset.0,
        partition_max_bytes: FETCH_BYTES_MAX,
        ..FetchPartition::default()
    });
    let request = FetchRequest {
        max_bytes: FETCH_BYTES_MAX,
        topics: vec![FetchTopic {
            topic: Text::from(REMOTE_LOG_METADATA),
            topic_id: wanted[0].shard.topic_id,
            partitions: partitions.collect(),
        }],
        ..FetchRequest::default()
    };
    let response = task.call(leader, request).await;
    let response = response.map_err(|error| describe_call_error(&error))?;
    if response.error_code != 0 {
        return Err(error_name(response.error_code));
    }
    let partitions = response.responses.into_iter().flat_map(|it| it.partitions);
    Ok(partitions
        .map(|it| (PartitionIndex(it.partition_index), it))
        .collect())
}

async fn read_partition(
    task: &Task,
    leader: BrokerId,
    wanted: &Wanted,
    data: PartitionData,
) -> Result<Fetched, String> {
    match ErrorCode::from_code(data.error_code) {
        Some(ErrorCode::None) => {
            let bytes = data.records.map(Records::into_bytes).and_then(Result::ok);
            decode(
                bytes.unwrap_or_default(),
                wanted.offset,
                Offset(data.high_watermark),
            )
        }
        Some(ErrorCode::OffsetOutOfRange) => {
            let start = task.list_offset(task.catalogue_query(wanted.shard, leader), EARLIEST);
            Ok(Fetched::RestartAt(start.await?))
        }
        _ => Err(error_name(data.error_code).to_owned()),
    }
}

/// Decodes the records from `from` on. One that is not a catalogue record is skipped, so that it
/// cannot block the whole partition.
fn decode(bytes: Bytes, from: Offset, high_watermark: Offset) -> Result<Fetched, String> {
    let (mut records, mut next_offset) = (Vec::new(), from);
    for batch in Batch::split_stored(bytes) {
        let batch = batch.and_then(|it| it.verify_crc().map(|()| it));
        let batch = batch.map_err(|error| error.to_string())?;
        next_offset = next_offset.max(batch.header().next_offset());
        let decoded = batch.records(DECOMPRESSED_BYTES_MAX);
        for record in decoded.map_err(|error| error.to_string())? {
            let record = record.map_err(|error| error.to_string())?;
            if record.offset < from || batch.header().is_control() {
                continue;
            }
            match catalogue::decode(record.value.as_deref().unwrap_or_default()) {
                Ok(decoded) => records.push((decoded, LeaderStamp::find(&record.headers))),
                Err(error) => tracing::warn!(offset = %record.offset, %error,
                    "ignoring an invalid record in {REMOTE_LOG_METADATA}"),
            }
        }
    }
    Ok(Fetched::Records {
        records,
        next_offset,
        high_watermark,
    })
}
