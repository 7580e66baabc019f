//! Coordinators: states that are kept in partitions of internal topics, and decide on requests where these are led.
//!
//! A [`Kind`] has one coordinator for each partition of its topic that is led here, for one leader epoch. The coordinator reads
//! the partition, decides, appends what is decided, and lets an answer go when the records that it rests on are committed. A new
//! kind is a [`coordinator_core::Shard`], its [`Stored`] records, and a call of [`Coordinators::register`].
//!
//! A coordinator's lock comes before the lock of its partition: nothing here is called under a partition's lock. Answers are
//! encoded under it, and leave as outputs.

mod kind;
mod loading;
mod log;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{DecodeError, EncodeError};
use coordinator_core::{Shard, Step};
use environment::Output;
use metadata::{Delta, Image};
use records::Compression;
use replica_core::AckOutcome;
use replicas::partitions::{HostedPartition, Table};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Due, Task};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::{AtomicU64, Ordering};
use settings::BrokerConfig;
use types::{Instant, Offset, TopicName};

pub(crate) use kind::{Kind, Leadership, Unavailable, partition_of};

/// A state that is kept in an internal topic, with the form of its records there.
pub(crate) trait Stored: Shard {
    /// The topic.
    const TOPIC: &'static str;
    /// What is kept in it, for messages to the operator.
    const CONTENT: &'static str;

    /// How partitions are read and written.
    fn storage(config: &BrokerConfig) -> Storage;

    /// Key and value of a record.
    fn encode(record: &Self::Record) -> Result<(Bytes, Option<Bytes>), EncodeError>;

    /// The record of a key and a value; none when it is of a type that is not known here, which a downgraded broker finds.
    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<Self::Record>, DecodeError>;

    /// These are the features of the cluster now. Called before the state serves, and when features change.
    fn set_features(&mut self, _image: &Image) {}

    /// Whether the broker has something to do for the state, beside what requests ask for.
    fn has_work(&self) -> bool {
        false
    }

    /// Topics are gone from the cluster.
    fn topics_deleted(&mut self, _topics: &[TopicName], _step: &mut Step<'_, Self>) {}
}

/// How the partitions of a kind are read and written.
pub(crate) struct Storage {
    pub(crate) compression: Compression,
    /// How much is read at a time.
    pub(crate) read_bytes_max: usize,
    /// How long an answer waits for its records to be committed.
    pub(crate) commit_timeout: Duration,
}

/// Passes timer, commit and metadata events to all registered kinds of coordinators.
pub(crate) struct Coordinators {
    kinds: Vec<Arc<dyn AnyKind + Send + Sync>>,
    schedule: Arc<Schedule>,
}

impl Coordinators {
    pub(crate) fn new(shared: &Arc<Shared>) -> Self {
        let schedule = Arc::new(Schedule {
            shared: Arc::clone(shared),
            next: AtomicU64::new(Instant::NEVER.0),
        });
        Self {
            kinds: Vec::new(),
            schedule,
        }
    }

    /// Adds a kind of coordinator. `new_shard` creates the state of an empty partition.
    pub(crate) fn register<S: Stored>(
        &mut self,
        new_shard: impl Fn(&BrokerConfig) -> S + Send + Sync + 'static,
    ) -> Arc<Kind<S>>
    where
        Kind<S>: Send + Sync + 'static,
    {
        let config = Arc::clone(&self.schedule.shared.config);
        let kind = Arc::new(Kind::new(&self.schedule, move || new_shard(&config)));
        self.kinds.push(kind.clone());
        kind
    }

    /// Leaderships of internal topics may have come or gone, and topics that coordinators know of.
    pub(crate) fn apply(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        delta: &Delta,
        partitions: &Table,
    ) {
        for kind in &self.kinds {
            kind.apply(cx, image, delta, partitions);
        }
    }

    /// A wait of a coordinator is over: the high watermark of its partition has come to `until`. A leadership that has ended
    /// needs nothing here, the metadata that ended it has made the coordinator resign.
    pub(crate) fn settled(
        &self,
        cx: &mut Context<'_>,
        partition: &Arc<HostedPartition>,
        outcome: AckOutcome,
        until: Offset,
    ) {
        if log::is_committed(outcome) {
            for kind in &self.kinds {
                kind.committed(cx, partition, until);
            }
        }
    }

    /// The log of a partition is gone from here before the metadata say so: clients look for another coordinator.
    pub(crate) fn resign(&self, cx: &mut Context<'_>, partition: &Arc<HostedPartition>) {
        for kind in &self.kinds {
            kind.resign(cx, partition);
        }
    }

    /// Time-outs, and the loading that goes on.
    pub(crate) fn tick(&self, cx: &mut Context<'_>) {
        if self.schedule.begin(cx.now.instant) {
            for kind in &self.kinds {
                kind.tick(cx);
            }
        }
    }
}

/// What every kind does, whatever it keeps.
trait AnyKind {
    fn apply(&self, cx: &mut Context<'_>, image: &Image, delta: &Delta, partitions: &Table);
    fn committed(&self, cx: &mut Context<'_>, partition: &Arc<HostedPartition>, until: Offset);
    fn resign(&self, cx: &mut Context<'_>, partition: &Arc<HostedPartition>);
    fn tick(&self, cx: &mut Context<'_>);
}

/// When coordinators have something to do next: one entry in the wheel for all.
struct Schedule {
    shared: Arc<Shared>,
    next: AtomicU64,
}

impl Schedule {
    /// Has the coordinators looked at no later than `at`.
    fn wake_at(&self, at: Instant, out: &mut Vec<Output>) {
        if at < Instant(self.next.fetch_min(at.0, Ordering::Relaxed)) {
            let due = Due::Task(Task::Coordinators);
            self.shared.deadlines.enter(at, due, out);
        }
    }

    /// Whether something is due; false for an entry of the wheel that an earlier one has made pointless.
    fn begin(&self, now: Instant) -> bool {
        let is_due = Instant(self.next.load(Ordering::Relaxed)) <= now;
        if is_due {
            self.next.store(Instant::NEVER.0, Ordering::Relaxed);
        }
        is_due
    }
}
