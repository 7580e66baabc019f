//! The runtime shared by the group, transaction and share coordinators, whose state is stored in
//! internal topics.
//!
//! A [`CoordinatorRuntime`] has one coordinator for each partition of its topic that this broker
//! leads, valid for one leader epoch. The coordinator first loads the partition. It then handles
//! requests, appends the resulting records, and releases each response once the records that it
//! depends on are committed. To add a coordinator type, implement [`coordinator_core::Shard`] and
//! [`StoredShard`] and call [`Coordinators::register`].
//!
//! A coordinator's lock must be taken before its partition's lock, so nothing in this module may be
//! called with a partition locked. Responses are encoded under the coordinator's lock and emitted
//! as outputs.

mod loading;
mod log;
mod parked;
mod runtime;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{DecodeError, EncodeError};
use coordinator_core::{Shard, Step};
use environment::Output;
use metadata::{Delta, Image, PartitionRegistration};
use records::Compression;
use replica_core::AckOutcome;
use replicas::partitions::{HostedPartition, PartitionTable};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::{AtomicU64, Ordering};
use settings::BrokerConfig;
use types::{BrokerId, Instant, LeaderEpoch, Offset, TopicId, TopicName};

use crate::api::access::Topics;

pub(crate) use runtime::{CoordinatorRuntime, Leadership, Unavailable, partition_for_key};

/// Returns the partition of an internal topic that has `key`.
pub(crate) fn registration_for_key<'a>(
    image: &'a Image,
    topic: &str,
    key: &str,
) -> Option<&'a Arc<PartitionRegistration>> {
    let topic = Topics::new(image).internal_topic(topic)?;
    topic.partition(partition_for_key(key, topic.partition_count()))
}

/// Returns the leader of [`registration_for_key`].
pub(crate) fn leader_for_key(image: &Image, topic: &str, key: &str) -> Option<BrokerId> {
    let partition = registration_for_key(image, topic, key)?;
    partition.has_leader().then_some(partition.leader)
}

/// Coordinator state that is stored in an internal topic, together with its record format.
pub(crate) trait StoredShard: Shard {
    /// Name of the internal topic.
    const TOPIC: &'static str;
    /// Description of the topic's contents, for log messages.
    const CONTENT_DESCRIPTION: &'static str;

    /// A snapshot of the cluster metadata that the shards depend on. All shards share it.
    type Metadata: Send + Sync;

    /// Returns the settings for reading and writing the topic.
    fn storage_config(config: &BrokerConfig) -> StorageConfig;

    fn encode(record: &Self::Record) -> Result<(Bytes, Option<Bytes>), EncodeError>;

    /// Decodes a record. Returns `None` for an unknown record type, which can occur after a
    /// downgrade.
    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<Self::Record>, DecodeError>;

    /// Returns the snapshot of a broker that has not received any metadata yet.
    fn initial_metadata(shared: &Shared) -> Self::Metadata;

    /// Returns the snapshot that follows `previous` after the changes in `delta`.
    fn next_metadata(
        previous: &Self::Metadata,
        shared: &Shared,
        image: &Arc<Image>,
        delta: &Delta,
    ) -> Self::Metadata;

    /// Replaces the shard's snapshot, possibly skipping several. The first call follows loading,
    /// and passes the same snapshot twice.
    fn set_metadata(&mut self, previous: &Self::Metadata, current: &Arc<Self::Metadata>);

    /// Passes the metadata of the shard's own partition, before that is loaded.
    fn set_partition(&mut self, _partition: &PartitionRegistration) {}

    /// Lets the shard complete a loaded record with the leader epoch of its batch.
    fn on_decoded(&self, _record: &mut Self::Record, _epoch: LeaderEpoch) {}

    /// Tells the shard that loading has reached a placeholder for lost records.
    fn on_lost_records(&mut self) {}

    /// Returns whether the shard has pending work for the broker, such as transaction markers to
    /// send or assignments to compute.
    fn has_work(&self) -> bool {
        false
    }

    fn topics_deleted(&mut self, _topics: &[(TopicName, TopicId)], _step: &mut Step<'_, Self>) {}
}

/// Settings for reading and writing a coordinator's partitions.
pub(crate) struct StorageConfig {
    pub(crate) compression: Compression,
    /// Maximum number of bytes read per loading step.
    pub(crate) read_bytes_max: usize,
    /// Maximum time that a response waits for its records to be committed.
    pub(crate) commit_timeout: Duration,
}

/// Passes timer, commit and metadata events to all registered coordinator runtimes.
pub(crate) struct Coordinators {
    runtimes: Vec<Arc<dyn AnyRuntime + Send + Sync>>,
    schedule: Arc<CoordinatorTimer>,
}

impl Coordinators {
    pub(crate) fn new(shared: &Arc<Shared>) -> Self {
        let schedule = Arc::new(CoordinatorTimer {
            shared: Arc::clone(shared),
            next_deadline: AtomicU64::new(Instant::NEVER.0),
        });
        Self {
            runtimes: Vec::new(),
            schedule,
        }
    }

    /// Adds a coordinator type. `new_shard` creates the state of an empty partition.
    pub(crate) fn register<S: StoredShard>(
        &mut self,
        new_shard: impl Fn(&BrokerConfig) -> S + Send + Sync + 'static,
    ) -> Arc<CoordinatorRuntime<S>>
    where
        CoordinatorRuntime<S>: Send + Sync + 'static,
    {
        let config = Arc::clone(&self.schedule.shared.config);
        let runtime = Arc::new(CoordinatorRuntime::new(&self.schedule, move || {
            new_shard(&config)
        }));
        self.runtimes.push(runtime.clone());
        runtime
    }

    /// Publishes the shards' metadata, and applies leadership changes of the internal topics and
    /// topic deletions.
    pub(crate) fn apply(
        &self,
        cx: &mut Context<'_>,
        image: &Arc<Image>,
        delta: &Delta,
        partitions: &PartitionTable,
    ) {
        for runtime in &self.runtimes {
            runtime.apply(cx, image, delta, partitions);
        }
    }

    /// Handles the outcome of a coordinator's append that ends at `until`. A lost leadership needs
    /// no handling here, because the metadata change has already made the coordinator resign.
    pub(crate) fn on_append_settled(
        &self,
        cx: &mut Context<'_>,
        partition: &Arc<HostedPartition>,
        outcome: AckOutcome,
        until: Offset,
    ) {
        if log::is_committed(outcome) {
            for runtime in &self.runtimes {
                runtime.on_committed(cx, partition, until);
            }
        }
    }

    /// Resigns the coordinator of a partition whose log has gone offline, without waiting for the
    /// metadata update, so that clients look for a new coordinator.
    pub(crate) fn resign(&self, cx: &mut Context<'_>, partition: &Arc<HostedPartition>) {
        for runtime in &self.runtimes {
            runtime.resign(cx, partition);
        }
    }

    /// Handles expired timeouts and continues loading.
    pub(crate) fn tick(&self, cx: &mut Context<'_>) {
        if self.schedule.take_if_due(cx.now.instant) {
            for runtime in &self.runtimes {
                runtime.tick(cx);
            }
        }
    }
}

/// The part of [`CoordinatorRuntime`] that does not depend on the shard type.
trait AnyRuntime {
    fn apply(
        &self,
        cx: &mut Context<'_>,
        image: &Arc<Image>,
        delta: &Delta,
        partitions: &PartitionTable,
    );
    fn on_committed(&self, cx: &mut Context<'_>, partition: &Arc<HostedPartition>, until: Offset);
    fn resign(&self, cx: &mut Context<'_>, partition: &Arc<HostedPartition>);
    fn tick(&self, cx: &mut Context<'_>);
}

/// The earliest deadline of all coordinators. They share one timer.
struct CoordinatorTimer {
    shared: Arc<Shared>,
    next_deadline: AtomicU64,
}

impl CoordinatorTimer {
    /// Ensures that the coordinators are ticked no later than `at`.
    fn wake_at(&self, at: Instant, out: &mut Vec<Output>) {
        if at < Instant(self.next_deadline.fetch_min(at.0, Ordering::Relaxed)) {
            let event = TimerEvent::Task(Task::Coordinators);
            self.shared.deadlines.schedule(at, event, out);
        }
    }

    /// Clears the deadline and returns `true` if it has passed. Returns `false` if the timer that
    /// fired is obsolete because an earlier timer replaced it.
    fn take_if_due(&self, now: Instant) -> bool {
        let is_due = Instant(self.next_deadline.load(Ordering::Relaxed)) <= now;
        if is_due {
            self.next_deadline
                .store(Instant::NEVER.0, Ordering::Relaxed);
        }
        is_due
    }
}
