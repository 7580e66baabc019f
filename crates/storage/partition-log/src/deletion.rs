//! Records which segments were deleted and why, so that operators can explain missing records.

use std::fmt;
use std::mem::discriminant;
use std::ops::Range;
use std::time::Duration;

use types::Offset;

use crate::log::PartitionLog;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeletionCause {
    /// The segments' newest record was older than `retention.ms`.
    RetentionTime {
        /// `retention.ms`.
        limit: Duration,
        /// Age of the newest record in the last deleted segment.
        age: Duration,
    },
    /// The log exceeded the given `retention.bytes`.
    RetentionSize(u64),
    /// `DeleteRecords` or the leader raised the log start offset to the given value.
    LogStart(Offset),
    /// The segments are in remote storage, and exceeded the local retention.
    LocalRetention,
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
            Self::LocalRetention => {
                f.write_str("they are in remote storage and exceed the local retention")
            }
            Self::LogStart(offset) => write!(f, "the log start offset was raised to {offset}"),
        }
    }
}

/// Consecutive segments that were deleted for the same reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deletion {
    pub cause: DeletionCause,
    pub segments: usize,
    /// Total size of the deleted segments.
    pub bytes: u64,
    pub offsets: Range<Offset>,
}

impl PartitionLog {
    /// Returns the deletions since the last call.
    pub fn take_deletions(&mut self) -> Vec<Deletion> {
        std::mem::take(&mut self.deletions)
    }

    pub(crate) fn record_deletion(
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
