//! The in-memory reference store.
//!
//! All members share one log. A seeded generator can delay events, commit only part of a batch, or
//! hide the outcome of a commit, so tests can exercise every [`StoreEvent`].

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use codec::{Piece, Records};
use fail_stop::{Mutex, MutexGuard};
use metadata::Record;
use quorum_core::{FetchPlan, LogPosition, QuorumError};
use types::{BrokerId, ControllerEpoch, Instant, Now, Offset, Timestamp};

use crate::{
    CommittedBatch, Effects, FetchedLog, LogFetch, Store, StoreEvent, Ticket, encode_batch,
};

/// Interval at which a member polls for changes made by other members.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Fault injection settings. The default injects no faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MemoryFaults {
    /// Maximum delay before an event is delivered.
    pub delay_max: Duration,
    /// On average, one in this many commits stores only a prefix of its records. Zero disables the
    /// fault.
    pub partial_one_in: u64,
    /// On average, one in this many commits has an unknown outcome, whether or not it succeeded.
    /// Zero disables the fault.
    pub unknown_one_in: u64,
}

/// State shared by all members.
#[derive(Debug)]
struct SharedState {
    faults: MemoryFaults,
    random: u64,
    log: Vec<CommittedBatch>,
    end_offset: Offset,
    epoch: ControllerEpoch,
    leader: Option<BrokerId>,
    candidates: VecDeque<BrokerId>,
    members: BTreeMap<BrokerId, Member>,
}

#[derive(Debug, Default)]
struct Member {
    /// Undelivered events with their delivery times, in order.
    events: VecDeque<(Instant, StoreEvent)>,
    /// Number of log batches already queued for this member.
    batches_sent: usize,
    polled_at: Instant,
    /// End offset of the batches delivered so far. The member serves fetches only up to this
    /// offset.
    delivered_offset: Offset,
}

impl SharedState {
    fn next_random(&mut self) -> u64 {
        self.random = self
            .random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        self.random >> 33
    }

    fn one_in(&mut self, count: u64) -> bool {
        count > 0 && self.next_random().is_multiple_of(count)
    }

    fn queue_event(&mut self, now: Instant, to: BrokerId, event: StoreEvent) {
        let limit = u64::try_from(self.faults.delay_max.as_nanos()).unwrap_or(u64::MAX);
        let delay = if limit == 0 {
            0
        } else {
            self.next_random() % limit
        };
        let Some(member) = self.members.get_mut(&to) else {
            return;
        };
        let earliest = member.events.back().map_or(now, |(at, _)| *at);
        // Events may be delayed, but are never reordered.
        let at = earliest.max(now + Duration::from_nanos(delay));
        member.events.push_back((at, event));
    }

    fn queue_new_batches(&mut self, now: Instant, to: BrokerId) {
        let from = self
            .members
            .get(&to)
            .map_or(0, |member| member.batches_sent);
        let batches: Vec<_> = self.log.get(from..).unwrap_or_default().to_vec();
        for batch in batches {
            self.queue_event(now, to, StoreEvent::Batch(batch));
        }
        let reported = self.log.len();
        if let Some(member) = self.members.get_mut(&to) {
            member.batches_sent = reported;
        }
    }

    fn elect(&mut self, now: Instant) {
        if self.leader.is_some() {
            return;
        }
        let Some(winner) = self.candidates.pop_front() else {
            return;
        };
        self.epoch = self.epoch.next();
        self.leader = Some(winner);
        let epoch = self.epoch;
        self.queue_new_batches(now, winner);
        self.queue_event(now, winner, StoreEvent::Elected { epoch });
        let member_ids: Vec<_> = self.members.keys().copied().collect();
        for member in member_ids {
            self.queue_event(
                now,
                member,
                StoreEvent::LeaderChanged {
                    epoch,
                    leader: Some(winner),
                },
            );
        }
    }

    fn depose(&mut self, now: Instant) {
        if let Some(leader_id) = self.leader.take() {
            let epoch = self.epoch;
            self.queue_event(now, leader_id, StoreEvent::LeadershipLost { epoch });
            self.candidates.push_back(leader_id);
        }
        self.elect(now);
    }

    fn append(&mut self, written_at: Timestamp, records: Vec<Record>) -> Offset {
        let count = i64::try_from(records.len()).unwrap_or(i64::MAX);
        let base_offset = self.end_offset;
        self.end_offset = base_offset + count;
        let last_offset = base_offset + (count - 1);
        let epoch = self.epoch;
        self.log.push(CommittedBatch {
            base_offset,
            last_offset,
            epoch,
            written_at,
            records,
        });
        last_offset
    }
}

/// One controller's handle to an in-memory store that several controllers share.
#[derive(Clone, Debug)]
pub struct Memory {
    shared: Arc<Mutex<SharedState>>,
    member: BrokerId,
}

impl Memory {
    /// Creates a store and returns one handle per member, in the order of `members`.
    #[must_use]
    pub fn cluster(members: &[BrokerId], faults: MemoryFaults, seed: u64) -> Vec<Self> {
        let shared = SharedState {
            faults,
            random: seed,
            log: Vec::new(),
            end_offset: Offset::ZERO,
            epoch: ControllerEpoch(0),
            leader: None,
            candidates: VecDeque::new(),
            members: members
                .iter()
                .map(|&member| (member, Member::default()))
                .collect(),
        };
        let shared = Arc::new(Mutex::new(shared));
        let instance = |&member: &BrokerId| Self {
            shared: Arc::clone(&shared),
            member,
        };
        members.iter().map(instance).collect()
    }

    fn lock(&self) -> MutexGuard<'_, SharedState> {
        self.shared.lock()
    }

    /// Deposes the active controller, as a session expiry would. The controller may be notified
    /// late.
    pub fn depose(&self, now: Instant) {
        self.lock().depose(now);
    }

    /// Simulates the exit of this member's process. The member loses its candidacy and leadership,
    /// and its next process receives the log from the beginning.
    pub fn leave(&self, now: Instant) {
        let mut shared = self.lock();
        let leaving = self.member;
        shared.candidates.retain(|candidate| *candidate != leaving);
        shared.members.insert(leaving, Member::default());
        if shared.leader == Some(leaving) {
            shared.leader = None;
            shared.elect(now);
        }
    }

    /// Notifies all members that a broker's session has started or ended.
    pub fn set_session_alive(&self, now: Instant, broker: BrokerId, up: bool) {
        let mut shared = self.lock();
        let member_ids: Vec<_> = shared.members.keys().copied().collect();
        for member in member_ids {
            shared.queue_event(now, member, StoreEvent::Session { broker, up });
        }
    }

    fn deliver_events(&self, now: Instant, effects: &mut Effects) {
        let mut shared = self.lock();
        shared.queue_new_batches(now, self.member);
        // As in a quorum, followers never learn of a commit before the leader does.
        let leader_id = shared.leader.filter(|leader_id| *leader_id != self.member);
        let leader_end =
            leader_id.and_then(|leader_id| Some(shared.members.get(&leader_id)?.delivered_offset));
        let is_early = |event: &StoreEvent| match event {
            StoreEvent::Batch(batch) => leader_end.is_some_and(|end| batch.last_offset >= end),
            _ => false,
        };
        let Some(member) = shared.members.get_mut(&self.member) else {
            return;
        };
        member.polled_at = now;
        while let Some((at, event)) = member.events.front()
            && *at <= now
            && !is_early(event)
            && let Some((_, event)) = member.events.pop_front()
        {
            if let StoreEvent::Batch(batch) = &event {
                member.delivered_offset = batch.last_offset.next();
            }
            effects.events.push(event);
        }
    }
}

impl Store for Memory {
    fn campaign(&mut self, now: Now, effects: &mut Effects) {
        let mut shared = self.lock();
        if shared.leader != Some(self.member) && !shared.candidates.contains(&self.member) {
            shared.candidates.push_back(self.member);
        }
        shared.elect(now.instant);
        drop(shared);
        self.deliver_events(now.instant, effects);
    }

    fn commit(
        &mut self,
        now: Now,
        epoch: ControllerEpoch,
        ticket: Ticket,
        mut records: Vec<Record>,
        effects: &mut Effects,
    ) {
        let mut shared = self.lock();
        let requested = records.len();
        let is_leader = shared.leader == Some(self.member) && shared.epoch == epoch;
        let unknown = shared.faults.unknown_one_in;
        let unknown = shared.one_in(unknown);
        let mut kept = if is_leader { requested } else { 0 };
        if is_leader && unknown && shared.one_in(2) {
            kept = 0;
        } else if is_leader && !unknown && requested > 1 {
            let partial_odds = shared.faults.partial_one_in;
            if shared.one_in(partial_odds) {
                kept = usize::try_from(shared.next_random()).unwrap_or(0) % requested;
            }
        }
        records.truncate(kept);
        let before = shared.end_offset;
        let last_offset = match kept {
            0 => Offset(before.0 - 1),
            _ => shared.append(now.wall, records),
        };
        shared.queue_new_batches(now.instant, self.member);
        let event = if is_leader && unknown {
            StoreEvent::OutcomeUnknown { ticket }
        } else if kept == requested {
            StoreEvent::Committed {
                ticket,
                last_offset,
            }
        } else {
            StoreEvent::PartiallyCommitted {
                ticket,
                records: kept,
            }
        };
        shared.queue_event(now.instant, self.member, event);
        drop(shared);
        self.deliver_events(now.instant, effects);
    }

    fn resign(&mut self, now: Now, epoch: ControllerEpoch, effects: &mut Effects) {
        let mut shared = self.lock();
        if shared.leader == Some(self.member) && shared.epoch == epoch {
            shared.depose(now.instant);
            let member = self.member;
            shared.candidates.retain(|candidate| *candidate != member);
        }
        drop(shared);
        self.deliver_events(now.instant, effects);
    }

    fn next_offset(&self) -> Offset {
        self.lock().end_offset
    }

    fn fetch(&mut self, _now: Now, fetch: &LogFetch, _effects: &mut Effects) -> FetchedLog {
        let shared = self.lock();
        let position = fetch.request.log_end;
        let member = shared.members.get(&self.member);
        let end = member.map_or(Offset::ZERO, |member| member.delivered_offset);
        let fetch_epoch = ControllerEpoch(fetch.request.leader_epoch.0);
        let plan = if fetch_epoch < shared.epoch {
            FetchPlan::Rejected(QuorumError::Fenced)
        } else if fetch_epoch > shared.epoch {
            FetchPlan::Rejected(QuorumError::Unknown)
        } else if shared.leader != Some(self.member) {
            FetchPlan::Rejected(QuorumError::NotLeader)
        } else if position.offset > end || position.offset < Offset::ZERO {
            let epoch = types::LeaderEpoch(shared.epoch.0);
            FetchPlan::Diverging(LogPosition { epoch, offset: end })
        } else {
            FetchPlan::Read { until: end }
        };
        let mut records = Records::default();
        if matches!(plan, FetchPlan::Read { .. }) {
            let from = shared
                .log
                .partition_point(|batch| batch.last_offset < position.offset);
            let batches = shared.log.iter().skip(from);
            for batch in batches.take_while(|batch| batch.last_offset < end) {
                let bytes = encode_batch(
                    batch.base_offset,
                    batch.epoch,
                    batch.written_at,
                    &batch.records,
                );
                if !records.is_empty() && records.len() + bytes.len() as u64 > fetch.bytes_max {
                    break;
                }
                records.pieces.push(Piece::Bytes(bytes));
            }
        }
        FetchedLog {
            history: bytes::Bytes::new(),
            outcome: plan,
            epoch: shared.epoch,
            leader: shared.leader,
            high_watermark: Some(end),
            log_start_offset: Offset::ZERO,
            records,
        }
    }

    fn retry_fetch(&mut self, now: Now, fetch: &LogFetch, effects: &mut Effects) -> FetchedLog {
        self.fetch(now, fetch, effects)
    }

    fn save_snapshot(
        &mut self,
        _now: Now,
        _last: LogPosition,
        _written_at: Timestamp,
        _records: &mut dyn Iterator<Item = Record>,
        _effects: &mut Effects,
    ) -> io::Result<()> {
        // The whole log is retained.
        Ok(())
    }

    fn bytes_since_snapshot(&self) -> u64 {
        0
    }

    fn tick(&mut self, now: Now, effects: &mut Effects) {
        self.deliver_events(now.instant, effects);
    }

    fn next_deadline(&self) -> Instant {
        let shared = self.lock();
        let Some(member) = shared.members.get(&self.member) else {
            return Instant::NEVER;
        };
        // Changes made by other members trigger no wakeup, so they must be polled for.
        let next_poll = member.polled_at + POLL_INTERVAL;
        let next = member.events.front().map(|(at, _)| *at);
        next.filter(|at| *at > member.polled_at)
            .map_or(next_poll, |next| next.min(next_poll))
    }
}
