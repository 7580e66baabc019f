//! The content of a simulated file.
//!
//! A file has a current version (the page cache) and a durable version. A flush copies the pages
//! that were dirty when it began. A machine crash keeps the durable version plus a random selection
//! of dirty pages and sectors. Injected corruption remembers the original bytes, so that checkers
//! can tell it from a bug.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

use crate::Random;

const PAGE_BYTES: usize = 4096;
const SECTOR_BYTES: usize = 512;

/// The originally written value of each corrupted byte, by position.
type OriginalBytes = BTreeMap<usize, u8>;

/// The dirty pages at the start of a flush, which become durable when it completes.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pages: BTreeMap<usize, (u64, Vec<u8>)>,
    originals: OriginalBytes,
    len: usize,
    version: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Content {
    current: Vec<u8>,
    durable: Vec<u8>,
    /// The unflushed pages, each with the version of its last write.
    dirty_pages: BTreeMap<usize, u64>,
    /// Pages that a failed flush has marked clean although they are not durable.
    lost_pages: BTreeSet<usize>,
    version: u64,
    durable_version: u64,
    /// The lowest position that has changed since the last call to `take_changes`.
    changed_from: usize,
    /// The original values of the corrupted bytes in `current` that have not been overwritten.
    originals: OriginalBytes,
    /// The original values of the corrupted bytes in `durable`. If a write replaces corrupt bytes
    /// but is not flushed, a crash can bring the corruption back.
    durable_originals: OriginalBytes,
}

fn page(bytes: &[u8], page: usize) -> &[u8] {
    let start = (page * PAGE_BYTES).min(bytes.len());
    &bytes[start..(start + PAGE_BYTES).min(bytes.len())]
}

/// Writes one page into `bytes`, extending it if necessary.
fn write_page(bytes: &mut Vec<u8>, page: usize, content: &[u8]) {
    let start = page * PAGE_BYTES;
    if bytes.len() < start + content.len() {
        bytes.resize(start + content.len(), 0);
    }
    bytes[start..start + content.len()].copy_from_slice(content);
}

/// Replaces the corruption records in a byte range with those from `new`.
fn replace_originals(originals: &mut OriginalBytes, range: Range<usize>, new: &OriginalBytes) {
    originals.retain(|byte, _| !range.contains(byte));
    originals.extend(new.range(range).map(|(byte, it)| (*byte, *it)));
}

impl Content {
    pub(crate) fn len(&self) -> u64 {
        self.current.len() as u64
    }

    pub(crate) fn current(&self) -> &[u8] {
        &self.current
    }

    pub(crate) fn read(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        let start = usize::try_from(position).map_err(io::Error::other)?;
        let range = self
            .current
            .get(start..)
            .and_then(|rest| rest.get(..buffer.len()));
        buffer.copy_from_slice(range.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    pub(crate) fn write(&mut self, bytes: &[u8], position: u64) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let start = usize::try_from(position).map_err(io::Error::other)?;
        let end = start + bytes.len();
        let before = self.current.len();
        if before < end {
            self.current.resize(end, 0);
        }
        self.current[start..end].copy_from_slice(bytes);
        self.mark_dirty(start.min(before), end);
        self.originals
            .retain(|index, _| !(start..end).contains(index));
        Ok(())
    }

    pub(crate) fn set_len(&mut self, len: usize) {
        let before = self.current.len();
        self.current.resize(len, 0);
        self.mark_dirty(len.min(before), len.max(before));
        self.originals.retain(|index, _| *index < len);
    }

    fn mark_dirty(&mut self, start: usize, end: usize) {
        self.version += 1;
        self.changed_from = self.changed_from.min(start);
        for page in start / PAGE_BYTES..end.div_ceil(PAGE_BYTES) {
            self.dirty_pages.insert(page, self.version);
            self.lost_pages.remove(&page);
        }
    }

    pub(crate) fn begin_flush(&self) -> Snapshot {
        let pages = self.dirty_pages.iter();
        let pages =
            pages.map(|(&index, &version)| (index, (version, page(&self.current, index).to_vec())));
        Snapshot {
            pages: pages.collect(),
            originals: self.originals.clone(),
            len: self.current.len(),
            version: self.version,
        }
    }

    pub(crate) fn end_flush(&mut self, snapshot: Snapshot) {
        if snapshot.version <= self.durable_version {
            return;
        }
        self.durable_version = snapshot.version;
        self.durable.resize(snapshot.len, 0);
        for (index, (version, content)) in snapshot.pages {
            write_page(&mut self.durable, index, &content);
            let bytes = index * PAGE_BYTES..index * PAGE_BYTES + content.len();
            replace_originals(&mut self.durable_originals, bytes, &snapshot.originals);
            if self.dirty_pages.get(&index) == Some(&version) {
                self.dirty_pages.remove(&index);
            }
        }
        self.durable.truncate(snapshot.len);
        self.durable_originals
            .retain(|index, _| *index < snapshot.len);
    }

    /// Simulates a failed flush: the kernel marks the pages clean, but a crash can still lose them.
    pub(crate) fn fail_flush(&mut self) {
        self.lost_pages
            .extend(std::mem::take(&mut self.dirty_pages).into_keys());
    }

    /// Returns whether a failed flush has left pages that a crash could lose, even after successful
    /// flushes.
    pub(crate) fn has_lost_pages(&self) -> bool {
        !self.lost_pages.is_empty()
    }

    /// Keeps the flushed data. Each unflushed page randomly gets its new content, its old content,
    /// or a mix of sectors.
    pub(crate) fn crash(&mut self, random: &mut Random) {
        let mut surviving = std::mem::take(&mut self.durable);
        let (short, long) = (
            surviving.len().min(self.current.len()),
            surviving.len().max(self.current.len()),
        );
        let new_len = match random.below(4) {
            0 => surviving.len(),
            1 => self.current.len(),
            2 => {
                (short + usize::try_from(random.below((long - short) as u64 + 1)).unwrap_or(0))
                    / PAGE_BYTES
                    * PAGE_BYTES
            }
            _ => short + usize::try_from(random.below((long - short) as u64 + 1)).unwrap_or(0),
        }
        .clamp(short, long);
        let uncertain: BTreeSet<usize> = self
            .dirty_pages
            .keys()
            .copied()
            .chain(self.lost_pages.iter().copied())
            .collect();
        let mut originals = std::mem::take(&mut self.durable_originals);
        for index in uncertain {
            let new = page(&self.current, index);
            let mut take = |within: Range<usize>| {
                let bytes = index * PAGE_BYTES + within.start..index * PAGE_BYTES + within.end;
                if surviving.len() < bytes.end {
                    surviving.resize(bytes.end, 0);
                }
                surviving[bytes.clone()].copy_from_slice(&new[within]);
                replace_originals(&mut originals, bytes, &self.originals);
            };
            match random.below(4) {
                0 | 1 => take(0..new.len()),
                2 => {
                    for start in (0..new.len()).step_by(SECTOR_BYTES) {
                        if random.below(2) == 0 {
                            take(start..(start + SECTOR_BYTES).min(new.len()));
                        }
                    }
                }
                _ => {}
            }
        }
        surviving.resize(new_len, 0);
        originals.retain(|index, _| *index < new_len);
        *self = Self {
            current: surviving.clone(),
            durable: surviving,
            durable_originals: originals.clone(),
            originals,
            ..Self::default()
        };
    }

    /// Returns the lowest position that may have changed since the last call, and the content
    /// without injected corruption.
    pub(crate) fn take_changes(&mut self) -> (usize, Cow<'_, [u8]>) {
        let from = std::mem::replace(&mut self.changed_from, usize::MAX);
        if self.originals.is_empty() {
            return (from, Cow::Borrowed(&self.current));
        }
        let mut bytes = self.current.clone();
        for (&index, &original) in &self.originals {
            bytes[index] = original;
        }
        (from, Cow::Owned(bytes))
    }

    /// Makes the next call to `take_changes` report the whole file as changed.
    pub(crate) fn mark_all_changed(&mut self) {
        self.changed_from = 0;
    }

    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    pub(crate) fn first_corruption(&self) -> Option<usize> {
        self.originals.keys().next().copied()
    }

    pub(crate) fn flip_bit(&mut self, position: u64, bit: u8) -> io::Result<()> {
        let index = usize::try_from(position).map_err(io::Error::other)?;
        let byte = self.current.get(index).copied();
        self.corrupt(
            index,
            &[byte.ok_or(io::ErrorKind::UnexpectedEof)? ^ (1 << (bit % 8))],
        );
        Ok(())
    }

    /// Corrupts both the current and the durable content.
    pub(crate) fn corrupt(&mut self, start: usize, bytes: &[u8]) {
        self.changed_from = self.changed_from.min(start);
        corrupt_bytes(&mut self.current, &mut self.originals, start, bytes);
        corrupt_bytes(&mut self.durable, &mut self.durable_originals, start, bytes);
    }
}

fn corrupt_bytes(target: &mut [u8], originals: &mut OriginalBytes, start: usize, bytes: &[u8]) {
    for ((offset, target), &byte) in target.iter_mut().enumerate().skip(start).zip(bytes) {
        let written = *originals.entry(offset).or_insert(*target);
        if written == byte {
            originals.remove(&offset);
        }
        *target = byte;
    }
}
