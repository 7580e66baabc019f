//! Consumers that read one partition.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use history::{Operation, Outcome};
use protocol::ErrorCode;
use types::BrokerId;

use super::{
    ClientRequest, Context, Failure, Leader, PartitionKey, SharedState, Task, TaskAction, wire,
};

const RETRY_BACKOFF: Duration = Duration::from_millis(100);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// Tails a partition from its start, and occasionally queries its end offset.
pub(super) struct Reader {
    base_name: String,
    name: Arc<str>,
    restarts: u32,
    partition: PartitionKey,
    position: i64,
    operation_id: u64,
    request_kind: RequestKind,
    /// The `client.rack`. With a rack, the leader may redirect the reader to a follower (KIP-392).
    rack: Option<String>,
    /// The preferred read replica, if any.
    follower: Option<BrokerId>,
    /// The broker and leader epoch of the latest successful response.
    last_responder: Option<Leader>,
    last_target: Option<Leader>,
    /// The leader epoch of the latest successful end offset query.
    end_offset_epoch: i32,
    /// Maximum time between a successful response and the next request.
    pause_max: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum RequestKind {
    Records,
    End,
    /// Queries the log start offset, after a fetch at offset 0 was out of range.
    Start,
    /// Fetches with a leader epoch that the broker must reject (KIP-320).
    WrongEpoch(i32),
}

/// Added to the leader epoch to produce an epoch that cannot exist yet.
const FUTURE_EPOCH_DELTA: i32 = 1_000_000;

impl Reader {
    pub(super) fn new(name: &str, partition: PartitionKey, rack: Option<String>) -> Self {
        Self {
            base_name: name.to_owned(),
            name: name.into(),
            restarts: 0,
            partition,
            position: 0,
            operation_id: 0,
            request_kind: RequestKind::Records,
            rack,
            follower: None,
            last_responder: None,
            last_target: None,
            end_offset_epoch: -1,
            pause_max: Duration::from_millis(500),
        }
    }

    pub(super) fn with_pause_max(self, pause_max: Duration) -> Self {
        Self { pause_max, ..self }
    }

    fn choose_request(&self, leader: Leader, context: &mut Context<'_>) -> RequestKind {
        match context.random.below(32) {
            // Query the end offset after each leader change, when a regression is most likely.
            _ if self.end_offset_epoch != leader.epoch => RequestKind::End,
            0..4 => RequestKind::End,
            4 => RequestKind::WrongEpoch(leader.epoch + FUTURE_EPOCH_DELTA),
            5 if leader.epoch > 0 && self.last_responder == Some(leader) => {
                RequestKind::WrongEpoch(leader.epoch - 1)
            }
            _ => RequestKind::Records,
        }
    }

    fn on_fetched(&mut self, fetched: wire::FetchedData, shared: &mut SharedState) -> Outcome {
        shared.redirects += u64::from(fetched.preferred_read_replica.is_some());
        if self.follower.is_some() {
            shared.follower_records += fetched.records.len() as u64;
        }
        self.position = fetched.end.unwrap_or(0).max(self.position);
        if self.rack.is_some() && fetched.preferred_read_replica.is_some() {
            self.follower = fetched.preferred_read_replica;
        }
        Outcome::Polled {
            records: fetched.records,
            high_watermark: fetched.high_watermark,
            log_start: fetched.log_start,
        }
    }

    fn check_wrong_epoch_response(
        &self,
        epoch: i32,
        outcome: Result<Bytes, Failure>,
        context: &mut Context<'_>,
    ) {
        match outcome.and_then(|response| wire::decode_fetch(response, self.position)) {
            Err(Failure::Code(
                ErrorCode::FencedLeaderEpoch
                | ErrorCode::UnknownLeaderEpoch
                | ErrorCode::NotLeaderOrFollower,
            )) => {}
            Err(Failure::Call(_)) => context.shared.needs_metadata = true,
            Err(Failure::Code(ErrorCode::OffsetOutOfRange)) | Ok(_) => {
                context.shared.report_violation(format!(
                    "KIP-320: {:?} accepted a fetch with the wrong leader epoch {epoch} for {}-{}",
                    self.last_target, self.partition.0, self.partition.1
                ));
            }
            Err(failure) => context
                .shared
                .record_failure("reader with a wrong epoch", &failure),
        }
    }
}

pub(super) fn poll_operation(partition: &PartitionKey, offset: i64, last: bool) -> Operation {
    Operation::Poll {
        topic: partition.0.clone(),
        partition: partition.1,
        offset: Some(offset),
        last,
    }
}

impl Task for Reader {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        let Some(leader) = context.shared.leader(&self.partition) else {
            context.shared.needs_metadata = true;
            return TaskAction::Wait(RETRY_BACKOFF);
        };
        let source = Leader {
            broker: self.follower.unwrap_or(leader.broker),
            epoch: leader.epoch,
        };
        self.request_kind = match self.request_kind {
            RequestKind::Start => RequestKind::Start,
            _ => self.choose_request(source, context),
        };
        self.last_target = Some(source);
        let rack = self.rack.as_deref();
        let (operation, frame) = match self.request_kind {
            RequestKind::WrongEpoch(epoch) => {
                return TaskAction::Send(ClientRequest {
                    to: source.broker,
                    frame: wire::fetch(&self.partition, self.position, epoch, rack),
                    timeout: REQUEST_TIMEOUT,
                });
            }
            RequestKind::Start => {
                return TaskAction::Send(ClientRequest {
                    to: leader.broker,
                    frame: wire::list_earliest_offset(
                        context.shared,
                        &self.partition,
                        leader.epoch,
                    ),
                    timeout: REQUEST_TIMEOUT,
                });
            }
            RequestKind::End => {
                self.last_target = Some(leader);
                let operation = Operation::End {
                    topic: self.partition.0.clone(),
                    partition: self.partition.1,
                };
                (
                    operation,
                    wire::list_latest_offset(context.shared, &self.partition, leader.epoch),
                )
            }
            RequestKind::Records => {
                let operation = poll_operation(&self.partition, self.position, false);
                let frame = wire::fetch(&self.partition, self.position, leader.epoch, rack);
                (operation, frame)
            }
        };
        let now = context.now.instant;
        self.operation_id = context.recorder.invoke(now, &self.name, operation);
        TaskAction::Send(ClientRequest {
            to: self.last_target.unwrap_or(leader).broker,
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
        let now = context.now.instant;
        if let RequestKind::WrongEpoch(epoch) = self.request_kind {
            self.check_wrong_epoch_response(epoch, outcome, context);
            return RETRY_BACKOFF;
        }
        if self.request_kind == RequestKind::Start {
            match outcome.and_then(wire::decode_list_offsets) {
                Ok(start) => {
                    self.request_kind = RequestKind::Records;
                    self.position = start;
                }
                Err(failure) => context.shared.record_failure("reader", &failure),
            }
            return RETRY_BACKOFF;
        }
        let result = if self.request_kind == RequestKind::End {
            outcome
                .and_then(wire::decode_list_offsets)
                .map(|offset| Outcome::Ended { offset })
        } else {
            let fetched = outcome.and_then(|response| wire::decode_fetch(response, self.position));
            fetched.map(|fetched| self.on_fetched(fetched, context.shared))
        };
        match result {
            Ok(outcome) => {
                self.last_responder = self.last_target;
                if self.request_kind == RequestKind::End {
                    self.end_offset_epoch = self.last_target.map_or(-1, |target| target.epoch);
                }
                context
                    .recorder
                    .record_success(now, &self.name, self.operation_id, outcome);
                context.random.between(Duration::ZERO, self.pause_max)
            }
            Err(failure) => {
                context.shared.record_failure("reader", &failure);
                let reason = failure.to_string();
                context
                    .recorder
                    .record_unknown_result(now, &self.name, self.operation_id, reason);
                // A follower may lag or no longer be a replica, so retry at the leader first.
                if self.follower.take().is_none()
                    && failure == Failure::Code(ErrorCode::OffsetOutOfRange)
                {
                    // Start over under a new name, so that the checker does not compare later reads
                    // with earlier ones.
                    self.restarts += 1;
                    self.name = format!("{}#{}", self.base_name, self.restarts).into();
                    if self.position == 0 {
                        self.request_kind = RequestKind::Start;
                    }
                    self.position = 0;
                }
                RETRY_BACKOFF
            }
        }
    }
}

/// Queries a partition's end offset once, and then reads from the start up to that offset.
pub(super) struct FinalReader {
    name: Arc<str>,
    partition: PartitionKey,
    position: i64,
    end: Option<i64>,
    /// Whether the log start offset must be queried because a fetch was out of range.
    needs_log_start: bool,
    operation_id: u64,
}

impl FinalReader {
    pub(super) fn new(name: &str, partition: PartitionKey) -> Self {
        Self {
            name: name.into(),
            partition,
            position: 0,
            end: None,
            needs_log_start: false,
            operation_id: 0,
        }
    }

    /// Records an empty poll if there is nothing left to read, because the history checker requires
    /// a final read of each partition.
    fn record_empty_poll(&mut self, context: &mut Context<'_>, end: i64) {
        let now = context.now.instant;
        let operation = poll_operation(&self.partition, self.position, true);
        self.operation_id = context.recorder.invoke(now, &self.name, operation);
        let empty_poll = Outcome::Polled {
            records: Vec::new(),
            high_watermark: end,
            log_start: self.position,
        };
        if end == self.position {
            context
                .recorder
                .record_success(now, &self.name, self.operation_id, empty_poll);
        }
    }

    fn on_end_offset(&mut self, context: &mut Context<'_>, end: i64) {
        self.end = Some(end);
        self.record_empty_poll(context, end);
    }

    fn on_start_offset(&mut self, context: &mut Context<'_>, start: i64) {
        self.needs_log_start = false;
        self.position = self.position.max(start);
        if let Some(end) = self.end.filter(|end| *end == self.position) {
            self.record_empty_poll(context, end);
        }
    }
}

impl Task for FinalReader {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if self.end.is_some_and(|end| self.position >= end) {
            context.shared.unfinished_count -= 1;
            return TaskAction::Done;
        }
        let Some(leader) = context.shared.leader(&self.partition) else {
            context.shared.needs_metadata = true;
            return TaskAction::Wait(RETRY_BACKOFF);
        };
        let frame = if self.end.is_none() {
            wire::list_latest_offset(context.shared, &self.partition, leader.epoch)
        } else if self.needs_log_start {
            wire::list_earliest_offset(context.shared, &self.partition, leader.epoch)
        } else {
            let now = context.now.instant;
            let operation = poll_operation(&self.partition, self.position, true);
            self.operation_id = context.recorder.invoke(now, &self.name, operation);
            wire::fetch(&self.partition, self.position, leader.epoch, None)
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
        let now = context.now.instant;
        let result = match self.end {
            None => outcome
                .and_then(wire::decode_list_offsets)
                .map(|end| self.on_end_offset(context, end)),
            Some(_) if self.needs_log_start => outcome
                .and_then(wire::decode_list_offsets)
                .map(|start| self.on_start_offset(context, start)),
            Some(_) => outcome
                .and_then(|response| wire::decode_fetch(response, self.position))
                .map(|fetched| {
                    self.position = fetched.end.unwrap_or(0).max(self.position);
                    let polled = Outcome::Polled {
                        records: fetched.records,
                        high_watermark: fetched.high_watermark,
                        log_start: fetched.log_start,
                    };
                    context
                        .recorder
                        .record_success(now, &self.name, self.operation_id, polled);
                }),
        };
        match result {
            Ok(()) => Duration::ZERO,
            Err(failure) => {
                context.shared.record_failure("last reader", &failure);
                self.needs_log_start |= failure == Failure::Code(ErrorCode::OffsetOutOfRange);
                RETRY_BACKOFF
            }
        }
    }
}
