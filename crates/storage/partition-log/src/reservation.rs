//! Disk space that is reserved behind the end of a growing segment, so that its file is in few pieces.
//!
//! Other logs cannot use it. So all logs of a directory together reserve at most a small part of what is free, and a log that is not
//! appended to for a while releases what it has.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::error::{Doing, LogError};
use crate::log::PartitionLog;
use crate::names::FileKind;

/// Space is reserved from this size of a segment on, so that a small topic stays small on the disk.
const FROM_BYTES: u64 = 1 << 20;
/// No more than this is reserved at a time.
const STEP_BYTES_MAX: u64 = 64 << 20;
/// All logs together reserve at most this part of the free space.
const SHARE_MAX: u64 = 8;

/// What one log has reserved. It counts as reserved in full until it is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    /// Where it ends, from the start of the file.
    end: u64,
    bytes: u64,
    /// Of all logs.
    total: Arc<AtomicU64>,
    /// Whether nothing was appended since the last look.
    is_idle: bool,
}

impl Reservation {
    fn new(end: u64, bytes: u64, total: &Arc<AtomicU64>) -> Self {
        total.fetch_add(bytes, Ordering::Relaxed);
        Self {
            end,
            bytes,
            total: Arc::clone(total),
            is_idle: false,
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

impl PartitionLog {
    /// Reserves space for a segment that grows to `end`. Where there is none, the write itself fails.
    pub(crate) fn reserve(&mut self, file: &dyn environment::File, end: u64) {
        let Some(writer) = &mut self.writer else {
            return;
        };
        if let Some(reservation) = &mut writer.reservation {
            reservation.is_idle = false;
            if end <= reservation.end {
                return;
            }
        }
        let whole = self.config.preallocate;
        if end < FROM_BYTES && !whole {
            return;
        }
        let rest = self.config.segment_bytes.saturating_sub(end);
        // What it had is used up.
        writer.reservation = None;
        let total = &self.files.environment.reserved;
        let bytes = if whole {
            rest
        } else {
            let usage = self.files.disk().usage(&self.files.environment.path);
            let free = usage.map_or(0, |usage| usage.available);
            let share = (free / SHARE_MAX).saturating_sub(total.load(Ordering::Relaxed));
            end.clamp(FROM_BYTES, STEP_BYTES_MAX).min(rest).min(share)
        };
        // Noted also where it fails or is nothing: a full volume must not cost system calls for every append.
        let noted = bytes.max(FROM_BYTES.min(rest));
        writer.reservation = Some(Reservation::new(end + noted, bytes, total));
        if bytes > 0 {
            let _ = file.reserve(end + bytes);
        }
    }

    /// Releases reserved space that the last segment does not use.
    ///
    /// # Errors
    /// The disk failed.
    pub fn release_reserved(&mut self) -> Result<(), LogError> {
        let reservation = self.writer.as_mut().and_then(|it| it.reservation.take());
        let (Some(reservation), Some(segment)) = (reservation, self.segments.last()) else {
            return Ok(());
        };
        if reservation.bytes > 0 && reservation.end > segment.size {
            let file = self.files.open(segment.base, FileKind::Log)?;
            file.set_len(segment.size)
                .doing(|| "releasing reserved space of a segment".into())?;
        }
        Ok(())
    }

    /// Releases what a process that was killed had reserved in the last segment.
    pub(crate) fn release_left_over(&self) -> Result<(), LogError> {
        let Some(last) = self.segments.last() else {
            return Ok(());
        };
        if last.size < FROM_BYTES && !self.config.preallocate {
            return Ok(());
        }
        let file = self.files.open(last.base, FileKind::Log)?;
        file.len()
            .and_then(|len| file.set_len(len))
            .doing(|| "releasing reserved space of a segment".into())
    }

    /// Releases reserved space of a log that was not appended to since the last call. What `preallocate` reserves stays.
    ///
    /// # Errors
    /// The disk failed.
    pub fn release_unused_space(&mut self) -> Result<(), LogError> {
        let writer = self.writer.as_mut();
        let reservation = writer.and_then(|writer| writer.reservation.as_mut());
        match reservation {
            Some(reservation) if reservation.is_idle && !self.config.preallocate => {
                self.release_reserved()
            }
            Some(reservation) => {
                reservation.is_idle = true;
                Ok(())
            }
            None => Ok(()),
        }
    }
}
