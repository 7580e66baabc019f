//! The rebalance history of classic groups and consumer groups.

use bytes::BufMut;
use lag_core::RebalanceCause::{
    MemberJoined, MemberLeft, MemberRejoined, MetadataChanged, RebalanceTimeout, SessionExpired,
    SubscriptionChanged,
};
use lag_core::{REBALANCES_KEY, Rebalance, RebalanceCause};
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::LeaveGroupRequest;
use protocol::messages::sync_group::SyncGroupRequest;

use super::*;

const CLASSIC_SESSION_TIMEOUT_MS: i32 = 30_000;

fn start_coordinator() -> Fixture {
    let mut fixture = start_cluster(Layout::Combined(1), "", &[]);
    find_coordinator(&mut fixture);
    fixture
}

pub(super) fn query_rebalances(fixture: &mut Fixture) -> Vec<Rebalance> {
    let group = resource(GROUP_RESOURCE, GROUP, &[REBALANCES_KEY]);
    describe_list(fixture, 0, group, Rebalance::decode)
}

/// Asserts the causes and member IDs in the history. An empty ID stands for no member.
#[track_caller]
fn assert_history(fixture: &mut Fixture, expected: &[(RebalanceCause, &str)]) {
    let rebalances = query_rebalances(fixture);
    let actual = rebalances.iter().map(|rebalance| {
        let member = rebalance.member.as_ref();
        (rebalance.cause, member.map_or("", |member| &member.id))
    });
    assert_eq!(Vec::from_iter(actual), expected);
    for member in rebalances.iter().filter_map(|it| it.member.as_ref()) {
        assert_eq!(member.client_id, "asker");
        assert!(!member.host.is_empty());
    }
}

/// Returns a request of the classic protocol. An empty `member` creates a new member.
fn join_request(member: &str, topic: &str) -> JoinGroupRequest {
    let mut subscription = Vec::new();
    subscription.put_i16(0);
    subscription.put_i32(1);
    subscription.put_i16(topic.len().try_into().expect("a short name"));
    subscription.put_slice(topic.as_bytes());
    subscription.put_i32(-1);
    JoinGroupRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        session_timeout_ms: CLASSIC_SESSION_TIMEOUT_MS,
        rebalance_timeout_ms: 3000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            metadata: subscription.into(),
        }],
        ..JoinGroupRequest::default()
    }
}

/// Joins as the only classic member and completes the rebalance. Returns the member ID.
fn join_and_sync(fixture: &mut Fixture, member: &str, topic: &str) -> String {
    let joined = fixture.send(3, &join_request(member, topic));
    assert_eq!(joined.error_code, 0);
    let request = SyncGroupRequest {
        group_id: GROUP.into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        ..SyncGroupRequest::default()
    };
    assert_eq!(fixture.send(2, &request).error_code, 0);
    joined.member_id.to_string()
}

/// Sends a ConsumerGroupHeartbeat request. Returns the new member epoch.
pub(super) fn heartbeat(fixture: &mut Fixture, member: &str, epoch: i32, topic: &str) -> i32 {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch: epoch,
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec![topic.into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    };
    let response = fixture.send(1, &request);
    assert_eq!(response.error_code, 0, "{response:?}");
    response.member_epoch
}

#[test]
fn classic_history_names_each_cause_and_member() {
    let mut fixture = start_coordinator();
    let first = join_and_sync(&mut fixture, "", TOPIC);
    join_and_sync(&mut fixture, &first, TOPIC);
    join_and_sync(&mut fixture, &first, "other");
    // The first member does not take part in the rebalance that the second one starts.
    let second = join_and_sync(&mut fixture, "", TOPIC);
    fixture.run_for_ms(CLASSIC_SESSION_TIMEOUT_MS.unsigned_abs().into());
    fixture.run_for_ms(1000);
    let third = join_and_sync(&mut fixture, "", TOPIC);
    let leave = LeaveGroupRequest {
        group_id: GROUP.into(),
        member_id: third.as_str().into(),
        ..LeaveGroupRequest::default()
    };
    assert_eq!(fixture.send(2, &leave).error_code, 0);
    let expected = [
        (MemberJoined, first.as_str()),
        (MemberRejoined, &first),
        (SubscriptionChanged, &first),
        (MemberJoined, &second),
        (RebalanceTimeout, &first),
        (SessionExpired, &second),
        (MemberJoined, &third),
        (MemberLeft, &third),
    ];
    assert_history(&mut fixture, &expected);

    let delete = DeleteGroupsRequest {
        groups_names: vec![GROUP.into()],
    };
    assert_eq!(fixture.send(2, &delete).results[0].error_code, 0);
    assert_history(&mut fixture, &[]);
}

#[test]
fn classic_history_has_member_that_joins_during_rebalance() {
    let mut fixture = start_coordinator();
    let request = join_request("", TOPIC);
    let pending = [(); 2].map(|()| fixture.begin_send(0, 3, &request));
    for request in pending {
        assert_eq!(fixture.receive(request).error_code, 0);
    }
    let causes = query_rebalances(&mut fixture)
        .into_iter()
        .map(|it| it.cause);
    assert_eq!(Vec::from_iter(causes), [MemberJoined; 2]);
}

#[test]
fn consumer_history_names_each_cause_and_member() {
    let mut fixture = start_coordinator();
    let epoch = heartbeat(&mut fixture, "a", 0, "missing");
    let epoch = heartbeat(&mut fixture, "a", epoch, "later");
    fixture.create_topic("later", 1, &[]);
    fixture.run_for_ms(2000);
    heartbeat(&mut fixture, "a", epoch, "later");
    heartbeat(&mut fixture, "b", 0, TOPIC);
    heartbeat(&mut fixture, "b", -1, TOPIC);
    fixture.run_for_ms(50_000);
    let expected = [
        (MemberJoined, "a"),
        (SubscriptionChanged, "a"),
        (MetadataChanged, ""),
        (MemberJoined, "b"),
        (MemberLeft, "b"),
        (SessionExpired, "a"),
    ];
    assert_history(&mut fixture, &expected);
    let expired = query_rebalances(&mut fixture).pop().unwrap();
    assert_near(Some(expired.age.as_secs_f64()), 5.0, 1.0);
}

#[test]
fn history_survives_upgrade_and_downgrade() {
    let mut fixture = start_coordinator();
    let classic = join_and_sync(&mut fixture, "", "missing");
    heartbeat(&mut fixture, "new", 0, TOPIC);
    heartbeat(&mut fixture, "new", -1, TOPIC);
    let mut rebalances = query_rebalances(&mut fixture);
    rebalances.retain(|rebalance| rebalance.member.is_some());
    let actual = rebalances
        .iter()
        .map(|it| (it.cause, it.member.as_ref().unwrap().id.as_str()));
    let expected = [
        (MemberJoined, classic.as_str()),
        (MemberJoined, "new"),
        (MemberLeft, "new"),
    ];
    assert_eq!(Vec::from_iter(actual), expected);
}
