//! The leader role: tracks replica positions, advances the high watermark, and resigns when a
//! majority stops fetching.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{BrokerId, Instant, Offset};

use crate::log_view::{PositionValidity, validate_position};
use crate::progress::Progress;
use crate::quorum::Role;
use crate::{
    Action, FetchPlan, FetchRequest, LogView, Quorum, QuorumDescription, QuorumError,
    QuorumSettings, ReplicaKey, ReplicaProgress, VoterSet,
};

/// Maximum number of observers tracked for DescribeQuorum.
const OBSERVERS_MAX: usize = 1_000;
/// How long an observer is tracked after its last fetch.
const OBSERVER_EXPIRY: Duration = Duration::from_secs(300);

#[derive(Clone, Hash, Debug)]
pub(crate) struct Leader {
    /// Offset of the epoch's first record, which is the log end offset at the election.
    epoch_start: Offset,
    /// Whether the epoch's first record is committed.
    pub(crate) is_established: bool,
    /// Progress of the other voters.
    progress: BTreeMap<ReplicaKey, Progress>,
    observers: BTreeMap<ReplicaKey, Progress>,
    begin_epoch_at: Instant,
}

impl Leader {
    pub(crate) fn new(settings: &QuorumSettings, epoch_start: Offset, now: Instant) -> Self {
        Self {
            epoch_start,
            is_established: false,
            progress: BTreeMap::new(),
            observers: BTreeMap::new(),
            begin_epoch_at: now + begin_epoch_interval(settings),
        }
    }

    /// Tracks the voters other than `leader`. A replica keeps its progress when its role changes.
    pub(crate) fn set_voters(&mut self, leader: BrokerId, voters: &VoterSet, now: Instant) {
        let mut previous = std::mem::take(&mut self.progress);
        for voter in voters.keys().filter(|it| it.id != leader) {
            let as_static = ReplicaKey::without_directory(voter.id);
            let known = (previous.remove(&voter))
                .or_else(|| previous.remove(&as_static))
                .or_else(|| self.observers.remove(&voter));
            self.progress
                .insert(voter, known.unwrap_or_else(|| Progress::new(now)));
        }
    }

    pub(crate) fn progress_of(&self, replica: ReplicaKey) -> Option<&Progress> {
        (self.progress.get(&replica)).or_else(|| self.observers.get(&replica))
    }

    /// Returns a voter, or an observer with the ID `observer`, that has fetched after `since`
    /// without a directory ID.
    pub(crate) fn replica_without_directory(
        &self,
        observer: BrokerId,
        since: Instant,
    ) -> Option<BrokerId> {
        let observers = self.observers.iter().filter(|(key, _)| key.id == observer);
        let mut replicas = self.progress.iter().chain(observers);
        let found = replicas.find(|(_, it)| it.omits_directory && it.last_fetch >= Some(since));
        found.map(|(key, _)| key.id)
    }

    /// Returns the progress of a fetching replica, or `None` if there are too many observers.
    fn track(&mut self, now: Instant, replica: ReplicaKey) -> Option<&mut Progress> {
        if let Some((_, progress)) = self.progress.iter_mut().find(|(it, _)| it.matches(replica)) {
            return Some(progress);
        }
        let observers = &mut self.observers;
        if !observers.contains_key(&replica) && observers.len() >= OBSERVERS_MAX {
            observers.retain(|_, progress| now.since(progress.last_contact) < OBSERVER_EXPIRY);
            if observers.len() >= OBSERVERS_MAX {
                return None;
            }
        }
        Some(
            observers
                .entry(replica)
                .or_insert_with(|| Progress::new(now)),
        )
    }

    /// Returns the other voters, most caught-up first.
    pub(crate) fn voters_by_progress(&self) -> Vec<ReplicaKey> {
        let mut voters: Vec<_> = self.progress.iter().collect();
        voters.sort_by_key(|(voter, progress)| {
            (std::cmp::Reverse(progress.counted_position()), **voter)
        });
        voters.into_iter().map(|(voter, _)| *voter).collect()
    }

    pub(crate) fn extend_timeout(&mut self, by: Duration) {
        for progress in self.progress.values_mut() {
            progress.last_contact = progress.last_contact + by;
        }
    }
}

/// Returns how long a leader keeps its leadership without fetches from a majority: the fetch
/// timeout plus 50 % for network delay.
fn majority_timeout(settings: &QuorumSettings) -> Duration {
    settings.fetch_timeout * 3 / 2
}

fn begin_epoch_interval(settings: &QuorumSettings) -> Duration {
    settings.fetch_timeout / 2
}

impl Quorum {
    pub(crate) fn leader_deadline(&self, leader: &Leader) -> Instant {
        if leader.progress.is_empty() {
            return Instant::NEVER;
        }
        leader.begin_epoch_at.min(self.majority_deadline(leader))
    }

    /// Returns when the leader resigns unless more voters fetch.
    fn majority_deadline(&self, leader: &Leader) -> Instant {
        let mut contacts = Vec::from_iter(leader.progress.values().map(|it| it.last_contact));
        contacts.sort_unstable_by(|a, b| b.cmp(a));
        // The leader counts towards the majority unless it is being removed.
        let others_needed = self.voters.majority() - usize::from(self.is_voter());
        others_needed
            .checked_sub(1)
            .map_or(Instant::NEVER, |index| {
                contacts[index] + majority_timeout(&self.settings)
            })
    }

    pub(crate) fn tick_leader(&mut self, now: Instant, out: &mut Vec<Action>) {
        if matches!(&self.role, Role::Leader(leader) if self.majority_deadline(leader) <= now) {
            return self.resign(now, out);
        }
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if leader.begin_epoch_at <= now {
            let interval = begin_epoch_interval(&self.settings);
            leader.begin_epoch_at = now + interval;
            let silent = |progress: &Progress| {
                progress
                    .last_fetch
                    .is_none_or(|at| now.since(at) >= interval)
            };
            let silent: Vec<_> = leader
                .progress
                .iter()
                .filter(|(_, progress)| silent(progress))
                .map(|(voter, _)| voter.id)
                .collect();
            for voter in silent {
                self.send_begin_epoch(voter, out);
            }
        }
    }

    /// Records a replica's fetch and returns how to respond. The driver may delay a response
    /// without records until more records arrive or the high watermark advances, and then call
    /// [`Quorum::plan_fetch_response`].
    pub fn on_fetch(
        &mut self,
        now: Instant,
        request: &FetchRequest,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) -> FetchPlan {
        if self.fetch_error(request).is_none() {
            let is_prefix = validate_position(log, request.log_end) == PositionValidity::Valid;
            self.record_fetch(now, request, is_prefix, log);
            self.advance_high_watermark(now, log, out);
        }
        self.plan_fetch_response(request, log)
    }

    /// Returns how to respond now to a fetch that was passed to [`Quorum::on_fetch`] earlier.
    #[must_use]
    pub fn plan_fetch_response(&self, request: &FetchRequest, log: &dyn LogView) -> FetchPlan {
        if let Some(error) = self.fetch_error(request) {
            return FetchPlan::Rejected(error);
        }
        match validate_position(log, request.log_end) {
            PositionValidity::Diverging(end) => return FetchPlan::Diverging(end),
            PositionValidity::Snapshot(snapshot) => return FetchPlan::Snapshot(snapshot),
            PositionValidity::Valid => {}
        }
        let is_voter = |replica: ReplicaKey| self.voters.contains(replica);
        let until = if self.fetching_replica(request).is_some_and(is_voter) {
            log.end().offset
        } else {
            self.high_watermark.unwrap_or(Offset::ZERO)
        };
        FetchPlan::Read { until }
    }

    /// Returns the replica whose progress a fetch reports. A broker is never a voter, whatever its
    /// IDs are.
    fn fetching_replica(&self, request: &FetchRequest) -> Option<ReplicaKey> {
        (request.replica).filter(|it| request.stores_log || !self.voters.contains(*it))
    }

    fn fetch_error(&self, request: &FetchRequest) -> Option<QuorumError> {
        let local_id = self.membership.cluster_id.as_ref();
        if request
            .cluster_id
            .as_ref()
            .is_some_and(|remote_id| Some(remote_id) != local_id)
            && local_id.is_some()
        {
            return Some(QuorumError::ClusterId);
        }
        if request.leader_epoch < self.election.epoch {
            return Some(QuorumError::Fenced);
        }
        if request.leader_epoch > self.election.epoch {
            return Some(QuorumError::Unknown);
        }
        if !self.is_leader() {
            return Some(QuorumError::NotLeader);
        }
        let end = request.log_end;
        let is_valid = end.offset >= Offset::ZERO
            && end.epoch.0 >= 0
            && end.epoch <= request.leader_epoch
            && request.replica.is_none_or(|it| it.id != self.settings.node);
        (!is_valid).then_some(QuorumError::Invalid)
    }

    /// Records that a replica is alive. Its position is updated only if its log is a prefix of the
    /// leader's.
    fn record_fetch(
        &mut self,
        now: Instant,
        request: &FetchRequest,
        is_prefix: bool,
        log: &dyn LogView,
    ) {
        let (Some(replica), Role::Leader(leader)) =
            (self.fetching_replica(request), &mut self.role)
        else {
            return;
        };
        let Some(progress) = leader.track(now, replica) else {
            return;
        };
        progress.record_contact(now, replica);
        if is_prefix {
            let position = request.log_end.offset;
            progress.record_position(now, position, log.end().offset, self.high_watermark);
        }
    }

    /// Recomputes the high watermark after a replica's position has changed.
    pub(crate) fn advance_high_watermark(
        &mut self,
        now: Instant,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        let Role::Leader(leader) = &self.role else {
            return self.advance_follower_high_watermark(now, log, out);
        };
        let mut positions: Vec<_> = leader
            .progress
            .values()
            .map(Progress::counted_position)
            .collect();
        if self.is_voter() {
            positions.push(log.flushed_end());
        }
        positions.sort_unstable_by(|a, b| b.cmp(a));
        let committed = positions[self.voters.majority() - 1].min(log.end().offset);
        // Commit only records of the current epoch. An older record can still be overwritten by a
        // later leader, even if a majority has it.
        if committed <= leader.epoch_start || Some(committed) <= self.high_watermark {
            return;
        }
        self.raise_high_watermark(committed, out);
        if !self.may_campaign() {
            // The leader's own removal is committed.
            return self.resign(now, out);
        }
        if let Role::Leader(leader) = &mut self.role
            && !leader.is_established
        {
            leader.is_established = true;
            out.push(Action::LeadershipEstablished(self.election.epoch));
        }
    }

    /// Describes the quorum, or returns `None` if this member is not the leader.
    #[must_use]
    pub fn describe(&self, now: Instant, log: &dyn LogView) -> Option<QuorumDescription> {
        let Role::Leader(leader) = &self.role else {
            return None;
        };
        let local = ReplicaProgress {
            replica: self.settings.node,
            directory: self.directory_of(self.settings.node),
            log_end_offset: Some(log.end().offset),
            last_fetch: Some(now),
            last_caught_up: Some(now),
        };
        let mut voters = Vec::from_iter(self.is_voter().then_some(local));
        voters.extend(
            leader
                .progress
                .iter()
                .map(|(&voter, progress)| progress.describe(voter)),
        );
        voters.sort_by_key(|progress| progress.replica);
        let fresh = |progress: &&Progress| now.since(progress.last_contact) < OBSERVER_EXPIRY;
        let observers = leader
            .observers
            .iter()
            .filter(|(_, progress)| fresh(progress))
            .map(|(&observer, progress)| progress.describe(observer))
            .collect();
        Some(QuorumDescription {
            epoch: self.election.epoch,
            high_watermark: self.high_watermark,
            voters,
            observers,
        })
    }
}
