//! A producer that writes to one partition.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use history::{Operation, Outcome, Value};
use protocol::ErrorCode;
use types::{Instant, ProducerEpoch, ProducerId};

use super::{ClientRequest, Context, Failure, PartitionKey, SendActivity, Task, TaskAction, wire};

#[derive(Clone, Debug)]
pub struct ProducerSettings {
    /// The producer number, which is part of every record value.
    pub number: u32,
    pub partition: PartitionKey,
    /// 0, 1 or -1.
    pub acks: i16,
    /// Whether the producer uses sequence numbers and retries until a batch is acknowledged.
    pub idempotent: bool,
    /// Maximum number of records per batch.
    pub batch_records_max: u64,
    /// Maximum padding per record, in bytes.
    pub padding_max: u64,
    /// Number of distinct keys, or `None` for records without keys.
    pub keys: Option<u64>,
    /// Whether some records are tombstones.
    pub tombstones: bool,
    /// Maximum time between a response and the next batch.
    pub pause_max: Duration,
    /// When the producer stops sending new batches.
    pub until: Instant,
}

/// A write that was rejected with `NOT_ENOUGH_REPLICAS`.
#[derive(Debug)]
pub(crate) struct MinIsrRejection {
    pub(crate) partition: PartitionKey,
    pub(crate) sent_at: Instant,
}

/// A batch without a result yet.
struct PendingBatch {
    operation_id: u64,
    first_value: u64,
    count: u32,
    bytes: Bytes,
    since: Instant,
}

/// A producer with at most one batch in flight.
pub(super) struct Producer {
    settings: ProducerSettings,
    name: Arc<str>,
    next_value: u64,
    id_and_epoch: Option<(ProducerId, ProducerEpoch)>,
    sequence: i32,
    pending: Option<PendingBatch>,
    /// When the latest produce request was sent.
    sent_at: Instant,
    awaits_producer_id: bool,
}

/// Like `delivery.timeout.ms`, but shorter than its default.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(40);
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

impl Producer {
    pub(super) fn new(settings: ProducerSettings) -> Self {
        Self {
            name: format!("producer-{}", settings.number).into(),
            settings,
            next_value: 1,
            id_and_epoch: None,
            sequence: 0,
            pending: None,
            sent_at: Instant(0),
            awaits_producer_id: false,
        }
    }

    /// Returns the batch that has not been acknowledged yet.
    pub(super) fn pending_batch(&self) -> Option<Bytes> {
        self.pending.as_ref().map(|pending| pending.bytes.clone())
    }

    fn begin_batch(&mut self, context: &mut Context<'_>) {
        let settings = &self.settings;
        let count = 1 + context.random.below(settings.batch_records_max);
        let (first, count) = (self.next_value, u32::try_from(count).unwrap_or(1));
        self.next_value += u64::from(count);
        let values = (first..self.next_value).map(|seq| Value(settings.number, seq));
        let padding = context.random.below(settings.padding_max + 1);
        let identity = self
            .id_and_epoch
            .map(|(id, epoch)| (id, epoch, self.sequence));
        let shape = wire::RecordShape {
            keys: settings.keys,
            tombstones: settings.tombstones,
            padding: usize::try_from(padding).unwrap_or(0),
        };
        let bytes = wire::build_batch(context.now, values, &shape, identity);
        let op = context.recorder.invoke(
            context.now.instant,
            &self.name,
            Operation::Send {
                topic: settings.partition.0.clone(),
                partition: settings.partition.1,
                acks: settings.acks,
                idempotent: settings.idempotent,
                producer: settings.number,
                first,
                count,
            },
        );
        context.shared.unfinished_count += 1;
        let topic = settings.partition.0.clone();
        let sends = context.shared.sends.entry(topic);
        sends.or_insert(SendActivity::NONE).in_flight += 1;
        self.pending = Some(PendingBatch {
            operation_id: op,
            first_value: first,
            count,
            bytes,
            since: context.now.instant,
        });
    }

    fn end_batch(&mut self, context: &mut Context<'_>) -> Option<PendingBatch> {
        let pending = self.pending.take()?;
        context.shared.unfinished_count -= 1;
        if let Some(sends) = context.shared.sends.get_mut(&self.settings.partition.0) {
            sends.in_flight -= 1;
            sends.last_completed = context.now.instant;
        }
        Some(pending)
    }

    fn on_sent(&mut self, context: &mut Context<'_>, base_offset: Option<i64>) -> Duration {
        if let Some(pending) = self.end_batch(context) {
            self.sequence += i32::try_from(pending.count).unwrap_or(0);
            context.shared.acknowledged_count += u64::from(pending.count);
            let sent = Outcome::Sent { base_offset };
            context.recorder.record_success(
                context.now.instant,
                &self.name,
                pending.operation_id,
                sent,
            );
        }
        self.random_pause(context)
    }

    fn random_pause(&self, context: &mut Context<'_>) -> Duration {
        let min = Duration::from_micros(100);
        context.random.between(min, self.settings.pause_max)
    }

    /// Abandons the pending batch and records its result as unknown.
    fn give_up(&mut self, context: &mut Context<'_>, reason: &Failure) {
        if let Some(pending) = self.end_batch(context) {
            let now = context.now.instant;
            context.recorder.record_unknown_result(
                now,
                &self.name,
                pending.operation_id,
                reason.to_string(),
            );
        }
        // The sequence numbers may have been consumed, so continue with a new producer ID.
        self.id_and_epoch = None;
        self.sequence = 0;
    }

    fn on_failure(&mut self, context: &mut Context<'_>, failure: &Failure) -> Duration {
        let client = if self.settings.idempotent {
            "idempotent producer"
        } else {
            "plain producer"
        };
        context.shared.record_failure(client, failure);
        let is_expired = self
            .pending
            .as_ref()
            .is_some_and(|pending| context.now.instant.since(pending.since) > DELIVERY_TIMEOUT);
        let should_retry = match failure {
            Failure::Code(
                ErrorCode::OutOfOrderSequenceNumber
                | ErrorCode::UnknownProducerId
                | ErrorCode::InvalidProducerEpoch
                | ErrorCode::ProducerFenced,
            )
            | Failure::Unexpected(_) => false,
            Failure::Call(_) | Failure::Code(_) => self.settings.idempotent,
        };
        let is_rejected = matches!(failure, Failure::Code(ErrorCode::NotEnoughReplicas));
        if is_rejected {
            context.shared.min_isr_rejections.push(MinIsrRejection {
                partition: self.settings.partition.clone(),
                sent_at: self.sent_at,
            });
        }
        if should_retry && !is_expired {
            return RETRY_BACKOFF;
        }
        if is_rejected && !self.settings.idempotent {
            // This error guarantees that nothing was appended, which the history checker verifies.
            if let Some(pending) = self.end_batch(context) {
                let now = context.now.instant;
                let reason = failure.to_string();
                context
                    .recorder
                    .record_failure(now, &self.name, pending.operation_id, reason);
            }
            return RETRY_BACKOFF;
        }
        let first = self.pending.as_ref().map(|pending| pending.first_value);
        self.give_up(context, failure);
        if !self.settings.idempotent && context.random.below(2) == 0 {
            // Some applications resend the same values, which may create duplicates.
            self.next_value = first.unwrap_or(self.next_value);
        }
        RETRY_BACKOFF
    }
}

impl Task for Producer {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if self.pending.is_none() {
            if context.shared.is_stopping || context.now.instant >= self.settings.until {
                return TaskAction::Done;
            }
            if self.settings.idempotent && self.id_and_epoch.is_none() {
                self.awaits_producer_id = true;
                return TaskAction::Send(ClientRequest {
                    to: context.shared.random_broker(context.random),
                    frame: wire::init_producer_id(),
                    timeout: Duration::from_secs(2),
                });
            }
            if context.shared.leader(&self.settings.partition).is_none() {
                context.shared.needs_metadata = true;
                return TaskAction::Wait(RETRY_BACKOFF);
            }
            self.begin_batch(context);
        }
        let leader = context.shared.leader(&self.settings.partition);
        let (Some(leader), Some(pending)) = (leader, &self.pending) else {
            context.shared.needs_metadata = true;
            let is_expired = self
                .pending
                .as_ref()
                .is_some_and(|it| context.now.instant.since(it.since) > DELIVERY_TIMEOUT);
            if is_expired {
                self.give_up(
                    context,
                    &Failure::Unexpected("the partition has no leader".into()),
                );
            }
            return TaskAction::Wait(RETRY_BACKOFF);
        };
        let timeout = if self.settings.acks == 0 {
            Duration::from_millis(20)
        } else {
            Duration::from_secs(4)
        };
        self.sent_at = context.now.instant;
        TaskAction::Send(ClientRequest {
            to: leader.broker,
            frame: wire::produce(
                &self.settings.partition,
                self.settings.acks,
                pending.bytes.clone(),
            ),
            timeout,
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        if std::mem::take(&mut self.awaits_producer_id) {
            match outcome
                .map_err(Failure::Call)
                .and_then(wire::decode_producer_id)
            {
                Ok(identity) => {
                    self.id_and_epoch = Some(identity);
                    self.sequence = 0;
                    return Duration::ZERO;
                }
                Err(failure) => {
                    context.shared.record_failure("new producer", &failure);
                    return RETRY_BACKOFF;
                }
            }
        }
        if self.settings.acks == 0 {
            // With acks=0 there is no response, so a timeout is expected.
            return self.on_sent(context, None);
        }
        match outcome
            .map_err(Failure::Call)
            .and_then(wire::decode_produce)
        {
            Ok(base_offset) => self.on_sent(context, Some(base_offset)),
            // The batch was appended earlier, but the broker no longer knows its offset.
            Err(Failure::Code(ErrorCode::DuplicateSequenceNumber)) => self.on_sent(context, None),
            Err(failure) => self.on_failure(context, &failure),
        }
    }
}
