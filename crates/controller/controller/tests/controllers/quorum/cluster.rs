//! A simulated cluster of three controllers and three stub brokers.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use controller::{Controller, ControllerSettings};
use environment::{
    Call, CallError, CallId, Clock as _, ConnectionInfo, Disk, Endpoint, Entropy as _, Event, Node,
    Output, Reply, RequestId,
};
use environment_sim::{
    Crash, NodeSpec, ProcessId, SimEnvironment, SimListener, Simulation, SimulationSettings,
};
use partition_log::{ClusterIdentity, FileCache, LogConfig, LogDirectory};
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::broker_registration::BrokerRegistrationRequest;
use protocol::messages::broker_registration::request::{Feature, Listener};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::create_topics::request::CreatableTopic;
use protocol::{ErrorCode, Request, decode_response, encode_request};
use types::{BrokerId, Now, PartitionIndex, TopicName, TopicPartition, Uuid};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);
const REGISTRATION_VERSION: i16 = 4;
const HEARTBEAT_VERSION: i16 = 1;
const CREATE_TOPICS_VERSION: i16 = 7;

pub(crate) fn controller_ids() -> [BrokerId; 3] {
    [BrokerId(1), BrokerId(2), BrokerId(3)]
}

pub(crate) fn broker_ids() -> [BrokerId; 3] {
    [BrokerId(11), BrokerId(12), BrokerId(13)]
}

fn endpoint(node: BrokerId) -> Endpoint {
    Endpoint {
        host: format!("node-{node}"),
        port: 9000,
    }
}

/// A controller together with its locked log directory.
struct ControllerNode {
    controller: Arc<Controller>,
    _directory: LogDirectory,
}

impl Node for ControllerNode {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        self.controller.handle(now, from, id, request, out)
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        self.controller.on(now, event, out);
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.controller.tick(now, out);
    }
}

fn open_controller(id: BrokerId, env: &SimEnvironment) -> ControllerNode {
    let disk: Arc<dyn Disk> = Arc::new(env.disk.clone());
    let now = env.clock.now();
    let files = Arc::new(FileCache::new(Arc::clone(&disk), 100));
    let identity = ClusterIdentity {
        cluster_id: None,
        node_id: id,
    };
    let directory = LogDirectory::open(files, &env.entropy, Path::new("/data"), &identity);
    let directory = directory.expect("a directory");
    let partition = TopicPartition {
        topic: TopicName::trusted("__cluster_metadata"),
        partition: PartitionIndex(0),
    };
    let config = LogConfig {
        segment_bytes: 4_000,
        ..LogConfig::default()
    };
    let topic_id = Uuid::from_u128(1);
    let opened =
        directory.open_metadata_log(&partition, Some(topic_id).into(), Arc::new(config), now);
    let (log, _) = opened.expect("a log");
    let mut incarnation = [0; 16];
    env.entropy.fill(&mut incarnation);
    let voters: BTreeMap<_, _> = controller_ids().map(|id| (id, endpoint(id))).into();
    let mut settings = ControllerSettings::new(
        id,
        voters,
        directory.path().join(partition.to_string()),
        Uuid(incarnation),
        format!("cluster-of-{id}"),
    );
    settings.snapshot_after_bytes = 3_000;
    let entropy = Arc::new(env.entropy.clone());
    let mut out = Vec::new();
    let controller = Controller::embedded(settings, disk, entropy, log, now, &mut out);
    assert!(out.is_empty(), "nothing happens before the first tick");
    ControllerNode {
        controller: Arc::new(controller.expect("a controller")),
        _directory: directory,
    }
}

#[derive(Clone, Debug)]
enum PendingRequest {
    Registration,
    Heartbeat,
    Topic(String),
}

/// A stateless broker that registers, sends heartbeats and creates one topic after another.
pub(crate) struct StubBroker {
    id: BrokerId,
    state: Mutex<StubState>,
}

struct StubState {
    incarnation: Uuid,
    epoch: Option<i64>,
    target_index: usize,
    cluster_id: Option<String>,
    calls: BTreeMap<CallId, (usize, PendingRequest)>,
    next_call: u64,
    topics_created: u64,
    creates_topics: bool,
    shared: Arc<Mutex<SharedState>>,
}

#[derive(Default)]
pub(crate) struct SharedState {
    pub(crate) acknowledged: BTreeSet<String>,
    pub(crate) cluster_id: Option<String>,
}

impl StubBroker {
    fn call<R: Request>(
        &self,
        state: &mut StubState,
        now: Now,
        version: i16,
        request: &R,
        pending: PendingRequest,
        out: &mut Vec<Output>,
    ) {
        let id = CallId(state.next_call);
        state.next_call += 1;
        let correlation = i32::try_from(id.0).expect("few");
        let peer = controller_ids()[state.target_index % 3];
        state.calls.insert(id, (state.target_index, pending));
        out.push(Output::Call(Call {
            id,
            peer,
            endpoint: endpoint(peer),
            role: environment::Role::Controller,
            lane: environment::Lane::Client(0),
            request: Arc::new(
                encode_request(version, correlation, None, request).expect("a request"),
            ),
            deadline: now.instant + Duration::from_millis(1_000),
        }));
    }

    fn register_or_heartbeat(&self, state: &mut StubState, now: Now, out: &mut Vec<Output>) {
        let Some(cluster_id) = state.cluster_id.clone() else {
            return;
        };
        match state.epoch {
            None => {
                let request = registration(self.id, state.incarnation, &cluster_id);
                self.call(
                    state,
                    now,
                    REGISTRATION_VERSION,
                    &request,
                    PendingRequest::Registration,
                    out,
                );
            }
            Some(broker_epoch) => {
                let request = BrokerHeartbeatRequest {
                    broker_id: self.id.0,
                    broker_epoch,
                    current_metadata_offset: 1 << 40,
                    ..BrokerHeartbeatRequest::default()
                };
                self.call(
                    state,
                    now,
                    HEARTBEAT_VERSION,
                    &request,
                    PendingRequest::Heartbeat,
                    out,
                );
            }
        }
    }

    fn create_topic(&self, state: &mut StubState, now: Now, out: &mut Vec<Output>) {
        let name = format!(
            "t-{}-{}-{}",
            self.id, state.incarnation, state.topics_created
        );
        let topic = CreatableTopic {
            name: name.as_str().into(),
            num_partitions: 2,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..CreateTopicsRequest::default()
        };
        self.call(
            state,
            now,
            CREATE_TOPICS_VERSION,
            &request,
            PendingRequest::Topic(name),
            out,
        );
    }

    fn handle_response(&self, state: &mut StubState, pending: &PendingRequest, bytes: Bytes) {
        let not_controller = ErrorCode::NotController.code();
        match pending {
            PendingRequest::Registration => {
                let response =
                    decode_response::<BrokerRegistrationRequest>(REGISTRATION_VERSION, bytes);
                let (_, response) = response.expect("a response");
                match response.error_code {
                    0 => state.epoch = Some(response.broker_epoch),
                    code if code == not_controller => state.target_index += 1,
                    _ => {}
                }
            }
            PendingRequest::Heartbeat => {
                let response = decode_response::<BrokerHeartbeatRequest>(HEARTBEAT_VERSION, bytes);
                let (_, response) = response.expect("a response");
                if response.error_code == not_controller {
                    state.target_index += 1;
                } else if response.error_code == ErrorCode::StaleBrokerEpoch.code() {
                    state.epoch = None;
                }
            }
            PendingRequest::Topic(name) => {
                let response = decode_response::<CreateTopicsRequest>(CREATE_TOPICS_VERSION, bytes);
                let (_, response) = response.expect("a response");
                let code = response.topics[0].error_code;
                if code == 0 || code == ErrorCode::TopicAlreadyExists.code() {
                    state
                        .shared
                        .lock()
                        .expect("sound")
                        .acknowledged
                        .insert(name.clone());
                    state.topics_created += 1;
                }
            }
        }
    }
}

fn registration(id: BrokerId, incarnation_id: Uuid, cluster_id: &str) -> BrokerRegistrationRequest {
    let feature = |name: &str, min, max| Feature {
        name: name.into(),
        min_supported_version: min,
        max_supported_version: max,
    };
    BrokerRegistrationRequest {
        broker_id: id.0,
        cluster_id: cluster_id.into(),
        incarnation_id,
        listeners: vec![Listener {
            name: "PLAINTEXT".into(),
            host: endpoint(id).host.as_str().into(),
            port: endpoint(id).port,
            security_protocol: 0,
        }],
        features: vec![
            feature("metadata.version", 7, metadata::MetadataVersion::LATEST.0),
            feature("eligible.leader.replicas.version", 0, 1),
            feature("group.version", 0, 1),
            feature("share.version", 0, 2),
            feature("streams.version", 0, 1),
            feature("transaction.version", 0, 2),
        ],
        log_dirs: vec![Uuid::from_u128(u128::from(id.0.unsigned_abs()) << 64)],
        previous_broker_epoch: -1,
        ..BrokerRegistrationRequest::default()
    }
}

impl Node for StubBroker {
    fn handle(
        &self,
        _: Now,
        _: &ConnectionInfo,
        _: RequestId,
        request: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        // Echo the correlation ID, which is enough to show a probe that this broker is alive.
        Reply::Now(request.slice(4..8).into())
    }

    fn on(&self, _: Now, event: Event, _: &mut Vec<Output>) {
        let mut state = self.state.lock().expect("sound");
        let Event::CallCompleted(call, result) = event else {
            return;
        };
        let Some((target, pending)) = state.calls.remove(&call) else {
            return;
        };
        match result {
            Ok(response) => self.handle_response(&mut state, &pending, response.frame),
            Err(
                CallError::Refused
                | CallError::Disconnected
                | CallError::TimedOut
                | CallError::Unsupported,
            ) => {
                state.target_index = state.target_index.max(target + 1);
            }
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let mut state = self.state.lock().expect("sound");
        if state.cluster_id.is_none() {
            let cluster_id = state.shared.lock().expect("sound").cluster_id.clone();
            state.cluster_id = cluster_id;
        }
        let is_heartbeat_pending = state
            .calls
            .values()
            .any(|(_, pending)| !matches!(pending, PendingRequest::Topic(_)));
        if !is_heartbeat_pending {
            self.register_or_heartbeat(&mut state, now, out);
        }
        let is_create_pending = state
            .calls
            .values()
            .any(|(_, pending)| matches!(pending, PendingRequest::Topic(_)));
        if state.creates_topics && state.epoch.is_some() && !is_create_pending {
            self.create_topic(&mut state, now, out);
        }
        out.push(Output::WakeAt(now.instant + HEARTBEAT_INTERVAL));
    }
}

pub(crate) struct Cluster {
    pub(crate) simulation: Simulation,
    processes: BTreeMap<BrokerId, ProcessId>,
    controllers: BTreeMap<BrokerId, Arc<Controller>>,
    pub(crate) shared: Arc<Mutex<SharedState>>,
}

impl Cluster {
    pub(crate) fn new(seed: u64) -> Self {
        let mut simulation = Simulation::new(SimulationSettings {
            seed,
            ..SimulationSettings::default()
        });
        let all = controller_ids().into_iter().chain(broker_ids());
        let processes = all
            .map(|id| (id, simulation.add_process(&format!("node-{id}"))))
            .collect();
        Self {
            simulation,
            processes,
            controllers: BTreeMap::new(),
            shared: Arc::default(),
        }
    }

    pub(crate) fn process(&self, id: BrokerId) -> ProcessId {
        self.processes[&id]
    }

    pub(crate) fn start(&mut self, id: BrokerId) {
        let process = self.process(id);
        let env = self.simulation.environment(process);
        let listener = SimListener {
            name: "CONTROLLER".into(),
            endpoint: endpoint(id),
            privileged: true,
            has_sasl: false,
        };
        let node: Arc<dyn Node> = if controller_ids().contains(&id) {
            let controller_node = open_controller(id, &env);
            self.controllers
                .insert(id, Arc::clone(&controller_node.controller));
            Arc::new(controller_node)
        } else {
            let mut incarnation = [0; 16];
            env.entropy.fill(&mut incarnation);
            let state = StubState {
                incarnation: Uuid(incarnation),
                epoch: None,
                target_index: 0,
                cluster_id: None,
                calls: BTreeMap::new(),
                next_call: 0,
                topics_created: 0,
                creates_topics: id == broker_ids()[0],
                shared: Arc::clone(&self.shared),
            };
            Arc::new(StubBroker {
                id,
                state: Mutex::new(state),
            })
        };
        let spec = NodeSpec {
            name: "node",
            node,
            initial_outputs: Vec::new(),
            listeners: vec![listener],
        };
        self.simulation.start(process, vec![spec]);
    }

    pub(crate) fn is_running(&self, id: BrokerId) -> bool {
        self.simulation.is_running(self.process(id))
    }

    pub(crate) fn crash(&mut self, id: BrokerId, crash: Crash) {
        let process = self.process(id);
        self.controllers.remove(&id);
        self.simulation.crash(process, crash);
    }

    pub(crate) fn start_all(&mut self) {
        for id in controller_ids().into_iter().chain(broker_ids()) {
            if !self.is_running(id) {
                self.start(id);
            }
        }
    }

    /// Returns the active controller with the highest epoch.
    pub(crate) fn active(&self) -> Option<BrokerId> {
        let active = self
            .controllers
            .iter()
            .filter(|(_, controller)| controller.is_active());
        active
            .max_by_key(|(_, controller)| controller.leader().0)
            .map(|(id, _)| *id)
    }

    pub(crate) fn controller(&self, id: BrokerId) -> &Controller {
        &self.controllers[&id]
    }

    pub(crate) fn run_for(&mut self, time: Duration) {
        let end = self.simulation.now() + time;
        while self.simulation.now() < end {
            self.simulation.run_for(Duration::from_millis(5));
            self.check_processes();
        }
    }

    /// Checks that no process has exited, and passes the cluster ID to the brokers.
    fn check_processes(&mut self) {
        for (id, process) in &self.processes {
            assert_eq!(self.simulation.exited(*process), None, "{id} has ended");
        }
        if let Some(active) = self.active() {
            let mut shared = self.shared.lock().expect("sound");
            shared.cluster_id = shared
                .cluster_id
                .clone()
                .or(self.controllers[&active].cluster_id());
        }
    }

    pub(crate) fn run_until(
        &mut self,
        description: &str,
        limit: Duration,
        done: impl Fn(&Self) -> bool,
    ) -> Duration {
        let began = self.simulation.now();
        while !done(self) {
            let elapsed = self.simulation.now().since(began);
            assert!(
                elapsed < limit,
                "not within {limit:?}: {description}\n{}",
                self.describe()
            );
            self.simulation.run_for(Duration::from_millis(1));
            self.check_processes();
        }
        self.simulation.now().since(began)
    }

    pub(crate) fn describe(&self) -> String {
        let line = |(id, controller): (&BrokerId, &Arc<Controller>)| {
            let (active, leader) = (controller.is_active(), controller.leader());
            format!(
                "{id}: active {active} leader {leader:?} {:?}\n",
                controller.image().position()
            )
        };
        self.controllers.iter().map(line).collect()
    }

    pub(crate) fn acknowledged_count(&self) -> usize {
        self.shared.lock().expect("sound").acknowledged.len()
    }

    /// Returns whether all controllers have the same image and it has every acknowledged topic.
    pub(crate) fn has_converged(&self) -> bool {
        let shared = self.shared.lock().expect("sound");
        let images: Vec<_> = self.controllers.values().map(|it| it.image()).collect();
        let complete = images.iter().all(|image| {
            shared
                .acknowledged
                .iter()
                .all(|name| image.topic(name).is_some())
        });
        let same = images.windows(2).all(|pair| {
            pair[0].position() == pair[1].position() && pair[0].to_records() == pair[1].to_records()
        });
        complete && same && images.len() == 3
    }
}
