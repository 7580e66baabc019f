//! Handles files that disappear from an open log, or are shortened. Their records are repaired
//! like corrupt ones.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use protocol::ErrorCode;
use replica_core::ReplicaEffects;

use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

/// The logs that wait to be compared with their directories. A leaf lock.
#[derive(Debug, Default)]
pub struct FileCheckQueue(Mutex<Queue>);

#[derive(Debug, Default)]
struct Queue {
    order: VecDeque<PartitionKey>,
    keys: BTreeSet<PartitionKey>,
}

impl FileCheckQueue {
    /// Adds logs, and returns whether the caller must start to check them.
    pub fn extend(&self, keys: Vec<PartitionKey>) -> bool {
        if keys.is_empty() {
            return false;
        }
        let queue = &mut *locked(&self.0);
        let was_idle = queue.order.is_empty();
        queue
            .order
            .extend(keys.into_iter().filter(|it| queue.keys.insert(*it)));
        was_idle
    }

    /// Removes the log that has waited longest. Also returns whether others remain.
    fn pop(&self) -> Option<(PartitionKey, bool)> {
        let mut queue = locked(&self.0);
        let key = queue.order.pop_front()?;
        queue.keys.remove(&key);
        Some((key, !queue.order.is_empty()))
    }
}

impl Replicas {
    /// Checks the next queued log (blocking), and returns whether the caller must continue.
    pub fn check_next_files(&self, cx: &mut Context<'_>) -> bool {
        let Some((key, has_more)) = self.file_checks.pop() else {
            return false;
        };
        self.isolate_missing_files(cx, key);
        has_more
    }

    /// Checks that a log has all its segments, and no known or suspected corruption (blocking).
    pub fn check_log_intact(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
    ) -> Result<(), ErrorCode> {
        let (segments, is_suspect, has_remote_part) = {
            let log = &hosted
                .lock_unless_stalled()
                .ok_or(ErrorCode::OffsetNotAvailable)?
                .log;
            if let Err(error) = log.protect_active_segment() {
                cx.effects.note_disk_failure(hosted, &error);
                return Err(ErrorCode::OffsetNotAvailable);
            }
            let has_remote_part = log.log_start_offset() < log.local_start_offset();
            (log.segment_check(..), log.is_suspect(), has_remote_part)
        };
        if segments.finds_loss().unwrap_or(true) {
            cx.effects.check_files(hosted);
            return Err(ErrorCode::OffsetNotAvailable);
        }
        if is_suspect {
            cx.effects.corrupt_replicas.push(Arc::clone(hosted));
            return Err(ErrorCode::CorruptMessage);
        }
        if hosted.needs_repair()
            || self.scrubber.was_suspected(hosted, cx.now.instant)
            || self.lacks_remote_records(hosted)
        {
            return Err(ErrorCode::CorruptMessage);
        }
        if has_remote_part && self.awaits_inventory(cx, hosted) {
            return Err(ErrorCode::OffsetNotAvailable);
        }
        Ok(())
    }

    /// Replaces the missing files of a replica, and starts the repair of their records.
    fn isolate_missing_files(&self, cx: &mut Context<'_>, (topic, index): PartitionKey) {
        let Some(hosted) = self.partitions.get(topic, index) else {
            return;
        };
        let isolated = hosted.change_unless_stalled(cx.now, &mut cx.effects, |state| {
            let isolated = state.log.isolate_missing_files(cx.now);
            (isolated, ReplicaEffects::default())
        });
        // On a full disk, a due flush may have failed again. Retrying at once would never end.
        cx.effects
            .missing_files
            .retain(|key| *key != (topic, index));
        match isolated {
            // The next access to the file causes another attempt.
            None => return,
            Some(Ok(lost)) => {
                for offsets in lost {
                    tracing::error!(
                        name: "segment files are missing", partition = %hosted.name,
                        from = %offsets.start, up_to = %offsets.end,
                        "the files of these offsets have disappeared: copying them from another \
                         replica, if one has them. If you put them back, restart this broker"
                    );
                }
            }
            Some(Err(error)) => {
                // An operator may still be removing files.
                if !error.is_missing_file() && cx.effects.note_disk_failure(&hosted, &error) {
                    return;
                }
                tracing::warn!(partition = %hosted.name, %error,
                    "cannot replace the missing files of a partition yet");
            }
        }
        if hosted.needs_repair() {
            cx.effects.repairs.push(Arc::clone(&hosted));
        }
    }
}

#[cfg(test)]
mod tests {
    use types::{PartitionIndex, TopicId};

    use super::*;

    #[test]
    fn log_that_fails_repeatedly_does_not_delay_the_others() {
        let [first, second] = [0, 1].map(|it| (TopicId::ZERO, PartitionIndex(it)));
        let queue = FileCheckQueue::default();
        assert!(queue.extend(vec![first, second]));
        assert_eq!(queue.pop(), Some((first, true)));
        assert!(!queue.extend(vec![first, second]));
        assert_eq!(queue.pop(), Some((second, true)));
        assert_eq!(queue.pop(), Some((first, false)));
    }
}
