//! Lets a broker with very many logs serve clients before all of them are open.
//!
//! A log is deferred only if no other replica depends on it and it opens quickly. A background task
//! opens the deferred logs in short rounds, starting with those that clients have requested. Until
//! then, the broker holds a request for such a log or rejects it with a retriable error.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use metadata::internal_topics::BROKER_WRITTEN_TOPICS;
use metadata::{Delta, PartitionChange, PartitionRegistration};
use partition_log::{DirectoryKind, LogDirectory, Restart};
use types::{BrokerId, Instant, Offset, TopicPartition};

use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

/// Highest checkpointed high watermark of a log that is deferred although it needs recovery.
const RECOVERED_RECORDS_MAX: Offset = Offset(1000);
/// Target duration of a round, by which it delays metadata updates and requested logs.
const ROUND_TIME: Duration = Duration::from_millis(50);
/// Limits the duration of a round in which the logs are much slower than in the previous one.
const ROUND_LOGS_MAX: usize = 256;
/// Pause between two rounds.
const ROUND_PAUSE: Duration = Duration::from_micros(200);

/// The replicas whose logs have yet to be opened. A leaf lock.
#[derive(Debug, Default)]
pub struct DeferredLogs(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    keys: BTreeSet<PartitionKey>,
    /// The logs that requests have needed, ordered by the magnitude of the request's size. Some may
    /// be open by now.
    requested: BTreeSet<(u32, PartitionKey)>,
    /// Start time and size limit of the previous round.
    last_round: Option<(Instant, usize)>,
}

impl DeferredLogs {
    pub fn is_empty(&self) -> bool {
        locked(&self.0).keys.is_empty()
    }

    pub fn contains(&self, key: PartitionKey) -> bool {
        locked(&self.0).keys.contains(&key)
    }

    /// Moves a log ahead of those that nobody has requested, if it is deferred. Call this when
    /// rejecting a request that the client will retry.
    pub fn request(&self, key: PartitionKey) {
        self.request_with_size(&[key], ROUND_LOGS_MAX);
    }

    /// Moves the logs that a waiting request needs to the front of the queue. Small requests go
    /// first, so that a query of all partitions does not delay them.
    pub fn request_all(&self, keys: &[PartitionKey]) {
        self.request_with_size(keys, keys.len());
    }

    fn request_with_size(&self, keys: &[PartitionKey], size: usize) {
        let state = &mut *locked(&self.0);
        let deferred = keys.iter().filter(|key| state.keys.contains(key));
        state
            .requested
            .extend(deferred.map(|key| (size.ilog2(), *key)));
    }

    /// Returns whether the log was deferred.
    pub(super) fn remove(&self, key: PartitionKey) -> bool {
        locked(&self.0).keys.remove(&key)
    }

    pub(super) fn clear(&self) {
        *locked(&self.0) = State::default();
    }

    /// Returns the logs to open now. Their number adapts to the speed of the disks.
    fn next_round(&self, now: Instant) -> BTreeSet<PartitionKey> {
        let mut state = locked(&self.0);
        let size = match state.last_round {
            None => 1,
            Some((start, size)) if now.since(start) > 2 * ROUND_TIME => size.div_ceil(2),
            Some((start, size)) if now.since(start) < ROUND_TIME => (2 * size).min(ROUND_LOGS_MAX),
            Some((_, size)) => size,
        };
        state.last_round = Some((now, size));
        let State {
            keys, requested, ..
        } = &mut *state;
        let requested = std::iter::from_fn(|| requested.pop_first()).map(|(_, key)| key);
        let requested = requested.filter(|key| keys.contains(key));
        requested.chain(keys.iter().copied()).take(size).collect()
    }
}

/// Returns whether no election and no other replica can depend on the contents of this broker's
/// log: it is the only replica, or it can neither be elected nor delay a commit.
fn is_dispensable(partition: &PartitionRegistration, broker: BrokerId) -> bool {
    if partition.replicas == [broker] {
        // An unclean recovery needs the end of the log.
        return !partition.has_no_complete_replica();
    }
    partition.replicas.contains(&broker)
        && partition.has_leader()
        && !partition.in_sync.contains(&broker)
        && !partition.eligible_leaders.contains(&broker)
}

/// Returns whether the directory has a log for `name` that needs no long recovery.
fn opens_quickly(directory: &LogDirectory, name: &TopicPartition) -> bool {
    let is_short = |end: Offset| end <= RECOVERED_RECORDS_MAX;
    directory.had_log(name)
        && match directory.restart() {
            Restart::Clean { .. } => true,
            // A log that the checkpoint omits is only a few seconds old.
            Restart::Warm { .. } => {
                (directory.checkpointed_high_watermark(name)).is_none_or(is_short)
            }
            Restart::New | Restart::Unclean | Restart::Replaced { .. } | Restart::Copied => false,
        }
}

/// Returns whether the sizes of the logs that need recovery can be estimated.
fn has_known_log_sizes(directory: &LogDirectory) -> bool {
    let mut listed = directory.listed_directories().iter();
    directory.restart().is_clean()
        || listed.any(|it| {
            directory
                .checkpointed_high_watermark(&it.partition)
                .is_some()
        })
}

fn has_interrupted_move(directory: &LogDirectory) -> bool {
    let mut listed = directory.listed_directories().iter();
    listed.any(|it| it.kind == DirectoryKind::Future)
        || !directory.handle().departed_replicas().is_empty()
}

impl Replicas {
    /// Selects the logs that startup does not wait for. Call this once, before the first metadata
    /// is applied. `delta` must list all partitions.
    pub fn defer_logs(&self, cx: &mut Context<'_>, delta: &Delta) {
        let guard = self.directories.lock();
        let directories = || guard.iter().flatten();
        // The age of a stale directory is known only until the broker has caught up.
        let origins = self.origins(&guard);
        if directories().any(|it| has_interrupted_move(it) || origins.is_stale(it)) {
            return;
        }
        let directories = Vec::from_iter(directories().filter(|it| has_known_log_sizes(it)));
        let mut keys = Vec::new();
        for (&topic_id, change) in &delta.topics {
            // Coordinators load their partitions as soon as they are elected.
            if BROKER_WRITTEN_TOPICS.contains(&change.name.as_str()) {
                continue;
            }
            for (&partition, PartitionChange { after, .. }) in &change.partitions {
                let topic = change.name.clone();
                let name = TopicPartition { topic, partition };
                if is_dispensable(after, self.shared.id)
                    && self.substitutes.pending((topic_id, partition)).is_none()
                    && directories.iter().any(|it| opens_quickly(it, &name))
                {
                    keys.push((topic_id, partition));
                }
            }
        }
        drop(guard);
        if keys.len() >= self.bulk_thresholds().deferred_opening {
            tracing::info!(logs = keys.len(), "opening logs in the background");
            locked(&self.deferred_logs.0).keys = keys.into_iter().collect();
            self.schedule_round(cx);
        }
    }

    /// Opens the next deferred logs, and applies their current metadata.
    pub fn open_deferred_logs(&self, cx: &mut Context<'_>) {
        let image = self.shared.image.load_full();
        let keys = Vec::from_iter(self.deferred_logs.next_round(cx.now.instant));
        let mut replicas = Vec::with_capacity(keys.len());
        for keys in keys.chunk_by(|a, b| a.0 == b.0) {
            let Some(topic) = image.topics().by_id(keys[0].0) else {
                // A stopping broker does not apply the removal of a topic.
                continue;
            };
            let partitions = keys.iter().map(|(_, index)| index);
            let partitions = partitions.filter_map(|it| Some((it, topic.partitions.get(it)?)));
            replicas.extend(self.new_replicas(&image, topic.id, &topic.name, partitions));
        }
        self.host_in_parallel(cx, &replicas);
        for replica in &replicas {
            let (before, after) = (None, Arc::clone(replica.registration));
            let (topic_id, index) = (replica.topic_id, replica.name.partition);
            self.apply_partition(
                cx,
                &image,
                topic_id,
                index,
                &PartitionChange { before, after },
            );
        }
        for &key in &keys {
            self.deferred_logs.remove(key);
        }
        self.send_fetches(cx, &Delta::default());
        self.send_directory_assignments(cx);
        self.schedule_postponed_logs(cx);
        if !self.deferred_logs.is_empty() {
            return self.schedule_round(cx);
        }
        self.deferred_logs.clear();
        self.forget_expected_ends();
        self.save_substitutes(cx);
        if !keys.is_empty() && self.postponed_logs.is_empty() {
            tracing::info!("all logs are open");
        }
    }

    fn schedule_round(&self, cx: &mut Context<'_>) {
        let at = cx.now.instant + ROUND_PAUSE;
        let event = TimerEvent::Task(Task::OpenLogs);
        self.shared.deadlines.schedule(at, event, cx.out);
    }
}
