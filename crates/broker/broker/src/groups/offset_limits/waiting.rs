//! Holds the OffsetFetch requests that wait for a lookup. Some clients do not retry any error.

use std::time::Duration;

use group_core::FetchedTopic;
use protocol::messages::offset_fetch::OffsetFetchResponse;
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::return_address::ReturnAddress;
use types::Instant;

use super::OffsetLimits;

/// How soon a failed lookup is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(super) struct WaitingFetches {
    fetches: Vec<WaitingFetch>,
    has_timer: bool,
}

/// One group of a request.
struct WaitingFetch {
    to: ReturnAddress,
    fetched: Vec<FetchedTopic>,
    requested_at: Instant,
    complete: Box<dyn FnOnce(Vec<FetchedTopic>) -> Option<OffsetFetchResponse> + Send>,
}

impl OffsetLimits {
    /// Calls `complete` with the limited offsets. If that happens later, its response goes to `to`.
    pub(in crate::groups) fn apply(
        &self,
        to: ReturnAddress,
        mut fetched: Vec<FetchedTopic>,
        now: Instant,
        complete: impl FnOnce(Vec<FetchedTopic>) -> Option<OffsetFetchResponse> + Send + 'static,
    ) -> Option<OffsetFetchResponse> {
        if self.try_apply(&mut fetched, now, now) {
            return complete(fetched);
        }
        locked(&self.waiting).fetches.push(WaitingFetch {
            to,
            fetched,
            requested_at: now,
            complete: Box::new(complete),
        });
        None
    }

    pub(super) fn retry_fetches(&self, cx: &mut Context<'_>) {
        let fetches = std::mem::take(&mut locked(&self.waiting).fetches);
        for mut fetch in fetches {
            if !self.try_apply(&mut fetch.fetched, fetch.requested_at, cx.now.instant) {
                locked(&self.waiting).fetches.push(fetch);
            } else if let Some(response) = (fetch.complete)(fetch.fetched) {
                fetch.to.send(&response, cx.out);
            }
        }
        self.send_lookups(cx);
    }

    pub(crate) fn on_retry_timer(&self, cx: &mut Context<'_>) {
        locked(&self.waiting).has_timer = false;
        self.retry_fetches(cx);
    }

    pub(super) fn schedule_retry(&self, cx: &mut Context<'_>) {
        let mut waiting = locked(&self.waiting);
        if !waiting.fetches.is_empty() && !std::mem::replace(&mut waiting.has_timer, true) {
            drop(waiting);
            let event = TimerEvent::Task(Task::OffsetFetches);
            self.shared
                .deadlines
                .schedule(cx.now.instant + RETRY_INTERVAL, event, cx.out);
        }
    }
}
