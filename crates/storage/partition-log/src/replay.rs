//! Replays whole segments to derive producer state and aborted transactions again.

use std::ops::ControlFlow;

use log_state::{AbortedTransaction, Producers};
use types::Offset;

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::state::{parse_marker, update_producers};

impl PartitionLog {
    /// Applies the batches of segment `index` below `end` to `producers`, and returns the
    /// transactions that they abort. Known corrupt ranges are skipped.
    pub(crate) fn replay_segment(
        &mut self,
        index: usize,
        end: Offset,
        producers: &mut Producers,
    ) -> Result<Vec<AbortedTransaction>, LogError> {
        let (base, end) = (self.segment_base(index), end.min(self.segment_end(index)));
        let mut aborted = Vec::new();
        self.for_each_header(base, end, |batch, header| {
            if !header.has_producer() {
                return Ok(ControlFlow::Continue(()));
            }
            let mut marker = None;
            if header.is_control() {
                // A single flipped bit would turn an abort into a commit.
                let batch = batch()?;
                batch.verify_crc().map_err(|error| LogError::Corrupt {
                    offsets: header.base_offset..header.next_offset(),
                    reason: error.to_string(),
                })?;
                marker = parse_marker(&batch);
            }
            aborted.extend(update_producers(producers, header, marker));
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(aborted)
    }

    /// Returns the producer state at the base of segment `index`. The replay starts at the nearest
    /// snapshot, or else at segment `first`, whose initial state is `producers`.
    pub(crate) fn producers_at_segment(
        &mut self,
        index: usize,
        mut first: usize,
        mut producers: Producers,
    ) -> Result<Producers, LogError> {
        for candidate in (first..=index).rev() {
            if let Some(snapshot) = self.read_snapshot(self.segment_base(candidate))? {
                (first, producers) = (candidate, snapshot);
                break;
            }
        }
        for earlier in first..index {
            self.replay_segment(earlier, Offset::MAX, &mut producers)?;
        }
        Ok(producers)
    }

    /// Returns the index of the first segment that is not entirely below the log start offset.
    pub(crate) fn first_live_segment(&self) -> usize {
        self.segment_index_for(self.log_start).unwrap_or(0)
    }
}
