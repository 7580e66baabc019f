//! The indexed form of a [`GroupSpec`], with numbers in place of names and without stale input.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::{PartitionIndex, TopicId};

use crate::{GroupSpec, MemberSpec, TopicSpec};

/// A member's position in the order of [`compare_members`].
pub(crate) type MemberIndex = usize;
pub(crate) type RackIndex = usize;

pub(crate) struct Group {
    /// Each member's position in [`GroupSpec::members`], by [`MemberIndex`].
    pub(crate) spec_positions: Vec<usize>,
    /// The topics that exist and have a subscriber, sorted by ID.
    pub(crate) topics: Vec<Topic>,
    pub(crate) cohorts: Vec<Cohort>,
}

pub(crate) struct Topic {
    pub(crate) id: TopicId,
    pub(crate) partitions: Vec<Partition>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct Partition {
    /// The subscriber that keeps the partition unless balance or racks require a move.
    pub(crate) incumbent: Option<MemberIndex>,
    /// The sorted racks whose members can read from a local replica. Empty if all members are
    /// equally close to the partition.
    pub(crate) preferred_racks: Vec<RackIndex>,
}

/// Members with the same subscription and rack. Most groups have only a few cohorts, so working
/// with cohorts avoids a cost per member and topic.
#[derive(Clone)]
pub(crate) struct Cohort {
    /// The members, in ascending order.
    pub(crate) members: Vec<MemberIndex>,
    pub(crate) rack: Option<RackIndex>,
    /// The positions of the subscribed topics in the accompanying topic list.
    pub(crate) topics: Vec<usize>,
}

/// The decision that `member` owns a partition.
pub(crate) struct Placement {
    pub(crate) member: MemberIndex,
    pub(crate) topic: TopicId,
    pub(crate) partition: PartitionIndex,
}

impl Placement {
    pub(crate) fn new(member: MemberIndex, topic: TopicId, partition: usize) -> Self {
        let partition = i32::try_from(partition).expect("partition indexes have 31 bits");
        Self {
            member,
            topic,
            partition: PartitionIndex(partition),
        }
    }
}

impl Group {
    pub(crate) fn new(spec: &GroupSpec) -> Self {
        let mut spec_positions: Vec<usize> = (0..spec.members.len()).collect();
        spec_positions
            .sort_by(|&left, &right| compare_members(&spec.members[left], &spec.members[right]));
        let members: Vec<&MemberSpec> = spec_positions
            .iter()
            .map(|&position| &spec.members[position])
            .collect();

        let subscriptions = group_by_subscription(&members);
        let mut subscribed = BTreeSet::<TopicId>::new();
        subscribed.extend(subscriptions.keys().copied().flatten());
        let racks = MemberRacks::new(&members);
        let mut topics: Vec<Topic> = subscribed
            .into_iter()
            .filter_map(|id| Some(Topic::new(id, spec.topics.get(&id)?, &racks)))
            .collect();
        record_incumbents(&mut topics, &members);

        // A rack that no partition prefers would only split a cohort.
        let mut preferred_racks = BTreeSet::<RackIndex>::new();
        for partition in topics.iter().flat_map(|topic| &topic.partitions) {
            preferred_racks.extend(&partition.preferred_racks);
        }
        let mut cohorts = Vec::new();
        for (subscription, subscribers) in subscriptions {
            let positions: Vec<usize> = subscription
                .iter()
                .filter_map(|&id| find_topic(&topics, id))
                .collect();
            let mut members_by_rack = BTreeMap::<_, Vec<_>>::new();
            for member in subscribers {
                let rack = members[member].rack.as_deref();
                let rack = rack.and_then(|name| racks.find(name));
                let rack = rack.filter(|rack| preferred_racks.contains(rack));
                members_by_rack.entry(rack).or_default().push(member);
            }
            cohorts.extend(members_by_rack.into_iter().map(|(rack, members)| Cohort {
                members,
                rack,
                topics: positions.clone(),
            }));
        }
        Self {
            spec_positions,
            topics,
            cohorts,
        }
    }
}

impl Topic {
    fn new(id: TopicId, spec: &TopicSpec, racks: &MemberRacks<'_>) -> Self {
        let mut partitions = vec![Partition::default(); spec.partition_count];
        for (partition, replica_racks) in partitions.iter_mut().zip(spec.replica_racks.iter()) {
            partition.preferred_racks = racks.select_preferred(replica_racks);
        }
        Self { id, partitions }
    }
}

/// Orders members as Kafka's range assignor does: static members by instance ID, which survives a
/// restart, and then dynamic members by member ID. Java compares strings by UTF-16 code units.
fn compare_members(left: &MemberSpec, right: &MemberSpec) -> Ordering {
    let compare_text = |left: &str, right: &str| left.encode_utf16().cmp(right.encode_utf16());
    let by_instance = match (&left.instance_id, &right.instance_id) {
        (Some(left), Some(right)) => compare_text(left, right),
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => Ordering::Equal,
    };
    by_instance.then_with(|| compare_text(&left.id, &right.id))
}

fn group_by_subscription<'a>(
    members: &[&'a MemberSpec],
) -> BTreeMap<&'a BTreeSet<TopicId>, Vec<MemberIndex>> {
    let mut subscriptions = BTreeMap::<_, Vec<_>>::new();
    let mut start = 0;
    // Unlike a map lookup, `==` skips the elements if both sets are the same allocation.
    for run in members.chunk_by(|left, right| left.topics == right.topics) {
        let subscribers = subscriptions.entry(&*run[0].topics).or_default();
        subscribers.extend(start..start + run.len());
        start += run.len();
    }
    subscriptions
}

fn find_topic(topics: &[Topic], id: TopicId) -> Option<usize> {
    topics.binary_search_by_key(&id, |topic| topic.id).ok()
}

/// Records the previous owner of each partition. If several subscribers claim one, the first wins.
fn record_incumbents(topics: &mut [Topic], members: &[&MemberSpec]) {
    for (member, spec) in members.iter().enumerate() {
        for (id, indexes) in spec.previous.topics() {
            let Some(position) = find_topic(topics, id).filter(|_| spec.topics.contains(&id))
            else {
                continue;
            };
            for index in indexes {
                if let Ok(index) = usize::try_from(index.0)
                    && let Some(partition) = topics[position].partitions.get_mut(index)
                {
                    partition.incumbent.get_or_insert(member);
                }
            }
        }
    }
}

/// The racks that contain members.
struct MemberRacks<'a> {
    /// The sorted rack names, by [`RackIndex`].
    names: Vec<&'a str>,
    every_member_has_rack: bool,
}

impl<'a> MemberRacks<'a> {
    fn new(members: &[&'a MemberSpec]) -> Self {
        let mut names: Vec<&str> = members
            .iter()
            .filter_map(|member| member.rack.as_deref())
            .collect();
        let every_member_has_rack = names.len() == members.len();
        names.sort_unstable();
        names.dedup();
        Self {
            names,
            every_member_has_rack,
        }
    }

    fn find(&self, name: &str) -> Option<RackIndex> {
        self.names.binary_search(&name).ok()
    }

    /// Returns the value of [`Partition::preferred_racks`] for replicas in `replica_racks`.
    fn select_preferred(&self, replica_racks: &[Arc<str>]) -> Vec<RackIndex> {
        let mut racks: Vec<RackIndex> = replica_racks
            .iter()
            .filter_map(|name| self.find(name))
            .collect();
        racks.sort_unstable();
        racks.dedup();
        if self.every_member_has_rack && racks.len() == self.names.len() {
            return Vec::new();
        }
        racks
    }
}
