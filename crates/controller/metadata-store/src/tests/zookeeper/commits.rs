//! Tests for commits that span several writes or whose responses are lost.

use std::time::Duration;

use metadata::records::PartitionChangeRecord;
use types::ControllerEpoch;

use super::{
    ZookeeperCluster, large_topic, outcome_of, reported_records, topic_id, wait_for_controller,
};
use crate::tests::{TestCluster, campaign_all, records, view_of, wait_for};
use crate::{StoreEvent, Ticket};

#[test]
fn large_commit_is_split_and_reported_in_several_batches() {
    let mut test_cluster = ZookeeperCluster::without_faults(2, 1);
    campaign_all(&mut test_cluster);
    let (instance, epoch) = wait_for_controller(&mut test_cluster, ControllerEpoch(0));
    let records = large_topic("large", 5_000);
    test_cluster.commit(instance, epoch, Ticket(1), records.clone());
    wait_for(&mut test_cluster, "the commit completes", |cluster| {
        outcome_of(cluster.events(instance), Ticket(1)).is_some()
    });
    assert!(matches!(
        outcome_of(test_cluster.events(instance), Ticket(1)),
        Some(StoreEvent::Committed { .. })
    ));
    let batches = test_cluster.events[instance]
        .iter()
        .filter(|event| matches!(event, StoreEvent::Batch(_)));
    assert!(batches.count() > 2);
    assert_eq!(reported_records(test_cluster.events(instance)), records);
    test_cluster.restart(instance);
    let (successor, _) = wait_for_controller(&mut test_cluster, epoch);
    assert_eq!(
        reported_records(test_cluster.events(successor)).len(),
        records.len()
    );
}

fn count_state_znodes(test_cluster: &ZookeeperCluster, topic: &str, partitions: i32) -> usize {
    let path = |index| format!("/brokers/topics/{topic}/partitions/{index}/state");
    let count = (0..partitions).filter(|index| test_cluster.znode(&path(*index)).is_some());
    count.count()
}

#[test]
#[ignore = "slow"]
fn large_topic_creation_is_atomic_across_failover() {
    let mut finished = 0;
    for seed in 0..5 {
        let mut test_cluster = ZookeeperCluster::without_faults(2, seed);
        campaign_all(&mut test_cluster);
        let (instance, epoch) = wait_for_controller(&mut test_cluster, ControllerEpoch(0));
        test_cluster.commit(instance, epoch, Ticket(1), large_topic("large", 12_000));
        test_cluster.advance(Duration::from_micros(500 + seed * 1_000));
        test_cluster.delete_controller();
        let before = count_state_znodes(&test_cluster, "large", 12_000);
        let (successor, newer) = wait_for_controller(&mut test_cluster, epoch);
        let count = reported_records(test_cluster.events(successor)).len();
        assert!(
            [0, 12_001].contains(&count),
            "seed {seed}: {count} of 12,001 records"
        );
        wait_for(&mut test_cluster, "the commit completes", |cluster| {
            outcome_of(cluster.events(instance), Ticket(1)).is_some()
        });
        match outcome_of(test_cluster.events(instance), Ticket(1)) {
            Some(StoreEvent::PartiallyCommitted { records, .. }) if instance != successor => {
                assert_eq!((records, count), (0, 0), "seed {seed}");
            }
            Some(StoreEvent::Committed { .. }) => assert_eq!(count, 12_001),
            _ => {}
        }
        if count > 0 {
            // Partitions that the first controller only assigned now exist and can be changed.
            let last = PartitionChangeRecord {
                topic_id: topic_id("large"),
                partition_id: 11_999,
                isr: Some(vec![1]),
                ..PartitionChangeRecord::default()
            };
            test_cluster.commit(successor, newer, Ticket(2), vec![last.into()]);
            wait_for(&mut test_cluster, "the commit completes", |cluster| {
                outcome_of(cluster.events(successor), Ticket(2)).is_some()
            });
            let outcome = outcome_of(test_cluster.events(successor), Ticket(2));
            assert!(
                matches!(outcome, Some(StoreEvent::Committed { .. })),
                "{outcome:?}"
            );
            assert_eq!(count_state_znodes(&test_cluster, "large", 12_000), 12_000);
            finished += usize::from(before < 12_000);
        }
    }
    assert!(finished > 0, "some are finished by the next controller");
}

#[test]
fn commit_completes_after_its_response_is_lost() {
    for step in 0..100 {
        let mut test_cluster = ZookeeperCluster::without_faults(1, step);
        campaign_all(&mut test_cluster);
        let (instance, epoch) = wait_for_controller(&mut test_cluster, ControllerEpoch(0));
        test_cluster.advance(Duration::from_millis(100));
        for ticket in 1..=3 {
            test_cluster.commit(instance, epoch, Ticket(ticket), records(Ticket(ticket), 2));
        }
        test_cluster.advance(Duration::from_micros(step * 15));
        let client = test_cluster.client(instance);
        test_cluster
            .zookeeper
            .disconnect(test_cluster.now.instant, client);
        for ticket in 1..=3 {
            let ticket = Ticket(ticket);
            wait_for(&mut test_cluster, "the commit completes", |cluster| {
                outcome_of(cluster.events(instance), ticket).is_some()
            });
            let outcome = outcome_of(test_cluster.events(instance), ticket);
            assert!(
                matches!(outcome, Some(StoreEvent::Committed { .. })),
                "{step}: {outcome:?}"
            );
            assert_eq!(view_of(&test_cluster, instance).count(ticket), 2);
        }
        assert_eq!(
            view_of(&test_cluster, instance).active_epoch,
            Some(epoch),
            "the session and the leadership survive the disconnect"
        );
    }
}
