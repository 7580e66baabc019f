//! The `simple` assignor of share groups.
//!
//! Each topic is divided evenly among its subscribers. If there are more partitions than
//! subscribers, each partition has one member. Otherwise each member has one partition. Members
//! keep their partitions as far as the balance allows.

use std::collections::BTreeMap;

use assignor_core::Assignment;
use types::{PartitionIndex, TopicId};

use super::ShareGroup;
use crate::{ClusterView, MemberId};

pub(super) fn assign(
    group: &ShareGroup,
    cluster: &dyn ClusterView,
) -> BTreeMap<MemberId, Assignment> {
    let ids: Vec<&MemberId> = group.members.keys().collect();
    let previous: Vec<_> = ids.iter().map(|id| group.target_of(id)).collect();
    let mut subscribers: BTreeMap<TopicId, Vec<usize>> = BTreeMap::new();
    for (index, member) in group.members.values().enumerate() {
        for topic in member.topics.iter().filter_map(|it| cluster.topic_id(it)) {
            subscribers.entry(topic).or_default().push(index);
        }
    }
    let state = group.partitions();
    let mut assigned: Vec<Vec<(TopicId, PartitionIndex)>> = vec![Vec::new(); ids.len()];
    for (topic, mut members) in subscribers {
        let partitions = state.initialized.partitions(topic);
        // Members with few partitions get those that are left over.
        members.sort_by_key(|member| assigned[*member].len());
        let mut kept = Vec::new();
        for (position, member) in members.iter().enumerate() {
            let earlier = previous[*member].partitions(topic).iter();
            let earlier = earlier.filter_map(|it| partitions.binary_search(it).ok());
            kept.extend(earlier.map(|partition| (partition, position)));
        }
        let pairs: Vec<(usize, usize)> = if partitions.len() >= members.len() {
            let owners = spread(partitions.len(), members.len(), kept.into_iter());
            owners.into_iter().enumerate().collect()
        } else if partitions.is_empty() {
            Vec::new()
        } else {
            let kept = kept
                .into_iter()
                .map(|(partition, member)| (member, partition));
            let chosen = spread(members.len(), partitions.len(), kept);
            chosen.into_iter().zip(0..).collect()
        };
        for (partition, position) in pairs {
            assigned[members[position]].push((topic, partitions[partition]));
        }
    }
    let assigned = assigned.into_iter().map(Assignment::from_iter);
    ids.into_iter().cloned().zip(assigned).collect()
}

/// Returns a bin for each item, such that the loads of any two bins differ by at most one.
/// `preferred` lists pairs of an item and a bin.
fn spread(
    items: usize,
    bins: usize,
    preferred: impl Iterator<Item = (usize, usize)>,
) -> Vec<usize> {
    let (quota, mut spare) = (items / bins, items % bins);
    let mut loads = vec![0; bins];
    let mut chosen = vec![None; items];
    for (item, bin) in preferred {
        if chosen[item].is_none() && (loads[bin] < quota || (loads[bin] == quota && spare > 0)) {
            spare -= usize::from(loads[bin] == quota);
            loads[bin] += 1;
            chosen[item] = Some(bin);
        }
    }
    let below_quota = (0..bins).flat_map(|bin| (loads[bin]..quota).map(move |_| bin));
    let mut free = below_quota.chain((0..bins).filter(|bin| loads[*bin] <= quota));
    let chosen = chosen.into_iter().map(|bin| bin.or_else(|| free.next()));
    chosen
        .map(|bin| bin.expect("the bins have room for all items"))
        .collect()
}
