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
pub(crate) trait TestCluster {
    fn instance_count(&self) -> usize;
    fn campaign(&mut self, instance: usize);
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
    fn advance(&mut self, time: Duration);
    fn events(&self, instance: usize) -> &[StoreEvent];
    /// Ensures that every instance receives all committed records. This is needed for stores that
    /// report earlier records only to a newly elected controller.
    fn catch_up_all(&mut self) {}
}

/// The state derived from one instance's events. Building it checks the store's invariants.
#[derive(Default)]
pub(crate) struct InstanceView {
    pub(crate) log: Vec<(Offset, ControllerEpoch, String)>,
    /// Names of all topics received in batches or snapshots.
    topics: BTreeSet<String>,
    pub(crate) outcomes: BTreeMap<Ticket, StoreEvent>,
    elected_epochs: Vec<ControllerEpoch>,
    pub(crate) active_epoch: Option<ControllerEpoch>,
}

pub(crate) fn topic_name(record: &Record) -> String {
    match record {
        Record::Topic(topic) => topic.name.to_string(),
        other => panic!("unexpected {}", other.name()),
    }
}

impl InstanceView {
    fn from_events(reported: &[StoreEvent]) -> Self {
        let mut view = Self::default();
        let mut next = Offset::ZERO;
        for event in reported {
            match event {
                StoreEvent::Batch(batch) => {
                    assert_eq!(batch.base_offset, next, "offsets are contiguous");
                    next = batch.last_offset.next();
                    view.apply_batch(batch);
                }
                StoreEvent::Elected { epoch } => {
                    assert!(view.elected_epochs.last() < Some(epoch), "epochs increase");
                    view.elected_epochs.push(*epoch);
                    view.active_epoch = Some(*epoch);
                }
                StoreEvent::LeadershipLost { epoch } => {
                    assert_eq!(
                        view.active_epoch.take(),
                        Some(*epoch),
                        "only the active epoch can be lost"
                    );
                }
                StoreEvent::Committed { ticket, .. }
                | StoreEvent::PartiallyCommitted { ticket, .. }
                | StoreEvent::OutcomeUnknown { ticket } => {
                    let other = view.outcomes.insert(*ticket, event.clone());
                    assert!(
                        other.is_none(),
                        "a commit has one outcome: {other:?} and {event:?}"
                    );
                    view.check_outcome(*ticket, event, next);
                }
                StoreEvent::Session { .. }
                | StoreEvent::LeaderChanged { .. }
                | StoreEvent::ExternalRequest(_) => {}
                StoreEvent::Snapshot {
                    last_offset,
                    records,
                    ..
                } => {
                    let content = records.iter().map(topic_name).collect();
                    assert!(
                        view.topics.is_subset(&content),
                        "a snapshot contains all reported records"
                    );
                    assert!(*last_offset >= Offset(next.0 - 1), "offsets increase");
                    view.topics = content;
                    next = last_offset.next();
                }
            }
        }
        view
    }

    fn apply_batch(&mut self, batch: &CommittedBatch) {
        for (at, record) in (batch.base_offset.0..).zip(&batch.records) {
            self.log.push((Offset(at), batch.epoch, topic_name(record)));
            assert!(
                self.topics.insert(topic_name(record)),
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
        let has_prefix = |name: &&String| name.starts_with(&prefix);
        self.topics.iter().filter(has_prefix).count()
    }

    /// Asserts that both instances received the same records.
    fn assert_agrees_with(&self, other: &Self) {
        assert_eq!(self.topics, other.topics);
        let other_log: BTreeMap<_, _> = other
            .log
            .iter()
            .map(|(at, epoch, name)| (at, (epoch, name)))
            .collect();
        for (at, epoch, name) in &self.log {
            assert!(
                other_log
                    .get(at)
                    .is_none_or(|other| *other == (epoch, name)),
                "two records at {at}"
            );
        }
    }

    /// Asserts that a commit's outcome agrees with the records that were reported before it.
    fn check_outcome(&self, ticket: Ticket, end: &StoreEvent, next: Offset) {
        match end {
            StoreEvent::Committed { last_offset, .. } => {
                assert!(
                    *last_offset < next,
                    "records are reported before the outcome"
                );
                assert!(self.count(ticket) > 0, "{ticket:?} is not in the log");
            }
            StoreEvent::PartiallyCommitted { records, .. } => {
                assert_eq!(self.count(ticket), *records)
            }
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

pub(crate) fn view_of(cluster: &dyn TestCluster, instance: usize) -> InstanceView {
    InstanceView::from_events(cluster.events(instance))
}

pub(crate) fn campaign_all(cluster: &mut dyn TestCluster) {
    for instance in 0..cluster.instance_count() {
        cluster.campaign(instance);
    }
}

/// Advances time until the closure returns a value. Gives up after 20 seconds.
pub(crate) fn poll_until<T>(
    cluster: &mut dyn TestCluster,
    mut poll: impl FnMut(&dyn TestCluster) -> Option<T>,
) -> Option<T> {
    let mut last_polled = None;
    for _ in 0..20_000 {
        let reported: Vec<_> = (0..cluster.instance_count())
            .map(|instance| cluster.events(instance).len())
            .collect();
        if last_polled.as_ref() != Some(&reported) {
            if let Some(result) = poll(cluster) {
                return Some(result);
            }
            last_polled = Some(reported);
        }
        cluster.advance(Duration::from_millis(1));
    }
    None
}

/// Advances time until a controller is elected, and returns its instance and epoch.
pub(crate) fn wait_for_leader(cluster: &mut dyn TestCluster) -> (usize, ControllerEpoch) {
    let result = poll_until(cluster, |cluster| {
        let active = (0..cluster.instance_count())
            .filter_map(|instance| Some((view_of(cluster, instance).active_epoch?, instance)));
        // A deposed controller may not know it yet, so use the highest epoch.
        active.max()
    });
    match result {
        Some((epoch, instance)) => (instance, epoch),
        None => panic!("no controller was elected"),
    }
}

pub(crate) fn wait_for(
    cluster: &mut dyn TestCluster,
    description: &str,
    done: impl Fn(&dyn TestCluster) -> bool,
) {
    let result = poll_until(cluster, |cluster| done(cluster).then_some(()));
    assert!(result.is_some(), "timed out waiting until {description}");
}

pub(crate) fn check_commit_order(cluster: &mut dyn TestCluster) {
    campaign_all(cluster);
    let (instance, epoch) = wait_for_leader(cluster);
    for ticket in 1..=5 {
        cluster.commit(instance, epoch, Ticket(ticket), records(Ticket(ticket), 3));
    }
    wait_for(cluster, "all commits complete", |cluster| {
        view_of(cluster, instance).outcomes.len() == 5
    });
    cluster.catch_up_all();
    wait_for(cluster, "all instances have the records", |cluster| {
        (0..cluster.instance_count()).all(|instance| view_of(cluster, instance).topics.len() == 15)
    });
    let reported = view_of(cluster, instance);
    let names: Vec<_> = reported
        .log
        .iter()
        .map(|(_, _, name)| name.as_str())
        .collect();
    assert_eq!(names[..4], ["1-0", "1-1", "1-2", "2-0"]);
    for other in 0..cluster.instance_count() {
        reported.assert_agrees_with(&view_of(cluster, other));
    }
}

pub(crate) fn check_stale_epoch_is_fenced(cluster: &mut dyn TestCluster) {
    campaign_all(cluster);
    let (instance, epoch) = wait_for_leader(cluster);
    cluster.commit(instance, epoch, Ticket(1), records(Ticket(1), 1));
    wait_for(cluster, "the first commit completes", |cluster| {
        view_of(cluster, instance).outcomes.contains_key(&Ticket(1))
    });
    cluster.depose(instance, epoch);
    wait_for(cluster, "a new controller is elected", |cluster| {
        (0..cluster.instance_count())
            .any(|instance| view_of(cluster, instance).elected_epochs.last() > Some(&epoch))
    });
    // The instance may not know that it was deposed. Its commit must fail anyway.
    cluster.commit(instance, epoch, Ticket(2), records(Ticket(2), 1));
    wait_for(cluster, "the stale commit completes", |cluster| {
        view_of(cluster, instance).outcomes.contains_key(&Ticket(2))
    });
    let (instance, newer) = wait_for_leader(cluster);
    assert!(newer > epoch);
    cluster.commit(instance, newer, Ticket(3), records(Ticket(3), 1));
    wait_for(
        cluster,
        "the commit of the new epoch completes",
        |cluster| view_of(cluster, instance).outcomes.contains_key(&Ticket(3)),
    );
    cluster.catch_up_all();
    wait_for(
        cluster,
        "all instances have the commit of the new epoch",
        |cluster| {
            (0..cluster.instance_count())
                .all(|instance| view_of(cluster, instance).count(Ticket(3)) == 1)
        },
    );
    for instance in 0..cluster.instance_count() {
        assert_eq!(view_of(cluster, instance).count(Ticket(2)), 0);
        assert_eq!(view_of(cluster, instance).count(Ticket(1)), 1);
    }
}

/// Commits across random controller failovers, and checks that each outcome matches the records
/// that all instances receive.
pub(crate) fn check_outcomes_match_log(cluster: &mut dyn TestCluster, seed: u64, rounds: u64) {
    let mut random = seed;
    let mut below = |limit: u64| {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(99);
        (random >> 33) % limit
    };
    campaign_all(cluster);
    let mut submitted = Vec::new();
    for round in 0..rounds {
        let (instance, epoch) = wait_for_leader(cluster);
        for one in 0..=below(3) {
            let ticket = Ticket(round * 10 + one);
            let count = usize::try_from(1 + below(4)).expect("small");
            submitted.push((instance, ticket, count));
            cluster.commit(instance, epoch, ticket, records(ticket, count));
            cluster.advance(Duration::from_millis(below(4)));
        }
        if below(4) == 0 {
            cluster.depose(instance, epoch);
        }
        cluster.advance(Duration::from_millis(below(20)));
    }
    wait_for(cluster, "every commit completes", |cluster| {
        submitted
            .iter()
            .all(|(instance, ticket, _)| view_of(cluster, *instance).outcomes.contains_key(ticket))
    });
    let (instance, epoch) = wait_for_leader(cluster);
    cluster.commit(
        instance,
        epoch,
        Ticket(1_000_000),
        records(Ticket(1_000_000), 1),
    );
    wait_for(cluster, "the last commit completes", |cluster| {
        view_of(cluster, instance)
            .outcomes
            .contains_key(&Ticket(1_000_000))
    });
    cluster.catch_up_all();
    wait_for(cluster, "all instances have caught up", |cluster| {
        let counts =
            (0..cluster.instance_count()).map(|instance| view_of(cluster, instance).topics.len());
        let most = counts.max();
        (0..cluster.instance_count())
            .all(|instance| Some(view_of(cluster, instance).topics.len()) == most)
    });
    let reported = view_of(cluster, 0);
    for other in 1..cluster.instance_count() {
        reported.assert_agrees_with(&view_of(cluster, other));
    }
    for (instance, ticket, count) in submitted {
        let committed = view_of(cluster, 0).count(ticket);
        match view_of(cluster, instance).outcomes[&ticket] {
            StoreEvent::Committed { .. } => assert_eq!(committed, count),
            StoreEvent::PartiallyCommitted { records, .. } => assert_eq!(committed, records),
            _ => assert!(committed == 0 || committed == count),
        }
    }
}

pub(crate) fn node(instance: usize) -> BrokerId {
    BrokerId(1 + i32::try_from(instance).expect("few"))
}
