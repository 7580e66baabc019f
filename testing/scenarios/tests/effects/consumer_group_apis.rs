//! The requests of consumer groups (KIP-848): error codes, ACLs and reactions to metadata changes.

use protocol::ErrorCode;
use protocol::messages::consumer_group_describe::{ConsumerGroupDescribeRequest, DescribedGroup};
use protocol::messages::consumer_group_heartbeat::request::TopicPartitions;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::*;
use scenarios::{
    ACL_TOPIC, Fixture, GROUP, SAFE_DOWNGRADE, TOPIC, allow_other_user, delete_topic_request,
    update_feature_request,
};

use crate::groups::{commit_request, start_coordinator};
use crate::permissions::{ALLOW_IF_NO_ACL, AUTHORIZER};
use crate::transactions::{
    SINGLE_STATE_PARTITION, TRANSACTIONAL_ID, init_producer, wait_for_coordinator,
};

const MEMBER: &str = "member-1";

fn join_by_name(topic: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: MEMBER.into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec![topic.into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    }
}

fn join_by_regex(regex: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: None,
        subscribed_topic_regex: Some(regex.into()),
        ..join_by_name(TOPIC)
    }
}

/// Sends heartbeats for 20 s and acknowledges every assignment. Returns the assigned topics.
fn reconcile(fixture: &mut Fixture, member: &mut ConsumerGroupHeartbeatRequest) -> Vec<String> {
    for _ in 0..20 {
        let response = fixture.send(1, member);
        assert_eq!(response.error_code, 0, "{response:?}");
        member.member_epoch = response.member_epoch;
        let topics = response
            .assignment
            .expect("a full request")
            .topic_partitions;
        let owned = topics.into_iter().map(|topic| TopicPartitions {
            topic_id: topic.topic_id,
            partitions: topic.partitions,
        });
        member.topic_partitions = Some(owned.collect());
        fixture.run_for_ms(1000);
    }
    let group = describe(fixture, GROUP);
    assert_eq!(group.group_state.as_str(), "Stable", "{group:?}");
    let topics = group.members[0].assignment.topic_partitions.iter();
    let mut names: Vec<String> = topics.map(|it| it.topic_name.to_string()).collect();
    names.sort();
    names
}

fn describe(fixture: &mut Fixture, group: &str) -> DescribedGroup {
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![group.into()],
        include_authorized_operations: true,
    };
    fixture.send(1, &request).groups.remove(0)
}

/// Gives a topic an ACL for another user, which hides it from the test client.
fn hide_topic(fixture: &mut Fixture, topic: &str) {
    fixture.create_acls([allow_other_user((ACL_TOPIC, topic))]);
}

fn assert_rejected(response: &ConsumerGroupHeartbeatResponse, error: ErrorCode, text: &str) {
    assert_eq!(response.error_code, error.code(), "{response:?}");
    let message = response.error_message.as_deref().unwrap_or_default();
    assert!(message.contains(text), "{message}");
}

#[test]
fn invalid_heartbeats_get_error_code_and_remedy() {
    let fixture = &mut start_coordinator("");
    let with_assignor = |name: &str| ConsumerGroupHeartbeatRequest {
        server_assignor: Some(name.into()),
        ..join_by_name(TOPIC)
    };
    let without_id = ConsumerGroupHeartbeatRequest {
        member_id: "".into(),
        ..join_by_name(TOPIC)
    };
    let invalid_regex = ErrorCode::InvalidRegularExpression;
    for (request, error, text) in [
        (without_id.clone(), ErrorCode::InvalidRequest, "member ID"),
        (
            with_assignor("sticky"),
            ErrorCode::UnsupportedAssignor,
            "uniform, range",
        ),
        (
            with_assignor(&"x".repeat(32_767)),
            ErrorCode::UnsupportedAssignor,
            "xxx",
        ),
        (
            join_by_regex("a(?!b)"),
            invalid_regex,
            "lookaround at character 2",
        ),
        (
            join_by_regex("(a{1000}){1000}"),
            invalid_regex,
            "the limit is 50000",
        ),
        (
            join_by_regex(&"a".repeat(32_767)),
            invalid_regex,
            "the limit is 16384",
        ),
    ] {
        assert_rejected(&fixture.send(1, &request), error, text);
    }
    assert_eq!(
        describe(fixture, GROUP).error_code,
        ErrorCode::GroupIdNotFound.code()
    );
    assert_eq!(
        describe(fixture, "").error_code,
        ErrorCode::InvalidGroupId.code()
    );
    let generated = fixture.send(0, &without_id).member_id;
    assert!(generated.is_some_and(|id| !id.is_empty()));
}

#[test]
fn disabled_feature_error_names_command_that_enables_it() {
    let fixture = &mut start_coordinator("");
    let request = update_feature_request("group.version", 0, SAFE_DOWNGRADE);
    assert_eq!(fixture.send(2, &request).error_code, 0);
    let (error, command) = (ErrorCode::UnsupportedVersion, "highwater cluster features");
    assert_rejected(&fixture.send(1, &join_by_name(TOPIC)), error, command);
    assert_eq!(describe(fixture, GROUP).error_code, error.code());
}

#[test]
fn regex_subscription_follows_topics_and_acls() {
    let fixture = &mut start_coordinator(&format!("{AUTHORIZER}{ALLOW_IF_NO_ACL}"));
    fixture.create_topic("orders-eu", 1, &[]);
    fixture.create_topic("orders-secret", 1, &[]);
    fixture.create_topic("old-orders", 1, &[]);
    hide_topic(fixture, "orders-secret");
    let member = &mut join_by_regex("orders.*");
    assert_eq!(reconcile(fixture, member), ["orders", "orders-eu"]);
    fixture.create_topic("orders-us", 1, &[]);
    assert_eq!(
        reconcile(fixture, member),
        ["orders", "orders-eu", "orders-us"]
    );
    hide_topic(fixture, "orders-eu");
    assert_eq!(reconcile(fixture, member), ["orders", "orders-us"]);
    fixture.send(6, &delete_topic_request("orders-us"));
    assert_eq!(reconcile(fixture, member), ["orders"]);
}

#[test]
fn regex_that_needs_several_steps_matches_all_topics() {
    let fixture = &mut start_coordinator("");
    let names: Vec<String> = (0..7)
        .map(|it| format!("{it}{}", "x".repeat(200)))
        .collect();
    for name in &names {
        fixture.create_topic(name, 1, &[]);
    }
    // The unused alternative makes the worst case so expensive that a step checks three topics.
    let member = &mut join_by_regex(r"\dx+|(y{1000}){24}");
    assert_eq!(reconcile(fixture, member), names);
}

#[test]
fn hidden_topic_is_denied_in_subscription_and_description() {
    let fixture = &mut start_coordinator(&format!("{AUTHORIZER}{ALLOW_IF_NO_ACL}"));
    assert_eq!(reconcile(fixture, &mut join_by_name(TOPIC)), [TOPIC]);
    assert_ne!(describe(fixture, GROUP).authorized_operations, i32::MIN);
    hide_topic(fixture, TOPIC);
    let denial = ErrorCode::TopicAuthorizationFailed;
    assert_rejected(&fixture.send(1, &join_by_name(TOPIC)), denial, TOPIC);
    let group = describe(fixture, GROUP);
    assert_eq!((group.error_code, group.members.len()), (denial.code(), 0));
    assert!(!format!("{group:?}").contains(TOPIC), "{group:?}");
}

#[test]
fn consumer_group_is_listed_with_its_type_and_is_not_classic() {
    let fixture = &mut start_coordinator("");
    reconcile(fixture, &mut join_by_name(TOPIC));
    for (group_type, expected) in [("Consumer", &["Stable consumer"][..]), ("classic", &[])] {
        let request = list_groups::ListGroupsRequest {
            types_filter: vec![group_type.into()],
            ..Default::default()
        };
        let groups = fixture.send(5, &request).groups.into_iter();
        let listed = groups.map(|it| format!("{} {}", it.group_state, it.group_type));
        assert_eq!(listed.collect::<Vec<_>>(), expected);
    }
    let request = describe_groups::DescribeGroupsRequest {
        groups: vec![GROUP.into()],
        ..Default::default()
    };
    assert_eq!(
        fixture.send(5, &request).groups[0].group_state.as_str(),
        "Dead"
    );
    let message = fixture.send(6, &request).groups.remove(0).error_message;
    assert_eq!(
        message.as_deref(),
        Some("Group billing is not a classic group.")
    );
    let repeated = ConsumerGroupDescribeRequest {
        group_ids: vec![GROUP.into(); 3],
        ..Default::default()
    };
    assert_eq!(fixture.send(1, &repeated).groups.len(), 1);
}

#[test]
fn offset_requests_validate_member_epoch_and_version() {
    let fixture = &mut start_coordinator("");
    let mut member = join_by_name(TOPIC);
    reconcile(fixture, &mut member);
    let epoch = member.member_epoch;
    for (version, member_epoch, error) in [
        (9, epoch, ErrorCode::None),
        (9, epoch + 1, ErrorCode::StaleMemberEpoch),
        (8, epoch, ErrorCode::UnsupportedVersion),
    ] {
        let mut request = commit_request("");
        request.member_id = MEMBER.into();
        request.generation_id_or_member_epoch = member_epoch;
        let response = fixture.send(version, &request);
        assert_eq!(response.topics[0].partitions[0].error_code, error.code());
    }
    for (member_id, member_epoch, error) in [
        (None, -1, ErrorCode::None),
        (Some(MEMBER), epoch, ErrorCode::None),
        (Some(MEMBER), epoch + 1, ErrorCode::StaleMemberEpoch),
        (Some("stranger"), epoch, ErrorCode::UnknownMemberId),
    ] {
        let groups = vec![offset_fetch::OffsetFetchRequestGroup {
            group_id: GROUP.into(),
            member_id: member_id.map(Into::into),
            member_epoch,
            topics: None,
        }];
        let request = offset_fetch::OffsetFetchRequest {
            groups,
            ..Default::default()
        };
        assert_eq!(fixture.send(9, &request).groups[0].error_code, error.code());
    }
}

#[test]
fn transactional_commit_errors_depend_on_version() {
    let fixture = &mut wait_for_coordinator(start_coordinator(SINGLE_STATE_PARTITION));
    let mut member = join_by_name(TOPIC);
    reconcile(fixture, &mut member);
    let topic_id = member.topic_partitions.expect("an assignment")[0].topic_id;
    let (producer, epoch) = (init_producer(fixture, 60_000), member.member_epoch);
    for (version, group, member_epoch, error) in [
        (5, GROUP, epoch + 1, ErrorCode::IllegalGeneration),
        (6, GROUP, epoch + 1, ErrorCode::StaleMemberEpoch),
        (5, "missing", epoch, ErrorCode::IllegalGeneration),
        (6, "missing", epoch, ErrorCode::GroupIdNotFound),
        (5, GROUP, epoch, ErrorCode::None),
        (6, GROUP, epoch, ErrorCode::None),
    ] {
        let request = txn_offset_commit::TxnOffsetCommitRequest {
            transactional_id: TRANSACTIONAL_ID.into(),
            group_id: group.into(),
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch,
            generation_id_or_member_epoch: member_epoch,
            member_id: MEMBER.into(),
            group_instance_id: None,
            topics: vec![txn_offset_commit::TxnOffsetCommitRequestTopic {
                name: TOPIC.into(),
                topic_id,
                partitions: vec![Default::default()],
            }],
        };
        let actual = fixture.send(version, &request).topics[0].partitions[0].error_code;
        assert_eq!(actual, error.code(), "version {version}, group {group}");
    }
}
