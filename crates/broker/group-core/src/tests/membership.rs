//! Who is in a group, and what happens when that changes.

use coordinator_core::NotCommitted;

use super::simulation::*;
use crate::*;

/// The static member `instance` joins, with or without an id.
fn join_static(instance: &str, member: &str, random: u128) -> Join {
    let mut request = join("client", member);
    request.instance = Some(instance.into());
    request.random = types::Uuid::from_u128(random);
    request
}

/// Two static members and one dynamic in a stable group.
fn with_static_members(simulation: &mut Simulation) -> Vec<Joined> {
    let tickets = [
        simulation.join(join_static("a", "", 1)),
        simulation.join(join_static("b", "", 2)),
        simulation.come("dynamic").1,
    ];
    simulation.seconds(7);
    let members: Vec<Joined> = tickets
        .iter()
        .map(|ticket| simulation.joined(*ticket))
        .collect();
    simulation.assign(&members);
    members
}

#[test]
fn three_members_form_a_group_and_a_fourth_makes_them_rebalance() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b", "c"]);
    assert!(
        members
            .iter()
            .all(|member| member.generation == Generation(1))
    );
    let leaders: Vec<_> = members
        .iter()
        .filter(|member| !member.members.is_empty())
        .collect();
    assert_eq!(leaders.len(), 1, "only the leader learns of everybody");
    assert_eq!(leaders[0].members.len(), 3);

    let (_, fourth) = simulation.come("d");
    assert!(simulation.waits(fourth));
    assert_eq!(
        simulation.heartbeat(&members[0].member, Generation(1)),
        Err(GroupError::RebalanceInProgress)
    );
    let tickets: Vec<_> = members
        .iter()
        .map(|member| simulation.join(join("any", member.member.as_str())))
        .chain([fourth])
        .collect();
    let members: Vec<Joined> = tickets
        .iter()
        .map(|ticket| simulation.joined(*ticket))
        .collect();
    assert!(
        members
            .iter()
            .all(|member| member.generation == Generation(2))
    );
    simulation.assign(&members);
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
fn the_first_rebalance_waits_for_more_members_as_long_as_they_come() {
    let mut simulation = Simulation::new();
    let (_, first) = simulation.come("a");
    simulation.seconds(2);
    let (_, second) = simulation.come("b");
    simulation.seconds(2);
    assert!(
        simulation.waits(first),
        "the second member has extended the wait"
    );
    simulation.seconds(2);
    assert_eq!(simulation.joined(first).generation, Generation(1));
    assert_eq!(simulation.joined(second).generation, Generation(1));
}

#[test]
fn one_that_was_promised_an_id_holds_the_rebalance_until_its_session_ends() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a"]);
    simulation.join(join("late", ""));
    let ticket = simulation.join(join("a", members[0].member.as_str()));
    assert!(simulation.waits(ticket));
    simulation.seconds(10);
    assert_eq!(simulation.joined(ticket).generation, Generation(2));
}

#[test]
fn a_silent_member_is_out_and_the_others_go_on() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b", "c"]);
    for _ in 0..5 {
        simulation.seconds(4);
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
        .map(|member| simulation.join(join("x", member.member.as_str())))
        .collect();
    assert!(
        tickets
            .iter()
            .all(|ticket| simulation.joined(*ticket).generation == Generation(2))
    );
}

#[test]
fn a_session_that_ends_during_a_rebalance_ends_the_wait_for_it() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b"]);
    let ticket = simulation.join(join("a", members[0].leader.as_str()));
    assert!(
        simulation.waits(ticket),
        "the leader joins again, the other is silent"
    );
    simulation.seconds(11);
    let joined = simulation.joined(ticket);
    assert_eq!(
        (joined.generation, joined.members.len()),
        (Generation(2), 1)
    );
}

#[test]
fn a_member_that_never_rejoins_is_out_when_the_rebalance_time_is_up() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b"]);
    let (_, third) = simulation.come("c");
    for _ in 0..8 {
        simulation.seconds(4);
        for member in &members {
            let _ = simulation.heartbeat(&member.member, Generation(1));
        }
    }
    assert_eq!(simulation.joined(third).members.len(), 1);
    assert_eq!(
        simulation.heartbeat(&members[0].member, Generation(1)),
        Err(GroupError::UnknownMember)
    );
}

#[test]
fn when_the_leader_leaves_another_leads() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b"]);
    let leader = members[0].leader.clone();
    let other = members
        .iter()
        .find(|member| member.member != leader)
        .expect("two members");
    assert_eq!(
        simulation.leave(&[(leader.as_str(), None), ("nobody", None)]),
        [None, Some(GroupError::UnknownMember)]
    );
    let ticket = simulation.join(join("x", other.member.as_str()));
    let joined = simulation.joined(ticket);
    assert_eq!(
        (joined.leader, joined.members.len()),
        (other.member.clone(), 1)
    );
}

#[test]
fn when_all_have_left_the_group_is_empty_and_its_generation_stays() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b"]);
    let ids: Vec<_> = members
        .iter()
        .map(|member| (member.member.as_str(), None))
        .collect();
    assert_eq!(simulation.leave(&ids), [None, None]);
    assert_eq!(simulation.state(), Some(GroupState::Empty));
    let again = simulation.stable(&["c"]);
    assert_eq!(again[0].generation, Generation(3));
}

#[test]
fn members_that_do_not_ask_for_their_assignment_are_out() {
    let mut simulation = Simulation::new();
    let (_, a) = simulation.come("a");
    let (_, b) = simulation.come("b");
    simulation.seconds(6);
    let (a, b) = (simulation.joined(a), simulation.joined(b));
    let (leader, other) = if a.leader == a.member { (a, b) } else { (b, a) };
    let ticket = simulation.sync(&other, &[]);
    for _ in 0..8 {
        simulation.seconds(4);
        let _ = simulation.heartbeat(&leader.member, leader.generation);
    }
    assert_eq!(
        simulation.synced(ticket),
        Err(GroupError::RebalanceInProgress)
    );
    assert_eq!(
        simulation.heartbeat(&leader.member, leader.generation),
        Err(GroupError::UnknownMember)
    );
    let ticket = simulation.join(join("x", other.member.as_str()));
    assert_eq!(simulation.joined(ticket).leader, other.member);
}

#[test]
fn an_assignment_counts_when_it_is_committed() {
    let mut simulation = Simulation::new();
    let (_, ticket) = simulation.come("a");
    simulation.seconds(6);
    let joined = simulation.joined(ticket);
    simulation.commits_at_once = false;
    let sync = simulation.sync(&joined, &[(&joined.member, "all")]);
    assert!(simulation.waits(sync));
    assert_eq!(simulation.state(), Some(GroupState::CompletingRebalance));
    simulation.commit_all();
    assert_eq!(simulation.synced(sync), Ok("all".into()));
    assert_eq!(simulation.state(), Some(GroupState::Stable));
}

#[test]
fn an_assignment_of_a_generation_that_is_over_is_void() {
    let mut simulation = Simulation::new();
    let (member, ticket) = simulation.come("a");
    simulation.seconds(6);
    let joined = simulation.joined(ticket);
    simulation.commits_at_once = false;
    let sync = simulation.sync(&joined, &[(&joined.member, "all")]);
    let (_, second) = simulation.come("b");
    assert_eq!(
        simulation.synced(sync),
        Err(GroupError::RebalanceInProgress)
    );
    simulation.commit_all();
    assert_eq!(simulation.state(), Some(GroupState::PreparingRebalance));
    let first = simulation.join(join("a", member.as_str()));
    assert_eq!(simulation.joined(first).generation, Generation(2));
    assert_eq!(simulation.joined(second).generation, Generation(2));
}

#[test]
fn an_assignment_that_the_log_refuses_makes_the_members_join_again() {
    let mut simulation = Simulation::new();
    let (member, ticket) = simulation.come("a");
    simulation.seconds(6);
    let joined = simulation.joined(ticket);
    simulation.log.refuses = Some(NotCommitted::NotAvailable);
    let sync = simulation.sync(&joined, &[(&joined.member, "all")]);
    assert_eq!(simulation.synced(sync), Err(GroupError::NotAvailable));
    simulation.log.refuses = None;
    let again = simulation.join(join("a", member.as_str()));
    assert_eq!(simulation.joined(again).generation, Generation(2));
}

#[test]
fn a_static_member_that_restarts_takes_its_place_without_a_rebalance() {
    let mut simulation = Simulation::new();
    let members = with_static_members(&mut simulation);
    let old = &members[0].member;
    let ticket = simulation.join(join_static("a", "", 3));
    let joined = simulation.joined(ticket);
    assert_eq!(joined.generation, members[0].generation);
    assert_ne!(&joined.member, old);
    assert_eq!(joined.skip_assignment, joined.leader == joined.member);
    let sync = simulation.sync(&joined, &[]);
    assert_eq!(
        simulation.synced(sync),
        Ok(old.as_str().into()),
        "it keeps what it was assigned"
    );
    assert_eq!(
        simulation.heartbeat(&members[1].member, Generation(1)),
        Ok(()),
        "nobody else notices"
    );

    assert_eq!(
        simulation.heartbeat(old, Generation(1)),
        Err(GroupError::UnknownMember)
    );
    let fenced = simulation.join(join_static("a", old.as_str(), 4));
    assert_eq!(simulation.refused(fenced).error, GroupError::FencedInstance);
    simulation.restart();
    assert_eq!(
        simulation.heartbeat(&joined.member, Generation(1)),
        Ok(()),
        "its new id is durable"
    );
}

#[test]
fn a_static_member_whose_new_id_is_refused_keeps_the_old_one() {
    let mut simulation = Simulation::new();
    let members = with_static_members(&mut simulation);
    simulation.log.refuses = Some(NotCommitted::NotAvailable);
    let ticket = simulation.join(join_static("a", "", 3));
    assert_eq!(simulation.refused(ticket).error, GroupError::NotAvailable);
    assert_eq!(
        simulation.heartbeat(&members[0].member, Generation(1)),
        Ok(())
    );
}

#[test]
fn a_static_member_fences_its_twin_that_still_waits() {
    let mut simulation = Simulation::new();
    let first = simulation.join(join_static("a", "", 1));
    assert!(simulation.waits(first));
    let second = simulation.join(join_static("a", "", 2));
    assert_eq!(simulation.refused(first).error, GroupError::FencedInstance);
    simulation.seconds(6);
    assert_eq!(simulation.joined(second).members.len(), 1);
}

#[test]
fn a_static_member_that_joins_twice_in_a_rebalance_stays_however_long_it_takes() {
    let mut simulation = Simulation::new();
    let slow = simulation.stable(&["slow"]).remove(0).member;
    let first = simulation.join(join_static("a", "", 1));
    let second = simulation.join(join_static("a", "", 2));
    assert_eq!(simulation.refused(first).error, GroupError::FencedInstance);
    for _ in 0..7 {
        simulation.seconds(4);
        let answer = simulation.heartbeat(&slow, Generation(1));
        assert_eq!(answer, Err(GroupError::RebalanceInProgress));
        assert!(simulation.waits(second));
    }
    let slow = simulation.join(join("slow", slow.as_str()));
    assert_eq!(simulation.joined(slow).generation, Generation(2));
    assert_eq!(simulation.joined(second).generation, Generation(2));
}

#[test]
fn a_static_member_may_be_away_for_a_rebalance_and_is_not_forgotten() {
    let mut simulation = Simulation::new();
    let members = with_static_members(&mut simulation);
    let mut request = join_static("b", members[1].member.as_str(), 9);
    request.protocols[0].metadata = subscription(&["t", "u"]);
    let ticket = simulation.join(request);
    let mut dynamic = None;
    for _ in 0..9 {
        simulation.seconds(4);
        let _ = simulation.heartbeat(&members[0].member, Generation(1));
        dynamic =
            dynamic.or_else(|| Some(simulation.join(join("dynamic", members[2].member.as_str()))));
    }
    let joined = simulation.joined(ticket);
    assert_eq!(joined.generation, Generation(2));
    let leader = if joined.members.is_empty() {
        simulation.joined(dynamic.expect("joined"))
    } else {
        joined
    };
    assert_eq!(
        leader.members.len(),
        3,
        "the one that is away is assigned to as well"
    );
}

#[test]
fn an_administrator_removes_a_static_member_by_its_instance() {
    let mut simulation = Simulation::new();
    with_static_members(&mut simulation);
    assert_eq!(
        simulation.leave(&[("", Some("a")), ("", Some("z"))]),
        [None, Some(GroupError::UnknownMember)]
    );
    assert_eq!(simulation.state(), Some(GroupState::PreparingRebalance));
}

#[test]
fn a_full_group_refuses_one_more() {
    let mut simulation = Simulation::with(GroupSettings {
        members_max: 2,
        ..GroupSettings::default()
    });
    simulation.stable(&["a", "b"]);
    let ticket = simulation.join(join("c", ""));
    assert_eq!(
        simulation.refused(ticket).error,
        GroupError::GroupFull { members_max: 2 }
    );
}

#[test]
fn requests_that_cannot_be_right_are_refused() {
    let mut simulation = Simulation::new();
    let mut request = join("a", "");
    request.session_timeout_ms = 5_999;
    let ticket = simulation.join(request);
    assert!(matches!(
        simulation.refused(ticket).error,
        GroupError::InvalidSessionTimeout {
            requested_ms: 5_999,
            ..
        }
    ));
    let mut request = join("a", "");
    request.group = "".into();
    let ticket = simulation.join(request);
    assert_eq!(simulation.refused(ticket).error, GroupError::InvalidGroupId);
    let mut request = join("a", "");
    request.protocols.clear();
    let ticket = simulation.join(request);
    assert_eq!(
        simulation.refused(ticket).error,
        GroupError::InconsistentProtocol
    );
    let ticket = simulation.join(join("a", "unheard-of"));
    assert_eq!(simulation.refused(ticket).error, GroupError::UnknownMember);
    assert_eq!(
        simulation.groups().list().count(),
        0,
        "none of them makes a group"
    );

    simulation.stable(&["a"]);
    let mut request = join("b", "");
    request.protocol_type = "connect".into();
    let ticket = simulation.join(request);
    assert_eq!(
        simulation.refused(ticket).error,
        GroupError::InconsistentProtocol
    );
    let mut request = join("b", "");
    request.protocols = protocols(&["sticky"]);
    let ticket = simulation.join(request);
    assert_eq!(
        simulation.refused(ticket).error,
        GroupError::InconsistentProtocol
    );
}

#[test]
fn the_protocol_that_most_like_best_among_those_that_all_know_is_chosen() {
    let mut simulation = Simulation::new();
    let mut tickets = Vec::new();
    for (client, names) in [
        ("a", ["x", "y", "z"]),
        ("b", ["z", "y", "w"]),
        ("c", ["y", "z", "x"]),
    ] {
        let mut request = join(client, "");
        request.protocols = protocols(&names);
        let promised = simulation.join(request.clone());
        request.member = simulation.refused(promised).member;
        tickets.push(simulation.join(request));
    }
    simulation.seconds(7);
    assert_eq!(simulation.joined(tickets[0]).protocol.as_deref(), Some("y"));
}

#[test]
fn a_follower_that_joins_again_unchanged_disturbs_nobody_and_a_leader_does() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b"]);
    let leader = members[0].leader.clone();
    let follower = members
        .iter()
        .find(|member| member.member != leader)
        .expect("two members")
        .member
        .clone();
    let ticket = simulation.join(join("x", follower.as_str()));
    assert_eq!(simulation.joined(ticket).generation, Generation(1));
    assert_eq!(simulation.state(), Some(GroupState::Stable));
    let ticket = simulation.join(join("x", leader.as_str()));
    assert!(simulation.waits(ticket));
    assert_eq!(simulation.state(), Some(GroupState::PreparingRebalance));
}

#[test]
fn a_new_coordinator_knows_the_members_and_starts_their_sessions() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a", "b"]);
    simulation.seconds(9);
    simulation.restart();
    assert_eq!(simulation.state(), Some(GroupState::Stable));
    simulation.seconds(9);
    let follower = members
        .iter()
        .find(|member| member.member != member.leader)
        .expect("two members");
    assert_eq!(
        simulation.heartbeat(&follower.member, Generation(1)),
        Ok(())
    );
    let sync = simulation.sync(follower, &[]);
    assert_eq!(simulation.synced(sync), Ok(follower.member.as_str().into()));
    simulation.seconds(2);
    assert_eq!(
        simulation.state(),
        Some(GroupState::PreparingRebalance),
        "the leader has been silent"
    );
    simulation.seconds(40);
    assert_eq!(simulation.state(), Some(GroupState::Empty));
}

#[test]
fn everybody_who_waits_is_informed_when_leadership_is_lost() {
    let mut simulation = Simulation::new();
    let (_, a) = simulation.come("a");
    simulation.commits_at_once = false;
    let commit = simulation.commit("", -1, &[("t", 0, 1)]);
    let reported = simulation.resign();
    // The commit of a stranger to a group with members is refused at once.
    assert_eq!(
        simulation.committed(commit),
        Some(Err(GroupError::UnknownMember))
    );
    assert_eq!(reported, [a]);
    assert_eq!(simulation.refused(a).error, GroupError::NotCoordinator);
}
