//! Creating a cluster, and starting and stopping its nodes.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use environment_sim::{NetworkSettings, SimulationSettings};
use protocol::messages::metadata::MetadataRequest;
use simulator::{Cluster, NodeObservations, Workload};

use crate::waiting::Invariant;
use crate::{Layout, TIMEOUT};

/// The default topic of scripted requests.
pub const TOPIC: &str = "orders";
/// The default group of scripted requests.
pub const GROUP: &str = "billing";

/// A simulated cluster and its test clients.
pub struct Fixture {
    pub cluster: Cluster,
    pub seed: u64,
    /// The `server.properties` lines that the cluster was created with.
    pub properties: String,
    pub observations: Arc<NodeObservations>,
    /// The member that receives requests by default.
    pub first_broker: usize,
    /// The member that [`crate::ConfigSource::OneBroker`] applies to.
    pub configured_node: usize,
    /// The time limit of [`Self::wait_until`] and of the waits for the workload.
    pub timeout: Duration,
    pub(crate) workload: Option<Arc<Workload>>,
    pub(crate) invariant: Option<Invariant>,
}

/// Returns the seeds selected by `SEED` or `SEEDS`, or else `default_count` seeds.
pub fn seeds(default_count: u64) -> Range<u64> {
    let number = |name| std::env::var(name).ok()?.parse().ok();
    match (number("SEED"), number("SEEDS")) {
        (Some(one), _) => one..one + 1,
        (None, count) => 0..count.unwrap_or(default_count),
    }
}

impl Fixture {
    /// Starts a cluster and waits until all brokers are unfenced.
    pub fn start_new(layout: Layout, properties: &str) -> Self {
        let mut fixture = Self::new(layout, properties);
        fixture.start();
        fixture
    }

    /// Creates the nodes without starting them. All get the extra `server.properties` lines.
    pub fn new(layout: Layout, properties: &str) -> Self {
        Self::with_seed(1, layout, properties)
    }

    /// Like [`Self::new`], with the seed of all random choices.
    pub fn with_seed(seed: u64, layout: Layout, properties: &str) -> Self {
        Self::with_network(seed, NetworkSettings::default(), layout, properties)
    }

    /// Like [`Self::with_seed`], with network delays and faults.
    pub fn with_network(
        seed: u64,
        network: NetworkSettings,
        layout: Layout,
        properties: &str,
    ) -> Self {
        let simulation = SimulationSettings {
            seed,
            network,
            keeps_trace: true,
            ..SimulationSettings::default()
        };
        let mut cluster = layout.new_cluster(properties, simulation);
        Self {
            observations: cluster.observe_nodes(),
            cluster,
            seed,
            properties: properties.to_owned(),
            first_broker: layout.dedicated_controllers(),
            configured_node: layout.dedicated_controllers(),
            timeout: TIMEOUT,
            workload: None,
            invariant: None,
        }
    }

    /// Starts all stopped nodes and waits until all brokers are unfenced.
    pub fn start(&mut self) {
        self.start_nodes();
        self.wait_for_brokers();
    }

    /// Starts all stopped nodes without waiting for them.
    #[track_caller]
    pub fn start_nodes(&mut self) {
        for member in 0..self.cluster.len() {
            if self.cluster.broker(member).is_none() && self.cluster.controller(member).is_none() {
                self.start_node(member);
            }
        }
    }

    /// Starts a node without waiting for it.
    #[track_caller]
    pub fn start_node(&mut self, member: usize) {
        if let Err(error) = self.cluster.start(member) {
            panic!("seed {}: node {member} did not start: {error}", self.seed);
        }
    }

    /// Shuts a node down cleanly.
    #[track_caller]
    pub fn stop_node(&mut self, member: usize) {
        let has_stopped = self.cluster.stop(member, Duration::from_secs(30));
        assert!(
            has_stopped,
            "seed {}: node {member} did not stop",
            self.seed
        );
    }

    /// Waits until all brokers are unfenced.
    pub fn wait_for_brokers(&mut self) {
        let brokers = self.cluster.len() - self.first_broker;
        let waited = self.poll(Duration::from_millis(100), Duration::from_secs(10), |it| {
            it.send(12, &MetadataRequest::default()).brokers.len() == brokers
        });
        waited.expect("all brokers are unfenced");
    }
}
