//! A Highwater or Kafka cluster in a temporary directory. Tests can kill, pause, stop, partition
//! and restart its nodes.

mod admin;
mod layout;
mod migration;
mod names;
mod network;
mod node;
mod polling;
pub(crate) mod security;
mod views;
mod voters;

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::process::Run;
use crate::tools::{ZookeeperServers, zookeeper};
use crate::{Failure, target};

pub use admin::Admin;
pub use layout::{Controllers, Layout, Store};
pub use network::Network;
pub use node::Node;
pub use polling::{check_repeatedly, until};
pub use security::Security;
pub use views::{NewTopic, PartitionView, QuorumView, TopicView};

/// Timeout for all brokers to register and a controller to become active.
const FORMATION_TIMEOUT: Duration = Duration::from_secs(300);
pub const FIRST_CONTROLLER_ID: i32 = 100;
/// Port for clients and followers when each node has its own IP address.
const CLIENT_PORT: u16 = 9092;
/// Cluster ID used to format Kafka's storage.
const CLUSTER_ID: &str = "aGlnaHdhdGVyLXRlc3RzMw";

/// A test cluster. Dropping it kills the nodes and deletes their directories.
#[derive(Debug)]
pub struct Cluster {
    kind: BrokerKind,
    dir: PathBuf,
    keep_dir: bool,
    nodes: Vec<Node>,
    network: Option<Network>,
    layout: Layout,
    zookeeper: Option<ZookeeperServers>,
}

impl Cluster {
    /// Prepares and starts all nodes, and waits until all brokers are serving and a controller is
    /// active.
    pub fn start(kind: &BrokerKind, layout: &Layout) -> Result<Self, Failure> {
        let mut cluster = Self::prepare(kind, layout)?;
        cluster.launch()?;
        Ok(cluster)
    }

    /// Starts the nodes of a prepared cluster and waits until it has formed.
    pub fn launch(&mut self) -> Result<(), Failure> {
        for node in &mut self.nodes {
            node.spawn()?;
        }
        self.wait_until_formed()
    }

    /// Creates the node directories and configuration, and starts ZooKeeper if the layout needs it.
    /// Does not start the nodes.
    pub fn prepare(kind: &BrokerKind, layout: &Layout) -> Result<Self, Failure> {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let dir = target()
            .join("brokers")
            .join(format!("cluster-{}-{number}", std::process::id()));
        std::fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
        let separate = match layout.controllers {
            Controllers::Separate(count) => count,
            Controllers::Combined | Controllers::First(_) => 0,
        };
        let network = match layout.networked {
            // Reserve one spare address for tests that replace a host.
            true => Some(Network::create(layout.brokers + separate + 1)?),
            false => None,
        };
        let mut cluster = Self {
            kind: kind.clone(),
            dir,
            keep_dir: false,
            nodes: Vec::new(),
            network,
            layout: layout.clone(),
            zookeeper: None,
        };
        if layout.zookeepers > 0 {
            let zookeeper = zookeeper().map_err(|missing| missing.to_string())?;
            let address = cluster.network.as_ref().map(Network::host_address);
            let ensemble = zookeeper.start_at(
                &cluster.dir,
                layout.zookeepers,
                address,
                &layout.zookeeper_options,
            )?;
            cluster.zookeeper = Some(ensemble);
        }
        let mut specs = Vec::new();
        for index in 0..layout.brokers {
            let is_controller = match layout.controllers {
                Controllers::Combined => cluster.zookeeper.is_none(),
                Controllers::First(count) => index < count,
                Controllers::Separate(_) => false,
            };
            let id = layout.first_id + id_from_index(index);
            specs.push(cluster.allocate_node(index, id, true, is_controller)?);
        }
        for index in 0..separate {
            let id = FIRST_CONTROLLER_ID + id_from_index(index);
            specs.push(cluster.allocate_node(layout.brokers + index, id, false, true)?);
        }
        let hosts = specs
            .iter()
            .filter_map(|spec| spec.client.or(spec.controller));
        let hosts = hosts.map(|address| address.ip().to_string()).collect();
        let security_settings = layout.security.prepare(kind, &cluster.dir, hosts)?;
        cluster
            .layout
            .settings
            .extend(security_settings.lines().map(str::to_owned));
        let store = cluster.store_setting(&specs.iter().collect::<Vec<_>>());
        for spec in specs {
            cluster.add_node(spec, &store)?;
        }
        Ok(cluster)
    }

    /// Returns the `server.properties` line that selects the metadata store.
    fn store_setting(&self, specs: &[&NodeSpec]) -> String {
        match &self.zookeeper {
            Some(ensemble) => format!("zookeeper.connect={}\n", ensemble.broker_connect_string()),
            None => format!("controller.quorum.voters={}\n", format_voters(specs)),
        }
    }

    /// Allocates the addresses of a new node.
    fn allocate_node(
        &self,
        index: usize,
        id: i32,
        is_broker: bool,
        is_controller: bool,
    ) -> Result<NodeSpec, Failure> {
        let address = |port: u16| match &self.network {
            Some(network) => Ok(SocketAddr::new(network.address(index), port)),
            None => free_address(),
        };
        let is_secure = is_broker && self.layout.security != Security::Plaintext;
        Ok(NodeSpec {
            id,
            index,
            client: is_broker.then(|| address(CLIENT_PORT)).transpose()?,
            secure: is_secure.then(|| address(9094)).transpose()?,
            controller: is_controller.then(|| address(9093)).transpose()?,
            shares_client_listener: self.zookeeper.is_some(),
        })
    }

    /// Writes a node's configuration and formats its storage if necessary.
    fn add_node(&mut self, spec: NodeSpec, store: &str) -> Result<(), Failure> {
        let node = self.configure_node(spec, store)?;
        if self.zookeeper.is_none() {
            node.format_storage(CLUSTER_ID, &[])?;
        }
        self.nodes.push(node);
        Ok(())
    }

    fn configure_node(&self, spec: NodeSpec, store: &str) -> Result<Node, Failure> {
        let dir = self.dir.join(format!("node-{}", spec.id));
        std::fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
        let data = dir.join("data").display().to_string();
        let mut text = spec.settings(store, &data, self.layout.brokers);
        for line in &self.layout.settings {
            text.push_str(line);
            text.push('\n');
        }
        let namespace = self
            .network
            .as_ref()
            .map(|network| network.namespace(spec.index));
        let node = Node::new(self.kind.clone(), spec, dir, namespace);
        node.configure(&text)?;
        Ok(node)
    }

    /// Adds and starts a broker-only node, and returns its ID. Fails for a networked cluster, whose
    /// addresses are fixed.
    pub fn add_broker(&mut self) -> Result<i32, Failure> {
        if self.network.is_some() {
            return Err("cannot add a broker to a networked cluster".to_owned());
        }
        let brokers = self.nodes.iter().filter(|node| node.is_broker()).count();
        let id = self.layout.first_id + id_from_index(brokers);
        let specs: Vec<&NodeSpec> = self.nodes.iter().map(Node::spec).collect();
        let store = self.store_setting(&specs);
        let spec = self.allocate_node(self.nodes.len(), id, true, false)?;
        self.add_node(spec, &store)?;
        self.node(id)?.start()?;
        Ok(id)
    }

    /// Waits until every running broker sees all the others and a controller is active. Fails on
    /// timeout or if a node exits.
    pub fn wait_until_formed(&mut self) -> Result<(), Failure> {
        let brokers = self.running_brokers();
        let deadline = Instant::now() + FORMATION_TIMEOUT;
        loop {
            for node in &mut self.nodes {
                node.check_not_exited()?;
            }
            let sees_all_brokers = |node: &&Node| {
                let reported = Admin::from_addresses(vec![node.bootstrap()]).brokers();
                reported.is_ok_and(|sees_all_brokers| {
                    brokers.iter().all(|id| sees_all_brokers.contains(id))
                })
            };
            let serving = self
                .nodes
                .iter()
                .filter(|node| brokers.contains(&node.id()))
                .all(|node| sees_all_brokers(&node));
            if serving && self.active_controller().is_ok() {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(format!(
                    "{} cluster of {} brokers did not form: {}",
                    self.kind.name(),
                    brokers.len(),
                    self.dir.display()
                ));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    pub fn active_controller(&self) -> Result<i32, Failure> {
        match &self.zookeeper {
            Some(_) => self.admin().controller(),
            None => Ok(self.admin().quorum()?.leader),
        }
    }

    /// Returns the cluster's ZooKeeper servers. Fails if the cluster uses a Raft quorum.
    pub fn zookeeper(&mut self) -> Result<&mut ZookeeperServers, Failure> {
        let missing = "the cluster does not use ZooKeeper";
        self.zookeeper.as_mut().ok_or_else(|| missing.to_owned())
    }

    /// Switches all nodes to `kind` at their next start. They keep their directories and metadata
    /// store.
    pub fn set_kind(&mut self, kind: &BrokerKind) {
        self.kind = kind.clone();
        for node in &mut self.nodes {
            node.set_kind(kind.clone());
        }
    }

    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    #[must_use]
    pub fn kind(&self) -> &BrokerKind {
        &self.kind
    }

    #[must_use]
    pub fn brokers(&self) -> Vec<i32> {
        let brokers = self.nodes.iter().filter(|node| node.is_broker());
        brokers.map(Node::id).collect()
    }

    /// Returns the IDs of the brokers that are running and not paused.
    #[must_use]
    pub fn running_brokers(&self) -> Vec<i32> {
        let brokers = self.nodes.iter().filter(|node| node.is_broker());
        brokers
            .filter(|node| node.is_running() && !node.is_paused())
            .map(Node::id)
            .collect()
    }

    #[must_use]
    pub fn controllers(&self) -> Vec<i32> {
        let controllers = self.nodes.iter().filter(|node| node.is_controller());
        controllers.map(Node::id).collect()
    }

    /// Returns a node's process ID, or `None` if it is not running.
    #[must_use]
    pub fn process_id(&self, id: i32) -> Option<u32> {
        let node = self.nodes.iter().find(|node| node.id() == id);
        node.and_then(Node::process_id)
    }

    #[must_use]
    pub fn process_ids(&self) -> Vec<u32> {
        self.nodes.iter().filter_map(Node::process_id).collect()
    }

    /// Returns the comma-separated client addresses of all brokers.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        let brokers = self.nodes.iter().filter(|node| node.is_broker());
        brokers.map(Node::bootstrap).collect::<Vec<_>>().join(",")
    }

    /// Appends the addresses of the running brokers to a client command. With [`Security`], uses
    /// the secure listeners and adds the client's credentials.
    #[must_use]
    pub fn client(&self, run: Run) -> Run {
        let running = self.nodes.iter().filter(|node| node.is_running());
        let addresses = running.filter_map(|node| node.spec().secure.or(node.spec().client));
        let addresses: Vec<String> = addresses.map(|address| address.to_string()).collect();
        self.layout
            .security
            .configure_client(run, &self.dir)
            .args([addresses.join(",")])
    }

    /// Returns an admin client for the running brokers.
    #[must_use]
    pub fn admin(&self) -> Admin {
        let running = self.running_brokers();
        let nodes = self
            .nodes
            .iter()
            .filter(|node| running.contains(&node.id()));
        Admin::from_addresses(nodes.map(Node::bootstrap).collect()).for_kind(&self.kind)
    }

    /// Returns a partition's high watermark, as reported by its leader.
    pub fn high_watermark(&self, topic: &str, partition: i32) -> Result<i64, Failure> {
        let view = self.admin().topic(topic)?;
        let partition_view = view
            .partitions
            .iter()
            .find(|view| view.partition == partition);
        let leader = partition_view.map_or(-1, |view| view.leader);
        let node = self.nodes.iter().find(|node| node.id() == leader);
        let node = node.ok_or("there is no leader")?;
        Admin::from_addresses(vec![node.bootstrap()]).high_watermark(topic, partition)
    }

    /// Returns an admin client that connects directly to all controllers except `id`.
    #[must_use]
    pub fn controllers_except(&self, id: i32) -> Admin {
        let others = self
            .nodes
            .iter()
            .filter(|node| node.is_controller() && node.id() != id);
        Admin::from_addresses(others.map(Node::controller_address).collect())
    }

    pub fn node(&mut self, id: i32) -> Result<&mut Node, Failure> {
        self.nodes
            .iter_mut()
            .find(|node| node.id() == id)
            .ok_or_else(|| format!("there is no node {id}"))
    }

    /// Returns whether each node has its own IP address. The network faults below require this.
    #[must_use]
    pub fn is_networked(&self) -> bool {
        self.network.is_some()
    }

    /// Drops all traffic between two nodes in both directions. Clients can still reach both.
    pub fn disconnect(&mut self, one: i32, other: i32) -> Result<(), Failure> {
        let (one, other) = (self.node_index(one)?, self.node_index(other)?);
        self.network()?.disconnect(one, other)
    }

    /// Drops all traffic to and from a node, including client traffic.
    pub fn isolate(&mut self, id: i32) -> Result<(), Failure> {
        let index = self.node_index(id)?;
        self.network()?.isolate(index)
    }

    /// Drops a node's outgoing traffic to node `to`, or to all destinations if `to` is `None`.
    pub fn block_outgoing(&mut self, id: i32, to: Option<i32>) -> Result<(), Failure> {
        let from = self.node_index(id)?;
        let to = to.map(|to| self.node_index(to)).transpose()?;
        self.network()?.block(Some(from), to)
    }

    /// Drops all incoming traffic of a node. Outgoing traffic is unaffected.
    pub fn block_incoming(&mut self, id: i32) -> Result<(), Failure> {
        let index = self.node_index(id)?;
        self.network()?.block(None, Some(index))
    }

    /// Drops packets from node `from` to the client port of node `to`, which followers fetch from.
    pub fn block_fetches(&mut self, from: i32, to: i32) -> Result<(), Failure> {
        let (from, to) = (self.node_index(from)?, self.node_index(to)?);
        self.network()?.block_port(from, to, CLIENT_PORT)
    }

    /// Limits a node's incoming bandwidth until [`Cluster::heal`] is called.
    pub fn limit_bandwidth(&mut self, id: i32, kilobits_per_second: u32) -> Result<(), Failure> {
        let index = self.node_index(id)?;
        self.network()?.limit_bandwidth(index, kilobits_per_second)
    }

    /// Removes all network partitions and bandwidth limits.
    pub fn heal(&mut self) -> Result<(), Failure> {
        self.network()?.heal()
    }

    fn network(&mut self) -> Result<&mut Network, Failure> {
        let missing = "the cluster is not networked";
        self.network.as_mut().ok_or_else(|| missing.to_owned())
    }

    fn node_index(&self, id: i32) -> Result<usize, Failure> {
        let node = self.nodes.iter().find(|node| node.id() == id);
        let node = node.ok_or_else(|| format!("there is no node {id}"))?;
        Ok(node.spec().index)
    }

    /// Keeps the directory after the cluster is dropped, for debugging.
    pub fn keep(&mut self) -> String {
        self.keep_dir = true;
        self.dir.display().to_string()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            node.kill();
        }
        if !self.keep_dir && std::env::var_os("KEEP_BROKERS").is_none() {
            // A leftover directory under the target directory is harmless.
            drop(std::fs::remove_dir_all(&self.dir));
        }
    }
}

/// A node's ID and listener addresses, which determine its roles.
#[derive(Clone, Debug)]
pub(crate) struct NodeSpec {
    pub(crate) id: i32,
    index: usize,
    pub(crate) client: Option<SocketAddr>,
    secure: Option<SocketAddr>,
    pub(crate) controller: Option<SocketAddr>,
    /// Whether the controller shares the client listener, as in ZooKeeper mode.
    pub(crate) shares_client_listener: bool,
}

impl NodeSpec {
    /// Returns the base configuration, which is the same for both products.
    fn settings(&self, store: &str, data: &str, brokers: usize) -> String {
        let listener = |name: &str, address: Option<SocketAddr>| {
            address.map(|address| (name.to_owned(), address))
        };
        let listeners: Vec<(String, SocketAddr)> = [
            listener("PLAINTEXT", self.client),
            listener(security::SECURE_LISTENER, self.secure),
            listener("CONTROLLER", self.controller),
        ]
        .into_iter()
        .flatten()
        .collect();
        let listed: Vec<String> = listeners
            .iter()
            .map(|(name, address)| format!("{name}://{address}"))
            .collect();
        let roles = match (self.client, self.controller) {
            (Some(_), Some(_)) => "broker,controller",
            (Some(_), None) => "broker",
            (None, _) => "controller",
        };
        let id = self.id;
        let identity = match store.starts_with("zookeeper.") {
            true => format!("broker.id={id}\n"),
            false => format!(
                "process.roles={roles}\n\
                 node.id={id}\n\
                 controller.listener.names=CONTROLLER\n\
                 listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
            ),
        };
        let replication_factor = brokers.min(3);
        let mut text = String::new();
        let _ = write!(
            text,
            "{identity}{store}listeners={}\n\
             log.dirs={data}\n\
             num.partitions=4\n\
             default.replication.factor={replication_factor}\n\
             offsets.topic.replication.factor={replication_factor}\n\
             offsets.topic.num.partitions=4\n\
             transaction.state.log.replication.factor={replication_factor}\n\
             transaction.state.log.num.partitions=4\n\
             share.coordinator.state.topic.replication.factor={replication_factor}\n\
             share.coordinator.state.topic.min.isr=1\n\
             group.initial.rebalance.delay.ms=100\n",
            listed.join(","),
        );
        text
    }
}

fn format_voters(specs: &[&NodeSpec]) -> String {
    let voters = specs.iter().filter_map(|spec| {
        spec.controller
            .map(|address| format!("{}@{address}", spec.id))
    });
    voters.collect::<Vec<_>>().join(",")
}

fn id_from_index(index: usize) -> i32 {
    i32::try_from(index).unwrap_or(i32::MAX)
}
