//! Compares [`Assignment`] with the standard library's set.

use std::collections::BTreeSet;

use assignor_core::Assignment;
use types::{PartitionIndex, TopicId};

use crate::groups::{Random, assignment_of, topic_id};

fn random_partitions(random: &mut Random) -> Vec<(TopicId, PartitionIndex)> {
    (0..random.below(8))
        .map(|_| {
            (
                topic_id(random.below(3)),
                PartitionIndex(random.below(3) as i32),
            )
        })
        .collect()
}

#[test]
fn set_operations_match_btree_set() {
    for seed in 0..500 {
        let mut random = Random(seed);
        let inputs = [
            random_partitions(&mut random),
            random_partitions(&mut random),
        ];
        let [left, right] = inputs.clone().map(Assignment::from_iter);
        let [left_set, right_set] = inputs.map(BTreeSet::from_iter);

        assert!(left.iter().eq(left_set.iter().copied()), "seed {seed}");
        assert_eq!(left.len(), left_set.len(), "seed {seed}");
        assert_eq!(left.is_empty(), left_set.is_empty(), "seed {seed}");
        assert_eq!(left == right, left_set == right_set, "seed {seed}");
        assert_eq!(
            left.is_subset(&right),
            left_set.is_subset(&right_set),
            "seed {seed}"
        );
        assert_eq!(
            left.is_disjoint(&right),
            left_set.is_disjoint(&right_set),
            "seed {seed}"
        );
        for (actual, expected) in [
            (left.union(&right), &left_set | &right_set),
            (left.difference(&right), &left_set - &right_set),
            (left.intersection(&right), &left_set & &right_set),
        ] {
            assert!(actual.iter().eq(expected), "seed {seed}");
        }
    }
}

#[test]
fn topic_without_partitions_is_not_listed() {
    let assignment = assignment_of(&[(0, 1), (1, 0)]).filter(|topic, _| topic == topic_id(1));
    assert!(
        assignment
            .topics()
            .eq([(topic_id(1), &[PartitionIndex(0)][..])])
    );
    assert_eq!(assignment.partitions(topic_id(0)), []);
}
