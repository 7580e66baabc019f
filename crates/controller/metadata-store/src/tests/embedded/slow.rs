//! Tests for elections with slow disks and slow networks.

use std::time::Duration;

use environment::CallError;
use types::Instant;

use super::{SimEvent, TestQuorum};
use crate::Store;
use crate::tests::{TestCluster, campaign_all, wait_for_leader};

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

/// Runs a quorum whose disks and links are slow, and whose requests time out.
struct SlowQuorum {
    quorum: TestQuorum,
    /// Duration of one flush on each member. Persisting a vote takes two flushes.
    flush_times: [Duration; 3],
    /// One-way network delay.
    network_delay: Duration,
}

fn receiver(event: &SimEvent) -> usize {
    match event {
        SimEvent::Flush(member, ..)
        | SimEvent::Run(member, ..)
        | SimEvent::Request(member, ..)
        | SimEvent::Response(member, ..) => *member,
    }
}

impl SlowQuorum {
    fn run_next_event(&mut self) {
        let quorum = &self.quorum;
        let timers = quorum.members.iter().enumerate().map(|(index, member)| {
            let parked = member.delayed_fetches.iter().map(|parked| parked.deadline);
            let at = parked.fold(member.store.next_deadline(), Instant::min);
            (at, index, None)
        });
        let events = quorum.queue.iter();
        let events = events.map(|(key, event)| (key.0, receiver(event), Some(*key)));
        let next = timers.chain(events).min();
        let (at, member, key) = next.expect("a member");
        self.quorum.now.instant = self.quorum.now.instant.max(at);
        let order = self.quorum.sequence;
        match key.and_then(|key| self.quorum.queue.remove(&key)) {
            Some(event) => self.quorum.dispatch(event),
            None => self
                .quorum
                .with_store(member, |store, now, effects| store.tick(now, effects)),
        }
        self.delay_events_after(order, member);
    }

    /// Delays the events that `member` has just caused.
    fn delay_events_after(&mut self, order: u64, member: usize) {
        let keys = self.quorum.queue.keys().copied();
        for key in keys.filter(|key| key.1 > order).collect::<Vec<_>>() {
            let event = self.quorum.queue.remove(&key).expect("it exists");
            let duration = match &event {
                SimEvent::Flush(..) => self.flush_times[member],
                SimEvent::Run(..) => self.flush_times[member] * 2,
                SimEvent::Request(..) | SimEvent::Response(..) => self.network_delay,
            };
            if let SimEvent::Request(_, from, call) = &event {
                let timeout = SimEvent::Response(*from, call.id, Err(CallError::TimedOut));
                let after = call.deadline.since(self.quorum.now.instant);
                self.quorum.schedule(after, timeout);
            }
            let delayed = (key.0 + duration, key.1);
            self.quorum.queue.insert(delayed, event);
        }
    }
}

/// Isolates the leader, and asserts that a successor is elected within `limit` and stays leader.
/// `flush` holds the flush times of the two remaining members.
fn assert_fails_over(flush: [Duration; 2], delay: Duration, limit: Duration) {
    for seed in 0..10 {
        let mut quorum = TestQuorum::new(3, seed);
        campaign_all(&mut quorum);
        let (old, _) = wait_for_leader(&mut quorum);
        // Let the followers persist the cluster ID while their disks are still fast.
        quorum.advance(ms(600));
        quorum.isolated_until.insert(old, Instant::NEVER);
        let deadline = quorum.now.instant + limit;
        let mut slow = SlowQuorum {
            quorum,
            flush_times: [Duration::ZERO; 3],
            network_delay: delay,
        };
        let others = [(old + 1) % 3, (old + 2) % 3];
        (slow.flush_times[others[0]], slow.flush_times[others[1]]) = flush.into();
        let elected_epoch = |slow: &SlowQuorum| {
            let mut others = others.iter();
            others.find_map(|&member| slow.quorum.members[member].store.elected_epoch)
        };
        while elected_epoch(&slow).is_none() {
            assert!(slow.quorum.now.instant < deadline, "seed {seed}: no leader");
            slow.run_next_event();
        }
        let epoch = elected_epoch(&slow);
        while slow.quorum.now.instant < deadline + ms(10_000) {
            slow.run_next_event();
        }
        assert_eq!(
            elected_epoch(&slow),
            epoch,
            "seed {seed}: the leader was replaced"
        );
    }
}

#[test]
fn election_succeeds_when_flushes_take_300_ms() {
    assert_fails_over([ms(300); 2], ms(1), ms(5_000));
}

#[test]
fn election_succeeds_when_flushes_take_one_second() {
    assert_fails_over([ms(1_000); 2], ms(1), ms(12_000));
}

#[test]
fn election_succeeds_when_one_voter_has_a_slow_disk() {
    assert_fails_over([ms(1), ms(500)], ms(1), ms(8_000));
}

#[test]
fn election_succeeds_when_a_round_trip_takes_800_ms() {
    assert_fails_over([ms(1); 2], ms(400), ms(10_000));
}
