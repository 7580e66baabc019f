//! Tracks leaders whose connection has failed and has not been re-established.
//!
//! When a broker dies, its followers notice before the controller has fenced it. Requests that look
//! up the leader wait for the controller's decision (see `leader_queries` in the broker). They wait
//! for at most [`ELECTION_WAIT`], because a leader that only this broker cannot reach remains the
//! leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use environment::CallError;
use types::{BrokerId, Instant};

use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::{AtomicBool, Mutex, Ordering};

/// Time after a connection failure during which the leader is not reported to clients. It allows
/// for a controller election in addition to the leader election.
const ELECTION_WAIT: Duration = Duration::from_secs(1);

/// The time at which each leader became unreachable. A leaf lock.
#[derive(Debug, Default)]
pub struct UnreachableLeaders {
    /// Whether any leader may have failed within [`ELECTION_WAIT`]. Lets requests skip the lock.
    any_recent: AtomicBool,
    /// Whether any leader is unreachable. Lets fetch responses skip the lock.
    has_unreachable: AtomicBool,
    unreachable_since: Mutex<BTreeMap<BrokerId, Instant>>,
}

impl UnreachableLeaders {
    /// Returns false if [`UnreachableLeaders::recent`] is known to be empty. Acquires no lock.
    pub fn has_recent(&self) -> bool {
        self.any_recent.load(Ordering::Acquire)
    }

    /// Returns the leaders that failed so recently that clients should not be directed to them.
    pub fn recent(&self, now: Instant) -> BTreeSet<BrokerId> {
        let since = locked(&self.unreachable_since);
        let recent = since
            .iter()
            .filter(|(_, since)| now.since(**since) < ELECTION_WAIT);
        recent.map(|(leader, _)| *leader).collect()
    }

    /// Recomputes [`Self::has_recent`] after time has passed or a leader has responded again.
    pub fn refresh_recent(&self, now: Instant) {
        let since = locked(&self.unreachable_since);
        let any_recent = since
            .values()
            .any(|since| now.since(*since) < ELECTION_WAIT);
        self.any_recent.store(any_recent, Ordering::Release);
    }

    fn add(&self, now: Instant, leader: BrokerId) -> bool {
        let mut since = locked(&self.unreachable_since);
        if since.contains_key(&leader) {
            return false;
        }
        since.insert(leader, now);
        self.has_unreachable.store(true, Ordering::Release);
        self.any_recent.store(true, Ordering::Release);
        true
    }

    fn remove(&self, leader: BrokerId) -> bool {
        if !self.has_unreachable.load(Ordering::Acquire) {
            return false;
        }
        let mut since = locked(&self.unreachable_since);
        let was_present = since.remove(&leader).is_some();
        if was_present {
            self.has_unreachable
                .store(!since.is_empty(), Ordering::Release);
        }
        was_present
    }
}

impl Replicas {
    /// Records a failed fetch. Unless it merely timed out, the leader counts as unreachable from
    /// the first failure until it responds again.
    pub(crate) fn note_unreachable(
        &self,
        cx: &mut Context<'_>,
        leader: BrokerId,
        error: &CallError,
    ) {
        if *error != CallError::TimedOut && self.unreachable_leaders.add(cx.now.instant, leader) {
            let until = cx.now.instant + ELECTION_WAIT;
            let event = TimerEvent::Task(Task::LeaderQueries);
            self.shared.deadlines.schedule(until, event, cx.out);
        }
    }

    /// Records a successful fetch response from `leader`.
    pub(crate) fn note_reachable(&self, cx: &mut Context<'_>, leader: BrokerId) {
        self.leader_probes.note_fetch_response(leader);
        cx.effects.leader_became_reachable |= self.unreachable_leaders.remove(leader);
    }
}
