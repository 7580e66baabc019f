//! Tracks the replication progress of each follower.
//!
//! A fetch offset tells the leader that the follower has all earlier records. Under constant load,
//! a healthy follower may never reach the leader's current end offset. As in Kafka, a follower that
//! reaches the end offset recorded at its previous fetch therefore counts as caught up as of that
//! fetch.

use std::time::Duration;

use types::{BrokerEpoch, BrokerId, Instant, Offset};

use super::Leader;
use crate::{BrokerView, Replica, ReplicaEffects, Role};

/// The leader's record of one follower's progress.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FollowerProgress {
    log_end: Option<Offset>,
    log_start: Offset,
    broker_epoch: BrokerEpoch,
    last_fetch: Option<(Instant, Offset)>,
    caught_up_at: Option<Instant>,
    /// Whether the controller has removed the follower from the ISR since its last fetch.
    pub(super) was_removed: bool,
}

impl Default for FollowerProgress {
    fn default() -> Self {
        Self {
            log_end: None,
            log_start: Offset::NONE,
            broker_epoch: BrokerEpoch::NONE,
            last_fetch: None,
            caught_up_at: None,
            was_removed: false,
        }
    }
}

/// The position that a follower reports in a fetch request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FollowerFetch {
    pub broker: BrokerId,
    /// `NONE` if the request has no broker epoch.
    pub broker_epoch: BrokerEpoch,
    /// The fetch offset. The follower has all earlier records, and has flushed them if the topic
    /// requires it.
    pub offset: Offset,
    pub log_start: Offset,
}

impl FollowerProgress {
    pub(crate) fn reset(&mut self, caught_up_at: Option<Instant>) {
        *self = Self {
            caught_up_at,
            ..Self::default()
        };
    }

    /// Notes that the controller has removed the follower from the ISR, so that the high watermark
    /// no longer waits for it. It may be unable to write despite having been caught up, so it must
    /// fetch again before it can rejoin.
    pub(super) fn mark_removed(&mut self) {
        (self.caught_up_at, self.last_fetch) = (None, None);
        self.was_removed = true;
    }

    /// Returns the follower's log end offset, or `None` before its first fetch in this leader
    /// epoch.
    #[must_use]
    pub fn log_end(&self) -> Option<Offset> {
        self.log_end
    }

    #[must_use]
    pub fn log_start(&self) -> Offset {
        self.log_start
    }

    #[must_use]
    pub fn broker_epoch(&self) -> BrokerEpoch {
        self.broker_epoch
    }

    #[must_use]
    pub fn last_fetch_at(&self) -> Option<Instant> {
        self.last_fetch.map(|(at, _)| at)
    }

    /// Returns the last time at which the follower had all of the leader's records.
    #[must_use]
    pub fn caught_up_at(&self) -> Option<Instant> {
        self.caught_up_at
    }

    /// Returns whether the follower is at `leader_end`, or was caught up within the last `lag_max`.
    #[must_use]
    pub fn is_caught_up(&self, now: Instant, leader_end: Offset, lag_max: Duration) -> bool {
        self.log_end == Some(leader_end)
            || self.caught_up_at.is_some_and(|at| now.since(at) <= lag_max)
    }

    /// Records a fetch. `leader_end` is the leader's end offset *before* it reads for this fetch.
    fn record_fetch(&mut self, now: Instant, fetch: &FollowerFetch, leader_end: Offset) {
        if fetch.offset >= leader_end {
            self.caught_up_at = self.caught_up_at.max(Some(now));
        } else if let Some((at, previous_end)) = self.last_fetch
            && fetch.offset >= previous_end
        {
            self.caught_up_at = self.caught_up_at.max(Some(at));
        }
        self.log_end = Some(fetch.offset);
        self.log_start = fetch.log_start;
        self.broker_epoch = fetch.broker_epoch;
        self.last_fetch = Some((now, leader_end));
        self.was_removed = false;
    }
}

impl Leader {
    /// Marks the followers that have reached `end` as caught up at `now`. Called when the leader's
    /// end offset advances past `end`.
    pub(crate) fn note_caught_up(&mut self, now: Instant, end: Offset) {
        for progress in self.followers.values_mut() {
            if progress.log_end.is_some_and(|reached| reached >= end) {
                progress.caught_up_at = progress.caught_up_at.max(Some(now));
            }
        }
    }
}

impl Replica {
    /// Records a follower's fetch position, which may advance the high watermark or expand the ISR.
    /// Must not be called for a fetch that gets a diverging epoch in response.
    ///
    /// Returns `None` if this broker is not the leader, the sender is not a replica, or its broker
    /// epoch is stale (KIP-903).
    pub fn on_follower_fetch(
        &mut self,
        now: Instant,
        fetch: &FollowerFetch,
        brokers: &dyn BrokerView,
    ) -> Option<ReplicaEffects> {
        let leader_end = self.effective_end();
        let Role::Leader(leader) = &mut self.role else {
            return None;
        };
        let progress = leader.followers.get_mut(&fetch.broker)?;
        let current_epoch = brokers
            .eligible_epoch(fetch.broker)
            .unwrap_or(BrokerEpoch::NONE);
        if fetch.broker_epoch != BrokerEpoch::NONE && fetch.broker_epoch < current_epoch {
            return None;
        }
        progress.record_fetch(now, fetch, leader_end);
        let (min_in_sync, epoch) = (self.settings.min_in_sync, self.partition_epoch);
        let proposal =
            leader.decide_expand(fetch.broker, self.offsets, min_in_sync, epoch, brokers);
        let effects = self.advance_high_watermark(now, brokers);
        Some(ReplicaEffects {
            proposal,
            ..effects
        })
    }
}
