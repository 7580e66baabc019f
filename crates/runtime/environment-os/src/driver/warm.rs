//! Loads file ranges into the page cache before they are sent. The reads run in a thread pool, so a
//! slow disk delays only the connections that read from that disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

use codec::FileRange;
use codec::framing::FrameWriter;

use super::pool::DiskPools;
use crate::OsFile;

const CHUNK_BYTES: u64 = 256 << 10;

/// Tracks whether the next file range of a connection is in the page cache.
#[derive(Debug, Default)]
pub(super) struct CacheWarmer {
    /// The file and position of the range that was last checked.
    checked_range: Option<(usize, u64)>,
    /// Present while the range is being loaded; becomes `true` when loading has finished.
    done: Option<Arc<AtomicBool>>,
}

impl CacheWarmer {
    /// Returns whether the next data to send is in memory, judging by its first and last byte. If
    /// not, starts loading it and wakes `waker` when done.
    pub(super) fn is_warm(
        &mut self,
        writer: &FrameWriter,
        pools: &DiskPools,
        waker: &Waker,
    ) -> bool {
        let Some(range) = writer.front_file() else {
            return true;
        };
        let front = (
            Arc::as_ptr(&range.source).cast::<()>() as usize,
            range.position,
        );
        if self.checked_range == Some(front) {
            let done = self
                .done
                .as_ref()
                .is_none_or(|done| done.load(Ordering::SeqCst));
            if done {
                self.done = None;
            }
            return done;
        }
        self.checked_range = Some(front);
        self.done = None;
        let Some(file) = range.source.as_any().downcast_ref::<OsFile>() else {
            return true;
        };
        if file.is_in_memory(range.position, range.len) {
            return true;
        }
        let done = Arc::new(AtomicBool::new(false));
        self.done = Some(done.clone());
        let (range, waker, device) = (range.clone(), waker.clone(), file.device());
        pools.run(device, move || {
            load_into_page_cache(&range);
            done.store(true, Ordering::SeqCst);
            waker.wake();
        });
        false
    }

    /// Forgets the checked range. Must be called after each write, because the write changes which
    /// range is sent next.
    pub(super) fn reset(&mut self) {
        *self = Self::default();
    }
}

/// Reads a range into the page cache. A read error is recorded in the file handle and reported by
/// the next fetch.
fn load_into_page_cache(range: &FileRange) {
    let mut chunk = vec![0; usize::try_from(range.len.min(CHUNK_BYTES)).unwrap_or(0)];
    let mut done = 0;
    while done < range.len {
        let len = (range.len - done).min(CHUNK_BYTES);
        let chunk = chunk
            .get_mut(..usize::try_from(len).unwrap_or(0))
            .unwrap_or_default();
        if range
            .source
            .read_exact_at(chunk, range.position + done)
            .is_err()
        {
            return;
        }
        done += len;
    }
}
