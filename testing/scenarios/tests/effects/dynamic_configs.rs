//! Applying and validating dynamic configuration changes.

use protocol::ErrorCode;
use scenarios::{
    BROKER_RESOURCE, ConfigSource, Fixture, GROUP_RESOURCE, Layout, alter_configs_request,
    describe_configs_request,
};

#[test]
fn connection_limits_apply_from_every_config_source() {
    for (key, value, expected_limits) in [
        ("max.connections", "70", (70, 2_147_483_647, 0)),
        ("max.connections.per.ip", "70", (2_147_483_647, 70, 0)),
        (
            "max.connections.per.ip.overrides",
            "127.0.0.1:70",
            (2_147_483_647, 2_147_483_647, 70),
        ),
    ] {
        for layout in [Layout::Combined(1), Layout::Separate(1)] {
            for source in ConfigSource::for_broker_setting(key, value) {
                let fixture = Fixture::with_replicas(layout, 1, "", &source);
                let limits = |member, node| {
                    let limits = fixture.observations.connection_limits(member, node);
                    limits.map(|(total, per_ip, overrides)| {
                        let host_limit = overrides.get("127.0.0.1");
                        (total, per_ip, host_limit.copied().unwrap_or_default())
                    })
                };
                assert_eq!(
                    limits(fixture.first_broker, "broker"),
                    Some(expected_limits),
                    "{source:?}"
                );
                // The controller's driver gets its static limits at startup, so only dynamic
                // changes are observed.
                let changed = matches!(source, ConfigSource::AllBrokers(..));
                let is_node =
                    matches!(source, ConfigSource::OneBroker(..)) && fixture.first_broker == 0;
                let expected = (changed || is_node).then_some(expected_limits);
                assert_eq!(limits(0, "controller"), expected, "{layout:?}, {source:?}");
            }
        }
    }
}

#[test]
fn thread_count_update_is_limited_to_factor_of_two() {
    let mut fixture = Fixture::start_new(Layout::Separate(1), "num.io.threads=10\n");
    let rejected = ErrorCode::InvalidRequest.code();
    let mut change = |broker, value| {
        fixture.try_alter_config((BROKER_RESOURCE, broker), "num.io.threads", value)
    };
    for broker in ["", "2"] {
        let (error, message) = change(broker, "21");
        assert_eq!(error, rejected);
        assert!(
            message.contains("from 10 to 5 at least and 20 at most"),
            "{message}"
        );
    }
    // The allowed range of each update is relative to the previous thread count.
    for (value, error) in [("20", 0), ("40", 0), ("10", rejected)] {
        assert_eq!(change("2", value).0, error, "{value}");
    }
}

#[test]
fn invalid_thread_count_does_not_fail_other_resources() {
    let mut fixture = Fixture::start_new(Layout::Separate(1), "num.io.threads=10\n");
    let set =
        |name, key, value| alter_configs_request((BROKER_RESOURCE, name), &[(key, Some(value))]);
    let mut request = set("2", "num.io.threads", "21");
    let valid = set("", "message.max.bytes", "7000");
    request.resources.extend(valid.resources);
    let responses = fixture.send(1, &request).responses.into_iter();
    let responses =
        responses.map(|response| (response.resource_name.to_string(), response.error_code));
    let rejected = ErrorCode::InvalidRequest.code();
    let expected = [("2".to_owned(), rejected), (String::new(), 0)];
    assert_eq!(responses.collect::<Vec<_>>(), expected);
}

#[test]
fn describe_configs_rejects_empty_group_name() {
    let mut fixture = Fixture::start_new(Layout::Combined(1), "");
    let mut describe = |name: &str| {
        let request = describe_configs_request((GROUP_RESOURCE, name), None);
        fixture.send(4, &request).results.remove(0).error_code
    };
    assert_eq!(describe(""), ErrorCode::InvalidRequest.code());
    assert_eq!(describe("g"), 0);
}
