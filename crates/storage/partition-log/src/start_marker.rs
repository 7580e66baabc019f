//! The `OFFSET.start` marker, which shows that the records below an offset were deleted on purpose.
//!
//! The checkpoint alone cannot show that. It lags, so that after a crash it does not distinguish
//! deleted segments from missing or remote ones. It also has no topic IDs, and may describe another
//! log.
//!
//! The marker is an empty file. It is renamed before the segments in the same directory are, and is
//! not flushed: losing it has the same effect as a lagging checkpoint.

use environment::Entry;
use types::Offset;

use crate::directory::Restart;
use crate::error::LogError;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;

const SUFFIX: &str = ".start";

fn marker_name(offset: Offset) -> String {
    format!("{:020}{SUFFIX}", offset.0)
}

pub(crate) fn parse_start_marker(entry: &Entry) -> Option<Offset> {
    entry.name.strip_suffix(SUFFIX)?.parse().ok().map(Offset)
}

impl PartitionLog {
    /// Loads the highest marker, and removes any others that a restored backup has added.
    pub(crate) fn load_start_marker(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        for offset in entries.iter().filter_map(parse_start_marker) {
            self.remove_start_marker()?;
            self.marked_start = offset;
        }
        Ok(())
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
        if self.move_empty_marker(&marker_name(self.marked_start), &marker_name(offset))? {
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
        let checkpointed = environment
            .log_offsets(self.partition())
            .log_start
            .unwrap_or_default();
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
            self.files.remove(&marker_name(self.marked_start))?;
            self.marked_start = Offset::ZERO;
        }
        Ok(())
    }
}
