//! Opens logs again whose recovery has failed for lack of disk space or file descriptors.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::{Delta, Image, PartitionChange, TopicChange};

use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The replicas that await another attempt. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct PostponedLogs(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The index of each log's directory.
    directories: BTreeMap<PartitionKey, usize>,
    is_scheduled: bool,
}

impl PostponedLogs {
    /// Returns whether the log was not postponed before.
    pub(crate) fn add(&self, key: PartitionKey, directory: usize) -> bool {
        locked(&self.0).directories.insert(key, directory).is_none()
    }

    /// Call this after any other outcome of an attempt.
    pub(crate) fn remove(&self, key: PartitionKey) {
        locked(&self.0).directories.remove(&key);
    }

    pub(crate) fn is_empty(&self) -> bool {
        locked(&self.0).directories.is_empty()
    }
}

impl Replicas {
    pub(super) fn schedule_postponed_logs(&self, cx: &mut Context<'_>) {
        let mut state = locked(&self.postponed_logs.0);
        if !state.directories.is_empty() && !std::mem::replace(&mut state.is_scheduled, true) {
            drop(state);
            let event = TimerEvent::Task(Task::PostponedLogs);
            (self.shared.deadlines).schedule(cx.now.instant + RETRY_INTERVAL, event, cx.out);
        }
    }

    /// Returns a delta that repeats the metadata of the postponed logs whose volumes are not full.
    /// The caller must apply it, which opens them and schedules the next attempt.
    pub fn postponed_partitions(&self, image: &Image) -> Delta {
        let online = self.online_directories().into_iter();
        let full = Vec::from_iter(online.filter(|it| it.1.is_full()).map(|it| it.0));
        let (mut state, mut delta) = (locked(&self.postponed_logs.0), Delta::default());
        state.is_scheduled = false;
        state.directories.retain(|&(topic_id, index), directory| {
            let assigned = image.topics().by_id(topic_id).and_then(|topic| {
                let partition = topic.partitions.get(&index)?;
                partition
                    .replicas
                    .contains(&self.shared.id)
                    .then_some((topic, partition))
            });
            if let Some((topic, partition)) = assigned.filter(|_| !full.contains(directory)) {
                let change = delta.topics.entry(topic_id).or_insert_with(|| TopicChange {
                    name: topic.name.clone(),
                    created: false,
                    partitions: BTreeMap::new(),
                    absent_partitions: BTreeMap::new(),
                });
                let (before, after) = (None, Arc::clone(partition));
                change
                    .partitions
                    .insert(index, PartitionChange { before, after });
            }
            assigned.is_some()
        });
        delta
    }
}
