//! What each mode and setting makes the balancer do.

use balancer_core::Activity;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;

use super::{
    STORES, assignments, cluster_default, is_balanced, is_moving, is_replicated, replicas_on, start,
};
use crate::audit::Store;
use crate::fixture::{ConfigSource, Fixture, TOPIC};

const FULL: &str = "highwater.balancer.mode=full\n";
const REQUEST: &str = "highwater.balancer.request";
/// Six partitions that leave broker 3 empty.
const SKEWED: [&[i32]; 6] = [&[1, 2]; 6];

/// Starts three brokers, applies a setting, and creates a skewed topic.
fn skewed_cluster(store: Store, properties: &str, source: &ConfigSource) -> Fixture {
    let properties = format!("{properties}{}", source.properties_line());
    let mut fixture = start(store, (3, 3), &properties);
    fixture.apply(source);
    fixture.create_assigned(&SKEWED);
    fixture
}

fn poll_count(fixture: &Fixture) -> usize {
    let polls = fixture.observations.requests::<DescribeLogDirsRequest>(2);
    polls.len()
}

#[test]
fn new_broker_gets_its_share_and_rolling_restart_moves_nothing() {
    for store in STORES {
        let mut fixture = start(store, (3, 4), FULL);
        fixture.create_assigned(&[&[1, 2, 3][..], &[2, 3, 1], &[3, 1, 2]].repeat(4));
        fixture.start_broker(4);
        fixture.wait_until("balance", is_balanced);
        let balanced = assignments(&fixture.committed());
        assert_eq!(replicas_on(&fixture.committed(), 4), 9);
        for broker in 1..=4 {
            fixture.stop_broker(broker);
            fixture.run_for_ms(3000);
            fixture.start_broker(broker);
            fixture.wait_until("replication", |image| is_replicated(image, 3));
            assert_eq!(assignments(&fixture.committed()), balanced);
        }
        fixture.assert_no_moves_for(35);
        assert!(is_balanced(&fixture.committed()));
    }
}

#[test]
fn only_mode_full_evens_out_replicas() {
    for source in ConfigSource::for_broker_setting("highwater.balancer.mode", "full") {
        skewed_cluster(Store::Kraft, "", &source).wait_until("balance", is_balanced);
    }
    for store in STORES {
        let properties = "highwater.balancer.interval.ms=1000\n";
        let mut fixture = skewed_cluster(store, properties, &ConfigSource::Unset);
        for (mode, activity, polls) in [
            ("advise", Activity::Idle, false),
            ("off", Activity::Off, false),
            ("repair", Activity::Idle, true),
        ] {
            fixture.set_default("highwater.balancer.mode", mode);
            fixture.assert_no_moves_for(5);
            let status = fixture.status();
            assert_eq!((status.mode.as_str(), status.activity), (mode, activity));
            assert_eq!(status.advised_moves > 0, mode != "off", "{mode}");
            assert_eq!(poll_count(&fixture) > 0, polls, "{mode}");
        }
        fixture.set_default("highwater.balancer.mode", "full");
        fixture.wait_until("balance", is_balanced);
    }
}

#[test]
fn mode_in_file_applies_only_to_new_cluster() {
    for store in STORES {
        for (first, later) in [("advise", "full"), ("full", "advise")] {
            let mut fixture = start(store, (1, 1), &format!("highwater.balancer.mode={first}\n"));
            fixture.create_assigned(&[&[1]]);
            fixture.stop_broker(1);
            let line = format!("highwater.balancer.mode={later}");
            fixture.cluster.configure(0, &line);
            fixture.start_broker(1);
            fixture.run_for_ms(1000);
            assert_eq!(fixture.status().mode, first);
        }
    }
}

#[test]
fn balance_request_runs_once_and_is_removed() {
    for store in STORES {
        let properties = "highwater.balancer.settle.ms=3600000\n";
        let mut fixture = skewed_cluster(store, properties, &ConfigSource::Unset);
        fixture.set_default(REQUEST, "balance");
        fixture.wait_until("the end", |image| cluster_default(image, REQUEST).is_none());
        assert!(is_balanced(&fixture.committed()));
        let status = fixture.status();
        assert_eq!((status.request, status.unmet_request), (None, vec![]));
        let polls = poll_count(&fixture);
        fixture.assert_no_moves_for(65);
        assert_eq!(poll_count(&fixture), polls);
    }
}

#[test]
fn interval_sets_how_soon_new_topic_is_balanced() {
    let mut fixture = skewed_cluster(Store::Kraft, FULL, &ConfigSource::Unset);
    fixture.assert_no_moves_for(10);
    for source in ConfigSource::for_broker_setting("highwater.balancer.interval.ms", "500") {
        let mut fixture = skewed_cluster(Store::Kraft, FULL, &source);
        fixture.run_for_ms(2000);
        assert!(replicas_on(&fixture.committed(), 3) > 0, "{source:?}");
    }
}

#[test]
fn optional_moves_wait_until_the_cluster_has_settled() {
    for source in ConfigSource::for_broker_setting("highwater.balancer.settle.ms", "20000") {
        let properties = format!("{FULL}highwater.balancer.interval.ms=500\n");
        let mut fixture = skewed_cluster(Store::Kraft, &properties, &source);
        fixture.assert_no_moves_for(10);
        assert_eq!(fixture.status().activity, Activity::Waiting);
        fixture.wait_until("balance", is_balanced);
    }
}

#[test]
fn excluded_topic_is_not_balanced() {
    for source in ConfigSource::for_broker_setting("highwater.balancer.exclude.topics", TOPIC) {
        let properties = format!("{FULL}highwater.balancer.interval.ms=500\n");
        let mut fixture = skewed_cluster(Store::Kraft, &properties, &source);
        fixture.assert_no_moves_for(5);
        assert_eq!(replicas_on(&fixture.committed(), 3), 0);
        fixture.set_default("highwater.balancer.exclude.topics", "");
        fixture.wait_until("balance", is_balanced);
    }
}

#[test]
fn manual_reassignment_is_not_undone() {
    for store in STORES {
        let properties = format!("{FULL}highwater.balancer.interval.ms=500\n");
        let mut fixture = start(store, (3, 3), &properties);
        fixture.create_assigned(&[&[1], &[2], &[3]]);
        let partitions = (1..3).map(|partition_index| ReassignablePartition {
            partition_index,
            replicas: Some(vec![1]),
        });
        let request = AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic {
                name: TOPIC.into(),
                partitions: partitions.collect(),
            }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        assert_eq!(fixture.send(0, &request).error_code, 0);
        fixture.run_for_ms(10_000);
        assert!(!is_moving(&fixture.committed()));
        assert_eq!(assignments(&fixture.committed())[1..], [[1], [1]]);
    }
}
