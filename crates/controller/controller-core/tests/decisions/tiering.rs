//! Validation of tiered topics, restores and the catalogue of remote segments.

use std::sync::Arc;

use controller_core::{
    AlterOptions, ClusterSettings, ConfigAlteration, ConfigOperation, CreatePartitionsError,
    DeleteTopicError, NewPartitions, NewTopic, decide_create_partitions, decide_create_topics,
    decide_delete_topics, decide_incremental_alter_configs,
};
use metadata::ConfigResource;
use metadata::internal_topics::{CONSUMER_OFFSETS, REMOTE_LOG_METADATA as CATALOGUE};
use settings::{BrokerConfig, Properties};
use types::LeaderEpoch;

use crate::cluster::{Simulation, settings};

const TIERED: &str = "remote.storage.enable=true";
const RESTORE: &str = "highwater.remote.restore.from=old:lZ6vvmajTWKDBUTV6SQAtQ:12";

fn cluster_with(file: &str) -> Simulation {
    let properties = Properties::parse(file).expect("well formed");
    let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("valid");
    let mut simulation = Simulation::with_brokers(1);
    simulation.settings = ClusterSettings {
        node_config: Some(Arc::new(config)),
        ..settings()
    };
    simulation
}

fn cluster() -> Simulation {
    cluster_with("remote.log.storage.system.enable=true\nhighwater.remote.url=file:///remote")
}

/// Parses settings that are separated by spaces. A key without a value is deleted.
fn parse(settings: &str) -> impl Iterator<Item = (String, Option<String>)> {
    settings
        .split_whitespace()
        .map(|it| match it.split_once('=') {
            Some((key, value)) => (key.to_owned(), Some(value.to_owned())),
            None => (it.to_owned(), None),
        })
}

fn create(simulation: &mut Simulation, name: &str, settings: &str) -> Result<(), String> {
    let topic = NewTopic {
        name: name.to_owned(),
        id: simulation.topic_id(),
        configs: parse(settings).collect(),
        ..NewTopic::default()
    };
    let decision = decide_create_topics(simulation.cluster(), &[topic], false);
    let result = simulation.apply(decision).remove(0);
    result.map(drop).map_err(|error| error.to_string())
}

/// Alters a topic, or the cluster-wide defaults if `name` is empty.
fn alter(simulation: &mut Simulation, name: &str, settings: &str) -> Result<(), String> {
    let keys = parse(settings).map(|(key, value)| match value {
        Some(_) => (key, ConfigOperation::Set(value)),
        None => (key, ConfigOperation::Delete),
    });
    let alteration = ConfigAlteration {
        resource: match name {
            "" => ConfigResource::all_brokers(),
            _ => ConfigResource::topic(name),
        },
        keys: keys.collect(),
    };
    let options = AlterOptions::default();
    let decision = decide_incremental_alter_configs(simulation.cluster(), &[alteration], options);
    let result = simulation.apply(decision).remove(0);
    result.map_err(|error| error.to_string())
}

fn add_partition(simulation: &mut Simulation, name: &str) -> Result<(), CreatePartitionsError> {
    let request = NewPartitions {
        topic: name.to_owned(),
        count: 2,
        ..NewPartitions::default()
    };
    let decision = decide_create_partitions(simulation.cluster(), &[request], false);
    simulation.apply(decision).remove(0)
}

fn delete(simulation: &mut Simulation, name: &str) -> Result<(), DeleteTopicError> {
    let id = simulation.image.topic(name).expect("it exists").id;
    let decision = decide_delete_topics(simulation.cluster(), &[id]);
    simulation.apply(decision).remove(0).map(drop)
}

#[track_caller]
fn assert_rejected(result: Result<(), String>, reason: &str) {
    let error = result.expect_err(reason);
    assert!(error.contains(reason), "{error}");
}

#[test]
fn tiering_requires_system_setting() {
    for mut simulation in [cluster_with(""), Simulation::with_brokers(1)] {
        let reason = "remote.log.storage.system.enable=true";
        assert_rejected(create(&mut simulation, "t", TIERED), reason);
        create(&mut simulation, "t", "local.retention.ms=-1").unwrap();
        assert_rejected(alter(&mut simulation, "t", TIERED), reason);
    }
}

#[test]
fn conflicting_settings_are_rejected_in_any_order() {
    for (settings, reason) in [
        ("cleanup.policy=compact,delete", "cleanup.policy=delete"),
        ("local.retention.ms=-1", "must not be -1"),
        ("local.retention.ms=604800001", "which is 604800000"),
        ("local.retention.bytes=6 retention.bytes=5", "which is 5"),
        ("local.retention.ms=5 remote.copy.lag.ms=6", "not exceed"),
        ("retention.bytes=5 remote.copy.lag.bytes=6", "not exceed"),
        ("remote.log.copy.disable=true local.retention.ms=5", "equal"),
    ] {
        let simulation = &mut cluster();
        let both = format!("{TIERED} {settings}");
        assert_rejected(create(simulation, "both", &both), reason);
        create(simulation, "tiered", TIERED).unwrap();
        assert_rejected(alter(simulation, "tiered", settings), reason);
        create(simulation, "local", settings).unwrap();
        assert_rejected(alter(simulation, "local", TIERED), reason);
    }
}

#[test]
fn internal_topic_cannot_be_tiered() {
    for name in [CONSUMER_OFFSETS, CATALOGUE] {
        assert_rejected(create(&mut cluster(), name, TIERED), "internal topic");
    }
}

#[test]
fn disabling_requires_consent_to_delete() {
    let simulation = &mut cluster();
    create(simulation, "t", TIERED).unwrap();
    for change in ["remote.storage.enable=false", "remote.storage.enable"] {
        assert_rejected(alter(simulation, "t", change), "delete.on.disable=true");
    }
    alter(simulation, "t", "remote.log.copy.disable=true").unwrap();
    let change = "remote.storage.enable=false remote.log.delete.on.disable=true";
    alter(simulation, "t", change).unwrap();
}

#[test]
fn broker_defaults_cannot_break_tiered_topics() {
    let simulation = &mut cluster();
    create(simulation, CATALOGUE, "").unwrap();
    alter(simulation, CATALOGUE, "retention.bytes").unwrap();
    create(simulation, "t", TIERED).unwrap();
    for (change, reason) in [
        ("log.cleanup.policy=compact", "t would become compacted"),
        ("log.local.retention.ms=-1", "must not be -1"),
        ("log.retention.bytes=5", "retention.bytes=-1"),
    ] {
        assert_rejected(alter(simulation, "", change), reason);
    }
    alter(simulation, "t", "cleanup.policy=delete").unwrap();
    alter(simulation, "", "log.cleanup.policy=compact").unwrap();
    assert_rejected(create(simulation, "u", TIERED), "cleanup.policy=delete");
}

#[test]
fn catalogue_is_protected_while_a_topic_is_tiered() {
    let simulation = &mut cluster();
    alter(simulation, "", "log.retention.bytes=5").unwrap();
    create(simulation, "t", TIERED).unwrap();
    // Kafka's brokers create the catalogue with these settings.
    let kafka = "retention.ms=-1 cleanup.policy=delete remote.storage.enable=false";
    create(simulation, CATALOGUE, kafka).unwrap();
    for change in [
        "cleanup.policy=compact",
        "retention.ms=5",
        "retention.bytes",
    ] {
        assert_rejected(alter(simulation, CATALOGUE, change), "keep all");
    }
    alter(simulation, CATALOGUE, "flush.messages=1").unwrap();
    let in_use = CreatePartitionsError::CatalogueInUse("t".to_owned());
    assert_eq!(add_partition(simulation, CATALOGUE), Err(in_use));
    let in_use = DeleteTopicError::CatalogueInUse("t".to_owned());
    assert_eq!(delete(simulation, CATALOGUE), Err(in_use));

    delete(simulation, "t").unwrap();
    alter(simulation, CATALOGUE, "retention.ms=5").unwrap();
    assert_rejected(create(simulation, "t", TIERED), "retention.ms=-1");
    assert_eq!(
        delete(simulation, CATALOGUE),
        Err(DeleteTopicError::TieringEnabled)
    );
}

#[test]
fn durability_settings_of_the_catalogue_can_be_changed_but_not_removed() {
    let simulation = &mut cluster();
    create(simulation, "t", TIERED).unwrap();
    let settings = "flush.messages=1 min.insync.replicas=2 unclean.leader.election.enable=false";
    create(simulation, CATALOGUE, settings).unwrap();
    for (key, _) in parse(settings) {
        assert_rejected(alter(simulation, CATALOGUE, &key), "cannot be removed");
    }
    alter(simulation, CATALOGUE, "min.insync.replicas=1").unwrap();
    delete(simulation, "t").unwrap();
    alter(simulation, CATALOGUE, "flush.messages").unwrap();
}

#[test]
fn restored_topic_starts_at_given_leader_epoch() {
    let simulation = &mut cluster();
    assert_rejected(create(simulation, "t", RESTORE), "requires remote.storage");
    create(simulation, "t", &format!("{TIERED} {RESTORE}")).unwrap();
    assert_eq!(simulation.partition("t").leader_epoch, LeaderEpoch(12));
    let restoring = CreatePartitionsError::Restoring;
    assert_eq!(add_partition(simulation, "t"), Err(restoring));
}

#[test]
fn restore_source_can_only_be_removed() {
    let simulation = &mut cluster();
    create(simulation, "t", &format!("{TIERED} {RESTORE}")).unwrap();
    let reason = "only be set when a topic is created";
    assert_rejected(alter(simulation, "t", &format!("{RESTORE}3")), reason);
    alter(simulation, "t", &format!("{RESTORE} retention.ms=-1")).unwrap();
    alter(simulation, "t", "highwater.remote.restore.from").unwrap();
    assert_rejected(alter(simulation, "t", RESTORE), reason);
}

#[test]
fn existing_topic_cannot_be_restore_source() {
    let simulation = &mut cluster();
    create(simulation, "t", TIERED).unwrap();
    let id = simulation.image.topic("t").unwrap().id;
    let settings = format!("{TIERED} highwater.remote.restore.from=t:{id}:1");
    assert_rejected(create(simulation, "u", &settings), "still exists");
}
