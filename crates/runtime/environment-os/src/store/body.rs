//! Reads the body of an upload part by part, at a limited rate.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{Frame, Piece};
use environment::{PUT_MEMORY_BYTES, StoreError};
use tokio::time::Instant;

use super::{Result, blocking, within};

/// The size of every part but the last. S3 accepts no smaller parts.
const PART_BYTES: u64 = 5 << 20;
/// The number of parts that one upload may hold in memory.
pub(super) const PARTS_IN_MEMORY: usize = (PUT_MEMORY_BYTES / PART_BYTES) as usize;

pub(super) struct Body {
    frame: Arc<Frame>,
    len: u64,
    position: u64,
    max_bytes_per_second: Option<u64>,
    /// When the rate limit has covered the parts read so far.
    next_part_at: Instant,
}

impl Body {
    pub(super) fn new(frame: Frame, max_bytes_per_second: Option<u64>) -> Self {
        Self {
            len: frame.len(),
            frame: Arc::new(frame),
            position: 0,
            max_bytes_per_second,
            next_part_at: Instant::now(),
        }
    }

    pub(super) fn is_multipart(&self) -> bool {
        self.len > PART_BYTES
    }

    pub(super) fn has_remaining(&self) -> bool {
        self.position < self.len
    }

    /// Waits until the parts read so far are within the rate limit.
    pub(super) async fn wait_for_quota(&self) {
        if self.next_part_at > Instant::now() {
            tokio::time::sleep_until(self.next_part_at).await;
        }
    }

    /// Returns the next part. The timeout does not include the wait for the rate limit.
    pub(super) async fn next_part(&mut self, timeout: Duration) -> Result<Bytes> {
        self.wait_for_quota().await;
        let (frame, position) = (Arc::clone(&self.frame), self.position);
        let len = PART_BYTES.min(self.len - position);
        self.position += len;
        if let Some(rate) = self.max_bytes_per_second {
            let nanos = len * 1_000_000_000 / rate.max(1);
            self.next_part_at = Instant::now() + Duration::from_nanos(nanos);
        }
        within(timeout, blocking(move || read_range(&frame, position, len))).await
    }
}

fn read_range(frame: &Frame, mut skip: u64, len: u64) -> Result<Bytes> {
    let mut buffer = vec![0; len as usize];
    let mut unfilled = &mut buffer[..];
    for piece in &frame.pieces {
        let start = skip.min(piece.len());
        skip -= start;
        let count = (piece.len() - start).min(unfilled.len() as u64) as usize;
        let (target, rest) = unfilled.split_at_mut(count);
        unfilled = rest;
        match piece {
            _ if count == 0 => {}
            Piece::Bytes(bytes) => target.copy_from_slice(&bytes[start as usize..][..count]),
            Piece::File(range) => (range.source.read_exact_at(target, range.position + start))
                .map_err(|error| {
                    StoreError::Failed(format!("cannot read a local file: {error}"))
                })?,
        }
    }
    Ok(buffer.into())
}
