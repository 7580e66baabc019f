//! Who may query consumer lag.

use lag_core::{
    PARTIAL_LIST, PROGRESS_KEY, PartitionProgress, THROTTLED_KEY, ThrottleQuota, ThrottledClient,
};
use protocol::ErrorCode;
use protocol::messages::create_acls::AclCreation;

use super::rebalances::{heartbeat, query_rebalances};
use super::*;
use crate::permissions::{ALLOW_IF_NO_ACL, AUTHORIZER};
use crate::quotas::set_default_quota;

/// Creates ACLs, and limits the cluster to `ClusterAction` by the nodes.
fn restrict_access(fixture: &mut Fixture, mut creations: Vec<AclCreation>) {
    creations.extend(["n1", "n2", "n3"].map(|host| allow_host(ACL_CLUSTER, host, CLUSTER_ACTION)));
    fixture.create_acls(creations);
    fixture.run_for_ms(1000);
}

fn start_secured(layout: Layout) -> Fixture {
    start_cluster(layout, &format!("{AUTHORIZER}{ALLOW_IF_NO_ACL}"), &[])
}

#[test]
fn describe_permission_allows_lag_queries_but_no_other_keys() {
    let mut fixture = start_secured(Layout::Combined(1));
    let coordinator = find_coordinator(&mut fixture);
    fixture.create_topic("secret", 1, &[]);
    fixture.run_for_ms(1000);
    for topic in [TOPIC, "secret"] {
        commit(&mut fixture, coordinator, (GROUP, topic), 0);
    }
    let acls = vec![
        allow_host((ACL_TOPIC, "*"), "elsewhere", DESCRIBE),
        allow_host((ACL_GROUP, "*"), "elsewhere", DESCRIBE),
        allow_host((ACL_TOPIC, TOPIC), "*", DESCRIBE),
        allow_host((ACL_GROUP, GROUP), "*", DESCRIBE),
    ];
    restrict_access(&mut fixture, acls);

    assert!(query_status(&mut fixture, 0, 0).is_some());
    let group = resource(GROUP_RESOURCE, GROUP, &[PROGRESS_KEY]);
    let progress = describe_list_with_header(
        &mut fixture,
        0,
        group,
        PARTIAL_LIST,
        PartitionProgress::decode,
    );
    assert_eq!(
        Vec::from_iter(progress.iter().map(|it| it.topic.as_str())),
        [TOPIC]
    );

    let key = offset_key(0);
    let topic_denied = ErrorCode::TopicAuthorizationFailed;
    for (resource, error) in [
        (resource(TOPIC_RESOURCE, "secret", &[&key]), topic_denied),
        (resource(TOPIC_RESOURCE, "missing", &[&key]), topic_denied),
        (
            resource(TOPIC_RESOURCE, TOPIC, &[&key, "retention.ms"]),
            topic_denied,
        ),
        (resource(TOPIC_RESOURCE, TOPIC, &[]), topic_denied),
        (
            resource(GROUP_RESOURCE, "other", &[PROGRESS_KEY]),
            ErrorCode::GroupAuthorizationFailed,
        ),
    ] {
        let result = describe(&mut fixture, 0, vec![resource]).remove(0);
        assert_eq!(
            (result.error_code, result.configs.len()),
            (error.code(), 0),
            "{result:?}"
        );
    }
}

#[test]
fn brokers_need_only_cluster_action_for_metrics() {
    let mut fixture = start_secured(Layout::Separate(2));
    let coordinator = find_coordinator(&mut fixture);
    fixture.first_broker = 3 - coordinator;
    fixture.create_topic("remote", 1, &[]);
    fixture.run_for_ms(1000);
    for topic in [TOPIC, "remote"] {
        commit(&mut fixture, coordinator, (GROUP, topic), 0);
    }
    restrict_access(
        &mut fixture,
        vec![allow_host((ACL_TOPIC, "*"), "elsewhere", DESCRIBE)],
    );
    let text = scrape_after_refresh(&mut fixture, coordinator);
    assert_eq!(text.matches("highwater_group_lag_records{").count(), 2);
}

#[test]
fn user_without_cluster_permission_sees_own_throttled_consumers() {
    let mut fixture = start_secured(Layout::Combined(1));
    write_records(&mut fixture, 50);
    set_default_quota(&mut fixture, "consumer_byte_rate", 1000.0);
    restrict_access(&mut fixture, Vec::new());
    let query_throttled = |fixture: &mut Fixture| {
        let broker = resource(BROKER_RESOURCE, "1", &[THROTTLED_KEY]);
        describe_list_with_header(fixture, 0, broker, PARTIAL_LIST, ThrottledClient::decode)
    };
    assert_eq!(query_throttled(&mut fixture), []);
    let response = fixture.send(12, &fetch_request(TOPIC, 0, 0));
    let throttled = query_throttled(&mut fixture).remove(0);
    assert_eq!(
        (&*throttled.user, &*throttled.client_id),
        ("ANONYMOUS", "asker")
    );
    assert_eq!(throttled.topic, TOPIC);
    assert_eq!(throttled.quota, ThrottleQuota::FetchBytes);
    let throttle_ms = u64::try_from(response.throttle_time_ms).unwrap();
    assert_eq!(throttled.throttle_time.as_millis(), throttle_ms.into());
    fixture.run_for_ms(throttle_ms + 60_000);
    assert_eq!(query_throttled(&mut fixture), []);
}

#[test]
fn throttled_consumers_of_denied_topics_are_hidden() {
    let mut fixture = start_secured(Layout::Combined(1));
    write_records(&mut fixture, 50);
    set_default_quota(&mut fixture, "consumer_byte_rate", 1000.0);
    fixture.send(12, &fetch_request(TOPIC, 0, 0));
    let broker = resource(BROKER_RESOURCE, "1", &[THROTTLED_KEY]);
    let throttled = describe_list(&mut fixture, 0, broker.clone(), ThrottledClient::decode);
    assert_eq!(throttled.len(), 1);

    let acls = vec![
        allow_host((ACL_TOPIC, "*"), "elsewhere", DESCRIBE),
        allow_host(ACL_CLUSTER, "*", DESCRIBE_CONFIGS),
    ];
    restrict_access(&mut fixture, acls);
    assert_eq!(
        describe_list(&mut fixture, 0, broker, ThrottledClient::decode),
        []
    );
}

#[test]
fn history_omits_members_of_consumer_group_with_denied_topic() {
    let mut fixture = start_secured(Layout::Combined(1));
    find_coordinator(&mut fixture);
    heartbeat(&mut fixture, "a", 0, TOPIC);
    assert!(query_rebalances(&mut fixture)[0].member.is_some());
    restrict_access(
        &mut fixture,
        vec![allow_host((ACL_TOPIC, "*"), "elsewhere", DESCRIBE)],
    );
    assert_eq!(query_rebalances(&mut fixture)[0].member, None);
}
