//! The `range` assignor.
//!
//! Each topic is divided into consecutive ranges, one per subscriber, and the first subscribers get
//! one more partition if there is a remainder. Without racks, the result is the same as Kafka's.
//!
//! **Co-partitioning.** Topics with the same subscribers and partition count form a *family*. A
//! member owns the same partition indexes in all topics of a family, so it can join them by key.
//!
//! **Stickiness.** Previous assignments are ignored, because Kafka's result does not depend on them
//! and they need not be co-partitioned. Instead, the result depends only on the order of the
//! members, their subscriptions and the racks. Static members are ordered by instance ID, so they
//! get the same partitions after a restart.
//!
//! **Rack awareness.** A partition index prefers the racks that hold a replica for the most topics
//! of its family. As many indexes as possible go to a member in such a rack, with the fewest
//! deviations from the ranges. An index moves for the whole family, and the subscribers still
//! differ by at most one partition per topic, but their partitions may no longer be consecutive.

use std::collections::BTreeMap;
use std::iter::repeat_n;

use crate::balance::Tier;
use crate::group::{Cohort, Group, MemberIndex, Partition, Placement, RackIndex, Topic};
use crate::placement::place_partitions;

pub(crate) fn assign(group: &Group) -> Vec<Placement> {
    let mut cohorts_by_topic = vec![Vec::new(); group.topics.len()];
    for (position, cohort) in group.cohorts.iter().enumerate() {
        for &topic in &cohort.topics {
            cohorts_by_topic[topic].push(position);
        }
    }
    let mut families = BTreeMap::<_, Vec<&Topic>>::new();
    for (topic, cohorts) in group.topics.iter().zip(cohorts_by_topic) {
        let family = families.entry((topic.partitions.len(), cohorts));
        family.or_default().push(topic);
    }

    let mut placements = Vec::new();
    for ((_, positions), topics) in families {
        let cohorts: Vec<&Cohort> = positions
            .iter()
            .map(|&position| &group.cohorts[position])
            .collect();
        for placement in assign_family(&topics, &cohorts) {
            placements.extend(topics.iter().map(|topic| Placement {
                topic: topic.id,
                ..placement
            }));
        }
    }
    placements
}

/// Returns the placements for the first of `topics`, which all the others share.
fn assign_family(topics: &[&Topic], cohorts: &[&Cohort]) -> Vec<Placement> {
    let mut subscribers: Vec<MemberIndex> = cohorts
        .iter()
        .flat_map(|cohort| cohort.members.iter().copied())
        .collect();
    subscribers.sort_unstable();
    let (id, partition_count) = (topics[0].id, topics[0].partitions.len());
    let min_load = partition_count / subscribers.len();
    let remainder = partition_count % subscribers.len();
    let range_owners = subscribers
        .iter()
        .enumerate()
        .flat_map(|(rank, &member)| repeat_n(member, min_load + usize::from(rank < remainder)))
        .enumerate();
    if cohorts.iter().all(|cohort| cohort.rack.is_none()) {
        return range_owners
            .map(|(index, member)| Placement::new(member, id, index))
            .collect();
    }

    // The family is placed as a single topic whose incumbents are the owners of the ranges.
    let partitions = range_owners
        .map(|(index, member)| Partition {
            incumbent: Some(member),
            preferred_racks: most_preferred_racks(topics, index),
        })
        .collect();
    place_partitions(&Tier {
        topics: vec![&Topic { id, partitions }],
        cohorts: merge_by_rack(cohorts),
        min_load,
        max_load: min_load + 1,
    })
}

/// Returns the racks that the most topics prefer for their partition at `index`.
fn most_preferred_racks(topics: &[&Topic], index: usize) -> Vec<RackIndex> {
    let mut votes = BTreeMap::<RackIndex, usize>::new();
    for topic in topics {
        for &rack in &topic.partitions[index].preferred_racks {
            *votes.entry(rack).or_default() += 1;
        }
    }
    let most_votes = votes.values().copied().max();
    votes.retain(|_, count| Some(*count) == most_votes);
    votes.into_keys().collect()
}

/// Returns one cohort per rack, subscribed to the only topic of a tier.
fn merge_by_rack(cohorts: &[&Cohort]) -> Vec<Cohort> {
    let mut members_by_rack = BTreeMap::<_, Vec<MemberIndex>>::new();
    for cohort in cohorts {
        let members = members_by_rack.entry(cohort.rack).or_default();
        members.extend(&cohort.members);
    }
    members_by_rack
        .into_iter()
        .map(|(rack, mut members)| {
            members.sort_unstable();
            Cohort {
                members,
                rack,
                topics: vec![0],
            }
        })
        .collect()
}
