//! Tests for commits that span several writes or whose responses are lost.

use std::time::Duration;

use metadata::records::PartitionChangeRecord;
use types::ControllerEpoch;

use super::{Instances, end_of, holder, large_topic, reported_records, topic_id};
use crate::tests::{Cluster, account, contest_all, records, wait_for};
use crate::{StoreEvent, Ticket};

#[test]
fn large_commit_is_split_and_reported_in_several_batches() {
    let mut instances = Instances::quiet(2, 1);
    contest_all(&mut instances);
    let (instance, epoch) = holder(&mut instances, ControllerEpoch(0));
    let records = large_topic("large", 5_000);
    instances.commit(instance, epoch, Ticket(1), records.clone());
    wait_for(&mut instances, "the commit completes", |cluster| {
        end_of(cluster.reported(instance), Ticket(1)).is_some()
    });
    assert!(matches!(
        end_of(instances.reported(instance), Ticket(1)),
        Some(StoreEvent::Committed { .. })
    ));
    let batches = instances.reported[instance]
        .iter()
        .filter(|event| matches!(event, StoreEvent::Batch(_)));
    assert!(batches.count() > 2);
    assert_eq!(reported_records(instances.reported(instance)), records);
    instances.restart(instance);
    let (successor, _) = holder(&mut instances, epoch);
    assert_eq!(
        reported_records(instances.reported(successor)).len(),
        records.len()
    );
}

/// Counts the existing `state` znodes of a topic.
// RENAME states count_state_znodes
fn states(instances: &Instances, topic: &str, partitions: i32) -> usize {
    let path = |index| format!("/brokers/topics/{topic}/partitions/{index}/state");
    let found = (0..partitions).filter(|index| instances.data(&path(*index)).is_some());
    found.count()
}

#[test]
fn large_topic_creation_is_atomic_across_failover() {
    let mut finished = 0;
    for seed in 0..5 {
        let mut instances = Instances::quiet(2, seed);
        contest_all(&mut instances);
        let (instance, epoch) = holder(&mut instances, ControllerEpoch(0));
        instances.commit(instance, epoch, Ticket(1), large_topic("large", 12_000));
        instances.pass(Duration::from_micros(500 + seed * 1_000));
        instances.delete_controller();
        let before = states(&instances, "large", 12_000);
        let (successor, newer) = holder(&mut instances, epoch);
        let found = reported_records(instances.reported(successor)).len();
        assert!(
            [0, 12_001].contains(&found),
            "seed {seed}: {found} of 12,001 records"
        );
        wait_for(&mut instances, "the commit completes", |cluster| {
            end_of(cluster.reported(instance), Ticket(1)).is_some()
        });
        match end_of(instances.reported(instance), Ticket(1)) {
            Some(StoreEvent::Cut { records, .. }) if instance != successor => {
                assert_eq!((records, found), (0, 0), "seed {seed}");
            }
            Some(StoreEvent::Committed { .. }) => assert_eq!(found, 12_001),
            _ => {}
        }
        if found > 0 {
            // Partitions that the first controller only assigned now exist and can be changed.
            let last = PartitionChangeRecord {
                topic_id: topic_id("large"),
                partition_id: 11_999,
                isr: Some(vec![1]),
                ..PartitionChangeRecord::default()
            };
            instances.commit(successor, newer, Ticket(2), vec![last.into()]);
            wait_for(&mut instances, "the commit completes", |cluster| {
                end_of(cluster.reported(successor), Ticket(2)).is_some()
            });
            let end = end_of(instances.reported(successor), Ticket(2));
            assert!(matches!(end, Some(StoreEvent::Committed { .. })), "{end:?}");
            assert_eq!(states(&instances, "large", 12_000), 12_000);
            finished += usize::from(before < 12_000);
        }
    }
    assert!(finished > 0, "some are finished by the next controller");
}

#[test]
fn commit_completes_after_its_response_is_lost() {
    for moment in 0..100 {
        let mut instances = Instances::quiet(1, moment);
        contest_all(&mut instances);
        let (instance, epoch) = holder(&mut instances, ControllerEpoch(0));
        instances.pass(Duration::from_millis(100));
        for ticket in 1..=3 {
            instances.commit(instance, epoch, Ticket(ticket), records(Ticket(ticket), 2));
        }
        instances.pass(Duration::from_micros(moment * 15));
        let client = instances.client(instance);
        instances.ensemble.disconnect(instances.now.instant, client);
        for ticket in 1..=3 {
            let ticket = Ticket(ticket);
            wait_for(&mut instances, "the commit completes", |cluster| {
                end_of(cluster.reported(instance), ticket).is_some()
            });
            let end = end_of(instances.reported(instance), ticket);
            assert!(
                matches!(end, Some(StoreEvent::Committed { .. })),
                "{moment}: {end:?}"
            );
            assert_eq!(account(&instances, instance).count(ticket), 2);
        }
        assert_eq!(
            account(&instances, instance).holds,
            Some(epoch),
            "the session and the leadership survive the disconnect"
        );
    }
}
