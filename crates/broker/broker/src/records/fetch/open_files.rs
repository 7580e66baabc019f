//! Limits the open files per Fetch response. A response keeps its segment files open until it is
//! sent, so one with many partitions could exhaust the file descriptors.

use codec::{Piece, Records};
use replicas::Replicas;
use replicas::runtime::shared::Shared;

/// The file budget of a response is `highwater.open.files.max` divided by this value, minus the
/// number of evicted files that other responses still hold open.
const OPEN_FILES_DIVISOR: u32 = 8;
/// Maximum bytes copied into memory once the file budget is used up. Remaining records are left for
/// the next fetch.
const COPIED_BYTES_MAX: u64 = 1 << 20;

/// The open files and copied bytes that a response may still use.
pub(crate) struct FileBudget {
    files_left: u32,
    copy_bytes_left: u64,
}

impl FileBudget {
    pub(crate) fn new(shared: &Shared, replicas: &Replicas) -> Self {
        let share = (shared.config.log.open_files_max / OPEN_FILES_DIVISOR).max(1);
        let evicted = u32::try_from(replicas.evicted_files_in_use()).unwrap_or(u32::MAX);
        Self {
            files_left: share.saturating_sub(evicted),
            copy_bytes_left: COPIED_BYTES_MAX,
        }
    }

    /// Returns the maximum number of bytes to read from the next partition.
    pub(crate) fn bytes_max(&self) -> u64 {
        match self.files_left {
            0 => self.copy_bytes_left,
            _ => u64::MAX,
        }
    }

    /// Charges one partition's records against the file budget. If the budget is used up, copies
    /// the records into memory instead.
    pub(crate) fn charge(&mut self, records: &mut Records) {
        if self.files_left > 0 {
            let files = u32::try_from(records.pieces.len()).unwrap_or(u32::MAX);
            self.files_left = self.files_left.saturating_sub(files);
            return;
        }
        self.copy_bytes_left = self.copy_bytes_left.saturating_sub(records.len());
        for piece in &mut records.pieces {
            let Piece::File(range) = piece else { continue };
            match range.read() {
                Ok(bytes) => *piece = Piece::Bytes(bytes),
                // Keep the file range. The error recurs when the response is sent.
                Err(_) => self.copy_bytes_left = 0,
            }
        }
    }
}
