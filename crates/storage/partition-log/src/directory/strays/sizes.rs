//! Compares the size of a removed log, which is not open, with its leader's.

use std::ops::Range;
use std::path::Path;

use environment::{Disk, OpenMode};
use types::Offset;

use super::Stray;
use crate::directory::{DirectoryHandle, read_if_present};
use crate::error::{IoContext as _, LogError};
use crate::index::{Entry as _, OffsetEntry};
use crate::names::{DIFFERENCE_MARKER, FileKind, file_path};
use crate::scan::HeaderScan;

impl DirectoryHandle {
    /// Returns whether the removed log at `path` may have records that its leader lacks (blocking).
    ///
    /// `sizes` are the leader's sizes of ascending offset ranges. A log that was once larger counts
    /// as such until a comparison `is_complete`, because a later leader may return no sizes.
    pub fn may_exceed_leader(
        &self,
        path: &Path,
        sizes: &[(Range<Offset>, u64)],
        is_complete: bool,
    ) -> Result<bool, LogError> {
        let Some(stray) = self.strays(|it| it.path == path).pop() else {
            return Ok(false);
        };
        let (disk, marker) = (self.disk(), path.join(DIFFERENCE_MARKER));
        if !sizes.is_empty() && stray.is_larger(disk, sizes)? {
            let created = disk.open(&marker, OpenMode::Create);
            created.context(|| format!("creating {}", marker.display()))?;
            return Ok(true);
        }
        Ok(!is_complete && disk.exists(&marker))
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
        let index = read_if_present(disk, &file_path(&self.path, base, FileKind::OffsetIndex))?;
        let index = index.unwrap_or_default();
        let (entries, _) = index.as_chunks::<{ OffsetEntry::SIZE as usize }>();
        let indexed = (entries.iter().map(|it| OffsetEntry::decode(it)))
            .filter(|it| base + i64::from(it.relative_offset) < offset)
            .max_by_key(|it| it.relative_offset);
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
}
