//! Limits the memory and the rate of the responses that carry remote records.
//!
//! A response refers to the cached blocks, because a copy would delay the other requests of its
//! thread. It is copied only if it is still unsent when the cache may evict those blocks.

use std::any::Any;
use std::io;
// Uses `std` locks and atomics, because the driver reads and drops the responses.
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use codec::{External, FileRange, Piece, Records};
use fail_stop::RwLock;
use tier_core::{ByteQuota, READ_PROTECTION};
use types::Instant;

use crate::locked;
use crate::runtime::sync::Mutex;

/// How long a client may take to receive its records while other readers wait for their memory.
const SEND_TIME_MAX: Duration = Duration::from_secs(10);
/// The number of responses of the largest size that fit into the memory.
const LARGEST_RESPONSES: u64 = 8;
/// Batches that are smaller than this on average are copied, because that is cheaper than sending
/// them separately.
const SHARED_BATCH_BYTES_MIN: u64 = 8 << 10;

/// The responses that have not been sent yet.
pub(super) struct Responses {
    capacity: u64,
    used: Arc<AtomicU64>,
    unsent: Mutex<Vec<Unsent>>,
    quota: Mutex<ByteQuota>,
}

struct Unsent {
    created: Instant,
    buffer: Weak<Buffer>,
    /// Whether the buffer refers to blocks of the cache.
    is_shared: bool,
}

impl Unsent {
    fn may_outlive_blocks(&self, now: Instant) -> bool {
        self.is_shared && self.created + READ_PROTECTION <= now && self.buffer.strong_count() > 0
    }
}

/// Records that count against [`Responses::used`]. The driver reads them like a file, so their
/// memory can be taken back: the read then fails, which closes the connection.
#[derive(Debug)]
struct Buffer {
    parts: RwLock<Vec<Bytes>>,
    used: Arc<AtomicU64>,
}

impl Buffer {
    fn release(&self) {
        let mut parts = self.parts.write();
        let size = total_len(&std::mem::take(&mut *parts));
        self.used.fetch_sub(size, Ordering::Relaxed);
    }

    fn unshare(&self) {
        let copy = self.parts_in_memory(0, u64::MAX).concat();
        let mut parts = self.parts.write();
        if !parts.is_empty() {
            *parts = vec![copy.into()];
        }
    }
}

fn total_len(parts: &[Bytes]) -> u64 {
    parts.iter().map(|it| it.len() as u64).sum()
}

impl Drop for Buffer {
    fn drop(&mut self) {
        self.release();
    }
}

impl External for Buffer {
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        let parts = self.parts_in_memory(position, buffer.len() as u64);
        if total_len(&parts) < buffer.len() as u64 {
            let reason = "the client was too slow to receive remote records while others waited";
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, reason));
        }
        let mut filled = 0;
        for part in parts {
            buffer[filled..][..part.len()].copy_from_slice(&part);
            filled += part.len();
        }
        Ok(())
    }

    fn parts_in_memory(&self, position: u64, len: u64) -> Vec<Bytes> {
        let [mut skip, mut len] =
            [position, len].map(|it| usize::try_from(it).unwrap_or(usize::MAX));
        let parts = self.parts.read();
        let cut = |part: &Bytes| {
            let start = skip.min(part.len());
            let count = len.min(part.len() - start);
            (skip, len) = (skip - start, len - count);
            (count > 0).then(|| part.slice(start..start + count))
        };
        parts.iter().filter_map(cut).collect()
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl Responses {
    pub(super) fn new(capacity: u64) -> Self {
        Self {
            capacity,
            used: Arc::default(),
            unsent: Mutex::default(),
            quota: Mutex::default(),
        }
    }

    pub(super) fn used_bytes(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// Returns the most that one response may hold, unless its first batch is larger.
    pub(super) fn response_bytes_max(&self) -> u64 {
        self.capacity / LARGEST_RESPONSES
    }

    /// Returns the size of the largest batch that can be sent now.
    pub(super) fn room(&self) -> u64 {
        self.capacity.saturating_sub(self.used_bytes())
    }

    /// Takes the memory back from clients that have stopped receiving.
    pub(super) fn reclaim(&self, now: Instant) {
        let mut unsent = locked(&self.unsent);
        let stalled = unsent.extract_if(.., |it| it.created + SEND_TIME_MAX <= now);
        stalled
            .filter_map(|it| it.buffer.upgrade())
            .for_each(|it| it.release());
    }

    /// Returns whether a response may keep blocks in memory that the cache has evicted.
    pub(super) fn may_hold_evicted_blocks(&self, now: Instant) -> bool {
        locked(&self.unsent)
            .iter()
            .any(|it| it.may_outlive_blocks(now))
    }

    /// Copies those responses, so that a slow client holds no more memory than its records.
    pub(super) fn release_evicted_blocks(&self, now: Instant) {
        let mut buffers = Vec::new();
        for unsent in locked(&self.unsent)
            .iter_mut()
            .filter(|it| it.may_outlive_blocks(now))
        {
            unsent.is_shared = false;
            buffers.extend(unsent.buffer.upgrade());
        }
        buffers.iter().for_each(|it| it.unshare());
    }

    pub(super) fn is_throttled(&self, rate: Option<u64>, now: Instant) -> bool {
        locked(&self.quota).is_exceeded(rate, now)
    }

    /// Creates a response from batches that were just taken from the cache.
    pub(super) fn build(&self, batches: Vec<Bytes>, rate: Option<u64>, now: Instant) -> Records {
        let len = total_len(&batches);
        if len == 0 {
            return Records::default();
        }
        locked(&self.quota).charge(len, rate, now);
        self.used.fetch_add(len, Ordering::Relaxed);
        let is_shared = len / batches.len() as u64 >= SHARED_BATCH_BYTES_MIN;
        let source = Arc::new(Buffer {
            parts: RwLock::new(if is_shared {
                batches
            } else {
                vec![batches.concat().into()]
            }),
            used: Arc::clone(&self.used),
        });
        let mut unsent = locked(&self.unsent);
        unsent.retain(|it| it.buffer.strong_count() > 0);
        unsent.push(Unsent {
            created: now,
            buffer: Arc::downgrade(&source),
            is_shared,
        });
        let pieces = vec![Piece::File(FileRange {
            source,
            position: 0,
            len,
        })];
        Records { pieces }
    }
}

#[cfg(all(test, not(feature = "schedules")))]
mod tests {
    use super::*;

    #[test]
    fn only_a_stalled_response_loses_its_memory() {
        let (responses, start) = (Responses::new(100), Instant(0));
        let stalled = responses.build(vec![vec![1; 60].into()], None, start);
        let batches = vec![vec![2; 20].into(), vec![3; 10].into()];
        let recent = responses.build(batches, None, start + SEND_TIME_MAX / 2);
        assert_eq!(responses.room(), 10);
        responses.reclaim(start + SEND_TIME_MAX);
        assert_eq!(responses.room(), 70);
        assert!(stalled.into_bytes().is_err());
        assert_eq!(recent.into_bytes().expect("intact")[19..21], [2, 3]);
        assert_eq!(responses.room(), 100);
    }

    /// Returns a block, and a response with two batches that are separate in it.
    fn shared_response(responses: &Responses) -> (Bytes, Records, Vec<u8>) {
        let block: Bytes = (0..50_000_u32).map(|it| (it % 251) as u8).collect();
        let batches = vec![block.slice(..10_000), block.slice(20_000..30_000)];
        let content = batches.concat();
        (block, responses.build(batches, None, Instant(0)), content)
    }

    #[test]
    fn unsent_response_releases_its_block_once_that_can_be_evicted() {
        let responses = Responses::new(100_000);
        let (block, records, content) = shared_response(&responses);
        assert!(!responses.may_hold_evicted_blocks(Instant(0)) && !block.is_unique());
        let later = Instant(0) + READ_PROTECTION;
        assert!(responses.may_hold_evicted_blocks(later));
        responses.release_evicted_blocks(later);
        assert!(!responses.may_hold_evicted_blocks(later) && block.is_unique());
        assert_eq!(responses.used_bytes(), 20_000);
        assert_eq!(records.into_bytes().expect("intact"), content);
    }

    #[test]
    fn any_range_of_a_response_can_be_read() {
        let (_, records, content) = shared_response(&Responses::new(100_000));
        let [Piece::File(range)] = &records.pieces[..] else {
            panic!("not one range");
        };
        for (start, len) in [(0, 20_000), (9_999, 2), (10_000, 5), (19_999, 1)] {
            let mut read = vec![0; len];
            range.source.read_exact_at(&mut read, start as u64).unwrap();
            assert_eq!(read, content[start..][..len]);
        }
        assert!(range.source.read_exact_at(&mut [0; 2], 19_999).is_err());
    }
}
