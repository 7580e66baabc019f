//! Exchanges timeline events with the active controller, and serves them to clients.
//!
//! The controller is the hub: each broker sends it the events that it lacks and receives the rest.
//! The broker also checks that an event arrives for each metadata change, and records a gap if not.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use environment::{Lane, Output, Reply};
use metadata::{Delta, Image};
use protocol::messages::describe_configs::DescribeConfigsRequest;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use timeline::wire;
use timeline_core::{Cause, Cursor, Event, Kind, LogSpan, Message, SyncStatus};
use types::{ControllerEpoch, Instant, Timestamp};

use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

/// Delay of an exchange after a metadata change, which combines bursts of changes.
const BUSY_INTERVAL: Duration = Duration::from_millis(100);
/// Delay after a failure, and after new events, which other brokers may be about to explain.
const FOLLOW_UP_INTERVAL: Duration = Duration::from_millis(500);
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// Time for which a controller without a timeline gets no further request in the same epoch.
const UNSUPPORTED_BACKOFF: Duration = Duration::from_secs(3_600);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of metadata changes that wait for their events.
const EXPECTATIONS_MAX: usize = 256;
/// Maximum size of the events in a request after a larger one has failed. Any single line fits.
const SMALL_REQUEST_BYTES: usize = 32 * 1024;

pub(crate) struct TimelineSync {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    pub(crate) calls: Calls<Self>,
    /// Only leaf locks are taken under this one.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The controller epoch and the lane of the last request.
    route: Option<(ControllerEpoch, Lane)>,
    /// Whether a large request has failed, possibly because of `socket.request.max.bytes`.
    needs_small_requests: bool,
    /// Set while the shutdown waits for the timeline file.
    save_started_at: Option<Instant>,
    request_count: u64,
    is_in_flight: bool,
    next_exchange: Instant,
    status: SyncStatus,
    controller_cursor: Option<Cursor>,
    expectations: VecDeque<Expectation>,
}

/// A metadata change for which the controller should have an event.
struct Expectation {
    span: LogSpan,
    at: Timestamp,
    /// Number of requests sent before the change. Only later ones must return its event.
    request_count: u64,
}

impl TimelineSync {
    pub(crate) fn new(shared: &Arc<Shared>, replicas: &Arc<Replicas>, calls: &CallIds) -> Self {
        Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::default(),
        }
    }

    /// Schedules an exchange if a change has events. Call this before `image` is published.
    pub(crate) fn on_metadata(&self, cx: &mut Context<'_>, image: &Image, delta: &Delta) {
        if !timeline::has_events(delta) {
            return;
        }
        let previous = self.shared.image.load().position();
        let state = &mut *locked(&self.state);
        if state.status == SyncStatus::Unsupported {
            return;
        }
        if state.expectations.len() == EXPECTATIONS_MAX {
            state.expectations.pop_front();
        }
        state.expectations.push_back(Expectation {
            span: timeline::log_span(previous, image.position()),
            at: cx.now.wall,
            request_count: state.request_count,
        });
        self.schedule(cx, state, BUSY_INTERVAL);
    }

    fn schedule(&self, cx: &mut Context<'_>, state: &mut State, delay: Duration) {
        let at = cx.now.instant + delay;
        if at < state.next_exchange {
            state.next_exchange = at;
            // The periodic ticks are precise enough for long delays.
            if delay < IDLE_INTERVAL {
                self.shared
                    .deadlines
                    .schedule(at, TimerEvent::Task(Task::Timeline), cx.out);
            }
        }
    }

    /// Emits [`Output::Stopped`] once the remaining events are written, or after a short timeout.
    pub(crate) fn save_and_stop(&self, cx: &mut Context<'_>) {
        locked(&self.state).save_started_at = Some(cx.now.instant);
        self.poll_save(cx);
    }

    fn poll_save(&self, cx: &mut Context<'_>) {
        let mut state = locked(&self.state);
        let Some(started_at) = state.save_started_at else {
            return;
        };
        let shared = &self.shared;
        if let Some(at) = shared
            .timeline
            .poll_save(started_at, cx.now.instant, cx.out)
        {
            shared
                .deadlines
                .schedule(at, TimerEvent::Task(Task::Timeline), cx.out);
        } else {
            state.save_started_at = None;
            cx.out.push(Output::Stopped);
        }
    }

    /// Starts an exchange if one is due, the controller has changed, or it lacks local events.
    pub(crate) fn tick(&self, cx: &mut Context<'_>) {
        let shared = &self.shared;
        shared.timeline.start_jobs(cx.now.instant, cx.out);
        self.poll_save(cx);
        // Registration proves that the controller belongs to the same cluster.
        if shared.controllers.broker_epoch().is_none() {
            return;
        }
        // A hung disk can block all request threads, which also serve the timeline's lane.
        let lane = match self.replicas.hung_disks.is_hung() {
            true => Lane::Control,
            false => Lane::Timeline,
        };
        let to = shared.controllers.target(lane, REQUEST_TIMEOUT);
        let route = Some((shared.image.load().position().epoch, lane));
        let mut state = locked(&self.state);
        let is_new_route = state.route != route;
        if state.is_in_flight && !is_new_route {
            return;
        }
        let mut message = shared
            .timeline
            .message_for(state.controller_cursor.as_ref());
        if !is_new_route && message.lines.is_empty() && cx.now.instant < state.next_exchange {
            return;
        }
        let small_count = message.lines_within(SMALL_REQUEST_BYTES);
        if state.needs_small_requests {
            message.lines.truncate(small_count);
        }
        let is_large = message.lines.len() > small_count;
        state.route = route;
        state.is_in_flight = true;
        state.request_count += 1;
        let number = state.request_count;
        drop(state);
        self.calls
            .send(cx, to, wire::envelope(&message), move |sync, cx, result| {
                if is_large && result.is_err() {
                    locked(&sync.state).needs_small_requests = true;
                }
                let result = result.map_err(|_| SyncStatus::Unreachable);
                sync.on_response(cx, number, result.and_then(wire::parse_envelope));
            });
    }

    fn on_response(
        &self,
        cx: &mut Context<'_>,
        number: u64,
        mut result: Result<Message, SyncStatus>,
    ) {
        let timeline = &self.shared.timeline;
        let lines = result
            .as_mut()
            .map(|it| std::mem::take(&mut it.lines))
            .unwrap_or_default();
        let has_new_events = !lines.is_empty();
        timeline.merge(lines);
        let state = &mut *locked(&self.state);
        if number != state.request_count {
            return;
        }
        let delay = match &result {
            Ok(response) if response.has_more => BUSY_INTERVAL,
            Ok(response) if response.status != SyncStatus::Current => FOLLOW_UP_INTERVAL,
            Ok(response) => {
                self.record_gaps(state);
                let unsent = timeline.message_for(Some(&response.cursor)).lines;
                match unsent.is_empty() && state.expectations.is_empty() {
                    false => BUSY_INTERVAL,
                    true if has_new_events => FOLLOW_UP_INTERVAL,
                    true => IDLE_INTERVAL,
                }
            }
            Err(SyncStatus::Unsupported) => {
                if state.status != SyncStatus::Unsupported {
                    let cause = Cause::ControllerUnsupported;
                    timeline.record(Event::new(cx.now.wall.0, Kind::Gap, cause, Vec::new()));
                }
                state.expectations.clear();
                UNSUPPORTED_BACKOFF
            }
            Err(_) => FOLLOW_UP_INTERVAL,
        };
        state.status = result
            .as_ref()
            .map_or_else(|status| *status, |it| it.status);
        state.controller_cursor = result.ok().map(|response| response.cursor);
        state.is_in_flight = false;
        state.next_exchange = Instant::NEVER;
        self.schedule(cx, state, delay);
        timeline.start_jobs(cx.now.instant, cx.out);
    }

    /// Records a gap for each change whose event the last exchange should have returned.
    fn record_gaps(&self, state: &mut State) {
        let timeline = &self.shared.timeline;
        let is_due = |it: &mut Expectation| it.request_count < state.request_count;
        while let Some(Expectation { span, at, .. }) = state.expectations.pop_front_if(is_due) {
            if !timeline.with_journal(|journal| journal.describes(span)) {
                timeline.record(Event {
                    span: Some(span),
                    ..Event::new(at.0, Kind::Gap, Cause::EventsLost, Vec::new())
                });
            }
        }
    }

    /// Returns the events that a client lacks, without the topics that it may not describe. Events
    /// in the request are ignored.
    pub(crate) fn describe(&self, request: &Request<'_>, body: &DescribeConfigsRequest) -> Reply {
        let image = self.shared.image.load();
        let access = request.access(&image);
        let allowed = access.check(Operation::Describe, Resource::CLUSTER);
        let response = allowed
            .and_then(|()| wire::parse_request(body))
            .map(|query| {
                let timeline = &self.shared.timeline;
                let (mut lines, has_more) =
                    timeline.with_journal(|it| it.missing_from(&query.cursor));
                for line in &mut lines {
                    line.retain_topics(|it| {
                        access.is_allowed(Operation::Describe, Resource::topic(it))
                    });
                }
                Message {
                    lines,
                    has_more,
                    status: locked(&self.state).status,
                    ..Message::default()
                }
            });
        request.reply(&wire::response(response))
    }
}
