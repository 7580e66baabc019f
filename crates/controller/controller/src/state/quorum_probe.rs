//! Shows a quorum that is waiting for a migration that this broker can reach and use it.

use std::time::Duration;

use environment::{Call, CallError, CallId, Lane, Output, Response, Role};
use metadata_store::Effects;
use protocol::ErrorCode;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use types::{BrokerId, Instant, Now};

use super::State;
use super::refusals::RejectionLog;

const INTERVAL: Duration = Duration::from_secs(1);
/// A probe's call ID is this plus its number.
const FIRST_CALL_ID: u64 = 3 << 60;

#[derive(Debug, Default)]
pub(super) struct QuorumProbe {
    /// `None` while no quorum is waiting for this broker.
    next_at: Option<Instant>,
    in_flight: Vec<(CallId, BrokerId)>,
    call_count: u64,
    failures: RejectionLog<BrokerId, &'static str>,
}

impl QuorumProbe {
    pub(super) fn next_deadline(&self) -> Instant {
        self.next_at.unwrap_or(Instant::NEVER)
    }

    pub(super) fn on_call_completed(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
    ) {
        let Some((_, controller)) = self.in_flight.extract_if(.., |it| it.0 == call).next() else {
            return;
        };
        let parsed = result
            .clone()
            .map(peers::parse_response::<BrokerHeartbeatRequest>);
        let reason = match parsed {
            Ok(Ok(it)) if it.error_code != ErrorCode::ClusterAuthorizationFailed.code() => return,
            Ok(Ok(_)) => {
                "this broker's principal must be a super user, or have ClusterAction and Create"
            }
            _ => "it must be running, and accept the inter-broker protocol and credentials",
        };
        if self.failures.should_log(controller, &reason, now.instant) {
            tracing::warn!("cannot use controller {controller} for a migration: {reason}");
        }
    }
}

impl State {
    /// Sends a heartbeat to each controller until the quorum's leader has confirmed one.
    pub(super) fn probe_waiting_quorum(&mut self, now: Now, effects: &mut Effects) {
        let (id, probe) = (self.settings.node_id, &mut self.quorum_probe);
        let offer = self.store.zookeeper().and_then(|it| it.quorum_offer());
        let Some(offer) = offer.filter(|it| !it.reached_by.contains(&id)) else {
            probe.next_at = None;
            return;
        };
        if probe.next_at.is_some_and(|at| at > now.instant) {
            return;
        }
        probe.next_at = Some(now.instant + INTERVAL);
        let heartbeat = BrokerHeartbeatRequest {
            broker_id: id.0,
            broker_epoch: -1,
            ..BrokerHeartbeatRequest::default()
        };
        let request =
            peers::negotiated_request(heartbeat, "highwater", self.image.finalized_level());
        for (&peer, endpoint) in offer.quorum.controllers.iter().filter(|it| *it.0 != id) {
            let call = CallId(FIRST_CALL_ID + probe.call_count);
            probe.call_count += 1;
            probe.in_flight.push((call, peer));
            effects.outputs.push(Output::Call(Call {
                id: call,
                peer,
                endpoint: endpoint.clone(),
                role: Role::Controller,
                lane: Lane::ControllerRegistration,
                request: request.clone(),
                deadline: now.instant + INTERVAL * 2,
            }));
        }
    }
}
