//! The planner's working copy of the cluster, which the goals modify in turn.
//!
//! Brokers, racks, groups and partitions are identified by their index in the layout.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use types::{BrokerId, TopicPartition};

use crate::counts::Counts;
use crate::disk::Disk;
use crate::{Broker, Cluster, Mover, Partition, Reason, Topic};

/// Topics with at most this many partitions cannot be spread on their own, and are pooled.
const POOLED_PARTITIONS_MAX: usize = 2;

pub(crate) struct Layout<'a> {
    /// Ordered by ID.
    pub(crate) brokers: Vec<BrokerState>,
    /// For each rack, the brokers that accept new replicas and have had no disk failure.
    pub(crate) racks: Vec<Vec<usize>>,
    /// Ordered by topic name and index.
    pub(crate) partitions: Vec<PartitionState<'a>>,
    /// The partitions of each group: a topic, or all small topics of one replication factor.
    pub(crate) groups: Vec<Vec<usize>>,
    /// Replica counts at the end of the plan so far.
    pub(crate) counts: Counts,
    /// The planned replica moves, in the order in which they should start.
    pub(crate) relocations: Vec<Relocation>,
    /// The replicas of all partitions once the ongoing reassignments have finished.
    initial: Vec<usize>,
    /// The replicas of all partitions at the end of the plan so far.
    planned: Vec<usize>,
}

pub(crate) struct BrokerState {
    pub(crate) id: BrokerId,
    pub(crate) rack: usize,
    pub(crate) rack_name: Option<String>,
    pub(crate) down_for: Option<Duration>,
    pub(crate) repair_now: bool,
    pub(crate) draining: bool,
    pub(crate) accepts_replicas: bool,
    /// Whether it has or recently had replicas on a failed or slow disk.
    pub(crate) has_disk_failure: bool,
    pub(crate) disk: Option<Disk>,
    /// Bytes that the ongoing reassignments and the plan so far add to its disk.
    pub(crate) growth: i128,
}

pub(crate) struct PartitionState<'a> {
    pub(crate) topic: &'a Topic,
    pub(crate) input: &'a Partition,
    pub(crate) group: usize,
    /// Zero if the size is unknown.
    pub(crate) size: u64,
    /// The most urgent goal that has changed the partition.
    pub(crate) reason: Option<Reason>,
    /// Whether the ongoing reassignment is no longer needed, and counts as cancelled.
    pub(crate) cancelled: bool,
    /// Its part of `Layout::initial` and `Layout::planned`.
    slots: Range<usize>,
}

/// The move of one replica. A plan moves each replica at most once.
#[derive(Clone, Copy)]
pub(crate) struct Relocation {
    pub(crate) partition: usize,
    pub(crate) from: usize,
    pub(crate) to: usize,
    pub(crate) reason: Reason,
}

impl BrokerState {
    pub(crate) fn is_alive(&self) -> bool {
        self.down_for.is_none()
    }

    pub(crate) fn may_lead(&self) -> bool {
        self.is_alive() && !self.draining
    }
}

impl PartitionState<'_> {
    pub(crate) fn name(&self) -> TopicPartition {
        TopicPartition {
            topic: self.topic.name.clone(),
            partition: self.input.index,
        }
    }

    /// Returns whether the optional goals must leave the partition as it is.
    pub(crate) fn is_pinned(&self) -> bool {
        self.topic.excluded || self.input.moved_by == Some(Mover::Operator)
    }

    /// Returns whether it has a leader, and all replicas that stay are in sync or being added.
    pub(crate) fn is_healthy(&self) -> bool {
        let input = self.input;
        let is_expected = |id| input.isr.contains(&id) || input.adding.contains(&id);
        input.leader.is_some() && input.failed.is_empty() && input.final_replicas().all(is_expected)
    }

    /// Returns the order of magnitude of the size, which rarely changes between two plans.
    pub(crate) fn size_class(&self) -> u32 {
        (self.size >> 20).checked_ilog2().unwrap_or(0)
    }

    /// Returns the added replicas that are still copying.
    pub(crate) fn copying(&self) -> impl Iterator<Item = BrokerId> + '_ {
        let input = self.input;
        let adding = input.adding.iter().copied();
        adding.filter(|id| !input.isr.contains(id) && !input.removing.contains(id))
    }

    /// Returns the bytes that each replica in [`Self::copying`] has yet to copy.
    pub(crate) fn bytes_to_copy(&self) -> u64 {
        let added = self.input.adding.len().max(1) as u64;
        self.size.saturating_sub(self.input.copied_bytes / added)
    }
}

impl<'a> Layout<'a> {
    pub(crate) fn new(cluster: &'a Cluster) -> Self {
        let (brokers, racks) = index_brokers(cluster);
        let mut layout = Self {
            brokers,
            racks,
            partitions: Vec::new(),
            groups: Vec::new(),
            counts: Counts::new(0, 0),
            relocations: Vec::new(),
            initial: Vec::new(),
            planned: Vec::new(),
        };
        let mut topics: Vec<&Topic> = cluster.topics.iter().collect();
        topics.sort_by_key(|topic| &topic.name);
        let mut pools = BTreeMap::new();
        for topic in topics {
            let mut partitions: Vec<&Partition> = topic.partitions.iter().collect();
            partitions.retain(|partition| partition.final_replicas().next().is_some());
            partitions.sort_by_key(|partition| partition.index);
            let Some(first) = partitions.first() else {
                continue;
            };
            let mut group = layout.groups.len();
            if partitions.len() <= POOLED_PARTITIONS_MAX {
                let pool = (first.final_replicas().count(), topic.excluded);
                group = *pools.entry(pool).or_insert(group);
            }
            if group == layout.groups.len() {
                layout.groups.push(Vec::new());
            }
            for partition in partitions {
                layout.add_partition(topic, partition, group);
            }
        }
        layout.planned = layout.initial.clone();
        layout.counts = layout.initial_counts();
        layout.measure_disks(cluster);
        layout
    }

    fn measure_disks(&mut self, cluster: &Cluster) {
        let mut stored = vec![0_u64; self.brokers.len()];
        for partition in &self.partitions {
            let input = partition.input;
            for &id in &input.replicas {
                let mut bytes = partition.size;
                if input.failed.iter().any(|each| each.broker == id) {
                    bytes = 0;
                } else if partition.copying().any(|copying| copying == id) {
                    bytes -= partition.bytes_to_copy();
                }
                let stored = &mut stored[self.index_of(id)];
                *stored = stored.saturating_add(bytes);
            }
        }
        for broker in &cluster.brokers {
            let index = self.index_of(broker.id);
            self.brokers[index].disk = Disk::new(&broker.directories, stored[index]);
        }
    }

    fn add_partition(&mut self, topic: &'a Topic, input: &'a Partition, group: usize) {
        let cancelled = self.is_obsolete(input);
        let dropped = if cancelled {
            &input.adding
        } else {
            &input.removing
        };
        let start = self.initial.len();
        for &id in input.replicas.iter().filter(|id| !dropped.contains(id)) {
            self.initial.push(self.index_of(id));
        }
        let partition = PartitionState {
            topic,
            input,
            group,
            size: input.size_bytes.unwrap_or(0),
            reason: None,
            cancelled,
            slots: start..self.initial.len(),
        };
        if !cancelled {
            for id in partition.copying() {
                let broker = self.index_of(id);
                self.brokers[broker].growth += i128::from(partition.bytes_to_copy());
            }
            for &id in input.removing.iter().filter(|id| input.isr.contains(id)) {
                let broker = self.index_of(id);
                self.brokers[broker].growth -= i128::from(partition.size);
            }
        }
        self.groups[group].push(self.partitions.len());
        self.partitions.push(partition);
    }

    /// Returns whether the ongoing reassignment is a repair or drain of a replica that can stay
    /// after all: its broker has returned and caught up, or is no longer draining.
    fn is_obsolete(&self, partition: &Partition) -> bool {
        let Some(Mover::Balancer(Reason::Repair | Reason::Drain)) = partition.moved_by else {
            return false;
        };
        let (&[added], &[removed]) = (&partition.adding[..], &partition.removing[..]) else {
            return false;
        };
        partition.leader.is_some()
            && !partition.isr.contains(&added)
            && partition.isr.contains(&removed)
            && partition.failed.iter().all(|each| each.broker != removed)
            && self.brokers[self.index_of(removed)].may_lead()
    }

    pub(crate) fn index_of(&self, id: BrokerId) -> usize {
        let found = self.brokers.binary_search_by_key(&id, |broker| broker.id);
        found.expect("every broker that a partition names is in the layout")
    }

    pub(crate) fn ids(&self, brokers: &[usize]) -> Vec<BrokerId> {
        brokers.iter().map(|&each| self.brokers[each].id).collect()
    }

    /// Returns the partition's replicas once its ongoing reassignment has finished.
    pub(crate) fn initial(&self, partition: usize) -> &[usize] {
        &self.initial[self.partitions[partition].slots.clone()]
    }

    /// Returns the partition's replicas at the end of the plan so far.
    pub(crate) fn planned(&self, partition: usize) -> &[usize] {
        &self.planned[self.partitions[partition].slots.clone()]
    }

    /// Returns the replica counts once the ongoing reassignments have finished.
    pub(crate) fn initial_counts(&self) -> Counts {
        let mut counts = Counts::new(self.groups.len(), self.brokers.len());
        for (index, partition) in self.partitions.iter().enumerate() {
            for &broker in self.initial(index) {
                counts.add(partition.group, broker);
            }
        }
        counts
    }

    /// Returns whether the broker has a replica that is neither being added nor planned to move.
    pub(crate) fn is_settled(&self, partition: usize, broker: usize) -> bool {
        let adding = &self.partitions[partition].input.adding;
        self.planned(partition).contains(&broker)
            && self.initial(partition).contains(&broker)
            && !adding.contains(&self.brokers[broker].id)
    }

    /// Returns, for each broker, the partitions of its settled replicas that match `filter`.
    pub(crate) fn settled_replicas(
        &self,
        filter: impl Fn(&PartitionState<'_>) -> bool,
    ) -> Vec<Vec<usize>> {
        let mut replicas = vec![Vec::new(); self.brokers.len()];
        for partition in (0..self.partitions.len()).filter(|&each| filter(&self.partitions[each])) {
            for &broker in self.planned(partition) {
                if self.is_settled(partition, broker) {
                    replicas[broker].push(partition);
                }
            }
        }
        replicas
    }

    /// Returns the number of the partition's replicas in `rack`, without the one on `except`.
    pub(crate) fn rack_peers(&self, partition: usize, except: usize, rack: usize) -> usize {
        let others = self.planned(partition).iter().filter(|&&b| b != except);
        others.filter(|&&b| self.brokers[b].rack == rack).count()
    }

    /// Returns whether moving a replica to `rack` keeps the partition spread at least as evenly.
    pub(crate) fn keeps_rack_spread(&self, partition: usize, from: usize, rack: usize) -> bool {
        let own = self.brokers[from].rack;
        own == rack
            || self.rack_peers(partition, from, rack) <= self.rack_peers(partition, from, own)
    }

    /// Returns whether the broker has no replica of the partition, and has not given one up.
    pub(crate) fn is_vacant(&self, partition: usize, broker: usize) -> bool {
        !self.planned(partition).contains(&broker) && !self.initial(partition).contains(&broker)
    }

    /// Returns whether a replica fits on the broker, or the broker's disk size is unknown.
    pub(crate) fn has_room(&self, partition: usize, broker: usize) -> bool {
        let broker = &self.brokers[broker];
        let growth = broker.growth + i128::from(self.partitions[partition].size);
        broker
            .disk
            .as_ref()
            .is_none_or(|disk| disk.has_room(growth))
    }

    /// Returns whether a replica may move to a broker without harm to the racks or its disk.
    pub(crate) fn may_move(&self, partition: usize, from: usize, to: usize) -> bool {
        self.brokers[to].accepts_replicas
            && self.is_vacant(partition, to)
            && self.has_room(partition, to)
            && self.keeps_rack_spread(partition, from, self.brokers[to].rack)
    }

    /// Returns the least loaded vacant broker that matches `filter`, in the rack with the lowest
    /// `rack_cost`. Racks without a cost are skipped.
    pub(crate) fn best_target(
        &self,
        partition: usize,
        rack_cost: impl Fn(usize) -> Option<usize>,
        filter: impl Fn(usize) -> bool,
    ) -> Option<usize> {
        let group = self.partitions[partition].group;
        let mut best = None;
        for (rack, members) in self.racks.iter().enumerate() {
            let Some(cost) = rack_cost(rack) else {
                continue;
            };
            for &broker in members {
                let key = (cost, self.counts.load(group, broker), broker);
                let is_better = best.is_none_or(|best| key < best);
                if is_better && self.is_vacant(partition, broker) && filter(broker) {
                    best = Some(key);
                }
            }
        }
        best.map(|(_, _, broker)| broker)
    }

    /// Returns the brokers that accept only replicas that no other broker can take.
    pub(crate) fn last_resorts(&self) -> impl Iterator<Item = usize> + '_ {
        let brokers = self.brokers.iter().enumerate();
        let matching = brokers.filter(|(_, each)| each.accepts_replicas && each.has_disk_failure);
        matching.map(|(index, _)| index)
    }

    /// Plans the move of a replica. The new replica takes the old one's position in the list.
    pub(crate) fn relocate(&mut self, partition: usize, from: usize, to: usize, reason: Reason) {
        self.replace(partition, from, to);
        self.add_reason(partition, reason);
        self.relocations.push(Relocation {
            partition,
            from,
            to,
            reason,
        });
    }

    /// Changes the target of a planned move.
    pub(crate) fn retarget(&mut self, relocation: usize, to: usize) {
        let previous = self.relocations[relocation];
        self.replace(previous.partition, previous.to, to);
        self.relocations[relocation].to = to;
    }

    fn replace(&mut self, partition: usize, from: usize, to: usize) {
        assert!(self.is_vacant(partition, to) && self.brokers[to].accepts_replicas);
        let state = &self.partitions[partition];
        let mut slots = self.planned[state.slots.clone()].iter_mut();
        *slots.find(|slot| **slot == from).expect("a replica") = to;
        self.counts.transfer(state.group, from, to);
        self.brokers[from].growth -= i128::from(state.size);
        self.brokers[to].growth += i128::from(state.size);
    }

    /// Plans to make one of the partition's replicas its preferred leader, and to elect it.
    pub(crate) fn prefer(&mut self, partition: usize, leader: usize, reason: Reason) {
        let slots = self.partitions[partition].slots.clone();
        move_to_front(&mut self.planned[slots], leader);
        self.add_reason(partition, reason);
    }

    fn add_reason(&mut self, partition: usize, reason: Reason) {
        let current = &mut self.partitions[partition].reason;
        *current = Some(current.map_or(reason, |current| current.min(reason)));
    }
}

/// Moves `leader` to the front of `replicas`, and keeps the order of the others.
pub(crate) fn move_to_front(replicas: &mut [usize], leader: usize) {
    let position = replicas.iter().position(|&each| each == leader);
    replicas[..=position.expect("the leader is a replica")].rotate_right(1);
}

/// Returns the brokers, including those that only partitions name, and the members of each rack.
fn index_brokers(cluster: &Cluster) -> (Vec<BrokerState>, Vec<Vec<usize>>) {
    let listed: BTreeMap<_, _> = cluster.brokers.iter().map(|each| (each.id, each)).collect();
    let mut ids: BTreeSet<BrokerId> = listed.keys().copied().collect();
    let mut with_failed_replicas = BTreeSet::new();
    for partition in cluster.topics.iter().flat_map(|topic| &topic.partitions) {
        with_failed_replicas.extend(partition.failed.iter().map(|each| each.broker));
        let changing = partition.adding.iter().chain(&partition.removing);
        ids.extend(partition.replicas.iter().chain(changing));
        ids.extend(partition.leader);
    }
    let unlisted = Broker {
        down_for: Some(Duration::ZERO),
        ..Broker::default()
    };
    let mut racks: Vec<Vec<usize>> = Vec::new();
    let mut named_racks = BTreeMap::new();
    let mut brokers = Vec::with_capacity(ids.len());
    for id in ids {
        let broker = listed.get(&id).copied().unwrap_or(&unlisted);
        let rack_name = broker.rack.as_ref().filter(|name| !name.is_empty());
        let rack = match rack_name {
            Some(name) => *named_racks.entry(name).or_insert(racks.len()),
            None => racks.len(),
        };
        if rack == racks.len() {
            racks.push(Vec::new());
        }
        let accepts_replicas = broker.down_for.is_none() && !broker.draining && !broker.cordoned;
        let has_disk_failure = broker.had_disk_failure || with_failed_replicas.contains(&id);
        if accepts_replicas && !has_disk_failure {
            racks[rack].push(brokers.len());
        }
        brokers.push(BrokerState {
            id,
            rack,
            rack_name: rack_name.cloned(),
            down_for: broker.down_for,
            repair_now: broker.repair_now,
            draining: broker.draining,
            accepts_replicas,
            has_disk_failure,
            disk: None,
            growth: 0,
        });
    }
    (brokers, racks)
}
