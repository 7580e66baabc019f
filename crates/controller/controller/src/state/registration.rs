//! Registers a standby with the active controller (KIP-919), so that DescribeCluster and feature
//! updates include it.

use std::time::Duration;

use environment::{Call, CallError, CallId, Lane, Output, Response};
use metadata::Image;
use metadata_store::Effects;
use protocol::ErrorCode;
use protocol::messages::controller_registration::ControllerRegistrationRequest;
use protocol::messages::controller_registration::request::{Feature, Listener};
use types::{Instant, Now};

use super::State;
use controller_core::supported_features;

const RETRY_BACKOFF: Duration = Duration::from_millis(500);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// First call ID for registrations. It is above the IDs of the store's and the broker's calls,
/// which start at zero, and below the IDs of probes.
pub(crate) const FIRST_CALL_ID: u64 = 1 << 61;

/// The progress of this controller's own registration.
#[derive(Debug)]
pub(crate) struct Registration {
    next_at: Instant,
    in_flight: Option<CallId>,
    call_count: u64,
}

impl Default for Registration {
    fn default() -> Self {
        Self {
            next_at: Instant::NEVER,
            in_flight: None,
            call_count: 0,
        }
    }
}

impl Registration {
    /// Schedules a registration, because the active controller may not know this process.
    pub(crate) fn schedule(&mut self, at: Instant) {
        self.next_at = at;
        self.in_flight = None;
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        if self.in_flight.is_some() {
            Instant::NEVER
        } else {
            self.next_at
        }
    }
}

impl State {
    /// Handles the registrations that were replaced or removed since `before`.
    pub(super) fn check_registrations_after(&mut self, now: Now, before: &Image) {
        for (&id, old) in before.controllers() {
            let new = self.image.controllers().get(&id);
            let (old, new) = (old.incarnation_id, new.map(|it| it.incarnation_id));
            if new == Some(old) {
                continue;
            }
            if let Some(new) = new.filter(|_| self.is_active()) {
                self.duplicates.record(id, old, new, now.instant);
            } else if old == self.settings.incarnation_id {
                self.registration.schedule(now.instant + RETRY_BACKOFF);
            }
        }
    }

    pub(super) fn register_with_active(&mut self, now: Now, effects: &mut Effects) {
        if self.registration.next_deadline() > now.instant {
            return;
        }
        self.registration.next_at = Instant::NEVER;
        let node_id = self.settings.node_id;
        let registered = self.image.controllers().get(&node_id);
        if registered
            .is_some_and(|registered| registered.incarnation_id == self.settings.incarnation_id)
        {
            return;
        }
        let Some(leader) = self.leader.1.filter(|leader| *leader != node_id) else {
            return;
        };
        let Some(endpoint) = self.endpoint_of(leader) else {
            return;
        };
        let id = CallId(FIRST_CALL_ID + self.registration.call_count);
        self.registration.call_count += 1;
        let level = self.image.finalized_level();
        let request = peers::negotiated_request(self.own_registration(), "controller", level);
        self.registration.in_flight = Some(id);
        let deadline = now.instant + REQUEST_TIMEOUT;
        let call = Call {
            id,
            peer: leader,
            endpoint,
            role: environment::Role::Controller,
            lane: Lane::ControllerRegistration,
            request,
            deadline,
        };
        effects.outputs.push(Output::Call(call));
    }

    fn own_registration(&self) -> ControllerRegistrationRequest {
        let endpoint = self.endpoint_of(self.settings.node_id);
        let listener = endpoint.map(|endpoint| Listener {
            name: (&*self.settings.listener_name).into(),
            host: endpoint.host.as_str().into(),
            port: endpoint.port,
            security_protocol: self.settings.listener_protocol.0,
        });
        let features = supported_features()
            .into_iter()
            .map(|(name, range)| Feature {
                name: (&*name).into(),
                min_supported_version: range.min,
                max_supported_version: range.max,
            });
        ControllerRegistrationRequest {
            controller_id: self.settings.node_id.0,
            incarnation_id: self.settings.incarnation_id,
            zk_migration_ready: false,
            listeners: listener.into_iter().collect(),
            features: features.collect(),
        }
    }

    pub(super) fn on_registration_result(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
    ) {
        if self.registration.in_flight != Some(call) {
            return;
        }
        self.registration.in_flight = None;
        let accepted = result.as_ref().is_ok_and(|raw_response| {
            let response =
                peers::parse_response::<ControllerRegistrationRequest>(raw_response.clone());
            response.is_ok_and(|response| response.error_code == ErrorCode::None.code())
        });
        let retry_at = now.instant + RETRY_BACKOFF;
        self.registration.next_at = if accepted { Instant::NEVER } else { retry_at };
    }
}
