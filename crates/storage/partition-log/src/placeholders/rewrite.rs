//! Writes the new version of a segment, without holding the partition lock.

use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use environment::File;
use records::Batch;

use crate::corruption::CorruptRange;
use crate::error::{IoContext as _, LogError};

const BUFFER_BYTES: u64 = 1 << 20;

/// A copy of a segment that has other batches in place of a corrupt range.
#[derive(Debug)]
pub struct SegmentRewrite {
    pub(super) range: CorruptRange,
    pub(super) batches: Vec<Batch>,
    pub(super) source: Arc<dyn File>,
    /// The bytes of `source` that follow the range.
    pub(super) rest: Range<u64>,
    pub(super) target: Arc<dyn File>,
    pub(super) target_path: PathBuf,
    /// The log's truncation and replacement counts. If they change, the copy is outdated.
    pub(super) counts: (u64, u64),
    pub(super) set_aside: Option<PathBuf>,
}

impl SegmentRewrite {
    /// Writes and flushes the copy (blocking).
    pub fn run(&self) -> Result<(), LogError> {
        let write = || {
            let written = self.batch_bytes();
            self.copy(0..written.start, 0)?;
            let parts = Vec::from_iter(self.batches.iter().map(|it| it.bytes().as_ref()));
            self.target.write_all_at(&parts, written.start)?;
            self.copy(self.rest.clone(), written.end)?;
            self.target.sync_data()
        };
        write().context(|| format!("writing {}", self.target_path.display()))
    }

    /// Returns the stray that has the corrupt bytes, if there are any and they fit.
    #[must_use]
    pub fn set_aside(&self) -> Option<&PathBuf> {
        self.set_aside.as_ref()
    }

    /// Returns the position of the new batches in the copy.
    pub(super) fn batch_bytes(&self) -> Range<u64> {
        let len: u64 = self.batches.iter().map(|it| it.bytes().len() as u64).sum();
        self.range.bytes.start..self.range.bytes.start + len
    }

    fn copy(&self, bytes: Range<u64>, to: u64) -> io::Result<()> {
        let mut buffer = Vec::new();
        for start in bytes.clone().step_by(BUFFER_BYTES as usize) {
            buffer.resize((bytes.end - start).min(BUFFER_BYTES) as usize, 0);
            self.source.read_exact_at(&mut buffer, start)?;
            (self.target).write_all_at(&[&buffer], to + (start - bytes.start))?;
        }
        Ok(())
    }
}
