//! The follower's side of an incremental fetch session (KIP-227), as a state machine without I/O.
//!
//! The first fetch lists all partitions, and later ones list only the changes. While the leader
//! holds a fetch because it has no new records, a second fetch may overtake it to add partitions or
//! update positions. The leader then completes the first one immediately. A paused partition is
//! removed from the session, so that its records do not wake the waiting fetch.
//!
//! Each fetch has a serial number, which is used to discard responses for positions that have
//! changed since it was sent. The leader does not repeat the high watermark of such a response, so
//! the session starts over if an idle partition would be left without it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::{Instant, LeaderEpoch, Offset};

use super::limits::FetchLimits;
use crate::PartitionKey;
use crate::partitions::FetchPosition;

/// Backoff after the first failure. It doubles with each further failure, up to
/// `replica.fetch.backoff.ms`.
const BACKOFF_MIN: Duration = Duration::from_millis(10);

/// Maximum number of fetches in flight per session.
const IN_FLIGHT_MAX: usize = 2;

/// The session-specific contents of a fetch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SessionFetch {
    /// Unique among all fetches of this broker.
    pub(crate) serial: u64,
    pub(crate) session_id: i32,
    pub(crate) session_epoch: i32,
    /// Whether this is a full fetch that creates the session. The leader should respond without
    /// waiting.
    pub(crate) is_full: bool,
    pub(crate) partitions: Vec<(PartitionKey, FetchPosition)>,
    pub(crate) forgotten: Vec<PartitionKey>,
}

/// The position that was requested for a partition, used to interpret the response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RequestedPosition {
    pub(crate) generation: u64,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) offset: Offset,
}

#[derive(Debug)]
struct FollowedPartition {
    generation: u64,
    position: FetchPosition,
    /// Serial number of the last fetch that listed the partition, or 0 if none in this session has.
    last_fetch_serial: u64,
    /// The last high watermark that the leader has sent, even if the response was discarded.
    sent_high_watermark: Offset,
    paused_until: Option<Instant>,
    failures: u32,
}

impl FollowedPartition {
    fn lacks_high_watermark(&self) -> bool {
        self.position.high_watermark < self.sent_high_watermark.min(self.position.offset)
    }
}

/// A fetch session with one leader.
#[derive(Debug, Default)]
pub(crate) struct Session {
    partitions: BTreeMap<PartitionKey, FollowedPartition>,
    changed: BTreeSet<PartitionKey>,
    forgotten: BTreeSet<PartitionKey>,
    paused: BTreeSet<(Instant, PartitionKey)>,
    /// Partitions that need a response, because they lack a high watermark that was already sent.
    outdated: BTreeSet<PartitionKey>,
    /// Session ID assigned by the leader, or 0 before its first response.
    id: i32,
    /// Session epoch of the next fetch. 0 creates a new session.
    epoch: i32,
    in_flight: BTreeSet<u64>,
    /// Fetches up to this serial number were sent before the last restart, and do not affect the
    /// current session.
    restart_serial: u64,
    last_serial: u64,
    backoff_until: Instant,
    failures: u32,
    /// Partitions that moved to another session, each with the last fetch that still included it.
    handed_over: Vec<(u64, PartitionKey)>,
    pub(super) limits: FetchLimits,
}

impl Session {
    pub(crate) fn is_empty(&self) -> bool {
        self.partitions.is_empty() && self.in_flight.is_empty()
    }

    /// Adds a partition or updates its position. A changed position ends any pause.
    pub(crate) fn upsert_partition(
        &mut self,
        key: PartitionKey,
        generation: u64,
        position: FetchPosition,
    ) {
        let Some(existing) = self.partitions.get_mut(&key) else {
            // A Kafka leader drops a partition that is both added and forgotten in one request.
            let is_in_session = self.forgotten.remove(&key);
            let followed = FollowedPartition {
                generation,
                position,
                last_fetch_serial: 0,
                sent_high_watermark: if is_in_session {
                    Offset::MAX
                } else {
                    Offset::NONE
                },
                paused_until: None,
                failures: 0,
            };
            self.partitions.insert(key, followed);
            self.changed.insert(key);
            return;
        };
        existing.generation = generation;
        if existing.position == position {
            return;
        }
        existing.position = position;
        existing.failures = 0;
        if let Some(until) = existing.paused_until.take() {
            self.paused.remove(&(until, key));
        }
        self.forgotten.remove(&key);
        self.changed.insert(key);
    }

    pub(crate) fn remove(&mut self, key: PartitionKey) {
        let Some(followed) = self.partitions.remove(&key) else {
            return;
        };
        self.changed.remove(&key);
        self.outdated.remove(&key);
        if let Some(until) = followed.paused_until {
            self.paused.remove(&(until, key));
        }
        if followed.last_fetch_serial != 0 {
            self.forgotten.insert(key);
        }
    }

    /// Removes a partition that moves to another session with the same leader.
    ///
    /// The leader takes a follower's position from whichever session it reads last, so a fetch in
    /// flight can overwrite a newer position. This session therefore sends another fetch
    /// immediately, which completes the one in flight. The new session then sends the position
    /// again.
    pub(crate) fn hand_over(&mut self, key: PartitionKey) {
        self.remove(key);
        if !self.in_flight.is_empty() {
            self.handed_over.push((self.last_serial, key));
        }
    }

    /// Removes and returns the handed-over partitions that are no longer part of any fetch in
    /// flight.
    pub(crate) fn take_handed_over(&mut self) -> Vec<PartitionKey> {
        let oldest = self.in_flight.first().copied().unwrap_or(u64::MAX);
        let done = self
            .handed_over
            .extract_if(.., |(serial, _)| *serial < oldest);
        done.map(|(_, key)| key).collect()
    }

    /// Includes the position of a partition in the next fetch, although it has not changed.
    pub(crate) fn resend_position(&mut self, key: PartitionKey) {
        let followed = self.partitions.get(&key);
        if followed.is_some_and(|followed| followed.paused_until.is_none()) {
            self.changed.insert(key);
        }
    }

    /// Pauses a partition after an error, with exponential backoff, and returns when the pause
    /// ends. Does nothing if it is already paused or no longer at `generation`.
    pub(crate) fn pause(
        &mut self,
        now: Instant,
        key: PartitionKey,
        generation: u64,
        backoff_max: Duration,
    ) -> Option<Instant> {
        let followed = self.partitions.get_mut(&key)?;
        if followed.generation != generation || followed.paused_until.is_some() {
            return None;
        }
        let until = now + backoff(followed.failures, backoff_max);
        followed.failures += 1;
        self.pause_until(key, until).then_some(until)
    }

    /// Removes a partition from the session until the given time. Returns false if it is unknown or
    /// already paused.
    pub(crate) fn pause_until(&mut self, key: PartitionKey, until: Instant) -> bool {
        let followed = self.partitions.get_mut(&key);
        let Some(followed) = followed.filter(|followed| followed.paused_until.is_none()) else {
            return false;
        };
        followed.paused_until = Some(until);
        self.paused.insert((until, key));
        self.changed.remove(&key);
        if std::mem::take(&mut followed.last_fetch_serial) != 0 {
            self.forgotten.insert(key);
        }
        true
    }

    /// Returns the number of consecutive failures of a partition.
    pub(crate) fn failure_count(&self, key: PartitionKey) -> u32 {
        self.partitions
            .get(&key)
            .map_or(0, |followed| followed.failures)
    }

    /// Resumes the partitions whose pause has expired.
    pub(crate) fn resume_due(&mut self, now: Instant) {
        while let Some(&(until, key)) = self.paused.first() {
            if until > now {
                return;
            }
            self.paused.pop_first();
            if let Some(followed) = self.partitions.get_mut(&key) {
                followed.paused_until = None;
                self.forgotten.remove(&key);
                self.changed.insert(key);
            }
        }
    }

    /// Builds the next fetch with the given serial number, or returns `None` if none should be sent
    /// now.
    pub(crate) fn next_fetch(&mut self, now: Instant, serial: u64) -> Option<SessionFetch> {
        let is_full = self.epoch == 0;
        let has_handover = !self.handed_over.is_empty() && !self.forgotten.is_empty();
        let has_partitions = self.partitions.len() > self.paused.len() || has_handover;
        let has_changes = !self.changed.is_empty() || has_handover;
        let may_overtake = !is_full && has_changes && self.in_flight.len() < IN_FLIGHT_MAX;
        if now < self.backoff_until
            || !has_partitions
            || !(self.in_flight.is_empty() || may_overtake)
        {
            return None;
        }
        let keys: Vec<PartitionKey> = if is_full {
            self.changed.clear();
            let active = self.partitions.iter();
            let active = active.filter(|(_, followed)| followed.paused_until.is_none());
            active.map(|(key, _)| *key).collect()
        } else {
            std::mem::take(&mut self.changed).into_iter().collect()
        };
        let mut partitions = Vec::with_capacity(keys.len());
        for key in keys {
            if let Some(followed) = self.partitions.get_mut(&key) {
                followed.last_fetch_serial = serial;
                partitions.push((key, followed.position));
                if !is_full && followed.lacks_high_watermark() {
                    self.outdated.insert(key);
                }
            }
        }
        let fetch = SessionFetch {
            serial,
            session_id: self.id,
            session_epoch: self.epoch,
            is_full,
            partitions,
            forgotten: std::mem::take(&mut self.forgotten).into_iter().collect(),
        };
        if !is_full {
            self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        }
        self.last_serial = serial;
        self.in_flight.insert(serial);
        Some(fetch)
    }

    /// Marks a fetch as completed. Returns false if it was not in flight.
    pub(crate) fn complete_fetch(&mut self, serial: u64) -> bool {
        self.in_flight.remove(&serial)
    }

    /// Records a successful response. `session_id` is 0 if the leader did not create a session.
    pub(crate) fn on_response(&mut self, serial: u64, session_id: i32) {
        self.failures = 0;
        if serial > self.restart_serial && self.epoch == 0 {
            self.id = session_id;
            self.epoch = i32::from(session_id != 0);
        }
    }

    /// Makes the next fetch create a new session, because the leader has lost this one or its state
    /// is unknown. Returns false if the session has already been restarted since fetch `serial` was
    /// sent.
    pub(crate) fn restart(&mut self, serial: u64) -> bool {
        if serial <= self.restart_serial {
            return false;
        }
        self.restart_serial = self.last_serial;
        self.epoch = 0;
        self.forgotten.clear();
        self.outdated.clear();
        for followed in self.partitions.values_mut() {
            followed.last_fetch_serial = 0;
        }
        true
    }

    /// Makes the next fetch create a new session, which replaces this one on the leader.
    pub(crate) fn force_restart(&mut self) {
        self.restart(self.last_serial);
    }

    /// Delays the next fetch after a failure. Returns the end of the backoff and the number of
    /// consecutive failures.
    pub(crate) fn back_off(&mut self, now: Instant, backoff_max: Duration) -> (Instant, u32) {
        let until = now + backoff(self.failures, backoff_max);
        self.failures = self.failures.saturating_add(1);
        self.backoff_until = until;
        (until, self.failures)
    }

    /// Cancels the backoff because the leader may be available again.
    pub(crate) fn retry_now(&mut self) {
        self.failures = 0;
        self.backoff_until = Instant(0);
    }

    /// Records that the response to fetch `serial` has a partition, and returns its
    /// [requested position](Self::requested_position). Without one, the caller discards its data.
    pub(crate) fn on_partition_response(
        &mut self,
        serial: u64,
        key: PartitionKey,
        high_watermark: Offset,
    ) -> Option<RequestedPosition> {
        let requested = self.requested_position(serial, key);
        let followed = self.partitions.get_mut(&key)?;
        followed.sent_high_watermark = high_watermark;
        if requested.is_some() {
            self.outdated.remove(&key);
        } else if followed.lacks_high_watermark() {
            self.outdated.insert(key);
        }
        requested
    }

    /// Restarts the session if the response to fetch `serial` has omitted a partition that needs
    /// one. Call this after all its partitions.
    pub(crate) fn end_response(&mut self, serial: u64) {
        let is_omitted = |key: &&PartitionKey| self.requested_position(serial, **key).is_some();
        let omitted = Vec::from_iter(self.outdated.iter().filter(is_omitted).copied());
        for key in omitted {
            self.outdated.remove(&key);
            let followed = self.partitions.get(&key);
            if followed.is_some_and(FollowedPartition::lacks_high_watermark) {
                return self.force_restart();
            }
        }
    }

    /// Returns the position that fetch `serial` requested for a partition, or `None` if the
    /// position has changed since.
    pub(crate) fn requested_position(
        &self,
        serial: u64,
        key: PartitionKey,
    ) -> Option<RequestedPosition> {
        let followed = self.partitions.get(&key)?;
        let sent = followed.last_fetch_serial != 0 && followed.last_fetch_serial <= serial;
        if !sent || self.changed.contains(&key) {
            return None;
        }
        Some(RequestedPosition {
            generation: followed.generation,
            leader_epoch: followed.position.leader_epoch,
            offset: followed.position.offset,
        })
    }
}

fn backoff(failures: u32, backoff_max: Duration) -> Duration {
    BACKOFF_MIN
        .saturating_mul(1 << failures.min(16))
        .min(backoff_max.max(BACKOFF_MIN))
}

#[cfg(test)]
mod tests {
    use replica_core::Durability;
    use types::{BrokerId, PartitionIndex, TopicId};

    use super::*;

    const BACKOFF_MAX: Duration = Duration::from_secs(1);

    fn key(partition: i32) -> PartitionKey {
        (TopicId::from_u128(7), PartitionIndex(partition))
    }

    fn position(offset: i64) -> FetchPosition {
        FetchPosition {
            leader: BrokerId(2),
            leader_epoch: LeaderEpoch(3),
            offset: Offset(offset),
            last_epoch: LeaderEpoch(3),
            last_batch_crc: None,
            log_start: Offset::ZERO,
            high_watermark: Offset::ZERO,
            durability: Durability::PageCache,
        }
    }

    fn at_millis(millis: u64) -> Instant {
        Instant(millis * 1_000_000)
    }

    fn listed_partitions(fetch: &SessionFetch) -> Vec<i32> {
        let partitions = fetch.partitions.iter();
        partitions.map(|((_, index), _)| index.0).collect()
    }

    /// Returns an established session with ID 9 and partitions 0, 1 and 2.
    fn open_session() -> Session {
        let mut session = Session::default();
        for partition in 0..3 {
            session.upsert_partition(key(partition), 1, position(10));
        }
        let fetch = session.next_fetch(at_millis(0), 1).expect("opens");
        assert!(fetch.is_full && fetch.session_id == 0 && fetch.session_epoch == 0);
        assert_eq!(listed_partitions(&fetch), [0, 1, 2]);
        assert_eq!(
            session.next_fetch(at_millis(0), 2),
            None,
            "the session ID is not known yet"
        );
        assert!(session.complete_fetch(1));
        session.on_response(1, 9);
        session
    }

    #[test]
    fn incremental_fetch_lists_only_changed_partitions() {
        let mut session = open_session();
        let fetch = session
            .next_fetch(at_millis(0), 2)
            .expect("waits at the leader");
        assert_eq!((fetch.session_id, fetch.session_epoch), (9, 1));
        assert_eq!(listed_partitions(&fetch), [0; 0]);
        assert!(session.complete_fetch(2));
        session.on_response(2, 9);
        session.upsert_partition(key(1), 2, position(15));
        session.remove(key(2));
        let fetch = session.next_fetch(at_millis(0), 3).expect("sends a fetch");
        assert_eq!(
            (fetch.session_epoch, listed_partitions(&fetch)),
            (2, vec![1])
        );
        assert_eq!(fetch.forgotten, [key(2)]);
    }

    #[test]
    fn readded_partition_is_not_sent_as_forgotten() {
        let mut session = open_session();
        session.remove(key(2));
        session.upsert_partition(key(2), 2, position(0));
        let fetch = session.next_fetch(at_millis(0), 2).expect("sends a fetch");
        assert_eq!(
            (listed_partitions(&fetch), fetch.forgotten),
            (vec![2], Vec::new())
        );
    }

    #[test]
    fn changed_position_invalidates_response_of_waiting_fetch() {
        let mut session = open_session();
        session.next_fetch(at_millis(0), 2).expect("waits");
        assert_eq!(session.next_fetch(at_millis(0), 3), None, "nothing changed");
        session.upsert_partition(key(1), 2, position(15));
        assert_eq!(
            session.requested_position(2, key(1)),
            None,
            "the position has changed"
        );
        session.next_fetch(at_millis(0), 3).expect("overtakes");
        session.upsert_partition(key(0), 2, position(15));
        assert_eq!(
            session.next_fetch(at_millis(0), 4),
            None,
            "two fetches are in flight"
        );
        assert_eq!(
            session.requested_position(2, key(1)),
            None,
            "a newer fetch was sent"
        );
        let asked = session
            .requested_position(3, key(1))
            .expect("the latest fetch");
        assert_eq!(asked.offset, Offset(15));
        assert!(
            session.requested_position(2, key(2)).is_some(),
            "its position is unchanged"
        );
        assert!(session.complete_fetch(2));
        let fetch = session
            .next_fetch(at_millis(0), 4)
            .expect("only one is in flight");
        assert_eq!(listed_partitions(&fetch), [0]);
    }

    /// Completes fetch `serial` with the high watermark of partition 1, or without that partition.
    /// Returns whether the response is applied to it.
    fn respond(session: &mut Session, serial: u64, high_watermark: Option<i64>) -> bool {
        assert!(session.complete_fetch(serial));
        session.on_response(serial, 9);
        let requested =
            high_watermark.and_then(|it| session.on_partition_response(serial, key(1), Offset(it)));
        session.end_response(serial);
        requested.is_some()
    }

    #[test]
    fn session_restarts_unless_leader_repeats_discarded_high_watermark() {
        for is_overtaken in [false, true] {
            for repeated in [None, Some(15)] {
                let session = &mut open_session();
                session.next_fetch(at_millis(0), 2).expect("waits");
                session.upsert_partition(key(1), 2, position(15));
                if is_overtaken {
                    session.next_fetch(at_millis(0), 3).expect("overtakes");
                }
                assert!(!respond(session, 2, Some(15)));
                if !is_overtaken {
                    session.next_fetch(at_millis(0), 3).expect("sends a fetch");
                }
                assert_eq!(respond(session, 3, repeated), repeated.is_some());
                let fetch = session.next_fetch(at_millis(0), 4).expect("sends a fetch");
                assert_eq!(fetch.is_full, repeated.is_none());
            }
        }
    }

    #[test]
    fn session_restarts_if_readded_partition_gets_no_high_watermark() {
        for (high_watermark, is_full) in [(0, true), (10, false)] {
            let session = &mut open_session();
            let mut position = position(10);
            position.high_watermark = Offset(high_watermark);
            session.remove(key(1));
            session.upsert_partition(key(1), 2, position);
            session.next_fetch(at_millis(0), 2).expect("sends a fetch");
            respond(session, 2, None);
            let fetch = session.next_fetch(at_millis(0), 3).expect("sends a fetch");
            assert_eq!(fetch.is_full, is_full);
        }
    }

    #[test]
    fn paused_partition_leaves_session_until_backoff_expires() {
        let mut session = open_session();
        assert_eq!(
            session.pause(at_millis(5), key(1), 7, BACKOFF_MAX),
            None,
            "another generation"
        );
        let until = session
            .pause(at_millis(5), key(1), 1, BACKOFF_MAX)
            .expect("pauses");
        assert_eq!(until, at_millis(15));
        assert_eq!(session.requested_position(9, key(1)), None);
        let fetch = session
            .next_fetch(at_millis(5), 2)
            .expect("the others continue");
        assert_eq!(fetch.forgotten, [key(1)]);
        session.upsert_partition(key(1), 2, position(10));
        assert_eq!(
            session.next_fetch(at_millis(6), 3),
            None,
            "the same position changes nothing"
        );
        session.resume_due(at_millis(14));
        assert_eq!(session.next_fetch(at_millis(14), 3), None);
        session.resume_due(at_millis(15));
        assert_eq!(
            listed_partitions(&session.next_fetch(at_millis(15), 3).expect("comes back")),
            [1]
        );
        let until = session
            .pause(at_millis(20), key(1), 2, BACKOFF_MAX)
            .expect("again");
        assert_eq!(until, at_millis(40), "twice as long");
        session.upsert_partition(key(1), 3, position(11));
        session.complete_fetch(2);
        let fetch = session
            .next_fetch(at_millis(21), 4)
            .expect("a new position ends the pause");
        assert_eq!(
            (listed_partitions(&fetch), fetch.forgotten),
            (vec![1], Vec::new())
        );
    }

    #[test]
    fn throttled_partition_leaves_session_until_throttle_ends() {
        let mut session = open_session();
        assert!(session.pause_until(key(1), at_millis(3000)));
        assert!(
            !session.pause_until(key(1), at_millis(5000)),
            "already paused"
        );
        let fetch = session
            .next_fetch(at_millis(0), 2)
            .expect("the others continue");
        assert_eq!(fetch.forgotten, [key(1)]);
        assert!(session.complete_fetch(2));
        session.resume_due(at_millis(3000));
        assert_eq!(
            listed_partitions(&session.next_fetch(at_millis(3000), 3).expect("comes back")),
            [1]
        );
    }

    #[test]
    fn session_lost_by_leader_is_recreated_once() {
        let mut session = open_session();
        session.next_fetch(at_millis(0), 2).expect("waits");
        session.upsert_partition(key(1), 2, position(15));
        session.next_fetch(at_millis(0), 3).expect("overtakes");
        assert!(session.complete_fetch(2) && session.restart(2));
        assert!(
            session.complete_fetch(3) && !session.restart(3),
            "already restarted"
        );
        assert_eq!(session.requested_position(3, key(1)), None);
        let fetch = session.next_fetch(at_millis(0), 4).expect("opens");
        assert!(fetch.is_full && listed_partitions(&fetch) == [0, 1, 2]);
        assert_eq!(fetch.session_id, 9, "so that the leader may drop it");
    }

    #[test]
    fn new_registration_triggers_full_fetch() {
        let mut session = open_session();
        session.next_fetch(at_millis(0), 2).expect("waits");
        session.force_restart();
        assert_eq!(
            session.requested_position(2, key(1)),
            None,
            "sent before registering"
        );
        assert!(session.complete_fetch(2));
        session.on_response(2, 9);
        let fetch = session.next_fetch(at_millis(0), 3).expect("opens");
        assert!(fetch.is_full && listed_partitions(&fetch) == [0, 1, 2]);
        session.force_restart();
        assert!(session.complete_fetch(3));
        session.on_response(3, 11);
        let fetch = session
            .next_fetch(at_millis(0), 4)
            .expect("opens once more");
        assert!(fetch.is_full && listed_partitions(&fetch) == [0, 1, 2]);
    }

    #[test]
    fn forced_retry_cancels_fetch_backoff() {
        let mut session = open_session();
        session.next_fetch(at_millis(0), 2).expect("sends a fetch");
        assert!(session.complete_fetch(2) && session.restart(2));
        assert_eq!(
            session.back_off(at_millis(0), BACKOFF_MAX),
            (at_millis(10), 1)
        );
        assert_eq!(session.next_fetch(at_millis(9), 3), None);
        session.retry_now();
        assert!(session.next_fetch(at_millis(9), 3).is_some());
    }

    #[test]
    fn partition_moves_to_other_session_only_after_fetch_completes() {
        let mut session = open_session();
        session
            .next_fetch(at_millis(0), 2)
            .expect("waits at the leader");
        (0..3).for_each(|partition| session.hand_over(key(partition)));
        assert_eq!(session.requested_position(2, key(1)), None);
        let fetch = session.next_fetch(at_millis(0), 3).expect("overtakes");
        assert_eq!(fetch.forgotten, [key(0), key(1), key(2)]);
        assert_eq!(session.take_handed_over(), []);
        assert!(session.complete_fetch(2));
        assert_eq!(session.take_handed_over(), fetch.forgotten);
        assert!(session.complete_fetch(3) && session.is_empty());
        assert_eq!(session.next_fetch(at_millis(0), 4), None);
    }

    #[test]
    fn position_can_be_resent_while_another_fetch_is_in_flight() {
        let mut session = open_session();
        session
            .next_fetch(at_millis(0), 2)
            .expect("waits at the leader");
        session.resend_position(key(1));
        assert_eq!(
            listed_partitions(&session.next_fetch(at_millis(0), 3).expect("overtakes")),
            [1]
        );
    }

    #[test]
    fn backoff_doubles_up_to_configured_maximum() {
        assert_eq!(backoff(0, BACKOFF_MAX), Duration::from_millis(10));
        assert_eq!(backoff(3, BACKOFF_MAX), Duration::from_millis(80));
        assert_eq!(backoff(40, BACKOFF_MAX), BACKOFF_MAX);
    }
}
