//! What each mode and setting makes the balancer do.

use balancer_core::Activity;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use scenarios::{ConfigSource, Fixture, STORES, Store, TOPIC, reassign_request};

use super::{
    assert_no_moves_for, assignments, balancer_status, cluster_default, create_assigned,
    is_balanced, is_moving, is_replicated, replicas_on, start, start_broker, stop_broker,
    wait_for_image,
};

const FULL: &str = "highwater.balancer.mode=full\n";
const REQUEST: &str = "highwater.balancer.request";
/// Six partitions that leave broker 3 empty.
const SKEWED: [&[i32]; 6] = [&[1, 2]; 6];

/// Starts three brokers, applies a setting, and creates a skewed topic.
fn skewed_cluster(store: Store, properties: &str, source: &ConfigSource) -> Fixture {
    let properties = format!("{properties}{}", source.properties_line());
    let mut fixture = start(store, (3, 3), &properties);
    fixture.apply(source);
    create_assigned(&mut fixture, &SKEWED);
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
        create_assigned(
            &mut fixture,
            &[&[1, 2, 3][..], &[2, 3, 1], &[3, 1, 2]].repeat(4),
        );
        start_broker(&mut fixture, 4);
        wait_for_image(&mut fixture, "balance", is_balanced);
        let balanced = assignments(&fixture.image());
        assert_eq!(replicas_on(&fixture.image(), 4), 9);
        for broker in 1..=4 {
            stop_broker(&mut fixture, broker);
            fixture.run_for_ms(3000);
            start_broker(&mut fixture, broker);
            wait_for_image(&mut fixture, "replication", |image| is_replicated(image, 3));
            assert_eq!(assignments(&fixture.image()), balanced);
        }
        assert_no_moves_for(&mut fixture, 35);
        assert!(is_balanced(&fixture.image()));
    }
}

#[test]
fn only_mode_full_evens_out_replicas() {
    for source in ConfigSource::for_broker_setting("highwater.balancer.mode", "full") {
        let mut fixture = skewed_cluster(Store::Kraft, "", &source);
        wait_for_image(&mut fixture, "balance", is_balanced);
    }
    for store in STORES {
        let properties = "highwater.balancer.interval.ms=1000\n";
        let mut fixture = skewed_cluster(store, properties, &ConfigSource::Unset);
        for (mode, activity, polls) in [
            ("advise", Activity::Idle, false),
            ("off", Activity::Off, false),
            ("repair", Activity::Idle, true),
        ] {
            fixture.set_cluster_default("highwater.balancer.mode", mode);
            assert_no_moves_for(&mut fixture, 5);
            let status = balancer_status(&mut fixture);
            assert_eq!((status.mode.as_str(), status.activity), (mode, activity));
            assert_eq!(status.advised_moves > 0, mode != "off", "{mode}");
            assert_eq!(poll_count(&fixture) > 0, polls, "{mode}");
        }
        fixture.set_cluster_default("highwater.balancer.mode", "full");
        wait_for_image(&mut fixture, "balance", is_balanced);
    }
}

#[test]
fn mode_in_file_applies_only_to_new_cluster() {
    for store in STORES {
        for (first, later) in [("advise", "full"), ("full", "advise")] {
            let mut fixture = start(store, (1, 1), &format!("highwater.balancer.mode={first}\n"));
            create_assigned(&mut fixture, &[&[1]]);
            stop_broker(&mut fixture, 1);
            let line = format!("highwater.balancer.mode={later}");
            fixture.cluster.configure(0, &line);
            start_broker(&mut fixture, 1);
            fixture.run_for_ms(1000);
            assert_eq!(balancer_status(&mut fixture).mode, first);
        }
    }
}

#[test]
fn balance_request_runs_once_and_is_removed() {
    for store in STORES {
        let properties = "highwater.balancer.settle.ms=3600000\n";
        let mut fixture = skewed_cluster(store, properties, &ConfigSource::Unset);
        fixture.set_cluster_default(REQUEST, "balance");
        wait_for_image(&mut fixture, "the end", |image| {
            cluster_default(image, REQUEST).is_none()
        });
        assert!(is_balanced(&fixture.image()));
        let status = balancer_status(&mut fixture);
        assert_eq!((status.request, status.unmet_request), (None, vec![]));
        let polls = poll_count(&fixture);
        assert_no_moves_for(&mut fixture, 65);
        assert_eq!(poll_count(&fixture), polls);
    }
}

#[test]
fn interval_sets_how_soon_new_topic_is_balanced() {
    let mut fixture = skewed_cluster(Store::Kraft, FULL, &ConfigSource::Unset);
    assert_no_moves_for(&mut fixture, 10);
    for source in ConfigSource::for_broker_setting("highwater.balancer.interval.ms", "500") {
        let mut fixture = skewed_cluster(Store::Kraft, FULL, &source);
        fixture.run_for_ms(2000);
        assert!(replicas_on(&fixture.image(), 3) > 0, "{source:?}");
    }
}

#[test]
fn optional_moves_wait_until_the_cluster_has_settled() {
    for source in ConfigSource::for_broker_setting("highwater.balancer.settle.ms", "20000") {
        let properties = format!("{FULL}highwater.balancer.interval.ms=500\n");
        let mut fixture = skewed_cluster(Store::Kraft, &properties, &source);
        assert_no_moves_for(&mut fixture, 10);
        assert_eq!(balancer_status(&mut fixture).activity, Activity::Waiting);
        wait_for_image(&mut fixture, "balance", is_balanced);
    }
}

#[test]
fn excluded_topic_is_not_balanced() {
    for source in ConfigSource::for_broker_setting("highwater.balancer.exclude.topics", TOPIC) {
        let properties = format!("{FULL}highwater.balancer.interval.ms=500\n");
        let mut fixture = skewed_cluster(Store::Kraft, &properties, &source);
        assert_no_moves_for(&mut fixture, 5);
        assert_eq!(replicas_on(&fixture.image(), 3), 0);
        fixture.set_cluster_default("highwater.balancer.exclude.topics", "");
        wait_for_image(&mut fixture, "balance", is_balanced);
    }
}

#[test]
fn manual_reassignment_is_not_undone() {
    for store in STORES {
        let properties = format!("{FULL}highwater.balancer.interval.ms=500\n");
        let mut fixture = start(store, (3, 3), &properties);
        create_assigned(&mut fixture, &[&[1], &[2], &[3]]);
        let request = reassign_request(TOPIC, &[1, 2], &[1]);
        assert_eq!(fixture.send(0, &request).error_code, 0);
        fixture.run_for_ms(10_000);
        assert!(!is_moving(&fixture.image()));
        assert_eq!(assignments(&fixture.image())[1..], [[1], [1]]);
    }
}
