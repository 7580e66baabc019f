//! Which segments a log deleted, and why: for an operator who looks for missing records.

use std::fmt;
use std::mem::discriminant;
use std::ops::Range;
use std::time::Duration;

use types::Offset;

use crate::log::PartitionLog;

/// Why segments were deleted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeletionCause {
    /// Their newest record is older than `retention.ms`.
    RetentionTime {
        /// `retention.ms`.
        limit: Duration,
        /// How old the newest record of the last of them is.
        age: Duration,
    },
    /// The log is larger than `retention.bytes`, which is given.
    RetentionSize(u64),
    /// They are below the log start offset, which `DeleteRecords` or the leader of a follower raised to this.
    LogStart(Offset),
}

impl fmt::Display for DeletionCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::RetentionTime { limit, age } => write!(
                f,
                "by its timestamp the newest record is {} s old, which exceeds retention.ms={}",
                age.as_secs(),
                limit.as_millis()
            ),
            Self::RetentionSize(limit) => write!(f, "the log exceeds retention.bytes={limit}"),
            Self::LogStart(offset) => write!(f, "the log start offset was raised to {offset}"),
        }
    }
}

/// Segments that were deleted for one reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deletion {
    /// Why.
    pub cause: DeletionCause,
    /// How many.
    pub segments: usize,
    /// Their bytes.
    pub bytes: u64,
    /// The offsets that were in them.
    pub offsets: Range<Offset>,
}

impl PartitionLog {
    /// What was deleted since the last call.
    pub fn take_deletions(&mut self) -> Vec<Deletion> {
        std::mem::take(&mut self.deletions)
    }

    pub(crate) fn note_deletion(
        &mut self,
        cause: DeletionCause,
        bytes: u64,
        offsets: Range<Offset>,
    ) {
        if let Some(last) = self.deletions.last_mut()
            && discriminant(&last.cause) == discriminant(&cause)
        {
            last.cause = cause;
            last.segments += 1;
            last.bytes += bytes;
            last.offsets.end = offsets.end;
            return;
        }
        self.deletions.push(Deletion {
            cause,
            segments: 1,
            bytes,
            offsets,
        });
    }
}
