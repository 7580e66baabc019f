//! Tests that nothing depends on a vote or snapshot until it is durable.

use quorum_core::{LogView, State};

use super::*;

impl TestQuorum {
    /// Advances by `time`, and returns the disk jobs of `instance` instead of running them.
    fn advance_with_hung_jobs(&mut self, instance: usize, time: Duration) -> Vec<SimEvent> {
        let (end, mut hung) = (self.now.instant + time, Vec::new());
        while self.now.instant < end {
            let is_job =
                |_: &_, it: &mut _| matches!(it, SimEvent::Run(owner, ..) if *owner == instance);
            hung.extend(self.queue.extract_if(.., is_job).map(|(_, job)| job));
            self.advance(FLUSH_TIME / 2);
        }
        hung
    }
}

#[test]
fn no_leader_is_elected_until_required_vote_is_durable() {
    // The hung member is the candidate in one iteration and the voter in the other.
    for distance in [1, 2] {
        let mut quorum = TestQuorum::new(3, 5);
        campaign_all(&mut quorum);
        let (old, epoch) = wait_for_leader(&mut quorum);
        // Let the followers persist the cluster ID and history, so that the hung job is the vote.
        quorum.advance(Duration::from_secs(2));
        quorum.isolated_until.insert(old, Instant::NEVER);
        let others = [(old + 1) % 3, (old + 2) % 3];
        let hung = quorum.advance_with_hung_jobs((old + distance) % 3, Duration::from_secs(5));
        assert_eq!(hung.len(), 1, "one write is in flight at a time");
        // A new leader would have appended a record in its epoch.
        let written = others.map(|member| quorum.members[member].store.log.end().epoch.0);
        assert_eq!(written, [epoch.0; 2]);
        // Brokers never accept a lower epoch, so they must not learn one that a restart can undo.
        let hung_store = &quorum.members[(old + distance) % 3].store;
        assert!(hung_store.quorum.epoch().0 > epoch.0);
        assert_eq!(hung_store.leader(), (epoch, None));

        hung.into_iter().for_each(|job| quorum.dispatch(job));
        quorum.advance(Duration::from_secs(30));
        let elected_epochs = others.map(|member| quorum.members[member].store.elected_epoch);
        assert!(
            elected_epochs.iter().any(Option::is_some),
            "{elected_epochs:?}"
        );
    }
}

#[test]
fn log_is_retained_until_snapshot_is_durable() {
    let mut quorum = TestQuorum::new(1, 8);
    quorum.campaign(0);
    let (_, epoch) = wait_for_leader(&mut quorum);
    quorum.commit(0, epoch, Ticket(1), records(Ticket(1), 2));
    quorum.advance(Duration::from_millis(10));
    let (offset, ..) = *view_of(&quorum, 0).log.last().expect("records");
    let epoch_and_offset = LogPosition {
        epoch: types::LeaderEpoch(epoch.0),
        offset,
    };
    for _ in 0..2 {
        let result = quorum.with_store(0, |store, now, effects| {
            let mut content = records(Ticket(1), 2).into_iter();
            store.save_snapshot(now, epoch_and_offset, Timestamp(5), &mut content, effects)
        });
        result.expect("a snapshot");
    }
    quorum.commit(0, epoch, Ticket(2), records(Ticket(2), 2));
    let hung = quorum.advance_with_hung_jobs(0, Duration::from_millis(100));
    assert_eq!(hung.len(), 1, "one snapshot is in flight at a time");
    assert_eq!(view_of(&quorum, 0).count(Ticket(2)), 2);
    let log = &quorum.members[0].store.log;
    assert_eq!((log.start(), log.latest_snapshot()), (Offset::ZERO, None));

    hung.into_iter().for_each(|job| quorum.dispatch(job));
    let store = &quorum.members[0].store;
    assert_eq!(store.log.start(), offset.next());
    assert!(store.bytes_since_snapshot() > 0, "the second commit counts");
}

#[test]
fn resignation_completes_only_after_pending_state_write() {
    let mut quorum = TestQuorum::new(3, 5);
    campaign_all(&mut quorum);
    let leader = loop {
        quorum.advance(FLUSH_TIME / 2);
        let is_leader = |member: &Member| member.store.state() == State::Leader;
        if let Some(leader) = quorum.members.iter().position(is_leader) {
            break leader;
        }
    };
    // The first commit makes the leader store the cluster id.
    let hung = quorum.advance_with_hung_jobs(leader, Duration::from_millis(200));
    assert_eq!(hung.len(), 1);
    quorum.with_store(leader, |store, now, effects| {
        store.resign(now, store.leader().0, effects);
    });
    assert!(quorum.members[leader].store.is_handing_over());

    hung.into_iter().for_each(|job| quorum.dispatch(job));
    quorum.advance(Duration::from_millis(200));
    assert!(!quorum.members[leader].store.is_handing_over());
}

#[test]
fn leader_with_hung_flush_resigns_only_if_it_blocks_commits() {
    for is_voter_missing in [false, true] {
        let mut quorum = TestQuorum::new(3, 5);
        campaign_all(&mut quorum);
        let (leader, epoch) = wait_for_leader(&mut quorum);
        quorum.advance(Duration::from_millis(600));
        if is_voter_missing {
            quorum
                .isolated_until
                .insert((leader + 1) % 3, Instant::NEVER);
            quorum.advance(Duration::from_millis(600));
        }
        quorum.commit(leader, epoch, Ticket(1), records(Ticket(1), 1));
        let is_flush = |it: &SimEvent| matches!(it, SimEvent::Flush(owner, ..) if *owner == leader);
        quorum.queue.retain(|_, it| !is_flush(it));
        quorum.advance(Duration::from_secs(4));

        let store = &quorum.members[leader].store;
        assert_eq!(store.elected_epoch == Some(epoch), !is_voter_missing);
        if !is_voter_missing {
            let description = store.describe(quorum.now).expect("it leads");
            assert!(description.voters[leader].log_end_offset < description.high_watermark);
        }
    }
}
