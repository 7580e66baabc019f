//! The list of a log's segments, which reveals one that was removed with all of its indexes, or
//! replaced by another version. The same goes for its transaction index.
//!
//! The list is only evidence, so it may be lost or outdated. But it must not outlive a deletion
//! that leaves no other trace: by compaction or truncation, or of a segment that has a remote copy.
//! Those remove it first. So do Kafka and earlier releases when they open the log, because of its
//! name.

mod file;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use environment::{File, OpenMode};
use types::{Now, Offset};

use self::file::ListedSizes;
pub(crate) use self::file::SegmentList;
use crate::active_marker::ActiveSegment;
use crate::directory::{Restart, read_if_present};
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::expectation::ExpectedLog;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::{INTACT_LIST_FILE, SEGMENT_LIST_FILE};
use crate::segment::Segment;
use crate::transaction_index::UNTRUSTED_INDEX_BYTES;

const OWNER_PREFIX: &str = "owner ";

/// The state of the log when the list was saved.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct ListVersion {
    first_base: Offset,
    active_base: Offset,
    active_bytes: u64,
    /// The total size of the transaction indexes.
    transaction_index_bytes: u64,
    checksum_count: usize,
    replacement_count: u64,
}

/// How the segments in a directory differ from its list.
#[derive(Debug, Default)]
pub(crate) struct ListComparison {
    /// Base offsets of the listed segments that neither exist nor were deleted.
    pub(crate) missing: BTreeSet<Offset>,
    /// Base offsets of the sealed segments that have another size than listed, are listed as
    /// active, or precede all listed ones. Includes the unlisted ones that follow a changed
    /// segment.
    pub(crate) suspect: BTreeSet<Offset>,
    /// Those of them that were listed as sealed, and are shorter now.
    pub(crate) shortened: BTreeSet<Offset>,
    /// Base offset of the first suspect segment that is unlisted, or larger than it was when
    /// intact.
    pub(crate) first_grown: Option<Offset>,
    /// Base offsets of the sealed segments that have the listed size, and whose successor is
    /// listed. A crash does not remove a file and keep a later one.
    pub(crate) confirmed: BTreeSet<Offset>,
    /// Base offsets of the suspect segments that again have the size and the successor that they
    /// had before records went missing, or that undo a deletion. A gap after them is due to Kafka's
    /// cleaner.
    pub(crate) restored: BTreeSet<Offset>,
    /// Maps each unchanged segment that is followed by an unlisted one to its listed successor.
    pub(crate) displaced_successors: BTreeMap<Offset, Offset>,
    /// The number of segments that precede all listed ones.
    pub(crate) returned_prefix: usize,
    /// The listed log end offset, if the active segment is unchanged. A clean start then need not
    /// read it.
    pub(crate) end: Option<Offset>,
}

impl ListComparison {
    /// Returns the offset from which recovery must scan the log.
    pub(crate) fn scan_start(&self, recovery_point: Offset, cleaned_end: Offset) -> Offset {
        match self.suspect.first() {
            // A producer snapshot there may have an open transaction whose marker is compacted.
            Some(first) if *first < cleaned_end => Offset::ZERO,
            Some(first) => recovery_point.min(*first),
            None => recovery_point,
        }
    }
}

/// Flushes a list that was just saved (blocking).
pub(crate) fn flush_list(saved: Option<Arc<dyn File>>) -> Result<(), LogError> {
    let flushed = saved.map_or(Ok(()), |it| it.sync_data());
    allow_shortage(flushed.context(|| "flushing the segment list".into())).map(drop)
}

impl PartitionLog {
    /// Reads the list, and stores in `listing` how the segments differ from it. Returns where
    /// those of another log are set aside.
    pub(crate) fn load_segment_list(
        &mut self,
        listing: &mut DirectoryListing,
        restart: Restart,
        expected: ExpectedLog<'_>,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        if self.files.is_metadata_log() {
            return Ok(None);
        }
        let mut list = match listing.has(SEGMENT_LIST_FILE) {
            true => self.read_segment_list(SEGMENT_LIST_FILE)?,
            false => SegmentList::default(),
        };
        self.remove_superseded_markers(&list)?;
        let mut foreign = self.load_first_batches(&mut list)?;
        let percent_max = expected.stray_percent_max;
        self.reject_returned_segments(&list, &mut foreign, percent_max, restart, now)?;
        match self.load_active_marker(&listing.entries, restart)? {
            ActiveSegment::Foreign(base) => {
                // The list and the checkpoints may be too old to show that records are missing.
                self.record_lost_files()?;
                foreign.push(base);
            }
            ActiveSegment::Doubtful if expected.has_other_replicas => self.record_lost_files()?,
            ActiveSegment::Doubtful | ActiveSegment::Own => {}
        }
        let foreign = self.discard_foreign_segments(foreign, &list, percent_max, now)?;
        list.mark_as_older(self.load_last_batches(&list));
        listing.listed = self.compare_with_list(&list, restart)?;
        Ok(foreign)
    }

    /// Returns whether the list or the active marker contradicts a segment. Changes no file.
    pub(crate) fn has_foreign_segment(
        &mut self,
        listing: &DirectoryListing,
    ) -> Result<bool, LogError> {
        let mut list = self.read_segment_list(SEGMENT_LIST_FILE)?;
        let is_replaced = !self.load_first_batches(&mut list)?.is_empty();
        let is_added = |it: &Segment| {
            let is_unlisted = list.starts_after(it.base) || list.lacks_sealed_segment(it.base);
            // A segment that was lost and put back still matches its recorded fingerprint.
            is_unlisted && it.size > 0 && it.first_crc.is_none()
        };
        Ok(is_replaced
            || self.segments.iter().any(is_added)
            || self.load_active_marker(&listing.entries, Restart::Unclean)? != ActiveSegment::Own)
    }

    /// Returns the line that names the partition of a list.
    fn list_owner_line(&self) -> String {
        let (topic_id, index) = self.marked_partition();
        format!("{OWNER_PREFIX}{topic_id} {index}")
    }

    /// Reads a list. Returns an empty one if it names another partition.
    fn read_segment_list(&self, name: &str) -> Result<SegmentList, LogError> {
        let list = SegmentList::parse(&self.read_list(name)?);
        let owner = list
            .lines()
            .next()
            .filter(|it| it.starts_with(OWNER_PREFIX));
        Ok(match owner.is_none_or(|it| it == self.list_owner_line()) {
            true => list,
            false => SegmentList::default(),
        })
    }

    /// Returns the offset below which the list is current. A machine crash may have undone a
    /// truncation, and the removal of the list with it.
    fn trusted_list_end(&self, restart: Restart) -> Offset {
        let checkpointed = || self.files.environment.log_offsets(self.partition());
        match restart.may_have_lost_writes() {
            true => checkpointed().recovery_point.unwrap_or_default(),
            false => Offset::MAX,
        }
    }

    fn compare_with_list(
        &mut self,
        list: &SegmentList,
        restart: Restart,
    ) -> Result<ListComparison, LogError> {
        let mut sizes = list.sizes.clone();
        self.segment_list_version = ListVersion {
            first_base: sizes.keys().next().copied().unwrap_or_default(),
            active_base: sizes.keys().next_back().copied().unwrap_or_default(),
            active_bytes: sizes.values().next_back().map_or(0, |it| it.log),
            transaction_index_bytes: sizes.values().map(|it| it.transaction_index).sum(),
            checksum_count: self.checksum_count(),
            replacement_count: self.replacement_count,
        };
        if self.is_active_segment_listed() {
            self.unloaded_last_epoch = list.last_epoch();
        }
        for segment in &mut self.segments {
            if sizes
                .get(&segment.base)
                .is_some_and(|it| it.transaction_index != segment.transaction_index_bytes)
            {
                segment.transaction_index_bytes = UNTRUSTED_INDEX_BYTES;
            }
        }
        if let Some(placeholder) = self.remove_covered_placeholder()? {
            sizes.remove(&placeholder);
        }
        let mut comparison = self.compare_segments(&sizes, restart);
        comparison.end = list.end().filter(|_| self.is_active_segment_listed());
        self.compare_returned_segments(&mut sizes, &mut comparison)?;
        comparison
            .suspect
            .extend(self.segments_shorter_than_their_ranges());
        let first_listed = sizes.keys().next().copied().unwrap_or_default();
        let suspects = comparison
            .suspect
            .range(first_listed..)
            .take_while(|it| **it < self.segment_list_version.active_base);
        comparison.first_grown = suspects.copied().find(|base| {
            self.segment_at(*base)
                .is_some_and(|(_, it)| it.size > sizes.get(base).map_or(0, |it| it.log))
        });
        // This makes the list outdated, so that the next start does not read the segments again.
        self.replacement_count +=
            u64::from(list.predates_changes || !comparison.suspect.is_empty());
        Ok(comparison)
    }

    fn compare_segments(
        &self,
        sizes: &BTreeMap<Offset, ListedSizes>,
        restart: Restart,
    ) -> ListComparison {
        let mut comparison = ListComparison::default();
        let bases = self.segments.iter().map(|it| it.base);
        comparison.returned_prefix = match sizes.keys().next() {
            Some(first) => bases.clone().take_while(|it| it < first).count(),
            None if self.may_start_remotely() => 0,
            // Renaming all `.deleted` files has removed the list.
            None => bases
                .clone()
                .skip(1)
                .take_while(|it| *it <= self.marked_start)
                .count(),
        };
        // Only a machine crash or an operator brings deleted segments back.
        if restart != Restart::Unclean {
            comparison
                .suspect
                .extend(bases.take(comparison.returned_prefix));
        }
        let trusted_end = self.trusted_list_end(restart);
        let mut listed = sizes
            .iter()
            .map(|(base, sizes)| (*base, sizes.log))
            .peekable();
        while let Some((base, size)) = listed.next() {
            let Some((index, segment)) = self.segment_at(base) else {
                // The start marker may lie inside the first remaining segment.
                let next = self
                    .segments
                    .get(self.segments.partition_point(|it| it.base < base));
                let is_deleted = listed.peek().is_some_and(|it| it.0 <= self.marked_start)
                    || next.is_some_and(|it| it.base <= self.marked_start);
                if !is_deleted {
                    comparison.missing.insert(base);
                }
                continue;
            };
            let Some(next) = self.segments.get(index + 1) else {
                continue;
            };
            let is_unchanged = segment.size == size;
            if is_unchanged && sizes.contains_key(&next.base) {
                comparison.confirmed.insert(base);
            } else if let Some(&(end, _)) = listed.peek() {
                if !is_unchanged {
                    comparison
                        .shortened
                        .extend((segment.size < size).then_some(base));
                    let bases = self.segments[index..].iter().map(|it| it.base);
                    comparison.suspect.extend(bases.take_while(|it| *it < end));
                } else if next.base < end.min(trusted_end) {
                    comparison.displaced_successors.insert(base, end);
                }
            } else {
                comparison.suspect.insert(base);
            }
        }
        comparison
    }

    /// Adds the segments whose missing records have returned to `comparison`, and their former
    /// sizes to `sizes`.
    fn compare_returned_segments(
        &mut self,
        sizes: &mut BTreeMap<Offset, ListedSizes>,
        comparison: &mut ListComparison,
    ) -> Result<(), LogError> {
        let returned = self.segments_with_returned_records();
        if returned.is_empty() {
            return Ok(());
        }
        let mut intact = self.read_segment_list(INTACT_LIST_FILE)?;
        intact.mark_as_older(self.load_last_batches(&intact));
        let intact = intact.sizes;
        for (index, segment) in returned.iter().filter_map(|it| self.segment_at(*it)) {
            let Some(former) = intact.get(&segment.base) else {
                continue;
            };
            sizes.insert(segment.base, *former);
            let successor = intact
                .range(segment.base.next()..)
                .next()
                .map(|(base, _)| *base);
            if former.log == segment.size
                && successor
                    .is_some_and(|it| it == self.segment_base(index + 1) && self.is_cleaned_to(it))
            {
                comparison.restored.insert(segment.base);
            }
        }
        comparison.suspect.extend(returned);
        Ok(())
    }

    /// Keeps a copy of the list of a compacted log that has just become corrupt (blocking).
    pub(crate) fn save_intact_list(&self) -> Result<(), LogError> {
        if self.was_cleaned() {
            let content = self.read_list(SEGMENT_LIST_FILE);
            allow_shortage(
                content.and_then(|it| self.files.write_atomically(INTACT_LIST_FILE, &it)),
            )?;
        }
        Ok(())
    }

    pub(crate) fn read_list(&self, name: &str) -> Result<Vec<u8>, LogError> {
        Ok(read_if_present(self.files.disk(), &self.files.path(name))?.unwrap_or_default())
    }

    /// Updates the list after the oldest segments were deleted, so that it shows if they are put
    /// back.
    pub(crate) fn unlist_deleted_segments(&mut self) -> Result<(), LogError> {
        if self.segment_list_version.first_base < self.segment_base(0) && !self.is_being_cleaned() {
            self.save_segment_list()?;
        }
        Ok(())
    }

    /// Writes the list if it is outdated, and then returns the unflushed file. A lack of space or
    /// file descriptors is not an error.
    pub(crate) fn save_segment_list(&mut self) -> Result<Option<Arc<dyn File>>, LogError> {
        self.prune_missing_fingerprints();
        self.complete_fingerprints();
        let version = self.current_list_version();
        let is_trivial =
            |it: ListVersion| it.active_base == Offset::ZERO && it.transaction_index_bytes == 0;
        // Appends alone do not make it outdated.
        let saved = ListVersion {
            active_bytes: version.active_bytes,
            ..self.segment_list_version
        };
        if version == saved
            || is_trivial(version) && is_trivial(saved)
            || self.files.is_metadata_log()
        {
            return Ok(None);
        }
        let mut text = self.list_owner_line() + "\n";
        text.extend(
            self.segments
                .iter()
                .map(|it| format!("{} {} {}\n", it.base, it.size, it.transaction_index_bytes)),
        );
        text.extend(self.first_batch_lines().chain(self.last_batch_lines()));
        text.extend(self.checked_lines());
        text += &format!("end {}\n", self.log_end);
        text.extend(self.known_last_epoch().map(|it| format!("{it}\n")));
        let (path, content) = (self.files.path(SEGMENT_LIST_FILE), file::encode(&text));
        // Emptying the file first would make ext4 flush it when it is closed.
        let written = self
            .files
            .disk()
            .open(&path, OpenMode::Create)
            .and_then(|file| {
                file.write_all_at(&[content.as_bytes()], 0)?;
                file.set_len(content.len() as u64).map(|()| file)
            });
        let file = allow_shortage(written.context(|| format!("writing {}", path.display())))?;
        if file.is_some() {
            self.segment_list_version = version;
        }
        Ok(file)
    }

    /// Before a clean close, writes the list if the active segment has grown, or if an operator has
    /// removed it along with deleted segments.
    pub(crate) fn save_final_segment_list(&mut self) -> Result<Option<Arc<dyn File>>, LogError> {
        let disk = self.files.disk();
        if self.active_segment_base() == Offset::ZERO
            || self.segment_list_version == self.current_list_version()
                && disk.exists(&self.files.path(SEGMENT_LIST_FILE))
            || !disk.exists(&self.files.directory())
        {
            return Ok(None);
        }
        self.rewrite_segment_list()
    }

    /// Like [`Self::save_segment_list`], even if only the size of a segment has changed.
    pub(crate) fn rewrite_segment_list(&mut self) -> Result<Option<Arc<dyn File>>, LogError> {
        self.segment_list_version = ListVersion::default();
        self.save_segment_list()
    }

    /// Returns whether the log has rolled, and the list has its active segment with the current
    /// size.
    fn is_active_segment_listed(&self) -> bool {
        let listed = self.segment_list_version;
        self.segments.last().is_some_and(|it| {
            it.base > Offset::ZERO
                && (it.base, it.size) == (listed.active_base, listed.active_bytes)
        })
    }

    pub(crate) fn remove_segment_list(&mut self) -> Result<(), LogError> {
        self.segment_list_version = ListVersion::default();
        self.files.remove(SEGMENT_LIST_FILE)
    }

    fn current_list_version(&self) -> ListVersion {
        ListVersion {
            first_base: self.segment_base(0),
            active_base: self.active_segment_base(),
            active_bytes: self.segments.last().map_or(0, |it| it.size),
            transaction_index_bytes: self
                .segments
                .iter()
                .map(|it| it.transaction_index_bytes)
                .sum(),
            checksum_count: self.checksum_count(),
            replacement_count: self.replacement_count,
        }
    }
}
