//! Prepares a sealed segment for its copy to remote storage.

use std::io::ErrorKind;
use std::ops::Range;
use std::sync::Arc;

use codec::FileRange;
use environment::File;
use log_state::{AbortedTransaction, LeaderEpochs, Producers};
use records::BatchHeader;
use types::{Now, Offset, Timestamp};

use crate::config::LogConfig;
use crate::error::{IoContext as _, LogError};
use crate::log::PartitionLog;
use crate::names::FileKind;
use crate::scan::BatchScan;
use crate::segment::Segment;

/// Distance between the entries of a copy's indexes. Remote reads are much larger than this, so a
/// denser index would only take longer to download.
const INDEX_INTERVAL_BYTES: u64 = 32 << 10;

/// A segment that no longer grows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SealedSegment {
    pub offsets: Range<Offset>,
    /// The age that retention assumes.
    pub age_ms: i64,
    /// Total size of the later segments.
    pub later_bytes: u64,
}

/// The part of a log that is not in remote storage yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct UncopiedSegments {
    /// Number of sealed segments.
    pub count: usize,
    /// Size of the sealed segments.
    pub bytes: u64,
    /// When the first of these segments, or else the active one, received its first record. It is
    /// the startup time if that is unknown, and `None` if all records are copied.
    pub since: Option<Timestamp>,
}

/// A sealed segment and the state at its end. It is used without the partition lock.
#[derive(Debug)]
pub struct SegmentExport {
    pub offsets: Range<Offset>,
    /// The first offset of the segment that is not below the log start offset.
    pub first_live_offset: Offset,
    /// The leader epochs from the log start offset to the end of the segment.
    pub epochs: LeaderEpochs,
    pub producers: Producers,
    /// The transactions whose abort marker is in the segment.
    pub aborted: Vec<AbortedTransaction>,
    file: Arc<dyn File>,
    size: u64,
    first_crc: Option<u32>,
    may_have_gaps: bool,
    /// The log's counts of truncations and replacements.
    version: (u64, u64),
}

/// The indexes of an exported segment, in the formats of their files.
#[derive(Debug)]
pub struct ExportedIndexes {
    pub offset_index: Vec<u8>,
    pub time_index: Vec<u8>,
    pub max_timestamp: Timestamp,
}

impl PartitionLog {
    /// Returns the leader epochs. If compaction has removed the first records before this replica
    /// fetched them, the earliest epoch is extended over that gap.
    pub fn epoch_history(&mut self) -> Result<LeaderEpochs, LogError> {
        let (mut epochs, start) = (self.epochs()?.clone(), self.log_start);
        if let Some(first) = epochs.earliest().filter(|it| it.start_offset > start)
            && self.is_gap(start..first.start_offset)?
        {
            epochs.lower_start(first.epoch, start);
        }
        Ok(epochs)
    }

    /// Returns the sealed segment that contains `offset`.
    pub fn sealed_segment_at(
        &mut self,
        offset: Offset,
        now: Now,
    ) -> Result<Option<SealedSegment>, LogError> {
        let index = self.segment_index_for(offset);
        let Some(index) = index.filter(|index| index + 1 < self.segments.len()) else {
            return Ok(None);
        };
        Ok(Some(SealedSegment {
            offsets: self.segment_base(index)..self.segment_end(index),
            age_ms: self.segment_age_ms(index, now)?.max(0),
            later_bytes: self.segments[index + 1..].iter().map(|it| it.size).sum(),
        }))
    }

    /// Describes the records from `copied_end` on, without any I/O.
    #[must_use]
    pub fn uncopied_segments(&self, copied_end: Offset) -> UncopiedSegments {
        let first = self.segment_index_for(copied_end.max(self.log_start));
        let segments = &self.segments[first.unwrap_or(0)..];
        let sealed = &segments[..segments.len().saturating_sub(1)];
        let oldest = segments
            .first()
            .filter(|_| copied_end.max(self.log_start) < self.log_end);
        UncopiedSegments {
            count: sealed.len(),
            bytes: sealed.iter().map(|segment| segment.size).sum(),
            since: oldest.map(|it| {
                it.plausible_first_time()
                    .unwrap_or(it.created_at.wall)
                    .max(it.created_at.wall)
            }),
        }
    }

    /// Collects what a copy of `segment` needs. Fails if a part of it is known to be corrupt.
    pub fn export_segment(&mut self, segment: &SealedSegment) -> Result<SegmentExport, LogError> {
        let Range { start: base, end } = segment.offsets;
        // This also rebuilds malformed transaction indexes, and fails if a marker is unreadable.
        self.aborted_transactions_in(base.max(self.log_start)..end)?;
        let producers = self.retry_skipping_corruption(|log| log.read_producers(end))?;
        if let Some(corrupt) = self.corrupt_ranges.iter().find(|it| it.segment == base) {
            return Err(corrupt.error());
        }
        let missing = || LogError::Inconsistent(format!("no segment starts at offset {base}"));
        let (index, segment) = self.segment_at(base).ok_or_else(missing)?;
        let (size, first_crc) = (segment.size, segment.first_crc);
        let aborted = self.read_transaction_index(index)?.ok_or_else(missing)?;
        let mut epochs = self.epoch_history()?;
        epochs.truncate_from_end(end);
        Ok(SegmentExport {
            offsets: base..end,
            first_live_offset: base.max(self.log_start),
            epochs,
            producers,
            aborted,
            file: self.files.open(base, FileKind::Log)?,
            size,
            first_crc,
            may_have_gaps: self.may_have_gaps(),
            version: (self.truncation_count, self.replacement_count),
        })
    }

    /// Returns whether the exported segment has kept its content so far (blocking).
    #[must_use]
    pub fn is_unchanged_since(&self, export: &SegmentExport) -> bool {
        export.version == (self.truncation_count, self.replacement_count)
            && (self.segment_at(export.offsets.start))
                .is_some_and(|(_, it)| it.size == export.size && !self.is_replaced(it))
    }
}

impl SegmentExport {
    #[must_use]
    pub fn content(&self) -> FileRange {
        FileRange {
            source: Arc::clone(&self.file).as_external(),
            position: 0,
            len: self.size,
        }
    }

    /// Reads and verifies every batch, passes its bytes to `visit`, and builds new indexes. The
    /// local ones have no checksums.
    pub fn verify(&self, mut visit: impl FnMut(&[u8])) -> Result<ExportedIndexes, LogError> {
        let config = LogConfig {
            index_interval_bytes: INDEX_INTERVAL_BYTES,
            ..LogConfig::default()
        };
        let Range { start: base, end } = self.offsets;
        let mut segment = Segment::new(base, Now::default());
        let mut scan = BatchScan::new(Arc::clone(&self.file), 0, self.size);
        let mut expected = base;
        let corrupt = |from: Offset, reason: String| LogError::Corrupt {
            offsets: from..end,
            reason,
        };
        while let Some(batch) = scan.next(base, expected)? {
            let batch = batch.map_err(|invalid| corrupt(expected, invalid.reason))?;
            let header = batch.header();
            (self.check_header(header)).map_err(|it| corrupt(expected, it.into()))?;
            segment.index_batch(header, &config);
            visit(batch.bytes());
            expected = header.next_offset();
        }
        if expected < end && !self.may_have_gaps {
            return Err(corrupt(expected, "the segment ends too early".into()));
        }
        if self
            .first_crc
            .is_some_and(|it| Some(it) != segment.first_crc)
        {
            // The other replicas would delete their segments in favour of this copy.
            return Err(ErrorKind::NotFound.into())
                .context(|| format!("finding the known first batch of segment {base}"));
        }
        segment.index_max_timestamp();
        Ok(ExportedIndexes {
            offset_index: segment.offset_index.encode_unsaved(),
            time_index: segment.time_index.encode_unsaved(),
            max_timestamp: (segment.max_timestamp).map_or(Timestamp::NONE, |it| it.timestamp),
        })
    }

    /// Checks the fields that a batch's checksum does not cover. A gap before the batch is valid,
    /// because Kafka may have copied a compacted log. A raised offset overlaps what follows.
    fn check_header(&self, header: &BatchHeader) -> Result<(), &'static str> {
        let epoch = self.epochs.epoch_for_offset(header.last_offset());
        if header.next_offset() > self.offsets.end {
            Err("a batch has the wrong base offset")
        } else if epoch.is_some_and(|epoch| epoch != header.leader_epoch) {
            Err("a batch has the wrong leader epoch")
        } else {
            Ok(())
        }
    }
}
