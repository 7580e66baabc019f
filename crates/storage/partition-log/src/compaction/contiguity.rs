//! Records the offset from which the segments of a compacted log are contiguous.
//!
//! Kafka's cleaner leaves gaps between segments, and ours does not. A gap above that offset is
//! therefore a lost segment, even if its indexes and the segment list were removed with it.
//!
//! The file is named like the index of a segment that cannot exist. Kafka and earlier releases
//! remove it when they open the log, but an operator who removes `*.deleted` does not. It is not
//! flushed: without it, any gap is accepted.

use environment::OpenMode;
use types::Offset;

use crate::directory::read_if_present;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::{FileKind, SEGMENT_LIST_FILE, file_name};

/// The base offset and the kind in the file's name.
pub(crate) const CONTIGUITY_FILE: (Offset, FileKind) = (Offset::MAX, FileKind::TransactionIndex);

fn name() -> String {
    file_name(CONTIGUITY_FILE.0, CONTIGUITY_FILE.1)
}

impl PartitionLog {
    /// Returns the offset from which a compacted log that is being opened must have no gaps, unless
    /// the segment list shows its losses. Creates the file if it is missing.
    pub(crate) fn load_contiguous_start(
        &self,
        listing: &DirectoryListing,
    ) -> Result<Option<Offset>, LogError> {
        let name = name();
        if self.segments.len() < 2 {
            return Ok(None);
        }
        if !listing
            .entries
            .iter()
            .any(|it| it.name == name && it.len > 0)
        {
            self.write_contiguous_start(self.active_segment_base())?;
            return Ok(None);
        }
        if listing.has(SEGMENT_LIST_FILE) {
            return Ok(None);
        }
        let content = read_if_present(self.files.disk(), &self.files.path(&name))?;
        let text = content.and_then(|it| String::from_utf8(it).ok());
        Ok(text.and_then(|it| it.strip_suffix('\n')?.parse().ok().map(Offset)))
    }

    /// Creates the file if a compacted log is about to get its second segment.
    pub(crate) fn ensure_contiguous_start(&self) -> Result<(), LogError> {
        let is_needed = self.segments.len() == 1
            && self.may_have_gaps()
            && !self.files.disk().exists(&self.files.path(&name()));
        match is_needed {
            true => self.write_contiguous_start(self.segment_base(0)),
            false => Ok(()),
        }
    }

    fn write_contiguous_start(&self, offset: Offset) -> Result<(), LogError> {
        let path = self.files.path(&name());
        let file = self.files.disk().open(&path, OpenMode::Truncate);
        let written = file.and_then(|it| it.write_all_at(&[format!("{offset}\n").as_bytes()], 0));
        allow_shortage(written.context(|| format!("writing {}", path.display()))).map(drop)
    }
}
