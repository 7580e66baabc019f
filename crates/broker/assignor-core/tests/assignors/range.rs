//! Tests of the `range` assignor.

use assignor_core::Assignor::Range;
use assignor_core::{Assignment, GroupSpec, MemberSpec};
use types::{PartitionIndex, TopicId};

use crate::groups::{
    Limits, Random, add_racks, assignment_of, group_of, random_group, set_previous, subscriber,
};
use crate::model::{best_score, ignores_member_order, validate_and_score};

/// Few distinct partition counts, so that many topics are co-partitioned.
const SMALL: Limits = Limits {
    members: 5,
    topics: 10,
    partitions_per_topic: 7,
};

fn subscribers_of(group: &GroupSpec, topic: TopicId) -> Vec<usize> {
    (0..group.members.len())
        .filter(|&position| group.members[position].topics.contains(&topic))
        .collect()
}

/// Computes the ranges from their closed form, one topic at a time.
fn expected_ranges(group: &GroupSpec) -> Vec<Assignment> {
    let mut partitions = vec![Vec::new(); group.members.len()];
    for (&id, topic) in &group.topics {
        let mut subscribers = subscribers_of(group, id);
        subscribers.sort_by_key(|&position| {
            let member = &group.members[position];
            (
                member.instance_id.is_none(),
                &member.instance_id,
                &member.id,
            )
        });
        let start = |rank: usize| {
            let (count, ranges) = (topic.partition_count, subscribers.len());
            (rank * (count / ranges) + rank.min(count % ranges)) as i32
        };
        for (rank, &position) in subscribers.iter().enumerate() {
            let range = start(rank)..start(rank + 1);
            partitions[position].extend(range.map(|index| (id, PartitionIndex(index))));
        }
    }
    partitions.into_iter().map(Assignment::from_iter).collect()
}

#[test]
fn first_members_get_the_remainder_of_each_topic() {
    let group = group_of(
        &[3, 1],
        vec![subscriber("b", [0, 1]), subscriber("a", [0, 1])],
    );
    let expected = [
        assignment_of(&[(0, 2)]),
        assignment_of(&[(0, 0), (0, 1), (1, 0)]),
    ];
    assert_eq!(Range.assign(&group), expected);
}

#[test]
fn members_are_ordered_by_utf16_code_units() {
    let group = group_of(
        &[2],
        vec![subscriber("\u{ff21}", [0]), subscriber("\u{1f600}", [0])],
    );
    assert_eq!(
        Range.assign(&group),
        [assignment_of(&[(0, 1)]), assignment_of(&[(0, 0)])]
    );
}

#[test]
fn members_without_racks_get_consecutive_ranges() {
    for seed in 0..500 {
        let group = random_group(&SMALL, &mut Random(seed));
        assert_eq!(Range.assign(&group), expected_ranges(&group), "seed {seed}");
    }
}

#[test]
fn racks_preserve_co_partitioning_and_balance() {
    for seed in 0..500 {
        let mut random = Random(seed);
        let mut group = random_group(&SMALL, &mut random);
        add_racks(&mut group, 3, &mut random);
        let assignments = Range.assign(&group);
        validate_and_score(&group, &assignments);
        assert!(
            ignores_member_order(Range, &group, &mut random),
            "seed {seed}"
        );

        for (&id, topic) in &group.topics {
            let subscribers = subscribers_of(&group, id);
            for &position in &subscribers {
                let min_load = topic.partition_count / subscribers.len();
                let load = assignments[position].partitions(id).len();
                assert!(load == min_load || load == min_load + 1, "seed {seed}");
            }
            for (&other_id, other) in &group.topics {
                if other.partition_count == topic.partition_count
                    && subscribers_of(&group, other_id) == subscribers
                {
                    let is_co_partitioned =
                        |owned: &Assignment| owned.partitions(id) == owned.partitions(other_id);
                    assert!(assignments.iter().all(is_co_partitioned), "seed {seed}");
                }
            }
        }
    }
}

#[test]
fn single_topic_leaves_its_ranges_only_for_rack_locality() {
    let limits = Limits {
        members: 4,
        topics: 1,
        partitions_per_topic: 6,
    };
    for seed in 0..500 {
        let mut random = Random(seed);
        let mut group = random_group(&limits, &mut random);
        add_racks(&mut group, 3, &mut random);
        let assignments = Range.assign(&group);
        // With the plain ranges as the previous assignment, the model counts deviations as moves.
        let ranges = expected_ranges(&group);
        set_previous(&mut group, &ranges);
        assert_eq!(
            validate_and_score(&group, &assignments),
            best_score(&group),
            "seed {seed}"
        );
    }
}

#[test]
fn partition_index_follows_the_rack_of_most_topics() {
    let members = ["east", "west"].map(|rack| MemberSpec {
        rack: Some(rack.into()),
        ..subscriber(rack, 0..3)
    });
    let mut group = group_of(&[2; 3], members.to_vec());
    let layouts = [["east", "west"], ["west", "east"], ["west", "east"]];
    for (topic, racks) in group.topics.values_mut().zip(layouts) {
        topic.replica_racks = racks.map(|rack| vec![rack.into()]).into();
    }
    let expected = [1, 0].map(|index| assignment_of(&[(0, index), (1, index), (2, index)]));
    assert_eq!(Range.assign(&group), expected);
}

#[test]
fn static_members_keep_their_partitions_under_new_member_ids() {
    for seed in 0..200 {
        let mut random = Random(seed);
        let mut group = random_group(&SMALL, &mut random);
        if seed % 2 == 0 {
            add_racks(&mut group, 3, &mut random);
        }
        let before = Range.assign(&group);
        for member in group
            .members
            .iter_mut()
            .filter(|member| member.instance_id.is_some())
        {
            member.id = format!("{}-restarted", random.below(1_000_000)).into();
            member.previous = Assignment::new();
        }
        assert_eq!(Range.assign(&group), before, "seed {seed}");
    }
}
