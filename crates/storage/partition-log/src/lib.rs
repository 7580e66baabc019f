//! The on-disk log of one partition: segments, indexes, recovery, retention and compaction.
//!
//! A [`LogDirectory`] owns one entry of `log.dirs` and opens a [`PartitionLog`] for each partition
//! in it. All I/O goes through the `Disk` trait, so the same code runs in the simulator. The files
//! have exactly Kafka's formats. Highwater's additional files (such as `.window`, `damaged-ranges`
//! and `.highwater-running`) hold no records, and Kafka ignores them.
//!
//! Leadership and the high watermark are decided elsewhere. Slow work runs outside the partition
//! lock: for a flush, scrub or cleaning, the log returns a job, and the caller reports the result
//! back.
//!
//! Invariants:
//! - `log_start_offset <= log_end_offset`, and each batch starts after the previous batch's last
//!   offset.
//! - The log of a tiered topic may start below its first local record. The offsets in between are
//!   in remote storage, and only their leader epochs are kept here.
//! - Everything below the recovery point is flushed. Recovery never truncates below it: corruption
//!   there is reported as an offset range, and the rest of the log stays readable.
//! - Records are written first. Indexes, leader epochs, producer state and checkpoints are derived
//!   from the log, and losing them never removes a record.

mod active_marker;
mod append;
mod batch_crc;
mod close;
mod cluster_clock;
mod compaction;
mod config;
mod copy_identity;
mod corruption;
mod creation;
mod deletion;
mod directory;
mod environment;
mod epoch_repair;
mod error;
mod expectation;
mod extent;
mod file_cache;
mod file_checks;
mod files;
mod fingerprint;
mod first_batch;
mod flush;
mod former_branch;
mod freezing;
mod holes;
mod imported_gaps;
mod incomplete;
mod index;
mod invariants;
mod last_batch;
mod leader_comparison;
mod listing;
mod log;
mod lost_markers;
mod lost_segments;
mod missing_files;
mod moving;
mod names;
mod open;
mod owner_marker;
mod placeholders;
mod previous_log;
mod previous_segments;
mod read;
mod readable_batches;
mod recovery;
mod removal;
mod repair;
mod replay;
mod reservation;
mod retention;
mod returned_files;
mod scan;
mod scrub;
mod segment;
mod segment_gaps;
mod segment_list;
mod skipped_gaps;
mod start_marker;
mod state;
mod superseded;
mod tail_copy;
mod text_files;
mod tiering;
mod time_lookup;
mod transaction_index;
mod truncation;
mod undeletion;
mod unread;

pub use append::{AppendInfo, LeaderBatch};
pub use cluster_clock::ClusterClock;
pub use compaction::{CleanableRange, Cleaning, CleaningOptions, CleaningProgress, CleaningStats};
pub use config::LogConfig;
pub use deletion::{Deletion, DeletionCause};
pub use directory::strays::{
    Disposal, PendingRemoval, Stray, StrayReason, StrayTail, TailCause, read_segments,
};
pub use directory::{
    CheckpointJob, ClusterIdentity, DirectoryExport, DirectoryHandle, EndPosition, LastRun,
    ListedDirectory, LogDirectory, OfflineDirectory, OpenedDirectories, Restart, RunId,
};
pub use error::{FrozenLog, LogError};
pub use expectation::{EndPolicy, ExpectedLog};
pub use extent::RangeStats;
pub use file_cache::FileCache;
pub use file_checks::SegmentCheck;
pub use imported_gaps::ImportedGap;
pub use leader_comparison::SizeDifference;
pub use log::{
    Flush, FlushScope, PartitionLog, ReadOutcome, ReadRequest, RetentionOutcome, TimestampAndOffset,
};
pub use lost_markers::{TransactionOutcomes, is_replacement_marker};
pub use moving::{
    LogMove, MOVE_HEADROOM_PERCENT, MoveError, MoveProgress, SwitchOutcome, space_for_moves,
};
pub use names::DirectoryKind;
pub use owner_marker::ForeignOwner;
pub use placeholders::{SegmentRewrite, skipped_offsets};
pub use recovery::Recovery;
pub use removal::{RemovalJob, SegmentRemoval};
pub use repair::Repair;
pub use scrub::{ScrubJob, ScrubOutcome, ScrubPosition};
pub use tail_copy::{SetAsideOptions, SetAsideProgress, TailCopy};
pub use tiering::{
    ExportedIndexes, RemoteSegments, RemoteState, Retention, SealedSegment, SegmentExport,
    UncopiedSegments, segments_at,
};
pub use unread::{RetentionHeadroom, UnreadBatch};
