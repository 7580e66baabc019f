//! Fetches committed records from the metadata log and replays them into metadata images.
//!
//! At most one request is in flight, and the next is sent only after its response has been applied.
//! If the controller no longer has the next records, the fetcher downloads a snapshot in chunks and
//! reports the difference from the current image.

mod lower_epoch;
mod publishing;
mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use environment::{CallError, Endpoint, Output};
use metadata::{Delta, Image, TopicRemoval};
use protocol::ErrorCode;
use protocol::messages::fetch::response::PartitionData;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::fetch_snapshot::FetchSnapshotResponse;
use replicas::runtime::calls::{CallIds, Calls, LANE_METADATA, Target};
use replicas::runtime::context::Context;
use replicas::runtime::controllers::MetadataSource;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use types::{BrokerId, ControllerEpoch, IncarnationId, Instant, Offset, TopicId};

use self::lower_epoch::LowerEpochTimer;
use self::wire::{FetchPosition, metadata_fetch_request, snapshot_request};
use super::controller_address_setting;

pub(crate) use self::wire::metadata_end;

/// Maximum time that the controller may hold a fetch while there are no new records.
const FETCH_WAIT_MAX: Duration = Duration::from_millis(500);
/// Maximum time that a snapshot request may go without progress.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(4);

/// Receives the metadata that a [`MetadataFetcher`] replays. All methods run on the background
/// thread.
pub(crate) trait MetadataListener {
    /// Returns the fetcher, so that a response handler can reach it.
    fn metadata_log(&self) -> &MetadataFetcher;

    /// Returns an error message if the broker must not apply `image`.
    fn check_metadata(&self, image: &Image) -> Result<(), String>;

    /// Publishes a new image and acts on the changes in it.
    fn on_metadata(&self, cx: &mut Context<'_>, image: Image, delta: &Delta);

    /// Called after a response has been applied, when the next fetch may be sent.
    fn on_fetch_completed(&self, cx: &mut Context<'_>);
}

/// Replicates the metadata log from the active controller.
pub(crate) struct MetadataFetcher {
    shared: Arc<Shared>,
    replicas: Arc<Replicas>,
    pub(crate) calls: Calls<dyn MetadataListener>,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The log that `position` refers to.
    source: MetadataSource,
    position: FetchPosition,
    /// The image of the quorum that takes over from ZooKeeper, while it may still be older than the
    /// broker's image.
    staged: Option<Image>,
    in_flight: Option<InFlightRequest>,
    /// Number of requests sent so far. Used to number each request, so that stale responses can be
    /// detected.
    requests_sent: u64,
    backoff_until: Instant,
    lower_epoch: LowerEpochTimer,
    snapshot: Option<SnapshotDownload>,
    /// Whether a request has failed since the last successful response. A response counts as
    /// successful if it made progress or had no new records.
    is_stalled: bool,
    /// Whether the image has reached this process's registration. Earlier changes are not acted on,
    /// because replaying them one by one would make the broker lead partitions in obsolete epochs.
    is_caught_up: bool,
    /// Topics that were deleted by a metadata record before the broker caught up.
    topics_deleted_during_catch_up: BTreeMap<TopicId, TopicRemoval>,
}

/// A Fetch or FetchSnapshot request that has been sent and not yet fully processed.
#[derive(Debug)]
struct InFlightRequest {
    number: u64,
    to: BrokerId,
    sent_at: Instant,
    /// Whether the response has arrived and is being applied.
    has_response: bool,
}

/// Progress of the metadata image towards this process's registration.
pub(crate) enum CatchUpStatus {
    InProgress,
    /// This image is the first to contain the registration. Holds the topics deleted before it.
    JustCompleted(Vec<TopicRemoval>),
    Completed,
}

#[derive(Debug)]
struct SnapshotDownload {
    end_offset: Offset,
    epoch: ControllerEpoch,
    received: BytesMut,
}

impl MetadataFetcher {
    /// Creates a fetcher that starts at offset 0. With ZooKeeper, it expects a controller epoch of
    /// at least `epoch`.
    pub(crate) fn new(
        shared: &Arc<Shared>,
        replicas: &Arc<Replicas>,
        calls: &CallIds,
        epoch: ControllerEpoch,
    ) -> Self {
        let source = shared.controllers.source();
        let epoch = if source.is_zookeeper {
            epoch
        } else {
            ControllerEpoch::NONE
        };
        let state = State {
            source,
            position: FetchPosition::start(None, epoch),
            staged: None,
            in_flight: None,
            requests_sent: 0,
            backoff_until: Instant(0),
            lower_epoch: LowerEpochTimer::default(),
            snapshot: None,
            is_stalled: false,
            is_caught_up: false,
            topics_deleted_during_catch_up: BTreeMap::new(),
        };
        Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::new(state),
        }
    }

    /// Returns whether metadata fetches are currently failing.
    pub(crate) fn is_stalled(&self) -> bool {
        locked(&self.state).is_stalled
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        locked(&self.state).is_caught_up
    }

    /// Allows the next request. Must be called only after the response has been applied, or another
    /// thread could fetch and apply the same records again.
    fn end_fetch(&self) {
        locked(&self.state).in_flight = None;
    }

    /// Returns the send time of the in-flight request if all records below `high_watermark` have
    /// been applied, and `None` otherwise.
    fn caught_up_at(&self, high_watermark: Offset) -> Option<Instant> {
        let state = locked(&self.state);
        let request = state
            .in_flight
            .as_ref()
            .filter(|_| state.staged.is_none())?;
        (Offset::ZERO..=state.position.next_offset)
            .contains(&high_watermark)
            .then_some(request.sent_at)
    }

    /// Clears the backoff and abandons any request that is still waiting for a different
    /// controller.
    pub(crate) fn switch_controller(&self, controller: BrokerId) {
        let mut state = locked(&self.state);
        let is_pending = |request: &InFlightRequest| !request.has_response;
        let is_for_other_controller =
            |request: &InFlightRequest| is_pending(request) && request.to != controller;
        if state
            .in_flight
            .as_ref()
            .is_some_and(is_for_other_controller)
        {
            state.in_flight = None;
            state.snapshot = None;
        }
        state.backoff_until = Instant(0);
    }

    /// Returns whether `number` identifies the in-flight request and, if so, marks its response as
    /// received.
    fn accept_response(&self, number: u64) -> bool {
        let mut state = locked(&self.state);
        let request = state.in_flight.as_mut();
        let matching = request.filter(|it| it.number == number && !it.has_response);
        matching
            .map(|request| request.has_response = true)
            .is_some()
    }

    /// Returns the active controller together with the log that it serves.
    fn current_controller(&self) -> (MetadataSource, (BrokerId, Endpoint)) {
        let controllers = &self.shared.controllers;
        loop {
            let (source, active) = (controllers.source(), controllers.active());
            if source == controllers.source() {
                return (source, active);
            }
        }
    }

    /// Requests the next records or snapshot chunk, unless a request is in flight or the backoff
    /// has not expired.
    pub(crate) fn fetch_if_idle(&self, cx: &mut Context<'_>) {
        let (source, (controller, endpoint)) = self.current_controller();
        let (number, position, snapshot, is_image_in_use) = {
            let mut state = locked(&self.state);
            let is_outdated = source.generation < state.source.generation;
            if state.in_flight.is_some() || cx.now.instant < state.backoff_until || is_outdated {
                return;
            }
            if source != state.source {
                (state.source, state.snapshot) = (source, None);
                state.position = FetchPosition::start(source.migration_id, ControllerEpoch::NONE);
                state.staged = (!source.is_zookeeper).then(Image::empty);
            }
            state.requests_sent += 1;
            state.in_flight = Some(InFlightRequest {
                number: state.requests_sent,
                to: controller,
                sent_at: cx.now.instant,
                has_response: false,
            });
            let snapshot = state
                .snapshot
                .as_ref()
                .map(|snapshot| (snapshot.end_offset, snapshot.epoch, snapshot.received.len()));
            let is_image_in_use = state.is_caught_up && state.staged.is_none();
            (
                state.requests_sent,
                state.position,
                snapshot,
                is_image_in_use,
            )
        };
        let to = |timeout| Target {
            node: controller,
            endpoint,
            role: environment::Role::Controller,
            lane: LANE_METADATA,
            timeout,
        };
        if let Some((end_offset, epoch, received)) = snapshot {
            let leader_epoch = position.leader_epoch;
            let request = snapshot_request(&self.shared, end_offset, epoch, leader_epoch, received);
            let to = to(SNAPSHOT_TIMEOUT);
            return self
                .calls
                .send(cx, to, request, move |listener, cx, result| {
                    listener
                        .metadata_log()
                        .on_snapshot_fetched(listener, cx, number, result);
                });
        }
        let max_bytes = self.shared.config.quorum.fetch_bytes_max;
        let mut request = metadata_fetch_request(&self.shared, position, FETCH_WAIT_MAX, max_bytes);
        if is_image_in_use && let Some(stamp) = self.shared.image.load().stamp() {
            request.history_stamp = stamp.to_string().into();
        }
        let to = to(FETCH_WAIT_MAX + self.shared.controllers.short_timeout());
        self.calls
            .send(cx, to, request, move |listener, cx, result| {
                listener
                    .metadata_log()
                    .on_metadata_fetched(listener, cx, controller, number, result);
            });
    }

    /// Builds a fetch whose response reports the end of the committed log. See [`metadata_end`].
    pub(crate) fn end_offset_request(&self) -> FetchRequest {
        let position = locked(&self.state).position;
        // Only the high watermark is needed, and a large response would delay the heartbeats on
        // this connection.
        metadata_fetch_request(&self.shared, position, Duration::ZERO, 1)
    }

    /// Applies a Fetch response and triggers the next request.
    fn on_metadata_fetched(
        &self,
        listener: &dyn MetadataListener,
        cx: &mut Context<'_>,
        controller: BrokerId,
        number: u64,
        call_result: Result<FetchResponse, CallError>,
    ) {
        if !self.accept_response(number) {
            return;
        }
        let partition = call_result.ok().and_then(|response| {
            self.shared.add_leader_endpoints(&response.node_endpoints);
            let error = ErrorCode::from_code(response.error_code);
            let topic = response.responses.into_iter().next();
            let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
            partition.filter(|_| error == Some(ErrorCode::None))
        });
        let Some(partition) = partition else {
            self.shared.controllers.note_not_active(controller, None);
            return self.back_off(cx);
        };
        if self.is_restored_leader(cx.now.instant, controller, &partition) {
            return exit_after_rollback(&self.shared, cx.out);
        }
        let is_new_epoch = self.update_controller(controller, &partition);
        if ErrorCode::from_code(partition.error_code) != Some(ErrorCode::None) {
            // The response revealed a newer controller epoch, so retry immediately.
            return if is_new_epoch {
                self.end_fetch();
                self.fetch_if_idle(cx)
            } else {
                self.back_off(cx)
            };
        }
        self.shared.controllers.note_active();
        self.shared
            .controllers
            .disconnect_former(controller, cx.out);
        let needs_snapshot = partition.snapshot_id.end_offset >= 0;
        locked(&self.state).is_stalled &= needs_snapshot;
        if needs_snapshot {
            let snapshot = SnapshotDownload {
                end_offset: Offset(partition.snapshot_id.end_offset),
                epoch: ControllerEpoch(partition.snapshot_id.epoch),
                received: BytesMut::new(),
            };
            locked(&self.state).snapshot = Some(snapshot);
        } else if partition.diverging_epoch.epoch >= 0 {
            return exit_after_rollback(&self.shared, cx.out);
        } else if let Some(records) = partition.records
            && let Err(reason) =
                self.apply_records(listener, cx, records.into_bytes().unwrap_or_default())
        {
            return exit_with_metadata_error(&self.shared, &reason, cx.out);
        }
        if !needs_snapshot {
            let high_watermark = Offset(partition.high_watermark);
            self.publish_staged(listener, cx, high_watermark);
            if let Some(at) = self.caught_up_at(high_watermark) {
                self.shared.metadata_age.confirm(at);
            }
        }
        self.end_fetch();
        listener.on_fetch_completed(cx);
    }

    fn back_off(&self, cx: &mut Context<'_>) {
        let at = cx.now.instant + self.shared.controllers.retry_delay();
        {
            let mut state = locked(&self.state);
            state.backoff_until = at;
            state.is_stalled = true;
            state.in_flight = None;
        }
        self.shared
            .deadlines
            .schedule(at, TimerEvent::Task(Task::Lifecycle), cx.out);
    }

    /// Updates the known quorum leader from a response. Returns whether its epoch is new.
    fn update_controller(&self, queried: BrokerId, partition: &PartitionData) -> bool {
        let leader = &partition.current_leader;
        let (mut is_new_epoch, mut is_zookeeper) = (false, false);
        if leader.leader_epoch >= 0 {
            let mut state = locked(&self.state);
            is_zookeeper = state.source.is_zookeeper;
            is_new_epoch = ControllerEpoch(leader.leader_epoch) > state.position.leader_epoch;
            // Until a leader has sent records, the known epoch may be that of a second quorum.
            let is_unconfirmed = !is_zookeeper && state.position.next_offset == Offset::ZERO;
            if is_new_epoch || is_unconfirmed && leader.leader_id == queried.0 {
                state.position.leader_epoch = ControllerEpoch(leader.leader_epoch);
            }
        }
        // Only ZooKeeper mode needs this. A KRaft quorum stores the leader epoch in its own logs.
        if is_new_epoch && is_zookeeper {
            self.replicas
                .write_controller_epoch(ControllerEpoch(leader.leader_epoch));
        }
        let hint = (leader.leader_id >= 0).then_some(BrokerId(leader.leader_id));
        let is_rejected = ErrorCode::from_code(partition.error_code) != Some(ErrorCode::None);
        if is_rejected && hint != Some(queried) {
            self.shared.controllers.note_not_active(queried, hint);
        }
        is_new_epoch
    }

    /// Appends a snapshot chunk, and loads the snapshot once it is complete.
    fn on_snapshot_fetched(
        &self,
        listener: &dyn MetadataListener,
        cx: &mut Context<'_>,
        number: u64,
        call_result: Result<FetchSnapshotResponse, CallError>,
    ) {
        if !self.accept_response(number) {
            return;
        }
        let chunk = call_result.ok().and_then(|response| {
            let topic = response.topics.into_iter().next()?;
            topic.partitions.into_iter().next()
        });
        let complete = {
            let mut state = locked(&self.state);
            match (chunk, &mut state.snapshot) {
                (Some(chunk), Some(snapshot))
                    if chunk.error_code == 0
                        && usize::try_from(chunk.position) == Ok(snapshot.received.len()) =>
                {
                    let bytes = chunk.unaligned_records.into_bytes().unwrap_or_default();
                    snapshot.received.extend_from_slice(&bytes);
                    let complete = u64::try_from(chunk.size) == Ok(snapshot.received.len() as u64);
                    state.is_stalled = false;
                    complete.then(|| state.snapshot.take()).flatten()
                }
                _ => {
                    state.snapshot = None;
                    drop(state);
                    return self.back_off(cx);
                }
            }
        };
        if let Some(snapshot) = complete
            && let Err(reason) = self.load_snapshot(listener, cx, snapshot)
        {
            return exit_with_metadata_error(&self.shared, &reason, cx.out);
        }
        self.end_fetch();
        listener.on_fetch_completed(cx);
    }

    /// Checks whether `image` contains this process's registration, and collects deleted topics
    /// until it does.
    pub(crate) fn update_catch_up(
        &self,
        incarnation: IncarnationId,
        image: &Image,
        delta: &Delta,
    ) -> CatchUpStatus {
        let mut state = locked(&self.state);
        if state.is_caught_up {
            return CatchUpStatus::Completed;
        }
        for (id, removed) in &delta.removed_topics {
            if removed.is_recorded() {
                state
                    .topics_deleted_during_catch_up
                    .insert(*id, removed.clone());
            }
        }
        let registered = image
            .broker(self.shared.id)
            .map(|broker| broker.incarnation_id);
        // An incarnation that has run before is from a backup, and the controller rejects it.
        if registered != Some(incarnation) || image.has_run_as(self.shared.id, incarnation) {
            return CatchUpStatus::InProgress;
        }
        state.is_caught_up = true;
        CatchUpStatus::JustCompleted(
            std::mem::take(&mut state.topics_deleted_during_catch_up)
                .into_values()
                .collect(),
        )
    }
}

/// Running replicas cannot return to earlier epochs. After a restart, the registration reveals the
/// rollback.
fn exit_after_rollback(shared: &Shared, out: &mut Vec<Output>) {
    out.push(Output::Exit(format!(
        "the active controller lacks metadata changes that broker {} has applied. If it was \
         restored deliberately, start the broker again. Otherwise check that {} names the \
         controllers of this cluster",
        shared.id,
        controller_address_setting(&shared.config)
    )));
}

fn exit_with_metadata_error(shared: &Shared, reason: &str, out: &mut Vec<Output>) {
    out.push(Output::Exit(format!(
        "broker {} cannot replicate the cluster's metadata: {reason}. Check that {} names the \
         controllers of this cluster",
        shared.id,
        controller_address_setting(&shared.config)
    )));
}
