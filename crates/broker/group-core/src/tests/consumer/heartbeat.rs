//! Tests of joining, reconciliation, fencing, static membership and timeouts.

use std::time::Duration;

use super::fixture::*;
use crate::*;

#[test]
fn first_member_gets_all_partitions_in_join_response() {
    let mut simulation = simulation_with_topic(4);
    let joined = simulation.expect_success(join("a"));
    assert_eq!(joined.member_epoch, GroupEpoch(2));
    assert_eq!(
        joined.assignment,
        Some(simulation.partitions(&[0, 1, 2, 3]))
    );
    assert_eq!(joined.heartbeat_interval, Duration::from_secs(5));
    let stable = ListedState::Consumer(ConsumerGroupState::Stable);
    assert_eq!(simulation.listed_states(), [stable]);
    assert_eq!(simulation.state(), None);
}

#[test]
fn steady_heartbeat_writes_nothing_and_omits_assignment() {
    let mut simulation = simulation_with_topic(4);
    simulation.expect_success(join("a"));
    let written = simulation.log.records.len();
    let response = simulation.expect_success(heartbeat("a", 2));
    assert_eq!(epoch_and_size(&response), (2, None));
    let full = ConsumerHeartbeat {
        member_epoch: GroupEpoch(2),
        regex: Some("".into()),
        ..join("a")
    };
    assert_eq!(
        epoch_and_size(&simulation.expect_success(full)),
        (2, Some(4))
    );
    assert_eq!(simulation.log.records.len(), written);
}

#[test]
fn coordinator_generates_member_id_for_version_zero() {
    let mut simulation = simulation_with_topic(1);
    let request = ConsumerHeartbeat {
        requires_member_id: false,
        ..join("")
    };
    let joined = simulation.expect_success(request);
    assert_eq!(joined.member.as_str(), "AAAAAAAAAAAAAAAAAAAABw");
}

#[test]
fn invalid_heartbeats_are_rejected_without_creating_group() {
    type Edit = fn(&mut ConsumerHeartbeat);
    let cases: [(Edit, &str); 11] = [
        (|request| request.member = "".into(), "member ID is empty"),
        (|request| request.group = " ".into(), "group ID is empty"),
        (
            |request| request.instance_id = Some("".into()),
            "instance ID is empty",
        ),
        (|request| request.rack = Some("".into()), "rack ID is empty"),
        (
            |request| request.rebalance_timeout_ms = None,
            "rebalance timeout",
        ),
        (
            |request| request.owned_partitions = None,
            "owned partitions",
        ),
        (|request| request.topics = None, "must subscribe"),
        (
            |request| request.member_epoch.0 = -2,
            "only for static members",
        ),
        (|request| request.member_epoch.0 = -3, "below the minimum"),
        (
            |request| request.assignor = Some("sticky".into()),
            "(uniform, range)",
        ),
        (
            |request| {
                request.regex = Some("(".into());
                request.regex_error = Some("missing )".into());
            },
            "missing )",
        ),
    ];
    let mut simulation = simulation_with_topic(1);
    for (edit, message) in cases {
        let mut request = join("a");
        edit(&mut request);
        let ticket = simulation.send_consumer_heartbeat(request);
        let error = simulation.heartbeat_result(ticket).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
    assert_eq!(simulation.log.records, []);
    assert_eq!(
        simulation.expect_error(heartbeat("a", 1)),
        GroupError::GroupNotFound
    );
}

#[test]
fn heartbeat_is_rejected_while_protocol_is_disabled() {
    let mut simulation = simulation_with_topic(1);
    simulation.cluster.is_consumer_protocol_disabled = true;
    simulation.publish_cluster(&[]);
    assert_eq!(
        simulation.expect_error(join("a")),
        GroupError::ConsumerProtocolDisabled
    );
}

#[test]
fn partition_moves_only_after_its_owner_has_revoked_it() {
    let mut simulation = simulation_with_topic(4);
    let first = simulation.expect_success(join("a"));
    assert_eq!(
        epoch_and_size(&simulation.expect_success(join("b"))),
        (3, Some(0))
    );
    let revoking = simulation.expect_success(acknowledge(&first));
    assert_eq!(epoch_and_size(&revoking), (2, Some(2)));
    for not_revoked in [heartbeat("a", 2), acknowledge(&first)] {
        // The response that requested the revocation may have been lost, so it is repeated.
        assert_eq!(simulation.expect_success(not_revoked), revoking);
        assert_eq!(
            epoch_and_size(&simulation.expect_success(heartbeat("b", 3))),
            (3, None)
        );
    }
    let described = simulation.consumer_group();
    assert_eq!(described.state, ConsumerGroupState::Reconciling);
    assert_eq!(described.members[0].assignment.len(), 4);

    assert_eq!(
        epoch_and_size(&simulation.expect_success(acknowledge(&revoking))),
        (3, None)
    );
    let received = simulation.expect_success(heartbeat("b", 3)).assignment;
    let revoked = first
        .assignment
        .unwrap()
        .difference(&revoking.assignment.unwrap());
    assert_eq!(received, Some(revoked));
}

#[test]
fn burst_of_joins_causes_one_assignment_per_interval() {
    let mut simulation = simulation_with_topic(4);
    simulation.cluster.timing.assignment_interval = Duration::from_secs(1);
    simulation.publish_cluster(&[]);
    simulation.expect_success(join("a"));
    for member in ["b", "c", "d"] {
        assert_eq!(
            epoch_and_size(&simulation.expect_success(join(member))),
            (2, Some(0))
        );
    }
    assert_eq!(
        simulation.consumer_group().state,
        ConsumerGroupState::Assigning
    );
    simulation.advance_seconds(1);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", 2))),
        (2, Some(1))
    );
    assert_eq!(simulation.consumer_group().assignment_epoch, GroupEpoch(5));
}

#[test]
fn clock_that_jumps_backwards_does_not_delay_assignment() {
    let mut simulation = simulation_with_topic(4);
    simulation.cluster.timing.assignment_interval = Duration::from_secs(1);
    simulation.publish_cluster(&[]);
    simulation.expect_success(join("a"));
    simulation.now.wall.0 -= 3_600_000;
    assert_eq!(
        simulation.expect_success(join("b")).member_epoch,
        GroupEpoch(3)
    );
}

#[test]
fn previous_epoch_is_accepted_only_without_revoked_partitions() {
    let mut simulation = simulation_with_topic(4);
    let [a, _] = simulation.form_pair();
    let with_owned = |epoch, owned| ConsumerHeartbeat {
        owned_partitions: owned,
        ..heartbeat("a", epoch)
    };
    let all = Some(simulation.partitions(&[0, 1, 2, 3]));
    let kept = a.assignment;
    for (epoch, owned) in [(2, all), (2, None), (1, kept.clone()), (4, kept.clone())] {
        let fenced = GroupError::FencedMemberEpoch {
            received: GroupEpoch(epoch),
            current: GroupEpoch(3),
        };
        assert_eq!(simulation.expect_error(with_owned(epoch, owned)), fenced);
    }
    assert_eq!(
        simulation.expect_success(with_owned(2, kept)).member_epoch,
        GroupEpoch(3)
    );
    assert_eq!(
        simulation.expect_error(heartbeat("c", 3)),
        GroupError::UnknownMember
    );
}

#[test]
fn fenced_member_rejoins_without_rebalance() {
    let mut simulation = simulation_with_topic(4);
    let [a, _] = simulation.form_pair();
    assert_eq!(simulation.expect_success(join("a")), a);
}

#[test]
fn leaving_member_releases_its_partitions() {
    let mut simulation = simulation_with_topic(4);
    simulation.form_pair();
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", -1))),
        (-1, None)
    );
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("b", 3))),
        (4, Some(4))
    );
    simulation.expect_success(heartbeat("b", -1));
    let group = simulation.consumer_group();
    assert_eq!(group.state, ConsumerGroupState::Empty);
    assert_eq!((group.group_epoch.0, group.assignment_epoch.0), (5, 5));
}

#[test]
fn full_group_rejects_only_new_members() {
    let settings = GroupSettings {
        consumer_members_max: 1,
        ..GroupSettings::default()
    };
    let mut simulation = simulation_with_settings(1, settings);
    simulation.expect_success(with_instance("i", join("a")));
    let full = GroupError::ConsumerGroupFull { members_max: 1 };
    assert_eq!(simulation.expect_error(join("b")), full);
    simulation.expect_success(with_instance("i", heartbeat("a", -2)));
    simulation.expect_success(with_instance("i", join("b")));
}

#[test]
fn static_member_restarts_without_rebalance() {
    let mut simulation = simulation_with_topic(4);
    let old = simulation.expect_success(with_instance("i", join("old")));
    let rejoin = || with_instance("i", join("new"));
    assert_eq!(
        simulation.expect_error(rejoin()),
        GroupError::UnreleasedInstance
    );
    simulation.expect_success(with_instance("i", heartbeat("old", -2)));
    let new = simulation.expect_success(rejoin());
    assert_eq!(
        (new.member_epoch, new.assignment),
        (old.member_epoch, old.assignment)
    );
    assert_eq!(simulation.consumer_ids(), ["new"]);
    let zombie = with_instance("i", heartbeat("old", 2));
    assert_eq!(simulation.expect_error(zombie), GroupError::FencedInstance);
}

#[test]
fn static_member_may_repeat_its_join() {
    let mut simulation = simulation_with_topic(4);
    let first = simulation.expect_success(with_instance("i", join("a")));
    assert_eq!(
        simulation.expect_success(with_instance("i", join("a"))),
        first
    );
}

#[test]
fn member_that_takes_over_an_instance_releases_its_former_partitions() {
    let mut simulation = simulation_with_topic(4);
    simulation.form_pair();
    simulation.expect_success(with_instance("i", join("a")));
    simulation.expect_success(with_instance("i", heartbeat("a", -2)));
    let joined = simulation.expect_success(with_instance("i", join("b")));
    assert_eq!(epoch_and_size(&joined), (4, Some(4)));
}

#[test]
fn absent_static_member_keeps_partitions_until_session_expires() {
    let mut simulation = simulation_with_topic(4);
    simulation.expect_success(with_instance("i", join("a")));
    simulation.expect_success(with_instance("i", heartbeat("a", -2)));
    simulation.advance_seconds(44);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(join("b"))),
        (3, Some(0))
    );
    simulation.advance_seconds(1);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("b", 3))),
        (4, Some(4))
    );
}

#[test]
fn heartbeats_extend_session() {
    let mut simulation = simulation_with_topic(4);
    simulation.form_pair();
    simulation.advance_seconds(44);
    simulation.expect_success(heartbeat("a", 3));
    simulation.advance_seconds(44);
    assert_eq!(simulation.consumer_ids(), ["a"]);
    simulation.advance_seconds(1);
    assert_eq!(simulation.consumer_group().state, ConsumerGroupState::Empty);
}

#[test]
fn member_that_does_not_revoke_in_time_is_removed() {
    let mut simulation = simulation_with_topic(4);
    simulation.expect_success(join("a"));
    simulation.expect_success(join("b"));
    simulation.expect_success(heartbeat("a", 2));
    simulation.advance_seconds(29);
    simulation.expect_success(heartbeat("a", 2));
    simulation.advance_seconds(1);
    assert_eq!(simulation.consumer_ids(), ["b"]);
}

#[test]
fn topic_changes_rebalance_only_subscribed_groups() {
    let mut simulation = simulation_with_topic(2);
    simulation.expect_success(join("a"));
    simulation.set_topic("other", 1);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", 2))),
        (2, None)
    );
    simulation.set_topic("t", 3);
    assert_eq!(
        epoch_and_size(&simulation.expect_success(heartbeat("a", 2))),
        (3, Some(3))
    );
    simulation.delete_topic("t");
    let revoking = simulation.expect_success(heartbeat("a", 3));
    assert_eq!(epoch_and_size(&revoking), (3, Some(0)));
    simulation.set_topic("t", 1);
    let recreated = simulation.expect_success(acknowledge(&revoking));
    assert_eq!(recreated.assignment, Some(simulation.partitions(&[0])));
}

#[test]
fn unsubscribed_topic_is_revoked_before_next_assignment() {
    let mut simulation = simulation_with_topic(2);
    simulation.cluster.timing.assignment_interval = Duration::from_secs(15);
    simulation.set_topic("u", 1);
    simulation.expect_success(join("a"));
    let resubscribe = ConsumerHeartbeat {
        topics: Some(topic_names(&["u"])),
        ..heartbeat("a", 2)
    };
    assert_eq!(
        epoch_and_size(&simulation.expect_success(resubscribe)),
        (2, Some(0))
    );
    assert_eq!(
        simulation.consumer_group().state,
        ConsumerGroupState::Assigning
    );
}

#[test]
fn group_uses_assignor_that_most_members_prefer() {
    let mut simulation = simulation_with_topic(4);
    let mut vote = |member: &str, assignor: &str| {
        simulation.expect_success(ConsumerHeartbeat {
            assignor: Some(assignor.into()),
            ..join(member)
        });
        let group = simulation.consumer_group();
        (group.assignor, group.group_epoch.0)
    };
    assert_eq!(vote("a", "range"), (Assignor::Range, 2));
    assert_eq!(vote("b", "uniform"), (Assignor::Uniform, 3));
    assert_eq!(vote("b", "range"), (Assignor::Range, 4));
}

#[test]
fn removing_several_members_at_once_bumps_group_epoch_once() {
    let mut simulation = simulation_with_topic(4);
    for member in ["a", "b", "c"] {
        simulation.expect_success(join(member));
    }
    let before = simulation.consumer_group().group_epoch;
    assert_eq!(simulation.leave(&[("a", None), ("b", None)]), [None, None]);
    assert_eq!(simulation.consumer_ids(), ["c"]);
    assert_eq!(simulation.consumer_group().group_epoch.0, before.0 + 1);
}
