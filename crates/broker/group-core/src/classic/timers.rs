//! The timer queue shared by all groups of a coordinator.
//!
//! Stale entries may remain in the queue. The group or member holds the authoritative deadline and
//! compares it with the entry when the timer fires.

use std::collections::BTreeSet;

use types::Instant;

use crate::{GroupId, MemberId};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Timer {
    /// Session timeout of a member or a pending member ID.
    Session(GroupId, MemberId),
    /// End of the join phase.
    Join(GroupId),
    /// Deadline for members to send SyncGroup.
    Sync(GroupId),
}

#[derive(Default, Debug)]
pub(crate) struct Timers {
    queue: BTreeSet<(Instant, Timer)>,
}

impl Timers {
    pub(crate) fn add(&mut self, at: Instant, timer: Timer) {
        self.queue.insert((at, timer));
    }

    pub(crate) fn remove(&mut self, at: Instant, timer: Timer) {
        self.queue.remove(&(at, timer));
    }

    pub(crate) fn pop_expired(&mut self, now: Instant) -> Option<(Instant, Timer)> {
        (self.next_deadline() <= now)
            .then(|| self.queue.pop_first())
            .flatten()
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        self.queue.first().map_or(Instant::NEVER, |(at, _)| *at)
    }
}
