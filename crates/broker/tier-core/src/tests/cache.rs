//! Tests the cache's memory limit and its order of eviction.

use std::time::Duration;

use types::Instant;

use crate::Priority::{Demand, Prefetch};
use crate::{Cache, Lookup};

const BLOCK: u64 = 1 << 20;

fn at(ms: u64) -> Instant {
    Instant(0) + Duration::from_millis(ms)
}

fn full_cache() -> Cache<u8, u8, &'static str> {
    let mut cache = Cache::new(4 * BLOCK);
    for key in 0..4 {
        assert!(cache.reserve(key, BLOCK, Demand, at(0)));
        cache.complete(key, Ok((key, BLOCK)), at(0));
    }
    cache
}

#[test]
fn downloads_are_not_evicted_before_their_readers_had_a_turn() {
    let mut cache = full_cache();
    assert!(!cache.reserve(4, BLOCK, Demand, at(1000)));
    assert_eq!(cache.get(2, Demand, at(1000)), Lookup::Ready(2));
    assert!(!cache.reserve(4, BLOCK, Demand, at(1050)));
    assert!(cache.reserve(4, BLOCK, Demand, at(1100)));
    assert_eq!(cache.get(2, Demand, at(1100)), Lookup::Absent);
    assert_eq!(cache.get(4, Demand, at(1100)), Lookup::Loading);
    assert_eq!((cache.used_bytes(), cache.loading_count()), (4 * BLOCK, 1));
}

#[test]
fn prefetching_leaves_room_for_waiting_readers() {
    let mut cache = full_cache();
    let reserved = [4, 5, 6, 7].map(|key| cache.reserve(key, BLOCK, Prefetch, at(5000)));
    assert_eq!(reserved, [true, true, true, false]);
    assert!(cache.reserve(7, BLOCK, Demand, at(5000)));
    assert!(!cache.reserve(8, BLOCK, Demand, at(60_000)));
}

#[test]
fn failure_releases_its_memory_and_is_reported_for_a_while() {
    let mut cache = full_cache();
    cache.discard(|_, _| true);
    assert!(cache.reserve(0, 4 * BLOCK, Demand, at(0)));
    cache.complete(0, Err("down"), at(0));
    assert!(cache.used_bytes() < BLOCK);
    assert_eq!(cache.get(0, Demand, at(500)), Lookup::Failed("down"));
    assert_eq!(cache.get(0, Demand, at(1000)), Lookup::Absent);
    assert_eq!(cache.used_bytes(), 0);
}
