//! Samples the start offsets of share groups, which take the place of committed offsets in the lag
//! metrics.

use std::collections::BTreeMap;

use group_core::GroupId;
use lag_core::CommitProgress;
use types::{Timestamp, TopicPartition};

use super::refresh::GroupProgress;
use crate::share::offsets::start_offsets::StartOffsets;

/// The samples of each share partition, from which its rate is derived.
#[derive(Default)]
pub(super) struct ShareProgress(BTreeMap<(GroupId, TopicPartition), CommitProgress>);

impl ShareProgress {
    /// Adds new samples, and forgets the partitions that have none.
    pub(super) fn update(
        &mut self,
        groups: Vec<(GroupId, StartOffsets)>,
        now: Timestamp,
    ) -> Vec<GroupProgress> {
        let mut earlier = std::mem::take(&mut self.0);
        let groups = groups.into_iter().map(|(group, offsets)| {
            let partitions = offsets.into_iter().map(|(name, offset)| {
                let key = (group.clone(), name.clone());
                let mut progress = earlier
                    .remove(&key)
                    .unwrap_or(CommitProgress::new(now, offset));
                progress.record(now, offset);
                self.0.insert(key, progress);
                progress.report(name.topic, name.partition, now)
            });
            let partitions = partitions.collect();
            (group, partitions)
        });
        groups.collect()
    }
}
