//! The contract that every store implementation must satisfy.
//!
//! The conformance crate includes this file to run the same checks against real ZooKeeper servers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::Record;
use metadata::records::TopicRecord;
use metadata_store::{CommittedBatch, StoreEvent, Ticket};
use types::{BrokerId, ControllerEpoch, Offset, Uuid};

/// A test cluster with several instances of one store, which records the events that each receives.
// RENAME Cluster TestCluster
pub(crate) trait Cluster {
    // RENAME instances instance_count
    fn instances(&self) -> usize;
    // RENAME contest campaign
    fn contest(&mut self, instance: usize);
    fn commit(
        &mut self,
        instance: usize,
        epoch: ControllerEpoch,
        ticket: Ticket,
        records: Vec<Record>,
    );
    /// Removes the active controller, in a way that depends on the store.
    fn depose(&mut self, instance: usize, epoch: ControllerEpoch);
    /// Advances time, which also completes a pending [`TestCluster::depose`].
    // RENAME pass advance
    fn pass(&mut self, time: Duration);
    // RENAME reported events
    fn reported(&self, instance: usize) -> &[StoreEvent];
    /// Ensures that every instance learns all committed records. Needed for stores in which only a
    /// newly elected controller does.
    // RENAME notify_all catch_up_all
    fn notify_all(&mut self) {}
}

/// The state derived from one instance's events. Building it checks the store's invariants.
#[derive(Default)]
// RENAME Account InstanceView
pub(crate) struct Account {
    pub(crate) log: Vec<(Offset, ControllerEpoch, String)>,
    /// Names of all topics received in batches or snapshots.
    // RENAME content topics
    content: BTreeSet<String>,
    // RENAME ends outcomes
    pub(crate) ends: BTreeMap<Ticket, StoreEvent>,
    // RENAME won elected_epochs
    won: Vec<ControllerEpoch>,
    // RENAME holds active_epoch
    pub(crate) holds: Option<ControllerEpoch>,
}

// RENAME name topic_name
pub(crate) fn name(record: &Record) -> String {
    match record {
        Record::Topic(topic) => topic.name.to_string(),
        other => panic!("unexpected {}", other.name()),
    }
}

impl Account {
    // RENAME of from_events
    fn of(reported: &[StoreEvent]) -> Self {
        let mut account = Self::default();
        let mut next = Offset::ZERO;
        for event in reported {
            match event {
                StoreEvent::Batch(batch) => {
                    assert_eq!(batch.base_offset, next, "offsets are contiguous");
                    next = batch.last_offset.next();
                    account.take(batch);
                }
                StoreEvent::Won { epoch } => {
                    assert!(account.won.last() < Some(epoch), "epochs increase");
                    account.won.push(*epoch);
                    account.holds = Some(*epoch);
                }
                StoreEvent::Lost { epoch } => {
                    assert_eq!(
                        account.holds.take(),
                        Some(*epoch),
                        "only the active epoch can be lost"
                    );
                }
                StoreEvent::Committed { ticket, .. }
                | StoreEvent::Cut { ticket, .. }
                | StoreEvent::Unknown { ticket } => {
                    let other = account.ends.insert(*ticket, event.clone());
                    assert!(
                        other.is_none(),
                        "a commit has one outcome: {other:?} and {event:?}"
                    );
                    account.check_end(*ticket, event, next);
                }
                StoreEvent::Session { .. } | StoreEvent::LeaderChanged { .. } => {}
                StoreEvent::Snapshot {
                    last_offset,
                    records,
                    ..
                } => {
                    let content = records.iter().map(name).collect();
                    assert!(
                        account.content.is_subset(&content),
                        "a snapshot contains all reported records"
                    );
                    assert!(*last_offset >= Offset(next.0 - 1), "offsets increase");
                    account.content = content;
                    next = last_offset.next();
                }
            }
        }
        account
    }

    // RENAME take apply_batch
    fn take(&mut self, batch: &CommittedBatch) {
        for (at, record) in (batch.base_offset.0..).zip(&batch.records) {
            self.log.push((Offset(at), batch.epoch, name(record)));
            assert!(
                self.content.insert(name(record)),
                "nothing is reported twice"
            );
        }
        let epochs: Vec<_> = self.log.iter().map(|(_, epoch, _)| *epoch).collect();
        assert!(
            epochs.is_sorted(),
            "an older epoch does not write after a newer one"
        );
    }

    pub(crate) fn count(&self, ticket: Ticket) -> usize {
        let prefix = format!("{}-", ticket.0);
        let of_ticket = |name: &&String| name.starts_with(&prefix);
        self.content.iter().filter(of_ticket).count()
    }

    /// Asserts that both instances received the same records.
    // RENAME check_agrees assert_agrees_with
    fn check_agrees(&self, other: &Self) {
        assert_eq!(self.content, other.content);
        let theirs: BTreeMap<_, _> = other
            .log
            .iter()
            .map(|(at, epoch, name)| (at, (epoch, name)))
            .collect();
        for (at, epoch, name) in &self.log {
            assert!(
                theirs.get(at).is_none_or(|other| *other == (epoch, name)),
                "two records at {at}"
            );
        }
    }

    /// Asserts that a commit's outcome is already true when it is reported.
    // RENAME check_end check_outcome
    fn check_end(&self, ticket: Ticket, end: &StoreEvent, next: Offset) {
        match end {
            StoreEvent::Committed { last_offset, .. } => {
                assert!(
                    *last_offset < next,
                    "records are reported before the outcome"
                );
                assert!(self.count(ticket) > 0, "{ticket:?} is not in the log");
            }
            StoreEvent::Cut { records, .. } => assert_eq!(self.count(ticket), *records),
            _ => {}
        }
    }
}

pub(crate) fn records(ticket: Ticket, count: usize) -> Vec<Record> {
    let record = |at: usize| {
        let name = format!("{}-{at}", ticket.0);
        TopicRecord {
            name: name.into(),
            topic_id: Uuid::from_u128(u128::from(ticket.0) * 1_000 + at as u128 + 1),
        }
        .into()
    };
    (0..count).map(record).collect()
}

// RENAME account view_of
pub(crate) fn account(cluster: &dyn Cluster, instance: usize) -> Account {
    Account::of(cluster.reported(instance))
}

// RENAME contest_all campaign_all
pub(crate) fn contest_all(cluster: &mut dyn Cluster) {
    for instance in 0..cluster.instances() {
        cluster.contest(instance);
    }
}

/// Advances time until the closure returns a value. Gives up after 20 seconds.
// RENAME look_until poll_until
pub(crate) fn look_until<T>(
    cluster: &mut dyn Cluster,
    mut look: impl FnMut(&dyn Cluster) -> Option<T>,
) -> Option<T> {
    let mut looked_at = None;
    for _ in 0..20_000 {
        let reported: Vec<_> = (0..cluster.instances())
            .map(|instance| cluster.reported(instance).len())
            .collect();
        if looked_at.as_ref() != Some(&reported) {
            if let Some(found) = look(cluster) {
                return Some(found);
            }
            looked_at = Some(reported);
        }
        cluster.pass(Duration::from_millis(1));
    }
    None
}

/// Advances time until a controller is elected, and returns its instance and epoch.
// RENAME winner wait_for_leader
pub(crate) fn winner(cluster: &mut dyn Cluster) -> (usize, ControllerEpoch) {
    let found = look_until(cluster, |cluster| {
        let held = (0..cluster.instances())
            .filter_map(|instance| Some((account(cluster, instance).holds?, instance)));
        // A deposed controller may not know it yet, so use the highest epoch.
        held.max()
    });
    match found {
        Some((epoch, instance)) => (instance, epoch),
        None => panic!("no controller was elected"),
    }
}

pub(crate) fn wait_for(cluster: &mut dyn Cluster, what: &str, done: impl Fn(&dyn Cluster) -> bool) {
    let found = look_until(cluster, |cluster| done(cluster).then_some(()));
    assert!(found.is_some(), "timed out waiting until {what}");
}

// RENAME commits_are_reported_in_order_and_to_everybody check_commit_order
pub(crate) fn commits_are_reported_in_order_and_to_everybody(cluster: &mut dyn Cluster) {
    contest_all(cluster);
    let (instance, epoch) = winner(cluster);
    for ticket in 1..=5 {
        cluster.commit(instance, epoch, Ticket(ticket), records(Ticket(ticket), 3));
    }
    wait_for(cluster, "all commits complete", |cluster| {
        account(cluster, instance).ends.len() == 5
    });
    cluster.notify_all();
    wait_for(cluster, "all instances have the records", |cluster| {
        (0..cluster.instances()).all(|instance| account(cluster, instance).content.len() == 15)
    });
    let reported = account(cluster, instance);
    let names: Vec<_> = reported
        .log
        .iter()
        .map(|(_, _, name)| name.as_str())
        .collect();
    assert_eq!(names[..4], ["1-0", "1-1", "1-2", "2-0"]);
    for other in 0..cluster.instances() {
        reported.check_agrees(&account(cluster, other));
    }
}

// RENAME an_epoch_that_has_ended_commits_nothing check_stale_epoch_is_fenced
pub(crate) fn an_epoch_that_has_ended_commits_nothing(cluster: &mut dyn Cluster) {
    contest_all(cluster);
    let (instance, epoch) = winner(cluster);
    cluster.commit(instance, epoch, Ticket(1), records(Ticket(1), 1));
    wait_for(cluster, "the first commit completes", |cluster| {
        account(cluster, instance).ends.contains_key(&Ticket(1))
    });
    cluster.depose(instance, epoch);
    wait_for(cluster, "a new controller is elected", |cluster| {
        (0..cluster.instances())
            .any(|instance| account(cluster, instance).won.last() > Some(&epoch))
    });
    // The instance may not know that it was deposed. Its commit must fail anyway.
    cluster.commit(instance, epoch, Ticket(2), records(Ticket(2), 1));
    wait_for(cluster, "the stale commit completes", |cluster| {
        account(cluster, instance).ends.contains_key(&Ticket(2))
    });
    let (instance, newer) = winner(cluster);
    assert!(newer > epoch);
    cluster.commit(instance, newer, Ticket(3), records(Ticket(3), 1));
    wait_for(
        cluster,
        "the commit of the new epoch completes",
        |cluster| account(cluster, instance).ends.contains_key(&Ticket(3)),
    );
    cluster.notify_all();
    wait_for(
        cluster,
        "all instances have the commit of the new epoch",
        |cluster| {
            (0..cluster.instances())
                .all(|instance| account(cluster, instance).count(Ticket(3)) == 1)
        },
    );
    for instance in 0..cluster.instances() {
        assert_eq!(account(cluster, instance).count(Ticket(2)), 0);
        assert_eq!(account(cluster, instance).count(Ticket(1)), 1);
    }
}

/// Commits across random controller failovers, and checks that each outcome matches the records
/// that all instances receive.
// RENAME ends_agree_with_the_log check_outcomes_match_log
pub(crate) fn ends_agree_with_the_log(cluster: &mut dyn Cluster, seed: u64, rounds: u64) {
    let mut random = seed;
    let mut below = |limit: u64| {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(99);
        (random >> 33) % limit
    };
    contest_all(cluster);
    let mut asked = Vec::new();
    for round in 0..rounds {
        let (instance, epoch) = winner(cluster);
        for one in 0..=below(3) {
            let ticket = Ticket(round * 10 + one);
            let count = usize::try_from(1 + below(4)).expect("small");
            asked.push((instance, ticket, count));
            cluster.commit(instance, epoch, ticket, records(ticket, count));
            cluster.pass(Duration::from_millis(below(4)));
        }
        if below(4) == 0 {
            cluster.depose(instance, epoch);
        }
        cluster.pass(Duration::from_millis(below(20)));
    }
    wait_for(cluster, "every commit completes", |cluster| {
        asked
            .iter()
            .all(|(instance, ticket, _)| account(cluster, *instance).ends.contains_key(ticket))
    });
    let (instance, epoch) = winner(cluster);
    cluster.commit(
        instance,
        epoch,
        Ticket(1_000_000),
        records(Ticket(1_000_000), 1),
    );
    wait_for(cluster, "the last commit completes", |cluster| {
        account(cluster, instance)
            .ends
            .contains_key(&Ticket(1_000_000))
    });
    cluster.notify_all();
    wait_for(cluster, "all instances have caught up", |cluster| {
        let counts =
            (0..cluster.instances()).map(|instance| account(cluster, instance).content.len());
        let most = counts.max();
        (0..cluster.instances())
            .all(|instance| Some(account(cluster, instance).content.len()) == most)
    });
    let reported = account(cluster, 0);
    for other in 1..cluster.instances() {
        reported.check_agrees(&account(cluster, other));
    }
    for (instance, ticket, count) in asked {
        let kept = account(cluster, 0).count(ticket);
        match account(cluster, instance).ends[&ticket] {
            StoreEvent::Committed { .. } => assert_eq!(kept, count),
            StoreEvent::Cut { records, .. } => assert_eq!(kept, records),
            _ => assert!(kept == 0 || kept == count),
        }
    }
}

pub(crate) fn node(instance: usize) -> BrokerId {
    BrokerId(1 + i32::try_from(instance).expect("few"))
}
