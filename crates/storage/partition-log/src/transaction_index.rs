//! The transaction index (`.txnindex`) of each segment, which lists its aborted transactions.
//!
//! An index that is lost, outdated or malformed never means "nothing was aborted": it is rebuilt
//! from the markers in the log before it is used.

use std::ops::Range;

use log_state::{
    ABORTED_TRANSACTION_LEN, AbortedTransaction, Producers, decode_transaction_index,
    search_aborted,
};
use types::Offset;

use crate::directory::read_if_present;
use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::scan::HeaderScan;
use crate::state::{parse_marker, read_batch};

/// Deliberately malformed content that marks an index as needing a rebuild. The index stays
/// malformed when entries are appended.
const REBUILD_PLACEHOLDER: &[u8] = &[0xff];

/// The expected size of an index that must be rebuilt. No valid index has this size.
pub(crate) const UNTRUSTED_INDEX_BYTES: u64 = REBUILD_PLACEHOLDER.len() as u64;

impl PartitionLog {
    /// Returns the aborted transactions that overlap `offsets`.
    ///
    /// Fails with [`LogError::Corrupt`] if the range overlaps a transaction whose marker may be in
    /// a corrupt range.
    pub fn aborted_transactions_in(
        &mut self,
        offsets: Range<Offset>,
    ) -> Result<Vec<AbortedTransaction>, LogError> {
        let mut aborted = Vec::new();
        let first = self.segment_index_for(offsets.start).unwrap_or(0);
        for index in first..self.segments.len() {
            let entries = match self.read_transaction_index(index)? {
                Some(entries) => entries,
                // The index is not needed: all transactions in this segment ended below the log
                // start offset.
                None if index < self.first_live_segment() => continue,
                None => {
                    self.rebuild_malformed_indexes()?;
                    self.read_transaction_index(index)?.ok_or_else(|| {
                        let name = self.segment_name(index);
                        LogError::Inconsistent(format!(
                            "cannot rebuild the transaction index of {name}"
                        ))
                    })?
                }
            };
            let search = search_aborted(entries, offsets.start, offsets.end);
            aborted.extend(search.transactions);
            if search.is_complete {
                break;
            }
        }
        self.check_markers_readable(&offsets)?;
        Ok(aborted)
    }

    /// Fails if `offsets` may contain records of a transaction that is still open at the start of a
    /// corrupt range. The transaction's marker may be in that range, so its outcome is unknown
    /// until the range is repaired.
    fn check_markers_readable(&mut self, offsets: &Range<Offset>) -> Result<(), LogError> {
        let later = self.corrupt_ranges.iter();
        let later = later.filter(|range| range.offsets.start > offsets.start);
        for range in later.cloned().collect::<Vec<_>>() {
            let first_open = self.oldest_open_transaction_at(range.offsets.start)?;
            if first_open.is_some_and(|first| first < offsets.end) {
                return Err(range.error());
            }
        }
        Ok(())
    }

    /// Returns the first offset of the oldest transaction that is open at `offset`.
    fn oldest_open_transaction_at(&mut self, offset: Offset) -> Result<Option<Offset>, LogError> {
        if let Some((_, first)) = self
            .open_transaction_cache
            .iter()
            .find(|(at, _)| *at == offset)
        {
            return Ok(*first);
        }
        let producers = self.retry_skipping_corruption(|log| log.read_producers(offset))?;
        let first = producers.oldest_transaction().map(|(first, _)| first);
        self.open_transaction_cache.push((offset, first));
        Ok(first)
    }

    /// Reads the index of a segment. Returns `None` if it is malformed or has the wrong size.
    pub(crate) fn read_transaction_index(
        &self,
        index: usize,
    ) -> Result<Option<Vec<AbortedTransaction>>, LogError> {
        let Some(segment) = self
            .segments
            .get(index)
            .filter(|it| it.has_transaction_index())
        else {
            return Ok(Some(Vec::new()));
        };
        let name = file_name(segment.base, FileKind::TransactionIndex);
        let content = read_if_present(self.files.disk(), &self.files.path(&name))?;
        Ok(content
            .filter(|it| it.len() as u64 == segment.transaction_index_bytes)
            .and_then(|it| decode_transaction_index(&it)))
    }

    /// Adds an aborted transaction to the index of the segment that holds its marker. A lack of
    /// space or file descriptors leaves the index unchanged.
    pub(crate) fn append_aborted_transaction(
        &mut self,
        aborted: &AbortedTransaction,
    ) -> Result<(), LogError> {
        let Some(index) = self.segment_index_for(aborted.last_offset) else {
            return Ok(());
        };
        let segment = &self.segments[index];
        let written = self.write_aborted(segment.base, segment.has_transaction_index(), aborted);
        if written.as_ref().err().is_none_or(LogError::is_disk_failure) {
            let segment = &mut self.segments[index];
            segment.transaction_index_bytes += ABORTED_TRANSACTION_LEN as u64;
            segment.has_unflushed_aborts = true;
        }
        written
    }

    fn write_aborted(
        &mut self,
        base: Offset,
        had_entries: bool,
        aborted: &AbortedTransaction,
    ) -> Result<(), LogError> {
        let file = self.files.create(base, FileKind::TransactionIndex)?;
        let len = file
            .len()
            .context(|| "reading a transaction index".into())?;
        self.flush_state.directory_changed |= len == 0;
        // If the index has lost its earlier entries, keep it marked for a rebuild.
        let prefix = match had_entries && len == 0 {
            true => REBUILD_PLACEHOLDER,
            false => &[],
        };
        file.write_all_at(&[prefix, &aborted.encode()], len)
            .or_else(|error| file.set_len(len).and(Err(error)))
            .context(|| "writing a transaction index".into())
    }

    /// Removes the entries of markers at or above `end`. A malformed index is left for its rebuild.
    pub(crate) fn truncate_transaction_index(
        &mut self,
        index: usize,
        end: Offset,
    ) -> Result<(), LogError> {
        let entries = self.read_transaction_index(index)?.unwrap_or_default();
        let Some(segment) = self.segments.get_mut(index).filter(|_| !entries.is_empty()) else {
            return Ok(());
        };
        let kept = entries.partition_point(|aborted| aborted.last_offset < end);
        let file = self.files.open(segment.base, FileKind::TransactionIndex)?;
        let len = (kept * ABORTED_TRANSACTION_LEN) as u64;
        file.set_len(len)
            .context(|| "truncating a transaction index".into())?;
        segment.transaction_index_bytes = len;
        Ok(())
    }

    /// Replaces the index of a segment durably (blocking), unless it has these entries already.
    pub(crate) fn replace_transaction_index(
        &mut self,
        index: usize,
        entries: &[AbortedTransaction],
    ) -> Result<(), LogError> {
        if self.read_transaction_index(index)?.as_deref() == Some(entries) {
            return Ok(());
        }
        let base = self.segment_base(index);
        if !self.corrupt_ranges.is_empty() {
            self.note_former_aborts(base)?;
            self.save_former_aborts()?;
        }
        let name = file_name(base, FileKind::TransactionIndex);
        let content: Vec<u8> = entries.iter().flat_map(|entry| entry.encode()).collect();
        // A cleaning in progress has read the old entries, and must not replace any segment.
        self.truncation_count += 1;
        self.move_slot.note_rewrite(base, u64::MAX);
        self.files.release(base, FileKind::TransactionIndex);
        let path = self.files.path(&name);
        let written = self.files.disk().write_atomically(&path, &content);
        written.context(|| format!("writing {}", path.display()))?;
        if let Some(segment) = self.segments.get_mut(index) {
            segment.transaction_index_bytes = content.len() as u64;
            segment.has_unflushed_aborts = false;
        }
        Ok(())
    }

    /// Detects lost transaction indexes in the first `count` segments and marks them for a rebuild.
    /// Returns whether any was marked.
    ///
    /// A missing transaction index normally means that the segment has no aborted transactions. A
    /// segment is therefore checked for abort markers only if its offset index is missing too. The
    /// mark is a placeholder file, so it survives a crash after the offset index is rebuilt.
    pub(crate) fn mark_lost_indexes(&mut self, count: usize) -> Result<bool, LogError> {
        let mut has_marked = false;
        for index in self.first_live_segment()..count {
            let segment = &self.segments[index];
            let base = segment.base;
            let is_lost = segment.transaction_index_bytes == UNTRUSTED_INDEX_BYTES
                || segment.needs_index_rebuild
                    && !segment.has_transaction_index()
                    && self.may_have_aborts(base, segment.size)?;
            if !is_lost {
                continue;
            }
            let path = self
                .files
                .path(&file_name(base, FileKind::TransactionIndex));
            let written = self
                .files
                .disk()
                .write_atomically(&path, REBUILD_PLACEHOLDER);
            match written.context(|| format!("writing {}", path.display())) {
                // A full disk must not prevent startup. Until the next restart, the segment's
                // expected size triggers the rebuild.
                Err(LogError::DiskFull { .. }) => {}
                other => other?,
            }
            self.segments[index].transaction_index_bytes = UNTRUSTED_INDEX_BYTES;
            has_marked = true;
        }
        Ok(has_marked)
    }

    /// Returns whether a segment has an abort marker, or corrupt bytes that could contain one.
    fn may_have_aborts(&self, base: Offset, size: u64) -> Result<bool, LogError> {
        let file = self.files.open(base, FileKind::Log)?;
        self.files.release(base, FileKind::Log);
        let mut scan = HeaderScan::new(file.clone(), size);
        let (mut position, mut expected) = (0, base);
        while position < size {
            let Ok(header) = scan.read_at(position, base, expected)? else {
                return Ok(true);
            };
            if header.is_control() && header.has_producer() {
                let batch = read_batch(&*file, position, header.size_in_bytes())?;
                let marker = parse_marker(&batch);
                if batch.verify_crc().is_err() || marker.is_some_and(|it| !it.committed) {
                    return Ok(true);
                }
            }
            position += header.size_in_bytes() as u64;
            expected = header.next_offset();
        }
        Ok(false)
    }

    pub(crate) fn rebuild_malformed_indexes(&mut self) -> Result<(), LogError> {
        let mut malformed = Vec::new();
        for index in self.first_live_segment()..self.segments.len() {
            if self.read_transaction_index(index)?.is_none() {
                malformed.push(index);
            }
        }
        self.rebuild_indexes(&malformed)
    }

    /// Rebuilds the indexes of the given segments, which are in ascending order.
    pub(crate) fn rebuild_indexes(&mut self, segments: &[usize]) -> Result<(), LogError> {
        let (mut first, mut initial) = (self.first_live_segment(), Producers::new());
        for &index in segments {
            let (mut producers, entries) = self.retry_skipping_corruption(|log| {
                let mut producers = log.producers_at_segment(index, first, initial.clone())?;
                let entries = log.replay_segment(index, Offset::MAX, &mut producers)?;
                Ok((producers, entries))
            })?;
            self.replace_transaction_index(index, &entries)?;
            producers.on_high_watermark(Offset::MAX);
            (first, initial) = (index + 1, producers);
        }
        Ok(())
    }
}
