//! Builds groups for the tests, either explicitly or from a seed.

use std::sync::Arc;

use assignor_core::{Assignment, GroupSpec, MemberSpec, TopicSpec};
use types::{PartitionIndex, TopicId};

/// A SplitMix64 generator.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.0;
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((bits ^ (bits >> 31)) % bound as u64) as usize
    }

    pub(crate) fn shuffle<T>(&mut self, items: &mut [T]) {
        for end in 1..items.len() {
            items.swap(end, self.below(end + 1));
        }
    }

    pub(crate) fn pick_rack(&mut self, rack_count: usize) -> Arc<str> {
        format!("rack-{}", self.below(rack_count)).into()
    }
}

pub(crate) fn topic_id(number: usize) -> TopicId {
    TopicId::from_u128(100 + number as u128)
}

/// Builds an assignment from pairs of a topic number and a partition index.
pub(crate) fn assignment_of(partitions: &[(usize, i32)]) -> Assignment {
    partitions
        .iter()
        .map(|&(topic, index)| (topic_id(topic), PartitionIndex(index)))
        .collect()
}

pub(crate) fn subscriber(id: &str, topics: impl IntoIterator<Item = usize>) -> MemberSpec {
    MemberSpec {
        id: id.into(),
        topics: Arc::new(topics.into_iter().map(topic_id).collect()),
        ..MemberSpec::default()
    }
}

/// Builds a group without racks whose topics are numbered from zero.
pub(crate) fn group_of(partition_counts: &[usize], members: Vec<MemberSpec>) -> GroupSpec {
    let topics = partition_counts
        .iter()
        .enumerate()
        .map(|(number, &count)| (topic_id(number), TopicSpec::without_racks(count)))
        .collect();
    GroupSpec { members, topics }
}

/// Puts most members in a random rack, and gives each partition up to two replicas in random racks.
pub(crate) fn add_racks(group: &mut GroupSpec, rack_count: usize, random: &mut Random) {
    for member in &mut group.members {
        member.rack = (random.below(8) > 0).then(|| random.pick_rack(rack_count));
    }
    for topic in group.topics.values_mut() {
        topic.replica_racks = (0..topic.partition_count)
            .map(|_| {
                (0..random.below(3))
                    .map(|_| random.pick_rack(rack_count))
                    .collect()
            })
            .collect();
    }
}

pub(crate) fn set_previous(group: &mut GroupSpec, assignments: &[Assignment]) {
    for (member, assignment) in group.members.iter_mut().zip(assignments) {
        member.previous = assignment.clone();
    }
}

/// The upper bounds of a random group.
pub(crate) struct Limits {
    pub(crate) members: usize,
    pub(crate) topics: usize,
    pub(crate) partitions_per_topic: usize,
}

/// Generates a group without racks. Subscriptions and previous assignments may refer to topics and
/// partitions that do not exist, but no partition has two previous owners.
pub(crate) fn random_group(limits: &Limits, random: &mut Random) -> GroupSpec {
    let topic_count = 1 + random.below(limits.topics);
    let partition_counts: Vec<usize> = (0..topic_count)
        .map(|_| random.below(limits.partitions_per_topic + 1))
        .collect();
    let member_count = 1 + random.below(limits.members);
    let subscription_odds = 1 + random.below(3);
    let members = (0..member_count)
        .map(|number| {
            let topics = (0..=topic_count).filter(|_| random.below(subscription_odds) == 0);
            let mut member = subscriber(&format!("member-{number}"), topics);
            if random.below(3) == 0 {
                member.instance_id = Some(format!("instance-{}", member_count - number).into());
            }
            member
        })
        .collect();
    let mut group = group_of(&partition_counts, members);

    let mut previous = vec![Vec::new(); member_count];
    for topic in 0..=topic_count {
        for index in -1..=limits.partitions_per_topic as i32 {
            if let Some(partitions) = previous.get_mut(random.below(member_count + 1)) {
                partitions.push((topic, index));
            }
        }
    }
    let previous: Vec<Assignment> = previous.iter().map(|owned| assignment_of(owned)).collect();
    set_previous(&mut group, &previous);
    group
}
