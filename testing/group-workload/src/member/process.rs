//! One run of a member's application, from its start to its crash or shutdown.

use std::time::Duration;

use bytes::Bytes;
use protocol::ErrorCode;

use super::classic::{self, ClassicProtocol};
use super::commits::{Commit, CommitRound};
use super::consumer::ConsumerProtocol;
use super::session::{Exchange, Session};
use crate::group::Context;
use crate::plan::{MemberPlan, Protocol};
use crate::topics::Partitions;
use crate::wire::{
    Destination, RequestFailure, Step, decode_coordinator, find_coordinator, is_coordinator_error,
};

/// The errors after which the Java client stops. They can follow a lost response or an expired
/// session, so they are not violations.
const FATAL_ERRORS: [ErrorCode; 3] = [
    ErrorCode::FencedInstanceId,
    ErrorCode::UnreleasedInstanceId,
    ErrorCode::GroupIdNotFound,
];

#[derive(Debug)]
enum ProtocolState {
    Classic(ClassicProtocol),
    Consumer(ConsumerProtocol),
}

#[derive(Debug)]
enum InFlight {
    FindCoordinator,
    Membership(Exchange),
    Offsets(Exchange),
    /// Holds a commit that must be rejected if the leave request succeeds.
    Leave(Option<Commit>),
}

/// What happens to a process after a response.
#[derive(Debug)]
pub(super) enum Outcome {
    Continue,
    RetryAfterBackoff,
    Exit,
    /// The process exits, and the next one sends this commit in its name.
    Left(Commit),
    /// The process exits, and the next one uses another instance ID. A join request with the old
    /// one may still arrive and would take over the membership at an arbitrary time.
    AbandonInstanceId,
}

#[derive(Debug)]
pub(super) struct Process {
    pub(super) session: Session,
    protocol: ProtocolState,
    coordinator: Option<i32>,
    in_flight: Option<InFlight>,
    round: CommitRound,
    /// The partitions at the latest accepted commit. Offsets are fetched when they change.
    confirmed_partitions: Partitions,
    predecessor_commit: Option<Commit>,
}

impl Process {
    pub(super) fn new(
        mut session: Session,
        member_id: String,
        plan: &MemberPlan,
        predecessor_commit: Option<Commit>,
        context: &mut Context<'_>,
    ) -> Self {
        let protocol = match session.protocol {
            Protocol::Classic => ProtocolState::Classic(ClassicProtocol::new(plan, context)),
            Protocol::Consumer | Protocol::Streams => {
                ProtocolState::Consumer(ConsumerProtocol::new(plan, context))
            }
        };
        if matches!(&protocol, ProtocolState::Consumer(it) if it.generates_member_id()) {
            session.member_id = member_id.into();
        }
        Self {
            session,
            protocol,
            coordinator: None,
            in_flight: None,
            round: CommitRound::default(),
            confirmed_partitions: Partitions::new(),
            predecessor_commit,
        }
    }

    pub(super) fn next_step(&mut self, context: &mut Context<'_>) -> Step {
        let Some(broker) = self.coordinator else {
            self.in_flight = Some(InFlight::FindCoordinator);
            let frame = find_coordinator(context.shared.plan.name);
            return Step::Send(Destination::AnyBroker, frame);
        };
        let sent_at = context.now;
        let exchange = Exchange { broker, sent_at };
        let session = &mut self.session;
        if let Some(frame) = self.round.build_request(session, context) {
            self.in_flight = Some(InFlight::Offsets(exchange));
            return Step::Send(Destination::Broker(broker), frame);
        }
        session.complete_revocation(context);
        if context.now < session.heartbeat_at {
            let revocation_end = session.revocation_end().unwrap_or(Duration::MAX);
            return Step::Wait(revocation_end.min(session.heartbeat_at) - context.now);
        }
        session.stable_heartbeat = None;
        let frame = match &mut self.protocol {
            ProtocolState::Classic(classic) => classic.build_request(session, context),
            ProtocolState::Consumer(consumer) => consumer.build_heartbeat(session, context),
        };
        self.in_flight = Some(InFlight::Membership(exchange));
        Step::Send(Destination::Broker(broker), frame)
    }

    /// Releases all partitions. Returns the leave request, or `None` if the process can exit now.
    pub(super) fn start_leaving(&mut self, context: &mut Context<'_>) -> Option<Step> {
        let session = &mut self.session;
        let stale_commit = Commit::after_leaving(session);
        session.release_all(context);
        let broker = self.coordinator.filter(|_| !session.member_id.is_empty())?;
        let frame = match &mut self.protocol {
            ProtocolState::Classic(_) => classic::build_leave(session, context)?,
            ProtocolState::Consumer(consumer) => consumer.build_leave(session, context),
        };
        self.in_flight = Some(InFlight::Leave(stale_commit));
        Some(Step::Send(Destination::Broker(broker), frame))
    }

    pub(super) fn on_response(&mut self, response: Bytes, context: &mut Context<'_>) -> Outcome {
        let result = match self.in_flight.take() {
            Some(InFlight::FindCoordinator) => {
                decode_coordinator(response).map(|broker| self.coordinator = Some(broker))
            }
            Some(InFlight::Membership(_)) if context.should_inject_fault(2) => {
                tracing::debug!("{} loses a response", self.session.member_id);
                Err(ErrorCode::RequestTimedOut)
            }
            Some(InFlight::Membership(exchange)) => {
                self.on_membership_response(response, exchange, context)
            }
            Some(InFlight::Offsets(exchange)) => (self.round)
                .on_response(response, exchange, &mut self.session, context)
                .map(|is_confirmed| {
                    if is_confirmed {
                        self.confirmed_partitions = self.session.owned_partitions();
                    }
                }),
            // A classic group stores a departure only with its next generation, so a failover can
            // undo it.
            Some(InFlight::Leave(Some(commit))) => {
                return match &mut self.protocol {
                    ProtocolState::Consumer(it) => {
                        let result = it.decode_leave(response, context);
                        result.map_or(Outcome::Exit, |()| Outcome::Left(commit))
                    }
                    ProtocolState::Classic(_) => Outcome::Exit,
                };
            }
            Some(InFlight::Leave(None)) | None => return Outcome::Exit,
        };
        let Err(error) = result else {
            return Outcome::Continue;
        };
        tracing::debug!("{} failed with {error:?}", self.session.member_id);
        if is_coordinator_error(error) {
            return self.forget_coordinator();
        }
        if !FATAL_ERRORS.contains(&error) {
            context.report_violation(format!(
                "unexpected error: {} at {:?} for {self:?}",
                error.name(),
                context.now
            ));
        }
        Outcome::Exit
    }

    fn on_membership_response(
        &mut self,
        response: Bytes,
        exchange: Exchange,
        context: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let session = &mut self.session;
        let can_commit = match &mut self.protocol {
            ProtocolState::Classic(classic) => {
                classic.on_response(response, exchange, session, context)?;
                classic.is_synced()
            }
            ProtocolState::Consumer(consumer) => {
                consumer.on_heartbeat_response(response, exchange, session, context)?;
                session.epoch > 0
            }
        };
        let owned = session.owned_partitions();
        tracing::debug!(
            "{:?}: {:?} member {} has epoch {} and {owned:?} from broker {}, revoking until {:?}",
            context.now,
            session.protocol,
            session.member_id,
            session.epoch,
            exchange.broker,
            session.revocation_end()
        );
        if can_commit {
            let must_fetch = owned != self.confirmed_partitions;
            let stale_commit = self.predecessor_commit.take();
            self.round = CommitRound::new(session, must_fetch, stale_commit, context);
        }
        Ok(())
    }

    pub(super) fn on_failure(
        &mut self,
        failure: RequestFailure,
        context: &mut Context<'_>,
    ) -> Outcome {
        let session = &mut self.session;
        tracing::debug!("{}: {:?} is {failure:?}", session.member_id, self.in_flight);
        match (self.in_flight.take(), failure) {
            (Some(InFlight::Leave(_)), _) => return Outcome::Exit,
            (Some(InFlight::Offsets(_)), RequestFailure::NotSent) => {
                self.round.on_unsent_request(context);
            }
            (Some(InFlight::Membership(_)), RequestFailure::Unanswered) => {
                let may_replace_member = match &mut self.protocol {
                    ProtocolState::Classic(classic) => classic.on_unanswered_request(session),
                    ProtocolState::Consumer(consumer) => consumer.on_unanswered_heartbeat(session),
                };
                if may_replace_member {
                    return Outcome::AbandonInstanceId;
                }
            }
            _ => {}
        }
        self.forget_coordinator()
    }

    fn forget_coordinator(&mut self) -> Outcome {
        self.coordinator = None;
        self.round = CommitRound::default();
        // Fetch the offsets from the next coordinator before overwriting them.
        self.confirmed_partitions.clear();
        match &mut self.protocol {
            ProtocolState::Classic(classic) => classic.on_failure(),
            ProtocolState::Consumer(consumer) => consumer.resend_all_fields(),
        }
        Outcome::RetryAfterBackoff
    }
}
