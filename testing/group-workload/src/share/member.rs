//! A member of a share group across its restarts. It fetches from one leader at a time.

use std::time::Duration;

use bytes::Bytes;
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::{ErrorCode, Frame, Text};

use super::session::Session;
use super::{Context, decode_leaders};
use crate::wire::{
    Destination, RequestFailure, Step, check_error_code, decode, decode_coordinator, encode,
    find_coordinator, is_coordinator_error,
};

const HEARTBEAT_VERSION: i16 = 1;
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;

#[derive(Clone, Copy, Debug)]
enum InFlight {
    FindCoordinator,
    Heartbeat,
    Leave,
    /// A Metadata request, with its destination if that is the presumed leader.
    FindLeader(Option<i32>),
    Session,
}

#[derive(Debug, Default)]
pub(super) struct Member {
    index: usize,
    start_count: u32,
    epoch: i32,
    assigned: Vec<i32>,
    coordinator: Option<i32>,
    /// A broker that must confirm that it is a leader before a session is opened there.
    presumed_leader: Option<i32>,
    session: Option<Session>,
    in_flight: Option<InFlight>,
    heartbeat_at: Duration,
    fetch_at: Duration,
}

impl Member {
    pub(super) fn new(index: usize) -> Self {
        Self {
            index,
            ..Self::default()
        }
    }

    fn id(&self) -> Text {
        format!("share-{}-{}", self.index, self.start_count).into()
    }

    /// Replaces the process with one that has a new member ID. Its records stay locked.
    fn restart(&mut self, context: &mut Context<'_>) {
        *self = Self {
            start_count: self.start_count + 1,
            heartbeat_at: context.random_deadline(100, 3_000),
            ..Self::new(self.index)
        };
    }

    pub(super) fn next_step(&mut self, context: &mut Context<'_>) -> Step {
        let can_fetch = self.session.is_some() || !self.assigned.is_empty();
        let (in_flight, broker, frame) = if can_fetch && self.fetch_at <= context.now {
            match &mut self.session {
                Some(it) => (
                    InFlight::Session,
                    Some(it.broker),
                    it.build_request(context),
                ),
                None => {
                    let broker = self.presumed_leader.take();
                    let frame = context.metadata_request();
                    (InFlight::FindLeader(broker), broker, frame)
                }
            }
        } else if context.now < self.heartbeat_at {
            let fetch_at = if can_fetch {
                self.fetch_at
            } else {
                Duration::MAX
            };
            return Step::Wait(self.heartbeat_at.min(fetch_at) - context.now);
        } else if self.coordinator.is_none() {
            let frame = find_coordinator(context.shared.plan.name);
            (InFlight::FindCoordinator, None, frame)
        } else if context.should_inject_fault(1) {
            tracing::debug!("{} crashes", self.id());
            self.restart(context);
            return self.next_step(context);
        } else if context.should_inject_fault(1) {
            let frame = self.build_heartbeat(LEAVE_EPOCH, context);
            (InFlight::Leave, self.coordinator, frame)
        } else {
            let frame = self.build_heartbeat(self.epoch, context);
            (InFlight::Heartbeat, self.coordinator, frame)
        };
        self.in_flight = Some(in_flight);
        let destination = broker.map_or(Destination::AnyBroker, Destination::Broker);
        Step::Send(destination, frame)
    }

    fn build_heartbeat(&self, member_epoch: i32, context: &Context<'_>) -> Frame {
        let plan = &context.shared.plan;
        // A heartbeat with the subscription also requests the assignment.
        let is_full = member_epoch == JOIN_EPOCH || self.assigned.is_empty();
        let request = ShareGroupHeartbeatRequest {
            group_id: plan.name.into(),
            member_id: self.id(),
            member_epoch,
            rack_id: None,
            subscribed_topic_names: is_full.then(|| vec![plan.topic.into()]),
        };
        encode(HEARTBEAT_VERSION, &request)
    }

    pub(super) fn on_response(
        &mut self,
        response: Result<Bytes, RequestFailure>,
        context: &mut Context<'_>,
    ) {
        let timed_out = |_| ErrorCode::RequestTimedOut;
        match self.in_flight.take().expect("a request is in flight") {
            InFlight::FindCoordinator => {
                self.coordinator = response.ok().and_then(|it| decode_coordinator(it).ok());
                self.heartbeat_at = context.random_deadline(50, 400);
            }
            InFlight::Heartbeat => {
                let response = response.map_err(timed_out);
                if let Err(error) = response.and_then(|it| self.on_heartbeat_response(it, context))
                {
                    self.on_heartbeat_error(error, context);
                }
            }
            InFlight::Leave => self.restart(context),
            InFlight::FindLeader(broker) => {
                let response = response.map_err(timed_out);
                let result = response.and_then(|it| self.on_metadata(it, broker, context));
                if result.is_err() {
                    self.fetch_at = context.random_deadline(200, 600);
                }
            }
            InFlight::Session => {
                self.session
                    .take_if(|it| !it.on_response(response, context));
                self.fetch_at = match &self.session {
                    Some(session) if session.has_suspects() => context.now,
                    // The locks of the member's records expire.
                    _ if context.should_inject_fault(2) => context.random_deadline(2_000, 4_000),
                    _ => context.random_deadline(200, 900),
                };
            }
        }
    }

    fn on_heartbeat_response(
        &mut self,
        response: Bytes,
        context: &Context<'_>,
    ) -> Result<(), ErrorCode> {
        let response = decode::<ShareGroupHeartbeatRequest>(HEARTBEAT_VERSION, response)?;
        check_error_code(response.error_code)?;
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            self.assigned = topics.flat_map(|it| it.partitions).collect();
        }
        let interval_ms = response.heartbeat_interval_ms.unsigned_abs();
        self.heartbeat_at = context.now + Duration::from_millis(interval_ms.into());
        Ok(())
    }

    fn on_heartbeat_error(&mut self, error: ErrorCode, context: &mut Context<'_>) {
        use ErrorCode::{FencedMemberEpoch, GroupIdNotFound, UnknownMemberId};
        self.heartbeat_at = context.random_deadline(50, 400);
        if is_coordinator_error(error) {
            self.coordinator = None;
            // The lost response may have changed the assignment.
            self.assigned.clear();
        } else if matches!(error, FencedMemberEpoch | GroupIdNotFound | UnknownMemberId) {
            self.epoch = JOIN_EPOCH;
            self.assigned.clear();
        } else {
            context.report_violation(&format!("unexpected error: {error:?} for {self:?}"));
        }
    }

    /// Opens a session if `broker` reports itself as the leader of an assigned partition. Otherwise
    /// chooses the next broker to ask.
    fn on_metadata(
        &mut self,
        response: Bytes,
        broker: Option<i32>,
        context: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let (topic_id, mut leaders) = decode_leaders(response)?;
        leaders.retain(|it, leader| {
            self.assigned.contains(it) && broker.is_none_or(|broker| leader.broker == broker)
        });
        let index = (context.random_below)(leaders.len().max(1) as u64) as usize;
        let leader = leaders.values().nth(index);
        let leader = leader.ok_or(ErrorCode::LeaderNotAvailable)?.broker;
        match broker {
            None => self.presumed_leader = Some(leader),
            Some(_) => {
                self.session = Some(Session::new(self.id(), leader, topic_id, leaders, context));
            }
        }
        Ok(())
    }
}
