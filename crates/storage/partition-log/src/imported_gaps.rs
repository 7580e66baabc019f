//! The gaps between the segments of a log that Kafka or an earlier release has left.
//!
//! Such a gap is either a lost segment, or the trace of a former compaction. Only another copy of
//! the log can tell. The gap is therefore a corrupt range like that of any lost segment, except
//! that the parts which no copy has can be *accepted*. The log then counts as compacted.

use std::fmt;
use std::ops::Range;

use types::{BrokerId, Offset};

use crate::error::{LogError, allow_shortage};
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;

/// The first word of a gap's line in `damaged-ranges`. Earlier releases skip such a line.
const LINE_PREFIX: &str = "imported";

/// Missing offsets that may never have had records on this replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportedGap {
    pub offsets: Range<Offset>,
    /// The other replicas at the time of the import. They may have the records even after their
    /// removal from the partition.
    pub replicas: Vec<BrokerId>,
}

impl ImportedGap {
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let mut words = line.strip_prefix(LINE_PREFIX)?.split_whitespace();
        let mut offset = || words.next()?.parse().ok().map(Offset);
        let offsets = offset()?..offset()?;
        let replicas = words.map(|it| it.parse().ok().map(BrokerId));
        Some(Self {
            offsets,
            replicas: replicas.collect::<Option<_>>()?,
        })
    }
}

impl fmt::Display for ImportedGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Range { start, end } = self.offsets;
        write!(f, "{LINE_PREFIX} {start} {end}")?;
        self.replicas.iter().try_for_each(|id| write!(f, " {id}"))
    }
}

impl PartitionLog {
    /// Returns whether the gaps of a log that is being opened may be from Kafka or an earlier
    /// release.
    pub(crate) fn may_have_imported_gaps(&self, listing: &DirectoryListing) -> bool {
        listing.is_imported() || self.files.environment.is_imported
    }

    /// Marks the gaps that no file explains as corrupt. `starts` has those that recovery has found.
    pub(crate) fn mark_imported_gaps(
        &mut self,
        listing: &DirectoryListing,
        mut starts: Vec<Offset>,
        replicas: &[BrokerId],
    ) -> Result<(), LogError> {
        if self.may_have_imported_gaps(listing) && !self.may_have_gaps() {
            starts.extend(self.find_gaps(|base| !listing.listed.confirmed.contains(&base))?);
        }
        for start in starts {
            let Some(index) = self.segment_index_for(start) else {
                continue;
            };
            let offsets = start.max(self.log_start)..self.segment_end(index);
            if !offsets.is_empty() && self.corrupt_range_at(offsets.start).is_none() {
                let (start, replicas) = (offsets.start, replicas.to_vec());
                self.imported_gaps.push(ImportedGap { offsets, replicas });
                self.mark_gap_as_lost(index, start)?;
            }
        }
        Ok(())
    }

    /// Returns the parts of the imported gaps that are neither repaired nor accepted, in ascending
    /// order. Each starts a corrupt range.
    pub fn imported_gaps(&self) -> impl Iterator<Item = ImportedGap> {
        let missing = self.corrupt_ranges.iter().filter(|it| it.bytes.is_empty());
        missing.filter_map(|range| {
            let Range { start, end } = range.offsets;
            let gap = (self.imported_gaps.iter()).find(|it| it.offsets.contains(&start))?;
            Some(ImportedGap {
                offsets: start..end.min(gap.offsets.end),
                replicas: gap.replicas.clone(),
            })
        })
    }

    /// Returns the corrupt ranges that do not start with an imported gap, in ascending order.
    pub fn confirmed_corrupt_ranges(&self) -> impl Iterator<Item = Range<Offset>> {
        let ranges = self.corrupt_ranges.iter().map(|it| it.offsets.clone());
        ranges.filter(|range| (self.imported_gaps()).all(|it| it.offsets.start != range.start))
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

    /// Returns `offset`, or the end of the imported gaps that have it. Another replica that
    /// compares a gap of its own must be able to read from there.
    #[must_use]
    pub fn skip_imported_gaps(&self, offset: Offset) -> Offset {
        self.imported_gaps()
            .fold(offset, |next, gap| match gap.offsets.contains(&next) {
                true => gap.offsets.end,
                false => next,
            })
    }

    /// Lets reads skip `offsets`, if they are still the first ones of an imported gap (blocking).
    /// Returns whether they are.
    pub fn accept_imported_gap(&mut self, offsets: Range<Offset>) -> Result<bool, LogError> {
        if self.files.is_closed() {
            return Err(LogError::Closed);
        }
        let is_same =
            |it: ImportedGap| it.offsets.start == offsets.start && offsets.end <= it.offsets.end;
        if !self.imported_gaps().any(is_same) {
            return Ok(false);
        }
        self.mark_compacted()?;
        self.corrupt_ranges.retain_mut(|range| {
            if range.offsets.start != offsets.start {
                return true;
            }
            range.offsets.start = offsets.end;
            !range.offsets.is_empty()
        });
        self.position_cache.clear();
        self.open_transaction_cache.clear();
        allow_shortage(self.save_corrupt_ranges())?;
        Ok(true)
    }
}
