//! The session and rebalance timeouts of the members of consumer groups.
//!
//! Each member has one entry in the queue, at or before its earliest deadline. Extending a deadline
//! keeps that entry, so heartbeats do not touch the queue.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use coordinator_core::Step;
use lag_core::RebalanceCause;
use types::Instant;

use super::ConsumerGroups;
use super::step::ConsumerStep;
use crate::settings::milliseconds;
use crate::{GroupId, Groups, MemberId};

/// Time after which the removal of a member is repeated if its records could not be appended.
const REMOVAL_RETRY_DELAY: Duration = Duration::from_millis(500);

pub(super) type TimerQueue = BTreeSet<(Instant, GroupId, MemberId)>;

#[derive(Clone, Copy, Debug)]
pub(super) struct MemberTimers {
    session: Instant,
    /// Deadline for revoking partitions. It applies only while some are pending revocation.
    revocation: Instant,
    /// Deadline for the JoinGroup request of a classic member that was told to rejoin.
    join: Instant,
    /// Deadline for the SyncGroup request of a classic member that has joined.
    sync: Instant,
    /// Time of the member's entry in the queue. Entries with another time are stale.
    queued_at: Instant,
}

impl Default for MemberTimers {
    fn default() -> Self {
        Self {
            session: Instant::NEVER,
            revocation: Instant::NEVER,
            join: Instant::NEVER,
            sync: Instant::NEVER,
            queued_at: Instant::NEVER,
        }
    }
}

impl MemberTimers {
    fn rebalance_deadline(&self) -> Instant {
        self.revocation.min(self.join).min(self.sync)
    }
}

impl ConsumerGroups {
    pub(crate) fn next_deadline(&self) -> Instant {
        self.timers.first().map_or(Instant::NEVER, |(at, ..)| *at)
    }

    /// Removes the due entries from the queue and returns their members.
    fn take_due_members(&mut self, now: Instant) -> BTreeMap<GroupId, Vec<MemberId>> {
        let mut due: BTreeMap<GroupId, Vec<MemberId>> = BTreeMap::new();
        while self.next_deadline() <= now
            && let Some((at, id, member)) = self.timers.pop_first()
        {
            let group = self.groups.get_mut(&id);
            let timers = group.and_then(|group| group.timers.get_mut(&member));
            if let Some(timers) = timers.filter(|timers| timers.queued_at == at) {
                timers.queued_at = Instant::NEVER;
                due.entry(id).or_default().push(member);
            }
        }
        due
    }
}

impl Groups {
    /// Removes the members of consumer groups that have missed a deadline.
    pub(crate) fn expire_consumers(&mut self, step: &mut Step<'_, Self>) {
        for (id, members) in self.consumer.take_due_members(step.now.instant) {
            self.update_consumer_group(&id, step, |group| {
                let expired = members.into_iter().filter_map(|member| {
                    let cause = group.check_deadlines(&member)?;
                    Some((member, cause))
                });
                let expired = expired.collect();
                group.remove_members(&expired);
            });
        }
    }
}

impl ConsumerStep<'_> {
    pub(super) fn restart_session(&mut self, member: &MemberId) {
        let metadata = self.group.latest.members.get(member);
        let timeout = match metadata.and_then(|metadata| metadata.classic.as_ref()) {
            Some(classic) => milliseconds(classic.session_timeout_ms),
            None => self.cluster.group_timing(self.id).session_timeout,
        };
        let deadline = self.now.instant + timeout;
        self.update_timers(member, |timers| timers.session = deadline);
    }

    pub(super) fn start_revocation_timeout(&mut self, member: &MemberId) {
        let deadline = self.rebalance_deadline(member);
        self.update_timers(member, |timers| timers.revocation = deadline);
    }

    /// Requires a classic member to rejoin within its rebalance timeout, unless it already must.
    pub(super) fn expect_join(&mut self, member: &MemberId) {
        let deadline = self.rebalance_deadline(member);
        self.update_timers(member, |timers| timers.join = timers.join.min(deadline));
    }

    /// Requires a classic member that has just joined to send SyncGroup.
    pub(super) fn expect_sync(&mut self, member: &MemberId) {
        let deadline = self.rebalance_deadline(member);
        self.update_timers(member, |timers| {
            timers.join = Instant::NEVER;
            timers.sync = deadline;
        });
    }

    pub(super) fn cancel_sync_timeout(&mut self, member: &MemberId) {
        self.update_timers(member, |timers| timers.sync = Instant::NEVER);
    }

    fn rebalance_deadline(&self, member: &MemberId) -> Instant {
        let metadata = self.group.latest.members.get(member);
        let timeout_ms = metadata.map_or(0, |metadata| metadata.rebalance_timeout_ms);
        self.now.instant + milliseconds(timeout_ms)
    }

    fn update_timers(&mut self, member: &MemberId, update: impl FnOnce(&mut MemberTimers)) {
        let timers = self.group.timers.entry(member.clone()).or_default();
        update(timers);
        let deadline = timers.session.min(timers.rebalance_deadline());
        self.queue_timer(member, deadline);
    }

    fn queue_timer(&mut self, member: &MemberId, at: Instant) {
        let timers = self.group.timers.get_mut(member);
        if let Some(timers) = timers.filter(|timers| at < timers.queued_at) {
            timers.queued_at = at;
            self.timers.insert((at, self.id.clone(), member.clone()));
        }
    }

    /// Queues the member's next timer, and returns the reason if the member must be removed.
    fn check_deadlines(&mut self, member: &MemberId) -> Option<RebalanceCause> {
        let Some(metadata) = self.group.latest.members.get(member) else {
            self.group.timers.remove(member);
            return None;
        };
        let current = self.group.latest.current_assignment(member);
        let timers = self.group.timers.get_mut(member)?;
        // Deadlines are cancelled here, because the records that make them obsolete can be undone.
        if metadata.classic.is_some() || current.pending_revocation.is_empty() {
            timers.revocation = Instant::NEVER;
        }
        if metadata.classic.is_none() {
            timers.join = Instant::NEVER;
            timers.sync = Instant::NEVER;
        }
        let now = self.now.instant;
        let (cause, next_check) = if timers.session <= now {
            (
                Some(RebalanceCause::SessionExpired),
                now + REMOVAL_RETRY_DELAY,
            )
        } else if timers.rebalance_deadline() <= now {
            (
                Some(RebalanceCause::RebalanceTimeout),
                now + REMOVAL_RETRY_DELAY,
            )
        } else {
            (None, timers.session.min(timers.rebalance_deadline()))
        };
        self.queue_timer(member, next_check);
        cause
    }
}
