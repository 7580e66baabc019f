//! The follower role: fetching, leader failure detection, truncation and snapshot download.
//!
//! A follower has at most one fetch in flight and sends the next only after flushing, so its fetch
//! offset tells the leader what is durable. It presumes the leader dead after the fetch timeout, or
//! at once if the leader refuses the connection or rejects the fetch.

use std::time::Duration;

use types::{BrokerId, Instant, LeaderEpoch, Offset};

use crate::quorum::{RANK_STAGGER, RequestKind, Role};
use crate::{
    Action, Failure, FetchRequest, FetchResponse, LogPosition, LogView, Quorum, QuorumError,
    QuorumSettings, Request, SnapshotChunk, SnapshotRequest,
};

#[derive(Clone, Hash, Debug)]
pub(crate) struct Follower {
    pub(crate) leader: BrokerId,
    /// Whether the follower knows the leader's cluster ID, either from the leader or because its
    /// own cluster ID is committed. It does not fetch until then.
    pub(crate) knows_cluster_id: bool,
    /// Time of the leader's last response, or the time at which it was discovered.
    last_contact: Instant,
    /// When to start an election. Set once the leader is presumed dead.
    pub(crate) election_at: Option<Instant>,
    /// Earliest time of the next fetch.
    pub(crate) retry_at: Instant,
    /// Whether the leader has responded to a fetch, rather than being known only from others.
    pub(crate) has_fetched: bool,
    /// Number of failed fetches since the last response.
    failures: u32,
    leader_high_watermark: Option<Offset>,
    /// The leader's high watermark at first contact. A member without voting rights must reach this
    /// offset to gain them.
    catch_up_until: Option<Offset>,
    download: Option<SnapshotDownload>,
    /// Whether fetching is blocked until the driver has appended to, truncated or replaced the log.
    pub(crate) awaits_log: bool,
    /// Whether fetching is blocked until the fetched records are flushed.
    awaits_flush: bool,
}

#[derive(Clone, Copy, Hash, Debug)]
struct SnapshotDownload {
    snapshot: LogPosition,
    position: u64,
}

impl Follower {
    pub(crate) fn new(leader: BrokerId, knows_cluster_id: bool, now: Instant) -> Self {
        Self {
            leader,
            knows_cluster_id,
            last_contact: now,
            election_at: None,
            retry_at: now,
            has_fetched: false,
            failures: 0,
            leader_high_watermark: None,
            catch_up_until: None,
            download: None,
            awaits_log: false,
            awaits_flush: false,
        }
    }

    /// Returns whether the leader is still presumed alive.
    pub(crate) fn is_leader_alive(&self) -> bool {
        self.election_at.is_none()
    }

    /// Returns when the leader times out or, if it already has, when to start an election. Time
    /// spent waiting for the local disk does not count, because no fetch is in flight then.
    pub(crate) fn election_deadline(&self, settings: &QuorumSettings) -> Instant {
        match self.election_at {
            Some(at) => at,
            None if self.awaits_flush => Instant::NEVER,
            None => self.last_contact + settings.fetch_timeout,
        }
    }

    pub(crate) fn extend_timeout(&mut self, by: Duration) {
        self.last_contact = self.last_contact + by;
        self.election_at = self.election_at.map(|at| at + by);
    }

    /// Records contact with the leader and cancels any scheduled election.
    pub(crate) fn mark_leader_alive(&mut self, now: Instant) {
        self.last_contact = now;
        self.election_at = None;
    }
}

impl Quorum {
    /// Returns the last known high watermark of the leader, which may exceed a follower's log end.
    #[must_use]
    pub fn leader_high_watermark(&self) -> Option<Offset> {
        match &self.role {
            Role::Follower(follower) => follower.leader_high_watermark,
            _ => self.established_epoch().and(self.high_watermark),
        }
    }

    fn is_fetch_idle(&self) -> bool {
        !(self.in_flight.values()).any(|(_, kind)| kind.is_replication())
    }

    /// Returns the time of the next fetch, or [`Instant::NEVER`] if it waits for another event.
    pub(crate) fn fetch_deadline(&self) -> Instant {
        match self.follower() {
            Some(follower)
                if self.is_fetch_idle()
                    && !follower.awaits_log
                    && !follower.awaits_flush
                    && self.may_fetch(follower) =>
            {
                follower.retry_at
            }
            _ => Instant::NEVER,
        }
    }

    /// A voter first waits for BeginQuorumEpoch, which carries the cluster ID.
    fn may_fetch(&self, follower: &Follower) -> bool {
        follower.knows_cluster_id || !self.may_campaign() || !follower.is_leader_alive()
    }

    pub(crate) fn tick_follower(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        let Role::Follower(follower) = &self.role else {
            return;
        };
        if follower.is_leader_alive() && follower.election_deadline(&self.settings) <= now {
            self.presume_leader_dead(now, out);
        }
        if let Role::Follower(Follower {
            election_at: Some(at),
            ..
        }) = &self.role
            && *at <= now
        {
            self.start_pre_vote(now, log, out);
        }
    }

    /// Presumes the leader dead. A voter schedules an election; an observer restarts leader
    /// discovery.
    fn presume_leader_dead(&mut self, now: Instant, out: &mut Vec<Action>) {
        if !self.may_campaign() {
            return self.forget_leader(now, out);
        }
        let start_at = (now + RANK_STAGGER * self.rank()).max(self.election_not_before);
        if let Role::Follower(follower) = &mut self.role
            && follower.election_at.is_none()
        {
            follower.election_at = Some(start_at);
        }
    }

    /// Makes an observer search for a leader again.
    pub(crate) fn forget_leader(&mut self, now: Instant, out: &mut Vec<Action>) {
        let epoch = self.election.epoch;
        self.election.leader = None;
        self.change_role(Role::Unattached {
            election_at: Instant::NEVER,
        });
        self.discovery.retry_at = now + self.settings.retry_backoff;
        out.push(Action::LeaderChanged {
            epoch,
            leader: None,
        });
    }

    /// Sends the next fetch, unless one is in flight or fetching is blocked.
    pub(crate) fn fetch_when_idle(
        &mut self,
        now: Instant,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        if !self.is_fetch_idle() {
            return;
        }
        let has_no_leader = matches!(self.role, Role::Unattached { .. } | Role::Resigned { .. });
        if has_no_leader && !self.may_campaign() {
            return self.discover_leader(now, log, out);
        }
        // The fetch offset acknowledges records, so they must be flushed first.
        let flushed = log.flushed_end() == log.end().offset;
        let Some(follower) = self.follower_mut() else {
            return;
        };
        if follower.awaits_flush && flushed {
            follower.last_contact = follower.last_contact.max(now);
        }
        follower.awaits_flush = !flushed;
        let ready = flushed && !follower.awaits_log && follower.retry_at <= now;
        let (leader, download) = (follower.leader, follower.download);
        let knows_cluster_id = follower.knows_cluster_id;
        if !ready
            || self
                .follower()
                .is_none_or(|follower| !self.may_fetch(follower))
        {
            return;
        }
        if !knows_cluster_id {
            return self.request_cluster_id(leader, out);
        }
        let (kind, request) = match download {
            None => (RequestKind::Fetch, Request::Fetch(self.fetch_request(log))),
            Some(download) => {
                let request = SnapshotRequest {
                    cluster_id: self.membership.cluster_id.clone(),
                    replica: self.settings.key(),
                    leader_epoch: self.election.epoch,
                    snapshot: download.snapshot,
                    position: download.position,
                };
                (RequestKind::Snapshot, Request::FetchSnapshot(request))
            }
        };
        self.send(leader, kind, request, out);
    }

    pub(crate) fn fetch_request(&self, log: &dyn LogView) -> FetchRequest {
        FetchRequest {
            cluster_id: self.membership.cluster_id.clone(),
            replica: Some(self.settings.key()),
            stores_log: true,
            leader_epoch: self.election.epoch,
            log_end: log.end(),
        }
    }

    pub(crate) fn on_fetch_failed(
        &mut self,
        now: Instant,
        failure: Failure,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        let later = now + self.settings.retry_backoff;
        self.discovery.retry_at = later;
        let Some(follower) = self.follower_mut() else {
            return;
        };
        follower.failures += 1;
        // A disconnect is inconclusive, so reconnect immediately, but only once, to find out
        // whether the leader is gone.
        let at_once = failure == Failure::Disconnected && follower.failures == 1;
        follower.retry_at = if at_once { now } else { later };
        if failure == Failure::Refused || failure == Failure::Rejected {
            self.presume_leader_dead(now, out);
            self.tick_follower(now, log, out);
        }
    }

    pub(crate) fn on_fetch_response(
        &mut self,
        now: Instant,
        from: BrokerId,
        response: &FetchResponse,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        if self.observe_epoch(now, response.epoch, response.leader, out) {
            return;
        }
        let is_impossible =
            |it: &LogPosition| it.offset < Offset::ZERO || it.epoch > self.election.epoch;
        let is_invalid = response
            .diverging
            .iter()
            .chain(&response.snapshot)
            .any(is_impossible);
        if response.epoch < self.election.epoch || response.error.is_some() || is_invalid {
            let failure = match response.error {
                // The peer itself reports that it is not the leader.
                Some(QuorumError::NotLeader) => Failure::Refused,
                _ => Failure::TimedOut,
            };
            return self.on_fetch_failed(now, failure, log, out);
        }
        if self
            .follower()
            .is_none_or(|follower| follower.leader != from)
        {
            return;
        }
        let replacement = response.diverging.or(response.snapshot);
        if replacement.is_some_and(|it| !it.may_contain(log.committed())) {
            out.push(Action::LeaderRejected(from));
            return self.on_fetch_failed(now, Failure::Rejected, log, out);
        }
        self.end_pre_vote(now);
        let Role::Follower(follower) = &mut self.role else {
            return;
        };
        follower.mark_leader_alive(now);
        follower.has_fetched = true;
        follower.failures = 0;
        follower.retry_at = now;
        follower.leader_high_watermark =
            follower.leader_high_watermark.max(response.high_watermark);
        if follower.catch_up_until.is_none() {
            follower.catch_up_until = response.high_watermark;
        }
        if let Some(diverging) = response.diverging {
            return self.truncate(diverging, log, out);
        }
        if let Some(snapshot) = response.snapshot {
            follower.download = Some(SnapshotDownload {
                snapshot,
                position: 0,
            });
            return;
        }
        if response.has_records {
            follower.awaits_log = true;
            out.push(Action::AppendFetched);
            return;
        }
        self.advance_follower_high_watermark(now, log, out);
        self.check_caught_up(now, log, out);
    }

    /// Truncates the log at the point of divergence. This may take several fetches to converge.
    fn truncate(&mut self, diverging: LogPosition, log: &dyn LogView, out: &mut Vec<Action>) {
        let end = log.end().offset;
        let to = match log.epoch_end(diverging.epoch) {
            Some(local) if local.epoch == diverging.epoch => local.offset.min(diverging.offset),
            Some(local) => local.offset,
            None => log.start(),
        };
        if let Role::Follower(follower) = &mut self.role {
            follower.awaits_log = true;
        }
        out.push(Action::Truncate(to.min(end)));
    }

    pub(crate) fn on_snapshot_chunk(
        &mut self,
        now: Instant,
        chunk: &SnapshotChunk,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        if self.observe_epoch(now, chunk.epoch, chunk.leader, out) {
            return;
        }
        self.end_pre_vote(now);
        let Role::Follower(follower) = &mut self.role else {
            return;
        };
        let Some(download) = follower.download else {
            return;
        };
        let is_expected = chunk.error.is_none()
            && chunk.epoch == self.election.epoch
            && chunk.position == download.position
            && chunk.len > 0;
        if !is_expected {
            // The snapshot may have been superseded. The next fetch names the current one.
            follower.download = None;
            return self.on_fetch_failed(now, Failure::TimedOut, log, out);
        }
        follower.mark_leader_alive(now);
        let SnapshotDownload { snapshot, position } = download;
        let last = position + chunk.len >= chunk.size;
        if last {
            follower.download = None;
            follower.awaits_log = true;
        } else {
            follower.download = Some(SnapshotDownload {
                snapshot,
                position: position + chunk.len,
            });
        }
        out.push(Action::WriteSnapshotChunk {
            snapshot,
            position,
            last,
        });
    }

    pub(crate) fn advance_follower_high_watermark(
        &mut self,
        _now: Instant,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        let Role::Follower(follower) = &self.role else {
            return;
        };
        let Some(reported) = follower.leader_high_watermark else {
            return;
        };
        let committed = reported.min(log.end().offset);
        if Some(committed) > self.high_watermark {
            self.raise_high_watermark(committed, out);
        }
    }

    /// Restores voting rights once the member has every record that it may have held before losing
    /// its directory: the log up to the current epoch's first record, and up to the leader's high
    /// watermark at first contact.
    pub(crate) fn check_caught_up(
        &mut self,
        _now: Instant,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        let Role::Follower(follower) = &self.role else {
            return;
        };
        let Some(until) = follower.catch_up_until else {
            return;
        };
        let end = log.end();
        let in_epoch = end.epoch == self.election.epoch && end.epoch > LeaderEpoch(0);
        if in_epoch && log.flushed_end() == end.offset && end.offset >= until {
            self.gain_voting_rights(out);
        }
    }
}
