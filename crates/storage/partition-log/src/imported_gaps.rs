//! The gaps between the segments of a log that Kafka or an earlier release has left.
//!
//! Such a gap is either a lost segment, or the trace of a former compaction. Only another copy of
//! the log can tell. The gap is therefore a corrupt range like that of any lost segment, except
//! that the parts which no copy has can be *accepted*. The log then counts as compacted.

use std::fmt;
use std::ops::Range;

use types::{BrokerId, Offset};

use crate::corruption::CorruptRange;
use crate::error::{LogError, allow_shortage};
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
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

    /// Marks the gaps that neither a file nor compaction explains as corrupt. Those at `crash_gaps`
    /// may be lost tails, even in a compacted log.
    pub(crate) fn mark_imported_gaps(
        &mut self,
        listing: &DirectoryListing,
        crash_gaps: &[Offset],
        replicas: &[BrokerId],
    ) -> Result<(), LogError> {
        let mut starts = crash_gaps.to_vec();
        if self.may_have_imported_gaps(listing) && !self.may_have_gaps() {
            starts.extend(self.find_gaps(|base| !listing.listed.confirmed.contains(&base))?);
        }
        let compacted_end = self.find_compacted_end(&starts)?;
        for start in starts {
            let (index, is_compacted) = (self.segment_index_for(start), start < compacted_end);
            let Some(index) = index.filter(|_| !is_compacted || crash_gaps.contains(&start)) else {
                continue;
            };
            let start = start.max(self.log_start);
            if start < self.segment_end(index) && self.corrupt_range_at(start).is_none() {
                self.imported_gaps.push(ImportedGap {
                    offsets: start..self.segment_end(index),
                    is_compacted,
                    replicas: replicas.to_vec(),
                });
                self.mark_gap_as_lost(index, start)?;
            }
        }
        Ok(())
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
        // After a crash, a gap behind a repaired segment that the list lacks would count as lost.
        self.replacement_count += 1;
        flush_list(self.save_segment_list()?)?;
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
        if let Err(error) = self.retry_skipping_corruption(|it| it.rebuild_derived_state(&offsets))
        {
            self.corrupt_ranges = before;
            return Err(error);
        }
        allow_shortage(self.save_corrupt_ranges())?;
        Ok(true)
    }
}
