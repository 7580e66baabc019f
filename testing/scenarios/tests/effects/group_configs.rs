//! Storage, description and authorization of group configurations, on both metadata stores.

use protocol::ErrorCode;
use protocol::messages::describe_configs::DescribeConfigsResult;
use protocol::messages::list_config_resources::ListConfigResourcesRequest;
use scenarios::{
    BROKER_RESOURCE, Fixture, GROUP_RESOURCE, STORES, Store, describe_configs_request,
    replace_configs_request,
};

use crate::audit::start_permissive_cluster;
use crate::permissions::deny_test_client;

/// A group ID that is not a valid znode name.
const GROUP: &str = "../billing é";
const SESSION_TIMEOUT: &str = "consumer.session.timeout.ms";
const GROUP_SOURCE: i8 = 8;
const DEFAULT_SOURCE: i8 = 5;

fn describe(fixture: &mut Fixture, resource: (i8, &str), key: &str) -> DescribeConfigsResult {
    let mut request = describe_configs_request(resource, Some(&[key]));
    request.include_synonyms = true;
    fixture.send(4, &request).results.remove(0)
}

/// Returns the value and source of each synonym of the group's session timeout.
fn session_timeout_levels(fixture: &mut Fixture) -> Vec<(String, i8)> {
    let result = describe(fixture, (GROUP_RESOURCE, GROUP), SESSION_TIMEOUT);
    let synonyms = result.configs[0].synonyms.iter();
    let levels = synonyms.map(|it| (it.value.as_deref().unwrap_or("").to_owned(), it.source));
    levels.collect()
}

fn configured_groups(fixture: &mut Fixture) -> Vec<String> {
    let request = ListConfigResourcesRequest {
        resource_types: vec![GROUP_RESOURCE],
    };
    let resources = fixture.send(1, &request).config_resources.into_iter();
    resources.map(|it| it.resource_name.to_string()).collect()
}

/// Removes all overrides of the group with AlterConfigs, and returns the error code.
fn clear_overrides(fixture: &mut Fixture) -> i16 {
    let request = replace_configs_request((GROUP_RESOURCE, GROUP), &[]);
    let error = fixture.send(2, &request).responses[0].error_code;
    fixture.run_for_ms(1000);
    error
}

#[test]
fn group_config_survives_a_restart_until_it_is_removed() {
    for store in STORES {
        let mut fixture = start_permissive_cluster(store, 1);
        let altered = fixture.try_alter_config((GROUP_RESOURCE, GROUP), SESSION_TIMEOUT, "50000");
        assert_eq!(altered, (0, String::new()));
        fixture.stop_node(0);
        fixture.start();

        let default = ("45000".to_owned(), DEFAULT_SOURCE);
        assert_eq!(
            session_timeout_levels(&mut fixture),
            [("50000".to_owned(), GROUP_SOURCE), default.clone()]
        );
        assert_eq!(configured_groups(&mut fixture), [GROUP]);

        assert_eq!(clear_overrides(&mut fixture), 0);
        assert_eq!(session_timeout_levels(&mut fixture), [default]);
        assert_eq!(configured_groups(&mut fixture), [""; 0]);
        if let Some(zookeeper) = fixture.cluster.simulation.zookeeper() {
            let paths = zookeeper.paths();
            assert!(!paths.iter().any(|it| it.contains("billing")), "{paths:?}");
        }
    }
}

#[test]
fn group_config_requires_permission_on_the_group() {
    let denied = ErrorCode::GroupAuthorizationFailed.code();
    for store in STORES {
        let mut fixture = start_permissive_cluster(store, 1);
        deny_test_client(&mut fixture);
        let resource = (GROUP_RESOURCE, GROUP);
        let (error, _) = fixture.try_alter_config(resource, SESSION_TIMEOUT, "50000");
        assert_eq!(error, denied);
        assert_eq!(clear_overrides(&mut fixture), denied);
        let described = describe(&mut fixture, resource, SESSION_TIMEOUT);
        assert_eq!((described.error_code, described.configs.len()), (denied, 0));
    }
}

#[test]
fn node_features_require_permission_on_the_cluster() {
    for (store, roles) in [(Store::Kraft, 2), (Store::Zookeeper, 1)] {
        let mut fixture = start_permissive_cluster(store, 1);
        let node_count = |fixture: &mut Fixture| {
            let result = describe(fixture, (BROKER_RESOURCE, ""), metadata::NODE_FEATURES_KEY);
            result.configs.len()
        };
        assert_eq!(node_count(&mut fixture), roles);
        deny_test_client(&mut fixture);
        assert_eq!(node_count(&mut fixture), 0);
    }
}

#[test]
fn new_cluster_offers_the_consumer_protocol() {
    for store in STORES {
        let fixture = start_permissive_cluster(store, 1);
        let image = fixture.controller(0).image();
        assert_eq!(image.check_consumer_protocol(), Ok(()));
    }
}
