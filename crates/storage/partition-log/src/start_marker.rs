//! The `OFFSET.TOPIC_ID.INDEX.start` marker, which shows that the records below an offset were
//! deleted on purpose. It names its partition, because a pattern for segments also copies it.
//!
//! The checkpoint alone cannot show that. It lags, so that after a crash it does not distinguish
//! deleted segments from missing or remote ones. It also has no topic IDs, and may describe another
//! log.
//!
//! The marker is an empty file. It is renamed before the segments in the same directory are, and is
//! not flushed: losing it has the same effect as a lagging checkpoint.

use environment::Entry;
use types::{Offset, PartitionIndex, TopicId};

use crate::directory::Restart;
use crate::error::LogError;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::owner_marker;

pub(crate) const SUFFIX: &str = ".start";

/// Returns the offset and the partition that a marker names.
fn parse_marker_name(entry: &Entry) -> Option<(Offset, (TopicId, PartitionIndex))> {
    let mut fields = entry.name.strip_suffix(SUFFIX)?.split('.');
    let offset = Offset(fields.next()?.parse().ok()?);
    let topic_id = fields.next()?.parse().ok()?;
    let index = PartitionIndex(fields.next()?.parse().ok()?);
    Some((offset, (topic_id, index)))
}

/// Returns the highest marker of `partition`, or of one that an owner marker names. A topic may
/// have adopted the log of another.
pub(crate) fn find_start_marker(
    entries: &[Entry],
    partition: (TopicId, PartitionIndex),
) -> Option<(Offset, &Entry)> {
    let owners = entries.iter().filter_map(owner_marker::parse_marker_name);
    let markers = entries.iter().filter_map(|entry| {
        let (offset, named) = parse_marker_name(entry)?;
        (named == partition || owners.clone().any(|it| it == named)).then_some((offset, entry))
    });
    markers.max_by_key(|(offset, _)| *offset)
}

impl PartitionLog {
    pub(crate) fn marked_partition(&self) -> (TopicId, PartitionIndex) {
        let topic_id = self.topic_id.unwrap_or(TopicId::ZERO);
        (topic_id, self.partition().partition)
    }

    fn start_marker_name(&self, offset: Offset) -> String {
        let (topic_id, index) = self.marked_partition();
        format!("{:020}.{topic_id}.{index}{SUFFIX}", offset.0)
    }

    /// Loads the log's marker, and removes any others that an operator has added.
    pub(crate) fn load_start_marker(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        let mut kept = Vec::new();
        if let Some((offset, entry)) = find_start_marker(entries, self.marked_partition()) {
            let name = self.start_marker_name(offset);
            if entry.name != name {
                self.move_empty_marker(&entry.name, &name)?;
            }
            (self.marked_start, kept) = (offset, vec![entry.name.clone(), name]);
        }
        let mut others = entries
            .iter()
            .filter(|it| it.name.ends_with(SUFFIX) && !kept.contains(&it.name));
        others.try_for_each(|it| self.files.remove(&it.name))
    }

    /// Records that the records below `offset` are deleted. A lack of space or file descriptors is
    /// not an error, because it must not block the deletion.
    pub(crate) fn move_start_marker(&mut self, offset: Offset) -> Result<(), LogError> {
        if offset == self.marked_start || self.files.is_metadata_log() {
            return Ok(());
        }
        if offset == Offset::ZERO {
            return self.remove_start_marker();
        }
        let [old, new] = [self.marked_start, offset].map(|it| self.start_marker_name(it));
        if self.move_empty_marker(&old, &new)? {
            self.marked_start = offset;
            self.flush_state.directory_changed = true;
        }
        Ok(())
    }

    pub(crate) fn raise_start_marker(&mut self, offset: Offset) -> Result<(), LogError> {
        self.move_start_marker(offset.max(self.marked_start))
    }

    /// Returns the offset at which a log that is being opened starts at the earliest, and the
    /// checkpointed one if that is ignored.
    pub(crate) fn choose_start(
        &mut self,
        listing: &DirectoryListing,
        restart: Restart,
        is_former_branch: bool,
    ) -> Result<(Offset, Option<Offset>), LogError> {
        let environment = &self.files.environment;
        let offsets = environment.log_offsets(self.partition());
        let mut checkpointed = offsets.log_start.unwrap_or_default();
        if restart.is_warm()
            && !is_former_branch
            && !self.is_other_copy(&listing.entries)
            && !self.config.flushes_before_deletion
        {
            // The next checkpoint would have had the marker's offset.
            checkpointed = checkpointed.max(self.marked_start);
        }
        let confirmed = self.confirmed_start(checkpointed, restart)?;
        let may_lack_marker = listing.is_imported() || environment.is_imported;
        self.has_unconfirmed_start =
            confirmed < checkpointed && may_lack_marker && !is_former_branch;
        Ok(match self.has_unconfirmed_start {
            true => (checkpointed, None),
            false => (
                confirmed,
                (confirmed < checkpointed).then_some(checkpointed),
            ),
        })
    }

    /// Returns whether the log was opened with a start offset that its own files did not confirm.
    #[must_use]
    pub fn has_unconfirmed_start(&self) -> bool {
        self.has_unconfirmed_start
    }

    /// Returns the part of a checkpointed start offset that the log's own directory confirms.
    fn confirmed_start(&self, checkpointed: Offset, restart: Restart) -> Result<Offset, LogError> {
        let mut own = self.marked_start;
        if !self.may_start_remotely() {
            own = own.max(self.segment_base(0));
        }
        // Kafka and earlier releases do not move the marker, but trim the leader epochs. After a
        // restore, those may come from the same backup as the offset.
        if checkpointed > own
            && !restart.has_replaced_files()
            && let Some(first) = self.read_epoch_checkpoint()?.and_then(|it| it.earliest())
        {
            own = own.max(first.start_offset);
        }
        Ok(checkpointed.min(own))
    }

    fn remove_start_marker(&mut self) -> Result<(), LogError> {
        if self.marked_start > Offset::ZERO {
            self.files
                .remove(&self.start_marker_name(self.marked_start))?;
            self.marked_start = Offset::ZERO;
        }
        Ok(())
    }
}
