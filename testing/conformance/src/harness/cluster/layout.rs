//! Describes a test cluster: its brokers, controllers and settings.

use super::Security;
use crate::tools::ServerOptions;

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Store {
    /// A Raft quorum of controllers.
    Quorum,
    /// A ZooKeeper ensemble that starts with the cluster.
    Zookeeper,
}

/// Placement of the controllers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Controllers {
    /// Every broker is also a controller.
    Combined,
    /// The first `n` brokers are also controllers.
    First(usize),
    /// There are `n` dedicated controller nodes.
    Separate(usize),
}

/// The topology and configuration of a test cluster.
#[derive(Clone, Debug)]
pub struct Layout {
    pub brokers: usize,
    /// ID of the first broker. The others are numbered consecutively.
    pub first_id: i32,
    pub controllers: Controllers,
    /// Whether each node gets its own IP address, which allows network partitions.
    pub networked: bool,
    /// Additional lines for every node's `server.properties`.
    pub settings: Vec<String>,
    /// Number of ZooKeeper servers, or zero to use a Raft quorum.
    pub zookeepers: usize,
    pub zookeeper_options: ServerOptions,
    /// Security of client and inter-node connections.
    pub security: Security,
}

impl Layout {
    /// Returns a layout of combined broker and controller nodes on loopback.
    #[must_use]
    pub fn combined(brokers: usize) -> Self {
        Self {
            brokers,
            first_id: 0,
            controllers: Controllers::Combined,
            networked: false,
            settings: Vec::new(),
            zookeepers: 0,
            zookeeper_options: ServerOptions::default(),
            security: Security::Plaintext,
        }
    }

    /// Returns a layout of brokers on loopback with `zookeepers` ZooKeeper servers.
    #[must_use]
    pub fn in_zookeeper(brokers: usize, zookeepers: usize) -> Self {
        Self {
            zookeepers,
            ..Self::combined(brokers)
        }
    }

    /// Returns a layout of brokers and dedicated controllers on loopback.
    #[must_use]
    pub fn separate(brokers: usize, controllers: usize) -> Self {
        Self {
            controllers: Controllers::Separate(controllers),
            ..Self::combined(brokers)
        }
    }

    /// Adapts the layout to a metadata store. With ZooKeeper, any broker can become the controller.
    #[must_use]
    pub fn with_store(mut self, store: Store) -> Self {
        if store == Store::Zookeeper {
            if let Controllers::Separate(count) = self.controllers {
                self.brokers = self.brokers.max(count);
            }
            self.controllers = Controllers::Combined;
            self.zookeepers = self.zookeepers.max(1);
        }
        self
    }

    /// Gives each node its own IP address.
    #[must_use]
    pub fn networked(self) -> Self {
        Self {
            networked: true,
            ..self
        }
    }

    #[must_use]
    pub fn secured(self, security: Security) -> Self {
        Self { security, ..self }
    }

    /// Adds a line to every node's `server.properties`.
    #[must_use]
    pub fn with_setting(mut self, line: &str) -> Self {
        self.settings.push(line.to_owned());
        self
    }
}
