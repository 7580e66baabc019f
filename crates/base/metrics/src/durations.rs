//! A concurrent latency histogram that reports quantiles.
//!
//! Buckets are log-linear: one per microsecond below 16 µs, then four per power of two. A reported
//! quantile therefore exceeds the true value by at most 25 %.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::counter;

/// Durations below this many microseconds each have their own bucket.
const EXACT_MICROS: u64 = 16;
/// Number of buckets per power of two for longer durations.
const BUCKETS_PER_DOUBLING: u64 = 4;
/// Enough buckets for 2^32 microseconds, which is more than an hour.
const BUCKET_COUNT: usize = 128;

/// A histogram of durations. Recording a sample neither allocates nor locks.
#[derive(Debug)]
pub struct DurationHistogram {
    shards: [[AtomicU64; BUCKET_COUNT]; counter::SHARDS],
}

impl Default for DurationHistogram {
    fn default() -> Self {
        Self {
            shards: std::array::from_fn(|_| std::array::from_fn(|_| AtomicU64::new(0))),
        }
    }
}

/// The bucket counts of a histogram at one point in time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HistogramSnapshot([u64; BUCKET_COUNT]);

impl Default for HistogramSnapshot {
    fn default() -> Self {
        Self([0; BUCKET_COUNT])
    }
}

impl DurationHistogram {
    pub fn add(&self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let shard = self.shards.get(counter::shard_index());
        if let Some(bucket) = shard.and_then(|shard| shard.get(bucket_index(micros))) {
            bucket.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Returns the current bucket counts. Concurrent samples may not be included.
    #[must_use]
    pub fn snapshot(&self) -> HistogramSnapshot {
        let mut sum = HistogramSnapshot::default();
        for shard in &self.shards {
            for (sum, bucket) in sum.0.iter_mut().zip(shard) {
                *sum = sum.wrapping_add(bucket.load(Ordering::Relaxed));
            }
        }
        sum
    }
}

impl HistogramSnapshot {
    #[must_use]
    pub fn count(&self) -> u64 {
        self.0.iter().sum()
    }

    /// Returns the samples that were recorded after the `earlier` snapshot.
    #[must_use]
    pub fn since(&self, earlier: &Self) -> Self {
        let pairs = self.0.iter().zip(&earlier.0);
        let mut since = Self::default();
        for (since, (now, then)) in since.0.iter_mut().zip(pairs) {
            *since = now.wrapping_sub(*then);
        }
        since
    }

    /// Returns the given quantile (0 to 1), overestimated by at most 25 %, or zero if there are no
    /// samples.
    #[must_use]
    pub fn quantile(&self, fraction: f64) -> Duration {
        let count = self.count();
        #[expect(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "the rank does not have to be exact"
        )]
        let rank = ((count as f64 * fraction).ceil() as u64).clamp(1, count.max(1));
        let mut seen = 0;
        for (bucket, count) in self.0.iter().enumerate() {
            seen += count;
            if seen >= rank {
                return Duration::from_micros(upper_bound(bucket));
            }
        }
        Duration::ZERO
    }
}

fn bucket_index(micros: u64) -> usize {
    let bucket = match micros {
        0..EXACT_MICROS => micros,
        _ => {
            let doubling = u64::from(micros.ilog2());
            let part =
                (micros >> (doubling - BUCKETS_PER_DOUBLING.ilog2() as u64)) % BUCKETS_PER_DOUBLING;
            EXACT_MICROS
                + (doubling - u64::from(EXACT_MICROS.ilog2())) * BUCKETS_PER_DOUBLING
                + part
        }
    };
    usize::try_from(bucket)
        .unwrap_or(usize::MAX)
        .min(BUCKET_COUNT - 1)
}

/// Returns the inclusive upper bound of a bucket, in microseconds.
fn upper_bound(bucket: usize) -> u64 {
    let bucket = bucket as u64;
    if bucket < EXACT_MICROS {
        return bucket;
    }
    let doubling = (bucket - EXACT_MICROS) / BUCKETS_PER_DOUBLING + u64::from(EXACT_MICROS.ilog2());
    let part = (bucket - EXACT_MICROS) % BUCKETS_PER_DOUBLING;
    (1 << doubling) + (part + 1) * (1 << doubling) / BUCKETS_PER_DOUBLING - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_bound_exceeds_sample_by_at_most_25_percent() {
        let mut before = 0;
        for micros in (0..100_000).chain([1 << 20, 1 << 31, (1 << 32) - 1]) {
            let bucket = bucket_index(micros);
            let longest = upper_bound(bucket);
            assert!(bucket >= before, "{micros}");
            assert!(
                longest >= micros && longest - micros <= micros / 4,
                "{micros}: {longest}"
            );
            before = bucket;
        }
        assert_eq!(super::bucket_index(u64::MAX), BUCKET_COUNT - 1);
    }

    #[test]
    fn quantiles_cover_only_samples_since_earlier_snapshot() {
        let durations = DurationHistogram::default();
        assert_eq!(durations.snapshot().quantile(0.5), Duration::ZERO);
        durations.add(Duration::from_secs(1));
        let before = durations.snapshot();
        for millis in 1..=100 {
            durations.add(Duration::from_micros(millis % 10));
        }
        let since = durations.snapshot().since(&before);
        assert_eq!(since.count(), 100);
        assert_eq!(since.quantile(0.5), Duration::from_micros(4));
        assert_eq!(since.quantile(0.99), Duration::from_micros(9));
        assert!(durations.snapshot().quantile(1.0) >= Duration::from_secs(1));
    }
}
