//! The leader's side of consumer lag: produce rates, and the status of a partition at an offset.
//!
//! Rates come from periodic samples of the high watermark. A status may need a disk read, so
//! queries run on an offload thread. They run one at a time, which leaves the other offload threads
//! to replication however many clients ask.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use lag_core::{FirstUnread, PartitionStatus, RateMeter, RetentionDeadline, RetentionLimit};
use partition_log::{LogError, PartitionLog, RetentionHeadroom, UnreadBatch};
use replicas::locked;
use replicas::partitions::{HostedPartition, PartitionTable};
use replicas::runtime::offload::SerialQueue;
use replicas::runtime::sync::Mutex;
use types::{Instant, LeaderEpoch, Now, Offset};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which unused batches leave the cache, along with those that compaction may remove.
const CACHE_LIFETIME: Duration = Duration::from_secs(60);
const CACHED_OFFSETS_MAX: usize = 100_000;

/// A hosted partition's serial number and leader epoch. Samples and cached batches are valid only
/// within one, because the log may have been truncated in between.
type LeaderTerm = (u64, LeaderEpoch);

/// All of its locks are leaf locks.
#[derive(Default)]
pub(crate) struct LeaderLag {
    samples: Mutex<Samples>,
    cache: Mutex<BatchCache>,
    pub(super) queries: SerialQueue,
}

#[derive(Default)]
struct Samples {
    high_watermarks: BTreeMap<LeaderTerm, RateMeter>,
    next_at: Instant,
}

/// The first unread batch by offset. It saves a stalled group from reading cold segments each time.
#[derive(Default)]
struct BatchCache {
    batches: BTreeMap<(LeaderTerm, Offset), CachedBatch>,
    expires_at: Instant,
}

#[derive(Clone, Copy)]
struct CachedBatch {
    batch: UnreadBatch,
    /// Whether the entry survives the next expiry. Each use renews it, unless the log is compacted.
    is_renewed: bool,
}

impl LeaderLag {
    /// Samples the high watermarks and expires the cache, if either is due.
    pub(crate) fn tick(&self, partitions: &PartitionTable, now: Now) {
        {
            let mut cache = locked(&self.cache);
            if cache.expires_at <= now.instant {
                cache
                    .batches
                    .retain(|_, cached| std::mem::take(&mut cached.is_renewed));
                cache.expires_at = now.instant + CACHE_LIFETIME;
            }
        }
        if locked(&self.samples).next_at <= now.instant {
            self.sample_high_watermarks(partitions, now);
        }
    }

    fn sample_high_watermarks(&self, partitions: &PartitionTable, now: Now) {
        let read_high_watermark = |partition: Arc<HostedPartition>| {
            let replica = &partition.lock_unless_stalled()?.replica;
            let term = (partition.serial, replica.leader_epoch());
            let sample = (term, replica.offsets().high_watermark);
            replica.may_report_latest_offset().then_some(sample)
        };
        let partitions = partitions.all().into_iter();
        let current: Vec<_> = partitions.filter_map(read_high_watermark).collect();
        let mut samples = locked(&self.samples);
        let meters = current.into_iter().map(|(term, offset)| {
            let previous = samples.high_watermarks.get(&term).copied();
            let mut meter = previous.unwrap_or_else(|| RateMeter::new(now.wall, offset));
            meter.record(now.wall, offset);
            (term, meter)
        });
        *samples = Samples {
            high_watermarks: meters.collect(),
            next_at: now.instant + SAMPLE_INTERVAL,
        };
    }

    /// Returns the status for a consumer at `offset`, or `None` unless this broker is the leader
    /// and knows the high watermark. Like a fetch, it may read batch headers and indexes from the
    /// disk while it holds the partition lock.
    pub(super) fn partition_status(
        &self,
        partition: &HostedPartition,
        offset: Offset,
        now: Now,
    ) -> Option<PartitionStatus> {
        let mut state = partition.lock_unless_hung()?;
        if !state.replica.may_report_latest_offset() {
            return None;
        }
        let term = (partition.serial, state.replica.leader_epoch());
        let (offsets, first_unstable) = (state.replica.offsets(), state.first_unstable());
        let meter = locked(&self.samples).high_watermarks.get(&term).copied();
        let mut status = PartitionStatus {
            log_start: offsets.log_start,
            high_watermark: offsets.high_watermark,
            last_stable: state.replica.last_stable_offset(first_unstable),
            first_unread: FirstUnread::Unknown,
            first_unread_offset: None,
            produce_rate: meter.and_then(|meter| meter.per_second(now.wall)),
            retention: None,
        };
        if let Err(error) = self.add_unread_records(&mut status, &mut state.log, term, offset, now)
        {
            // A fetch at this offset fails in the same way, and reports the failure.
            tracing::debug!(partition = %partition.name, %offset, %error,
                "cannot read the first unread batch of a consumer");
        }
        Some(status)
    }

    /// Sets the age of the first unread batch and its retention deadline.
    fn add_unread_records(
        &self,
        status: &mut PartitionStatus,
        log: &mut PartitionLog,
        term: LeaderTerm,
        offset: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        let from = offset.max(status.log_start);
        let cached = locked(&self.cache).batches.get(&(term, from)).copied();
        let batch = match cached {
            Some(cached) => Some(cached.batch),
            None => log.first_unread_batch(from, status.high_watermark)?,
        };
        let Some(batch) = batch else {
            status.first_unread = FirstUnread::None;
            return Ok(());
        };
        // A batch at or above the last stable offset may still be aborted.
        if batch.offset < status.last_stable {
            let mut cache = locked(&self.cache);
            if cached.is_some() || cache.batches.len() < CACHED_OFFSETS_MAX {
                let is_renewed = !log.config().compacted;
                cache
                    .batches
                    .insert((term, from), CachedBatch { batch, is_renewed });
            }
        }
        status.first_unread_offset = Some(batch.offset);
        status.first_unread = FirstUnread::from_timestamp(batch.timestamp, now.wall);
        let headroom = log.retention_headroom(batch.offset, now)?;
        status.retention = earliest_deadline(headroom, status.produce_rate);
        Ok(())
    }
}

fn earliest_deadline(
    headroom: RetentionHeadroom,
    produce_rate: Option<f64>,
) -> Option<RetentionDeadline> {
    let until_size_limit = headroom.records.and_then(|records| match records {
        0 => Some(Duration::ZERO),
        // The conversion fails for a rate of zero, at which the limit is never reached.
        _ => Duration::try_from_secs_f64(records as f64 / produce_rate?).ok(),
    });
    let limits = [
        (headroom.time, RetentionLimit::Time),
        (until_size_limit, RetentionLimit::Size),
    ];
    let deadlines = limits.into_iter().filter_map(|(remaining, limit)| {
        remaining.map(|remaining| RetentionDeadline { remaining, limit })
    });
    deadlines.min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_retention_limit_sets_deadline() {
        use RetentionLimit::{Size, Time};
        for (seconds, records, rate, expected) in [
            (Some(60), Some(100), Some(10.0), Some((10, Size))),
            (Some(60), Some(1000), Some(10.0), Some((60, Time))),
            (Some(60), Some(100), None, Some((60, Time))),
            (None, Some(100), Some(0.0), None),
            (None, Some(0), None, Some((0, Size))),
            (None, None, Some(10.0), None),
        ] {
            let time = seconds.map(Duration::from_secs);
            let deadline = earliest_deadline(RetentionHeadroom { time, records }, rate);
            let actual = deadline.map(|deadline| (deadline.remaining.as_secs(), deadline.limit));
            assert_eq!(actual, expected, "{seconds:?} {records:?} {rate:?}");
        }
    }
}
