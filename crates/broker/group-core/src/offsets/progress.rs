//! Reports how fast the committed offsets advance, for consumer lag.

use lag_core::{CommitProgress, PartitionProgress};
use types::{Offset, Timestamp};

use super::OffsetEntry;
use crate::{CommittedOffset, GroupId, Groups};

impl OffsetEntry {
    /// Sets or deletes the offset that readers see.
    pub(super) fn set_committed(&mut self, committed: Option<CommittedOffset>) {
        // Clients commit a negative offset to clear their position.
        let position = committed.as_ref().filter(|it| it.offset >= Offset::ZERO);
        match (position, &mut self.progress) {
            (Some(new), Some(progress)) => progress.record(new.commit_timestamp, new.offset),
            (Some(new), None) => {
                self.progress = Some(CommitProgress::new(new.commit_timestamp, new.offset));
            }
            (None, _) => self.progress = None,
        }
        self.committed = committed;
    }
}

impl Groups {
    pub fn groups_with_offsets(&self) -> impl Iterator<Item = &GroupId> {
        self.offsets.groups().map(|(group, _)| group)
    }

    /// Returns the progress of a group's committed offsets, sorted by topic and partition.
    pub fn progress(
        &self,
        group: &GroupId,
        now: Timestamp,
    ) -> impl Iterator<Item = PartitionProgress> {
        let topics = self.offsets.group_offsets(group).into_iter().flatten();
        topics.flat_map(move |(topic, entries)| {
            entries.iter().filter_map(move |(partition, entry)| {
                Some(entry.progress?.report(topic.clone(), *partition, now))
            })
        })
    }
}
