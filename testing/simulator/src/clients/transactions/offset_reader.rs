//! Fetches the committed offset of a producer's group once, after all transactions have ended.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use types::BrokerId;

use super::{producer_group_id, wire};
use crate::clients::{ClientRequest, Context, Failure, Task, TaskAction};

const RETRY_BACKOFF: Duration = Duration::from_millis(100);

pub(crate) struct OffsetReader {
    producer_number: u32,
    group: Arc<str>,
    coordinator: Option<BrokerId>,
    is_done: bool,
}

impl OffsetReader {
    pub(in crate::clients) fn new(number: u32) -> Self {
        Self {
            producer_number: number,
            group: producer_group_id(number),
            coordinator: None,
            is_done: false,
        }
    }

    fn handle_response(
        &mut self,
        context: &mut Context<'_>,
        response: Bytes,
    ) -> Result<(), Failure> {
        if self.coordinator.is_none() {
            self.coordinator = Some(wire::decode_find_coordinator(response)?);
            return Ok(());
        }
        let offset = wire::decode_fetch_offset(response)?;
        context
            .shared
            .ledger
            .offsets
            .insert(self.producer_number, offset);
        self.is_done = true;
        Ok(())
    }
}

impl Task for OffsetReader {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if self.is_done {
            context.shared.unfinished_count -= 1;
            return TaskAction::Done;
        }
        let (to, frame) = match self.coordinator {
            Some(coordinator) => (coordinator, wire::fetch_offset(&self.group)),
            None => {
                let to = context.shared.random_broker(context.random);
                (
                    to,
                    wire::find_coordinator(&self.group, wire::GROUP_KEY_TYPE),
                )
            }
        };
        TaskAction::Send(ClientRequest {
            to,
            frame,
            timeout: Duration::from_secs(3),
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        match outcome.and_then(|response| self.handle_response(context, response)) {
            Ok(()) => Duration::ZERO,
            Err(failure) => {
                context.shared.record_failure("reader of offsets", &failure);
                self.coordinator = None;
                RETRY_BACKOFF
            }
        }
    }
}
