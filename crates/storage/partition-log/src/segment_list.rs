//! The list of a log's segments, which reveals one that was removed with all of its indexes.
//!
//! The list is only evidence, so it may be lost or outdated. But it must not outlive a deletion
//! that leaves no other trace: by compaction or truncation, or of a segment that has a remote copy.
//! Those remove it first. So do Kafka and earlier releases when they open the log, because of its
//! name.

use std::collections::BTreeSet;
use std::sync::Arc;

use environment::{File, OpenMode};
use types::Offset;

use crate::directory::read_if_present;
use crate::error::{IoContext as _, LogError};
use crate::log::PartitionLog;
use crate::names::SEGMENT_LIST_FILE;
use crate::open::DirectoryListing;

const VERSION_LINE: &str = "0\n";

/// The active segment and the number of rewrites when the list was last saved.
pub(crate) type ListVersion = (Offset, u64);

fn checksum(text: &str) -> String {
    crc32c::crc32c(text.as_bytes()).to_string()
}

impl PartitionLog {
    /// Returns the base offsets of the listed segments that neither exist nor were deleted.
    pub(crate) fn load_segment_list(
        &mut self,
        listing: &DirectoryListing,
    ) -> Result<BTreeSet<Offset>, LogError> {
        if !listing
            .entries
            .iter()
            .any(|it| it.name == SEGMENT_LIST_FILE)
        {
            return Ok(BTreeSet::new());
        }
        let content = read_if_present(self.files.disk(), &self.files.path(SEGMENT_LIST_FILE))?;
        let text = String::from_utf8(content.unwrap_or_default()).unwrap_or_default();
        let intact = text
            .split_once('\n')
            .filter(|(crc, rest)| *crc == checksum(rest));
        let lines = intact.and_then(|(_, rest)| rest.strip_prefix(VERSION_LINE));
        let lines = lines.unwrap_or_default().lines();
        let mut bases = BTreeSet::from_iter(lines.filter_map(|it| it.parse().ok().map(Offset)));
        if let Some(last) = bases.last() {
            self.segment_list_version = (*last, self.replacement_count);
        }
        bases.retain(|base| *base >= self.marked_start && self.segment_at(*base).is_none());
        bases.retain(|base| !listing.deleted_segments.contains(base));
        Ok(bases)
    }

    /// Writes the list if it is outdated, and then returns the unflushed file. A lack of space or
    /// file descriptors is not an error.
    pub(crate) fn save_segment_list(&mut self) -> Result<Option<Arc<dyn File>>, LogError> {
        let version = self.current_list_version();
        if version == self.segment_list_version
            || self.segments.len() < 2 && self.segment_list_version == ListVersion::default()
            || self.cleaner_claim.is_active()
            || self.files.is_metadata_log()
        {
            return Ok(None);
        }
        let mut text = VERSION_LINE.to_owned();
        text.extend(self.segments.iter().map(|it| format!("{}\n", it.base)));
        let (path, content) = (
            self.files.path(SEGMENT_LIST_FILE),
            format!("{}\n{text}", checksum(&text)),
        );
        let file = self.files.disk().open(&path, OpenMode::Truncate);
        let written = file.and_then(|it| it.write_all_at(&[content.as_bytes()], 0).map(|()| it));
        match written.context(|| format!("writing {}", path.display())) {
            Ok(file) => {
                self.segment_list_version = version;
                Ok(Some(file))
            }
            Err(error) if error.is_disk_failure() => Err(error),
            Err(_) => Ok(None),
        }
    }

    pub(crate) fn remove_segment_list(&mut self) -> Result<(), LogError> {
        self.segment_list_version = ListVersion::default();
        self.files.remove(SEGMENT_LIST_FILE)
    }

    fn current_list_version(&self) -> ListVersion {
        (self.active_segment_base(), self.replacement_count)
    }
}
