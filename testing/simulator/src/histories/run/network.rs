//! Injects transient network faults: partitions, connection resets and unreliable links.

use std::time::Duration;

use environment_sim::{NetworkSettings, ProcessId};
use types::{BrokerId, PartitionIndex};

use super::{Action, Run};
use crate::histories::fault::Target;

/// The traffic that an isolated node loses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Inbound,
    Outbound,
    Both,
}

impl Run {
    pub(super) fn partition_links(&mut self, links: Vec<(ProcessId, ProcessId)>, time: Duration) {
        for (from, to) in &links {
            self.cluster.simulation.partition_one_way(*from, *to);
        }
        self.schedule(time, Action::RestoreLinks(links));
    }

    pub(super) fn partition_pair(&mut self, one: usize, other: usize, time: Duration) -> bool {
        let (from, to) = (self.cluster.process(one), self.cluster.process(other));
        if one != other {
            self.partition_links(vec![(from, to), (to, from)], time);
        }
        one != other
    }

    pub(super) fn partition_followers(&mut self, time: Duration) -> bool {
        let view = self.view();
        let partition = view.newest_image().and_then(|image| {
            let topic = image.topic(&self.plan.topics[0].name)?;
            topic.partition(PartitionIndex(0))
        });
        let follows = |id: &&BrokerId| partition.is_some_and(|it| it.leader != **id);
        let followers = partition.into_iter().flat_map(|it| &it.replicas);
        let indexes = followers
            .filter(follows)
            .filter_map(|id| usize::try_from(id.0 - 1).ok());
        let indexes: Vec<usize> = indexes.collect();
        match indexes.as_slice() {
            [one, other, ..] => self.partition_pair(*one, *other, time),
            _ => false,
        }
    }

    pub(super) fn isolate(&mut self, target: Target, time: Duration, direction: Direction) -> bool {
        let member = self.resolve_target(target);
        let process = self.cluster.process(member);
        let with_clients = self.random.below(2) == 0;
        let clients = with_clients.then_some(self.clients_process);
        let others = (0..self.plan.nodes).filter(|other| *other != member);
        let others: Vec<ProcessId> = others.map(|other| self.cluster.process(other)).collect();
        let mut links = Vec::new();
        for other in others.into_iter().chain(clients) {
            if direction != Direction::Outbound {
                links.push((other, process));
            }
            if direction != Direction::Inbound {
                links.push((process, other));
            }
        }
        self.partition_links(links, time);
        if direction == Direction::Both {
            self.partition_from_zookeeper(member, time);
        }
        true
    }

    pub(super) fn partition_with_bridge(&mut self, time: Duration) -> bool {
        let (bridge, half) = (self.plan.nodes - 1, (self.plan.nodes - 1) / 2);
        let mut links = Vec::new();
        for one in 0..half.max(1) {
            for other in half.max(1)..bridge {
                let (one, other) = (self.cluster.process(one), self.cluster.process(other));
                links.extend([(one, other), (other, one)]);
            }
        }
        self.partition_links(links, time);
        true
    }

    pub(super) fn reset_connections(&mut self, member: usize) -> bool {
        let process = self.cluster.process(member);
        for other in 0..self.plan.nodes {
            let other = self.cluster.process(other);
            if other != process {
                self.cluster.simulation.break_links(process, other);
            }
        }
        self.cluster
            .simulation
            .break_links(process, self.clients_process);
        true
    }

    pub(super) fn degrade_network(&mut self, time: Duration) {
        let mut chance = |max: u64| u32::try_from(self.random.below(max)).unwrap_or(0);
        let network = NetworkSettings {
            slow_per_million: chance(100_000),
            slow_max: Duration::from_millis(800),
            break_per_million: chance(20_000),
            stall_per_million: chance(3_000),
            refuse_per_million: chance(100_000),
            hang_per_million: chance(100_000),
            split_per_million: chance(200_000),
            ..self.plan.network.clone()
        };
        self.note(format!("{network:?}"));
        self.cluster.simulation.set_network(network);
        self.schedule(time, Action::RestoreNetwork);
    }
}
