//! A simulated cluster, with operations to configure, start, stop and crash its nodes.

mod wrappers;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use broker::Broker;
use bytes::Bytes;
use controller::{Controller, ControllerSettings};
use environment::{Clock as _, Disk, Endpoint, Node, Output};
use environment_sim::{
    Crash, NodeSpec, ProcessId, SimListener, SimZookeeperSettings, Simulation, SimulationSettings,
};
use metadata_store::{Memory, MemoryFaults};
use node::{ControllerParts, NodeCredentials};
use partition_log::LogDirectory;
use settings::{BrokerConfig, Properties};
use types::{BrokerId, Uuid};

use crate::clients::{Clients, GroupSettings, GroupWorkload, Recorder, Workload, WorkloadSettings};
use crate::log_dirs::FIRST as DATA;
use crate::observations::NodeObservations;

/// The size and configuration of a cluster.
#[derive(Clone, Debug)]
pub struct ClusterSettings {
    pub nodes: usize,
    /// `server.properties` lines for all nodes, appended to the generated ID, listener and
    /// directory settings.
    pub properties: String,
    pub simulation: SimulationSettings,
}

struct Member {
    process: ProcessId,
    properties: String,
    broker: Option<Arc<Broker>>,
    controller: Option<Arc<Controller>>,
    /// Number of components in the process: the broker, and the controller if it runs
    /// separately.
    component_count: usize,
    /// Whether the node advertises the API versions of the previous release.
    runs_previous_release: bool,
    /// Log directories that the broker does not own. They stay open while the process runs.
    unowned_directories: Vec<LogDirectory>,
    /// The controller's handle to the in-memory metadata store, if the cluster uses it.
    memory_store: Option<Memory>,
}

pub struct Cluster {
    pub simulation: Simulation,
    members: Vec<Member>,
    bootstrap: Vec<Endpoint>,
    observations: Option<Arc<NodeObservations>>,
}

/// The listener port of every broker.
pub(crate) const PORT: u16 = 9092;
const CONTROLLER_PORT: u16 = 9093;
/// The cluster ID to use if the metadata store does not persist one.
const CLUSTER_ID: Uuid = Uuid::from_u128(0x6d65_6d6f_7279_0000_0000_0000_0000_0001);

fn host(member: usize) -> String {
    format!("n{}", member + 1)
}

/// Returns the rack of a node. Each node is in a different rack.
pub(crate) fn rack(member: usize) -> String {
    format!("r{}", member + 1)
}

/// Returns the ID of a controller that runs separately from its broker, as with the in-memory
/// store.
fn controller_id(member: usize) -> BrokerId {
    BrokerId(i32::try_from(member).unwrap_or(0) + 101)
}

/// Returns the value of `controller.quorum.voters`, with consecutive IDs from `first_id`.
fn voters(first_id: usize, controllers: usize) -> String {
    let voter = |voter| format!("{}@{}:{CONTROLLER_PORT}", first_id + voter, host(voter));
    (0..controllers).map(voter).collect::<Vec<_>>().join(",")
}

fn properties(member: usize, controllers: usize, settings: &ClusterSettings) -> String {
    let voters = voters(1, controllers);
    if member < controllers {
        let listener = format!(",CONTROLLER://{}:{CONTROLLER_PORT}", host(member));
        return format_properties(member, "broker,controller", &voters, &listener, settings);
    }
    format_properties(member, "broker", &voters, "", settings)
}

fn format_properties(
    member: usize,
    roles: &str,
    voters: &str,
    listener: &str,
    settings: &ClusterSettings,
) -> String {
    format!(
        "node.id={}\n\
         process.roles={roles}\n\
         listeners=PLAINTEXT://{}:{PORT}{listener}\n\
         controller.listener.names=CONTROLLER\n\
         inter.broker.listener.name=PLAINTEXT\n\
         controller.quorum.voters={voters}\n\
         log.dirs={DATA}\n\
         broker.rack={}\n\
         {}",
        member + 1,
        host(member),
        rack(member),
        settings.properties
    )
}

fn listener(member: usize, name: &str, port: u16, privileged: bool) -> SimListener {
    SimListener {
        name: name.into(),
        endpoint: Endpoint {
            host: host(member),
            port,
        },
        privileged,
        has_sasl: false,
    }
}

/// Returns the broker's listeners, excluding the controller listeners.
fn broker_listeners(member: usize, config: &BrokerConfig) -> Vec<SimListener> {
    let all = config.listeners.iter();
    let listeners = all.filter(|it| !config.controller_listener_names.contains(&it.name));
    listeners
        .map(|it| {
            let privileged = it.name == config.inter_broker_listener_name;
            SimListener {
                has_sasl: it.protocol.has_sasl(),
                ..listener(member, &it.name, it.port, privileged)
            }
        })
        .collect()
}

fn node_environment(environment: environment_sim::SimEnvironment) -> node::NodeEnvironment {
    node::NodeEnvironment {
        disk: Arc::new(environment.disk),
        entropy: Arc::new(environment.entropy),
        now: environment.clock.now(),
        clock: Arc::new(environment.clock),
        key_servers: Arc::new(node::NoKeyServers),
        security: Arc::new(broker::NoSecurityPlatform),
        diagnostics: None,
    }
}

/// Returns the DNS lookups that the real driver performs at startup.
fn voter_lookups(config: &BrokerConfig) -> Vec<Output> {
    let voters = config.quorum.controllers();
    voters.map(|it| Output::Resolve(it.host.clone())).collect()
}

/// Creates a controller that uses the in-memory store.
fn new_in_memory_controller(
    config: &BrokerConfig,
    environment: &node::NodeEnvironment,
    store: &Memory,
    (member, controllers): (usize, usize),
    initial_outputs: &mut Vec<Output>,
) -> Result<Arc<Controller>, String> {
    let endpoint_of = |voter: usize| Endpoint {
        host: host(voter),
        port: CONTROLLER_PORT,
    };
    let voters = (0..controllers).map(|it| (controller_id(it), endpoint_of(it)));
    let mut incarnation_id = [0; 16];
    environment.entropy.fill(&mut incarnation_id);
    let defaults = ControllerSettings::new(
        controller_id(member),
        voters.collect(),
        config.metadata_log_dir.clone(),
        Uuid(incarnation_id),
        CLUSTER_ID.to_string(),
    );
    let settings = node::controller_settings(config, defaults);
    let entropy = Arc::clone(&environment.entropy);
    let controller = Controller::in_memory(
        settings,
        store.clone(),
        entropy,
        environment.now,
        initial_outputs,
    );
    controller.map(Arc::new).map_err(|error| error.to_string())
}

impl Cluster {
    /// Creates a stopped cluster in which every node is a voter.
    #[must_use]
    pub fn new(settings: &ClusterSettings) -> Self {
        Self::with_controllers(settings, settings.nodes)
    }

    /// Creates a stopped cluster in which the first `controllers` nodes are voters.
    #[must_use]
    pub fn with_controllers(settings: &ClusterSettings, controllers: usize) -> Self {
        let mut simulation = Simulation::new(settings.simulation.clone());
        let members = (0..settings.nodes)
            .map(|member| Member {
                process: simulation.add_process(&host(member)),
                properties: properties(member, controllers, settings),
                broker: None,
                controller: None,
                component_count: 1,
                runs_previous_release: false,
                unowned_directories: Vec::new(),
                memory_store: None,
            })
            .collect();
        let bootstrap = (0..settings.nodes)
            .map(|member| Endpoint {
                host: host(member),
                port: PORT,
            })
            .collect();
        Self {
            simulation,
            members,
            bootstrap,
            observations: None,
        }
    }

    /// Creates a stopped cluster that stores its metadata in ZooKeeper.
    #[must_use]
    pub fn on_zookeeper(settings: &ClusterSettings, zookeeper: SimZookeeperSettings) -> Self {
        let mut cluster = Self::with_controllers(settings, 0);
        cluster.simulation.add_zookeeper(zookeeper);
        for (member, node) in cluster.members.iter_mut().enumerate() {
            let name = host(member);
            node.properties = format!(
                "broker.id={}\n\
                 listeners=PLAINTEXT://{name}:{PORT}\n\
                 zookeeper.connect=zk:2181\n\
                 log.dirs={DATA}\n\
                 broker.rack={}\n\
                 {}",
                member + 1,
                rack(member),
                settings.properties
            );
        }
        cluster
    }

    /// Creates a stopped cluster that uses the in-memory reference store. The first `controllers`
    /// nodes are controllers. A controller leaves the store when its process dies.
    #[must_use]
    pub fn in_memory(settings: &ClusterSettings, controllers: usize, faults: MemoryFaults) -> Self {
        let mut cluster = Self::with_controllers(settings, controllers);
        let ids: Vec<_> = (0..controllers).map(controller_id).collect();
        let stores = Memory::cluster(&ids, faults, settings.simulation.seed);
        for (number, member) in cluster.members.iter_mut().enumerate() {
            let voters = voters(101, controllers);
            member.properties = format_properties(number, "broker", &voters, "", settings);
        }
        for (member, store) in cluster.members.iter_mut().zip(stores) {
            member.memory_store = Some(store);
        }
        cluster
    }

    /// Makes the in-memory store revoke the active controller's leadership. Returns false if the
    /// cluster uses another store.
    pub fn depose_controller(&self) -> bool {
        let store = self.members.iter().find_map(|it| it.memory_store.as_ref());
        if let Some(store) = store {
            store.depose(self.simulation.now());
        }
        store.is_some()
    }

    /// Gives the stopped node `member` the ID of node `source`, as if its configuration had been
    /// copied.
    pub fn copy_node_id(&mut self, member: usize, source: usize) {
        let (old_line, new_line) = (
            format!("node.id={}\n", member + 1),
            format!("node.id={}\n", source + 1),
        );
        let properties = &mut self.members[member].properties;
        *properties = properties.replace(&old_line, &new_line);
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.members.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    #[must_use]
    pub fn process(&self, member: usize) -> ProcessId {
        self.members[member].process
    }

    /// Returns a node's broker, or `None` if it is not running.
    #[must_use]
    pub fn broker(&self, member: usize) -> Option<&Arc<Broker>> {
        self.members[member].broker.as_ref()
    }

    /// Returns a node's controller, or `None` if it is not running.
    #[must_use]
    pub fn controller(&self, member: usize) -> Option<&Arc<Controller>> {
        self.members[member].controller.as_ref()
    }

    /// Creates a node's controller if it has a handle to the in-memory store.
    fn in_memory_controller(
        &self,
        member: usize,
        config: &BrokerConfig,
        environment: &node::NodeEnvironment,
    ) -> Result<Option<ControllerParts>, String> {
        let Some(store) = &self.members[member].memory_store else {
            return Ok(None);
        };
        let controllers = self.members.iter().filter(|it| it.memory_store.is_some());
        let position = (member, controllers.count());
        let mut initial_outputs = Vec::new();
        let node =
            new_in_memory_controller(config, environment, store, position, &mut initial_outputs)?;
        Ok(Some(ControllerParts {
            node,
            initial_outputs,
        }))
    }

    /// Appends `server.properties` lines, which override earlier ones at the node's next start.
    pub fn configure(&mut self, member: usize, lines: &str) {
        let properties = &mut self.members[member].properties;
        properties.push('\n');
        properties.push_str(lines);
    }

    /// Replaces a node's `server.properties`, effective at its next start.
    pub fn replace_properties(&mut self, member: usize, properties: &str) {
        properties.clone_into(&mut self.members[member].properties);
    }

    /// Starts a node. On failure, returns the error message that the process would print.
    pub fn start(&mut self, member: usize) -> Result<(), String> {
        let process = self.process(member);
        let parsed = Properties::parse(&self.members[member].properties);
        let parsed = parsed.map_err(|error| error.to_string())?;
        let (config, _) =
            BrokerConfig::from_properties(&parsed, &host(member)).map_err(|errors| {
                errors
                    .iter()
                    .map(ToString::to_string)
                    .collect::<Vec<_>>()
                    .join("; ")
            })?;
        let environment = node_environment(self.simulation.environment(process));
        self.simulation
            .set_credentials(process, node::node_credentials(&config));
        let sasl = config.sasl.clone();
        let local = self.in_memory_controller(member, &config, &environment)?;
        let lookups = voter_lookups(&config);
        let listeners = broker_listeners(member, &config);
        let assembled = node::assemble(config, &environment).map_err(|error| error.to_string())?;
        let (broker, controller) = (assembled.broker, assembled.controller.or(local));
        let mut nodes = Vec::new();
        let running = controller
            .as_ref()
            .map(|controller| controller.node.clone());
        let mut node = broker.clone().map(|broker| broker as Arc<dyn Node>);
        let mut initial_outputs = Vec::new();
        if let Some(controller) = controller {
            if let Some(combined) = assembled.combined {
                node = Some(combined);
                initial_outputs = controller.initial_outputs;
            } else {
                let has_sasl = sasl.contains_key("CONTROLLER");
                let local = listener(member, "CONTROLLER", CONTROLLER_PORT, true);
                nodes.push(NodeSpec {
                    name: "controller",
                    node: node::guard_controller(
                        controller.node,
                        sasl,
                        broker.as_deref(),
                        &environment,
                    ),
                    initial_outputs: controller.initial_outputs,
                    listeners: vec![SimListener { has_sasl, ..local }],
                });
            }
        }
        if let (Some(node), Some(broker)) = (node, &broker) {
            nodes.push(NodeSpec {
                name: "broker",
                node: node::guard_broker(node, broker, &environment),
                initial_outputs,
                listeners,
            });
        }
        nodes[0].initial_outputs.extend(lookups);

        self.members[member].component_count = nodes.len();
        self.members[member].broker = broker;
        self.members[member].controller = running;
        self.wrap_nodes(member, &mut nodes);
        self.members[member].unowned_directories = assembled.held_directories;
        self.simulation.start(process, nodes);
        Ok(())
    }

    pub fn crash(&mut self, member: usize, crash: Crash) {
        // Drop the node first, so that it cannot write to the disk after the crash.
        self.members[member].broker = None;
        self.members[member].controller = None;
        self.members[member].unowned_directories.clear();
        self.leave_memory_store(member);
        self.simulation.crash(self.process(member), crash);
    }

    fn leave_memory_store(&self, member: usize) {
        if let Some(store) = &self.members[member].memory_store {
            store.leave(self.simulation.now());
        }
    }

    /// Cleans up after a node whose process exited on its own, and returns the exit reason.
    pub fn reap_exited_node(&mut self, member: usize) -> Option<String> {
        let reason = self.simulation.exited(self.process(member))?.to_owned();
        let exited = &mut self.members[member];
        exited.broker.take()?;
        exited.controller = None;
        exited.unowned_directories.clear();
        self.leave_memory_store(member);
        Some(reason)
    }

    /// Returns the number of components (controller, broker) in a node's process. The broker is the
    /// last component and is stopped first.
    #[must_use]
    pub fn component_count(&self, member: usize) -> usize {
        self.members[member].component_count
    }

    /// Shuts a node down gracefully, the broker before the controller. Returns whether each stopped
    /// within `limit`.
    pub fn stop(&mut self, member: usize, limit: Duration) -> bool {
        let process = self.process(member);
        let mut stopped = true;
        for node in (0..self.component_count(member)).rev() {
            self.simulation.stop(process, node);
            stopped &= self
                .simulation
                .run_until(limit, |simulation| simulation.has_stopped(process, node));
        }
        self.crash(member, Crash::Process);
        stopped
    }

    /// Returns the concatenated segments of a partition on a node's disk, or `None` if the node has
    /// no replica.
    pub fn log_on_disk(
        &self,
        member: usize,
        topic: &str,
        partition: i32,
    ) -> io::Result<Option<Bytes>> {
        let disk = self.simulation.disk(self.process(member));
        let directory = Path::new(DATA).join(format!("{topic}-{partition}"));
        if !disk.exists(&directory) {
            return Ok(None);
        }
        let mut all = Vec::new();
        for entry in disk.list(&directory)? {
            if Path::new(&entry.name)
                .extension()
                .is_some_and(|it| it == "log")
            {
                all.extend(disk.read(&directory.join(&entry.name))?);
            }
        }
        Ok(Some(all.into()))
    }

    /// Returns the clients' credentials. They authenticate as the user `client` if that user has a
    /// password.
    fn client_credentials(&self) -> NodeCredentials {
        let text = self.members.first().map(|member| &*member.properties);
        let text = text.unwrap_or_default();
        if !text.contains("user_client=") {
            return Self::parse_credentials(text);
        }
        let brokers = "sasl.mechanism.inter.broker.protocol=";
        let text = text
            .replace("username=\"node\"", "username=\"client\"")
            .replace(
                &format!("{brokers}SCRAM-SHA-256"),
                &format!("{brokers}PLAIN"),
            );
        Self::parse_credentials(&text)
    }

    /// Returns the credentials of a node with these properties.
    fn parse_credentials(text: &str) -> NodeCredentials {
        let parsed = Properties::parse(text).unwrap_or_default();
        let config = BrokerConfig::from_properties(&parsed, "client").ok();
        config.map_or_else(NodeCredentials::default, |(config, _)| {
            node::node_credentials(&config)
        })
    }

    /// Runs `node` in a new process that authenticates like the node `member`.
    pub(crate) fn start_with_credentials_of(&mut self, member: usize, node: NodeSpec) -> ProcessId {
        let process = self.simulation.add_process(node.name);
        let credentials = Self::parse_credentials(&self.members[member].properties);
        self.simulation.set_credentials(process, credentials);
        self.simulation.start(process, vec![node]);
        process
    }

    /// Adds a process with a workload, and starts it.
    pub fn start_workload(&mut self, settings: WorkloadSettings) -> Arc<Workload> {
        let (_, clients) = self.start_clients(Recorder::default());
        Arc::new(Workload::new(settings, clients))
    }

    /// Starts a process for clients that record their operations in `recorder`.
    pub fn start_clients(&mut self, recorder: Recorder) -> (ProcessId, Arc<Clients>) {
        let process = self.simulation.add_process("clients");
        let credentials = self.client_credentials();
        self.simulation.set_credentials(process, credentials);
        let random = self.simulation.random().fork(0x0c11_e575);
        let clients = Arc::new(Clients::new(self.members.len(), random, recorder));
        let node = NodeSpec {
            name: "all",
            node: clients.clone() as Arc<dyn Node>,
            initial_outputs: Vec::new(),
            listeners: Vec::new(),
        };
        self.simulation.start(process, vec![node]);
        (process, clients)
    }

    /// Starts a process with the consumers of one group.
    pub fn start_group(&mut self, settings: GroupSettings) -> Arc<GroupWorkload> {
        let process = self.simulation.add_process("consumers");
        let credentials = self.client_credentials();
        self.simulation.set_credentials(process, credentials);
        let random = self.simulation.random().fork(0x06e0_00b5);
        let consumers = Arc::new(GroupWorkload::new(settings, self.bootstrap.clone(), random));
        let node = NodeSpec {
            name: "consumers",
            node: consumers.clone() as Arc<dyn Node>,
            initial_outputs: Vec::new(),
            listeners: Vec::new(),
        };
        self.simulation.start(process, vec![node]);
        consumers
    }
}
