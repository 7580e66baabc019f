//! A topic that loses `remote.storage.enable` without the controller's validation, for example
//! because its metadata was restored from a backup, keeps its remote records.

use std::path::Path;

use environment::{Disk as _, Write};
use environment_sim::Crash;

use super::*;

/// Returns a cluster whose topic has four segments that are only remote.
fn start_on_zookeeper(brokers: usize) -> Fixture {
    let properties = format!("{SHORT_LOCAL_LOG}highwater.remote.keep.deleted.ms=0\n");
    let layout = Layout::Zookeeper(brokers);
    let mut fixture = start_with(layout, &properties, &ConfigSource::Unset);
    fixture.write_segments(TOPIC, 6);
    fixture.wait_for_uploads(4, 5);
    fixture
}

/// Restarts the cluster without the topic's settings.
fn lose_settings(mut fixture: Fixture) -> Fixture {
    let brokers = fixture.cluster.len();
    (0..brokers).for_each(|member| fixture.cluster.crash(member, Crash::Process));
    let write = Write::Set {
        path: format!("/config/topics/{TOPIC}"),
        data: r#"{"version":1,"config":{}}"#.into(),
        version: None,
    };
    let simulation = &mut fixture.cluster.simulation;
    let written = simulation.with_zookeeper(|it, now| it.write_as_operator(now, &[write]));
    written.expect("the znode exists");
    fixture.run_for_ms(30_000);
    fixture.start();
    fixture.run_for_ms(10_000);
    fixture
}

#[test]
fn remote_records_survive_until_tiering_is_enabled_again() {
    let mut fixture = lose_settings(start_on_zookeeper(1));
    let error = fixture.try_alter_config(TOPIC_RESOURCE, TIERED.0, TIERED.1);
    assert_eq!(error.0, 0);
    fixture.run_for_ms(3000);
    assert_eq!(fixture.remote_segments(), 5);
    assert!(fixture.fetches_records(TOPIC, 0));
    assert_eq!(fixture.problems(), "");
}

#[test]
fn remote_records_stay_readable_and_the_missing_setting_is_reported() {
    let mut fixture = lose_settings(start_on_zookeeper(1));
    assert_eq!(fixture.list_offset(TOPIC, -2), (0, 0));
    assert_eq!(fixture.list_offset(TOPIC, START_TIME_MS), (0, 0));
    assert!(fixture.fetches_records(TOPIC, 0));
    assert!(
        fixture
            .problems()
            .starts_with("0 remote_storage_not_enabled ")
    );
}

#[test]
fn remote_records_are_deleted_after_consent() {
    let mut fixture = lose_settings(start_on_zookeeper(1));
    fixture.try_alter_config(TOPIC_RESOURCE, "remote.log.delete.on.disable", "true");
    fixture.time_until(|it| it.remote_segments() == 0);
    assert_eq!(fixture.list_offset(TOPIC, -2), (0, 4));
    assert_eq!(fixture.problems(), "");
}

#[test]
fn new_replica_takes_over_the_remote_records() {
    let mut fixture = lose_settings(start_on_zookeeper(2));
    fixture.reassign(&[2]);
    fixture.first_broker = 1;
    fixture.time_until(|it| it.fetches_records(TOPIC, 0));
    fixture.run_for_ms(3000);
    assert_eq!(fixture.remote_segments(), 5);
}

#[test]
fn log_that_kafka_has_tiered_keeps_its_remote_records() {
    let mut fixture = start_on_zookeeper(1);
    fixture.cluster.crash(0, Crash::Process);
    // Kafka writes no marker.
    let marker = format!("/data/{TOPIC}-0/remote-records");
    fixture
        .disk()
        .remove_file(Path::new(&marker))
        .expect("it exists");
    fixture.run_for_ms(30_000);
    fixture.start();
    fixture.run_for_ms(10_000);
    assert!(lose_settings(fixture).fetches_records(TOPIC, 0));
}
