//! A blocking ZooKeeper client for commands, built on the same session driver as the broker.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use environment::{
    ConnectionInfo, Event, Node, Operation, OperationId, OperationResponse, Output, Reply,
    RequestId, SessionNumber, SessionState, Write, ZookeeperError, ZookeeperEvent,
    ZookeeperRequest,
};
use environment_os::{Driver, DriverSettings, HostedNodeSpec, OsClock};
use fail_stop::{Condvar, Mutex, MutexGuard};
use metadata_store::ZnodeTree;
use types::Now;

const IN_FLIGHT_MAX: usize = 500;

type OperationResult = Result<OperationResponse, ZookeeperError>;

/// Returns the error message for a failed operation.
fn error_message(error: Option<&ZookeeperError>) -> String {
    error.map_or_else(
        || "ZooKeeper sent an unexpected response".to_owned(),
        ToString::to_string,
    )
}

/// The session state and the results received so far.
#[derive(Default)]
struct SessionStatus {
    /// The negotiated session timeout, or `None` while disconnected.
    negotiated_timeout: Option<Duration>,
    failure: Option<String>,
    results: BTreeMap<u64, OperationResult>,
}

/// Stores events and wakes the waiting thread.
#[derive(Default)]
struct EventCollector {
    status: Mutex<SessionStatus>,
    changed: Condvar,
}

impl EventCollector {
    fn lock(&self) -> MutexGuard<'_, SessionStatus> {
        self.status.lock()
    }

    fn wait(
        &self,
        timeout: Duration,
        until: impl Fn(&SessionStatus) -> bool,
    ) -> Result<MutexGuard<'_, SessionStatus>, String> {
        let end = Instant::now() + timeout;
        let mut status = self.lock();
        loop {
            if let Some(reason) = &status.failure {
                return Err(reason.clone());
            }
            if until(&status) {
                return Ok(status);
            }
            let remaining = end.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return Err(format!(
                    "no server in zookeeper.connect responded within {} s",
                    timeout.as_secs()
                ));
            }
            status = self.changed.wait_timeout(status, remaining).0;
        }
    }
}

impl Node for EventCollector {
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
        let mut status = self.lock();
        match event {
            Event::Zookeeper(ZookeeperEvent::Session(_, state)) => match state {
                SessionState::Connected { timeout, .. } => {
                    status.negotiated_timeout = Some(timeout)
                }
                SessionState::Disconnected { .. } => status.negotiated_timeout = None,
                SessionState::Expired => {
                    status.failure = Some("the session has expired".to_owned())
                }
                SessionState::Failed(reason) => status.failure = Some(reason),
            },
            Event::Zookeeper(ZookeeperEvent::Done(id, result)) => {
                status.results.insert(id.0, result);
            }
            Event::Stop => out.push(Output::Stopped),
            _ => {}
        }
        self.changed.notify_all();
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

/// An open ZooKeeper session.
pub(crate) struct ZookeeperClient {
    driver: Driver,
    collector: Arc<EventCollector>,
    chroot: String,
    session_timeout: Duration,
    request_timeout: Duration,
    last_operation_id: u64,
}

impl ZookeeperClient {
    /// Opens a session and waits until it is connected.
    pub(crate) fn connect(
        config: &settings::ZookeeperConfig,
        timeout: Duration,
    ) -> Result<Self, String> {
        let listener = Arc::new(EventCollector::default());
        let hosted = HostedNodeSpec {
            name: "ensemble",
            node: listener.clone(),
            initial_outputs: Vec::new(),
            listeners: Vec::new(),
            uses_control_thread: true,
            tls: environment_os::NodeTls::default(),
            credentials: Arc::new(environment_os::NodeCredentials::default),
        };
        let driver = Driver::start(vec![hosted], OsClock::new(), DriverSettings::default());
        let driver = driver.map_err(|error| error.to_string())?;
        let open =
            ZookeeperRequest::Open(SessionNumber(1), node::zookeeper_client_settings(config));
        driver.execute(0, vec![Output::Zookeeper(open)]);
        let connected = listener
            .wait(timeout, |status| status.negotiated_timeout.is_some())?
            .negotiated_timeout;
        Ok(Self {
            driver,
            collector: listener,
            chroot: config.chroot.clone(),
            session_timeout: connected.unwrap_or(config.session_timeout),
            request_timeout: timeout,
            last_operation_id: 0,
        })
    }

    pub(crate) fn session_timeout(&self) -> Duration {
        self.session_timeout
    }

    /// Runs the operations with pipelining, and returns their results in order.
    fn execute(&mut self, operations: Vec<Operation>) -> Result<Vec<OperationResult>, String> {
        let mut outcomes = Vec::with_capacity(operations.len());
        let mut operations = operations.into_iter().peekable();
        while operations.peek().is_some() {
            let first = self.last_operation_id + 1;
            let requests = operations.by_ref().take(IN_FLIGHT_MAX).map(|operation| {
                self.last_operation_id += 1;
                Output::Zookeeper(ZookeeperRequest::Submit(
                    OperationId(self.last_operation_id),
                    operation,
                ))
            });
            let requests: Vec<Output> = requests.collect();
            let count = requests.len();
            self.driver.execute(0, requests);
            let mut status = self
                .collector
                .wait(self.request_timeout, |status| status.results.len() >= count)?;
            let done = std::mem::take(&mut status.results);
            outcomes.extend(
                (first..=self.last_operation_id).map(|id| match done.get(&id) {
                    Some(outcome) => outcome.clone(),
                    None => Err(ZookeeperError::Disconnected),
                }),
            );
        }
        Ok(outcomes)
    }

    /// Reads all znodes below the chroot. The returned paths are relative to it.
    pub(crate) fn read_tree(&mut self) -> Result<ZnodeTree, String> {
        self.execute(vec![Operation::Sync])?;
        let mut tree = BTreeMap::new();
        let mut level = vec![String::new()];
        while !level.is_empty() {
            let path = |path: &String| match (self.chroot.as_str(), path.as_str()) {
                ("", "") => "/".to_owned(),
                (chroot, path) => format!("{chroot}{path}"),
            };
            let operations = level.iter().map(path);
            let operations = operations
                .flat_map(|path| [Operation::Get(path.clone()), Operation::Children(path)]);
            let responses = self.execute(operations.collect())?;
            let mut children = Vec::new();
            for (path, responses) in level.iter().zip(responses.chunks(2)) {
                match responses {
                    [
                        Ok(OperationResponse::Node(data, stat)),
                        Ok(OperationResponse::Children(names)),
                    ] => {
                        // `/zookeeper` belongs to ZooKeeper itself.
                        let names = names
                            .iter()
                            .filter(|name| !path.is_empty() || *name != "zookeeper");
                        children.extend(names.map(|name| format!("{path}/{name}")));
                        tree.insert(path.clone(), (data.clone(), *stat));
                    }
                    [Err(ZookeeperError::NoNode), ..] | [_, Err(ZookeeperError::NoNode)]
                        if path.is_empty() =>
                    {
                        return Err(format!(
                            "there is no znode {}: correct the chroot of zookeeper.connect",
                            self.chroot
                        ));
                    }
                    // The znode was deleted during the traversal.
                    [Err(ZookeeperError::NoNode), ..] | [_, Err(ZookeeperError::NoNode)] => {}
                    other => {
                        let error = other.iter().find_map(|response| response.as_ref().err());
                        return Err(format!(
                            "the znode {path} cannot be read: {}",
                            error_message(error)
                        ));
                    }
                }
            }
            level = children;
        }
        tree.remove("");
        Ok(tree)
    }

    /// Reads one znode into a tree, which is empty if the znode does not exist.
    pub(crate) fn read_znode(&mut self, path: &str) -> Result<ZnodeTree, String> {
        let read = Operation::Get(format!("{}{path}", self.chroot));
        match self.execute(vec![Operation::Sync, read])?.pop() {
            Some(Ok(OperationResponse::Node(data, stat))) => {
                Ok([(path.to_owned(), (data, stat))].into())
            }
            Some(Err(ZookeeperError::NoNode)) => Ok(ZnodeTree::new()),
            other => Err(error_message(other.and_then(Result::err).as_ref())),
        }
    }

    /// Applies the writes in one transaction.
    pub(crate) fn write(&mut self, mut writes: Vec<Write>) -> Result<(), String> {
        for write in &mut writes {
            write.prepend_chroot(&self.chroot);
        }
        let responses = self.execute(vec![Operation::Write(writes)])?;
        match responses.into_iter().next() {
            Some(Ok(_)) => Ok(()),
            Some(Err(error)) => Err(error.to_string()),
            None => Err("ZooKeeper sent no response".to_owned()),
        }
    }

    /// Returns a unique sequence number. As in Kafka, it is the version of `/brokers/seqid`, which
    /// each call increments.
    pub(crate) fn generate_broker_id(&mut self) -> Result<i32, String> {
        let with_chroot = |path: &str| format!("{}{path}", self.chroot);
        let path = with_chroot("/brokers/seqid");
        let marker_reads = ["/controller_epoch", "/highwater/commit"]
            .map(|znode| Operation::Get(with_chroot(znode)));
        let create = |path: &str| {
            Operation::Write(vec![Write::Create {
                path: path.to_owned(),
                data: Bytes::new(),
                ephemeral: false,
            }])
        };
        let ends = path.match_indices('/').skip(1).map(|(end, _)| end);
        let paths = ends.chain([path.len()]).filter_map(|end| path.get(..end));
        let creations: Vec<Operation> = paths.map(create).collect();
        if let [Ok(_), Err(ZookeeperError::NoNode)] = self.execute(marker_reads.into())?.as_slice()
        {
            let reason = "zookeeper.connect points at the znodes of a Kafka cluster; stop all of \
                 its brokers and run `highwater cluster import-zookeeper` first";
            return Err(reason.to_owned());
        }
        // Creating a znode that already exists fails, which is harmless.
        self.execute(creations)?;
        let set = Write::Set {
            path,
            data: Bytes::new(),
            version: None,
        };
        match self.execute(vec![Operation::Write(vec![set])])?.pop() {
            Some(Ok(OperationResponse::Written(stats))) => {
                let stat = stats.first().copied().flatten().unwrap_or_default();
                Ok(stat.version)
            }
            other => {
                let error = other.as_ref().and_then(|response| response.as_ref().err());
                Err(format!(
                    "/brokers/seqid cannot be written: {}",
                    error_message(error)
                ))
            }
        }
    }

    pub(crate) fn close(self) {
        let close = ZookeeperRequest::Close(SessionNumber(1));
        self.driver.execute(0, vec![Output::Zookeeper(close)]);
        self.driver.stop(Duration::from_secs(2));
    }
}
