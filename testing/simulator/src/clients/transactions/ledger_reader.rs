//! A `read_committed` consumer of the ledger topic.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use protocol::ErrorCode;

use super::consumer::{Content, Fetched};
use super::{LEDGER, wire};
use crate::clients::wire::{end, ended};
use crate::clients::{Ask, Context, Failure, Leader, Place, Task, Turn};

// RENAME RETRY RETRY_BACKOFF
const RETRY: Duration = Duration::from_millis(100);
const FETCH_WAIT_MS: i32 = 300;
// RENAME PATIENCE REQUEST_TIMEOUT
const PATIENCE: Duration = Duration::from_secs(3);

/// Tails a partition from its start, or reads it once up to its end.
pub(crate) struct LedgerReader {
    // RENAME place partition
    place: Place,
    position: i64,
    // RENAME is_last is_final
    is_last: bool,
    /// The offset at which a final read stops.
    end: Option<i64>,
    // RENAME asked last_target
    asked: Option<Leader>,
    /// The leader that sent the latest response, and its last stable offset.
    stable: Option<(Leader, i64)>,
}

impl LedgerReader {
    pub(in crate::clients) fn for_final_read(partition: i32) -> Self {
        Self {
            is_last: true,
            ..Self::tailing(partition)
        }
    }

    pub(in crate::clients) fn tailing(partition: i32) -> Self {
        Self {
            place: (Arc::from(LEDGER), partition),
            position: 0,
            is_last: false,
            end: None,
            asked: None,
            stable: None,
        }
    }

    fn on_fetched(&mut self, context: &mut Context<'_>, fetched: Fetched) {
        let partition = self.place.1;
        let end = fetched.end.unwrap_or(0);
        if fetched.last_stable > fetched.high_watermark || end > fetched.last_stable.max(0) {
            context.shared.contradict(format!(
                "read_committed: {LEDGER}-{partition} returned records up to {end}, with the last stable offset {} and the high watermark {}",
                fetched.last_stable, fetched.high_watermark
            ));
        }
        if let (Some(asked), Some((answered, stable))) = (self.asked, self.stable)
            && asked == answered
            && fetched.last_stable < stable
        {
            context.shared.contradict(format!(
                "the last stable offset never goes back: {LEDGER}-{partition} had {stable} at {asked:?}, and has {} now",
                fetched.last_stable
            ));
        }
        self.stable = self.asked.map(|asked| (asked, fetched.last_stable));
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
                let violation = format!("{LEDGER}-{partition} has no value at offset {offset}");
                context.shared.contradict(violation);
                continue;
            };
            let ledger = &mut context.shared.ledger;
            ledger.deliver(partition, offset, value);
            if self.is_last {
                let last = ledger.last.entry(partition).or_default();
                last.push((offset, value));
            }
        }
        self.position = self.position.max(end);
    }
}

impl Task for LedgerReader {
    fn turn(&mut self, context: &mut Context<'_>) -> Turn {
        if self.end.is_some_and(|end| self.position >= end) {
            context.shared.unfinished -= 1;
            return Turn::Done;
        }
        let Some(leader) = context.shared.leader(&self.place) else {
            context.shared.is_stale = true;
            return Turn::Wait(RETRY);
        };
        self.asked = Some(leader);
        let frame = match self.is_last && self.end.is_none() {
            true => end(context.shared, &self.place, leader.epoch),
            false => wire::fetch(
                (LEDGER, self.place.1),
                self.position,
                leader.epoch,
                FETCH_WAIT_MS,
            ),
        };
        Turn::Ask(Ask {
            to: leader.broker,
            frame,
            patience: PATIENCE,
        })
    }

    fn heard(&mut self, context: &mut Context<'_>, outcome: Result<Bytes, CallError>) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        let heard = if self.is_last && self.end.is_none() {
            outcome.and_then(ended).map(|end| self.end = Some(end))
        } else {
            let fetched = outcome.and_then(|answer| wire::fetched(answer, self.position));
            fetched.map(|fetched| self.on_fetched(context, fetched))
        };
        match heard {
            Ok(()) if self.is_last => Duration::ZERO,
            Ok(()) => context
                .random
                .between(Duration::ZERO, Duration::from_millis(500)),
            Err(failure) => {
                context.shared.note("reader of committed records", &failure);
                if failure == Failure::Code(ErrorCode::OffsetOutOfRange) && !self.is_last {
                    self.position = 0;
                }
                RETRY
            }
        }
    }
}
