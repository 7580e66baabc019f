//! Counters that many threads can increment concurrently.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

/// Number of shards: a power of two that covers the usual number of concurrent writers.
pub(crate) const SHARDS: usize = 8;

/// A counter sharded across cache lines to avoid contention. Each thread always uses the same
/// shard.
#[derive(Debug, Default)]
pub struct Counter {
    shards: [Shard; SHARDS],
}

/// Aligned to a cache line to prevent false sharing.
#[derive(Debug, Default)]
#[repr(align(64))]
struct Shard(AtomicU64);

static NEXT_SHARD: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static MINE: Cell<usize> = Cell::new(NEXT_SHARD.fetch_add(1, Ordering::Relaxed) % SHARDS);
}

/// Returns the shard of the current thread, or shard 0 if the thread is exiting and its
/// thread-local storage is gone.
pub(crate) fn shard_index() -> usize {
    MINE.try_with(Cell::get).unwrap_or(0)
}

impl Counter {
    /// Adds `count`, wrapping at 2^64.
    pub fn add(&self, count: u64) {
        if let Some(shard) = self.shards.get(shard_index()) {
            shard.0.fetch_add(count, Ordering::Relaxed);
        }
    }

    pub fn increment(&self) {
        self.add(1);
    }

    /// Returns the total. Concurrent additions may not be included.
    #[must_use]
    pub fn sum(&self) -> u64 {
        let shards = self.shards.iter();
        shards.fold(0, |sum, shard| {
            sum.wrapping_add(shard.0.load(Ordering::Relaxed))
        })
    }
}

/// An unsharded 8-byte counter for metrics with thousands of instances. Concurrent writers contend
/// for its cache line.
#[derive(Debug, Default)]
pub struct SmallCounter(AtomicU64);

impl SmallCounter {
    /// Adds `count`, wrapping at 2^64.
    pub fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    pub fn increment(&self) {
        self.add(1);
    }

    #[must_use]
    pub fn sum(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_increments_are_all_counted() {
        let counter = Counter::default();
        std::thread::scope(|scope| {
            for _ in 0..20 {
                scope.spawn(|| (0..1000).for_each(|_| counter.increment()));
            }
        });
        counter.add(5);
        assert_eq!(counter.sum(), 20_005);
    }

    #[test]
    fn shards_occupy_separate_cache_lines() {
        assert_eq!(std::mem::size_of::<Counter>(), SHARDS * 64);
    }
}
