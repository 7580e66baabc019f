//! Fetches the committed records of the metadata log, or a snapshot of them, and replays them.

mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use environment::{CallError, Output};
use metadata::{Delta, Image, Position, Removal, replay};
use protocol::ErrorCode;
use protocol::messages::fetch::response::PartitionData;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::fetch_snapshot::FetchSnapshotResponse;
use records::Batch;
use replicas::runtime::calls::{CallNumbers, Calls, LANE_METADATA, Target};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Due, Task};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use types::{BrokerId, ControllerEpoch, IncarnationId, Instant, Offset, TopicId};

use self::wire::{FetchPosition, decoded_records, metadata_fetch, snapshot_request};
use super::finds_controllers_by;

pub(crate) use self::wire::metadata_end;

/// How long the controller may hold a fetch that has nothing to tell.
const LONG_POLL: Duration = Duration::from_millis(500);
/// How long a snapshot request may go without progress.
const SNAPSHOT_PATIENCE: Duration = Duration::from_secs(4);

/// Receives the metadata that a [`MetadataFetcher`] replays. All methods run on the background
/// thread.
pub(crate) trait MetadataListener {
    /// Returns the fetcher, so that a response handler can reach it.
    fn metadata_log(&self) -> &MetadataFetcher;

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
    position: FetchPosition,
    under_way: Option<Question>,
    /// Questions so far.
    asked: u64,
    not_before: Instant,
    snapshot: Option<Snapshot>,
    /// Whether a request has failed since the last response that made progress or had no new records.
    is_stalled: bool,
    /// Whether what metadata says is acted on: once it contains the registration of this run. What was decided before is
    /// history, and acting on it step by step would lead partitions under epochs that are long gone.
    acts: bool,
    /// Topics that a record removed before that.
    removed_before: BTreeMap<TopicId, Arc<metadata::Topic>>,
}

/// A question for the next metadata.
#[derive(Debug)]
struct Question {
    number: u64,
    to: BrokerId,
    sent_at: Instant,
    /// Its answer is being applied.
    is_answered: bool,
}

/// Whether metadata is acted on.
pub(crate) enum Acting {
    NotYet,
    /// These topics were removed meanwhile.
    FromNow(Vec<Arc<metadata::Topic>>),
    Already,
}

#[derive(Debug)]
struct Snapshot {
    end_offset: Offset,
    epoch: ControllerEpoch,
    received: BytesMut,
}

impl MetadataFetcher {
    /// From the beginning of the log of no older controller than that of `epoch`.
    pub(crate) fn new(
        shared: &Arc<Shared>,
        replicas: &Arc<Replicas>,
        calls: &CallNumbers,
        epoch: ControllerEpoch,
    ) -> Self {
        let state = State {
            position: FetchPosition {
                next: Offset::ZERO,
                last_epoch: ControllerEpoch(0),
                leader_epoch: epoch,
            },
            under_way: None,
            asked: 0,
            not_before: Instant(0),
            snapshot: None,
            is_stalled: false,
            acts: false,
            removed_before: BTreeMap::new(),
        };
        Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::new(state),
        }
    }

    /// Whether the attempts to receive metadata currently fail.
    pub(crate) fn is_stalled(&self) -> bool {
        locked(&self.state).is_stalled
    }

    /// Whether the metadata has reached the registration of this process.
    pub(crate) fn is_acting(&self) -> bool {
        locked(&self.state).acts
    }

    /// The answer is applied: the next question may be asked. Not before, or another thread would ask from where this answer
    /// begins, and it would be applied twice.
    fn end_fetch(&self) {
        locked(&self.state).under_way = None;
    }

    /// Returns when the open request was sent, if all records below `high_watermark` are applied.
    fn caught_up_at(&self, high_watermark: Offset) -> Option<Instant> {
        let state = locked(&self.state);
        let request = state.under_way.as_ref()?;
        (Offset::ZERO..=state.position.next)
            .contains(&high_watermark)
            .then_some(request.sent_at)
    }

    /// This controller is to be asked now. What another one answers to an open question counts no longer.
    pub(crate) fn turn_to(&self, controller: BrokerId) {
        let mut state = locked(&self.state);
        let is_open = |question: &Question| !question.is_answered;
        let elsewhere = |question: &Question| is_open(question) && question.to != controller;
        if state.under_way.as_ref().is_some_and(elsewhere) {
            state.under_way = None;
            state.snapshot = None;
        }
        state.not_before = Instant(0);
    }

    /// Whether an answer is the one that is waited for. If so it is being applied from now on.
    fn takes_answer(&self, number: u64) -> bool {
        let mut state = locked(&self.state);
        let question = state.under_way.as_mut();
        let waited_for = question.filter(|it| it.number == number && !it.is_answered);
        waited_for
            .map(|question| question.is_answered = true)
            .is_some()
    }

    /// Asks for what comes next in the metadata log, unless a question is open.
    pub(crate) fn fetch_if_idle(&self, cx: &mut Context<'_>) {
        let (controller, endpoint) = self.shared.controllers.active();
        let (number, position, snapshot) = {
            let mut state = locked(&self.state);
            if state.under_way.is_some() || cx.now.instant < state.not_before {
                return;
            }
            state.asked += 1;
            state.under_way = Some(Question {
                number: state.asked,
                to: controller,
                sent_at: cx.now.instant,
                is_answered: false,
            });
            let snapshot = state
                .snapshot
                .as_ref()
                .map(|snapshot| (snapshot.end_offset, snapshot.epoch, snapshot.received.len()));
            (state.asked, state.position, snapshot)
        };
        let to = |patience| Target {
            node: controller,
            endpoint,
            role: environment::Role::Controller,
            lane: LANE_METADATA,
            patience,
        };
        if let Some((end_offset, epoch, received)) = snapshot {
            let leader_epoch = position.leader_epoch;
            let request = snapshot_request(&self.shared, end_offset, epoch, leader_epoch, received);
            let to = to(SNAPSHOT_PATIENCE);
            return self
                .calls
                .ask(cx, to, request, move |listener, cx, answer| {
                    listener
                        .metadata_log()
                        .on_snapshot_fetched(listener, cx, number, answer);
                });
        }
        let max_bytes = self.shared.config.quorum.fetch_bytes_max;
        let request = metadata_fetch(&self.shared, position, LONG_POLL, max_bytes);
        let to = to(LONG_POLL + self.shared.controllers.patience());
        self.calls
            .ask(cx, to, request, move |listener, cx, answer| {
                listener
                    .metadata_log()
                    .on_metadata_fetched(listener, cx, controller, number, answer);
            });
    }

    /// Builds a fetch whose response tells where the committed log ends. See [`metadata_end`].
    pub(crate) fn end_offset_request(&self) -> FetchRequest {
        let position = locked(&self.state).position;
        // Only the high watermark is needed, and a large response would delay the heartbeats on this connection.
        metadata_fetch(&self.shared, position, Duration::ZERO, 1)
    }

    /// Takes an answer of the controller, then asks for the next.
    fn on_metadata_fetched(
        &self,
        listener: &dyn MetadataListener,
        cx: &mut Context<'_>,
        controller: BrokerId,
        number: u64,
        answer: Result<FetchResponse, CallError>,
    ) {
        if !self.takes_answer(number) {
            return;
        }
        let partition = answer.ok().and_then(|response| {
            self.shared.learn_leader(&response.node_endpoints);
            let error = ErrorCode::from_code(response.error_code);
            let topic = response.responses.into_iter().next();
            let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
            partition.filter(|_| error == Some(ErrorCode::None))
        });
        let Some(partition) = partition else {
            self.shared.controllers.not_active(controller, None);
            return self.pause_metadata(cx);
        };
        let learned = self.note_controller(controller, &partition);
        if ErrorCode::from_code(partition.error_code) != Some(ErrorCode::None) {
            // With the epoch that was missing, the question can be asked again at once.
            return if learned {
                self.end_fetch();
                self.fetch_if_idle(cx)
            } else {
                self.pause_metadata(cx)
            };
        }
        self.shared.controllers.note_active();
        self.shared
            .controllers
            .disconnect_former(controller, cx.out);
        let needs_snapshot = partition.snapshot_id.end_offset >= 0;
        locked(&self.state).is_stalled &= needs_snapshot;
        if needs_snapshot {
            let snapshot = Snapshot {
                end_offset: Offset(partition.snapshot_id.end_offset),
                epoch: ControllerEpoch(partition.snapshot_id.epoch),
                received: BytesMut::new(),
            };
            locked(&self.state).snapshot = Some(snapshot);
        } else if partition.diverging_epoch.epoch >= 0 {
            // What was applied was committed; only an empty log of a foreign quorum says otherwise.
            return refuse_metadata(
                &self.shared,
                "the controller's metadata log does not contain the records that this broker has applied",
                cx.out,
            );
        } else if let Some(records) = partition.records
            && let Err(why) =
                self.apply_records(listener, cx, records.into_bytes().unwrap_or_default())
        {
            return refuse_metadata(&self.shared, &why, cx.out);
        }

        let caught_up_at = self.caught_up_at(Offset(partition.high_watermark));
        if let Some(at) = caught_up_at.filter(|_| !needs_snapshot) {
            self.replicas.note_metadata_current(at);
        }
        self.end_fetch();
        listener.on_fetch_completed(cx);
    }

    fn pause_metadata(&self, cx: &mut Context<'_>) {
        let at = cx.now.instant + self.shared.controllers.pause();
        {
            let mut state = locked(&self.state);
            state.not_before = at;
            state.is_stalled = true;
            state.under_way = None;
        }
        self.shared
            .deadlines
            .enter(at, Due::Task(Task::Lifecycle), cx.out);
    }

    /// Learns from any answer who leads the quorum; says whether it is of an epoch that was not known.
    fn note_controller(&self, asked: BrokerId, partition: &PartitionData) -> bool {
        let leader = &partition.current_leader;
        let mut learned = false;
        if leader.leader_epoch >= 0 {
            let mut state = locked(&self.state);
            learned = ControllerEpoch(leader.leader_epoch) > state.position.leader_epoch;
            state.position.leader_epoch = state
                .position
                .leader_epoch
                .max(ControllerEpoch(leader.leader_epoch));
        }
        // A quorum keeps the epoch of its leader in its own logs.
        if learned && self.shared.config.zookeeper.is_some() {
            self.replicas
                .write_controller_epoch(ControllerEpoch(leader.leader_epoch));
        }
        let hint = (leader.leader_id >= 0).then_some(BrokerId(leader.leader_id));
        let refused = ErrorCode::from_code(partition.error_code) != Some(ErrorCode::None);
        if refused && hint != Some(asked) {
            self.shared.controllers.not_active(asked, hint);
        }
        learned
    }

    /// Takes a piece of a snapshot; the last one is loaded as a difference.
    fn on_snapshot_fetched(
        &self,
        listener: &dyn MetadataListener,
        cx: &mut Context<'_>,
        number: u64,
        answer: Result<FetchSnapshotResponse, CallError>,
    ) {
        if !self.takes_answer(number) {
            return;
        }
        let piece = answer.ok().and_then(|response| {
            let topic = response.topics.into_iter().next()?;
            topic.partitions.into_iter().next()
        });
        let whole = {
            let mut state = locked(&self.state);
            match (piece, &mut state.snapshot) {
                (Some(piece), Some(snapshot))
                    if piece.error_code == 0
                        && usize::try_from(piece.position) == Ok(snapshot.received.len()) =>
                {
                    let bytes = piece.unaligned_records.into_bytes().unwrap_or_default();
                    snapshot.received.extend_from_slice(&bytes);
                    let whole = u64::try_from(piece.size) == Ok(snapshot.received.len() as u64);
                    state.is_stalled = false;
                    whole.then(|| state.snapshot.take()).flatten()
                }
                _ => {
                    state.snapshot = None;
                    drop(state);
                    return self.pause_metadata(cx);
                }
            }
        };
        if let Some(snapshot) = whole
            && let Err(why) = self.load_snapshot(listener, cx, snapshot)
        {
            return refuse_metadata(&self.shared, &why, cx.out);
        }
        self.end_fetch();
        listener.on_fetch_completed(cx);
    }

    fn load_snapshot(
        &self,
        listener: &dyn MetadataListener,
        cx: &mut Context<'_>,
        snapshot: Snapshot,
    ) -> Result<(), String> {
        let Snapshot {
            end_offset,
            epoch,
            received,
        } = snapshot;
        let mut all = Vec::new();
        for batch in Batch::split(received.freeze()) {
            let batch = batch.map_err(|error| error.to_string())?;
            if batch.header().is_control() {
                self.shared.learn_voters(&batch);
            }
            all.extend(decoded_records(&batch)?);
        }
        let position = Position {
            epoch,
            offset: Offset(end_offset.0 - 1),
        };
        tracing::info!(
            name: "a broker loads a snapshot", %epoch, %end_offset,
            "the controller no longer has the next records of the metadata log: loading its snapshot"
        );
        let image = Image::from_snapshot(position, all).map_err(|error| error.to_string())?;
        let delta = Delta::between(&self.shared.image.load(), &image);
        {
            let mut state = locked(&self.state);
            (state.position.next, state.position.last_epoch) = (end_offset, epoch);
        }
        listener.on_metadata(cx, image, &delta);
        self.shared.apply_connection_limits(&delta, cx.out);
        Ok(())
    }

    fn apply_records(
        &self,
        listener: &dyn MetadataListener,
        cx: &mut Context<'_>,
        records: Bytes,
    ) -> Result<(), String> {
        for batch in Batch::split_lenient(records) {
            let batch = batch.map_err(|error| error.to_string())?;
            let header = *batch.header();
            let epoch = ControllerEpoch(header.leader_epoch.0);
            if !header.is_control() {
                let records = decoded_records(&batch)?;
                let image = self.shared.image.load_full();
                let (image, delta) = replay(&image, header.base_offset, epoch, &records)
                    .map_err(|error| error.to_string())?;
                listener.on_metadata(cx, image, &delta);
                self.shared.apply_connection_limits(&delta, cx.out);
            } else {
                self.shared.learn_voters(&batch);
                let position = Position {
                    epoch,
                    offset: header.last_offset(),
                };
                self.shared
                    .image
                    .store(Arc::new(self.shared.image.load().passed(position)));
            }
            let mut state = locked(&self.state);
            (state.position.next, state.position.last_epoch) = (header.next_offset(), epoch);
        }
        Ok(())
    }

    /// Whether this broker acts on metadata yet: from its own registration on.
    pub(crate) fn begin_to_act(
        &self,
        incarnation: IncarnationId,
        image: &Image,
        delta: &Delta,
    ) -> Acting {
        let mut state = locked(&self.state);
        if state.acts {
            return Acting::Already;
        }
        for (id, removed) in &delta.removed_topics {
            if removed.removal == Removal::ByRecord {
                state.removed_before.insert(*id, removed.last.clone());
            }
        }
        let registered = image
            .broker(self.shared.id)
            .map(|known| known.incarnation_id);
        if registered != Some(incarnation) {
            return Acting::NotYet;
        }
        state.acts = true;
        Acting::FromNow(
            std::mem::take(&mut state.removed_before)
                .into_values()
                .collect(),
        )
    }
}

fn refuse_metadata(shared: &Shared, why: &str, out: &mut Vec<Output>) {
    out.push(Output::Exit(format!(
            "broker {} cannot replicate the cluster's metadata: {why}. Check that {} names the controllers of this cluster",
            shared.id,
            finds_controllers_by(&shared.config)
        )));
}
