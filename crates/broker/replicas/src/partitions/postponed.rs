//! Opens logs again whose recovery has failed for lack of disk space or file descriptors.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::{Delta, DirectoryHistory, Image, PartitionChange, TopicChange};
use partition_log::{LogError, StrayReason};
use types::{TopicId, TopicPartition};

use super::assignments::Removal;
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
struct PostponedLog {
    name: TopicPartition,
    /// Index of the log directory.
    directory: usize,
    /// As of the first attempt. The controller resets it once the broker is in all its ISRs.
    history: DirectoryHistory,
}

impl PostponedLogs {
    pub(super) fn remove(&self, key: PartitionKey) {
        locked(&self.0).logs.remove(&key);
    }

    /// Returns the history by which a log must be judged, if it is postponed.
    pub(super) fn history_of(&self, key: PartitionKey) -> Option<DirectoryHistory> {
        locked(&self.0).logs.get(&key).map(|it| it.history.clone())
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
    /// Postpones a log if its `failure` is temporary, and returns whether it is.
    pub(crate) fn postpone_log(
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
            self.postponed_logs.remove(key);
            return false;
        };
        let history = self.postponed_logs.history_of(key).unwrap_or_else(|| {
            tracing::error!(partition = %name, %error,
                "cannot open the log of a partition: its replica is unavailable until the broker \
                 has enough disk space and file descriptors");
            self.shared.image.load().directory_history(self.shared.id)
        });
        let log = PostponedLog {
            name: name.clone(),
            directory,
            history,
        };
        locked(&self.postponed_logs.0).logs.insert(key, log);
        true
    }

    /// Returns whether a postponed log may be an older copy. A restart would no longer notice that
    /// once its directory has stored this run.
    pub fn has_unexamined_logs(&self) -> bool {
        let state = locked(&self.postponed_logs.0);
        (state.logs.values()).any(|it| it.history.age.newer_epoch().is_some())
    }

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
        for (&(topic_id, index), log) in &state.logs {
            let partition = image.partition(topic_id, index);
            if let Some(partition) = partition.filter(|_| !full.contains(&log.directory)) {
                let change = delta.topics.entry(topic_id).or_insert_with(|| TopicChange {
                    name: log.name.topic.clone(),
                    created: false,
                    partitions: BTreeMap::new(),
                    absent_partitions: BTreeMap::new(),
                });
                let (before, after) = (None, Arc::clone(partition));
                change
                    .partitions
                    .insert(index, PartitionChange { before, after });
            }
        }
        delta
    }

    /// Deletes a log or sets it aside, if it is postponed. Opening it first would need the space
    /// that its removal is meant to free.
    pub(super) fn remove_postponed_log(
        &self,
        cx: &mut Context<'_>,
        key: PartitionKey,
        removal: Removal,
    ) {
        let Some(log) = locked(&self.postponed_logs.0).logs.remove(&key) else {
            return;
        };
        let (image, name) = (self.shared.image.load(), &log.name);
        let settings = self.shared.partition_settings(&image, name.topic.as_str());
        let at = cx.now.instant + settings.log.file_delete_delay_ms;
        if let Some(Some(directory)) = self.directories.lock().get(log.directory) {
            directory.forget_expected_end(name);
            let removed = (directory.has_log_of(name, key.0)).and_then(|exists| match removal {
                _ if !exists => Ok(()),
                Removal::TopicDeleted => directory.delete_unopened_log(name, key.0, at),
                _ => directory.mark_stray(name, key.0, StrayReason::Unassigned, cx.now.wall),
            });
            if let Err(error) = removed {
                tracing::error!(partition = %name, %error, "cannot delete the log of a partition");
            }
        }
        (self.shared.deadlines).schedule(at, TimerEvent::DeletedLogs, cx.out);
    }
}
