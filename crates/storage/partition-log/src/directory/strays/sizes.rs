//! Compares the size of a removed log, which is not open, with its leader's.

use std::ops::Range;
use std::path::Path;

use environment::{Disk, OpenMode};
use types::{BrokerId, Offset};

use super::Stray;
use crate::directory::DirectoryHandle;
use crate::error::{IoContext as _, LogError};
use crate::index::{Index, OffsetEntry};
use crate::leader_comparison::{SizeDifference, read_differences, write_differences};
use crate::names::{COMPARISON_FILE, FileKind, file_path};
use crate::scan::HeaderScan;

impl DirectoryHandle {
    /// Returns whether the removed log at `path` may have records that its leader lacks (blocking).
    ///
    /// `sizes` are those of ascending offset ranges on `leader`. A log that was once larger counts
    /// as such until a comparison `is_complete`, because a later leader may return no sizes.
    pub fn may_exceed_leader(
        &self,
        path: &Path,
        leader: BrokerId,
        sizes: &[(Range<Offset>, u64)],
        is_complete: bool,
    ) -> Result<bool, LogError> {
        let Some(stray) = self.strays(|it| it.path == path).pop() else {
            return Ok(false);
        };
        let disk = self.disk();
        let mut differences = read_differences(disk, path)?;
        let was_larger = differences
            .values()
            .any(|it| *it == Some(SizeDifference::Larger));
        let is_larger = !sizes.is_empty() && stray.is_larger(disk, sizes)?;
        if is_larger && !was_larger {
            differences.insert(leader, Some(SizeDifference::Larger));
            write_differences(disk, path, &differences)?;
        }
        Ok(is_larger || was_larger && !is_complete)
    }

    /// Returns whether the removed log at `path` was still being compared with its leaders'.
    #[must_use]
    pub fn awaits_comparison(&self, path: &Path) -> bool {
        self.disk().exists(&path.join(COMPARISON_FILE))
    }
}

impl Stray {
    fn is_larger(&self, disk: &dyn Disk, sizes: &[(Range<Offset>, u64)]) -> Result<bool, LogError> {
        let segments = self.segments(disk)?;
        let bytes_before = |offset| {
            let count = segments.partition_point(|(base, _)| *base <= offset);
            let Some((last, earlier)) = segments[..count].split_last() else {
                return Ok(0);
            };
            let position = self.position_of(disk, *last, offset);
            position.map(|it| it + earlier.iter().map(|(_, size)| size).sum::<u64>())
        };
        let mut previous_end = None;
        for (offsets, bytes) in sizes {
            let start = match previous_end {
                Some((offset, position)) if offset == offsets.start => position,
                _ => bytes_before(offsets.start)?,
            };
            let end = bytes_before(offsets.end)?;
            if end.saturating_sub(start) > *bytes {
                return Ok(true);
            }
            previous_end = Some((offsets.end, end));
        }
        Ok(false)
    }

    /// Returns the position of a segment's first batch that ends after `offset`, or of the end of
    /// its readable batches.
    fn position_of(
        &self,
        disk: &dyn Disk,
        (base, size): (Offset, u64),
        offset: Offset,
    ) -> Result<u64, LogError> {
        if offset == base {
            return Ok(0);
        }
        let indexed = self.find_index_entry(disk, base, offset);
        let path = file_path(&self.path, base, FileKind::Log);
        let file = disk.open(&path, OpenMode::Read);
        let mut scan = HeaderScan::new(
            file.context(|| format!("opening {}", path.display()))?,
            size,
        );
        let mut position = 0;
        // An index has no checksum.
        if let Some(entry) = indexed.filter(|it| u64::from(it.position) < size)
            && let Ok(header) = scan.read_at(entry.position.into(), base, base)?
            && header.last_offset() - base == i64::from(entry.relative_offset)
        {
            position = entry.position.into();
        }
        while position < size
            && let Ok(header) = scan.read_at(position, base, base)?
            && header.next_offset() <= offset
        {
            position += header.size_in_bytes() as u64;
        }
        Ok(position)
    }

    /// Returns the last entry below `offset` in a segment's offset index, if that is readable.
    fn find_index_entry(
        &self,
        disk: &dyn Disk,
        base: Offset,
        offset: Offset,
    ) -> Option<OffsetEntry> {
        let path = file_path(&self.path, base, FileKind::OffsetIndex);
        let file = disk.open(&path, OpenMode::Read).ok()?;
        let index = Index::<OffsetEntry>::from_file_size(file.len().ok()?);
        let is_below = |it: &OffsetEntry| base + i64::from(it.relative_offset) < offset;
        index.partition_point(is_below, || Ok(file)).ok()?.1
    }
}
