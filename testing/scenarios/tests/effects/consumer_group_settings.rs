//! Broker and group settings of the consumer group protocol (KIP-848).

use bytes::Bytes;
use protocol::ErrorCode;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::join_group::JoinGroupRequest;
use scenarios::{
    ConfigSource, Fixture, GROUP, GROUP_RESOURCE, SAFE_DOWNGRADE, TOPIC, UPGRADE,
    update_feature_request,
};

use crate::groups::{join_request, start_coordinator, start_with_setting};

/// A version 0 subscription of a classic member, with no topics and no user data.
const EMPTY_SUBSCRIPTION: &[u8] = &[0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff];

fn join_heartbeat(member: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch: 0,
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec![TOPIC.into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

fn join(fixture: &mut Fixture, member: &str) -> ConsumerGroupHeartbeatResponse {
    fixture.send(1, &join_heartbeat(member))
}

fn heartbeat(fixture: &mut Fixture, member: &str, epoch: i32) -> ConsumerGroupHeartbeatResponse {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch: epoch,
        ..ConsumerGroupHeartbeatRequest::default()
    };
    fixture.send(1, &request)
}

#[test]
fn consumer_protocol_can_be_disabled_in_the_properties_file() {
    for (line, error) in [
        ("", ErrorCode::None),
        (
            "group.coordinator.rebalance.protocols=classic",
            ErrorCode::UnsupportedVersion,
        ),
    ] {
        let response = join(&mut start_coordinator(line), "a");
        assert_eq!(response.error_code, error.code(), "{line}");
    }
}

#[test]
fn consumer_protocol_follows_the_group_version_without_a_restart() {
    let mut fixture = start_coordinator("");
    for (level, upgrade_type, error) in [
        (0, SAFE_DOWNGRADE, ErrorCode::UnsupportedVersion),
        (1, UPGRADE, ErrorCode::None),
    ] {
        let request = update_feature_request("group.version", level, upgrade_type);
        assert_eq!(fixture.send(1, &request).error_code, 0);
        fixture.run_for_ms(1000);
        assert_eq!(join(&mut fixture, "a").error_code, error.code());
    }
}

#[test]
fn silent_member_is_removed_after_the_session_timeout() {
    let error_after_50_seconds = |source: &ConfigSource| {
        let mut fixture = start_with_setting("", source);
        let epoch = join(&mut fixture, "a").member_epoch;
        fixture.run_for_ms(50_000);
        heartbeat(&mut fixture, "a", epoch).error_code
    };
    let removed = ErrorCode::UnknownMemberId.code();
    assert_eq!(error_after_50_seconds(&ConfigSource::Unset), removed);
    for source in ConfigSource::for_group_setting("consumer.session.timeout.ms", "55000") {
        assert_eq!(error_after_50_seconds(&source), 0, "{source:?}");
    }
}

#[test]
fn members_receive_the_configured_heartbeat_interval() {
    let interval = |source: &ConfigSource| {
        join(&mut start_with_setting("", source), "a").heartbeat_interval_ms
    };
    assert_eq!(interval(&ConfigSource::Unset), 5_000);
    for source in ConfigSource::for_group_setting("consumer.heartbeat.interval.ms", "7000") {
        assert_eq!(interval(&source), 7_000, "{source:?}");
    }
}

#[test]
fn next_assignment_waits_for_the_assignment_interval() {
    let is_reassigned_after_3_seconds = |source: &ConfigSource| {
        let mut fixture = start_with_setting("", source);
        let first_epoch = join(&mut fixture, "a").member_epoch;
        fixture.run_for_ms(3_000);
        let second = join(&mut fixture, "b");
        assert_eq!(second.error_code, 0);
        second.member_epoch > first_epoch
    };
    assert!(is_reassigned_after_3_seconds(&ConfigSource::Unset));
    for source in ConfigSource::for_group_setting("consumer.assignment.interval.ms", "10000") {
        assert!(!is_reassigned_after_3_seconds(&source), "{source:?}");
    }
}

#[test]
fn broker_limits_determine_the_valid_group_overrides() {
    let mut default_limits = start_coordinator("");
    for (limit, value) in [
        ("group.consumer.min.session.timeout.ms", "10000"),
        ("group.consumer.max.session.timeout.ms", "90000"),
        ("group.consumer.min.heartbeat.interval.ms", "500"),
        ("group.consumer.max.heartbeat.interval.ms", "20000"),
        ("group.consumer.max.assignment.interval.ms", "20000"),
    ] {
        let (_, name) = limit["group.consumer.".len()..]
            .split_once('.')
            .expect(limit);
        let key = format!("consumer.{name}");
        let alter =
            |fixture: &mut Fixture| fixture.try_alter_config((GROUP_RESOURCE, GROUP), &key, value);
        let (error, message) = alter(&mut default_limits);
        assert_eq!(error, ErrorCode::InvalidConfig.code());
        assert!(message.contains(limit), "{message}");
        let (error, message) = alter(&mut start_coordinator(&format!("{limit}={value}")));
        assert_eq!(error, 0, "{message}");
    }
    // The default minimum of 0 can only be raised.
    let mut raised_minimum = start_coordinator("group.consumer.min.assignment.interval.ms=500");
    for (fixture, expected) in [
        (&mut default_limits, ErrorCode::None),
        (&mut raised_minimum, ErrorCode::InvalidConfig),
    ] {
        let key = "consumer.assignment.interval.ms";
        let (error, _) = fixture.try_alter_config((GROUP_RESOURCE, GROUP), key, "499");
        assert_eq!(error, expected.code());
    }
}

#[test]
fn full_consumer_group_rejects_new_members() {
    for (line, error) in [
        ("group.max.size=1", ErrorCode::None),
        ("group.consumer.max.size=1", ErrorCode::GroupMaxSizeReached),
    ] {
        let mut fixture = start_coordinator(line);
        assert_eq!(join(&mut fixture, "a").error_code, 0);
        assert_eq!(join(&mut fixture, "b").error_code, error.code(), "{line}");
    }
}

#[test]
fn member_can_select_only_an_enabled_assignor() {
    let request = ConsumerGroupHeartbeatRequest {
        server_assignor: Some("uniform".into()),
        ..join_heartbeat("a")
    };
    for (line, error) in [
        ("", ErrorCode::None),
        (
            "group.consumer.assignors=range",
            ErrorCode::UnsupportedAssignor,
        ),
    ] {
        let response = start_coordinator(line).send(1, &request);
        assert_eq!(response.error_code, error.code(), "{line}");
    }
}

#[test]
fn migration_policy_decides_whether_a_classic_group_is_upgraded() {
    let mut classic_join: JoinGroupRequest = join_request(30_000);
    classic_join.protocols[0].metadata = Bytes::from_static(EMPTY_SUBSCRIPTION);
    for (policy, error) in [
        ("bidirectional", ErrorCode::None),
        ("upgrade", ErrorCode::None),
        ("downgrade", ErrorCode::GroupIdNotFound),
        ("disabled", ErrorCode::GroupIdNotFound),
    ] {
        let mut fixture = start_coordinator(&format!(
            "group.initial.rebalance.delay.ms=0\ngroup.consumer.migration.policy={policy}"
        ));
        assert_eq!(fixture.send(3, &classic_join).error_code, 0);
        assert_eq!(join(&mut fixture, "a").error_code, error.code(), "{policy}");
    }
}

/// Each resolution appends a record, even if the matching topics are unchanged.
#[test]
fn subscription_pattern_is_resolved_again_at_the_refresh_interval() {
    let request = ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: None,
        subscribed_topic_regex: Some("unmatched.*".into()),
        ..join_heartbeat("a")
    };
    let log_size =
        |fixture: &Fixture| fixture.file_size("__consumer_offsets", "00000000000000000000.log");
    for (line, is_resolved_again) in [
        ("", false),
        ("group.consumer.regex.refresh.interval.ms=20000", true),
    ] {
        let mut fixture = start_coordinator(line);
        let mut epoch = fixture.send(1, &request).member_epoch;
        let mut sizes = Vec::new();
        for _ in 0..6 {
            fixture.run_for_ms(5_000);
            sizes.push(log_size(&fixture));
            let response = heartbeat(&mut fixture, "a", epoch);
            assert_eq!(response.error_code, 0);
            epoch = response.member_epoch;
        }
        // The group is stable from the third heartbeat on, after 15 seconds.
        assert_eq!(sizes[5] > sizes[2], is_resolved_again, "{line}: {sizes:?}");
    }
}
