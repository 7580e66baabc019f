//! Changes of `min.insync.replicas` and of the ELR feature that a leader may not know yet.

use controller_core::{
    AlterOptions, AlterPartitionError, ConfigAlteration, ConfigOperation, Decision, FeatureUpdate,
    NewTopic, UpgradeType, decide_create_topics, decide_incremental_alter_configs,
    decide_update_features,
};
use metadata::records::ConfigRecord;
use metadata::{ConfigResource, ConfigResourceType, ELIGIBLE_LEADER_REPLICAS_VERSION};

use crate::cluster::{Simulation, id, ids};

const KEY: &str = "min.insync.replicas";

fn alter_min_isr(simulation: &mut Simulation, resource: ConfigResource, value: Option<&str>) {
    let operation = value.map_or(ConfigOperation::Delete, |it| {
        ConfigOperation::Set(Some(it.into()))
    });
    let keys = vec![(KEY.into(), operation)];
    let alterations = [ConfigAlteration { resource, keys }];
    let options = AlterOptions::default();
    let decision = decide_incremental_alter_configs(simulation.cluster(), &alterations, options);
    assert_eq!(simulation.apply(decision), [Ok(())]);
}

fn set_elr_level(simulation: &mut Simulation, level: i16) {
    let update = FeatureUpdate {
        feature: ELIGIBLE_LEADER_REPLICAS_VERSION.into(),
        level,
        upgrade_type: match level {
            0 => UpgradeType::SafeDowngrade,
            _ => UpgradeType::Upgrade,
        },
    };
    let decision = decide_update_features(simulation.cluster(), &[update], false);
    simulation.apply(decision.expect("a supported level"));
}

/// Returns a cluster whose topic `t` has this ISR and inherits a minimum of 2.
fn cluster_with_isr(isr: &[i32]) -> Simulation {
    let mut simulation = Simulation::with_brokers(3);
    alter_min_isr(&mut simulation, ConfigResource::all_brokers(), Some("2"));
    simulation.create_topic_with("t", &[&[1, 2, 3]], &[]);
    simulation.alter_isr("t", isr);
    simulation
}

fn has_broker_value(simulation: &Simulation) -> bool {
    let config = simulation.image.config(&ConfigResource::broker(id(1)));
    config.is_some_and(|it| it.contains_key(KEY))
}

#[test]
fn change_with_elr_is_confirmed_only_to_leader_that_waits_for_elr() {
    let resources = [ConfigResource::topic("t"), ConfigResource::all_brokers()];
    for (resource, waits_for_elr) in resources.iter().flat_map(|it| [(it, false), (it, true)]) {
        for isr in [&[1][..], &[1, 2, 3]] {
            let mut simulation = cluster_with_isr(isr);
            let mut proposal = simulation.proposal("t", &[1, 2]);
            proposal.waits_for_elr = waits_for_elr;
            let current = proposal.partition_epoch.next();
            alter_min_isr(&mut simulation, resource.clone(), Some("3"));
            let error = AlterPartitionError::StalePartitionEpoch { current };
            let result = simulation.propose("t", proposal);
            assert_eq!(result.err(), (!waits_for_elr).then_some(error));
            let state = simulation.partition_state("t");
            assert_eq!(state, "leader 1 in sync [1,2] eligible [3]");
            simulation.alter_isr("t", &[1, 2, 3]);
        }
    }
}

#[test]
fn change_without_elr_is_confirmed_to_any_leader() {
    for isr in [&[1][..], &[1, 2, 3]] {
        let mut simulation = cluster_with_isr(isr);
        let mut proposal = simulation.proposal("t", &[1, 2]);
        proposal.waits_for_elr = false;
        assert!(simulation.propose("t", proposal).is_ok());
    }
}

/// Elections would wait for one record per partition, which takes seconds with ZooKeeper.
#[test]
fn raising_min_isr_and_enabling_elr_change_no_healthy_partition() {
    let mut simulation = cluster_with_isr(&[1, 2, 3]);
    let before = simulation.partition("t").partition_epoch;
    alter_min_isr(&mut simulation, ConfigResource::all_brokers(), Some("3"));
    set_elr_level(&mut simulation, 0);
    set_elr_level(&mut simulation, 1);
    assert_eq!(simulation.partition("t").partition_epoch, before);
}

#[test]
fn lowered_min_isr_clears_elr_while_feature_is_disabled() {
    let mut simulation = cluster_with_isr(&[1]);
    set_elr_level(&mut simulation, 0);
    alter_min_isr(&mut simulation, ConfigResource::all_brokers(), None);
    assert_eq!(simulation.partition("t").eligible_leaders, []);
}

#[test]
fn enabling_elr_deletes_broker_values_and_stale_elrs() {
    let mut simulation = cluster_with_isr(&[1]);
    set_elr_level(&mut simulation, 0);
    alter_min_isr(&mut simulation, ConfigResource::broker(id(1)), Some("1"));
    set_elr_level(&mut simulation, 1);
    assert_eq!(simulation.partition("t").eligible_leaders, []);
    assert!(!has_broker_value(&simulation));
}

#[test]
fn enabling_elr_keeps_elr_of_leaderless_partition() {
    let mut simulation = cluster_with_isr(&[1, 2]);
    simulation.fence(&[1, 2]);
    set_elr_level(&mut simulation, 0);
    set_elr_level(&mut simulation, 1);
    assert_eq!(simulation.partition("t").eligible_leaders, ids(&[1, 2]));
}

#[test]
fn existing_broker_value_can_be_deleted_while_elr_is_enabled() {
    let mut simulation = cluster_with_isr(&[1, 2, 3]);
    let record = ConfigRecord {
        resource_type: ConfigResourceType::BROKER.0,
        resource_name: "1".into(),
        name: KEY.into(),
        value: Some("1".into()),
    };
    simulation.apply(Decision::atomic(vec![record.into()], ()));
    assert!(has_broker_value(&simulation));
    alter_min_isr(&mut simulation, ConfigResource::broker(id(1)), None);
    assert!(!has_broker_value(&simulation));
}

#[test]
fn new_topic_keeps_min_isr_of_broker_only_if_leaders_would_inherit_less() {
    for (cluster_wide, of_broker, expected) in [
        (None, "2", Some("2")),
        (None, "1", None),
        (Some("1"), "2", Some("2")),
        (Some("2"), "1", None),
        (Some("3"), "2", None),
    ] {
        let mut simulation = Simulation::with_brokers(3);
        simulation.settings.min_in_sync_replicas = Some(2);
        set_elr_level(&mut simulation, 0);
        alter_min_isr(&mut simulation, ConfigResource::all_brokers(), cluster_wide);
        simulation.settings.node = id(1);
        alter_min_isr(&mut simulation, ConfigResource::broker(id(1)), Some("2"));
        let topic = NewTopic {
            name: "orders".into(),
            id: simulation.topic_id(),
            replication_factor: Some(3),
            configs: vec![(KEY.into(), Some(of_broker.into()))],
            has_broker_min_isr: true,
            ..NewTopic::default()
        };
        let mut decision = decide_create_topics(simulation.cluster(), &[topic], false);
        let created = decision.outcome.remove(0).expect("created");
        let actual = created.config.get(KEY).map(|it| &**it);
        assert_eq!(actual, expected, "{cluster_wide:?}, {of_broker}");
    }
}

#[test]
fn default_of_new_topic_is_not_below_dynamic_value_of_any_broker() {
    let mut simulation = Simulation::with_brokers(3);
    set_elr_level(&mut simulation, 0);
    alter_min_isr(&mut simulation, ConfigResource::broker(id(2)), Some("3"));
    simulation.create_topic_with("default", &[&[1, 2, 3]], &[]);
    simulation.create_topic("explicit", &[1, 2, 3], 2);
    let minimum = |name| simulation.min_isr(simulation.image.topic(name).expect("created"));
    assert_eq!([minimum("default"), minimum("explicit")], [3, 2]);
}
