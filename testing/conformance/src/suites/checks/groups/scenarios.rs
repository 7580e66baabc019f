//! Request sequences for the group APIs. Each scenario uses its own group names.

use std::fmt;
use std::thread::sleep;
use std::time::Duration;

use protocol::Request;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::sync_group::SyncGroupRequest;

use super::Fixture;
use super::requests::{TOPIC, commit, delete_offset, fetch, heartbeat, join, leave, sync, text};
use crate::Failure;
use crate::clients::wire::Connection;

impl Fixture {
    /// Sends a request and records the response in the transcript.
    fn record<R: Request>(
        &mut self,
        case: &str,
        version: i16,
        request: &R,
    ) -> Result<R::Response, Failure>
    where
        R::Response: fmt::Debug,
    {
        let response = self.connection.call(version, request)?;
        self.transcript
            .record_response(&format!("{} v{version} {case}", R::KEY.name()), &response);
        Ok(response)
    }

    /// Joins a group, retrying with the assigned member ID after `MEMBER_ID_REQUIRED`.
    fn join(
        &mut self,
        case: &str,
        version: i16,
        request: &JoinGroupRequest,
    ) -> Result<JoinGroupResponse, Failure> {
        const MEMBER_ID_REQUIRED: i16 = 79;
        let first = self.record(case, version, request)?;
        if first.error_code != MEMBER_ID_REQUIRED {
            return Ok(first);
        }
        let retry = JoinGroupRequest {
            member_id: first.member_id,
            ..request.clone()
        };
        self.record("with the id", version, &retry)
    }

    fn describe(&mut self, version: i16, group: &str) -> Result<(), Failure> {
        let request = DescribeGroupsRequest {
            groups: vec![text(group)],
            include_authorized_operations: false,
        };
        self.record(group, version, &request).map(drop)
    }

    /// Describes a group, including the authorized operations if `version` supports them.
    fn describe_with_operations(&mut self, version: i16, group: &str) -> Result<(), Failure> {
        let request = DescribeGroupsRequest {
            groups: vec![text(group)],
            include_authorized_operations: version >= 3,
        };
        self.record(group, version, &request).map(drop)
    }
}

/// Sends every group request for a missing group and for an empty group ID.
pub(super) fn missing_groups(fixture: &mut Fixture) -> Result<(), Failure> {
    for version in 4..=6 {
        for key_type in [2, 7] {
            let find = FindCoordinatorRequest {
                key_type,
                coordinator_keys: vec![text("g")],
                ..Default::default()
            };
            let coordinator = fixture.connection.call(version, &find)?;
            let codes: Vec<i16> = coordinator
                .coordinators
                .iter()
                .map(|coordinator| coordinator.error_code)
                .collect();
            fixture.transcript.record_response(
                &format!("coordinator of kind {key_type} v{version}"),
                &codes,
            );
        }
    }
    for group in ["", "nope"] {
        for version in 0..=4 {
            fixture.record(group, version, &heartbeat(group, "m", 1))?;
        }
        for version in 0..=5 {
            fixture.record(group, version, &sync(version, group, "m", 1, &[]))?;
            fixture.record(group, version, &leave(version, group, &[("m", None)]))?;
        }
        fixture.record(
            "without a protocol",
            5,
            &SyncGroupRequest {
                group_id: text(group),
                ..Default::default()
            },
        )?;
        for version in 0..=6 {
            fixture.describe(version, group)?;
        }
        fixture.describe_with_operations(5, group)?;
        fixture.describe_with_operations(6, group)?;
        for version in 0..=3 {
            fixture.record(
                group,
                version,
                &DeleteGroupsRequest {
                    groups_names: vec![text(group)],
                },
            )?;
        }
        for topic in [TOPIC, "missing"] {
            fixture.record(group, 0, &delete_offset(group, topic, 0))?;
        }
    }
    Ok(())
}

/// Commits and fetches offsets of groups without members.
pub(super) fn offsets_without_members(fixture: &mut Fixture) -> Result<(), Failure> {
    let (topic, none) = (Some(fixture.topic_id), None);
    let large = "x".repeat(5000);
    for version in 2..=10 {
        let group = format!("offsets-{version}");
        let non_member = (group.as_str(), "", -1);
        fixture.record(
            "simple",
            version,
            &commit(version, topic, non_member, (0, 7, "meta")),
        )?;
        fixture.record(
            "no such partition",
            version,
            &commit(version, topic, non_member, (99, 7, "meta")),
        )?;
        fixture.record(
            "no such topic",
            version,
            &commit(version, none, non_member, (0, 7, "meta")),
        )?;
        fixture.record(
            "too large",
            version,
            &commit(version, topic, non_member, (0, 8, &large)),
        )?;
        fixture.record(
            "no such group",
            version,
            &commit(version, topic, ("nope", "m", 1), (0, 7, "")),
        )?;
        fixture.record(
            "a stranger with a name",
            version,
            &commit(version, topic, (&group, "m", -1), (0, 9, "")),
        )?;
        fixture.record(
            "a generation that is not",
            version,
            &commit(version, topic, (&group, "m", 3), (0, 9, "")),
        )?;
        fixture.describe_with_operations(version.min(6), &group)?;
    }
    for version in 1..=10 {
        for group in ["offsets-5", "nope"] {
            fixture.record(
                group,
                version,
                &fetch(version, topic, group, Some(&[0, 1, 77])),
            )?;
            fixture.record(
                "no such topic",
                version,
                &fetch(version, none, group, Some(&[0])),
            )?;
            if version >= 2 {
                fixture.record("all", version, &fetch(version, topic, group, None))?;
            }
        }
    }
    Ok(())
}

/// Sends invalid JoinGroup requests.
pub(super) fn rejected_joins(fixture: &mut Fixture) -> Result<(), Failure> {
    for version in 0..=9 {
        let good = join("refused", "");
        fixture.record("no group", version, &join("", ""))?;
        fixture.record(
            "an id that is not",
            version,
            &join("refused-none", "unknown"),
        )?;
        fixture.record(
            "a short session",
            version,
            &JoinGroupRequest {
                session_timeout_ms: 10,
                ..good.clone()
            },
        )?;
        fixture.record(
            "a long session",
            version,
            &JoinGroupRequest {
                session_timeout_ms: 1_800_001,
                ..good.clone()
            },
        )?;
        fixture.record(
            "no protocols",
            version,
            &JoinGroupRequest {
                protocols: Vec::new(),
                ..good.clone()
            },
        )?;
        fixture.record(
            "no type",
            version,
            &JoinGroupRequest {
                protocol_type: text(""),
                ..good
            },
        )?;
    }
    Ok(())
}

/// Takes one member from its first join until it leaves, at each version.
pub(super) fn member_lifecycle(fixture: &mut Fixture) -> Result<(), Failure> {
    for version in 0..=9 {
        let group = format!("life-{version}");
        let member = fixture
            .join("first", version, &join(&group, ""))?
            .member_id
            .to_string();
        sync_member(fixture, version, &group, &member)?;
        use_stable_group(fixture, version, &group, &member)?;
        leave_group(fixture, version, &group, &member)?;
    }
    Ok(())
}

fn sync_member(
    fixture: &mut Fixture,
    version: i16,
    group: &str,
    member: &str,
) -> Result<(), Failure> {
    let topic = Some(fixture.topic_id);
    let commit_version = (version + 1).clamp(2, 10);
    let sync_version = version.min(5);
    fixture.record(
        "before sync",
        commit_version,
        &commit(commit_version, topic, (group, member, 1), (0, 1, "")),
    )?;
    fixture.record(
        "old generation",
        sync_version,
        &sync(sync_version, group, member, 9, &[]),
    )?;
    fixture.record(
        "stranger",
        sync_version,
        &sync(sync_version, group, "zz", 1, &[]),
    )?;
    if sync_version == 5 {
        let good = sync(5, group, member, 1, &[]);
        fixture.record(
            "other type",
            5,
            &SyncGroupRequest {
                protocol_type: Some(text("connect")),
                ..good.clone()
            },
        )?;
        fixture.record(
            "other protocol",
            5,
            &SyncGroupRequest {
                protocol_name: Some(text("sticky")),
                ..good
            },
        )?;
    }
    fixture.record(
        "leader",
        sync_version,
        &sync(sync_version, group, member, 1, &[(member, "all")]),
    )?;
    fixture.record(
        "again",
        sync_version,
        &sync(sync_version, group, member, 1, &[]),
    )?;
    Ok(())
}

fn use_stable_group(
    fixture: &mut Fixture,
    version: i16,
    group: &str,
    member: &str,
) -> Result<(), Failure> {
    let topic = Some(fixture.topic_id);
    let commit_version = (version + 1).clamp(2, 10);
    for (generation, id) in [(1, member), (2, member), (1, "zz")] {
        fixture.record(
            "heartbeat",
            version.min(4),
            &heartbeat(group, id, generation),
        )?;
    }
    for (generation, id) in [(1, member), (2, member), (1, "zz"), (-1, ""), (-1, member)] {
        fixture.record(
            "commit",
            commit_version,
            &commit(commit_version, topic, (group, id, generation), (0, 5, "")),
        )?;
    }
    fixture.describe(version.min(6), group)?;
    let delete = DeleteGroupsRequest {
        groups_names: vec![text(group)],
    };
    fixture.record("with a member", version.min(2), &delete)?;
    fixture.record("subscribed", 0, &delete_offset(group, TOPIC, 0))?;
    fixture.record("no such partition", 0, &delete_offset(group, TOPIC, 98))?;
    Ok(())
}

fn leave_group(
    fixture: &mut Fixture,
    version: i16,
    group: &str,
    member: &str,
) -> Result<(), Failure> {
    let leave_version = version.min(5);
    fixture.record(
        "both",
        leave_version,
        &leave(leave_version, group, &[("zz", None), (member, None)]),
    )?;
    fixture.describe(version.min(6), group)?;
    fixture.record("after", version.min(4), &heartbeat(group, member, 1))?;
    fixture.record("unsubscribed", 0, &delete_offset(group, TOPIC, 0))?;
    let delete = DeleteGroupsRequest {
        groups_names: vec![text(group)],
    };
    fixture.record("empty", version.min(2), &delete)?;
    Ok(())
}

/// Restarts, fences and removes static members.
pub(super) fn static_members(fixture: &mut Fixture) -> Result<(), Failure> {
    let topic = Some(fixture.topic_id);
    for version in 5..=9 {
        let group = format!("static-{version}");
        let instance = Some(text("i1"));
        let request = JoinGroupRequest {
            group_instance_id: instance.clone(),
            ..join(&group, "")
        };
        let first = fixture
            .record("first", version, &request)?
            .member_id
            .to_string();
        let with = |member: &str, instance: &str| SyncGroupRequest {
            group_instance_id: Some(text(instance)),
            ..sync(5, &group, member, 1, &[(member, "kept")])
        };
        fixture.record("another instance", 5, &with(&first, "i2"))?;
        fixture.record("leader", 5, &with(&first, "i1"))?;
        let second = fixture
            .record("restarted", version, &request)?
            .member_id
            .to_string();
        fixture.record("restarted", 5, &with(&second, "i1"))?;
        fixture.record("fenced", 5, &with(&first, "i1"))?;
        let mut old = heartbeat(&group, &first, 1);
        fixture.record("old id", 4, &old)?;
        old.group_instance_id.clone_from(&instance);
        fixture.record("fenced", 4, &old)?;
        fixture.record(
            "fenced",
            version,
            &JoinGroupRequest {
                member_id: text(&first),
                ..request
            },
        )?;
        let mut late = commit(9, topic, (&group, &first, 1), (0, 3, ""));
        late.group_instance_id = instance;
        fixture.record("fenced", 9, &late)?;
        fixture.describe_with_operations(6, &group)?;
        let leaving = [
            ("", Some("zz")),
            (first.as_str(), Some("i1")),
            ("", Some("i1")),
        ];
        fixture.record("by instance", 5, &leave(5, &group, &leaving))?;
    }
    Ok(())
}

/// Triggers rebalances by adding and removing a second member. In the last rebalance, the remaining
/// member does not send SyncGroup.
pub(super) fn rebalance(fixture: &mut Fixture) -> Result<(), Failure> {
    let (group, topic) = ("rebalance", Some(fixture.topic_id));
    let mut other = Connection::open(&fixture.bootstrap)?;
    let a = fixture
        .join("first", 9, &join(group, ""))?
        .member_id
        .to_string();
    fixture.record("alone", 5, &sync(5, group, &a, 1, &[(&a, "all")]))?;
    fixture.record(
        "other type",
        9,
        &JoinGroupRequest {
            protocol_type: text("connect"),
            ..join(group, "")
        },
    )?;
    let mut mismatched = join(group, "");
    for protocol in &mut mismatched.protocols {
        protocol.name = text("strange");
    }
    fixture.record("other protocol", 9, &mismatched)?;
    let b = fixture
        .record("second", 9, &join(group, ""))?
        .member_id
        .to_string();
    other.send(9, &join(group, &b))?;
    sleep(Duration::from_millis(300));
    fixture.record("preparing", 4, &heartbeat(group, &a, 1))?;
    fixture.record("preparing", 5, &sync(5, group, &a, 1, &[]))?;
    fixture.record(
        "preparing",
        9,
        &commit(9, topic, (group, &a, 1), (0, 3, "")),
    )?;
    let list = |state: &str| ListGroupsRequest {
        states_filter: vec![text(state)],
        types_filter: vec![text("Classic")],
    };
    fixture.record("preparing", 5, &list("preparingREBALANCE"))?;
    let first = fixture.connection.call(9, &join(group, &a))?;
    let second = other.receive::<JoinGroupRequest>(9)?;
    for (label, joined) in [("first", &first), ("second", &second)] {
        let summary = (
            joined.error_code,
            joined.generation_id,
            joined.members.len(),
            joined.leader == joined.member_id,
        );
        fixture.transcript.record_response(label, &summary);
    }
    other.send(5, &sync(5, group, &b, 2, &[]))?;
    sleep(Duration::from_millis(300));
    fixture.record(
        "leader",
        5,
        &sync(5, group, &a, 2, &[(&a, "one"), (&b, "two")]),
    )?;
    let synced = other.receive::<SyncGroupRequest>(5)?;
    fixture.transcript.record_response("follower", &synced);
    fixture.record("a follower unchanged", 9, &join(group, &b))?;
    fixture.record("the follower leaves", 5, &leave(5, group, &[(&b, None)]))?;
    fixture.record("alone again", 9, &join(group, &a))?;
    // The rebalance timeout, which also limits the wait for SyncGroup, is 3 s.
    sleep(Duration::from_millis(4500));
    fixture.record("too late", 4, &heartbeat(group, &a, 3))?;
    fixture.describe(6, group)
}

/// Lists and deletes the groups left by the earlier scenarios.
pub(super) fn list_and_delete_groups(fixture: &mut Fixture) -> Result<(), Failure> {
    for version in 0..=5 {
        let mut list = fixture
            .connection
            .call(version, &ListGroupsRequest::default())?;
        list.groups.retain(|group| {
            group.group_id.starts_with("offsets-") || group.group_id.starts_with("static-")
        });
        list.groups
            .sort_by(|a, b| a.group_id.as_str().cmp(b.group_id.as_str()));
        fixture
            .transcript
            .record_response(&format!("list v{version}"), &list);
    }
    for (state, kind) in [("stable", ""), ("", "consumer"), ("", "what")] {
        let filter = |value: &str| {
            if value.is_empty() {
                Vec::new()
            } else {
                vec![text(value)]
            }
        };
        let request = ListGroupsRequest {
            states_filter: filter(state),
            types_filter: filter(kind),
        };
        fixture.record(&format!("{state} {kind}"), 5, &request)?;
    }
    for group in ["offsets-5", "offsets-5", "static-5"] {
        fixture.record(
            group,
            2,
            &DeleteGroupsRequest {
                groups_names: vec![text(group)],
            },
        )?;
    }
    fixture.record(
        "after",
        8,
        &fetch(8, Some(fixture.topic_id), "offsets-5", None),
    )?;
    Ok(())
}
