//! A client that sends `DeleteRecords` requests (KIP-107).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use history::{Operation, Outcome};
use types::{BrokerId, Instant};

use super::{ClientRequest, Context, Failure, PartitionKey, Task, TaskAction, wire};

/// An acknowledged record deletion.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deletion {
    pub partition: PartitionKey,
    /// The first offset to keep.
    pub below: i64,
    /// The broker that acknowledged the deletion.
    pub broker: BrokerId,
    pub requested_at: Instant,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Deletions {
    requested: BTreeMap<PartitionKey, i64>,
    /// In order of acknowledgement.
    pub acknowledged: Vec<Deletion>,
}

impl Deletions {
    /// Returns the highest offset in a deletion request for a partition, or 0.
    #[must_use]
    pub fn highest_requested(&self, topic: &str, partition: i32) -> i64 {
        let offset_if_match = |(key, below): (&PartitionKey, &i64)| {
            (&*key.0 == topic && key.1 == partition).then_some(*below)
        };
        self.requested.iter().find_map(offset_if_match).unwrap_or(0)
    }
}

/// A one-shot client that queries a partition's end offset and then deletes a percentage of its
/// records.
pub(super) struct Deleter {
    name: Arc<str>,
    partition: PartitionKey,
    /// The percentage to delete, or `None` for a random percentage.
    percent: Option<u8>,
    delete_below: Option<i64>,
    last_request: Option<(BrokerId, Instant)>,
    operation_id: u64,
    attempts: u32,
}

const ATTEMPTS_MAX: u32 = 30;
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// The broker-side timeout of the request.
const TIMEOUT_MS: i32 = 2_000;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

impl Deleter {
    pub(super) fn new(partition: PartitionKey, percent: Option<u8>) -> Self {
        Self {
            name: format!("deleter-{}-{}", partition.0, partition.1).into(),
            partition,
            percent,
            delete_below: None,
            last_request: None,
            operation_id: 0,
            attempts: 0,
        }
    }

    fn record_request(&mut self, context: &mut Context<'_>, leader: BrokerId, below: i64) {
        let now = context.now.instant;
        let operation = Operation::Delete {
            topic: self.partition.0.clone(),
            partition: self.partition.1,
            below,
        };
        self.operation_id = context.recorder.invoke(now, &self.name, operation);
        self.last_request = Some((leader, now));
        let requested = &mut context.shared.deletions.requested;
        let highest = requested.entry(self.partition.clone()).or_default();
        *highest = below.max(*highest);
    }

    /// Chooses the deletion offset. It is chosen once, so that retries after a lost response repeat
    /// it.
    fn on_end_offset(&mut self, context: &mut Context<'_>, end: i64) {
        let percent = self.percent.map_or_else(
            || i64::try_from(context.random.below(101)).unwrap_or(0),
            i64::from,
        );
        self.delete_below = Some(end * percent / 100);
    }

    fn on_deleted(&mut self, context: &mut Context<'_>, below: i64, log_start: i64) {
        let Some((broker, requested_at)) = self.last_request else {
            return;
        };
        let now = context.now.instant;
        let deleted = Outcome::Deleted { log_start };
        context
            .recorder
            .record_success(now, &self.name, self.operation_id, deleted);
        context.shared.deletions.acknowledged.push(Deletion {
            partition: self.partition.clone(),
            below,
            broker,
            requested_at,
        });
        self.attempts = ATTEMPTS_MAX;
    }
}

impl Task for Deleter {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if self.attempts >= ATTEMPTS_MAX {
            context.shared.unfinished_count -= 1;
            return TaskAction::Done;
        }
        self.attempts += 1;
        let Some(leader) = context.shared.leader(&self.partition) else {
            context.shared.needs_metadata = true;
            return TaskAction::Wait(RETRY_BACKOFF);
        };
        let frame = match self.delete_below {
            None => wire::list_latest_offset(context.shared, &self.partition, leader.epoch),
            Some(below) => {
                self.record_request(context, leader.broker, below);
                wire::delete_records(&self.partition, below, TIMEOUT_MS)
            }
        };
        TaskAction::Send(ClientRequest {
            to: leader.broker,
            frame,
            timeout: REQUEST_TIMEOUT,
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        let result = match self.delete_below {
            None => outcome
                .and_then(wire::decode_list_offsets)
                .map(|end| self.on_end_offset(context, end)),
            Some(below) => outcome
                .and_then(wire::decode_delete_records)
                .map(|log_start| self.on_deleted(context, below, log_start)),
        };
        if let Err(failure) = result {
            context.shared.record_failure("deleter", &failure);
            if self.delete_below.is_some() {
                let now = context.now.instant;
                let reason = failure.to_string();
                context
                    .recorder
                    .record_unknown_result(now, &self.name, self.operation_id, reason);
            }
            return RETRY_BACKOFF;
        }
        Duration::ZERO
    }
}
