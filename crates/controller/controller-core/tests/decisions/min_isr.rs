//! Changes of `min.insync.replicas` and of the ELR feature that a leader may not know yet.

use controller_core::{
    AlterOptions, AlterPartitionError, ConfigAlteration, ConfigOperation, Decision, FeatureUpdate,
    UpgradeType, decide_incremental_alter_configs, decide_update_features,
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
fn raised_min_isr_confirms_no_proposal_based_on_old_value() {
    for resource in [ConfigResource::topic("t"), ConfigResource::all_brokers()] {
        for (isr, state) in [
            (&[1][..], "leader 1 in sync [1,2] eligible [3]"),
            (&[1, 2, 3], "leader 1 in sync [1,2,3] eligible []"),
        ] {
            let mut simulation = cluster_with_isr(isr);
            let stale = simulation.proposal("t", &[1, 2]);
            let current = stale.partition_epoch.next();
            alter_min_isr(&mut simulation, resource.clone(), Some("3"));
            let error = AlterPartitionError::StalePartitionEpoch { current };
            assert_eq!(simulation.propose("t", stale).err(), Some(error));
            assert_eq!(simulation.partition_state("t"), state);
            simulation.alter_isr("t", &[1, 2, 3]);
        }
    }
}

#[test]
fn partition_epoch_is_bumped_only_if_min_isr_of_topic_rises() {
    let mut simulation = cluster_with_isr(&[1, 2, 3]);
    let before = simulation.partition("t").partition_epoch;
    alter_min_isr(&mut simulation, ConfigResource::topic("t"), Some("1"));
    alter_min_isr(&mut simulation, ConfigResource::all_brokers(), Some("3"));
    assert_eq!(simulation.partition("t").partition_epoch, before);
    alter_min_isr(&mut simulation, ConfigResource::topic("t"), None);
    assert_eq!(simulation.partition("t").partition_epoch, before.next());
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
fn enabling_elr_bumps_partition_epoch() {
    let mut simulation = cluster_with_isr(&[1, 2, 3]);
    set_elr_level(&mut simulation, 0);
    let before = simulation.partition("t").partition_epoch;
    set_elr_level(&mut simulation, 1);
    assert_eq!(simulation.partition("t").partition_epoch, before.next());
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
fn partition_epoch_is_not_bumped_if_replica_count_caps_min_isr() {
    let mut simulation = cluster_with_isr(&[1, 2, 3]);
    alter_min_isr(&mut simulation, ConfigResource::topic("t"), Some("3"));
    let before = simulation.partition("t").partition_epoch;
    alter_min_isr(&mut simulation, ConfigResource::topic("t"), Some("4"));
    assert_eq!(simulation.partition("t").partition_epoch, before);
}
