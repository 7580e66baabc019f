//! Committed offsets: when they count, who may commit, and when they end.

use coordinator_core::{NotCommitted, Ticket};
use types::TopicName;

use super::simulation::*;
use crate::*;

const WEEK_SECONDS: u64 = 7 * 24 * 60 * 60;

#[test]
fn a_commit_is_seen_and_answered_when_the_watermark_has_passed_it() {
    let mut simulation = Simulation::new();
    simulation.commits_at_once = false;
    let first = simulation.commit("", -1, &[("t", 0, 10)]);
    let second = simulation.commit("", -1, &[("t", 0, 20)]);
    let stable = simulation.fetch_later("t", 0, true);
    assert_eq!(
        (simulation.committed(first), simulation.fetch("t", 0)),
        (None, None)
    );
    simulation.commit_to(1);
    assert_eq!(
        (simulation.committed(first), simulation.committed(second)),
        (Some(Ok(())), None)
    );
    assert_eq!(simulation.fetch("t", 0), Some(10));
    assert!(simulation.waits(stable), "a commit is still under way");
    simulation.commit_to(2);
    assert_eq!(simulation.fetched(stable), Some(Some(20)));
}

#[test]
fn a_commit_that_takes_too_long_is_answered_and_may_still_count() {
    let mut simulation = Simulation::new();
    simulation.commits_at_once = false;
    let ticket = simulation.commit("", -1, &[("t", 0, 10)]);
    simulation.seconds(5);
    assert_eq!(
        simulation.committed(ticket),
        Some(Err(GroupError::NotAvailable))
    );
    simulation.commit_all();
    assert_eq!(simulation.fetch("t", 0), Some(10));
}

#[test]
fn a_commit_that_the_log_refuses_changes_nothing() {
    let mut simulation = Simulation::new();
    simulation.log.refuses = Some(NotCommitted::NotAvailable);
    let ticket = simulation.commit("", -1, &[("t", 0, 10)]);
    assert_eq!(
        simulation.committed(ticket),
        Some(Err(GroupError::NotAvailable))
    );
    assert_eq!(
        (simulation.fetch("t", 0), simulation.groups().list().count()),
        (None, 0)
    );
}

#[test]
fn only_a_member_of_the_current_generation_commits() {
    let mut simulation = Simulation::new();
    let unknown = simulation.commit("a", 1, &[("t", 0, 1)]);
    assert_eq!(
        simulation.committed(unknown),
        Some(Err(GroupError::GroupNotFound))
    );
    let members = simulation.stable(&["a", "b"]);
    let (a, b) = (members[0].member.as_str(), members[1].member.as_str());
    for (member, generation, outcome) in [
        (a, 1, Ok(())),
        (a, 0, Err(GroupError::IllegalGeneration)),
        (a, -1, Err(GroupError::IllegalGeneration)),
        ("stranger", 1, Err(GroupError::UnknownMember)),
        ("", -1, Err(GroupError::UnknownMember)),
    ] {
        let ticket = simulation.commit(member, generation, &[("t", 0, 5)]);
        assert_eq!(
            simulation.committed(ticket),
            Some(outcome),
            "{member} {generation}"
        );
    }

    let (_, third) = simulation.come("c");
    let ticket = simulation.commit(a, 1, &[("t", 0, 6)]);
    assert_eq!(
        simulation.committed(ticket),
        Some(Ok(())),
        "before it rejoins a member commits what it has read"
    );
    for member in [a, b] {
        simulation.join(join("x", member));
    }
    let ticket = simulation.commit(a, 1, &[("t", 0, 7)]);
    assert_eq!(
        simulation.committed(ticket),
        Some(Err(GroupError::IllegalGeneration)),
        "it knows of the next one"
    );
    let ticket = simulation.commit(a, 2, &[("t", 0, 7)]);
    assert_eq!(
        simulation.committed(ticket),
        Some(Err(GroupError::RebalanceInProgress)),
        "it has no assignment yet"
    );
    assert_eq!(simulation.joined(third).generation, Generation(2));
    assert_eq!(simulation.fetch("t", 0), Some(6));
}

#[test]
fn a_commit_keeps_the_session() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a"]);
    for offset in 0..5 {
        simulation.seconds(6);
        let ticket = simulation.commit(members[0].member.as_str(), 1, &[("t", 0, offset)]);
        assert_eq!(simulation.committed(ticket), Some(Ok(())));
    }
}

#[test]
fn metadata_over_the_limit_is_refused_for_its_partition_only() {
    let mut simulation = Simulation::with(GroupSettings {
        offset_metadata_max: 4,
        ..GroupSettings::default()
    });
    let mut long = to_commit("t", 0, 1);
    long.metadata = "12345".into();
    let mut wide = to_commit("t", 1, 1);
    wide.metadata = "ääää".into();
    let request = Commit {
        group: GROUP.into(),
        member: "".into(),
        instance: None,
        generation: Generation::NONE,
        retention_ms: None,
        offsets: vec![long, wide],
    };
    simulation.run(|groups, step| groups.commit(Ticket(99), request, step));
    let Some(Answer::Commit(Ok(outcomes))) = simulation.answers.get(&Ticket(99)) else {
        panic!("an answer")
    };
    let errors: Vec<_> = outcomes.iter().map(|outcome| outcome.error).collect();
    assert_eq!(
        errors,
        [
            Some(GroupError::OffsetMetadataTooLarge { metadata_max: 4 }),
            None
        ]
    );
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("t", 1)),
        (None, Some(1))
    );
}

#[test]
fn offsets_survive_a_new_coordinator_as_far_as_they_were_committed() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1), ("u", 3, 7)]);
    simulation.commits_at_once = false;
    simulation.commit("", -1, &[("t", 0, 2)]);
    simulation.restart();
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("u", 3)),
        (Some(1), Some(7))
    );
    assert_eq!(simulation.state(), Some(GroupState::Empty));
}

#[test]
fn offsets_of_a_topic_that_is_subscribed_to_are_not_deleted() {
    let mut simulation = Simulation::new();
    assert_eq!(
        simulation.delete_offset("t", 0),
        Err(GroupError::GroupNotFound)
    );
    let members = simulation.stable(&["a"]);
    simulation.commit(
        members[0].member.as_str(),
        1,
        &[("t", 0, 1), ("other", 0, 1)],
    );
    assert_eq!(
        simulation.delete_offset("t", 0),
        Ok(Some(GroupError::SubscribedToTopic))
    );
    assert_eq!(simulation.delete_offset("other", 0), Ok(None));
    assert_eq!(simulation.delete_offset("none", 0), Ok(None));
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("other", 0)),
        (Some(1), None)
    );
}

#[test]
fn a_delete_decides_on_a_commit_that_is_under_way() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("u", 0, 1)]);
    simulation.commits_at_once = false;
    simulation.commit("", -1, &[("t", 0, 1)]);
    let delete = simulation.delete_group();
    assert_eq!(
        (simulation.deleted(delete), simulation.fetch("u", 0)),
        (None, Some(1))
    );
    let ticket = simulation.commit("", -1, &[("t", 0, 2)]);
    assert_eq!(
        simulation.committed(ticket),
        Some(Err(GroupError::NotAvailable)),
        "it is going"
    );
    simulation.commit_all();
    assert_eq!(simulation.deleted(delete), Some(Ok(())));
    assert_eq!(
        (
            simulation.fetch("t", 0),
            simulation.fetch("u", 0),
            simulation.state()
        ),
        (None, None, None)
    );
    simulation.restart();
    assert_eq!(
        (simulation.fetch("t", 0), simulation.state()),
        (None, None),
        "and so says the log"
    );
}

#[test]
fn a_group_with_members_is_not_deleted() {
    let mut simulation = Simulation::new();
    let none = simulation.delete_group();
    assert_eq!(
        simulation.deleted(none),
        Some(Err(GroupError::GroupNotFound))
    );
    simulation.stable(&["a"]);
    let ticket = simulation.delete_group();
    assert_eq!(
        simulation.deleted(ticket),
        Some(Err(GroupError::NonEmptyGroup))
    );
    simulation.seconds(60);
    let ticket = simulation.delete_group();
    assert_eq!(simulation.deleted(ticket), Some(Ok(())));
    assert_eq!(simulation.groups().list().count(), 0);
}

#[test]
fn offsets_of_a_deleted_topic_go_with_it() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1), ("t", 1, 1), ("u", 0, 1)]);
    simulation.run(|groups, step| groups.topics_deleted(&[TopicName::trusted("t")], step));
    assert_eq!(
        (
            simulation.fetch("t", 0),
            simulation.fetch("t", 1),
            simulation.fetch("u", 0)
        ),
        (None, None, Some(1))
    );
}

#[test]
fn offsets_without_members_expire_after_their_commit() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1)]);
    simulation.seconds(WEEK_SECONDS / 2);
    simulation.commit("", -1, &[("u", 0, 1)]);
    simulation.seconds(WEEK_SECONDS / 2 + 600);
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("u", 0)),
        (None, Some(1))
    );
    simulation.seconds(WEEK_SECONDS / 2);
    assert_eq!(
        (simulation.fetch("u", 0), simulation.state()),
        (None, None),
        "and the group with the last"
    );
    assert!(
        simulation
            .log
            .records
            .iter()
            .any(|record| matches!(record, GroupRecord::Group { value: None, .. }))
    );
}

#[test]
fn offsets_of_a_group_that_had_members_expire_after_it_became_empty() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a"]);
    let member = members[0].member.as_str();
    simulation.commit(member, 1, &[("t", 0, 1)]);
    let mut lived = 0;
    while lived < WEEK_SECONDS + 1200 {
        simulation.seconds(9);
        lived += 9;
        assert_eq!(
            simulation.heartbeat(&members[0].member, Generation(1)),
            Ok(())
        );
    }
    assert_eq!(simulation.fetch("t", 0), Some(1), "it is subscribed to");
    simulation.leave(&[(member, None)]);
    simulation.seconds(WEEK_SECONDS - 600);
    assert_eq!(simulation.fetch("t", 0), Some(1));
    simulation.seconds(1200);
    assert_eq!((simulation.fetch("t", 0), simulation.state()), (None, None));
}

#[test]
fn offsets_of_topics_that_nobody_subscribes_to_any_more_expire_while_the_group_lives() {
    let mut simulation = Simulation::new();
    let members = simulation.stable(&["a"]);
    simulation.commit(members[0].member.as_str(), 1, &[("t", 0, 1), ("old", 0, 1)]);
    for _ in 0..=(WEEK_SECONDS + 600) / 9 {
        simulation.seconds(9);
        assert_eq!(
            simulation.heartbeat(&members[0].member, Generation(1)),
            Ok(())
        );
    }
    assert_eq!(
        (simulation.fetch("t", 0), simulation.fetch("old", 0)),
        (Some(1), None)
    );
}

#[test]
fn a_commit_with_its_own_retention_ends_by_it() {
    let mut simulation = Simulation::new();
    let request = Commit {
        group: GROUP.into(),
        member: "".into(),
        instance: None,
        generation: Generation::NONE,
        retention_ms: Some(60_000),
        offsets: vec![to_commit("t", 0, 1)],
    };
    simulation.run(|groups, step| groups.commit(Ticket(99), request, step));
    simulation.seconds(601);
    assert_eq!(simulation.fetch("t", 0), None);
}
