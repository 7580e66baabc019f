//! Initial feature levels and feature updates.

use crate::cluster::{Simulation, id, settings};
use controller_core::{
    ClusterSettings, Decision, FeatureUpdate, UpdateFeaturesError, UpgradeType, decide_activation,
    decide_update_features,
};
use metadata::records::{ConfigRecord, RegisterControllerRecord, UserScramCredentialRecord};
use metadata::{
    ConfigResource, ConfigResourceType, ConsumerProtocolUnavailable, GROUP_VERSION, Image,
    MetadataVersion, Record,
};

const ELR_FEATURE: &str = metadata::ELIGIBLE_LEADER_REPLICAS_VERSION;
const TRANSACTION_FEATURE: &str = metadata::TRANSACTION_VERSION;

fn feature_levels(simulation: &Simulation) -> Vec<(&str, i16)> {
    let features = simulation.image.features().iter();
    features.map(|(name, &level)| (&**name, level)).collect()
}

fn update_feature(
    simulation: &mut Simulation,
    updates: &[(&str, i16)],
    upgrade_type: UpgradeType,
) -> Result<(), UpdateFeaturesError> {
    let updates: Vec<_> = updates
        .iter()
        .map(|(feature, level)| FeatureUpdate {
            feature: (*feature).to_owned(),
            level: *level,
            upgrade_type,
        })
        .collect();
    let decision = decide_update_features(simulation.cluster(), &updates, false)?;
    simulation.apply(decision);
    Ok(())
}

#[test]
fn new_cluster_uses_feature_levels_from_storage_format() {
    for (formatted, expected) in [
        (
            &[][..],
            &[
                (ELR_FEATURE, 1),
                (GROUP_VERSION, 1),
                ("metadata.version", MetadataVersion::LATEST.0),
                ("share.version", 2),
                ("streams.version", 1),
                (TRANSACTION_FEATURE, 2),
            ][..],
        ),
        (&[("metadata.version", 7)], &[("metadata.version", 7)]),
        (
            &[("metadata.version", 27), (ELR_FEATURE, 1)],
            &[(ELR_FEATURE, 1), ("metadata.version", 27)],
        ),
        (
            &[("metadata.version", 27), (TRANSACTION_FEATURE, 1)],
            &[("metadata.version", 27), (TRANSACTION_FEATURE, 1)],
        ),
        // Unsupported features stay disabled.
        (
            &[
                ("metadata.version", 25),
                (GROUP_VERSION, 1),
                ("no.such.version", 3),
            ],
            &[(GROUP_VERSION, 1), ("metadata.version", 25)],
        ),
    ] {
        let simulation = Simulation::formatted(formatted);
        assert_eq!(feature_levels(&simulation), expected);
        assert_eq!(simulation.image.open_transaction(), None);
        assert!(decide_activation(simulation.cluster()).records.is_empty());
    }
}

#[test]
fn new_cluster_has_scram_users_from_storage_format() {
    let alice = UserScramCredentialRecord {
        name: "alice".into(),
        mechanism: 2,
        iterations: 4096,
        ..UserScramCredentialRecord::default()
    };
    let simulation = Simulation::with_settings(ClusterSettings {
        formatted_users: vec![alice.clone()],
        ..settings()
    });
    let users = &simulation.image.security_and_quotas().scram_credentials;
    let users: Vec<_> = users.iter().map(|(_, user)| (**user).clone()).collect();
    assert_eq!(users, [alice]);
}

#[test]
fn lossy_downgrade_is_rejected_even_with_unsafe_flag() {
    for upgrade_type in [UpgradeType::SafeDowngrade, UpgradeType::UnsafeDowngrade] {
        let mut simulation = Simulation::formatted(&[("metadata.version", 30)]);
        let rejected = update_feature(&mut simulation, &[("metadata.version", 29)], upgrade_type);
        let expected = UpdateFeaturesError::LosesMetadata {
            current: MetadataVersion(30),
            level: MetadataVersion(29),
        };
        assert_eq!(rejected, Err(expected));
        let mut simulation = Simulation::formatted(&[("metadata.version", 29)]);
        assert_eq!(
            update_feature(&mut simulation, &[("metadata.version", 25)], upgrade_type),
            Ok(())
        );
        assert_eq!(feature_levels(&simulation), [("metadata.version", 25)]);
    }
}

#[test]
fn enabling_elr_fails_if_metadata_version_is_too_low() {
    let mut simulation = Simulation::formatted(&[("metadata.version", 22)]);
    let rejected = update_feature(&mut simulation, &[(ELR_FEATURE, 1)], UpgradeType::Upgrade);
    assert!(
        matches!(
            rejected,
            Err(UpdateFeaturesError::NeedsMetadataVersion { .. })
        ),
        "{rejected:?}"
    );
    let both = [(ELR_FEATURE, 1), ("metadata.version", 25)];
    assert_eq!(
        update_feature(&mut simulation, &both, UpgradeType::Upgrade),
        Ok(())
    );
    assert!(simulation.image.eligible_leader_replicas_enabled());
}

#[test]
fn upgrade_is_rejected_while_voter_is_unregistered() {
    let mut simulation = Simulation::formatted(&[("metadata.version", 29)]);
    simulation.settings.voters = [id(100), id(101)].into();
    let upgrade = [("metadata.version", 30)];
    let rejected = update_feature(&mut simulation, &upgrade, UpgradeType::Upgrade)
        .expect_err("101 may be old");
    assert!(
        rejected.to_string().contains("Controller 101"),
        "{rejected}"
    );
    assert_eq!(
        update_feature(
            &mut simulation,
            &[("metadata.version", 28)],
            UpgradeType::SafeDowngrade
        ),
        Ok(())
    );
    simulation.settings.voters = [id(100)].into();
    assert_eq!(
        update_feature(&mut simulation, &upgrade, UpgradeType::Upgrade),
        Ok(())
    );
}

#[test]
fn unsupported_feature_level_is_rejected() {
    let mut simulation = Simulation::with_brokers(1);
    let feature_update = |feature: &str, level, upgrade_type| FeatureUpdate {
        feature: feature.into(),
        level,
        upgrade_type,
    };
    for rejected in [
        feature_update(GROUP_VERSION, 2, UpgradeType::Upgrade),
        feature_update("share.version", 3, UpgradeType::Upgrade),
        feature_update(
            "metadata.version",
            MetadataVersion::LATEST.0 + 1,
            UpgradeType::Upgrade,
        ),
        feature_update("metadata.version", 29, UpgradeType::Upgrade),
        feature_update("no.such.feature", 1, UpgradeType::Upgrade),
        feature_update(GROUP_VERSION, -1, UpgradeType::UnsafeDowngrade),
    ] {
        let decided =
            decide_update_features(simulation.cluster(), std::slice::from_ref(&rejected), false);
        assert!(decided.is_err(), "{rejected:?}");
    }
    let off = feature_update(
        "eligible.leader.replicas.version",
        0,
        UpgradeType::SafeDowngrade,
    );
    let decision = decide_update_features(simulation.cluster(), &[off], false).expect("allowed");
    simulation.apply(decision);
    assert!(!simulation.image.eligible_leader_replicas_enabled());
}

#[test]
fn bootstrap_keeps_existing_cluster_min_isr() {
    let mut simulation = Simulation::without_brokers();
    let imported = ConfigRecord {
        resource_type: ConfigResourceType::BROKER.0,
        resource_name: "".into(),
        name: "min.insync.replicas".into(),
        value: Some("2".into()),
    };
    let position = simulation.image.position();
    simulation.image = Image::from_snapshot(position, [Record::from(imported)]).expect("an image");
    let decision = decide_activation(simulation.cluster());
    assert!(!decision.records.is_empty());
    simulation.apply(decision);
    let config = simulation.image.config(&ConfigResource::all_brokers());
    let minimum = config.and_then(|config| config.get("min.insync.replicas"));
    assert_eq!(minimum.map(|value| &**value), Some("2"));
}

#[test]
fn transactions_require_support_from_all_registered_brokers() {
    let mut simulation = Simulation::with_brokers(3);
    assert_eq!(simulation.image.transaction_version(), Ok(2));
    let off = [(TRANSACTION_FEATURE, 0)];
    assert_eq!(
        update_feature(&mut simulation, &off, UpgradeType::SafeDowngrade),
        Ok(())
    );
    assert_eq!(simulation.image.transaction_version(), Ok(0));
    let mut old = simulation.request(4);
    old.features.remove(TRANSACTION_FEATURE);
    simulation.register(&old);
    assert_eq!(simulation.image.transaction_version(), Err(id(4)));
    let rejected = update_feature(
        &mut simulation,
        &[(TRANSACTION_FEATURE, 2)],
        UpgradeType::Upgrade,
    );
    assert!(
        matches!(rejected, Err(UpdateFeaturesError::Unsupported { .. })),
        "{rejected:?}"
    );
}

#[test]
fn existing_cluster_keeps_consumer_protocol_disabled_until_it_is_upgraded() {
    let mut simulation = Simulation::formatted(&[("metadata.version", MetadataVersion::LATEST.0)]);
    assert!(decide_activation(simulation.cluster()).records.is_empty());
    assert_eq!(
        simulation.image.check_consumer_protocol(),
        Err(ConsumerProtocolUnavailable::Disabled)
    );
    let upgraded = update_feature(&mut simulation, &[(GROUP_VERSION, 1)], UpgradeType::Upgrade);
    assert_eq!(upgraded, Ok(()));
    assert_eq!(simulation.image.check_consumer_protocol(), Ok(()));
}

#[test]
fn consumer_protocol_requires_support_from_all_registered_brokers() {
    let mut simulation = Simulation::with_brokers(3);
    assert_eq!(simulation.image.check_consumer_protocol(), Ok(()));
    let off = [(GROUP_VERSION, 0)];
    let downgraded = update_feature(&mut simulation, &off, UpgradeType::SafeDowngrade);
    assert_eq!(downgraded, Ok(()));
    let mut old = simulation.request(4);
    old.features.remove(GROUP_VERSION);
    simulation.register(&old);
    assert_eq!(
        simulation.image.check_consumer_protocol(),
        Err(ConsumerProtocolUnavailable::UnsupportedBroker(id(4)))
    );
    let error = update_feature(&mut simulation, &[(GROUP_VERSION, 1)], UpgradeType::Upgrade)
        .expect_err("broker 4 lacks support");
    assert!(error.to_string().contains("Broker 4 only"), "{error}");
}

#[test]
fn outdated_controller_registration_blocks_an_upgrade_only_in_a_quorum() {
    let mut simulation = Simulation::formatted(&[("metadata.version", MetadataVersion::LATEST.0)]);
    let outdated = RegisterControllerRecord {
        controller_id: 4,
        ..RegisterControllerRecord::default()
    };
    simulation.apply(Decision::atomic(vec![outdated.into()], ()));
    let upgrade = [(GROUP_VERSION, 1)];

    simulation.settings.voters = [id(100), id(4)].into();
    let error = update_feature(&mut simulation, &upgrade, UpgradeType::Upgrade)
        .expect_err("a voter lacks support");
    assert!(error.to_string().contains("Controller 4 only"), "{error}");

    simulation.settings.voters.clear();
    let upgraded = update_feature(&mut simulation, &upgrade, UpgradeType::Upgrade);
    assert_eq!(upgraded, Ok(()));
}
