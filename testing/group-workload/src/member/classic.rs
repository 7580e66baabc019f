//! The client side of the classic protocol, with eager or cooperative rebalancing.

use bytes::Bytes;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponseMember,
};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use protocol::records::decode_value;
use protocol::{ErrorCode, Frame};

use super::assignor::{
    assign_partitions, decode_assignment, encode_assignment, encode_subscription,
};
use super::session::{Exchange, Session};
use crate::group::Context;
use crate::plan::{
    HEARTBEAT_INTERVAL, MemberPlan, Protocol, REBALANCE_TIMEOUT_MS, SESSION_TIMEOUT_MS,
};
use crate::topics::{Partition, Partitions};
use crate::wire::{check_error_code, decode, encode};

const PROTOCOL_TYPE: &str = "consumer";
const ASSIGNOR_NAME: &str = "round-robin";
const JOIN_VERSION: i16 = 9;
const SYNC_VERSION: i16 = 5;
const HEARTBEAT_VERSION: i16 = 4;
const LEAVE_VERSION: i16 = 5;

/// The kind of the request in flight, or else of the next request.
#[derive(Debug)]
enum Phase {
    Join,
    /// Only the leader has assignments to send.
    Sync(Vec<SyncGroupRequestAssignment>),
    Heartbeat,
}

#[derive(Debug)]
pub(super) struct ClassicProtocol {
    is_cooperative: bool,
    /// The version of the embedded subscription and assignment.
    embedded_version: i16,
    phase: Phase,
    /// Whether the member must rejoin once it has finished revoking.
    needs_rejoin: bool,
    joined_topics: Vec<&'static str>,
    /// The partitions that existed when this member last computed an assignment as the leader.
    leader_metadata: Option<Partitions>,
    has_forced_rebalance: bool,
}

impl ClassicProtocol {
    pub(super) fn new(plan: &MemberPlan, context: &mut Context<'_>) -> Self {
        // Version 0 cannot list owned partitions.
        let versions = i16::from(plan.is_cooperative)..=3;
        Self {
            is_cooperative: plan.is_cooperative,
            embedded_version: context.choose(versions).unwrap_or(3),
            phase: Phase::Join,
            needs_rejoin: false,
            joined_topics: Vec::new(),
            leader_metadata: None,
            has_forced_rebalance: false,
        }
    }

    pub(super) fn is_synced(&self) -> bool {
        matches!(self.phase, Phase::Heartbeat)
    }

    pub(super) fn build_request(
        &mut self,
        session: &mut Session,
        context: &mut Context<'_>,
    ) -> Frame {
        if self.needs_rejoin && session.revocation_end().is_none() {
            self.needs_rejoin = false;
            self.phase = Phase::Join;
        }
        let group_id = context.shared.plan.name.into();
        match &self.phase {
            Phase::Join => self.build_join(session, context),
            Phase::Sync(assignments) => {
                let request = SyncGroupRequest {
                    group_id,
                    generation_id: session.epoch,
                    member_id: session.member_id.clone(),
                    group_instance_id: session.instance_id.clone(),
                    protocol_type: Some(PROTOCOL_TYPE.into()),
                    protocol_name: Some(ASSIGNOR_NAME.into()),
                    assignments: assignments.clone(),
                };
                encode(SYNC_VERSION, &request)
            }
            Phase::Heartbeat => {
                let request = HeartbeatRequest {
                    group_id,
                    generation_id: session.epoch,
                    member_id: session.member_id.clone(),
                    group_instance_id: session.instance_id.clone(),
                };
                encode(HEARTBEAT_VERSION, &request)
            }
        }
    }

    fn build_join(&mut self, session: &mut Session, context: &Context<'_>) -> Frame {
        session.freeze_tenures();
        self.joined_topics = context.shared.topics.resolve_names(session.subscription);
        let metadata = encode_subscription(
            self.embedded_version,
            &self.joined_topics,
            &session.owned_partitions(),
            session.epoch,
        );
        let request = JoinGroupRequest {
            group_id: context.shared.plan.name.into(),
            session_timeout_ms: SESSION_TIMEOUT_MS,
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            member_id: session.member_id.clone(),
            group_instance_id: session.instance_id.clone(),
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: ASSIGNOR_NAME.into(),
                metadata,
            }],
            reason: None,
        };
        encode(JOIN_VERSION, &request)
    }

    pub(super) fn on_response(
        &mut self,
        response: Bytes,
        exchange: Exchange,
        session: &mut Session,
        context: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let result = match self.phase {
            Phase::Join => self.on_join_response(response, session, context),
            Phase::Sync(_) => self.on_sync_response(response, exchange, session, context),
            Phase::Heartbeat => self.on_heartbeat_response(response, exchange, session, context),
        };
        if let Err(error) = result {
            tracing::debug!("{} received {error:?}", session.member_id);
        }
        match result {
            Err(ErrorCode::RebalanceInProgress) if self.is_synced() => {
                self.request_rejoin(session, context);
            }
            Err(ErrorCode::RebalanceInProgress) => self.phase = Phase::Join,
            Err(ErrorCode::IllegalGeneration) => {
                session.release_all(context);
                session.epoch = -1;
                self.phase = Phase::Join;
            }
            Err(ErrorCode::UnknownMemberId) => {
                session.release_all(context);
                let instance_id = session.instance_id.take();
                *session = Session::new(Protocol::Classic, instance_id, session.subscription);
                self.phase = Phase::Join;
            }
            result => return result,
        }
        Ok(())
    }

    fn on_join_response(
        &mut self,
        response: Bytes,
        session: &mut Session,
        context: &Context<'_>,
    ) -> Result<(), ErrorCode> {
        let response = decode::<JoinGroupRequest>(JOIN_VERSION, response)?;
        let result = check_error_code(response.error_code);
        if result == Err(ErrorCode::MemberIdRequired) {
            session.member_id = response.member_id;
            return Ok(());
        }
        result?;
        let is_leader = response.leader == response.member_id;
        self.leader_metadata = is_leader.then(|| existing_partitions(context));
        session.member_id = response.member_id;
        session.epoch = response.generation_id;
        self.phase = Phase::Sync(match is_leader && !response.skip_assignment {
            true => self.compute_assignments(response.members, context)?,
            false => Vec::new(),
        });
        Ok(())
    }

    fn compute_assignments(
        &self,
        mut members: Vec<JoinGroupResponseMember>,
        context: &Context<'_>,
    ) -> Result<Vec<SyncGroupRequestAssignment>, ErrorCode> {
        // The second round of a cooperative rebalance must choose the same owners as the first.
        members.sort_by(|one, other| one.member_id.cmp(&other.member_id));
        let subscriptions = members.iter().map(|it| decode_value(it.metadata.clone()));
        let subscriptions: Result<Vec<_>, _> = subscriptions.collect();
        let subscriptions = subscriptions.map_err(|_| ErrorCode::CorruptMessage)?;
        let assignments = assign_partitions(&existing_partitions(context), &subscriptions);
        let assignments = members.into_iter().zip(assignments);
        let assignments = assignments.map(|(member, assigned)| SyncGroupRequestAssignment {
            member_id: member.member_id,
            assignment: encode_assignment(self.embedded_version, &assigned),
        });
        Ok(assignments.collect())
    }

    fn on_sync_response(
        &mut self,
        response: Bytes,
        exchange: Exchange,
        session: &mut Session,
        context: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let response = decode::<SyncGroupRequest>(SYNC_VERSION, response)?;
        check_error_code(response.error_code)?;
        let assigned = decode_assignment(response.assignment, &context.shared.topics)?;
        session.apply_assignment(assigned, exchange.broker, context);
        let owned = session.owned_partitions();
        session.past_assignments.insert(session.epoch, owned);
        self.needs_rejoin = session.revocation_end().is_some();
        self.phase = Phase::Heartbeat;
        Ok(())
    }

    fn on_heartbeat_response(
        &mut self,
        response: Bytes,
        exchange: Exchange,
        session: &mut Session,
        context: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let response = decode::<HeartbeatRequest>(HEARTBEAT_VERSION, response)?;
        check_error_code(response.error_code)?;
        let topics = context.shared.topics.resolve_names(session.subscription);
        let metadata = self.leader_metadata.as_ref();
        if self.needs_rejoin
            || topics != self.joined_topics
            || metadata.is_some_and(|metadata| *metadata != existing_partitions(context))
            || self.should_force_rebalance(context)
        {
            self.request_rejoin(session, context);
        } else {
            session.stable_heartbeat = Some(exchange);
            session.heartbeat_at = context.now + HEARTBEAT_INTERVAL;
        }
        Ok(())
    }

    /// Returns true once while a group without consumer protocol members settles. A static member
    /// restarts without a rebalance there, so the group can miss a changed subscription or a new
    /// partition indefinitely, as in Kafka.
    fn should_force_rebalance(&mut self, context: &Context<'_>) -> bool {
        let shared = &*context.shared;
        let is_classic = |member| shared.planned_protocol(member, context.now) == Protocol::Classic;
        shared.settling_since.is_some()
            && (0..shared.plan.members.len()).all(is_classic)
            && !std::mem::replace(&mut self.has_forced_rebalance, true)
    }

    fn request_rejoin(&mut self, session: &mut Session, context: &mut Context<'_>) {
        self.needs_rejoin = true;
        if !self.is_cooperative {
            session.revoke_all_except(Partitions::new(), context);
        }
        if session.revocation_end().is_some() {
            session.heartbeat_at = context.now + HEARTBEAT_INTERVAL;
        }
    }

    /// Restarts an interrupted rebalance from its join request.
    pub(super) fn on_failure(&mut self) {
        if !self.is_synced() {
            self.phase = Phase::Join;
        }
    }

    /// Records that the latest request may arrive late. Returns whether it would then replace the
    /// static member with the same instance ID.
    pub(super) fn on_unanswered_request(&self, session: &mut Session) -> bool {
        let is_join = matches!(self.phase, Phase::Join);
        if is_join && !session.member_id.is_empty() {
            session.record_unanswered_claim(Partitions::new());
        }
        is_join && session.member_id.is_empty() && session.instance_id.is_some()
    }
}

fn existing_partitions(context: &Context<'_>) -> Partitions {
    let partitions = context.shared.topics.partitions();
    partitions.map(Partition::without_id).collect()
}

/// Builds a leave request, or returns `None` for a static member, which exits without one.
pub(super) fn build_leave(session: &Session, context: &Context<'_>) -> Option<Frame> {
    let request = LeaveGroupRequest {
        group_id: context.shared.plan.name.into(),
        members: vec![MemberIdentity {
            member_id: session.member_id.clone(),
            ..MemberIdentity::default()
        }],
        ..LeaveGroupRequest::default()
    };
    let is_dynamic = session.instance_id.is_none();
    is_dynamic.then(|| encode(LEAVE_VERSION, &request))
}
