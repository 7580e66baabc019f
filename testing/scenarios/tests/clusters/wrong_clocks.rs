//! Nodes start with clocks that differ by more than the retention.

use std::time::Duration;

use environment_sim::NetworkSettings;
use scenarios::{Fixture, Layout, TOPIC, TOPIC_RESOURCE};

use crate::ledger::{SHORT_RETENTION, Setup, leader, setups, start_ledger, stored, write};
use crate::restored_groups::{commit_offset, committed_offset};

const MONTH_MS: i64 = 30 * 86_400_000;

fn restart_with_clock(fixture: &mut Fixture, members: &[usize], error_ms: i64) {
    for &member in members {
        fixture.stop_node(member);
        let process = fixture.cluster.process(member);
        (fixture.cluster.simulation).set_wall_error_ms(process, error_ms);
        fixture.start_node(member);
    }
}

/// Starts a cluster whose only replica and group coordinator are on member 1.
fn start_on_one_broker(setup: Setup) -> Fixture {
    let properties = format!("{SHORT_RETENTION}offsets.retention.check.interval.ms=1000\n");
    let mut fixture = start_ledger(1, setup, &properties);
    fixture.create_assigned_topic("__consumer_offsets", &[&[2]], &[]);
    fixture.reassign(TOPIC, &[2]);
    write(&mut fixture, 1);
    commit_offset(&mut fixture, 1);
    fixture
}

#[test]
fn broker_whose_clock_is_ahead_deletes_nothing_early() {
    for setup in setups().filter(|it| it.has_elr) {
        let fixture = &mut start_on_one_broker(setup);
        restart_with_clock(fixture, &[1], MONTH_MS);
        fixture.run_for_secs(90);
        assert_eq!(leader(fixture), Some(1));
        assert_eq!(stored(fixture, 1), [0, 1]);
        assert_eq!(committed_offset(fixture).0, 1);
    }
}

#[test]
fn node_whose_clock_is_behind_delays_no_retention() {
    let fixture = &mut start_on_one_broker(setups().next().unwrap());
    restart_with_clock(fixture, &[1, 2, 3], MONTH_MS);
    fixture.run_for_secs(90);
    assert_eq!(stored(fixture, 1), [0; 0]);
}

#[test]
fn node_whose_clock_is_ahead_deletes_nothing_when_it_becomes_the_controller() {
    for layout in [Layout::Combined(3), Layout::Zookeeper(3)] {
        let fixture = &mut Fixture::new(layout, "log.retention.check.interval.ms=20\n");
        fixture.start();
        fixture.create_assigned_topic(TOPIC, &[&[1]], &[]);
        write(fixture, 0);
        restart_with_clock(fixture, &[0], MONTH_MS);
        fixture.run_for_secs(60);
        // A new controller then hears from its own broker long before the others.
        fixture.cluster.simulation.set_network(NetworkSettings {
            delay_min: Duration::from_millis(100),
            delay_max: Duration::from_millis(100),
            ..NetworkSettings::default()
        });
        for _ in 0..30 {
            let active = fixture.active_controller();
            if active == 0 {
                break;
            }
            fixture.stop_node(active);
            fixture.run_for_secs(15);
            fixture.start_node(active);
            fixture.run_for_secs(15);
        }
        assert_eq!(fixture.active_controller(), 0);
        assert_eq!(stored(fixture, 0), [0]);
    }
}

#[test]
fn clocks_of_stopped_brokers_delay_no_retention() {
    let fixture = &mut start_on_one_broker(setups().next().unwrap());
    restart_with_clock(fixture, &[2, 3], -MONTH_MS);
    fixture.run_for_secs(10);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "60000");
    [2, 3].into_iter().for_each(|it| fixture.stop_node(it));
    fixture.run_for_secs(120);
    assert_eq!(stored(fixture, 1), [0; 0]);
}

#[test]
fn node_whose_clock_is_ahead_deletes_nothing_when_it_is_alone() {
    let layout = Layout::Mixed {
        nodes: 2,
        voters: 1,
    };
    let fixture = &mut Fixture::new(layout, SHORT_RETENTION);
    fixture.start();
    fixture.create_assigned_topic(TOPIC, &[&[1]], &[]);
    write(fixture, 0);
    restart_with_clock(fixture, &[0], MONTH_MS);
    fixture.run_for_secs(60);
    fixture.stop_node(1);
    fixture.run_for_secs(60);
    assert_eq!(stored(fixture, 0), [0]);
}
