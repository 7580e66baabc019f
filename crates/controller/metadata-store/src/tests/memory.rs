//! Runs the contract tests on the in-memory store.

use std::time::Duration;

use metadata::Record;
use types::{ControllerEpoch, Instant, Now, Timestamp};

use super::{
    TestCluster, check_commit_order, check_outcomes_match_log, check_stale_epoch_is_fenced, node,
    records,
};
use crate::{Effects, Memory, MemoryFaults, Store, StoreEvent, Ticket};

struct MemoryCluster {
    now: Now,
    instances: Vec<Memory>,
    events: Vec<Vec<StoreEvent>>,
}

impl MemoryCluster {
    fn new(count: usize, faults: MemoryFaults, seed: u64) -> Self {
        let members: Vec<_> = (0..count).map(node).collect();
        let now = Now {
            instant: Instant(1),
            wall: Timestamp(1),
        };
        Self {
            now,
            instances: Memory::cluster(&members, faults, seed),
            events: vec![Vec::new(); count],
        }
    }

    fn with_store(&mut self, instance: usize, call: impl FnOnce(&mut Memory, Now, &mut Effects)) {
        let mut effects = Effects::default();
        call(&mut self.instances[instance], self.now, &mut effects);
        assert!(effects.outputs.is_empty(), "the memory store does no I/O");
        self.events[instance].append(&mut effects.events);
    }
}

impl TestCluster for MemoryCluster {
    fn instance_count(&self) -> usize {
        self.instances.len()
    }

    fn campaign(&mut self, instance: usize) {
        self.with_store(instance, |store, now, effects| store.campaign(now, effects));
    }

    fn commit(
        &mut self,
        instance: usize,
        epoch: ControllerEpoch,
        ticket: Ticket,
        records: Vec<Record>,
    ) {
        self.with_store(instance, |store, now, effects| {
            store.commit(now, epoch, ticket, records, effects)
        });
    }

    fn depose(&mut self, instance: usize, _epoch: ControllerEpoch) {
        self.instances[instance].depose(self.now.instant);
    }

    fn advance(&mut self, time: Duration) {
        self.now.instant = self.now.instant + time;
        for instance in 0..self.instance_count() {
            self.with_store(instance, |store, now, effects| store.tick(now, effects));
        }
    }

    fn events(&self, instance: usize) -> &[StoreEvent] {
        &self.events[instance]
    }
}

#[test]
fn commits_are_reported_in_order() {
    check_commit_order(&mut MemoryCluster::new(3, MemoryFaults::default(), 1));
}

#[test]
fn stale_epoch_commits_nothing() {
    check_stale_epoch_is_fenced(&mut MemoryCluster::new(3, MemoryFaults::default(), 2));
    check_stale_epoch_is_fenced(&mut MemoryCluster::new(1, MemoryFaults::default(), 2));
}

#[test]
fn commit_outcomes_match_log_under_fault_injection() {
    for seed in 0..60 {
        let faults = MemoryFaults {
            delay_max: Duration::from_millis(seed % 30),
            partial_one_in: seed % 5,
            unknown_one_in: seed % 7,
        };
        check_outcomes_match_log(&mut MemoryCluster::new(3, faults, seed), seed, 40);
    }
}

#[test]
fn restarted_leader_rejoins_as_standby_with_full_log() {
    let mut cluster = MemoryCluster::new(2, MemoryFaults::default(), 3);
    for instance in 0..2 {
        cluster.campaign(instance);
    }
    let epoch = ControllerEpoch(1);
    cluster.commit(0, epoch, Ticket(1), records(Ticket(1), 1));
    cluster.instances[0].leave(cluster.now.instant);
    cluster.commit(0, epoch, Ticket(2), records(Ticket(2), 1));
    // The leader gets the events first.
    cluster.advance(Duration::from_millis(1));
    cluster.advance(Duration::from_millis(1));
    let reported = std::mem::take(&mut cluster.events[0]);
    let is_empty_commit =
        |event: &StoreEvent| matches!(event, StoreEvent::PartiallyCommitted { records: 0, .. });
    assert!(reported.iter().any(is_empty_commit), "{reported:?}");
    let batches = |events: &[StoreEvent]| {
        let batch = |event: &&StoreEvent| matches!(event, StoreEvent::Batch(_));
        events.iter().filter(batch).count()
    };
    assert_eq!(
        batches(&reported),
        2,
        "first batch, before and after the restart"
    );
    let is_elected =
        |event: &StoreEvent| matches!(event, StoreEvent::Elected { epoch } if epoch.0 == 2);
    assert!(cluster.events[1].iter().any(is_elected));
}
