//! Finds the end of a segment whose indexes cannot be trusted.

use types::{LeaderEpoch, Offset};

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::scan::HeaderScan;

/// The batches of a segment that precede its first invalid header.
pub(crate) struct ReadableBatches {
    /// The leader epoch of the last batch.
    pub(crate) epoch: Option<LeaderEpoch>,
    pub(crate) end: Offset,
    pub(crate) bytes: u64,
}

impl PartitionLog {
    /// Reads the batch headers of a segment (blocking).
    pub(crate) fn readable_batches(&self, index: usize) -> Result<ReadableBatches, LogError> {
        match self.segments.get(index) {
            Some(segment) => self.readable_batches_within(segment.base, segment.size, Offset::MAX),
            None => Ok(ReadableBatches {
                epoch: None,
                end: self.log_end,
                bytes: 0,
            }),
        }
    }

    /// Like [`Self::readable_batches`], but stops after `len` bytes, or at the offset `end_max`.
    pub(crate) fn readable_batches_within(
        &self,
        base: Offset,
        len: u64,
        end_max: Offset,
    ) -> Result<ReadableBatches, LogError> {
        // A cached handle may refer to a replaced file.
        self.files.release(base, FileKind::Log);
        let mut scan = HeaderScan::new(self.files.open(base, FileKind::Log)?, len);
        let (mut bytes, mut epoch, mut end) = (0, None, base);
        while bytes < len
            && let Ok(header) = scan.read_at(bytes, base, end)?
            && header.next_offset() <= end_max
        {
            bytes += header.size_in_bytes() as u64;
            (epoch, end) = (Some(header.leader_epoch), header.next_offset());
        }
        self.files.release(base, FileKind::Log);
        Ok(ReadableBatches { epoch, end, bytes })
    }
}
