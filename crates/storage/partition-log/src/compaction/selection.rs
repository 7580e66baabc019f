//! Kafka's rules for choosing the segments to clean and grouping them into new segments.

use std::ops::Range;

use types::Offset;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CleanableRange {
    pub first_dirty_offset: Offset,
    /// Exclusive end of the cleanable range. Always a segment's base offset.
    pub end_offset: Offset,
    /// Total size of the segments that were cleaned before.
    pub clean_bytes: u64,
    pub dirty_bytes: u64,
    /// Whether `max.compaction.lag.ms` requires cleaning now.
    pub is_overdue: bool,
    /// Whether the topic has a `max.compaction.lag.ms`, and a tombstone may have expired.
    pub has_expired_tombstones: bool,
}

impl CleanableRange {
    /// Returns the ratio that is compared with `min.cleanable.dirty.ratio`.
    #[must_use]
    pub fn dirty_ratio(&self) -> f64 {
        let total = self.clean_bytes + self.dirty_bytes;
        self.dirty_bytes as f64 / total.max(1) as f64
    }

    /// Returns whether the log needs cleaning, given its `min.cleanable.dirty.ratio`.
    #[must_use]
    pub fn is_due(&self, dirty_ratio_min: f64) -> bool {
        self.dirty_bytes > 0 && (self.is_overdue || self.dirty_ratio() > dirty_ratio_min)
    }
}

/// Returns the cleanable range from the first dirty offset `from` up to, but excluding, the segment
/// that contains `end`. `segments` yields base offsets and sizes.
pub(super) fn cleanable(
    from: Offset,
    end: Offset,
    active: Offset,
    segments: impl Iterator<Item = (Offset, u64)> + Clone,
) -> Option<CleanableRange> {
    let end = end.max(from);
    let end_segment = segments.clone().take_while(|(base, _)| *base <= end).last();
    let below = end_segment.map_or(active, |(base, _)| base).min(active);
    if below <= from {
        return None;
    }
    // A partially cleaned segment counts as both clean and dirty.
    let first = segments.clone().take_while(|(base, _)| *base <= from);
    let first = first.last().map_or(from, |(base, _)| base);
    let bytes = |range: Range<Offset>| -> u64 {
        let within = segments.clone().filter(|(base, _)| range.contains(base));
        within.map(|(_, size)| size).sum()
    };
    Some(CleanableRange {
        first_dirty_offset: from,
        end_offset: below,
        clean_bytes: bytes(Offset(i64::MIN)..from),
        dirty_bytes: bytes(first..below),
        is_overdue: false,
        has_expired_tombstones: false,
    })
}

/// The sizes and offsets that limit how segments can be merged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct SegmentSizes {
    pub(super) base: Offset,
    /// Base offset of the next segment.
    pub(super) end: Offset,
    pub(super) bytes: u64,
    pub(super) offset_index_bytes: u64,
    pub(super) time_index_bytes: u64,
}

/// Groups adjacent segments while their total fits into one segment. Returns index ranges into
/// `segments`.
pub(super) fn group_segments(
    segments: &[SegmentSizes],
    segment_bytes: u64,
    segment_index_bytes: u64,
) -> Vec<Range<usize>> {
    let mut groups: Vec<Range<usize>> = Vec::new();
    let mut current_group: Option<SegmentSizes> = None;
    for (index, next) in segments.iter().enumerate() {
        let joined = current_group.map(|group| SegmentSizes {
            base: group.base,
            end: next.end,
            bytes: group.bytes + next.bytes,
            offset_index_bytes: group.offset_index_bytes + next.offset_index_bytes,
            time_index_bytes: group.time_index_bytes + next.time_index_bytes,
        });
        let fits = joined.filter(|joined| {
            joined.bytes <= segment_bytes
                && joined.offset_index_bytes <= segment_index_bytes
                && joined.time_index_bytes <= segment_index_bytes
                && (next.bytes == 0 || joined.end - joined.base <= 1 + i64::from(i32::MAX))
        });
        match (fits, groups.last_mut()) {
            (Some(joined), Some(group)) => {
                group.end = index + 1;
                current_group = Some(joined);
            }
            _ => {
                groups.push(index..index + 1);
                current_group = Some(*next);
            }
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEGMENTS: [(Offset, u64); 4] = [
        (Offset(0), 100),
        (Offset(10), 200),
        (Offset(20), 400),
        (Offset(30), 50),
    ];

    fn cleanable_range(from: i64, end: i64) -> Option<(i64, u64, u64)> {
        let found = cleanable(Offset(from), Offset(end), Offset(30), SEGMENTS.into_iter());
        found.map(|it| (it.end_offset.0, it.clean_bytes, it.dirty_bytes))
    }

    #[test]
    fn cleanable_range_ends_at_last_complete_inactive_segment() {
        assert_eq!(cleanable_range(0, 30), Some((30, 0, 700)));
        assert_eq!(cleanable_range(0, 99), Some((30, 0, 700)));
        assert_eq!(cleanable_range(0, 29), Some((20, 0, 300)));
        assert_eq!(cleanable_range(10, 30), Some((30, 100, 600)));
        assert_eq!(cleanable_range(0, 9), None);
        assert_eq!(cleanable_range(20, 25), None);
        assert_eq!(cleanable_range(30, 30), None);
    }

    #[test]
    fn partially_cleaned_segment_counts_as_clean_and_dirty() {
        assert_eq!(cleanable_range(15, 30), Some((30, 300, 600)));
        let half = cleanable(Offset(20), Offset(30), Offset(30), SEGMENTS.into_iter());
        let half = half.expect("there is something");
        assert!(half.is_due(0.5) && !half.is_due(0.6));
        let overdue = CleanableRange {
            is_overdue: true,
            ..half
        };
        assert!(overdue.is_due(1.0));
    }

    fn segment_sizes(base: i64, end: i64, bytes: u64) -> SegmentSizes {
        SegmentSizes {
            base: Offset(base),
            end: Offset(end),
            bytes,
            offset_index_bytes: 8,
            time_index_bytes: 12,
        }
    }

    #[test]
    fn adjacent_segments_are_grouped_within_size_limits() {
        let far = 1 << 40;
        let segments = [
            segment_sizes(0, 10, 400),
            segment_sizes(10, 20, 600),
            segment_sizes(20, 30, 1),
            segment_sizes(30, 40, 2000),
            segment_sizes(40, far, 10),
            segment_sizes(far, far + 5, 10),
        ];
        assert_eq!(
            group_segments(&segments, 1000, 1000),
            [0..2, 2..3, 3..4, 4..5, 5..6]
        );
        assert_eq!(
            group_segments(&segments, 1000, 12),
            [0..1, 1..2, 2..3, 3..4, 4..5, 5..6]
        );
        assert_eq!(group_segments(&segments[..4], 9000, 24), [0..2, 2..4]);
        assert_eq!(group_segments(&[], 1000, 1000), []);
    }
}
