//! Limits the memory and the rate of the responses that carry remote records.

use std::any::Any;
use std::io;
// Uses `std` locks and atomics, because the driver reads and drops the responses.
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock, Weak};
use std::time::Duration;

use codec::{External, FileRange, Piece, Records};
use tier_core::ByteQuota;
use types::Instant;

use crate::locked;
use crate::runtime::sync::Mutex;

/// How long a client may take to receive its records while other readers wait for their memory.
const SEND_TIME_MAX: Duration = Duration::from_secs(10);
/// The number of responses of the largest size that fit into the memory.
const LARGEST_RESPONSES: u64 = 8;

/// The responses that have not been sent yet.
pub(super) struct Responses {
    capacity: u64,
    used: Arc<AtomicU64>,
    /// Each buffer with its creation time.
    buffers: Mutex<Vec<(Instant, Weak<Buffer>)>>,
    quota: Mutex<ByteQuota>,
}

/// Records that count against [`Responses::used`]. The driver reads them like a file, so their
/// memory can be taken back: the read then fails, which closes the connection.
#[derive(Debug)]
struct Buffer {
    bytes: RwLock<Vec<u8>>,
    used: Arc<AtomicU64>,
}

impl Buffer {
    fn release(&self) {
        let mut bytes = self.bytes.write().unwrap_or_else(PoisonError::into_inner);
        let size = std::mem::take(&mut *bytes).len() as u64;
        self.used.fetch_sub(size, Ordering::Relaxed);
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        self.release();
    }
}

impl External for Buffer {
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        let bytes = self.bytes.read().unwrap_or_else(PoisonError::into_inner);
        let rest = usize::try_from(position)
            .ok()
            .and_then(|it| bytes.get(it..));
        let Some(source) = rest.and_then(|it| it.get(..buffer.len())) else {
            let reason = "the client was too slow to receive remote records while others waited";
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, reason));
        };
        buffer.copy_from_slice(source);
        Ok(())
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
            buffers: Mutex::default(),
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
        let mut buffers = locked(&self.buffers);
        let stalled = buffers.extract_if(.., |(created, _)| *created + SEND_TIME_MAX <= now);
        stalled
            .filter_map(|(_, it)| it.upgrade())
            .for_each(|it| it.release());
    }

    pub(super) fn is_throttled(&self, rate: Option<u64>, now: Instant) -> bool {
        locked(&self.quota).is_exceeded(rate, now)
    }

    /// Copies batches out of the cache, so that a slow client holds no more than its response.
    pub(super) fn build(&self, batches: &[&[u8]], rate: Option<u64>, now: Instant) -> Records {
        let bytes = batches.concat();
        let len = bytes.len() as u64;
        if len == 0 {
            return Records::default();
        }
        locked(&self.quota).charge(len, rate, now);
        self.used.fetch_add(len, Ordering::Relaxed);
        let source = Arc::new(Buffer {
            bytes: RwLock::new(bytes),
            used: Arc::clone(&self.used),
        });
        let mut buffers = locked(&self.buffers);
        buffers.retain(|(_, it)| it.strong_count() > 0);
        buffers.push((now, Arc::downgrade(&source)));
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
        let stalled = responses.build(&[&[1; 60]], None, start);
        let recent = responses.build(&[&[2; 20], &[3; 10]], None, start + SEND_TIME_MAX / 2);
        assert_eq!(responses.room(), 10);
        responses.reclaim(start + SEND_TIME_MAX);
        assert_eq!(responses.room(), 70);
        assert!(stalled.into_bytes().is_err());
        assert_eq!(recent.into_bytes().expect("intact")[19..21], [2, 3]);
        assert_eq!(responses.room(), 100);
    }
}
