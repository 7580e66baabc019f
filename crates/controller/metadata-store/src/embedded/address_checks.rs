//! Tests a controller's address before it enters the voter set, or copies the log as a voter.
//!
//! The leader sends BeginQuorumEpoch to the address, which only the replica that it names accepts.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::task::Poll;
use std::time::Duration;

use environment::{CallError, CallId, Endpoint, Lane, Response};
use quorum_core::{
    BeginQuorumEpochRequest, FetchPlan, FetchRequest, LogView as _, QuorumError, ReplicaKey,
    Request,
};
use types::{BrokerId, DirectoryId, Instant, Now, Offset};

use super::missing_voters::describe_failure;
use super::{ChangeRejection, Embedded, Voter, wire};
use crate::Effects;

const PROBE_TIMEOUT: Duration = Duration::from_millis(1500);
/// How long a result is used. A voter that reports a new address retries within this time.
const RESULT_EXPIRY: Duration = Duration::from_secs(10);

#[derive(Debug)]
struct Probe {
    target: (ReplicaKey, Endpoint),
    call: CallId,
    result: Poll<Result<(), ChangeRejection>>,
    expires_at: Instant,
    /// Whether the previous probe found its connection closed.
    is_retry: bool,
}

#[derive(Debug, Default)]
pub(super) struct AddressChecks {
    /// The latest probe of each node.
    probes: BTreeMap<BrokerId, Probe>,
    /// The directory with which each voter of a static quorum fetches, and its status.
    directories: BTreeMap<BrokerId, (DirectoryId, FetcherStatus)>,
}

/// Whether a process that fetches with a voter's ID is the one at that voter's address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum FetcherStatus {
    /// It is, or needs no check.
    Confirmed,
    /// It counts until its first probe completes. Waiting would delay every failover.
    Presumed,
    /// Its probe has failed. It gets the log, but does not count until a probe succeeds.
    Unreachable,
    /// It has an empty log or another directory than before, and gets no log without a probe.
    Unknown,
}

fn is_loopback(endpoint: &Endpoint) -> bool {
    let address = endpoint.host.parse::<IpAddr>();
    endpoint.host == "localhost" || address.is_ok_and(|it| it.is_loopback())
}

impl Embedded {
    /// Tests the addresses in `voters` that the voter set does not have yet. Call it again when a
    /// probe has completed.
    pub(super) fn poll_addresses(
        &mut self,
        now: Now,
        voters: &[Voter],
        effects: &mut Effects,
    ) -> Poll<Result<(), ChangeRejection>> {
        let mut result = Poll::Ready(Ok(()));
        for voter in voters {
            if self.poll_address(now, voter, effects)?.is_pending() {
                result = Poll::Pending;
            }
        }
        result
    }

    fn poll_address(
        &mut self,
        now: Now,
        voter: &Voter,
        effects: &mut Effects,
    ) -> Poll<Result<(), ChangeRejection>> {
        let (id, listener) = (voter.key.id, &self.settings.listener_name);
        let recorded = self.log.voters.get(id).and_then(|it| it.endpoint(listener));
        let Some(endpoint) = voter.endpoint(listener).filter(|it| Some(*it) != recorded) else {
            return Poll::Ready(Ok(()));
        };
        if id == self.settings.node {
            // Some networks do not let a node reach its own public address.
            if self.quorum.is_sole_voter() || self.settings.voters.get(&id) == Some(endpoint) {
                return Poll::Ready(Ok(()));
            }
            if is_loopback(endpoint) && !self.voters().values().any(is_loopback) {
                let reason = "is a loopback address, which the other voters cannot use";
                return Poll::Ready(Err(ChangeRejection::unreachable(id, endpoint, reason)));
            }
        }
        self.poll_probe(now, voter.key, endpoint, effects)
    }

    /// Checks the sender of a fetch. A static quorum would otherwise count a second process with a
    /// voter's `node.id`, from which no later leader can get its records.
    pub(super) fn check_fetcher(
        &mut self,
        now: Now,
        fetch: &FetchRequest,
        effects: &mut Effects,
    ) -> FetcherStatus {
        use FetcherStatus::{Confirmed, Presumed, Unknown, Unreachable};
        let is_checked = fetch.stores_log
            && self.log.committed().offset > Offset::ZERO
            && !self.quorum.is_dynamic()
            && !matches!(
                self.quorum.plan_fetch_response(fetch, &self.log),
                FetchPlan::Rejected(_)
            );
        let Some(replica) = fetch.replica.filter(|it| is_checked && it.has_directory()) else {
            return Confirmed;
        };
        let before = match self.address_checks.directories.get(&replica.id) {
            Some(&(known, status)) if known == replica.directory => status,
            None if fetch.log_end.offset > Offset::ZERO => Presumed,
            _ => Unknown,
        };
        let endpoint = self.settings.voters.get(&replica.id);
        let Some(endpoint) = endpoint.filter(|_| before != Confirmed).cloned() else {
            return Confirmed;
        };
        let status = match self.poll_probe(now, replica, &endpoint, effects) {
            Poll::Ready(Ok(())) => Confirmed,
            Poll::Ready(Err(_)) if before == Presumed => Unreachable,
            _ => before,
        };
        if status != Unknown {
            self.address_checks
                .directories
                .insert(replica.id, (replica.directory, status));
        }
        status
    }

    fn poll_probe(
        &mut self,
        now: Now,
        key: ReplicaKey,
        endpoint: &Endpoint,
        effects: &mut Effects,
    ) -> Poll<Result<(), ChangeRejection>> {
        let (id, target) = (key.id, (key, endpoint.clone()));
        let is_current = |it: &&Probe| it.target == target && now.instant < it.expires_at;
        if let Some(probe) = self.address_checks.probes.get(&id).filter(is_current) {
            return probe.result.clone();
        }
        let request = Request::BeginQuorumEpoch(BeginQuorumEpochRequest {
            cluster_id: self.quorum.membership().cluster_id.clone(),
            voter_directory: key.directory,
            leader: self.settings.node,
            epoch: self.quorum.epoch(),
        });
        let (to, request) = ((id, endpoint.clone()), self.encode_request(&request, id));
        let previous = self.address_checks.probes.get(&id);
        let probe = Probe {
            is_retry: previous.is_some_and(|it| it.result.is_pending()),
            target,
            call: self.call(
                to,
                Lane::Voters,
                request,
                now.instant + PROBE_TIMEOUT,
                effects,
            ),
            result: Poll::Pending,
            expires_at: Instant::NEVER,
        };
        self.address_checks.probes.insert(id, probe);
        Poll::Pending
    }

    /// Handles the completion of a call, and returns whether it was a probe.
    pub(super) fn on_probe_completed(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
    ) -> bool {
        let mut probes = self.address_checks.probes.iter_mut();
        let Some((&id, probe)) = probes.find(|(_, it)| it.call == call) else {
            return false;
        };
        if matches!(result, Err(CallError::Disconnected)) && !probe.is_retry {
            // The connection may date from before the node's restart.
            probe.expires_at = now.instant;
            return true;
        }
        // A leader rejects its own announcement.
        let expected = (id == self.settings.node).then_some(QuorumError::Invalid);
        let failure = match result {
            Ok(response) => match wire::decode_response(wire::Api::BeginQuorumEpoch, response) {
                Ok(decoded) if decoded.error() == expected => None,
                _ => Some("is another node, or has another directory ID or metadata log"),
            },
            Err(error) => Some(describe_failure(error)),
        };
        let rejection = failure.map(|it| ChangeRejection::unreachable(id, &probe.target.1, it));
        if let Some(reason) = &rejection {
            tracing::warn!(%reason,
                "a controller is not at its address: check its listeners, and that no other \
                 node has its node.id");
        }
        probe.result = Poll::Ready(rejection.map_or(Ok(()), Err));
        probe.expires_at = now.instant + RESULT_EXPIRY;
        true
    }
}
