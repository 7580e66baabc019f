//! The minimum log end offsets implied by the checkpoints at startup, used to detect lost files.

use std::collections::BTreeMap;

use fail_stop::{Mutex, MutexGuard};
use types::{Offset, TopicPartition};

use super::Restart;

/// The minimum end offset of each log when it is first opened. No other lock is taken while this
/// one is held.
#[derive(Debug)]
pub(super) struct ExpectedEndOffsets(Mutex<BTreeMap<TopicPartition, Offset>>);

impl ExpectedEndOffsets {
    /// Derives the expected log end offsets from the checkpoints. There are none after a machine
    /// crash, because records below the high watermark may not have been flushed. In that case the
    /// broker reports the unclean shutdown when it registers.
    pub(super) fn new(restart: Restart, checkpoints: [&[(TopicPartition, Offset)]; 2]) -> Self {
        let mut ends = checkpoints.concat();
        ends.retain(|(_, offset)| !restart.may_have_lost_writes() && *offset > Offset::ZERO);
        // Keep the highest offset of each partition.
        ends.sort_by(|a, b| a.0.cmp(&b.0).then(b.1.cmp(&a.1)));
        ends.dedup_by(|a, b| a.0 == b.0);
        Self(Mutex::new(ends.into_iter().collect()))
    }

    /// Removes and returns a log's expected end offset. It applies only once, because a later log
    /// of the same name belongs to another topic.
    pub(super) fn take(&self, partition: &TopicPartition) -> Offset {
        self.lock().remove(partition).unwrap_or(Offset::ZERO)
    }

    pub(super) fn retain(&self, is_kept: impl Fn(&TopicPartition) -> bool) {
        self.lock().retain(|partition, _| is_kept(partition));
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, Offset>> {
        self.0.lock()
    }
}
