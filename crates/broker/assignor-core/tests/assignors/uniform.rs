//! Tests of the `uniform` assignor.

use assignor_core::Assignor::Uniform;
use assignor_core::{Assignment, GroupSpec, MemberSpec, TopicSpec};

use crate::groups::{
    Limits, Random, add_racks, assignment_of, group_of, random_group, set_previous, subscriber,
    topic_id,
};
use crate::model::{best_score, ignores_member_order, is_balanced, validate_and_score};

/// Small enough to enumerate all assignments.
const TINY: Limits = Limits {
    members: 4,
    topics: 4,
    partitions_per_topic: 3,
};
const MEDIUM: Limits = Limits {
    members: 30,
    topics: 12,
    partitions_per_topic: 25,
};

fn equal_subscribers(member_count: usize, topic_count: usize) -> Vec<MemberSpec> {
    (0..member_count)
        .map(|number| subscriber(&format!("member-{number}"), 0..topic_count))
        .collect()
}

/// Asserts that the result is valid and balanced, and that a second run leaves it unchanged.
fn assert_balanced_and_stable(mut group: GroupSpec, context: &str) {
    let assignments = Uniform.assign(&group);
    validate_and_score(&group, &assignments);
    assert!(is_balanced(&group, &assignments), "{context}");
    set_previous(&mut group, &assignments);
    assert!(Uniform.assign(&group) == assignments, "{context}");
}

#[test]
fn result_is_as_good_as_exhaustive_search() {
    for seed in 0..2_000 {
        let mut random = Random(seed);
        let mut group = random_group(&TINY, &mut random);
        if group
            .topics
            .values()
            .map(|topic| topic.partition_count)
            .sum::<usize>()
            > 7
        {
            group.members.truncate(2);
        }
        if seed % 3 > 0 {
            add_racks(&mut group, 3, &mut random);
        }
        let score = validate_and_score(&group, &Uniform.assign(&group));
        assert_eq!(score, best_score(&group), "seed {seed}");
    }
}

#[test]
fn random_groups_are_balanced_stable_and_deterministic() {
    for seed in 0..200 {
        let mut random = Random(seed);
        let mut group = random_group(&MEDIUM, &mut random);
        if seed % 2 == 0 {
            add_racks(&mut group, 4, &mut random);
        }
        assert!(
            ignores_member_order(Uniform, &group, &mut random),
            "seed {seed}"
        );
        assert_balanced_and_stable(group, &format!("seed {seed}"));
    }
}

#[test]
fn partitions_with_several_previous_owners_are_assigned_once() {
    for seed in 0..100 {
        let mut random = Random(seed);
        let mut group = random_group(&MEDIUM, &mut random);
        let contested = group.members[0].previous.clone();
        for member in &mut group.members {
            member.previous = member.previous.union(&contested);
        }
        assert!(
            ignores_member_order(Uniform, &group, &mut random),
            "seed {seed}"
        );
        assert_balanced_and_stable(group, &format!("seed {seed}"));
    }
}

#[test]
fn group_without_members_or_topics_gets_no_partitions() {
    assert_eq!(Uniform.assign(&group_of(&[3], Vec::new())), []);
    let group = group_of(&[], vec![subscriber("a", [0]), subscriber("b", [])]);
    assert_eq!(
        Uniform.assign(&group),
        [Assignment::new(), Assignment::new()]
    );
}

#[test]
fn each_topic_is_spread_over_all_members() {
    let mut group = group_of(&[6, 6, 6], equal_subscribers(3, 3));
    // Racks make no difference when each of them has a replica of every partition.
    let racks = ["a", "b", "c"].map(Into::into);
    for (member, rack) in group.members.iter_mut().zip(racks.clone()) {
        member.rack = Some(rack);
    }
    for topic in group.topics.values_mut() {
        topic.replica_racks = vec![racks.to_vec(); 6].into();
    }
    for assignment in Uniform.assign(&group) {
        for topic in 0..3 {
            assert_eq!(assignment.partitions(topic_id(topic)).len(), 2);
        }
    }
}

#[test]
fn joining_or_leaving_moves_only_that_members_share() {
    let mut group = group_of(&[500; 10], equal_subscribers(1_000, 10));
    let assignments = Uniform.assign(&group);
    set_previous(&mut group, &assignments);

    let mut grown = group.clone();
    grown.members.push(subscriber("joining", 0..10));
    assert_eq!(validate_and_score(&grown, &Uniform.assign(&grown)).moves, 4);

    group.members.swap_remove(17);
    assert_eq!(validate_and_score(&group, &Uniform.assign(&group)).moves, 5);
}

#[test]
fn large_group_with_different_subscriptions_is_balanced() {
    let mut random = Random(1);
    let partition_counts: Vec<usize> = (0..1_000).map(|_| 1 + random.below(199)).collect();
    let members = (0..10_000)
        .map(|number| subscriber(&number.to_string(), (0..5).map(|_| random.below(1_000))))
        .collect();
    assert_balanced_and_stable(group_of(&partition_counts, members), "seed 1");
}

/// Builds a balanced group in which member `n` subscribes to topics `n` and `n + 1`, and then adds
/// one partition per member to topic 0. Each of them needs a chain of moves of a different length.
fn chain_of_subscriptions(member_count: usize) -> GroupSpec {
    let members = (0..member_count)
        .map(|number| subscriber(&number.to_string(), [number, number + 1]))
        .collect();
    let mut partition_counts = vec![member_count; member_count + 1];
    partition_counts[0] = 0;
    let mut group = group_of(&partition_counts, members);
    let assignments = Uniform.assign(&group);
    set_previous(&mut group, &assignments);
    group
        .topics
        .insert(topic_id(0), TopicSpec::without_racks(member_count));
    group
}

#[test]
fn chain_that_exceeds_round_limit_is_balanced_and_stable() {
    assert_balanced_and_stable(chain_of_subscriptions(100), "without racks");
}

#[test]
fn chain_with_racks_stops_moving_partitions() {
    let mut group = chain_of_subscriptions(100);
    add_racks(&mut group, 3, &mut Random(1));
    // The first result may be approximate, in which case the second run may improve it once.
    let assignments = Uniform.assign(&group);
    assert!(is_balanced(&group, &assignments));
    set_previous(&mut group, &assignments);
    assert_balanced_and_stable(group, "with racks");
}

/// Adds a ring of members that each own one topic and also subscribe to the next. One partition
/// could become rack-local, but only if every partition in the ring moved.
fn add_ring(group: &mut GroupSpec, length: usize) {
    let first = group.members.len();
    for number in first..first + length {
        let next = first + (number - first + 1) % length;
        group.members.push(MemberSpec {
            rack: (next == first).then(|| "near".into()),
            previous: assignment_of(&[(number, 0)]),
            ..subscriber(&number.to_string(), [number, next])
        });
        let mut topic = TopicSpec::without_racks(1);
        if number == first {
            topic.replica_racks = [vec!["near".into()]].into();
        }
        group.topics.insert(topic_id(number), topic);
    }
}

#[test]
fn balanced_assignment_is_kept_when_round_limit_is_exceeded() {
    // Every ring length is a different cost, and so takes one round.
    let mut group = GroupSpec::default();
    (2..10).for_each(|length| add_ring(&mut group, length));
    let moves = validate_and_score(&group, &Uniform.assign(&group)).moves;
    assert_eq!(moves, group.members.len());

    (10..80).for_each(|length| add_ring(&mut group, length));
    assert_eq!(validate_and_score(&group, &Uniform.assign(&group)).moves, 0);
}
