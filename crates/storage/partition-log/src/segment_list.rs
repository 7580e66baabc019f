//! The list of a log's segments, which reveals one that was removed with all of its indexes, or
//! replaced by an older and shorter version. It also reveals a missing transaction index.
//!
//! The list is only evidence, so it may be lost or outdated. But it must not outlive a deletion
//! that leaves no other trace: by compaction or truncation, or of a segment that has a remote copy.
//! Those remove it first. So do Kafka and earlier releases when they open the log, because of its
//! name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use environment::{File, OpenMode};
use types::Offset;

use crate::directory::{Restart, read_if_present};
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::SEGMENT_LIST_FILE;
use crate::open::DirectoryListing;

const VERSION_LINE: &str = "0\n";

/// Follows the size of a segment that has a transaction index.
const ABORTS_FLAG: &str = " aborts";

/// What the list was last saved with: the active segment, whether it had a transaction index, and
/// the number of rewrites.
pub(crate) type ListVersion = (Offset, bool, u64);

fn checksum(text: &str) -> String {
    crc32c::crc32c(text.as_bytes()).to_string()
}

/// How the segments in a directory differ from its list.
#[derive(Debug, Default)]
pub(crate) struct ListComparison {
    /// Base offsets of the listed segments that neither exist nor were deleted.
    pub(crate) missing: BTreeSet<Offset>,
    /// Base offsets of the sealed segments that are shorter than listed, are listed as active, or
    /// precede all listed ones.
    pub(crate) suspect: BTreeSet<Offset>,
    /// Base offsets of the sealed segments that have the listed size, and whose successor is
    /// listed. A crash does not remove a file and keep a later one.
    pub(crate) confirmed: BTreeSet<Offset>,
    /// Base offsets of the segments that compaction has removed, and a backup has put back.
    pub(crate) superseded: Vec<Offset>,
}

impl ListComparison {
    /// Returns the offset from which recovery must scan the log.
    pub(crate) fn scan_start(&self, recovery_point: Offset) -> Offset {
        let first = self.suspect.first();
        first.map_or(recovery_point, |it| recovery_point.min(*it))
    }
}

/// Parses the list into the size of each segment, and whether it has aborts. A corrupt list is
/// empty.
fn parse_sizes(content: &[u8]) -> BTreeMap<Offset, (u64, bool)> {
    let text = String::from_utf8_lossy(content);
    let intact = (text.split_once('\n')).filter(|(crc, rest)| *crc == checksum(rest));
    let lines = intact.and_then(|(_, rest)| rest.strip_prefix(VERSION_LINE));
    let entries = lines.unwrap_or_default().lines().filter_map(|line| {
        let (base, size) = line.trim_end_matches(ABORTS_FLAG).split_once(' ')?;
        Some((
            Offset(base.parse().ok()?),
            (size.parse().ok()?, line.ends_with(ABORTS_FLAG)),
        ))
    });
    entries.collect()
}

impl PartitionLog {
    /// Reads the list, and compares it with the segments.
    pub(crate) fn load_segment_list(
        &mut self,
        listing: &DirectoryListing,
        restart: Restart,
    ) -> Result<ListComparison, LogError> {
        if !listing
            .entries
            .iter()
            .any(|it| it.name == SEGMENT_LIST_FILE)
        {
            return Ok(ListComparison::default());
        }
        let content = read_if_present(self.files.disk(), &self.files.path(SEGMENT_LIST_FILE))?;
        let sizes = parse_sizes(&content.unwrap_or_default());
        if let Some((last, (_, has_aborts))) = sizes.last_key_value() {
            self.segment_list_version = (*last, *has_aborts, self.replacement_count);
        }
        for segment in self
            .segments
            .iter_mut()
            .filter(|it| !it.has_transaction_index)
        {
            segment.needs_index_rebuild |= sizes.get(&segment.base).is_some_and(|it| it.1);
        }
        let mut comparison = ListComparison::default();
        // Only a machine crash or a backup brings deleted segments back.
        if let Some(first) = sizes.keys().next().filter(|_| restart != Restart::Unclean) {
            let bases = self.segments.iter().map(|it| it.base);
            comparison.suspect.extend(bases.take_while(|it| it < first));
        }
        let mut listed = sizes
            .iter()
            .map(|(base, (size, _))| (*base, *size))
            .peekable();
        while let Some((base, size)) = listed.next() {
            let Some((index, segment)) = self.segment_at(base) else {
                if base >= self.marked_start && !listing.deleted_segments.contains(&base) {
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
            } else if segment.size < size || listed.peek().is_none() {
                comparison.suspect.insert(base);
            } else if let Some(&(end, _)) = listed.peek().filter(|it| next.base < it.0)
                && is_unchanged
                && end <= self.cleaned_end()
                && self.corrupt_ranges.is_empty()
                && let Ok(merged_end) = self.find_segment_end(index)
            {
                // One that does not overlap may have been missing when the list was written.
                let later = self.segments[index + 1..].iter().map(|it| it.base);
                comparison
                    .superseded
                    .extend(later.take_while(|it| *it < end.min(merged_end)));
            }
        }
        Ok(comparison)
    }

    /// Writes the list if it is outdated, and then returns the unflushed file. A lack of space or
    /// file descriptors is not an error.
    pub(crate) fn save_segment_list(&mut self) -> Result<Option<Arc<dyn File>>, LogError> {
        let version = self.current_list_version();
        if version == self.segment_list_version
            || matches!(version, (Offset::ZERO, false, _))
                && self.segment_list_version == ListVersion::default()
            || self.files.is_metadata_log()
        {
            return Ok(None);
        }
        if self.cleaner_claim.is_active() {
            return self.remove_segment_list().map(|()| None);
        }
        let mut text = VERSION_LINE.to_owned();
        text.extend(self.segments.iter().map(|it| {
            let flag = if it.has_transaction_index {
                ABORTS_FLAG
            } else {
                ""
            };
            format!("{} {}{flag}\n", it.base, it.size)
        }));
        let (path, content) = (
            self.files.path(SEGMENT_LIST_FILE),
            format!("{}\n{text}", checksum(&text)),
        );
        let file = self.files.disk().open(&path, OpenMode::Truncate);
        let written = file.and_then(|it| it.write_all_at(&[content.as_bytes()], 0).map(|()| it));
        let file = allow_shortage(written.context(|| format!("writing {}", path.display())))?;
        if file.is_some() {
            self.segment_list_version = version;
        }
        Ok(file)
    }

    pub(crate) fn remove_segment_list(&mut self) -> Result<(), LogError> {
        self.segment_list_version = ListVersion::default();
        self.files.remove(SEGMENT_LIST_FILE)
    }

    fn current_list_version(&self) -> ListVersion {
        let has_aborts = self
            .segments
            .last()
            .is_some_and(|it| it.has_transaction_index);
        (
            self.active_segment_base(),
            has_aborts,
            self.replacement_count,
        )
    }
}
