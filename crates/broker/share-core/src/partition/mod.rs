//! The leader's view of one share partition.
//!
//! Every change takes effect at once and is collected for the next write to the share coordinator.
//! One write is in flight at a time, so concurrent acknowledgements share a write. Nothing is ever
//! rolled back: if a write fails, the caller drops the share partition and reads its state again.

mod acknowledge;
mod acquire;
mod window;

use std::ops::Range;
use std::time::Duration;

use types::{Instant, Offset};

pub use acknowledge::{AcknowledgeError, AcknowledgeType, Acknowledgement};
pub use acquire::{AcquireLimits, AcquiredRecords, LogBatch};
use window::{Delivery, Window};

use crate::state::{merge_batches, push_batch};
use crate::{DeliveryState, StateBatch, StateUpdate};

/// The group settings that govern deliveries.
#[derive(Clone, Copy, Debug)]
pub struct DeliverySettings {
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Duration,
    /// `share.delivery.count.limit`.
    pub delivery_count_max: i16,
    /// `share.partition.max.record.locks`: maximum distance from the start offset to a new record.
    pub in_flight_max: i64,
    /// `share.renew.acknowledge.enable`.
    pub allows_renewal: bool,
    /// Whether undeliverable records are written to a dead-letter topic.
    pub has_dead_letter_topic: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeadLetterCause {
    Rejected,
    DeliveryLimit,
}

/// A record that must be written to the dead-letter topic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DeadLetter {
    pub offset: Offset,
    pub delivery_count: i16,
    pub cause: DeadLetterCause,
}

/// The records of one partition that a share group has in flight.
#[derive(Debug)]
pub struct SharePartition {
    window: Window,
    /// No lock expires before this time.
    next_expiry: Instant,
    /// The changes for the next write, or `None` if no write is needed.
    unwritten: Option<Vec<StateBatch>>,
    started_writes: u64,
    completed_writes: u64,
    /// False until a start offset that this leader chose is stored. A successor would choose again,
    /// and could skip the records in flight.
    is_start_stored: bool,
    /// False only if no record is `Archiving`.
    may_have_dead_letters: bool,
}

impl SharePartition {
    /// Restores the stored state.
    #[must_use]
    pub fn load(start: Offset, batches: Vec<StateBatch>, settings: &DeliverySettings) -> Self {
        let mut window = Window::new(start);
        for batch in merge_batches(batches, start) {
            if window.end() < batch.first {
                window.set(window.end()..batch.first, Delivery::NEW);
            }
            let delivery = Delivery {
                state: batch.state,
                count: batch.delivery_count.max(0),
                lock: None,
                was_rejected: batch.state == DeliveryState::Archiving
                    && batch.delivery_count < settings.delivery_count_max,
            };
            window.set(batch.first..batch.last.next(), delivery);
        }
        window.advance();
        Self {
            window,
            next_expiry: Instant::NEVER,
            unwritten: None,
            started_writes: 0,
            completed_writes: 0,
            is_start_stored: true,
            may_have_dead_letters: true,
        }
    }

    /// Creates a share partition that has no stored start offset yet.
    #[must_use]
    pub fn starting_at(start: Offset, settings: &DeliverySettings) -> Self {
        Self {
            unwritten: Some(Vec::new()),
            is_start_stored: false,
            ..Self::load(start, Vec::new(), settings)
        }
    }

    /// Returns the offset below which all records are complete.
    #[must_use]
    pub fn start_offset(&self) -> Offset {
        self.window.start()
    }

    /// Returns whether the stored state is all there is: no record is locked or being archived, and
    /// all changes are stored.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        let is_busy = |it: &Delivery| it.lock.is_some() || it.state == DeliveryState::Archiving;
        self.pending_write().is_none() && !self.window.all().any(|(_, it)| is_busy(it))
    }

    /// Changes the state of records and queues the change for the next write.
    fn store(&mut self, range: Range<Offset>, delivery: Delivery) {
        let batch = StateBatch {
            first: range.start,
            last: Offset(range.end.0 - 1),
            state: delivery.state,
            delivery_count: delivery.count,
        };
        let unwritten = self.unwritten.get_or_insert_default();
        push_batch(unwritten, batch);
        // While a write takes long, the window may move on by much more than its size.
        if unwritten.len() >= 1024 && unwritten.len().is_power_of_two() {
            *unwritten = merge_batches(unwritten.drain(..), self.window.start());
        }
        self.may_have_dead_letters |= delivery.state == DeliveryState::Archiving;
        self.window.set(range, delivery);
    }

    /// Applies `change` to the runs in `range`, and stores the states that it returns.
    fn update(&mut self, range: Range<Offset>, change: impl Fn(&Delivery) -> Option<Delivery>) {
        let runs = self.window.within(range);
        let changed = runs.filter_map(|(range, delivery)| Some((range, change(delivery)?)));
        for (range, delivery) in changed.collect::<Vec<_>>() {
            self.store(range, delivery);
        }
        self.window.advance();
    }

    /// Completes the records in `range` that no member holds, because there is nothing to deliver.
    fn skip(&mut self, range: Range<Offset>) {
        let archived = |count| Delivery {
            state: DeliveryState::Archived,
            count,
            ..Delivery::NEW
        };
        if range.end > self.window.end() {
            self.window.set(self.window.end()..range.end, Delivery::NEW);
        }
        self.update(range, |it| it.is_acquirable().then(|| archived(it.count)));
    }

    /// Skips the records that retention or DeleteRecords has removed. Members may still acknowledge
    /// those that they hold.
    pub fn skip_deleted(&mut self, log_start: Offset) {
        if log_start > self.window.start() {
            self.skip(self.window.start()..log_start);
        }
    }

    /// Releases the records that a member holds, when its share session ends.
    pub fn release_member(&mut self, member: &str, settings: &DeliverySettings) {
        self.update(Offset::ZERO..Offset::MAX, |it| {
            it.is_held_by(member).then(|| released(it, settings))
        });
    }

    /// Returns the earliest time at which [`Self::expire_locks`] may have work to do.
    #[must_use]
    pub fn next_expiry(&self) -> Instant {
        self.next_expiry
    }

    /// Releases the records whose locks have expired.
    pub fn expire_locks(&mut self, now: Instant, settings: &DeliverySettings) {
        if self.next_expiry > now {
            return;
        }
        let expiry = |it: &Delivery| it.lock.as_ref().map_or(Instant::NEVER, |it| it.expires_at);
        self.update(Offset::ZERO..Offset::MAX, |it| {
            (expiry(it) <= now).then(|| released(it, settings))
        });
        let expiries = self.window.all().map(|(_, it)| expiry(it));
        self.next_expiry = expiries.min().unwrap_or(Instant::NEVER);
    }

    /// Returns the number of the write that will have stored all changes so far, or `None` if they
    /// are stored. Writes are numbered from one.
    #[must_use]
    pub fn pending_write(&self) -> Option<u64> {
        let number = self.started_writes + u64::from(self.unwritten.is_some());
        (number > self.completed_writes).then_some(number)
    }

    /// Makes a write pending even if nothing has changed.
    pub fn request_write(&mut self) {
        if self.pending_write().is_none() {
            self.unwritten = Some(Vec::new());
        }
    }

    /// Returns the next update to store, unless a write is in flight.
    pub fn begin_write(&mut self) -> Option<StateUpdate> {
        if self.started_writes > self.completed_writes {
            return None;
        }
        let batches = merge_batches(self.unwritten.take()?, self.window.start());
        self.started_writes += 1;
        let complete = self.window.all().filter(|(_, it)| it.state.is_final());
        let complete_count: i64 = complete.map(|(range, _)| range.end.0 - range.start.0).sum();
        Some(StateUpdate {
            start_offset: self.window.start(),
            complete_count: i32::try_from(complete_count).unwrap_or(i32::MAX),
            batches,
        })
    }

    /// Notes that the write in flight has succeeded, and returns its number.
    pub fn complete_write(&mut self) -> u64 {
        assert_eq!(self.completed_writes + 1, self.started_writes);
        self.completed_writes += 1;
        self.is_start_stored = true;
        self.completed_writes
    }

    /// Returns up to `limit` of the records that are waiting to be written to the dead-letter
    /// topic.
    pub fn dead_letters(&mut self, limit: usize) -> Vec<DeadLetter> {
        if !self.may_have_dead_letters {
            return Vec::new();
        }
        let runs = self.window.all();
        let runs = runs.filter(|(_, it)| it.state == DeliveryState::Archiving);
        let letters = runs.flat_map(|(range, delivery)| {
            (range.start.0..range.end.0).map(|offset| DeadLetter {
                offset: Offset(offset),
                delivery_count: delivery.count,
                cause: match delivery.was_rejected {
                    true => DeadLetterCause::Rejected,
                    false => DeadLetterCause::DeliveryLimit,
                },
            })
        });
        let letters: Vec<DeadLetter> = letters.take(limit).collect();
        self.may_have_dead_letters = !letters.is_empty();
        letters
    }

    /// Completes records that have been written to the dead-letter topic.
    pub fn archive(&mut self, letters: &[DeadLetter]) {
        for letter in letters {
            self.update(letter.offset..letter.offset.next(), |it| {
                (it.state == DeliveryState::Archiving).then_some(Delivery {
                    state: DeliveryState::Archived,
                    count: it.count,
                    ..Delivery::NEW
                })
            });
        }
    }

    #[cfg(test)]
    pub(crate) fn entry_count(&self) -> usize {
        self.window.run_count() + self.unwritten.as_ref().map_or(0, Vec::len)
    }
}

/// Returns the state of records whose delivery has failed.
fn released(delivery: &Delivery, settings: &DeliverySettings) -> Delivery {
    if delivery.count >= settings.delivery_count_max {
        return undeliverable(delivery, settings);
    }
    Delivery {
        count: delivery.count,
        ..Delivery::NEW
    }
}

fn undeliverable(delivery: &Delivery, settings: &DeliverySettings) -> Delivery {
    Delivery {
        state: match settings.has_dead_letter_topic {
            true => DeliveryState::Archiving,
            false => DeliveryState::Archived,
        },
        count: delivery.count,
        ..Delivery::NEW
    }
}
