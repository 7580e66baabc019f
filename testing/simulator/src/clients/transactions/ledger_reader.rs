//! A `read_committed` consumer of the ledger topic.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use protocol::ErrorCode;

use super::consumer::{Content, FetchedData};
use super::{LEDGER_TOPIC, wire};
use crate::clients::wire::{decode_list_offsets, list_latest_offset};
use crate::clients::{ClientRequest, Context, Failure, Leader, PartitionKey, Task, TaskAction};

const RETRY_BACKOFF: Duration = Duration::from_millis(100);
const FETCH_WAIT_MS: i32 = 300;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// Tails a partition from its start, or reads it once up to its end.
pub(crate) struct LedgerReader {
    partition: PartitionKey,
    position: i64,
    is_final: bool,
    /// The offset at which a final read stops.
    end: Option<i64>,
    last_target: Option<Leader>,
    /// The leader that sent the latest response, and its last stable offset.
    last_stable_offset: Option<(Leader, i64)>,
}

impl LedgerReader {
    pub(in crate::clients) fn for_final_read(partition: i32) -> Self {
        Self {
            is_final: true,
            ..Self::tailing(partition)
        }
    }

    pub(in crate::clients) fn tailing(partition: i32) -> Self {
        Self {
            partition: (Arc::from(LEDGER_TOPIC), partition),
            position: 0,
            is_final: false,
            end: None,
            last_target: None,
            last_stable_offset: None,
        }
    }

    fn on_fetched(&mut self, context: &mut Context<'_>, fetched: FetchedData) {
        let partition = self.partition.1;
        let end = fetched.end.unwrap_or(0);
        if fetched.last_stable > fetched.high_watermark || end > fetched.last_stable.max(0) {
            context.shared.report_violation(format!(
                "read_committed: {LEDGER_TOPIC}-{partition} returned records up to {end}, with the \
                 last stable offset {} and the high watermark {}",
                fetched.last_stable, fetched.high_watermark
            ));
        }
        if let (Some(target), Some((responder, stable))) =
            (self.last_target, self.last_stable_offset)
            && target == responder
            && fetched.last_stable < stable
        {
            context.shared.report_violation(format!(
                "the last stable offset never goes back: {LEDGER_TOPIC}-{partition} had {stable} \
                 at {target:?}, and has {} now",
                fetched.last_stable
            ));
        }
        self.last_stable_offset = self.last_target.map(|target| (target, fetched.last_stable));
        for entry in fetched.entries {
            let Content::Record {
                value,
                is_delivered: true,
                ..
            } = entry.content
            else {
                continue;
            };
            let offset = entry.offset;
            let Some(value) = value else {
                let violation =
                    format!("{LEDGER_TOPIC}-{partition} has no value at offset {offset}");
                context.shared.report_violation(violation);
                continue;
            };
            let ledger = &mut context.shared.ledger;
            ledger.record_delivery(partition, offset, value);
            if self.is_final {
                let last = ledger.final_read.entry(partition).or_default();
                last.push((offset, value));
            }
        }
        self.position = self.position.max(end);
    }
}

impl Task for LedgerReader {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if self.end.is_some_and(|end| self.position >= end) {
            context.shared.unfinished_count -= 1;
            return TaskAction::Done;
        }
        let Some(leader) = context.shared.leader(&self.partition) else {
            context.shared.needs_metadata = true;
            return TaskAction::Wait(RETRY_BACKOFF);
        };
        self.last_target = Some(leader);
        let frame = match self.is_final && self.end.is_none() {
            true => list_latest_offset(context.shared, &self.partition, leader.epoch),
            false => wire::fetch(
                (LEDGER_TOPIC, self.partition.1),
                self.position,
                leader.epoch,
                FETCH_WAIT_MS,
            ),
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
        let result = if self.is_final && self.end.is_none() {
            outcome
                .and_then(decode_list_offsets)
                .map(|end| self.end = Some(end))
        } else {
            let fetched = outcome.and_then(|response| wire::decode_fetch(response, self.position));
            fetched.map(|fetched| self.on_fetched(context, fetched))
        };
        match result {
            Ok(()) if self.is_final => Duration::ZERO,
            Ok(()) => context
                .random
                .between(Duration::ZERO, Duration::from_millis(500)),
            Err(failure) => {
                context
                    .shared
                    .record_failure("reader of committed records", &failure);
                if failure == Failure::Code(ErrorCode::OffsetOutOfRange) && !self.is_final {
                    self.position = 0;
                }
                RETRY_BACKOFF
            }
        }
    }
}
