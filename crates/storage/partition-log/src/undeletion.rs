//! Undoes the deletion of the oldest segments if an operator has put them back, as Kafka does.

use types::{Now, Offset};

use crate::TailCause;
use crate::directory::Restart;
use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::tail_copy::{Piece, SetAsideOptions};

impl PartitionLog {
    /// Returns the lower start offset of a log that is being opened, if its first `count` segments
    /// undo a deletion.
    pub(crate) fn adopt_returned_segments(
        &mut self,
        count: usize,
        percent_max: u32,
        restart: Restart,
        now: Now,
    ) -> Result<Option<Offset>, LogError> {
        let Some(start) = self.start_of_returned_segments(count)? else {
            return Ok(None);
        };
        // Retention, or a leader that lacks them, may delete them again at once.
        let end = self.segment_base(count.min(self.segments.len() - 1));
        let returned = self
            .segments
            .iter()
            .filter(|it| (start..end).contains(&it.base));
        let pieces = returned
            .map(|it| Piece {
                segment: it.base,
                base: it.base,
                bytes: 0..it.size,
                copied: 0,
            })
            .collect();
        let options = SetAsideOptions {
            cause: TailCause::Precaution,
            expires: true,
            percent_max,
        };
        allow_shortage(self.set_aside_blocking(pieces, end, options, now))?;
        // The crash itself may have undone the renames.
        if restart == Restart::Unclean {
            return Ok(None);
        }
        // The segment list is about to change, so the next start would trust the checkpoint.
        self.files
            .environment
            .set_log_start(self.partition(), start)?;
        Ok(Some(start))
    }

    /// Returns where the log starts if it continues some of the first `count` segments without a
    /// gap.
    fn start_of_returned_segments(&self, count: usize) -> Result<Option<Offset>, LogError> {
        let mut start = None;
        // A tiered log has its older records elsewhere.
        let count = if self.may_start_remotely() { 0 } else { count };
        for pair in self.segments.windows(2).take(count).rev() {
            let base = pair[0].base;
            if self.end_of_file(base, &file_name(base, FileKind::Log), pair[0].size)?
                != pair[1].base
            {
                break;
            }
            // The segment with the start offset may only have been missing.
            start = (pair[1].base <= self.marked_start).then_some(base);
        }
        Ok(start)
    }
}
