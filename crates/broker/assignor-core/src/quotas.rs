//! Places partitions among interchangeable members, by giving each member a quota.
//!
//! In most groups, all members have the same subscription and no rack is preferred. Counting then
//! gives an equally good result as the flow network in `placement`, in a fraction of the time.

use std::collections::VecDeque;

use crate::balance::Tier;
use crate::group::{MemberIndex, Partition, Placement};

/// Divides the partitions of `tier` among the sorted `members` of its only cohort.
pub(crate) fn place_by_quota(tier: &Tier<'_>, members: &[MemberIndex]) -> Vec<Placement> {
    let find_incumbent = |partition: &Partition| members.binary_search(&partition.incumbent?).ok();
    let mut previous_loads = vec![0; members.len()];
    let partitions = tier.topics.iter().flat_map(|topic| &topic.partitions);
    for position in partitions.filter_map(find_incumbent) {
        previous_loads[position] += 1;
    }

    // The larger quotas go first to members that would otherwise have to give up a partition.
    let mut positions: Vec<usize> = (0..members.len()).collect();
    positions.sort_by_key(|&position| previous_loads[position] <= tier.min_load);
    let mut remaining_quotas = vec![tier.min_load; members.len()];
    for &position in &positions[..tier.remainder()] {
        remaining_quotas[position] += 1;
    }

    let mut placements = Vec::with_capacity(tier.partition_count());
    let mut unassigned = Vec::new();
    for topic in &tier.topics {
        for (index, partition) in topic.partitions.iter().enumerate() {
            match find_incumbent(partition) {
                Some(position) if remaining_quotas[position] > 0 => {
                    remaining_quotas[position] -= 1;
                    placements.push(Placement::new(members[position], topic.id, index));
                }
                _ => unassigned.push((topic.id, index)),
            }
        }
    }
    let mut vacancies = Vacancies::new(members.iter().copied().zip(remaining_quotas));
    for (topic, index) in unassigned {
        placements.push(Placement::new(vacancies.fill_next(), topic, index));
    }
    placements
}

/// The members of a cohort that need more partitions, each with the number that it needs.
pub(crate) struct Vacancies(VecDeque<(MemberIndex, usize)>);

impl Vacancies {
    pub(crate) fn new(counts: impl Iterator<Item = (MemberIndex, usize)>) -> Self {
        Self(counts.filter(|&(_, count)| count > 0).collect())
    }

    /// Returns the owner of the next partition. Members take turns, which spreads a busy topic over
    /// the whole cohort.
    pub(crate) fn fill_next(&mut self) -> MemberIndex {
        let (member, count) = self.0.pop_front().expect("every partition has a vacancy");
        if count > 1 {
            self.0.push_back((member, count - 1));
        }
        member
    }
}
