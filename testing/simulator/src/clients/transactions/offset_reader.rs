//! Fetches the committed offset of a producer's group once, after all transactions have ended.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use types::BrokerId;

use super::{group_of, wire};
use crate::clients::{Ask, Context, Failure, Task, Turn};

// RENAME RETRY RETRY_BACKOFF
const RETRY: Duration = Duration::from_millis(100);

pub(crate) struct OffsetReader {
    number: u32,
    group: Arc<str>,
    coordinator: Option<BrokerId>,
    is_done: bool,
}

impl OffsetReader {
    pub(in crate::clients) fn new(number: u32) -> Self {
        Self {
            number,
            group: group_of(number),
            coordinator: None,
            is_done: false,
        }
    }

    // RENAME on_answer handle_response
    // RENAME answer response
    fn on_answer(&mut self, context: &mut Context<'_>, answer: Bytes) -> Result<(), Failure> {
        if self.coordinator.is_none() {
            self.coordinator = Some(wire::found(answer)?);
            return Ok(());
        }
        let offset = wire::offset_found(answer)?;
        context.shared.ledger.offsets.insert(self.number, offset);
        self.is_done = true;
        Ok(())
    }
}

impl Task for OffsetReader {
    fn turn(&mut self, context: &mut Context<'_>) -> Turn {
        if self.is_done {
            context.shared.unfinished -= 1;
            return Turn::Done;
        }
        let (to, frame) = match self.coordinator {
            Some(coordinator) => (coordinator, wire::offset(&self.group)),
            None => {
                let to = context.shared.any_broker(context.random);
                (to, wire::find(&self.group, wire::OF_GROUP))
            }
        };
        Turn::Ask(Ask {
            to,
            frame,
            patience: Duration::from_secs(3),
        })
    }

    fn heard(&mut self, context: &mut Context<'_>, outcome: Result<Bytes, CallError>) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        match outcome.and_then(|answer| self.on_answer(context, answer)) {
            Ok(()) => Duration::ZERO,
            Err(failure) => {
                context.shared.note("reader of offsets", &failure);
                self.coordinator = None;
                RETRY
            }
        }
    }
}
