//! Closes all logs at shutdown.

use std::sync::Arc;

use partition_log::LogDirectory;
use types::{BrokerEpoch, Now};

use super::substitutes::Cause;
use super::{HostedPartition, PartitionState};
use crate::runtime::context::Context;
use crate::runtime::sync::{MutexGuard, Ordering};
use crate::{Replicas, locked};

/// The disk space that the directory and the files of an empty log take.
const EMPTY_LOG_BYTES: u64 = 16 << 10;

impl Replicas {
    /// Closes all logs, and writes a clean shutdown marker to each directory whose logs all closed
    /// successfully.
    pub fn close_logs(&self, cx: &mut Context<'_>) {
        self.tiering.is_stopped.store(true, Ordering::SeqCst);
        let (now, mut failed) = (cx.now, Vec::new());
        self.deferred_logs.clear();
        self.write_substitutes();
        self.create_unwritten_logs();
        let remaining = self.close_logs_in_bulk(now, &mut failed);
        let results =
            self.map_logs_in_parallel(&remaining, |it| it.lock_and_resign(now).log.close_clean());
        for (hosted, result) in remaining.iter().zip(results) {
            if let Err(error) = result {
                tracing::error!(partition = %hosted.name, %error,
                    "cannot close the log of a partition: the next start recovers it");
                failed.push(hosted.directory());
            }
        }
        let epoch = self.shared.controllers.broker_epoch();
        for hosted in self.partitions.all() {
            hosted.lock().record_high_watermark();
        }
        locked(&self.directory_handles).fill(None);
        for (index, directory) in self.directories.lock().iter_mut().enumerate() {
            let Some(open) = directory.take() else {
                continue;
            };
            let closed = open.write_high_watermarks().and_then(|()| {
                if failed.contains(&index) {
                    open.write_checkpoints()
                } else {
                    open.close_clean(epoch.unwrap_or(BrokerEpoch::NONE))
                        .map(drop)
                }
            });
            if let Err(error) = closed {
                tracing::error!(%error, at = now.wall.0,
                    "cannot close a log directory: the next start recovers its logs");
            }
        }
    }

    /// Creates the directories of the logs that were never written. Without them, such a log would
    /// look like a lost one after the operator has copied the partitions to another disk.
    fn create_unwritten_logs(&self) {
        let directories = self.online_directories();
        let key = |it: &Arc<HostedPartition>| (it.topic_id, it.name.partition);
        let mut unwritten = self.partitions.all();
        unwritten.retain(|hosted| {
            let substitutes = self.substitutes.all(key(hosted));
            let is_unwritten = !hosted.lock().log.exists()
                && substitutes
                    .iter()
                    .all(|it| it.cause != Cause::MissingDirectory);
            // The next start can put a former log back only if the partition has no directory.
            let (topic, index) = key(hosted);
            is_unwritten
                && directories
                    .iter()
                    .all(|(_, it)| it.former_log(topic, index, false).is_none())
        });
        for (index, directory) in &directories {
            let count = unwritten
                .iter()
                .filter(|it| it.directory() == *index)
                .count();
            // The next start needs free space too.
            let needed = count as u64 * EMPTY_LOG_BYTES;
            if directory.usage().is_ok_and(|it| needed > it.available / 2) {
                tracing::warn!(path = %directory.path().display(), count,
                    "there is no space for the directories of the empty partitions");
                unwritten.retain(|it| it.directory() != *index);
            }
        }
        self.register_new_logs(unwritten.iter().map(key));
        let results = self.map_logs_in_parallel(&unwritten, |it| it.lock().log.ensure_directory());
        if let Some(error) = results.into_iter().find_map(Result::err) {
            tracing::warn!(%error, "cannot create the directory of an empty partition");
        }
    }

    /// If there are many logs, closes them with one flush per log directory. Returns the partitions
    /// that must still be closed individually, and adds the indexes of failed directories to
    /// `failed`.
    fn close_logs_in_bulk(&self, now: Now, failed: &mut Vec<usize>) -> Vec<Arc<HostedPartition>> {
        let partitions = self.partitions.all();
        if partitions.len() < self.bulk_thresholds().volume_flush {
            return partitions;
        }
        // A write error recurs, and is reported, when the log is closed individually.
        let written = self.map_logs_in_parallel(&partitions, |hosted| {
            hosted.lock_and_resign(now).log.begin_close().is_ok()
        });
        let mut flushed = Vec::new();
        for (index, directory) in self.directories.lock().iter().enumerate() {
            match directory.as_ref().map(LogDirectory::flush_volume) {
                Some(Ok(true)) => flushed.push(index),
                Some(Err(error)) => {
                    tracing::error!(%error,
                        "cannot close a log directory: the next start recovers its logs");
                    failed.push(index);
                }
                Some(Ok(false)) | None => {}
            }
        }
        let mut remaining = Vec::new();
        for (hosted, is_written) in partitions.into_iter().zip(written) {
            if is_written && flushed.contains(&hosted.directory()) {
                hosted.lock().log.finish_close();
            } else if !failed.contains(&hosted.directory()) {
                remaining.push(hosted);
            }
        }
        remaining
    }
}

impl HostedPartition {
    /// Locks the partition and gives up its role, so that nothing more is appended.
    fn lock_and_resign(&self, now: Now) -> MutexGuard<'_, PartitionState> {
        let mut hosted = self.lock();
        let _ = hosted.resign(now);
        hosted
    }
}
