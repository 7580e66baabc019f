//! Runs the metadata store's contract against three real ZooKeeper servers, and compares the
//! simulated ZooKeeper with them response by response.

#[path = "../../../../crates/controller/metadata-store/src/tests/contract.rs"]
mod contract;

use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use conformance::tools::{ZookeeperServers, zookeeper};
use environment::{
    ConnectionInfo, Endpoint, Event, Node, Operation, OperationId, OperationResponse, Output,
    Reply, RequestId, SessionNumber, SessionState, Stat, Write, ZookeeperClientSettings,
    ZookeeperError, ZookeeperEvent, ZookeeperRequest,
};
use environment_os::{Driver, DriverSettings, HostedNodeSpec, OsClock};
use environment_sim::{Random, SimZookeeper, SimZookeeperSettings, ZookeeperClientId};
use metadata::Record;
use types::{ControllerEpoch, Instant, Now};

use contract::{
    TestCluster, check_commit_order, check_outcomes_match_log, check_stale_epoch_is_fenced, node,
    wait_for_leader,
};
use metadata_store::{
    BrokerAddress, Effects, Store, StoreEvent, Ticket, Zookeeper, ZookeeperSettings,
};

fn start_servers(directory: &std::path::Path) -> ZookeeperServers {
    let tool = zookeeper().expect("Java and ZooKeeper are available");
    tool.start(directory, 3).expect("the servers start")
}

fn ensemble_settings(servers: &ZookeeperServers) -> ZookeeperClientSettings {
    let endpoint = |port: &u16| Endpoint {
        host: "127.0.0.1".to_owned(),
        port: *port,
    };
    let servers = servers.ports.iter().map(endpoint).collect();
    ZookeeperClientSettings::open(servers, Duration::from_secs(4), Duration::from_secs(60))
}

/// Wakes the test thread when a node has new events.
#[derive(Default)]
struct Notifier {
    notifications: Mutex<u64>,
    condvar: Condvar,
}

impl Notifier {
    fn notify(&self) {
        *self.notifications.lock().expect("lock is not poisoned") += 1;
        self.condvar.notify_all();
    }

    fn wait(&self, timeout: Duration) {
        let notifications = self.notifications.lock().expect("lock is not poisoned");
        drop(
            self.condvar
                .wait_timeout(notifications, timeout)
                .expect("lock is not poisoned"),
        );
    }
}

/// A metadata store hosted as a driver node.
struct Instance {
    store: Mutex<(Zookeeper, Vec<StoreEvent>)>,
    notifier: Arc<Notifier>,
}

impl Instance {
    fn with<T>(
        &self,
        out: &mut Vec<Output>,
        call: impl FnOnce(&mut Zookeeper, &mut Effects) -> T,
    ) -> T {
        let mut effects = Effects::default();
        let mut guard = self.store.lock().expect("lock is not poisoned");
        let (store, reported) = &mut *guard;
        let result = call(store, &mut effects);
        let has_events = !effects.events.is_empty();
        reported.append(&mut effects.events);
        out.append(&mut effects.outputs);
        let due = store.next_deadline();
        if due != Instant::NEVER {
            out.push(Output::WakeAt(due));
        }
        if has_events {
            self.notifier.notify();
        }
        result
    }
}

impl Node for Instance {
    fn handle(
        &self,
        _: Now,
        _: &ConnectionInfo,
        _: RequestId,
        _: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        Reply::Never
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        match event {
            Event::Zookeeper(event) => self.with(out, |store, effects| {
                store.on_zookeeper_event(now, event, effects)
            }),
            Event::Stop => out.push(Output::Stopped),
            _ => {}
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.with(out, |store, effects| store.tick(now, effects));
    }
}

/// A plain ZooKeeper client that the test uses to inspect and change znodes.
#[derive(Default)]
struct PlainClient {
    events: Mutex<Vec<ZookeeperEvent>>,
    notifier: Arc<Notifier>,
}

impl Node for PlainClient {
    fn handle(
        &self,
        _: Now,
        _: &ConnectionInfo,
        _: RequestId,
        _: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        Reply::Never
    }

    fn on(&self, _: Now, event: Event, out: &mut Vec<Output>) {
        match event {
            Event::Zookeeper(event) => {
                self.events
                    .lock()
                    .expect("lock is not poisoned")
                    .push(event);
                self.notifier.notify();
            }
            Event::Stop => out.push(Output::Stopped),
            _ => {}
        }
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

impl PlainClient {
    fn events(&self) -> MutexGuard<'_, Vec<ZookeeperEvent>> {
        self.events.lock().expect("lock is not poisoned")
    }

    fn find<T>(&self, find: impl Fn(&ZookeeperEvent) -> Option<T>) -> T {
        for _ in 0..6_000 {
            if let Some(found) = self.events().iter().find_map(&find) {
                return found;
            }
            self.notifier.wait(Duration::from_millis(10));
        }
        panic!("timed out; last event: {:?}", self.events().last());
    }

    fn wait_until_connected(&self) {
        self.find(|event| {
            matches!(
                event,
                ZookeeperEvent::Session(_, SessionState::Connected { .. })
            )
            .then_some(())
        });
    }

    fn await_response(&self, id: u64) -> Result<OperationResponse, ZookeeperError> {
        self.find(|event| match event {
            ZookeeperEvent::Done(done, result) if done.0 == id => Some(result.clone()),
            _ => None,
        })
    }
}

struct RealCluster {
    driver: Driver,
    instances: Vec<Arc<Instance>>,
    reported: Vec<Vec<StoreEvent>>,
    operator: Arc<PlainClient>,
    last_operation_id: u64,
    chroot: String,
    notifier: Arc<Notifier>,
    kills_servers: bool,
    servers: ZookeeperServers,
    random: Random,
}

fn hosted_node_spec(node: Arc<dyn Node>) -> HostedNodeSpec {
    HostedNodeSpec {
        name: "instance",
        node,
        initial_outputs: Vec::new(),
        listeners: Vec::new(),
        uses_control_thread: true,
        tls: environment_os::NodeTls::default(),
        credentials: Arc::new(environment_os::NodeCredentials::default),
    }
}

fn start(nodes: Vec<HostedNodeSpec>) -> Driver {
    Driver::start(nodes, OsClock::new(), DriverSettings::default()).expect("a driver")
}

impl RealCluster {
    fn new(count: usize, servers: ZookeeperServers, chroot: &str) -> Self {
        let notifier = Arc::new(Notifier::default());
        let instance = |instance: usize| {
            let settings = ZookeeperSettings {
                node: node(instance),
                connection: ensemble_settings(&servers),
                chroot: chroot.to_owned(),
                address: BrokerAddress {
                    endpoints: Vec::new(),
                    rack: None,
                },
                cluster_id: None,
                proposed_cluster_id: format!("cluster-of-{instance}"),
                highest_seen_epoch: ControllerEpoch::NONE,
            };
            Arc::new(Instance {
                store: Mutex::new((Zookeeper::new(settings), Vec::new())),
                notifier: notifier.clone(),
            })
        };
        let instances: Vec<_> = (0..count).map(instance).collect();
        let operator = Arc::new(PlainClient {
            notifier: notifier.clone(),
            ..PlainClient::default()
        });
        let mut nodes: Vec<_> = instances
            .iter()
            .map(|instance| hosted_node_spec(instance.clone()))
            .collect();
        nodes.push(hosted_node_spec(operator.clone()));
        let driver = start(nodes);
        let open = ZookeeperRequest::Open(SessionNumber(1), ensemble_settings(&servers));
        driver.execute(count, vec![Output::Zookeeper(open)]);
        operator.wait_until_connected();
        Self {
            driver,
            reported: vec![Vec::new(); count],
            instances,
            operator,
            last_operation_id: 0,
            chroot: chroot.to_owned(),
            notifier,
            kills_servers: false,
            servers,
            random: Random::new(1),
        }
    }

    fn call<T>(
        &self,
        instance: usize,
        call: impl FnOnce(&mut Zookeeper, Now, &mut Effects) -> T,
    ) -> T {
        let mut out = Vec::new();
        let now = self.driver.now();
        let result =
            self.instances[instance].with(&mut out, |store, effects| call(store, now, effects));
        self.driver.execute(instance, out);
        result
    }

    fn delete_controller(&mut self) {
        self.last_operation_id += 1;
        let delete = Write::Delete {
            path: format!("{}/controller", self.chroot),
            version: None,
        };
        let request = ZookeeperRequest::Submit(
            OperationId(self.last_operation_id),
            Operation::Write(vec![delete]),
        );
        self.driver
            .execute(self.instances.len(), vec![Output::Zookeeper(request)]);
        // The znode may not exist at the moment.
        drop(self.operator.await_response(self.last_operation_id));
    }

    fn take_reported(&mut self) {
        for (instance, reported) in self.instances.iter().zip(&mut self.reported) {
            let guard = instance.store.lock().expect("lock is not poisoned");
            let new_events = guard.1.get(reported.len()..).unwrap_or_default();
            reported.extend_from_slice(new_events);
        }
    }
}

impl TestCluster for RealCluster {
    fn instance_count(&self) -> usize {
        self.instances.len()
    }

    fn campaign(&mut self, instance: usize) {
        self.call(instance, |store, now, effects| store.campaign(now, effects));
    }

    fn commit(
        &mut self,
        instance: usize,
        epoch: ControllerEpoch,
        ticket: Ticket,
        records: Vec<Record>,
    ) {
        self.call(instance, |store, now, effects| {
            store.commit(now, epoch, ticket, records, effects)
        });
    }

    fn depose(&mut self, _instance: usize, _epoch: ControllerEpoch) {
        if self.kills_servers && self.random.below(2) == 0 {
            let server = usize::try_from(self.random.below(3)).expect("one of three");
            self.servers.kill(server);
            self.servers.start(server).expect("it starts again");
        }
        self.delete_controller();
    }

    fn advance(&mut self, time: Duration) {
        self.notifier.wait(time);
        self.take_reported();
    }

    fn events(&self, instance: usize) -> &[StoreEvent] {
        &self.reported[instance]
    }

    fn catch_up_all(&mut self) {
        self.take_reported();
        let before: Vec<_> = self.reported.iter().map(Vec::len).collect();
        let has_won = |reported: &[StoreEvent]| {
            reported
                .iter()
                .any(|event| matches!(event, StoreEvent::Elected { .. }))
        };
        for _ in 0..300 {
            let (holder, _) = wait_for_leader(self);
            let missing = (0..self.instance_count()).any(|instance| {
                instance != holder && !has_won(&self.reported[instance][before[instance]..])
            });
            if !missing {
                return;
            }
            self.delete_controller();
            self.advance(Duration::from_millis(20));
        }
        panic!("some instance never became the controller");
    }
}

#[test]
#[ignore = "needs Java"]
fn store_contract_holds_on_real_zookeeper() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let servers = start_servers(dir.path());
    let mut real = RealCluster::new(3, servers, "/one");
    check_commit_order(&mut real);
    assert!(
        real.driver.stop(Duration::from_secs(5)),
        "sessions are closed"
    );
    let mut real = RealCluster::new(3, real.servers, "/two/below");
    check_stale_epoch_is_fenced(&mut real);
    assert!(
        real.driver.stop(Duration::from_secs(5)),
        "sessions are closed"
    );
    let mut real = RealCluster::new(3, real.servers, "/three");
    check_outcomes_match_log(&mut real, 7, 30);
    assert!(
        real.driver.stop(Duration::from_secs(5)),
        "sessions are closed"
    );
    let mut real = RealCluster::new(3, real.servers, "/four");
    real.kills_servers = true;
    check_outcomes_match_log(&mut real, 8, 30);
    assert!(
        real.driver.stop(Duration::from_secs(5)),
        "sessions are closed"
    );
}

/// Returns a random operation on a small set of paths under `/same`.
fn random_operation(random: &mut Random) -> Operation {
    let mut path = || {
        let parts = (0..=random.below(2)).map(|_| format!("/{}", random.below(3)));
        format!("/same{}", parts.collect::<String>())
    };
    let (one, other) = (path(), path());
    let mut change = |path: String| {
        let version =
            (random.below(2) == 0).then(|| i32::try_from(random.below(3)).expect("small"));
        match random.below(6) {
            5 => Write::CreateSequential {
                path,
                data: Bytes::from_static(b"next"),
            },
            0 | 1 => Write::Create {
                path,
                data: Bytes::from_static(b"new"),
                ephemeral: random.below(5) == 0,
            },
            2 => Write::Set {
                path,
                data: Bytes::from_static(b"set"),
                version,
            },
            3 => Write::Delete { path, version },
            _ => Write::Check {
                path,
                version: version.unwrap_or(0),
            },
        }
    };
    let writes = vec![change(one.clone()), change(other)];
    match random.below(6) {
        0 => Operation::Get(one),
        1 => Operation::Children(one),
        2 => Operation::Sync,
        3 => Operation::Write(writes[..1].to_vec()),
        _ => Operation::Write(writes),
    }
}

/// Normalizes the zxids and session IDs in a response, which differ between ensembles.
fn normalize_response(
    result: Result<OperationResponse, ZookeeperError>,
) -> Result<OperationResponse, ZookeeperError> {
    let plain = |stat: Stat, first: i64| Stat {
        created_zxid: i64::from(stat.created_zxid == first),
        modified_zxid: i64::from(stat.modified_zxid == first),
        ephemeral_owner: i64::from(stat.ephemeral_owner != 0),
        ..stat
    };
    result.map(|response| match response {
        OperationResponse::Node(data, stat) => {
            OperationResponse::Node(data, plain(stat, stat.modified_zxid))
        }
        OperationResponse::Written(stats) => OperationResponse::Written(
            stats
                .into_iter()
                .map(|stat| stat.map(|stat| plain(stat, stat.modified_zxid)))
                .collect(),
        ),
        other => other,
    })
}

#[test]
#[ignore = "needs Java"]
fn simulated_zookeeper_responds_like_real_one() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let servers = start_servers(dir.path());
    let operator = Arc::new(PlainClient::default());
    let driver = start(vec![hosted_node_spec(operator.clone())]);
    let settings = ensemble_settings(&servers);
    let mut model = SimZookeeper::new(SimZookeeperSettings::default());
    let client = ZookeeperClientId(1);
    let open = || ZookeeperRequest::Open(SessionNumber(1), settings.clone());
    driver.execute(0, vec![Output::Zookeeper(open())]);
    model.request(Instant(1), client, open());
    operator.wait_until_connected();
    let mut now = Instant(1_000_000_000);
    model.run(now);
    let mut random = Random::new(3);
    let root = Operation::Write(vec![Write::Create {
        path: "/same".to_owned(),
        data: Bytes::new(),
        ephemeral: false,
    }]);
    let watch = Operation::Watch {
        path: "/same".to_owned(),
        recursive: true,
    };
    let plain = Operation::Watch {
        path: "/same/1".to_owned(),
        recursive: false,
    };
    let first = [root, watch, plain];
    let operations = first
        .into_iter()
        .chain((0..1_500).map(|_| random_operation(&mut random)));
    let mut changes = Vec::new();
    for (id, operation) in (1..).zip(operations) {
        let request = ZookeeperRequest::Submit(OperationId(id), operation.clone());
        model.request(now, client, request.clone());
        driver.execute(0, vec![Output::Zookeeper(request)]);
        let real = normalize_response(operator.await_response(id));
        let mut modelled = None;
        while modelled.is_none() {
            now = Instant(now.0 + 1_000_000);
            for (_, event) in model.run(now) {
                match event {
                    ZookeeperEvent::Done(done, result) if done.0 == id => {
                        modelled = Some(normalize_response(result))
                    }
                    ZookeeperEvent::Changed(_, path, change) => changes.push((path, change)),
                    _ => {}
                }
            }
        }
        assert_eq!(modelled, Some(real), "operation {id}: {operation:?}");
    }
    let reported = operator.events();
    let real_changes = reported.iter().filter_map(|event| match event {
        ZookeeperEvent::Changed(_, path, change) => Some((path.clone(), *change)),
        _ => None,
    });
    let real_changes: Vec<_> = real_changes.collect();
    let seen = real_changes.len();
    assert!(seen > 40, "{seen} changes");
    assert_eq!(changes, real_changes, "watch events must match, in order");
}
