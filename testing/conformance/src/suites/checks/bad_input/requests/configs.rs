//! Invalid requests to describe and alter configs.

use codec::Text;
use protocol::messages::alter_configs::{
    AlterConfigsRequest, AlterConfigsResource as OldResource, AlterableConfig as OldConfig,
};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_config_resources::ListConfigResourcesRequest;

use super::{MISSING_TOPIC, Recorder, TOPIC, text};
use crate::Failure;

const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;

pub(super) fn run_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    describe_cases(recorder)?;
    incremental_alter_cases(recorder)?;
    incremental_resource_cases(recorder)?;
    alter_configs(recorder)?;
    for (case, types) in [
        ("an unknown type", vec![7]),
        ("a negative type", vec![-1]),
        ("type zero", vec![0]),
        ("brokers and an unknown type", vec![BROKER_RESOURCE, 99]),
        ("brokers", vec![BROKER_RESOURCE]),
    ] {
        let request = ListConfigResourcesRequest {
            resource_types: types,
        };
        recorder.record(case, 1, &request)?;
    }
    recorder.record("an old version", 0, &ListConfigResourcesRequest::default())
}

fn describe_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let cases: [(&str, i8, &str, Option<&[&str]>); 13] = [
        ("an unknown topic", TOPIC_RESOURCE, MISSING_TOPIC, None),
        ("a name that is none", TOPIC_RESOURCE, "a b", None),
        ("an empty topic", TOPIC_RESOURCE, "", None),
        (
            "one setting",
            TOPIC_RESOURCE,
            TOPIC,
            Some(&["retention.ms"]),
        ),
        (
            "an unknown setting",
            TOPIC_RESOURCE,
            TOPIC,
            Some(&["no.such.setting"]),
        ),
        ("no setting", TOPIC_RESOURCE, TOPIC, Some(&[])),
        ("another broker", BROKER_RESOURCE, "7", None),
        ("a broker that is no number", BROKER_RESOURCE, "seven", None),
        (
            "a setting of the broker",
            BROKER_RESOURCE,
            "0",
            Some(&["log.retention.bytes"]),
        ),
        (
            "a setting of all brokers",
            BROKER_RESOURCE,
            "",
            Some(&["log.retention.bytes"]),
        ),
        ("type zero", 0, "x", None),
        ("an unknown type", 99, "x", None),
        ("a logger of another broker", 8, "7", None),
    ];
    for (case, resource_type, name, keys) in cases {
        for version in [1, 4] {
            let resource = DescribeConfigsResource {
                resource_type,
                resource_name: text(name),
                configuration_keys: keys.map(|keys| keys.iter().map(|key| text(key)).collect()),
            };
            let request = DescribeConfigsRequest {
                resources: vec![resource],
                include_synonyms: true,
                include_documentation: false,
            };
            recorder.record_with(case, version, &request, |response| {
                // Compare only `retention.ms` and the explicitly requested configs.
                for resource in &mut response.results {
                    resource.configs.retain(|config| {
                        &*config.name == "retention.ms"
                            || keys.is_some_and(|keys| keys.contains(&&*config.name))
                    });
                }
            })?;
        }
    }
    Ok(())
}

fn config_op(name: &str, config_operation: i8, value: Option<&str>) -> AlterableConfig {
    AlterableConfig {
        name: text(name),
        config_operation,
        value: value.map(text),
    }
}

fn resource_change(
    resource_type: i8,
    name: &str,
    configs: Vec<AlterableConfig>,
) -> AlterConfigsResource {
    AlterConfigsResource {
        resource_type,
        resource_name: text(name),
        configs,
    }
}

fn incremental_request(resources: Vec<AlterConfigsResource>) -> IncrementalAlterConfigsRequest {
    IncrementalAlterConfigsRequest {
        resources,
        validate_only: true,
    }
}

fn incremental_alter_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let single = |name, operation, value| vec![config_op(name, operation, value)];
    let cases = [
        ("a good one", single("retention.ms", 0, Some("1000"))),
        (
            "an unknown setting",
            single("no.such.setting", 0, Some("1")),
        ),
        (
            "an unknown setting deleted",
            single("no.such.setting", 1, None),
        ),
        (
            "a value that is none",
            single("retention.ms", 0, Some("soon")),
        ),
        ("an empty value", single("retention.ms", 0, Some(""))),
        (
            "a value below the least",
            single("min.insync.replicas", 0, Some("0")),
        ),
        ("no value", single("retention.ms", 0, None)),
        ("an unknown operation", single("retention.ms", 9, Some("1"))),
        (
            "a negative operation",
            single("retention.ms", -1, Some("1")),
        ),
        (
            "appended to what is no list",
            single("retention.ms", 2, Some("1")),
        ),
        (
            "taken from what is no list",
            single("retention.ms", 3, Some("1")),
        ),
        (
            "appended to a list",
            single("cleanup.policy", 2, Some("compact")),
        ),
        (
            "appended what cannot be",
            single("cleanup.policy", 2, Some("x")),
        ),
        ("appended nothing", single("cleanup.policy", 2, None)),
        ("an empty name", single("", 0, Some("1"))),
        (
            "a setting twice",
            vec![
                config_op("retention.ms", 0, Some("1")),
                config_op("retention.ms", 1, None),
            ],
        ),
        ("nothing", Vec::new()),
    ];
    for (case, configs) in cases {
        recorder.record(
            case,
            1,
            &incremental_request(vec![resource_change(TOPIC_RESOURCE, TOPIC, configs)]),
        )?;
    }
    Ok(())
}

fn incremental_resource_cases(recorder: &mut Recorder) -> Result<(), Failure> {
    let good = || vec![config_op("retention.ms", 0, Some("1000"))];
    let broker = || vec![config_op("log.retention.ms", 0, Some("1000"))];
    let single = |kind, name, configs| vec![resource_change(kind, name, configs)];
    let cases = [
        (
            "an unknown topic",
            single(TOPIC_RESOURCE, MISSING_TOPIC, good()),
        ),
        (
            "a topic that is none",
            single(TOPIC_RESOURCE, "a b", good()),
        ),
        ("an empty topic", single(TOPIC_RESOURCE, "", good())),
        ("type zero", single(0, "x", good())),
        ("an unknown type", single(99, "x", good())),
        (
            "a broker that is no number",
            single(BROKER_RESOURCE, "seven", broker()),
        ),
        ("a negative broker", single(BROKER_RESOURCE, "-1", broker())),
        ("the broker", single(BROKER_RESOURCE, "0", broker())),
        ("all brokers", single(BROKER_RESOURCE, "", broker())),
        (
            "a setting of the broker that cannot change",
            single(
                BROKER_RESOURCE,
                "0",
                vec![config_op("log.dirs", 0, Some("x"))],
            ),
        ),
        (
            "a value of the broker that is none",
            single(
                BROKER_RESOURCE,
                "0",
                vec![config_op("log.retention.ms", 0, Some("x"))],
            ),
        ),
        (
            "a topic twice",
            vec![
                resource_change(TOPIC_RESOURCE, TOPIC, good()),
                resource_change(TOPIC_RESOURCE, TOPIC, good()),
            ],
        ),
        (
            "an unknown operation before a good one",
            vec![
                resource_change(
                    TOPIC_RESOURCE,
                    TOPIC,
                    vec![config_op("retention.ms", 9, Some("1"))],
                ),
                resource_change(BROKER_RESOURCE, "", broker()),
            ],
        ),
        ("no resource", Vec::new()),
    ];
    for (case, resources) in cases {
        recorder.record_with(case, 1, &incremental_request(resources), |response| {
            response
                .responses
                .sort_by_key(|response| format!("{response:?}"));
        })?;
    }
    Ok(())
}

fn alter_configs(recorder: &mut Recorder) -> Result<(), Failure> {
    let set = |name: &str, value: Option<&str>| OldConfig {
        name: text(name),
        value: value.map(Text::from),
    };
    let resource = |resource_type, name: &str, configs| OldResource {
        resource_type,
        resource_name: text(name),
        configs,
    };
    let good = || vec![set("retention.ms", Some("-1"))];
    let cases = [
        ("a good one", vec![resource(TOPIC_RESOURCE, TOPIC, good())]),
        (
            "an unknown topic",
            vec![resource(TOPIC_RESOURCE, MISSING_TOPIC, good())],
        ),
        (
            "a topic that is none",
            vec![resource(TOPIC_RESOURCE, "a b", good())],
        ),
        ("an unknown type", vec![resource(99, "x", good())]),
        (
            "an unknown setting",
            vec![resource(
                TOPIC_RESOURCE,
                TOPIC,
                vec![set("no.such.setting", Some("1"))],
            )],
        ),
        (
            "a value that is none",
            vec![resource(
                TOPIC_RESOURCE,
                TOPIC,
                vec![set("retention.ms", Some("soon"))],
            )],
        ),
        (
            "no value",
            vec![resource(
                TOPIC_RESOURCE,
                TOPIC,
                vec![set("retention.ms", None)],
            )],
        ),
        (
            "a setting twice",
            vec![resource(TOPIC_RESOURCE, TOPIC, [good(), good()].concat())],
        ),
    ];
    for (case, resources) in cases {
        let request = AlterConfigsRequest {
            resources,
            validate_only: true,
        };
        recorder.record_with(case, 2, &request, |response| {
            response
                .responses
                .sort_by_key(|response| format!("{response:?}"));
        })?;
    }
    Ok(())
}
