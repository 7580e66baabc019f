//! Splits fetched data into contiguous offset spans, without decompressing it.

use std::ops::Range;

use client::{AbortedFilter, FetchedBatches};
use records::{Batch, BatchError};

use super::decode::DECODED_BYTES_MAX;

/// A batch, or a gap between batches.
pub(super) struct Span {
    pub(super) offsets: Range<i64>,
    /// The maximum timestamp of the batch.
    pub(super) timestamp: i64,
    /// The stored size of the batch.
    pub(super) bytes: usize,
    pub(super) content: Content,
}

pub(super) enum Content {
    Batch(Batch),
    Oversized,
    /// An aborted batch, a control batch, or a gap left by compaction.
    Invisible,
}

/// Returns the spans that overlap `range`, which starts at the fetch offset.
pub(super) fn split_response(
    response: FetchedBatches,
    mut range: Range<i64>,
) -> Result<Vec<Span>, BatchError> {
    let mut spans = Vec::new();
    // Returns whether the range is covered.
    let mut push = |span: Span| {
        if span.offsets.start > range.start {
            let offsets = range.start..span.offsets.start;
            range.start = offsets.end;
            spans.push(Span {
                offsets,
                timestamp: -1,
                bytes: 0,
                content: Content::Invisible,
            });
        }
        if !range.is_empty() && span.offsets.end > range.start {
            range.start = span.offsets.end;
            spans.push(span);
        }
        range.is_empty()
    };
    match response {
        FetchedBatches::Oversized {
            offsets,
            timestamp,
            bytes,
        } => {
            push(Span {
                offsets,
                timestamp,
                bytes,
                content: Content::Oversized,
            });
        }
        FetchedBatches::Data { batches, aborted } => {
            let mut filter = AbortedFilter::new(aborted);
            for batch in Batch::split_stored(batches) {
                if push(batch_span(batch?, &mut filter)?) {
                    break;
                }
            }
        }
    }
    Ok(spans)
}

fn batch_span(batch: Batch, filter: &mut AbortedFilter) -> Result<Span, BatchError> {
    let (header, bytes) = (*batch.header(), batch.bytes().len());
    let content = if filter.should_skip(&batch)? {
        Content::Invisible
    } else if bytes > DECODED_BYTES_MAX {
        Content::Oversized
    } else {
        Content::Batch(batch)
    };
    Ok(Span {
        offsets: header.base_offset.0..header.next_offset().0,
        timestamp: header.max_timestamp.0,
        bytes,
        content,
    })
}
