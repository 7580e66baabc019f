//! Marker files that distinguish a log with missing records from a complete one.

use environment::{Entry, OpenMode};
use types::{LeaderEpoch, Now, Offset};

use crate::compaction::former_policy::CompactionHistory;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{
    EMPTYING_MARKER, FORMER_COMPACTION_MARKER, INCOMPLETE_MARKER, LOST_FILES_MARKER,
    OLDER_SEGMENT_MARKER, REMOTE_RECORDS_MARKER, START_ADVANCED_MARKER,
};

/// The content of the `lost-files` marker for [`LostFiles::OtherTopic`].
const OTHER_TOPIC: &[u8] = b"0\nother-topic\n";

/// The state of a log's `lost-files` marker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LostFiles {
    None,
    /// Another replica may still have their records.
    Lost,
    /// Another topic with the same name has used the directory since.
    OtherTopic,
    /// The marker only applies to the next start.
    Ignored,
}

impl PartitionLog {
    /// Sets the log's flags from the marker files in `entries`.
    pub(crate) fn load_markers(&mut self, entries: &[Entry]) {
        let exists = |name: &str| entries.iter().any(|entry| entry.name == name);
        self.is_incomplete = exists(INCOMPLETE_MARKER);
        let read = |name| self.files.disk().read(&self.files.path(name));
        self.lost_files = match exists(LOST_FILES_MARKER).then(|| read(LOST_FILES_MARKER)) {
            None => LostFiles::None,
            Some(Ok(content)) if content == OTHER_TOPIC => LostFiles::OtherTopic,
            Some(_) => LostFiles::Lost,
        };
        self.has_older_segment = exists(OLDER_SEGMENT_MARKER);
        self.was_start_advanced = exists(START_ADVANCED_MARKER);
        self.load_purge_marker(entries);
        self.has_remote_marker = exists(REMOTE_RECORDS_MARKER);
        if exists(FORMER_COMPACTION_MARKER) {
            self.compaction_history = CompactionHistory::Marked;
        }
        self.load_previous_segments(entries.iter().map(|it| (&it.name, &it.len)));
    }

    /// Empties the log so that it can be copied from the leader again. The log is first durably
    /// marked as incomplete, until [`PartitionLog::finish_copy`]. The old records remain available
    /// to [`PartitionLog::read_previous`]. Those from `set_aside_from` on are set aside already.
    pub fn begin_copy(
        &mut self,
        epoch: LeaderEpoch,
        set_aside_from: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        self.ensure_directory()?;
        self.write_marker(EMPTYING_MARKER)?;
        let marker = format!("0\n{epoch}\n{set_aside_from}\n");
        (self.files).write_atomically(INCOMPLETE_MARKER, marker.as_bytes())?;
        self.is_incomplete = true;
        self.finish_emptying(now)
    }

    /// Empties the log for its copy. An open repeats this after a crash, because the remaining old
    /// records would otherwise count as copied from the leader.
    pub(crate) fn finish_emptying(&mut self, now: Now) -> Result<(), LogError> {
        if self.is_incomplete {
            let keep_below = self.begin_keeping_segments()?;
            self.reset_log(Offset::ZERO, keep_below, now)?;
            self.files.sync_directory()?;
            self.load_previous_segments(&self.files.sizes_on_disk()?);
        }
        self.files.remove(EMPTYING_MARKER)?;
        self.files.sync_directory()
    }

    /// Reads the arguments with which an unfinished copy began. Releases before 0.4.0 omit them.
    #[must_use]
    pub fn read_copy_marker(&self) -> (Option<LeaderEpoch>, Option<Offset>) {
        let content = (self.is_incomplete).then(|| self.read_list(INCOMPLETE_MARKER).ok());
        let content = content.flatten().unwrap_or_default();
        let mut lines = str::from_utf8(&content).unwrap_or_default().lines().skip(1);
        let epoch = lines.next().and_then(|it| it.parse().ok().map(LeaderEpoch));
        (
            epoch,
            lines.next().and_then(|it| it.parse().ok().map(Offset)),
        )
    }

    /// Records that the log has all committed records again.
    pub fn finish_copy(&mut self) -> Result<(), LogError> {
        self.clear_older_segment()?;
        self.discard_previous_log()?;
        self.files.remove(INCOMPLETE_MARKER)?;
        self.is_incomplete = false;
        Ok(())
    }

    /// Returns whether the log was emptied and has not caught up yet.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }

    /// Returns whether segment files were lost. Another replica may still have their records.
    #[must_use]
    pub fn has_lost_files(&self) -> bool {
        matches!(self.lost_files, LostFiles::Lost | LostFiles::OtherTopic)
    }

    /// Returns whether the files were lost because another topic had this one's name.
    #[must_use]
    pub fn was_displaced(&self) -> bool {
        self.lost_files == LostFiles::OtherTopic
    }

    /// Durably records that an empty log has lost its files to another topic.
    pub(crate) fn record_displacement(&mut self) -> Result<(), LogError> {
        if self.has_lost_files() && self.size_bytes() == 0 {
            self.lost_files = LostFiles::OtherTopic;
            if self.exists {
                allow_shortage(self.files.write_atomically(LOST_FILES_MARKER, OTHER_TOPIC))?;
            }
        }
        Ok(())
    }

    /// Like [`Self::record_lost_files`], but durable only with the next flush.
    pub fn note_lost_files(&mut self) -> Result<(), LogError> {
        (self.lost_files, self.is_rebuilt) = (LostFiles::Lost, false);
        self.flush_state.directory_changed = true;
        self.create_empty_marker(LOST_FILES_MARKER).map(drop)
    }

    /// Durably records that segment files were lost, because the next startup could no longer
    /// detect the loss.
    pub fn record_lost_files(&mut self) -> Result<(), LogError> {
        (self.lost_files, self.is_rebuilt) = (LostFiles::Lost, false);
        let written = match self.exists {
            true => self.write_marker(LOST_FILES_MARKER),
            false => self.ensure_directory(),
        };
        match written {
            // Operators often delete files because the disk is full. The log must still open.
            Err(LogError::DiskFull { .. }) => Ok(()),
            written => written,
        }
    }

    /// Records that the lost records were restored, or that no other replica can supply them.
    pub fn clear_lost_files(&mut self) -> Result<(), LogError> {
        if !self.has_lost_files() {
            return Ok(());
        }
        self.ignore_lost_files();
        self.clear_ignored_lost_files()
    }

    /// Returns whether a compacted segment was replaced by an older one, which may revive deleted
    /// keys. [`Self::finish_copy`] resets this flag.
    #[must_use]
    pub fn has_older_segment(&self) -> bool {
        self.has_older_segment
    }

    pub(crate) fn record_older_segment(&mut self) -> Result<(), LogError> {
        self.has_older_segment = true;
        allow_shortage(self.write_marker(OLDER_SEGMENT_MARKER)).map(drop)
    }

    /// Records that the older segment is replaced, or that no other replica can replace it.
    pub fn clear_older_segment(&mut self) -> Result<(), LogError> {
        if std::mem::take(&mut self.has_older_segment) {
            self.files.remove(OLDER_SEGMENT_MARKER)?;
        }
        Ok(())
    }

    /// Like [`Self::clear_lost_files`], but only until the next start.
    pub fn ignore_lost_files(&mut self) {
        self.lost_files = LostFiles::Ignored;
        self.forget_removal();
    }

    /// Makes [`Self::ignore_lost_files`] permanent.
    pub fn clear_ignored_lost_files(&mut self) -> Result<(), LogError> {
        if self.lost_files == LostFiles::Ignored {
            self.lost_files = LostFiles::None;
            self.files.remove(LOST_FILES_MARKER)?;
        }
        Ok(())
    }

    /// Returns whether retention, `DeleteRecords` or the leader has ever advanced the start offset
    /// of this compacted log. If so, a start offset above zero does not indicate data loss.
    #[must_use]
    pub fn was_start_advanced(&self) -> bool {
        self.was_start_advanced
    }

    /// Returns whether only data loss can have moved the log start offset, unless the topic had the
    /// `delete` policy earlier.
    #[must_use]
    pub fn must_start_with_first_record(&self) -> bool {
        self.config.only_compacted && !self.was_start_advanced
    }

    /// Records that the log start offset was advanced deliberately. Logs that were never compacted
    /// need no marker. Disk-full errors are ignored, because they must not block a deletion that
    /// frees space.
    pub(crate) fn record_start_advanced(&mut self) -> Result<(), LogError> {
        if self.exists && !self.was_start_advanced && self.may_have_gaps() {
            self.was_start_advanced = allow_shortage(self.create_start_marker())?.is_some();
        }
        Ok(())
    }

    /// Creates the marker file without flushing it, because retention must not wait for the disk.
    /// Only the file's existence matters, and its directory is flushed before the new start offset
    /// is checkpointed.
    fn create_start_marker(&self) -> Result<(), LogError> {
        let path = self.files.path(START_ADVANCED_MARKER);
        let opened = self.files.disk().open(&path, OpenMode::Truncate);
        let file = opened.context(|| format!("creating {}", path.display()))?;
        let environment = &self.files.environment;
        environment.flush_before_log_starts(self.files.directory());
        let written = file.write_all_at(&[b"0\n"], 0);
        written.context(|| format!("writing {}", path.display()))
    }

    /// Renames an empty file, or creates it. Returns `false` after a shortage of resources.
    pub(crate) fn move_empty_marker(&self, old: &str, new: &str) -> Result<bool, LogError> {
        let (disk, old) = (self.files.disk(), self.files.path(old));
        if !disk.exists(&old) {
            return self.create_empty_marker(new);
        }
        let renamed = disk.rename(&old, &self.files.path(new));
        Ok(allow_shortage(renamed.context(|| format!("renaming {}", old.display())))?.is_some())
    }

    /// Creates an empty file without flushing it. Returns `false` after a shortage of resources.
    pub(crate) fn create_empty_marker(&self, name: &str) -> Result<bool, LogError> {
        let path = self.files.path(name);
        let created = self.files.disk().open(&path, OpenMode::Create);
        Ok(allow_shortage(created.context(|| format!("creating {}", path.display())))?.is_some())
    }

    pub(crate) fn write_marker(&self, name: &str) -> Result<(), LogError> {
        self.files.write_atomically(name, b"0\n")
    }
}
