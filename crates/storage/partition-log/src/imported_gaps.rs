//! The gaps between the segments of a log that Kafka or an earlier release has left.
//!
//! Such a gap is either a lost segment, or the trace of a former compaction. Only another replica
//! or the object store can tell. The gap is therefore a corrupt range like that of any lost
//! segment, except that the parts which exist nowhere can be *accepted*. Those become
//! [skipped gaps](crate::skipped_gaps), and the log then counts as compacted.

use std::fmt;
use std::ops::Range;

use types::{BrokerId, Offset};

use crate::corruption::CorruptRange;
use crate::error::{LogError, allow_shortage};
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::lost_markers::TransactionOutcomes;
use crate::segment_list::flush_list;

/// The first word of a gap's line in `damaged-ranges`. Earlier releases skip such lines.
const KIND_PLAIN: &str = "imported";
const KIND_COMPACTED: &str = "imported-compacted";

/// Missing offsets that may never have had records on this replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportedGap {
    pub offsets: Range<Offset>,
    /// Whether compaction has removed later records of this log. Those may be the tombstones or
    /// transaction markers for the records of the gap, which must therefore not be filled.
    pub is_compacted: bool,
    /// The other replicas at the time of the import. They may have the records even after their
    /// removal from the partition.
    pub replicas: Vec<BrokerId>,
}

impl ImportedGap {
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let mut words = line.split_whitespace();
        let kind = (words.next()).filter(|it| [KIND_PLAIN, KIND_COMPACTED].contains(it))?;
        let mut offset = || words.next()?.parse().ok().map(Offset);
        let offsets = offset()?..offset()?;
        let replicas = words.map(|it| it.parse().ok().map(BrokerId));
        Some(Self {
            offsets,
            is_compacted: kind == KIND_COMPACTED,
            replicas: replicas.collect::<Option<_>>()?,
        })
    }
}

impl fmt::Display for ImportedGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Range { start, end } = self.offsets;
        let kind = if self.is_compacted {
            KIND_COMPACTED
        } else {
            KIND_PLAIN
        };
        write!(f, "{kind} {start} {end}")?;
        self.replicas.iter().try_for_each(|id| write!(f, " {id}"))
    }
}

impl PartitionLog {
    /// Returns whether the gaps of a log that is being opened may be from Kafka or an earlier
    /// release.
    pub(crate) fn may_have_imported_gaps(&self, listing: &DirectoryListing) -> bool {
        !self.files.is_metadata_log()
            && (listing.is_imported() || self.files.environment.is_imported)
    }

    /// Marks the offsets from `start` to the next segment as an imported gap, unless they are
    /// deleted or known to be corrupt.
    pub(crate) fn mark_imported_gap(
        &mut self,
        start: Offset,
        is_compacted: bool,
        replicas: &[BrokerId],
    ) {
        let index = self.segment_index_for(start);
        if let Some(index) = index.filter(|it| self.is_new_gap(*it, start)) {
            let start = start.max(self.log_start);
            self.imported_gaps.push(ImportedGap {
                offsets: start..self.segment_end(index),
                is_compacted,
                replicas: replicas.to_vec(),
            });
            self.mark_gap_as_lost(index, start);
        }
    }

    /// Returns the parts of the imported gaps that are neither repaired nor accepted, in ascending
    /// order. Each starts a corrupt range.
    pub fn imported_gaps(&self) -> impl Iterator<Item = ImportedGap> {
        self.corrupt_ranges.iter().filter_map(|range| {
            let gap = self.imported_gap_of(range)?;
            Some(ImportedGap {
                offsets: range.offsets.start..range.offsets.end.min(gap.offsets.end),
                ..gap.clone()
            })
        })
    }

    /// Returns the corrupt ranges that do not start with an imported gap, in ascending order.
    pub fn confirmed_corrupt_ranges(&self) -> impl Iterator<Item = Range<Offset>> {
        let ranges = self.corrupt_ranges.iter();
        let confirmed = ranges.filter(|it| self.imported_gap_of(it).is_none());
        confirmed.map(|it| it.offsets.clone())
    }

    fn imported_gap_of(&self, range: &CorruptRange) -> Option<&ImportedGap> {
        let mut gaps = self.imported_gaps.iter();
        gaps.find(|it| range.bytes.is_empty() && it.offsets.contains(&range.offsets.start))
    }

    /// Forgets the offsets that are no longer corrupt. If those are lost again, they had records.
    pub(crate) fn trim_imported_gaps(&mut self) {
        self.imported_gaps.retain_mut(|gap| {
            let mut corrupt = self.corrupt_ranges.iter().map(|it| &it.offsets);
            let first = corrupt.find(|it| it.end > gap.offsets.start);
            gap.offsets.start = first.map_or(Offset::MAX, |it| it.start.max(gap.offsets.start));
            !gap.offsets.is_empty()
        });
    }

    /// Returns the first offset after the imported gaps, if `offset` is in one.
    #[must_use]
    pub fn end_of_imported_gap(&self, offset: Offset) -> Option<Offset> {
        self.imported_gaps().fold(None, |end, gap| {
            match gap.offsets.contains(&end.unwrap_or(offset)) {
                true => Some(gap.offsets.end),
                false => end,
            }
        })
    }

    /// Lets reads skip `offsets`, if they are still the first ones of an imported gap (blocking).
    /// Returns the number of [lost markers](crate::lost_markers) that were written there, or `None`
    /// if the gap has changed.
    ///
    /// Without `outcomes`, the rest of the gap may abort any transaction, and no marker is written.
    pub fn accept_imported_gap(
        &mut self,
        mut offsets: Range<Offset>,
        outcomes: Option<&TransactionOutcomes>,
    ) -> Result<Option<usize>, LogError> {
        if self.files.is_closed() {
            return Err(LogError::Closed);
        }
        let is_same =
            |it: &ImportedGap| it.offsets.start == offsets.start && offsets.end <= it.offsets.end;
        let Some(gap) = self.imported_gaps().find(is_same) else {
            return Ok(None);
        };
        let markers = match outcomes.filter(|_| !gap.is_compacted) {
            Some(outcomes) => self.replace_lost_markers(&offsets, gap.offsets.end, outcomes)?,
            None => 0,
        };
        offsets.start = offsets.start + markers as i64;
        if !offsets.is_empty() {
            match gap.is_compacted {
                true => self.mark_compacted()?,
                false => self.add_skipped_gap(offsets.clone())?,
            }
            self.skip_offsets(&offsets)?;
        }
        Ok(Some(markers))
    }

    /// Removes `offsets` from the start of their corrupt range.
    fn skip_offsets(&mut self, offsets: &Range<Offset>) -> Result<(), LogError> {
        // After a crash, a gap behind a repaired segment that the list lacks would count as lost.
        flush_list(self.rewrite_segment_list()?)?;
        let before = self.corrupt_ranges.clone();
        self.corrupt_ranges.retain_mut(|range| {
            if range.offsets.start == offsets.start {
                range.offsets.start = offsets.end;
                return !range.offsets.is_empty();
            }
            true
        });
        self.position_cache.clear();
        self.open_transaction_cache.clear();
        // The replay after an earlier repair has stopped at these offsets.
        if let Err(error) = self.retry_skipping_corruption(|it| it.rebuild_derived_state(offsets)) {
            self.corrupt_ranges = before;
            return Err(error);
        }
        allow_shortage(self.save_corrupt_ranges()).map(drop)
    }
}
