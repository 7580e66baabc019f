//! Leaders whose connection to this broker has broken and was not made again.
//!
//! When a broker dies its followers know it before the controller has fenced it. Requests that ask who leads wait for that
//! decision (`leader_queries`), for no longer than [`PATIENCE`]: a leader that only this broker cannot reach goes on leading.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use environment::CallError;
use types::{BrokerId, Instant};

use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Due, Task};
use crate::runtime::sync::{AtomicBool, Mutex, Ordering};

/// How long after the break a leader is not named. A controller that is to be elected first takes most of it.
const PATIENCE: Duration = Duration::from_secs(1);

/// Since when leaders cannot be reached. A leaf lock.
#[derive(Debug, Default)]
pub struct UnreachableLeaders {
    /// Whether there may be one that is not to be named: all that a request looks at when there is none.
    any_recent: AtomicBool,
    /// Whether there is any: all that an answer of a leader looks at when there is none.
    any: AtomicBool,
    since: Mutex<BTreeMap<BrokerId, Instant>>,
}

impl UnreachableLeaders {
    /// Whether [`UnreachableLeaders::recent`] may have some.
    pub fn has_recent(&self) -> bool {
        self.any_recent.load(Ordering::Acquire)
    }

    /// Those that are not to be named as leaders now.
    pub fn recent(&self, now: Instant) -> BTreeSet<BrokerId> {
        let since = locked(&self.since);
        let recent = since
            .iter()
            .filter(|(_, since)| now.since(**since) < PATIENCE);
        recent.map(|(leader, _)| *leader).collect()
    }

    /// Time has passed, or a leader answers again.
    pub fn review(&self, now: Instant) {
        let since = locked(&self.since);
        let any_recent = since.values().any(|since| now.since(*since) < PATIENCE);
        self.any_recent.store(any_recent, Ordering::Release);
    }

    fn add(&self, now: Instant, leader: BrokerId) -> bool {
        let mut since = locked(&self.since);
        if since.contains_key(&leader) {
            return false;
        }
        since.insert(leader, now);
        self.any.store(true, Ordering::Release);
        self.any_recent.store(true, Ordering::Release);
        true
    }

    fn remove(&self, leader: BrokerId) -> bool {
        if !self.any.load(Ordering::Acquire) {
            return false;
        }
        let mut since = locked(&self.since);
        let was_there = since.remove(&leader).is_some();
        if was_there {
            self.any.store(!since.is_empty(), Ordering::Release);
        }
        was_there
    }
}

impl Replicas {
    /// A leader could not be asked. It counts as unreachable if its connection broke or nobody listens there, from the first
    /// time on until it answers again.
    pub(crate) fn note_unreachable(
        &self,
        cx: &mut Context<'_>,
        leader: BrokerId,
        error: &CallError,
    ) {
        if *error != CallError::TimedOut && self.unreachable.add(cx.now.instant, leader) {
            let until = cx.now.instant + PATIENCE;
            let due = Due::Task(Task::LeaderQueries);
            self.shared.deadlines.enter(until, due, cx.out);
        }
    }

    /// A leader answers.
    pub(crate) fn note_reachable(&self, cx: &mut Context<'_>, leader: BrokerId) {
        self.leader_probes.note_fetch_response(leader);
        cx.effects.leader_is_back |= self.unreachable.remove(leader);
    }
}
