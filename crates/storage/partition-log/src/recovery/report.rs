//! What the opening of a log has found and changed.

use std::ops::Range;
use std::path::PathBuf;

use types::Offset;

use crate::directory::strays::Stray;
use crate::owner_marker::ForeignOwner;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recovery {
    /// Another partition or topic whose files were in the log's directory, and are now a stray.
    pub foreign_owner: Option<ForeignOwner>,
    /// The stray with the segments that had other records than this log wrote there.
    pub foreign_segments: Option<PathBuf>,
    /// Whether the directory had another topic ID, and is now a stray.
    pub had_other_topic: bool,
    /// The stray from which the log was reinstated.
    pub reinstated: Option<Stray>,
    /// Whether recovery scanned the log. False if the log was closed cleanly.
    pub scanned: bool,
    /// Size of the torn or incomplete unflushed tail that was truncated.
    pub truncated_bytes: u64,
    /// The `-stray` directories with the valid records that were removed.
    pub set_aside: Vec<PathBuf>,
    /// The offset at which the log was truncated, if it was.
    pub truncated_at: Option<Offset>,
    /// After a machine crash, the offset below which the log is known to be intact. Above it,
    /// records that were truncated before the crash may have reappeared. `None` if the restart did
    /// not lose any writes.
    pub flushed_end: Option<Offset>,
    /// Offsets that were lost because segment files were shortened, or have disappeared from the
    /// start or end of the log.
    pub missing_offsets: Option<Range<Offset>>,
    /// Offsets below the log start offset whose files seem to have been restored.
    pub deleted_offsets: Option<Range<Offset>>,
    /// A checkpointed start offset that the log's own files do not confirm.
    pub ignored_start: Option<Offset>,
    /// Whether an earlier run had already recorded that files are lost.
    pub had_lost_files: bool,
    /// The first offset of each gap that a crash of Kafka may have caused.
    pub(crate) crash_gaps: Vec<Offset>,
}
