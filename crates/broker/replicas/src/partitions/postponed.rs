//! Opens logs again whose recovery has failed for lack of disk space or file descriptors.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::{Delta, Image, PartitionChange, TopicChange};
use partition_log::LogError;
use types::{TopicId, TopicPartition};

use crate::disks::directories::HostingError;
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
    logs: BTreeMap<PartitionKey, PostponedLog>,
    is_scheduled: bool,
}

#[derive(Debug)]
pub(crate) struct PostponedLog {
    name: TopicPartition,
    /// Index of the log directory.
    directory: usize,
}

impl PostponedLogs {
    /// Postpones a log if its `failure` is temporary, and returns whether it is.
    pub(crate) fn add(
        &self,
        topic: TopicId,
        name: &TopicPartition,
        failure: &HostingError,
    ) -> bool {
        let key = (topic, name.partition);
        let &HostingError::Log(
            directory,
            ref error @ (LogError::DiskFull { .. } | LogError::TooManyOpenFiles { .. }),
        ) = failure
        else {
            self.remove(key);
            return false;
        };
        let log = PostponedLog {
            name: name.clone(),
            directory,
        };
        if locked(&self.0).logs.insert(key, log).is_none() {
            tracing::error!(partition = %name, %error,
                "cannot open the log of a partition: its replica is unavailable until the broker \
                 has enough disk space and file descriptors");
        }
        true
    }

    pub(super) fn remove(&self, key: PartitionKey) -> Option<PostponedLog> {
        locked(&self.0).logs.remove(&key)
    }

    pub(crate) fn names(&self) -> BTreeSet<TopicPartition> {
        let state = locked(&self.0);
        state.logs.values().map(|it| it.name.clone()).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        locked(&self.0).logs.is_empty()
    }
}

impl Replicas {
    pub(super) fn schedule_postponed_logs(&self, cx: &mut Context<'_>) {
        let mut state = locked(&self.postponed_logs.0);
        if !state.logs.is_empty() && !std::mem::replace(&mut state.is_scheduled, true) {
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
        state.logs.retain(|&(topic_id, index), log| {
            let assigned = image.topics().by_id(topic_id).and_then(|topic| {
                let partition = topic.partitions.get(&index)?;
                partition
                    .replicas
                    .contains(&self.shared.id)
                    .then_some((topic, partition))
            });
            if let Some((topic, partition)) = assigned.filter(|_| !full.contains(&log.directory)) {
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

    /// Deletes the log of a deleted topic without opening it, which would need the space that its
    /// deletion frees.
    pub(super) fn delete_postponed_log(
        &self,
        cx: &mut Context<'_>,
        topic: TopicId,
        PostponedLog { name, directory }: &PostponedLog,
    ) {
        let image = self.shared.image.load();
        let settings = self.shared.partition_settings(&image, name.topic.as_str());
        let at = cx.now.instant + settings.log.file_delete_delay_ms;
        if let Some(Some(directory)) = self.directories.lock().get(*directory)
            && let Err(error) = directory.delete_unopened_log(name, topic, at)
        {
            tracing::error!(partition = %name, %error, "cannot delete the log of a partition");
        }
        (self.shared.deadlines).schedule(at, TimerEvent::DeletedLogs, cx.out);
    }
}
