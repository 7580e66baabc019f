//! Sends the quorum's requests to other controllers, and passes their responses back to it.

use std::sync::Arc;
use std::time::Duration;

use environment::{Call, CallError, CallId, Endpoint, Lane, OutgoingRequest, Output, Response};
use quorum_core::{Failure, Request, RequestTag};
use types::{BrokerId, Instant, Now};

use super::conflicts::PeerHistory;
use super::{Embedded, wire};
use crate::Effects;

/// An in-flight request to another controller.
#[derive(Clone, Debug)]
pub(crate) struct PendingRequest {
    tag: RequestTag,
    pub(super) api: wire::Api,
    to: (BrokerId, Endpoint),
}

impl Embedded {
    pub(super) fn call(
        &mut self,
        (peer, endpoint): (BrokerId, Endpoint),
        lane: Lane,
        request: Arc<dyn OutgoingRequest>,
        deadline: Instant,
        effects: &mut Effects,
    ) -> CallId {
        let id = CallId(self.next_call);
        self.next_call += 1;
        effects.outputs.push(Output::Call(Call {
            id,
            peer,
            endpoint,
            role: environment::Role::Controller,
            lane,
            request,
            deadline,
        }));
        id
    }

    pub(super) fn encode_request(
        &self,
        request: &Request,
        to: BrokerId,
    ) -> Arc<dyn OutgoingRequest> {
        // The wait is capped as in Kafka, because health checks treat a voter that has not fetched
        // for a few seconds as missing.
        let wait = (self.settings.fetch_timeout / 2).min(Duration::from_millis(500));
        let listeners = || self.own_voter().listeners;
        wire::build_request(
            request,
            to,
            wait,
            &self.settings,
            listeners,
            self.metadata_version,
            self.encode_history(),
        )
    }

    pub(super) fn send_request(
        &mut self,
        now: Now,
        tag: RequestTag,
        to: BrokerId,
        request: &Request,
        effects: &mut Effects,
    ) {
        let Some(endpoint) = self.endpoint_of(to) else {
            // The address of a leader that was known only from other nodes is lost in a restart.
            // The request is never completed, and the fetch timeout starts a new search.
            return;
        };
        let api = wire::Api::of(request);
        let lane = match api {
            wire::Api::Fetch | wire::Api::FetchSnapshot | wire::Api::DescribeCluster => {
                Lane::Metadata
            }
            wire::Api::Vote | wire::Api::BeginQuorumEpoch | wire::Api::EndQuorumEpoch => {
                Lane::Control
            }
        };
        if self.is_rewrite_pending && lane == Lane::Metadata {
            // A fetch would acknowledge records that are not on disk. The leader misses it instead.
            return self.unsent_fetches.push(tag);
        }
        let deadline = now.instant + self.quorum.request_timeout(now.instant, request);
        let request = self.encode_request(request, to);
        let to = (to, endpoint);
        let id = self.call(to.clone(), lane, request, deadline, effects);
        self.calls.insert(id, PendingRequest { tag, api, to });
    }

    /// Fails if the response is from another quorum.
    fn check_responder(
        &mut self,
        now: Now,
        decoded: wire::DecodedResponse,
    ) -> Result<wire::DecodedResponse, Failure> {
        let history = match self.check_history(now, None, &decoded.history) {
            PeerHistory::Conflicting => return Err(Failure::Rejected),
            PeerHistory::Compatible(history) => Some(history),
            PeerHistory::Unknown => None,
        };
        match (&decoded.response, history) {
            (quorum_core::Response::Vote(_), Some(history)) => {
                (self.quorum).on_commit_reported(history.committed());
            }
            (quorum_core::Response::Fetch(fetch), history) if fetch.snapshot.is_some() => {
                self.snapshot_history = history;
            }
            _ => {}
        }
        Ok(decoded)
    }

    pub(super) fn handle_response(
        &mut self,
        now: Now,
        pending: &PendingRequest,
        result: &Result<Response, CallError>,
        effects: &mut Effects,
    ) {
        if self.failed {
            return;
        }
        let (peer, endpoint) = &pending.to;
        let is_awaited = self.quorum.request_destination(pending.tag).is_some();
        if is_awaited {
            (self.missing_voters).record_result(*peer, result.as_ref().err());
        }
        let decoded = match result {
            Ok(response) => wire::decode_response(pending.api, response),
            Err(CallError::Refused) => Err(Failure::Refused),
            Err(CallError::Disconnected) => Err(Failure::Disconnected),
            Err(CallError::TimedOut) => Err(Failure::TimedOut),
            Err(CallError::Unsupported) => Err(Failure::Unsupported),
        };
        let decoded = decoded.and_then(|it| self.check_responder(now, it));
        let is_success = decoded.as_ref().is_ok_and(|it| it.error().is_none());
        self.note_call_result(*peer, endpoint, is_success);
        let (tag, mut actions) = (pending.tag, Vec::new());
        match decoded {
            Ok(decoded) => {
                if is_awaited && decoded.epoch() >= Some(self.quorum.epoch()) {
                    self.note_leader_endpoint(decoded.leader);
                }
                self.response_payload = decoded.payload;
                let response = &decoded.response;
                (self.quorum).on_response(now.instant, tag, response, &self.log, &mut actions);
            }
            Err(failure) => {
                (self.quorum).on_failure(now.instant, tag, failure, &self.log, &mut actions);
            }
        }
        self.execute_actions(now, actions, effects);
        self.response_payload = None;
    }
}
