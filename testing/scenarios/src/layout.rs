//! The nodes of a cluster, their roles and their metadata store.

use environment_sim::{SimZookeeperSettings, SimulationSettings};
use metadata_store::MemoryFaults;
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

use crate::CONTROLLER_PORT;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Layout {
    /// This many combined broker and controller nodes.
    Combined(usize),
    /// Brokers, of which the first `voters` are also controllers.
    Mixed { nodes: usize, voters: usize },
    /// One dedicated controller, followed by this many brokers.
    Separate(usize),
    /// Three dedicated controllers, followed by this many brokers.
    SeparateQuorum(usize),
    /// This many brokers that store their metadata in ZooKeeper.
    Zookeeper(usize),
    /// One node that stores its metadata in memory.
    InMemory(MemoryFaults),
}

impl Layout {
    pub fn brokers(self) -> usize {
        match self {
            Self::Combined(count)
            | Self::Mixed { nodes: count, .. }
            | Self::Separate(count)
            | Self::SeparateQuorum(count)
            | Self::Zookeeper(count) => count,
            Self::InMemory(_) => 1,
        }
    }

    pub(crate) fn dedicated_controllers(self) -> usize {
        match self {
            Self::Separate(_) => 1,
            Self::SeparateQuorum(_) => 3,
            _ => 0,
        }
    }

    pub(crate) fn new_cluster(self, properties: &str, simulation: SimulationSettings) -> Cluster {
        let dedicated = self.dedicated_controllers();
        let zookeeper = SimZookeeperSettings {
            seed: simulation.seed,
            ..SimZookeeperSettings::default()
        };
        let settings = ClusterSettings {
            nodes: dedicated + self.brokers(),
            properties: properties.to_owned(),
            simulation,
        };
        let mut cluster = match self {
            Self::Combined(_) => Cluster::new(&settings),
            Self::Mixed { voters, .. } => Cluster::with_controllers(&settings, voters),
            Self::Separate(_) | Self::SeparateQuorum(_) => {
                Cluster::with_controllers(&settings, dedicated)
            }
            Self::Zookeeper(_) => Cluster::on_zookeeper(&settings, zookeeper),
            Self::InMemory(faults) => Cluster::in_memory(&settings, 1, faults),
        };
        for member in 0..dedicated {
            let listeners = format!("listeners=CONTROLLER://n{}:{CONTROLLER_PORT}", member + 1);
            cluster.configure(member, &format!("process.roles=controller\n{listeners}\n"));
        }
        cluster
    }
}

/// A metadata store that production clusters use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Store {
    Kraft,
    Zookeeper,
}

pub const STORES: [Store; 2] = [Store::Kraft, Store::Zookeeper];

impl Store {
    /// Returns a layout of `nodes` brokers. With KRaft, the first `voters` are also controllers.
    pub fn layout(self, nodes: usize, voters: usize) -> Layout {
        match self {
            Self::Kraft => Layout::Mixed { nodes, voters },
            Self::Zookeeper => Layout::Zookeeper(nodes),
        }
    }
}

pub fn broker_id(member: usize) -> BrokerId {
    BrokerId(i32::try_from(member + 1).expect("a small number"))
}

#[track_caller]
pub fn member_index(broker: BrokerId) -> usize {
    usize::try_from(broker.0 - 1).expect("a broker ID")
}
