//! The two passes over the segments of a cleaning: reading their batches in order, and writing what is left into a new one.

use std::io::ErrorKind;
use std::sync::Arc;

use environment::{File, OpenMode};
use log_state::AbortedTransaction;
use records::Batch;
use types::{Offset, Timestamp};

use crate::config::LogConfig;
use crate::error::{Doing, LogError};
use crate::files::LogFiles;
use crate::names::{CLEANED, FileKind, file_name};
use crate::scan::BatchScan;
use crate::segment::Segment;

/// Bytes that are gathered for one write.
const WRITE_BYTES: usize = 1 << 20;

/// A segment that is read, as it was when the cleaning began.
#[derive(Clone, Debug)]
pub(super) struct Source {
    pub(super) base: Offset,
    /// Where the next segment begins.
    pub(super) end: Offset,
    pub(super) size: u64,
    pub(super) offset_index_bytes: u64,
    pub(super) time_index_bytes: u64,
    pub(super) created: Timestamp,
    pub(super) appended: Timestamp,
    pub(super) has_aborted: bool,
}

/// What comes next on the way.
pub(super) enum Met {
    Batch(Batch),
    /// The end of the segment at this place.
    SegmentEnd(usize),
    End,
}

/// A walk over the batches of segments.
#[derive(Default)]
pub(super) struct Walk {
    place: usize,
    end: usize,
    /// The segment that is being read, and the next offset.
    open: Option<(BatchScan, Offset)>,
}

impl Walk {
    pub(super) fn over(places: std::ops::Range<usize>) -> Self {
        Self {
            place: places.start,
            end: places.end,
            open: None,
        }
    }

    /// The next batch or the end of a segment.
    pub(super) fn next(&mut self, files: &LogFiles, sources: &[Source]) -> Result<Met, LogError> {
        let Some(source) = sources.get(self.place).filter(|_| self.place < self.end) else {
            return Ok(Met::End);
        };
        let (mut scan, expected) = match self.open.take() {
            Some(open) => open,
            None => (open(files, source)?, source.base),
        };
        match scan.next(source.base, expected)? {
            Some(Ok(batch)) => {
                self.open = Some((scan, batch.header().next_offset()));
                Ok(Met::Batch(batch))
            }
            Some(Err(bad)) => Err(damaged(expected..source.end, bad.why)),
            None => {
                self.place += 1;
                Ok(Met::SegmentEnd(self.place - 1))
            }
        }
    }
}

pub(super) fn damaged(offsets: std::ops::Range<Offset>, why: String) -> LogError {
    let end = offsets.end.max(offsets.start.next());
    LogError::Damaged {
        offsets: offsets.start..end,
        why,
    }
}

/// Opens a segment beside the cache of open files: there it could take the place of the segment that replaces it.
fn open(files: &LogFiles, source: &Source) -> Result<BatchScan, LogError> {
    let path = files.path(&file_name(source.base, FileKind::Log));
    let file = files.disk().open(&path, OpenMode::Read);
    let file = file.doing(|| format!("opening {}", path.display()))?;
    let there = file.len().doing(|| format!("reading {}", path.display()))?;
    if there < source.size {
        let why = format!("{} ends after {there} bytes", path.display());
        return Err(damaged(source.base..source.end, why));
    }
    Ok(BatchScan::new(file, 0, source.size))
}

/// A new segment in the making. Its files bear Kafka's suffix for unfinished ones.
#[derive(Debug)]
pub(super) struct Output {
    pub(super) segment: Segment,
    log: Arc<dyn File>,
    offsets: Arc<dyn File>,
    times: Arc<dyn File>,
    transactions: Option<Arc<dyn File>>,
    pending: Vec<u8>,
    written: u64,
}

impl Output {
    /// The files that are made, in the order in which they are renamed.
    pub(super) const KINDS: [FileKind; 4] = [
        FileKind::Log,
        FileKind::OffsetIndex,
        FileKind::TimeIndex,
        FileKind::TransactionIndex,
    ];

    /// Creates the files for a segment that replaces these. To be called under the partition's lock: no file may appear in the
    /// directory of a log that was deleted and created again.
    pub(super) fn create(files: &LogFiles, replaced: &[Source]) -> Result<Self, LogError> {
        let first = replaced.first();
        let base = first.map_or(Offset::ZERO, |first| first.base);
        let create = |kind| {
            let path = files.path(&format!("{}{CLEANED}", file_name(base, kind)));
            let file = files.disk().open(&path, OpenMode::Truncate);
            file.doing(|| format!("creating {}", path.display()))
        };
        let has_aborted = replaced.iter().any(|source| source.has_aborted);
        let mut segment = Segment::new(base, first.map_or(Timestamp::NONE, |first| first.created));
        segment.appended = replaced
            .last()
            .map_or(Timestamp::NONE, |last| last.appended);
        Ok(Self {
            segment,
            log: create(FileKind::Log)?,
            offsets: create(FileKind::OffsetIndex)?,
            times: create(FileKind::TimeIndex)?,
            transactions: match has_aborted {
                true => Some(create(FileKind::TransactionIndex)?),
                false => None,
            },
            pending: Vec::new(),
            written: 0,
        })
    }

    /// The kinds of files that were created, in the order in which they are renamed.
    pub(super) fn kinds(&self) -> impl Iterator<Item = FileKind> + use<> {
        let has_transactions = self.transactions.is_some();
        Self::KINDS
            .into_iter()
            .filter(move |kind| *kind != FileKind::TransactionIndex || has_transactions)
    }

    /// Checks that the directory holds every file of the finished segment, and that the log file
    /// has the size that was written.
    pub(super) fn verify(&self, files: &LogFiles) -> Result<(), LogError> {
        for kind in self.kinds() {
            let path = files.path(&format!("{}{CLEANED}", file_name(self.segment.base, kind)));
            let opened = files.disk().open(&path, OpenMode::Read);
            let problem = match opened.and_then(|file| file.len()) {
                Ok(len) if kind != FileKind::Log || len == self.segment.size => continue,
                Ok(len) => format!("has {len} bytes instead of {}", self.segment.size),
                Err(error) if error.kind() == ErrorKind::NotFound => "is missing".to_owned(),
                Err(error) => return Err(error).doing(|| format!("opening {}", path.display())),
            };
            return Err(LogError::Inconsistent(format!(
                "the compacted segment {} {problem}: keeping the old segments",
                path.display()
            )));
        }
        Ok(())
    }

    /// Removes the files of a segment that is given up.
    pub(super) fn discard(files: &LogFiles, base: Offset) -> Result<(), LogError> {
        for kind in Self::KINDS {
            files.remove(&format!("{}{CLEANED}", file_name(base, kind)))?;
        }
        Ok(())
    }

    /// Adds a batch; the bytes that were written for it or others before it.
    pub(super) fn push(
        &mut self,
        files: &LogFiles,
        batch: &Batch,
        config: &LogConfig,
    ) -> Result<u64, LogError> {
        self.segment.index_batch(batch.header(), config);
        self.pending.extend_from_slice(batch.bytes());
        if self.pending.len() < WRITE_BYTES {
            return Ok(0);
        }
        self.write(files)
    }

    fn write(&mut self, files: &LogFiles) -> Result<u64, LogError> {
        let bytes = self.pending.len() as u64;
        let what = || format!("compacting {}", files.partition);
        if !files.environment.has_spare_space(bytes) {
            let why = format!("{} (only highwater.disk.reserve.bytes are free)", what());
            return Err(LogError::DiskFull { what: why });
        }
        self.log
            .write_all_at(&[&self.pending], self.written)
            .doing(what)?;
        self.written += bytes;
        self.pending.clear();
        if self.segment.has_many_unsaved_entries() {
            self.save_indexes()?;
        }
        Ok(bytes)
    }

    fn save_indexes(&mut self) -> Result<(), LogError> {
        let Self {
            segment,
            offsets,
            times,
            ..
        } = self;
        segment.offsets.save(|| Ok(Arc::clone(offsets)))?;
        segment.times.save(|| Ok(Arc::clone(times)))
    }

    /// Writes what is left and flushes all files.
    pub(super) fn finish(
        &mut self,
        files: &LogFiles,
        aborted: &[AbortedTransaction],
    ) -> Result<u64, LogError> {
        let bytes = self.write(files)?;
        self.segment.index_time();
        self.save_indexes()?;
        let doing = || format!("compacting {}", files.partition);
        if let Some(file) = &self.transactions {
            let entries: Vec<_> = aborted.iter().map(AbortedTransaction::encode).collect();
            let entries: Vec<&[u8]> = entries.iter().map(<[u8; _]>::as_slice).collect();
            file.write_all_at(&entries, 0).doing(doing)?;
            self.segment.has_aborted = !aborted.is_empty();
        }
        let files = [&self.log, &self.offsets, &self.times];
        for file in files.into_iter().chain(&self.transactions) {
            file.sync_data().doing(doing)?;
        }
        self.pending = Vec::new();
        Ok(bytes)
    }
}

/// Whether a file is not there, or shorter than it was, because the log was truncated or deleted since: no failure of the disk.
pub(super) fn is_changed_log(error: &LogError) -> bool {
    let kind = match error {
        LogError::Storage { source, .. } => source.kind(),
        _ => return false,
    };
    matches!(kind, ErrorKind::NotFound | ErrorKind::UnexpectedEof)
}
