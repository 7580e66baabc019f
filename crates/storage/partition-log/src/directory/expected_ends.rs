//! The minimum log end offsets implied by the checkpoints at startup, used to detect lost files.

use std::collections::{BTreeMap, BTreeSet};

use fail_stop::{Mutex, MutexGuard};
use types::{Offset, TopicId, TopicPartition};

use super::strays::STATE_FILE;
use super::{ListedDirectory, LogDirectory, Restart, is_listed};
use crate::environment::DirectoryState;
use crate::names::DirectoryKind;

/// The minimum end offset of each log when it is first opened. No other lock is taken while this
/// one is held.
#[derive(Debug)]
pub(super) struct ExpectedEndOffsets(Mutex<BTreeMap<TopicPartition, Offset>>);

impl ExpectedEndOffsets {
    /// Derives the expected log end offsets from the checkpoints. After a machine crash, records
    /// below the high watermark may not have been flushed. Replaced files need not match at all.
    pub(super) fn new(
        restart: Restart,
        listed: &[ListedDirectory],
        recovery_points: &[(TopicPartition, Offset)],
        high_watermarks: &[(TopicPartition, Offset)],
    ) -> Self {
        let mut ends = match restart {
            Restart::Replaced { .. } | Restart::Copied => Vec::new(),
            Restart::Unclean => {
                // Writing a checkpoint has flushed at least the names of the partition directories.
                let missing = high_watermarks
                    .iter()
                    .filter(|it| !is_listed(listed, &it.0));
                recovery_points.iter().chain(missing).cloned().collect()
            }
            Restart::New | Restart::Clean { .. } | Restart::Warm { .. } => {
                [recovery_points, high_watermarks].concat()
            }
        };
        ends.retain(|(_, offset)| *offset > Offset::ZERO);
        // Keep the highest offset of each partition.
        ends.sort_by(|a, b| a.0.cmp(&b.0).then(b.1.cmp(&a.1)));
        ends.dedup_by(|a, b| a.0 == b.0);
        Self(Mutex::new(ends.into_iter().collect()))
    }

    pub(super) fn remove(&self, partition: &TopicPartition) {
        self.lock().remove(partition);
    }

    /// Drops the checkpoint entries of logs that were renamed for deletion just before a crash.
    pub(super) fn forget_deleted(&self, listed: &[ListedDirectory], environment: &DirectoryState) {
        let of_kind = |kind| listed.iter().filter(move |it| it.kind == kind);
        // A stray may be much older than the checkpoints, so it does not explain a missing log.
        let was_stray = |it: &ListedDirectory| {
            let state = environment.path.join(&it.name).join(STATE_FILE);
            environment.file_cache.disk().exists(&state)
        };
        let renamed = of_kind(DirectoryKind::Delete).filter(|it| !was_stray(it));
        let renamed = BTreeSet::from_iter(renamed.map(|it| &it.partition));
        if renamed.is_empty() {
            return;
        }
        let logs = BTreeSet::from_iter(of_kind(DirectoryKind::Log).map(|it| &it.partition));
        for partition in renamed.difference(&logs) {
            self.remove(partition);
            environment.recent_logs.remove(partition);
            environment.forget_log(partition);
        }
    }

    pub(super) fn retain(&self, is_kept: impl Fn(&TopicPartition) -> bool) {
        self.lock().retain(|partition, _| is_kept(partition));
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, Offset>> {
        self.0.lock()
    }
}

impl LogDirectory {
    /// Returns the end that this directory has recorded for a log that is about to be opened.
    #[must_use]
    pub fn expected_end(&self, partition: &TopicPartition, topic_id: Option<TopicId>) -> Offset {
        let recent = self.environment.recent_logs.get(partition);
        let is_recent = recent.is_some_and(|it| Some(it) == topic_id);
        let recorded = self.expected_ends.lock().get(partition).copied();
        (recorded.unwrap_or_default()).max(Offset(i64::from(is_recent)))
    }

    /// Discards the expected end of a log that has been opened or deleted. A later log of the same
    /// name belongs to another topic.
    pub fn forget_expected_end(&self, partition: &TopicPartition) {
        self.environment.recent_logs.remove(partition);
        self.expected_ends.remove(partition);
    }

    /// Discards the log end offsets that were read from the checkpoints at startup to detect lost
    /// records, except those of the logs that `may_be_opened`. The others belong to deleted topics.
    pub fn forget_expected_ends(&self, may_be_opened: impl Fn(&TopicPartition) -> bool) {
        self.expected_ends.retain(&may_be_opened);
        self.environment.recent_logs.forget_expected(may_be_opened);
    }
}
