//! Records controller elections in the timeline, and hands events over to other controllers.

use std::collections::BTreeSet;
use std::time::Duration;

use environment::{Call, CallError, CallId, Lane, Output, Response, Role};
use metadata_store::Effects;
use timeline::wire;
use timeline_core::{Cause, Event, Kind, Message, SyncStatus};
use types::{BrokerId, ControllerEpoch, Now};

use super::State;
use crate::settings::ControllerStore;

const FIRST_CALL_ID: u64 = 7 << 60;
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of controllers that receive the events of one that shuts down.
const HANDOVER_TARGETS_MAX: usize = 4;

/// The last known active controller, and the evidence of why it stopped being active.
#[derive(Debug)]
struct Predecessor {
    id: BrokerId,
    epoch: ControllerEpoch,
    /// The calls to its node that are in flight.
    calls: BTreeSet<CallId>,
    refuses_connections: bool,
    has_resigned: bool,
}

impl Predecessor {
    fn new(id: BrokerId, epoch: ControllerEpoch) -> Self {
        Self {
            id,
            epoch,
            calls: BTreeSet::new(),
            refuses_connections: false,
            has_resigned: false,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Succession {
    predecessor: Option<Predecessor>,
    /// The handover requests in flight. Cleared when one of them gets a response.
    handovers: BTreeSet<CallId>,
    handover_count: u64,
    /// The last epoch for which this node has recorded a resignation.
    resigned_epoch: Option<ControllerEpoch>,
}

impl Succession {
    /// Notes that a quorum leader has sent EndQuorumEpoch.
    pub(crate) fn note_resignation(&mut self, leader: BrokerId) {
        if let Some(predecessor) = self.predecessor.as_mut().filter(|it| it.id == leader) {
            predecessor.has_resigned = true;
        }
    }

    pub(super) fn note_calls(&mut self, outputs: &[Output]) {
        for output in outputs {
            if let (Output::Call(call), Some(predecessor)) = (output, &mut self.predecessor)
                && call.peer == predecessor.id
            {
                predecessor.calls.insert(call.id);
            }
        }
    }

    pub(super) fn on_call_completed(&mut self, call: CallId, result: &Result<Response, CallError>) {
        if self.handovers.remove(&call) && result.is_ok() {
            self.handovers.clear();
        }
        if let Some(predecessor) = &mut self.predecessor
            && predecessor.calls.remove(&call)
            && matches!(result, Ok(_) | Err(CallError::Refused))
        {
            predecessor.refuses_connections = result.is_err();
        }
    }

    pub(super) fn is_handing_over(&self) -> bool {
        !self.handovers.is_empty()
    }
}

impl State {
    /// Stores the events in another node's message, and returns those that it lacks.
    pub(crate) fn exchange_events(&self, request: Message) -> Message {
        let timeline = &self.settings.timeline;
        timeline.merge(request.lines);
        // With ZooKeeper, brokers can see part of a commit that is still in flight.
        let is_recording = self.driver.has_events_in_flight() || timeline.has_queued_decisions();
        let mut response = timeline.message_for(Some(&request.cursor));
        response.has_more |= is_recording;
        response.status = match self.is_active() {
            true => SyncStatus::Current,
            false => SyncStatus::Unreachable,
        };
        response
    }

    /// Remembers another node that has become the active controller.
    pub(super) fn note_other_leader(&mut self, now: Now, effects: &mut Effects) {
        let (epoch, Some(leader)) = self.leader else {
            return;
        };
        let known = &mut self.succession.predecessor;
        if known
            .as_ref()
            .is_some_and(|it| (it.id, it.epoch) == (leader, epoch))
        {
            return;
        }
        *known = Some(Predecessor::new(leader, epoch));
        // On a combined node, the broker sends the events that the new controller lacks.
        if self
            .settings
            .node
            .as_ref()
            .is_some_and(|it| !it.roles.broker)
        {
            self.hand_over_events(now, Some(leader), effects);
        }
    }

    pub(super) fn record_election(&mut self, now: Now, epoch: ControllerEpoch) {
        let id = self.settings.node_id;
        let previous = self
            .succession
            .predecessor
            .replace(Predecessor::new(id, epoch));
        let on_zookeeper = matches!(self.store, ControllerStore::Zookeeper(_));
        let cause = match &previous {
            None => Cause::Startup,
            Some(it) if it.id == id => Cause::LeadershipLost,
            Some(it) if it.has_resigned => Cause::ControllerResigned,
            Some(it) if it.refuses_connections => Cause::ConnectionRefused,
            Some(_) if on_zookeeper => Cause::ControllerZnodeDeleted,
            Some(_) => Cause::ControllerUnreachable,
        };
        let nodes = previous.iter().map(|it| it.id.0).collect();
        self.settings.timeline.record(Event {
            ended_epoch: previous.map(|it| it.epoch.0),
            detail: format!("controller epoch {epoch}"),
            ..Event::new(now.wall.0, Kind::ControllerElected, cause, nodes)
        });
    }

    /// Records the end of this node's leadership, unless it is already recorded.
    pub(super) fn record_resignation(&mut self, now: Now, epoch: ControllerEpoch, cause: Cause) {
        if self.succession.resigned_epoch.replace(epoch) == Some(epoch) {
            return;
        }
        let nodes = vec![self.settings.node_id.0];
        self.settings.timeline.record(Event {
            ended_epoch: Some(epoch.0),
            ..Event::new(now.wall.0, Kind::ControllerResigned, cause, nodes)
        });
    }

    /// Sends the newest events, which no broker may have fetched yet, to the successor or, if that
    /// is not known, to several controllers.
    pub(super) fn hand_over_events(
        &mut self,
        now: Now,
        successor: Option<BrokerId>,
        effects: &mut Effects,
    ) {
        let message = self.settings.timeline.with_journal(|journal| Message {
            cursor: journal.cursor().clone(),
            lines: journal.newest(),
            ..Message::default()
        });
        let level = self.image.finalized_level();
        let request = peers::negotiated_request(wire::envelope(&message), "highwater", level);
        let mut targets = self.controllers();
        targets
            .retain(|id, _| *id != self.settings.node_id && successor.is_none_or(|it| it == *id));
        for (peer, endpoint) in targets.into_iter().take(HANDOVER_TARGETS_MAX) {
            let id = CallId(FIRST_CALL_ID + self.succession.handover_count);
            self.succession.handover_count += 1;
            self.succession.handovers.insert(id);
            effects.outputs.push(Output::Call(Call {
                id,
                peer,
                endpoint,
                role: Role::Controller,
                lane: Lane::Timeline,
                request: request.clone(),
                deadline: now.instant + HANDOVER_TIMEOUT,
            }));
        }
    }
}
