//! Fences brokers whose sessions have expired, unless this controller may itself be isolated.
//!
//! If all other brokers stop sending heartbeats at once, the fault is more likely at the
//! controller. Fencing them would empty every ISR, or give all partitions to this node's broker.
//!
//! If only one broker stops, it is fenced. If that leaves a partition unwritable, the controller
//! resigns once, because its successor may be able to reach that broker.

use std::time::Duration;

use controller_core::needs_silent_brokers;
use metadata_store::Effects;
use timeline_core::Cause;
use types::{Instant, Now};

use super::State;
use crate::handlers::internal::Fencing;
use crate::sessions::HeartbeatGap;
use crate::settings::ControllerStore;

/// How long a controller stays out of elections after resigning.
const ELECTION_BACKOFF: Duration = Duration::from_secs(2);
/// Minimum time between two resignations, in session timeouts.
const SESSIONS_BETWEEN_RESIGNATIONS: u32 = 20;
/// Maximum number of session timeouts for which fencing is postponed while no broker sends
/// heartbeats.
const FENCING_DELAY_SESSIONS_MAX: u32 = 10;
/// Interval between partition checks while a broker is fenced for missing heartbeats.
const RESIGN_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Tracks this controller's reaction to missing heartbeats.
#[derive(Debug, Default)]
pub(super) struct IsolationState {
    resign_not_before: Instant,
    /// When to next check whether fencing a broker for missed heartbeats has left a partition
    /// unwritable.
    pub(super) resign_check_at: Option<Instant>,
    /// Whether fencing is postponed until some broker sends a heartbeat.
    pub(super) is_fencing_postponed: bool,
    /// Whether `resign_if_never_reached` has yet to decide in this term.
    pub(super) awaits_first_contact: bool,
}

impl State {
    pub(super) fn fence_expired_brokers(&mut self, now: Now, effects: &mut Effects) {
        if self.sessions.next_deadline(&self.image) > now.instant {
            return;
        }
        let timeout = self.sessions.timeout();
        let was_postponed = std::mem::take(&mut self.isolation.is_fencing_postponed);
        match self
            .sessions
            .heartbeat_gap(&self.image, self.settings.node_id, now.instant)
        {
            Some(gap) if self.should_resign(gap, now.instant) => {
                tracing::warn!(
                    name: "an isolated controller resigns",
                    "no other broker has sent a heartbeat for broker.session.timeout.ms: resigning \
                     as the active controller, because this node may be cut off. Check its network"
                );
                self.resign_isolated(now, effects);
            }
            Some(gap) if self.should_postpone_fencing(gap, now.instant) => {
                if !was_postponed {
                    tracing::warn!(
                        name: "a controller hears no broker",
                        "no broker has sent a heartbeat for broker.session.timeout.ms: not fencing \
                         them yet, because this controller may be cut off. Check its network"
                    );
                }
                self.isolation.is_fencing_postponed = true;
                self.sessions.postpone_fencing(now.instant + timeout / 3);
            }
            // One broker has reconnected. Give the others time to do the same.
            None if was_postponed => self.sessions.postpone_fencing(now.instant + timeout),
            Some(_) | None => self.fence_expired_now(now),
        }
    }

    pub(super) fn fence_expired_now(&mut self, now: Now) {
        let expired = self.sessions.take_expired(&self.image, now.instant);
        if !expired.is_empty() {
            let fencing = Fencing(expired, Cause::SessionExpired);
            self.driver.push(Box::new(fencing), now.instant);
        }
    }

    pub(super) fn first_contact_deadline(&self) -> Instant {
        // No broker has announced its interval yet, so assume that of this node.
        let node = self.settings.node.as_ref();
        let interval = node.map_or(Duration::ZERO, |it| it.heartbeat_interval);
        let deadline = || (self.sessions).first_contact_deadline(self.settings.node_id, interval);
        let deadline = self.isolation.awaits_first_contact.then(deadline);
        deadline.flatten().unwrap_or(Instant::NEVER)
    }

    /// Resigns if no other broker has reached this controller soon after its election.
    ///
    /// With ZooKeeper, a node that is cut off from its peers can win an election. Writes may have
    /// waited for the ZooKeeper session of its predecessor already.
    pub(super) fn resign_if_never_reached(&mut self, now: Now, effects: &mut Effects) {
        if self.first_contact_deadline() > now.instant {
            return;
        }
        self.isolation.awaits_first_contact = false;
        let gap = (self.sessions).heartbeat_gap(&self.image, self.settings.node_id, now.instant);
        if gap.is_some_and(|gap| self.should_resign(gap, now.instant)) {
            tracing::warn!(
                name: "an unreachable new controller resigns",
                "no other broker has sent a heartbeat since the election: resigning as the active \
                 controller, because this node may be cut off. Check its network"
            );
            self.resign_isolated(now, effects);
        }
    }

    /// Resigns if a partition is unwritable because this controller fenced a broker for missed
    /// heartbeats. Another controller may be able to reach that broker.
    ///
    /// The next controller finds the broker already fenced and does not resign for it, so a broker
    /// that is really down causes only one election.
    pub(super) fn resign_if_fencing_blocks_writes(&mut self, now: Now, effects: &mut Effects) {
        if self
            .isolation
            .resign_check_at
            .is_none_or(|at| at > now.instant)
        {
            return;
        }
        let mut silent = self.sessions.fenced_by_timeout();
        if let ControllerStore::Zookeeper(store) = &self.store {
            silent.retain(|id| store.address(*id).is_some());
        }
        self.isolation.resign_check_at =
            (!silent.is_empty()).then(|| now.instant + RESIGN_CHECK_INTERVAL);
        let context = self.context(now);
        if silent.is_empty()
            || !needs_silent_brokers(context.cluster(), &context.connectivity(), &silent)
        {
            return;
        }
        self.sessions.forget_expirations();
        if self.may_resign(now.instant) {
            let brokers: Vec<String> = silent.iter().map(ToString::to_string).collect();
            tracing::warn!(
                name: "a controller yields to one that may hear a broker",
                brokers = %brokers.join(","),
                "partitions lack min.insync.replicas without brokers that send no heartbeats to \
                 this node: resigning as the active controller, because another one may hear them. \
                 Check these brokers and their links to this node"
            );
            self.resign_isolated(now, effects);
        }
    }

    fn should_resign(&self, gap: HeartbeatGap, now: Instant) -> bool {
        // With KRaft, brokers that have never sent a heartbeat may simply not have started yet.
        let have_started = gap.had_contact || matches!(self.store, ControllerStore::Zookeeper(_));
        have_started && self.may_resign(now)
    }

    fn may_resign(&self, now: Instant) -> bool {
        let has_successor = match &self.store {
            // Any broker with a ZooKeeper session can become the controller.
            ControllerStore::Zookeeper(_) => true,
            ControllerStore::Embedded(store) => store.voter_set().len() > 1,
            ControllerStore::Memory(_) => false,
        };
        has_successor && self.isolation.resign_not_before <= now
    }

    /// Returns whether to postpone fencing. If no broker is reachable, fencing cannot move any
    /// leadership. It would only make the outage visible in the metrics, so it can wait.
    fn should_postpone_fencing(&self, gap: HeartbeatGap, now: Instant) -> bool {
        let limit = self.sessions.timeout() * FENCING_DELAY_SESSIONS_MAX;
        !self.image.is_active(self.settings.node_id) && now.since(gap.since) < limit
    }

    fn resign_isolated(&mut self, now: Now, effects: &mut Effects) {
        let Some(epoch) = self.active_epoch else {
            return;
        };
        let timeout = self.sessions.timeout();
        self.isolation.resign_not_before = now.instant + timeout * SESSIONS_BETWEEN_RESIGNATIONS;
        // Resigning waits for in-flight commits. Do not fence any broker in the meantime.
        self.sessions.postpone_fencing(now.instant + timeout);
        self.campaign_at = now.instant + ELECTION_BACKOFF;
        if let Some(store) = self.store.zookeeper() {
            store.defer_elections(self.isolation.resign_not_before);
        }
        self.record_resignation(now, epoch, Cause::ControllerIsolated);
        self.store.as_store_mut().resign(now, epoch, effects);
    }
}
