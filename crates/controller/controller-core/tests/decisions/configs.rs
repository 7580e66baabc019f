//! Dynamic broker configuration.

use crate::cluster::Simulation;
use controller_core::{
    AlterConfigError, AlterOptions, ConfigAlteration, ConfigOperation, decide_alter_configs,
    decide_incremental_alter_configs,
};
use metadata::ConfigResource;

fn set_config(
    simulation: &mut Simulation,
    resource: &ConfigResource,
    key: &str,
    value: &str,
    validate_only: bool,
) -> Result<(), AlterConfigError> {
    let alteration = ConfigAlteration {
        resource: resource.clone(),
        keys: vec![(key.into(), ConfigOperation::Set(Some(value.into())))],
    };
    let decision = decide_incremental_alter_configs(
        simulation.cluster(),
        &[alteration],
        AlterOptions {
            validate_only,
            is_forwarded: true,
        },
    );
    simulation.apply(decision).pop().expect("one result")
}

#[test]
fn zero_broker_retention_is_rejected() {
    let mut simulation = Simulation::with_brokers(1);
    for resource in [
        ConfigResource::all_brokers(),
        ConfigResource::broker(types::BrokerId(1)),
    ] {
        for validate_only in [true, false] {
            let mut retention = |value| {
                set_config(
                    &mut simulation,
                    &resource,
                    "log.retention.ms",
                    value,
                    validate_only,
                )
            };
            assert!(matches!(retention("0"), Err(AlterConfigError::Invalid(_))));
            assert_eq!(retention("-5"), Ok(()));
        }
    }
}

#[test]
fn plugin_settings_are_stored() {
    let mut simulation = Simulation::with_brokers(1);
    let all = ConfigResource::all_brokers();
    set_config(&mut simulation, &all, "my.plugin.level", "1", false).expect("stored");
    let stored = simulation
        .image
        .config(&all)
        .and_then(|config| config.get("my.plugin.level"));
    assert_eq!(stored.map(|value| &**value), Some("1"));
    let long = "k".repeat(40_000);
    assert!(matches!(
        set_config(&mut simulation, &all, &long, "1", false),
        Err(AlterConfigError::ValueTooLong(_))
    ));
}

#[test]
fn invalid_config_error_takes_precedence_over_min_isr_error() {
    let mut simulation = Simulation::with_brokers(1);
    let alteration = ConfigAlteration {
        resource: ConfigResource::broker(types::BrokerId(1)),
        keys: ["min.insync.replicas", "node.id"]
            .map(|key| (key.to_owned(), Some("2".to_owned())))
            .into(),
    };
    let decision =
        decide_alter_configs(simulation.cluster(), &[alteration], AlterOptions::default());
    let result = simulation.apply(decision).pop().expect("one result");
    assert!(
        matches!(result, Err(AlterConfigError::Invalid(_))),
        "{result:?}"
    );
}

#[test]
fn duplicate_resource_and_duplicate_key_have_distinct_messages() {
    let mut simulation = Simulation::with_brokers(1);
    let alteration = |resource, key_count| ConfigAlteration {
        resource,
        keys: vec![("log.retention.ms".to_owned(), Some("1".to_owned())); key_count],
    };
    let alterations = [
        alteration(ConfigResource::all_brokers(), 1),
        alteration(ConfigResource::all_brokers(), 1),
        alteration(ConfigResource::broker(types::BrokerId(1)), 2),
    ];
    let decision =
        decide_alter_configs(simulation.cluster(), &alterations, AlterOptions::default());
    let results = simulation.apply(decision).into_iter();
    let messages: Vec<_> = results
        .map(|result| result.expect_err("rejected").to_string())
        .collect();
    assert_eq!(
        messages,
        [
            "Each resource must appear at most once.",
            "Each resource must appear at most once.",
            "Error due to duplicate config keys: log.retention.ms",
        ]
    );
}

#[test]
fn group_config_is_stored_for_a_group_that_does_not_exist_yet() {
    let mut simulation = Simulation::with_brokers(1);
    let (group, key) = (ConfigResource::group("a/b"), "consumer.session.timeout.ms");
    assert_eq!(
        set_config(&mut simulation, &group, key, "50000", true),
        Ok(())
    );
    assert_eq!(simulation.image.group_config("a/b"), None);
    assert_eq!(
        set_config(&mut simulation, &group, key, "50000", false),
        Ok(())
    );
    let stored = simulation.image.group_config("a/b").expect("one override");
    assert_eq!(&*stored[key], "50000");
}

#[test]
fn invalid_group_config_is_rejected() {
    let mut simulation = Simulation::with_brokers(1);
    let key = "consumer.session.timeout.ms";
    for (key, value) in [(key, "1000"), ("min.insync.replicas", "1")] {
        let result = set_config(
            &mut simulation,
            &ConfigResource::group("g"),
            key,
            value,
            false,
        );
        assert!(
            matches!(result, Err(AlterConfigError::Invalid(_))),
            "{result:?}"
        );
    }
    for (bytes, store_limit) in [(0, None), (32_768, None), (256, Some(255))] {
        simulation.settings.group_id_bytes_max = store_limit;
        let limit = store_limit.unwrap_or(32_767);
        let group = ConfigResource::group(&"g".repeat(bytes));
        assert_eq!(
            set_config(&mut simulation, &group, key, "50000", false),
            Err(AlterConfigError::InvalidGroupId { bytes, limit })
        );
    }
}
