//! Group membership and rebalances.

use coordinator_core::WriteFailure;

use super::simulation::*;
use crate::*;

/// Builds a JoinGroup request for a static member. `member` may be empty.
fn join_static(instance: &str, member: &str, random: u128) -> Join {
    let mut request = join_request("client", member);
    request.instance_id = Some(instance.into());
    request.member_id_entropy = types::Uuid::from_u128(random);
    request
}

/// Forms a stable group of two static members and one dynamic member.
fn form_group_with_static_members(simulation: &mut Simulation) -> Vec<JoinSuccess> {
    let tickets = [
        simulation.join(join_static("a", "", 1)),
        simulation.join(join_static("b", "", 2)),
        simulation.join_new_member("dynamic").1,
    ];
    simulation.advance_seconds(7);
    let members: Vec<JoinSuccess> = tickets
        .iter()
        .map(|ticket| simulation.expect_joined(*ticket))
        .collect();
    simulation.sync_all(&members);
    members
}

#[test]
fn new_member_triggers_rebalance_of_stable_group() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b", "c"]);
    assert!(
        members
            .iter()
            .all(|member| member.generation == Generation(1))
    );
    let leaders: Vec<_> = members
        .iter()
        .filter(|member| !member.members.is_empty())
        .collect();
    assert_eq!(leaders.len(), 1, "only the leader receives the member list");
    assert_eq!(leaders[0].members.len(), 3);

    let (_, fourth) = simulation.join_new_member("d");
    assert!(simulation.is_pending(fourth));
    assert_eq!(
        simulation.heartbeat(&members[0].member, Generation(1)),
        Err(GroupError::RebalanceInProgress)
    );
    let tickets: Vec<_> = members
        .iter()
        .map(|member| simulation.join(join_request("any", member.member.as_str())))
        .chain([fourth])
        .collect();
    let members: Vec<JoinSuccess> = tickets
        .iter()
        .map(|ticket| simulation.expect_joined(*ticket))
        .collect();
    assert!(
        members
            .iter()
            .all(|member| member.generation == Generation(2))
    );
    simulation.sync_all(&members);
    assert_eq!(
        simulation.heartbeat(&members[3].member, Generation(2)),
        Ok(())
    );
    assert_eq!(
        simulation.heartbeat(&members[3].member, Generation(1)),
        Err(GroupError::IllegalGeneration)
    );
}

#[test]
fn initial_rebalance_delay_extends_while_members_arrive() {
    let mut simulation = Simulation::new();
    let (_, first) = simulation.join_new_member("a");
    simulation.advance_seconds(2);
    let (_, second) = simulation.join_new_member("b");
    simulation.advance_seconds(2);
    assert!(
        simulation.is_pending(first),
        "the second member has extended the wait"
    );
    simulation.advance_seconds(2);
    assert_eq!(simulation.expect_joined(first).generation, Generation(1));
    assert_eq!(simulation.expect_joined(second).generation, Generation(1));
}

#[test]
fn pending_member_blocks_rebalance_until_session_timeout() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a"]);
    simulation.join(join_request("late", ""));
    let ticket = simulation.join(join_request("a", members[0].member.as_str()));
    assert!(simulation.is_pending(ticket));
    simulation.advance_seconds(10);
    assert_eq!(simulation.expect_joined(ticket).generation, Generation(2));
}

#[test]
fn member_without_heartbeats_is_removed() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b", "c"]);
    for _ in 0..5 {
        simulation.advance_seconds(4);
        for member in &members[..2] {
            let _ = simulation.heartbeat(&member.member, Generation(1));
        }
    }
    assert_eq!(
        simulation.heartbeat(&members[2].member, Generation(1)),
        Err(GroupError::UnknownMember)
    );
    assert_eq!(simulation.state(), Some(GroupState::PreparingRebalance));
    let tickets: Vec<_> = members[..2]
        .iter()
        .map(|member| simulation.join(join_request("x", member.member.as_str())))
        .collect();
    assert!(
        tickets
            .iter()
            .all(|ticket| simulation.expect_joined(*ticket).generation == Generation(2))
    );
}

#[test]
fn session_expiry_during_rebalance_completes_join_phase() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b"]);
    let ticket = simulation.join(join_request("a", members[0].leader.as_str()));
    assert!(
        simulation.is_pending(ticket),
        "the leader joins again, the other is silent"
    );
    simulation.advance_seconds(11);
    let joined = simulation.expect_joined(ticket);
    assert_eq!(
        (joined.generation, joined.members.len()),
        (Generation(2), 1)
    );
}

#[test]
fn member_that_does_not_rejoin_is_removed_at_rebalance_timeout() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b"]);
    let (_, third) = simulation.join_new_member("c");
    for _ in 0..8 {
        simulation.advance_seconds(4);
        for member in &members {
            let _ = simulation.heartbeat(&member.member, Generation(1));
        }
    }
    assert_eq!(simulation.expect_joined(third).members.len(), 1);
    assert_eq!(
        simulation.heartbeat(&members[0].member, Generation(1)),
        Err(GroupError::UnknownMember)
    );
}

#[test]
fn new_leader_is_elected_when_leader_leaves() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b"]);
    let leader = members[0].leader.clone();
    let other = members
        .iter()
        .find(|member| member.member != leader)
        .expect("two members");
    assert_eq!(
        simulation.leave(&[(leader.as_str(), None), ("nobody", None)]),
        [None, Some(GroupError::UnknownMember)]
    );
    let ticket = simulation.join(join_request("x", other.member.as_str()));
    let joined = simulation.expect_joined(ticket);
    assert_eq!(
        (joined.leader, joined.members.len()),
        (other.member.clone(), 1)
    );
}

#[test]
fn empty_group_keeps_its_generation_counter() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b"]);
    let ids: Vec<_> = members
        .iter()
        .map(|member| (member.member.as_str(), None))
        .collect();
    assert_eq!(simulation.leave(&ids), [None, None]);
    assert_eq!(simulation.state(), Some(GroupState::Empty));
    let rejoined = simulation.form_stable_group(&["c"]);
    assert_eq!(rejoined[0].generation, Generation(3));
}

#[test]
fn member_that_never_syncs_is_removed() {
    let mut simulation = Simulation::new();
    let (_, a) = simulation.join_new_member("a");
    let (_, b) = simulation.join_new_member("b");
    simulation.advance_seconds(6);
    let (a, b) = (simulation.expect_joined(a), simulation.expect_joined(b));
    let (leader, other) = if a.leader == a.member { (a, b) } else { (b, a) };
    let ticket = simulation.sync(&other, &[]);
    for _ in 0..8 {
        simulation.advance_seconds(4);
        let _ = simulation.heartbeat(&leader.member, leader.generation);
    }
    assert_eq!(
        simulation.sync_result(ticket),
        Err(GroupError::RebalanceInProgress)
    );
    assert_eq!(
        simulation.heartbeat(&leader.member, leader.generation),
        Err(GroupError::UnknownMember)
    );
    let ticket = simulation.join(join_request("x", other.member.as_str()));
    assert_eq!(simulation.expect_joined(ticket).leader, other.member);
}

#[test]
fn assignment_is_distributed_only_after_commit() {
    let mut simulation = Simulation::new();
    let (_, ticket) = simulation.join_new_member("a");
    simulation.advance_seconds(6);
    let joined = simulation.expect_joined(ticket);
    simulation.auto_commit = false;
    let sync = simulation.sync(&joined, &[(&joined.member, "all")]);
    assert!(simulation.is_pending(sync));
    assert_eq!(simulation.state(), Some(GroupState::CompletingRebalance));
    simulation.commit_all();
    assert_eq!(simulation.sync_result(sync), Ok("all".into()));
    assert_eq!(simulation.state(), Some(GroupState::Stable));
}

#[test]
fn assignment_of_superseded_generation_is_ignored() {
    let mut simulation = Simulation::new();
    let (member, ticket) = simulation.join_new_member("a");
    simulation.advance_seconds(6);
    let joined = simulation.expect_joined(ticket);
    simulation.auto_commit = false;
    let sync = simulation.sync(&joined, &[(&joined.member, "all")]);
    let (_, second) = simulation.join_new_member("b");
    assert_eq!(
        simulation.sync_result(sync),
        Err(GroupError::RebalanceInProgress)
    );
    simulation.commit_all();
    assert_eq!(simulation.state(), Some(GroupState::PreparingRebalance));
    let first = simulation.join(join_request("a", member.as_str()));
    assert_eq!(simulation.expect_joined(first).generation, Generation(2));
    assert_eq!(simulation.expect_joined(second).generation, Generation(2));
}

#[test]
fn failed_assignment_write_triggers_rebalance() {
    let mut simulation = Simulation::new();
    let (member, ticket) = simulation.join_new_member("a");
    simulation.advance_seconds(6);
    let joined = simulation.expect_joined(ticket);
    simulation.log.append_error = Some(WriteFailure::NotAvailable);
    let sync = simulation.sync(&joined, &[(&joined.member, "all")]);
    assert_eq!(simulation.sync_result(sync), Err(GroupError::NotAvailable));
    simulation.log.append_error = None;
    let rejoined = simulation.join(join_request("a", member.as_str()));
    assert_eq!(simulation.expect_joined(rejoined).generation, Generation(2));
}

#[test]
fn restarted_static_member_rejoins_without_rebalance() {
    let mut simulation = Simulation::new();
    let members = form_group_with_static_members(&mut simulation);
    let old = &members[0].member;
    let ticket = simulation.join(join_static("a", "", 3));
    let joined = simulation.expect_joined(ticket);
    assert_eq!(joined.generation, members[0].generation);
    assert_ne!(&joined.member, old);
    assert_eq!(joined.skip_assignment, joined.leader == joined.member);
    let sync = simulation.sync(&joined, &[]);
    assert_eq!(
        simulation.sync_result(sync),
        Ok(old.as_str().into()),
        "it keeps what it was assigned"
    );
    assert_eq!(
        simulation.heartbeat(&members[1].member, Generation(1)),
        Ok(()),
        "other members are unaffected"
    );

    assert_eq!(
        simulation.heartbeat(old, Generation(1)),
        Err(GroupError::UnknownMember)
    );
    let fenced = simulation.join(join_static("a", old.as_str(), 4));
    assert_eq!(
        simulation.expect_join_failure(fenced).error,
        GroupError::FencedInstance
    );
    simulation.restart();
    assert_eq!(
        simulation.heartbeat(&joined.member, Generation(1)),
        Ok(()),
        "its new id is durable"
    );
}

#[test]
fn static_member_keeps_old_id_if_write_fails() {
    let mut simulation = Simulation::new();
    let members = form_group_with_static_members(&mut simulation);
    simulation.log.append_error = Some(WriteFailure::NotAvailable);
    let ticket = simulation.join(join_static("a", "", 3));
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::NotAvailable
    );
    assert_eq!(
        simulation.heartbeat(&members[0].member, Generation(1)),
        Ok(())
    );
}

#[test]
fn duplicate_instance_id_fences_pending_join() {
    let mut simulation = Simulation::new();
    let first = simulation.join(join_static("a", "", 1));
    assert!(simulation.is_pending(first));
    let second = simulation.join(join_static("a", "", 2));
    assert_eq!(
        simulation.expect_join_failure(first).error,
        GroupError::FencedInstance
    );
    simulation.advance_seconds(6);
    assert_eq!(simulation.expect_joined(second).members.len(), 1);
}

#[test]
fn replaced_static_member_survives_long_rebalance() {
    let mut simulation = Simulation::new();
    let slow = simulation.form_stable_group(&["slow"]).remove(0).member;
    let first = simulation.join(join_static("a", "", 1));
    let second = simulation.join(join_static("a", "", 2));
    assert_eq!(
        simulation.expect_join_failure(first).error,
        GroupError::FencedInstance
    );
    for _ in 0..7 {
        simulation.advance_seconds(4);
        let result = simulation.heartbeat(&slow, Generation(1));
        assert_eq!(result, Err(GroupError::RebalanceInProgress));
        assert!(simulation.is_pending(second));
    }
    let slow = simulation.join(join_request("slow", slow.as_str()));
    assert_eq!(simulation.expect_joined(slow).generation, Generation(2));
    assert_eq!(simulation.expect_joined(second).generation, Generation(2));
}

#[test]
fn absent_static_member_stays_in_group_after_rebalance() {
    let mut simulation = Simulation::new();
    let members = form_group_with_static_members(&mut simulation);
    let mut request = join_static("b", members[1].member.as_str(), 9);
    request.protocols[0].metadata = subscription(&["t", "u"]);
    let ticket = simulation.join(request);
    let mut dynamic = None;
    for _ in 0..9 {
        simulation.advance_seconds(4);
        let _ = simulation.heartbeat(&members[0].member, Generation(1));
        dynamic = dynamic
            .or_else(|| Some(simulation.join(join_request("dynamic", members[2].member.as_str()))));
    }
    let joined = simulation.expect_joined(ticket);
    assert_eq!(joined.generation, Generation(2));
    let leader = if joined.members.is_empty() {
        simulation.expect_joined(dynamic.expect("joined"))
    } else {
        joined
    };
    assert_eq!(
        leader.members.len(),
        3,
        "the absent static member is still listed"
    );
}

#[test]
fn static_member_can_be_removed_by_instance_id() {
    let mut simulation = Simulation::new();
    form_group_with_static_members(&mut simulation);
    assert_eq!(
        simulation.leave(&[("", Some("a")), ("", Some("z"))]),
        [None, Some(GroupError::UnknownMember)]
    );
    assert_eq!(simulation.state(), Some(GroupState::PreparingRebalance));
}

#[test]
fn full_group_rejects_new_member() {
    let mut simulation = Simulation::with_settings(GroupSettings {
        members_max: 2,
        ..GroupSettings::default()
    });
    simulation.form_stable_group(&["a", "b"]);
    let ticket = simulation.join(join_request("c", ""));
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::GroupFull { members_max: 2 }
    );
}

#[test]
fn invalid_join_requests_are_rejected() {
    let mut simulation = Simulation::new();
    let mut request = join_request("a", "");
    request.session_timeout_ms = 5_999;
    let ticket = simulation.join(request);
    assert!(matches!(
        simulation.expect_join_failure(ticket).error,
        GroupError::InvalidSessionTimeout {
            requested_ms: 5_999,
            ..
        }
    ));
    let mut request = join_request("a", "");
    request.group = "".into();
    let ticket = simulation.join(request);
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::InvalidGroupId
    );
    let mut request = join_request("a", "");
    request.protocols.clear();
    let ticket = simulation.join(request);
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::InconsistentProtocol
    );
    let ticket = simulation.join(join_request("a", "unheard-of"));
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::UnknownMember
    );
    assert_eq!(
        simulation.groups().list().count(),
        0,
        "rejected requests must not create a group"
    );

    simulation.form_stable_group(&["a"]);
    let mut request = join_request("b", "");
    request.protocol_type = "connect".into();
    let ticket = simulation.join(request);
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::InconsistentProtocol
    );
    let mut request = join_request("b", "");
    request.protocols = protocols(&["sticky"]);
    let ticket = simulation.join(request);
    assert_eq!(
        simulation.expect_join_failure(ticket).error,
        GroupError::InconsistentProtocol
    );
}

#[test]
fn common_protocol_with_most_votes_is_selected() {
    let mut simulation = Simulation::new();
    let mut tickets = Vec::new();
    for (client, names) in [
        ("a", ["x", "y", "z"]),
        ("b", ["z", "y", "w"]),
        ("c", ["y", "z", "x"]),
    ] {
        let mut request = join_request(client, "");
        request.protocols = protocols(&names);
        let first_join = simulation.join(request.clone());
        request.member = simulation.expect_join_failure(first_join).member;
        tickets.push(simulation.join(request));
    }
    simulation.advance_seconds(7);
    assert_eq!(
        simulation.expect_joined(tickets[0]).protocol.as_deref(),
        Some("y")
    );
}

#[test]
fn only_leader_triggers_rebalance_by_rejoining_with_same_metadata() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b"]);
    let leader = members[0].leader.clone();
    let follower = members
        .iter()
        .find(|member| member.member != leader)
        .expect("two members")
        .member
        .clone();
    let ticket = simulation.join(join_request("x", follower.as_str()));
    assert_eq!(simulation.expect_joined(ticket).generation, Generation(1));
    assert_eq!(simulation.state(), Some(GroupState::Stable));
    let ticket = simulation.join(join_request("x", leader.as_str()));
    assert!(simulation.is_pending(ticket));
    assert_eq!(simulation.state(), Some(GroupState::PreparingRebalance));
}

#[test]
fn group_membership_survives_coordinator_failover() {
    let mut simulation = Simulation::new();
    let members = simulation.form_stable_group(&["a", "b"]);
    simulation.advance_seconds(9);
    simulation.restart();
    assert_eq!(simulation.state(), Some(GroupState::Stable));
    simulation.advance_seconds(9);
    let follower = members
        .iter()
        .find(|member| member.member != member.leader)
        .expect("two members");
    assert_eq!(
        simulation.heartbeat(&follower.member, Generation(1)),
        Ok(())
    );
    let sync = simulation.sync(follower, &[]);
    assert_eq!(
        simulation.sync_result(sync),
        Ok(follower.member.as_str().into())
    );
    simulation.advance_seconds(2);
    assert_eq!(
        simulation.state(),
        Some(GroupState::PreparingRebalance),
        "the leader has been silent"
    );
    simulation.advance_seconds(40);
    assert_eq!(simulation.state(), Some(GroupState::Empty));
}

#[test]
fn pending_requests_fail_when_leadership_is_lost() {
    let mut simulation = Simulation::new();
    let (_, a) = simulation.join_new_member("a");
    simulation.auto_commit = false;
    let commit = simulation.commit("", -1, &[("t", 0, 1)]);
    let failed = simulation.resign();
    // A non-member's commit to a non-empty group is rejected immediately.
    assert_eq!(
        simulation.commit_result(commit),
        Some(Err(GroupError::UnknownMember))
    );
    assert_eq!(failed, [a]);
    assert_eq!(
        simulation.expect_join_failure(a).error,
        GroupError::NotCoordinator
    );
}
