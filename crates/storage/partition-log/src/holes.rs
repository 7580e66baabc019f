//! Notices that a follower has appended to a shortened segment.
//!
//! Such a write restores the file's length, and leaves a hole of zeros. A leader prevents that by
//! checking the length before each write. A follower would need a third more system calls for that,
//! so it only verifies that its last checked append is still there. A hole that starts later is
//! found like any other corruption.

use records::BATCH_PREFIX;
use types::Instant;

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
        // The prefix includes the batch's length, which is never zero.
        let (mut prefix, position) = ([0; BATCH_PREFIX], writer.checked_position);
        let file = self.files.open(self.active_segment_base(), FileKind::Log);
        let has_hole = file.is_ok_and(|it| it.read_exact_at(&mut prefix, position).is_ok())
            && prefix == [0; BATCH_PREFIX];
        if has_hole {
            self.flush_state.suspect_end = Some(self.log_end);
        }
        has_hole
    }

    /// Records a hole as a corrupt range (blocking), so that it is still known after a restart.
    pub(crate) fn isolate_hole(&mut self) -> Result<(), LogError> {
        if self.check_for_hole() {
            self.flush_blocking()?;
            self.scrub_segment(self.active_segment_base())?;
        }
        Ok(())
    }
}
