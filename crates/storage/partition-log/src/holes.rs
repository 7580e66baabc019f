//! Notices that a follower has appended to a shortened segment.
//!
//! Such a write restores the file's length, and leaves a hole of zeros. A leader prevents that by
//! checking the length before each write. A follower would need a third more system calls for that,
//! so it only verifies that its last checked append is still there. A hole that starts later is
//! found like any other corruption.

use records::BATCH_PREFIX;
use types::{Instant, Offset};

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::FileKind;

impl PartitionLog {
    /// Marks the log as suspect if its active segment has a hole, and returns whether it has.
    pub fn check_for_hole(&mut self) -> bool {
        let Some(writer) = self.writer.as_mut().filter(|it| it.has_unchecked_writes) else {
            return false;
        };
        (writer.has_unchecked_writes, writer.next_file_check) = (false, Instant::default());
        let position = writer.checked_position;
        let start = (self.active_segment_base(), position);
        let has_hole = self.is_hole(start);
        if has_hole {
            self.holes.push(start);
            self.flush_state.suspect_end = Some(self.log_end);
        }
        has_hole
    }

    /// Records the remaining holes as corrupt ranges (blocking), because a restart forgets that a
    /// scrub is due.
    pub(crate) fn isolate_holes(&mut self) -> Result<(), LogError> {
        self.check_for_hole();
        for (base, position) in std::mem::take(&mut self.holes) {
            if self.is_hole((base, position)) {
                // The scrub skips unflushed records.
                self.flush_blocking()?;
                self.recovery_point = self.log_end;
                self.scrub_segment(base)?;
            }
        }
        Ok(())
    }

    /// Returns whether a segment has zeros instead of a batch, whose length is never zero.
    fn is_hole(&self, (base, position): (Offset, u64)) -> bool {
        let mut prefix = [0; BATCH_PREFIX];
        let file = self.files.open(base, FileKind::Log);
        file.is_ok_and(|it| it.read_exact_at(&mut prefix, position).is_ok())
            && prefix == [0; BATCH_PREFIX]
    }
}
