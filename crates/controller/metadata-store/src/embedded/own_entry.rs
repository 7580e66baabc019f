//! Keeps a follower's own entry in the voter set current: reports its listeners to the leader, and
//! joins the quorum if `controller.quorum.auto.join.enable` is set, or after `storage rejoin`.

use std::sync::Arc;
use std::time::Duration;

use environment::{CallError, CallId, Lane, OutgoingRequest, Response};
use protocol::ErrorCode;
use quorum_core::LogView;
use types::{Instant, LeaderEpoch, Now};

use super::Embedded;
use super::wire::{self, VoterApi};
use crate::Effects;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct OwnEntry {
    in_flight: Option<(CallId, VoterApi, LeaderEpoch)>,
    next_request_at: Instant,
    /// The epoch whose leader needs no further report from a voter of a static quorum.
    announced_epoch: Option<LeaderEpoch>,
    /// Whether this process has been a voter. If it is removed, it does not join again.
    has_been_voter: bool,
    /// The last logged reason why the leader rejected a request to join.
    last_rejection: Option<String>,
}

impl Embedded {
    /// Sends the request that the own entry needs, if any. Called after each fetch.
    pub(super) fn maintain_own_entry(&mut self, now: Now, effects: &mut Effects) {
        let committed = self.quorum.leader_high_watermark();
        let is_caught_up = committed.is_some_and(|it| self.log.end().offset >= it);
        let Some(leader) = self
            .quorum
            .leader()
            .filter(|_| is_caught_up && !self.failed)
        else {
            return;
        };
        self.note_own_membership();
        self.maybe_store_state(now, effects);
        let is_due = self.own_entry.next_request_at <= now.instant;
        if leader == self.settings.node || self.own_entry.in_flight.is_some() || !is_due {
            return;
        }
        let Some(((api, request), endpoint)) = self.next_request().zip(self.endpoint_of(leader))
        else {
            return;
        };
        let deadline = now.instant + REQUEST_TIMEOUT;
        let call = self.call((leader, endpoint), Lane::Voters, request, deadline, effects);
        self.own_entry.in_flight = Some((call, api, self.quorum.epoch()));
    }

    /// Remembers that this process has been a voter. The log must be up to date.
    pub(super) fn note_own_membership(&mut self) {
        let quorum = &self.quorum;
        self.own_entry.has_been_voter |=
            quorum.is_voter() && quorum.is_dynamic() && quorum.are_voters_committed();
        if self.overrides.rejoins && (self.own_entry.has_been_voter || !quorum.is_dynamic()) {
            self.overrides.rejoins = false;
            self.state_writer.unsaved.membership = Some(quorum.membership().clone());
        }
    }

    fn next_request(&self) -> Option<(VoterApi, Arc<dyn OutgoingRequest>)> {
        let (epoch, is_dynamic) = (self.quorum.epoch(), self.quorum.is_dynamic());
        if !is_dynamic && self.own_entry.announced_epoch == Some(epoch) {
            return None;
        }
        let (own, cluster_id) = (self.own_voter(), self.cluster_id()?);
        let recorded = self.log.voters.get(own.key.id);
        if self.quorum.is_voter() {
            let update = || wire::update_voter_request(cluster_id, epoch, &own);
            return (recorded != Some(&own)).then(|| (VoterApi::Update, update()));
        }
        let joins = self.settings.joins_automatically || self.overrides.rejoins;
        if !joins || self.own_entry.has_been_voter {
            return None;
        }
        Some(match recorded {
            // The entry belongs to this node's previous disk.
            Some(old) => (
                VoterApi::Remove,
                wire::remove_voter_request(cluster_id, old.key),
            ),
            None => (
                VoterApi::Add,
                wire::add_voter_request(cluster_id, &own, REQUEST_TIMEOUT),
            ),
        })
    }

    /// Handles the completion of a call, and returns whether it was for the own entry.
    pub(super) fn on_own_entry_response(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
    ) -> bool {
        let state = &mut self.own_entry;
        let Some((_, api, epoch)) = state.in_flight.take_if(|it| it.0 == call) else {
            return false;
        };
        state.next_request_at = now.instant + RETRY_BACKOFF;
        let response = result.as_ref().ok();
        match response.and_then(|it| wire::read_voter_response(api, it).ok()) {
            Some((ErrorCode::None, _)) => state.announced_epoch = Some(epoch),
            Some((code, message)) if api != VoterApi::Update => {
                let reason = message.unwrap_or_else(|| code.to_string());
                if state.last_rejection.as_ref() != Some(&reason) {
                    tracing::warn!(reason, "cannot join the controller quorum yet");
                    state.last_rejection = Some(reason);
                }
            }
            // The leader runs an older release.
            _ if matches!(result, Err(CallError::Unsupported)) => {
                state.announced_epoch = Some(epoch);
            }
            _ => {}
        }
        true
    }
}
