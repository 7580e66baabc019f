//! The client side of the consumer protocol (KIP-848), on which the streams protocol is based.

use std::time::Duration;

use bytes::Bytes;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, request, response,
};
use protocol::{ErrorCode, Frame, Text};

use super::session::{Exchange, Session};
use super::streams::StreamsProtocol;
use crate::group::Context;
use crate::plan::{MemberPlan, Protocol, ProtocolSchedule, REBALANCE_TIMEOUT_MS, Subscription};
use crate::topics::{Partition, Partitions, group_indexes};
use crate::wire::{check_error_code, decode, encode};

const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
const STATIC_LEAVE_EPOCH: i32 = -2;

#[derive(Debug)]
pub(super) struct ConsumerProtocol {
    /// The heartbeat version. With version 0, the coordinator generates the member ID.
    version: i16,
    /// Set if the heartbeats are translated to the streams protocol.
    streams: Option<StreamsProtocol>,
    assignor: Option<&'static str>,
    /// Whether this member or an earlier process of it may have subscribed to a regular expression.
    may_use_regex: bool,
    /// The latest assignment, which may include topic IDs that the member cannot resolve yet.
    assignment: Vec<response::TopicPartitions>,
    needs_acknowledgement: bool,
    /// The subscription that the coordinator knows. If `None`, the next heartbeat has all fields.
    sent_subscription: Option<Subscription>,
    sent_partitions: Partitions,
    /// Whether the request in flight lists the owned partitions.
    is_claiming: bool,
    /// Whether a heartbeat may still arrive late. Its response may contain an assignment that the
    /// member never sees, so all further heartbeats request the assignment by sending all fields.
    has_unanswered_heartbeat: bool,
}

impl ConsumerProtocol {
    pub(super) fn new(plan: &MemberPlan, context: &mut Context<'_>) -> Self {
        let mut subscriptions = plan.subscriptions.iter();
        let needs_regex = subscriptions.any(|it| matches!(it, Subscription::Prefix(_)));
        let is_streams = plan.protocol == ProtocolSchedule::Fixed(Protocol::Streams);
        Self {
            version: i16::from(is_streams || needs_regex || !context.one_in(4)),
            streams: is_streams.then(|| StreamsProtocol::new(context)),
            assignor: plan.assignor,
            may_use_regex: needs_regex,
            assignment: Vec::new(),
            needs_acknowledgement: false,
            sent_subscription: None,
            sent_partitions: Partitions::new(),
            is_claiming: false,
            has_unanswered_heartbeat: false,
        }
    }

    pub(super) fn generates_member_id(&self) -> bool {
        self.version >= 1
    }

    /// Builds a heartbeat, which omits the fields that have not changed.
    pub(super) fn build_heartbeat(&mut self, session: &Session, context: &Context<'_>) -> Frame {
        let mut request = base_request(session, session.epoch, context);
        let is_full = self.sent_subscription.is_none()
            || self.has_unanswered_heartbeat
            || session.epoch == JOIN_EPOCH;
        if is_full {
            request.rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
            request.server_assignor = self.assignor.map(Text::from);
        }
        if is_full || self.sent_subscription != Some(session.subscription) {
            let (names, regex) = match session.subscription {
                // Null would keep an earlier expression, even that of a replaced static member.
                Subscription::Topics(names) => (names, self.may_use_regex.then(Text::default)),
                Subscription::Prefix(prefix) => (&[][..], Some(format!("{prefix}.*").into())),
            };
            request.subscribed_topic_names = Some(names.iter().copied().map(Text::from).collect());
            request.subscribed_topic_regex = regex;
            self.sent_subscription = Some(session.subscription);
        }
        let owned = session.owned_partitions();
        self.is_claiming = is_full || self.needs_acknowledgement || owned != self.sent_partitions;
        if self.is_claiming {
            let topics = group_indexes(&owned, |it| it.topic_id.unwrap_or_default()).into_iter();
            let topics = topics.map(|(topic_id, partitions)| request::TopicPartitions {
                topic_id,
                partitions,
            });
            request.topic_partitions = Some(topics.collect());
            self.sent_partitions = owned;
            self.needs_acknowledgement = false;
        }
        self.encode(request, context)
    }

    fn encode(&mut self, request: ConsumerGroupHeartbeatRequest, context: &Context<'_>) -> Frame {
        match &mut self.streams {
            Some(streams) => streams.encode(request, &context.shared.topics),
            None => encode(self.version, &request),
        }
    }

    fn decode(
        &mut self,
        response: Bytes,
        context: &Context<'_>,
    ) -> Result<ConsumerGroupHeartbeatResponse, ErrorCode> {
        match &mut self.streams {
            Some(streams) => streams.decode(response, &context.shared.topics),
            None => decode::<ConsumerGroupHeartbeatRequest>(self.version, response),
        }
    }

    pub(super) fn on_heartbeat_response(
        &mut self,
        response: Bytes,
        exchange: Exchange,
        session: &mut Session,
        context: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let response = self.decode(response, context)?;
        match check_error_code(response.error_code) {
            Ok(()) => {}
            Err(error @ (ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId)) => {
                tracing::debug!("{} is fenced with {error:?}", session.member_id);
                session.release_all(context);
                session.epoch = JOIN_EPOCH;
                self.assignment.clear();
                return Ok(());
            }
            Err(error) => return Err(error),
        }
        if let Some(member_id) = response.member_id {
            session.member_id = member_id;
        }
        session.check_epoch(session.epoch, response.member_epoch, context);
        session.epoch = response.member_epoch;
        let previous = self.resolve_assignment(context);
        if let Some(assignment) = response.assignment {
            self.assignment = assignment.topic_partitions;
        }
        let assigned = self.resolve_assignment(context);
        self.needs_acknowledgement = assigned != previous
            || self
                .streams
                .as_ref()
                .is_some_and(|it| it.has_unreported_tasks);
        let assigned_count: usize = self.assignment.iter().map(|it| it.partitions.len()).sum();
        if assigned == self.sent_partitions
            && assigned.len() == assigned_count
            && !self.needs_acknowledgement
        {
            session.stable_heartbeat = Some(exchange);
            let past_assignment = session.past_assignments.entry(session.epoch);
            past_assignment.or_insert_with(|| assigned.clone());
        }
        session.apply_assignment(assigned, exchange.broker, context);
        if !self.needs_acknowledgement || session.revocation_end().is_some() {
            let interval_ms = response.heartbeat_interval_ms.unsigned_abs();
            session.heartbeat_at = context.now + Duration::from_millis(interval_ms.into());
        }
        Ok(())
    }

    fn resolve_assignment(&self, context: &Context<'_>) -> Partitions {
        let mut resolved = Partitions::new();
        for assigned in &self.assignment {
            if let Some(topic) = context.shared.topics.name_by_id(assigned.topic_id) {
                resolved.extend(assigned.partitions.iter().map(|&index| Partition {
                    topic,
                    index,
                    topic_id: Some(assigned.topic_id),
                }));
            }
        }
        resolved
    }

    pub(super) fn resend_all_fields(&mut self) {
        self.sent_subscription = None;
    }

    /// Records that the latest heartbeat may arrive late. Returns whether it would then replace
    /// the static member with the same instance ID.
    pub(super) fn on_unanswered_heartbeat(&mut self, session: &mut Session) -> bool {
        self.has_unanswered_heartbeat = true;
        if self.is_claiming {
            session.record_unanswered_claim(self.sent_partitions.clone());
        }
        session.instance_id.is_some() && session.epoch == JOIN_EPOCH
    }

    pub(super) fn build_leave(&mut self, session: &Session, context: &mut Context<'_>) -> Frame {
        let will_return = session.instance_id.is_some() && !context.one_in(4);
        let epoch = match will_return {
            true => STATIC_LEAVE_EPOCH,
            false => LEAVE_EPOCH,
        };
        self.encode(base_request(session, epoch, context), context)
    }

    pub(super) fn decode_leave(
        &mut self,
        response: Bytes,
        context: &Context<'_>,
    ) -> Result<(), ErrorCode> {
        let response = self.decode(response, context)?;
        check_error_code(response.error_code)
    }
}

fn base_request(
    session: &Session,
    member_epoch: i32,
    context: &Context<'_>,
) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: context.shared.plan.name.into(),
        member_id: session.member_id.clone(),
        member_epoch,
        instance_id: session.instance_id.clone(),
        ..ConsumerGroupHeartbeatRequest::default()
    }
}
