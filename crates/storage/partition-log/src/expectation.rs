//! Decides whether a log that is being opened is the one that the broker last wrote.
//!
//! If its end differs from the recorded one, the log was damaged, restored or replaced. It may lack
//! committed records, so it is marked as having [lost files](PartitionLog::has_lost_files).

use std::ops::Range;

use environment::Entry;
use types::{BrokerId, LogBranches, Now, Offset, TopicId};

use crate::active_marker::ActiveMarker;
use crate::directory::Restart;
use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::recovery::Recovery;

/// What becomes of flushed offsets that are lost at the end of a log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum EndPolicy {
    /// They count as corrupt.
    #[default]
    Keep,
    /// They are removed if the files end before them.
    TruncateMissing,
    /// They are also removed if the files end with a torn batch, which is set aside. This applies
    /// after a declared restore.
    TruncateTorn,
}

/// What the broker knows of a log before it opens it.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExpectedLog<'a> {
    /// `None` accepts a log of any topic.
    pub topic_id: Option<TopicId>,
    /// An offset that the log must reach, in addition to those in its directory's checkpoints.
    pub end_min: Offset,
    /// The partition's branches, which show whether the checkpoints may describe another log.
    pub branches: Option<&'a LogBranches>,
    pub end_policy: EndPolicy,
    /// Whether the replica is not known to have all committed records.
    pub is_out_of_sync: bool,
    pub has_other_replicas: bool,
    /// The replicas with which an imported gap is compared.
    pub gap_sources: &'a [BrokerId],
    /// Whether the log will be made to match that of another replica.
    pub follows_leader: bool,
    /// The share of the volume for the records that recovery sets aside.
    pub stray_percent_max: u32,
}

impl From<Option<TopicId>> for ExpectedLog<'_> {
    fn from(topic_id: Option<TopicId>) -> Self {
        Self {
            topic_id,
            ..Self::default()
        }
    }
}

/// What a log's own directory shows of its end.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecordedEnd {
    /// The log end offset at a clean shutdown.
    pub(crate) closed_at: Option<Offset>,
    /// Whether the last segment in the segment list has disappeared.
    pub(crate) has_lost_segment: bool,
}

impl PartitionLog {
    /// Drops the checkpoints of a log that was restored by itself, from a backup that predates its
    /// first record. They would make it look like a gap in that backup.
    pub(crate) fn accept_unwritten_backup(
        &self,
        entries: &[Entry],
        orphans: &[(Offset, FileKind)],
        expected: &mut ExpectedLog<'_>,
    ) -> Result<(), LogError> {
        if expected.end_policy == EndPolicy::TruncateTorn
            && self.is_other_copy(entries)
            && !self.has_written_segment()
            && orphans.is_empty()
            && !ActiveMarker::is_among(entries)
        {
            self.files
                .environment
                .forget_checkpoints(self.partition())?;
            expected.end_min = Offset::ZERO;
        }
        Ok(())
    }

    pub(crate) fn has_written_segment(&self) -> bool {
        (self.segments.iter()).any(|it| it.size > 0 || it.base > Offset::ZERO)
    }

    /// Compares the log with what is known of it, and records any difference. Returns the offset
    /// at which the log must end.
    pub(crate) fn check_expectation(
        &mut self,
        expected: ExpectedLog<'_>,
        recorded: RecordedEnd,
        recovery: &mut Recovery,
        now: Now,
    ) -> Result<Offset, LogError> {
        let end = match expected.end_policy {
            EndPolicy::Keep => self.log_end,
            EndPolicy::TruncateMissing => self.missing_suffix_start(),
            EndPolicy::TruncateTorn => {
                self.set_torn_suffix_aside(expected.stray_percent_max, recovery, now)?
            }
        };
        let missing = end.max(self.log_start)..self.log_end.max(expected.end_min);
        if !missing.is_empty() {
            recovery.missing_offsets = Some(missing);
        }
        if expected.follows_leader || self.log_end > Offset::ZERO {
            self.forget_removal();
        }
        if recovery.missing_offsets.is_some()
            || self.was_removed()
            || recovery.foreign_owner.is_some()
            || recorded.has_lost_segment
            || recorded.closed_at.is_some_and(|it| it < end)
        {
            self.record_lost_files()?;
        }
        Ok(end)
    }

    /// Returns the deleted offsets that a backup seems to have put back.
    pub(crate) fn restored_offsets_below_start(&self, restart: Restart) -> Option<Range<Offset>> {
        let has_deleted_segment = self
            .segments
            .get(1)
            .is_some_and(|it| it.base <= self.log_start);
        let is_restored = self.has_lost_files() || has_deleted_segment && restart.is_clean();
        Some(self.segments.first()?.base..self.log_start).filter(|it| is_restored && !it.is_empty())
    }
}
