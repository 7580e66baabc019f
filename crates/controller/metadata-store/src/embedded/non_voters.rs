//! Compares histories with the controllers that this node or a broker lists, but that are not
//! voters.
//!
//! Two quorums without a common voter exchange no other messages. The leader sends a fetch without
//! a node ID, which changes nothing at its receiver.

use std::collections::BTreeSet;
use std::time::Duration;

use environment::{CallError, CallId, Endpoint, Lane, Response};
use quorum_core::{FetchRequest, LogPosition, Request};
use types::{BrokerId, Instant, LeaderEpoch, Now, Offset};

use super::{Embedded, wire};
use crate::Effects;

/// Must be shorter than the time for which a conflict is remembered.
const CHECK_INTERVAL: Duration = Duration::from_secs(4);
const REPORTED_CONTROLLERS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(super) struct NonVoterChecks {
    next_at: Instant,
    calls: BTreeSet<CallId>,
    /// The controllers that brokers have listed since the last check.
    reported: BTreeSet<(BrokerId, Endpoint)>,
}

impl Embedded {
    /// Adds the controllers in a broker's settings to the next check.
    pub fn add_controllers_to_check(&mut self, listed: impl Iterator<Item = (BrokerId, Endpoint)>) {
        let room = REPORTED_CONTROLLERS_MAX - self.non_voter_checks.reported.len();
        self.non_voter_checks.reported.extend(listed.take(room));
    }

    pub(super) fn next_non_voter_check(&self) -> Instant {
        match self.quorum.established_epoch().is_some() {
            true => self.non_voter_checks.next_at,
            false => Instant::NEVER,
        }
    }

    pub(super) fn maybe_check_non_voters(&mut self, now: Now, effects: &mut Effects) {
        if now.instant < self.next_non_voter_check() {
            return;
        }
        let deadline = now.instant + CHECK_INTERVAL;
        self.non_voter_checks.next_at = deadline;
        // Every controller with a history rejects this epoch, and adds the history to its response.
        let epoch = LeaderEpoch(0);
        let fetch = Request::Fetch(FetchRequest {
            cluster_id: self.quorum.membership().cluster_id.clone(),
            replica: None,
            stores_log: false,
            leader_epoch: epoch,
            log_end: LogPosition {
                epoch,
                offset: Offset::ZERO,
            },
        });
        let (voters, settings) = (self.voters(), &self.settings);
        let mut configured = std::mem::take(&mut self.non_voter_checks.reported);
        configured.extend(settings.voters.clone());
        configured.extend(settings.bootstrap_servers.clone());
        configured.retain(|(id, endpoint)| voters.iter().all(|it| it.0 != id && it.1 != endpoint));
        for (id, endpoint) in configured {
            let request = self.encode_request(&fetch, id);
            let call = self.call((id, endpoint), Lane::Metadata, request, deadline, effects);
            self.non_voter_checks.calls.insert(call);
        }
    }

    /// Handles the completion of a call, and returns whether it was such a check.
    pub(super) fn on_non_voter_checked(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
    ) -> bool {
        if !self.non_voter_checks.calls.remove(&call) {
            return false;
        }
        if let Ok(response) = result
            && let Ok(decoded) = wire::decode_response(wire::Api::Fetch, response)
        {
            self.check_history(now, None, &decoded.history);
        }
        true
    }
}
