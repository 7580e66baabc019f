//! A brute-force model of the assignors' goals, and checks that apply to any assignment.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use assignor_core::{Assignment, Assignor, GroupSpec, MemberSpec};
use types::{PartitionIndex, TopicId};

use crate::groups::Random;

type TopicPartition = (TopicId, PartitionIndex);

/// The quality of an assignment. Lower is better, and earlier fields take precedence.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Score {
    /// The members' partition counts, highest first.
    pub(crate) loads: Vec<usize>,
    pub(crate) remote_partitions: usize,
    /// The number of partitions whose owner did not have them before.
    pub(crate) moves: usize,
}

fn subscribed_partitions(group: &GroupSpec) -> Vec<TopicPartition> {
    let subscribed: BTreeSet<TopicId> = group
        .members
        .iter()
        .flat_map(|member| member.topics.iter().copied())
        .collect();
    let mut partitions = Vec::new();
    for (&id, topic) in group
        .topics
        .iter()
        .filter(|(id, _)| subscribed.contains(id))
    {
        partitions
            .extend((0..topic.partition_count as i32).map(|index| (id, PartitionIndex(index))));
    }
    partitions
}

fn is_local(group: &GroupSpec, member: &MemberSpec, (topic, index): TopicPartition) -> bool {
    let racks = group.topics[&topic].replica_racks.get(index.0 as usize);
    racks
        .zip(member.rack.as_ref())
        .is_some_and(|(racks, rack)| racks.contains(rack))
}

fn score_owners(group: &GroupSpec, owners: &[(TopicPartition, usize)]) -> Score {
    let mut score = Score {
        loads: vec![0; group.members.len()],
        remote_partitions: 0,
        moves: 0,
    };
    for &(partition, owner) in owners {
        let member = &group.members[owner];
        score.loads[owner] += 1;
        score.remote_partitions += usize::from(!is_local(group, member, partition));
        score.moves += usize::from(!member.previous.contains(partition.0, partition.1));
    }
    score.loads.sort_by_key(|&load| Reverse(load));
    score
}

/// Asserts that every subscribed partition has exactly one owner, which subscribes to it, and
/// returns the score.
pub(crate) fn validate_and_score(group: &GroupSpec, assignments: &[Assignment]) -> Score {
    assert_eq!(assignments.len(), group.members.len());
    let mut owners = Vec::new();
    for (owner, assignment) in assignments.iter().enumerate() {
        for partition in assignment.iter() {
            assert!(
                group.members[owner].topics.contains(&partition.0),
                "{group:?}"
            );
            owners.push((partition, owner));
        }
    }
    owners.sort_unstable();
    let assigned = owners.iter().map(|&(partition, _)| partition);
    assert!(assigned.eq(subscribed_partitions(group)), "{group:?}");
    score_owners(group, &owners)
}

/// Returns the best score of all possible assignments.
pub(crate) fn best_score(group: &GroupSpec) -> Score {
    best_completion(group, &subscribed_partitions(group), &mut Vec::new())
}

fn best_completion(
    group: &GroupSpec,
    unassigned: &[TopicPartition],
    owners: &mut Vec<(TopicPartition, usize)>,
) -> Score {
    let Some((&partition, rest)) = unassigned.split_first() else {
        return score_owners(group, owners);
    };
    (0..group.members.len())
        .filter(|&owner| group.members[owner].topics.contains(&partition.0))
        .map(|owner| {
            owners.push((partition, owner));
            let score = best_completion(group, rest, owners);
            owners.pop();
            score
        })
        .min()
        .expect("a subscribed partition has a subscriber")
}

/// Returns whether no chain of moves leads from a member to one with at least two fewer partitions.
/// Unlike [`best_score`], this check is fast enough for large groups.
pub(crate) fn is_balanced(group: &GroupSpec, assignments: &[Assignment]) -> bool {
    let mut subscribers = BTreeMap::<TopicId, Vec<usize>>::new();
    for (position, member) in group.members.iter().enumerate() {
        for &topic in member.topics.iter() {
            subscribers.entry(topic).or_default().push(position);
        }
    }
    // The most loaded members go first, so a topic never needs to be visited twice.
    let mut donors: Vec<usize> = (0..assignments.len()).collect();
    donors.sort_by_key(|&donor| Reverse(assignments[donor].len()));
    let mut visited = vec![false; assignments.len()];
    for donor in donors {
        let mut reachable = vec![donor];
        while let Some(member) = reachable.pop() {
            if assignments[member].len() + 2 <= assignments[donor].len() {
                return false;
            }
            if !std::mem::replace(&mut visited[member], true) {
                for (topic, _) in assignments[member].topics() {
                    reachable.extend(subscribers.remove(&topic).unwrap_or_default());
                }
            }
        }
    }
    true
}

/// Returns whether every member gets the same partitions after the members are shuffled.
pub(crate) fn ignores_member_order(
    assignor: Assignor,
    group: &GroupSpec,
    random: &mut Random,
) -> bool {
    let assign_by_id = |group: &GroupSpec| -> BTreeMap<_, _> {
        let ids = group.members.iter().map(|member| member.id.clone());
        ids.zip(assignor.assign(group)).collect()
    };
    let mut shuffled = group.clone();
    random.shuffle(&mut shuffled.members);
    assign_by_id(group) == assign_by_id(&shuffled)
}
