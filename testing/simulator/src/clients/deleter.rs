//! A client that sends `DeleteRecords` requests (KIP-107).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use history::{Operation, Outcome};
use types::{BrokerId, Instant};

use super::{Ask, Context, Failure, Place, Task, Turn, wire};

/// An acknowledged record deletion.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deletion {
    // RENAME place partition
    pub place: Place,
    /// The first offset to keep.
    pub below: i64,
    /// The broker that acknowledged the deletion.
    // RENAME by broker
    pub by: BrokerId,
    /// When the request was sent.
    // RENAME asked_at requested_at
    pub asked_at: Instant,
}

/// The requested and the acknowledged record deletions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Deletions {
    // RENAME asked requested
    asked: BTreeMap<Place, i64>,
    /// In order of acknowledgement.
    pub acknowledged: Vec<Deletion>,
}

impl Deletions {
    /// Returns the highest offset in a deletion request for a partition, or 0.
    #[must_use]
    // RENAME asked highest_requested
    pub fn asked(&self, topic: &str, partition: i32) -> i64 {
        let of = |(place, below): (&Place, &i64)| {
            (&*place.0 == topic && place.1 == partition).then_some(*below)
        };
        self.asked.iter().find_map(of).unwrap_or(0)
    }
}

/// Queries a partition's end offset and then deletes a share of its records, once.
pub(super) struct Deleter {
    name: Arc<str>,
    // RENAME place partition
    place: Place,
    /// The percentage to delete, or `None` for a random share.
    share: Option<u8>,
    below: Option<i64>,
    // RENAME asked last_request
    asked: Option<(BrokerId, Instant)>,
    op: u64,
    // RENAME tries attempts
    tries: u32,
}

// RENAME TRIES_MAX ATTEMPTS_MAX
const TRIES_MAX: u32 = 30;
// RENAME RETRY RETRY_BACKOFF
const RETRY: Duration = Duration::from_millis(100);
/// The broker-side timeout of the request.
const TIMEOUT_MS: i32 = 2_000;
// RENAME PATIENCE REQUEST_TIMEOUT
const PATIENCE: Duration = Duration::from_secs(3);

impl Deleter {
    pub(super) fn new(place: Place, share: Option<u8>) -> Self {
        Self {
            name: format!("deleter-{}-{}", place.0, place.1).into(),
            place,
            share,
            below: None,
            asked: None,
            op: 0,
            tries: 0,
        }
    }

    // RENAME ask_to_delete record_request
    fn ask_to_delete(&mut self, context: &mut Context<'_>, leader: BrokerId, below: i64) {
        let now = context.now.instant;
        let operation = Operation::Delete {
            topic: self.place.0.clone(),
            partition: self.place.1,
            below,
        };
        self.op = context.recorder.invoke(now, &self.name, operation);
        self.asked = Some((leader, now));
        let asked = &mut context.shared.deletions.asked;
        let highest = asked.entry(self.place.clone()).or_default();
        *highest = below.max(*highest);
    }

    /// Chooses the deletion offset. It is chosen once, so that retries after a lost response repeat
    /// it.
    fn on_end(&mut self, context: &mut Context<'_>, end: i64) {
        let share = self.share.map_or_else(
            || i64::try_from(context.random.below(101)).unwrap_or(0),
            i64::from,
        );
        self.below = Some(end * share / 100);
    }

    fn on_deleted(&mut self, context: &mut Context<'_>, below: i64, log_start: i64) {
        let Some((by, asked_at)) = self.asked else {
            return;
        };
        let now = context.now.instant;
        let deleted = Outcome::Deleted { log_start };
        context.recorder.ok(now, &self.name, self.op, deleted);
        context.shared.deletions.acknowledged.push(Deletion {
            place: self.place.clone(),
            below,
            by,
            asked_at,
        });
        self.tries = TRIES_MAX;
    }
}

impl Task for Deleter {
    fn turn(&mut self, context: &mut Context<'_>) -> Turn {
        if self.tries >= TRIES_MAX {
            context.shared.unfinished -= 1;
            return Turn::Done;
        }
        self.tries += 1;
        let Some(leader) = context.shared.leader(&self.place) else {
            context.shared.is_stale = true;
            return Turn::Wait(RETRY);
        };
        let frame = match self.below {
            None => wire::end(context.shared, &self.place, leader.epoch),
            Some(below) => {
                self.ask_to_delete(context, leader.broker, below);
                wire::delete(&self.place, below, TIMEOUT_MS)
            }
        };
        Turn::Ask(Ask {
            to: leader.broker,
            frame,
            patience: PATIENCE,
        })
    }

    fn heard(&mut self, context: &mut Context<'_>, outcome: Result<Bytes, CallError>) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        let result = match self.below {
            None => outcome
                .and_then(wire::ended)
                .map(|end| self.on_end(context, end)),
            Some(below) => outcome
                .and_then(wire::deleted)
                .map(|log_start| self.on_deleted(context, below, log_start)),
        };
        if let Err(failure) = result {
            context.shared.note("deleter", &failure);
            if self.below.is_some() {
                let now = context.now.instant;
                let why = failure.to_string();
                context.recorder.info(now, &self.name, self.op, why);
            }
            return RETRY;
        }
        Duration::ZERO
    }
}
