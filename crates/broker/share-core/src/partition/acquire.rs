//! Hands out records to a member.
//!
//! The caller asks for the [`SharePartition::next_range`], reads the batches that cover it, and
//! passes their offsets to [`SharePartition::acquire`].

use std::ops::Range;
use std::sync::Arc;

use types::{Instant, Offset};

use super::window::{Delivery, Lock};
use super::{DeliverySettings, SharePartition};

/// Maximum number of offsets by which the window may exceed its limit to end at a batch boundary.
/// A single batch can have millions of records.
const WINDOW_EXCESS_MAX: i64 = 10_000;

/// How many records a member wants.
#[derive(Clone, Copy, Debug)]
pub struct AcquireLimits {
    pub records_max: i64,
    /// Whether `records_max` is exact. Otherwise the last batch is delivered whole.
    pub is_exact: bool,
}

#[derive(Clone, Debug)]
pub struct LogBatch {
    pub offsets: Range<Offset>,
    /// False for transaction markers, and for aborted records if the group must not see them.
    pub is_deliverable: bool,
}

/// Consecutive records that a member has acquired. Both ends are included.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AcquiredRecords {
    pub first: Offset,
    pub last: Offset,
    pub delivery_count: i16,
}

/// The progress of one call of [`SharePartition::acquire`].
struct Acquisition<'a> {
    lock: Lock,
    limits: AcquireLimits,
    settings: &'a DeliverySettings,
    acquired: Vec<AcquiredRecords>,
    record_count: i64,
    /// Replaces the member's limit once the acquisition includes records that have failed often.
    throttled_max: Option<i64>,
}

impl Acquisition<'_> {
    /// Returns how many records of a run may be added.
    ///
    /// One record that crashes its consumers must not use up the attempts of its neighbours. From
    /// half of the delivery limit on, each attempt therefore has half as many records as the one
    /// before, and the last attempt has one.
    fn allowance(&mut self, delivery: &Delivery, run_length: i64) -> i64 {
        let count_max = self.settings.delivery_count_max;
        let threshold = (count_max.saturating_add(1) / 2).max(2);
        if count_max > 2 && delivery.count >= count_max - 1 {
            self.throttled_max = Some(1);
        } else if delivery.count >= threshold && self.throttled_max.is_none() {
            let halvings = (delivery.count - threshold + 1).min(62);
            let share = (run_length.min(self.limits.records_max) >> halvings).max(1);
            self.throttled_max = Some((self.record_count + share).min(self.limits.records_max));
        }
        let exact_max = self.limits.is_exact.then_some(self.limits.records_max);
        let records_max = self.throttled_max.or(exact_max);
        records_max.map_or(i64::MAX, |max| max - self.record_count)
    }

    fn add(&mut self, range: &Range<Offset>, delivery_count: i16) {
        self.record_count += range.end.0 - range.start.0;
        match self.acquired.last_mut() {
            Some(last)
                if last.last.next() == range.start && last.delivery_count == delivery_count =>
            {
                last.last = Offset(range.end.0 - 1);
            }
            _ => self.acquired.push(AcquiredRecords {
                first: range.start,
                last: Offset(range.end.0 - 1),
                delivery_count,
            }),
        }
    }
}

impl SharePartition {
    /// Returns the offsets that contain the next `records_max` available records, or `None` if no
    /// record can be acquired now. The range may extend beyond the end of the log.
    #[must_use]
    pub fn next_range(
        &self,
        records_max: i64,
        settings: &DeliverySettings,
    ) -> Option<Range<Offset>> {
        if !self.is_start_stored {
            return None;
        }
        let window_end = self.window.start().0.saturating_add(settings.in_flight_max);
        let new_records = self.window.end()..Offset(window_end);
        let available = self.window.all().filter(|(_, it)| it.is_acquirable());
        let available = available.map(|(range, _)| range).chain([new_records]);
        let mut wanted: Option<Range<Offset>> = None;
        let mut remaining = records_max;
        for range in available.filter(|range| range.start < range.end) {
            if remaining <= 0 {
                break;
            }
            let count = remaining.min(range.end.0 - range.start.0);
            remaining -= count;
            wanted = Some(wanted.map_or(range.start, |it| it.start)..range.start + count);
        }
        wanted
    }

    /// Acquires available records for a member. `batches` must be all batches of the log that
    /// overlap `read`, which starts where [`Self::next_range`] does. Offsets without a deliverable
    /// batch are completed.
    pub fn acquire(
        &mut self,
        member: &Arc<str>,
        (read, batches): (Range<Offset>, &[LogBatch]),
        limits: AcquireLimits,
        settings: &DeliverySettings,
        now: Instant,
    ) -> Vec<AcquiredRecords> {
        let mut acquisition = Acquisition {
            lock: Lock {
                member: Arc::clone(member),
                expires_at: now + settings.lock_duration,
            },
            limits,
            settings,
            acquired: Vec::new(),
            record_count: 0,
            throttled_max: None,
        };
        let mut position = read.start;
        let mut is_finished = false;
        for batch in batches.iter().filter(|batch| batch.is_deliverable) {
            if position < batch.offsets.start {
                self.skip(position..batch.offsets.start);
            }
            position = position.max(batch.offsets.end);
            is_finished = !self.acquire_batch(batch.offsets.clone(), &mut acquisition);
            if is_finished {
                break;
            }
        }
        if !is_finished && position < read.end {
            self.skip(position..read.end);
        }
        if !acquisition.acquired.is_empty() {
            self.next_expiry = self.next_expiry.min(acquisition.lock.expires_at);
        }
        acquisition.acquired
    }

    /// Acquires the available records of one batch. Returns whether the next batch may follow.
    fn acquire_batch(&mut self, batch: Range<Offset>, acquisition: &mut Acquisition<'_>) -> bool {
        if acquisition.record_count >= acquisition.limits.records_max {
            return false;
        }
        let limit = self
            .window
            .start()
            .0
            .saturating_add(acquisition.settings.in_flight_max);
        let end = self.window.end();
        let new_end = match batch.start.0 < limit {
            true if acquisition.limits.is_exact => Offset(limit),
            true => Offset(limit.saturating_add(WINDOW_EXCESS_MAX)),
            false => end,
        };
        let new_records = end..batch.end.min(new_end);
        let runs = self.window.within(batch.clone());
        let runs = runs.filter(|(_, it)| it.is_acquirable());
        let mut runs: Vec<_> = runs.map(|(range, it)| (range, it.clone())).collect();
        if new_records.start < new_records.end {
            runs.push((new_records, Delivery::NEW));
        }
        for (range, delivery) in runs {
            let length = range.end.0 - range.start.0;
            let count = acquisition.allowance(&delivery, length).min(length);
            if count > 0 {
                let range = range.start..range.start + count;
                let acquired = Delivery {
                    count: delivery.count.saturating_add(1),
                    lock: Some(acquisition.lock.clone()),
                    ..Delivery::NEW
                };
                acquisition.add(&range, acquired.count);
                self.window.set(range, acquired);
            }
            if count < length {
                return false;
            }
        }
        self.window.end() >= batch.end
    }
}
