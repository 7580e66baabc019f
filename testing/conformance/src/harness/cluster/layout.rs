//! The shape of a cluster: its brokers, its controllers and their settings.

use super::Security;
use crate::tools::ServerOptions;

/// Where a cluster stores its metadata.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Store {
    /// A Raft quorum of controllers.
    Quorum,
    /// A ZooKeeper ensemble that starts with the cluster.
    Zookeeper,
}

/// Where the controllers are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Controllers {
    /// Every broker is one of them.
    Combined,
    /// The first brokers are, so many of them.
    First(usize),
    /// They are nodes of their own, so many of them.
    Separate(usize),
}

/// What a cluster looks like.
#[derive(Clone, Debug)]
pub struct Layout {
    /// How many brokers.
    pub brokers: usize,
    /// The id of the first broker; the others have the next.
    pub first_id: i32,
    /// Where the controllers are.
    pub controllers: Controllers,
    /// Whether every node gets an address of its own, so that it can be cut off.
    pub networked: bool,
    /// More lines of every node's `server.properties`.
    pub settings: Vec<String>,
    /// Levels of features that Kafka formats its directories with.
    pub features: Vec<String>,
    /// How many servers the ZooKeeper ensemble has that the cluster is kept in; without any, the controllers are a quorum.
    pub zookeepers: usize,
    /// What those servers are started with beside what all have.
    pub ensemble: ServerOptions,
    /// What protects the connections of clients and between nodes.
    pub security: Security,
}

impl Layout {
    /// Brokers that are controllers too, on loopback.
    #[must_use]
    pub fn combined(brokers: usize) -> Self {
        Self {
            brokers,
            first_id: 0,
            controllers: Controllers::Combined,
            networked: false,
            settings: Vec::new(),
            features: Vec::new(),
            zookeepers: 0,
            ensemble: ServerOptions::default(),
            security: Security::Plaintext,
        }
    }

    /// Brokers on loopback that are kept in a ZooKeeper ensemble of so many servers.
    #[must_use]
    pub fn in_zookeeper(brokers: usize, zookeepers: usize) -> Self {
        Self {
            zookeepers,
            ..Self::combined(brokers)
        }
    }

    /// Brokers and so many controllers beside them, on loopback.
    #[must_use]
    pub fn separate(brokers: usize, controllers: usize) -> Self {
        Self {
            controllers: Controllers::Separate(controllers),
            ..Self::combined(brokers)
        }
    }

    /// Adapts the layout to a store. On ZooKeeper every broker is a controller.
    #[must_use]
    pub fn stored_in(mut self, store: Store) -> Self {
        if store == Store::Zookeeper {
            if let Controllers::Separate(count) = self.controllers {
                self.brokers = self.brokers.max(count);
            }
            self.controllers = Controllers::Combined;
            self.zookeepers = self.zookeepers.max(1);
        }
        self
    }

    /// The same, with an address for every node.
    #[must_use]
    pub fn networked(self) -> Self {
        Self {
            networked: true,
            ..self
        }
    }

    /// The same, with connections that are protected like this.
    #[must_use]
    pub fn secured(self, security: Security) -> Self {
        Self { security, ..self }
    }

    /// The same, with a line more in every node's settings.
    #[must_use]
    pub fn with(mut self, line: &str) -> Self {
        self.settings.push(line.to_owned());
        self
    }
}
