//! Broker connections, cached metadata and request retries.

mod dialer;
mod revalidation;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use authentication::Credentials;
use metadata::internal_topics::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use protocol::{ErrorCode, Request};
use tls::rustls::ClientConfig;

use self::dialer::broker_list_request;
use crate::ClientError;
use crate::connection::Connection;
use crate::failover::{HEAD_START, first_success};

#[derive(Clone, Debug)]
pub struct Options {
    /// Bootstrap addresses, as `host:port,host:port`.
    pub bootstrap: String,
    /// The only cluster to connect to. If it is not set, the first response sets it. Clones share
    /// it, so they stay with one cluster even if an address later leads to another.
    pub cluster_id: Arc<OnceLock<String>>,
    pub client_id: String,
    /// Timeout for one request, including retries.
    pub timeout: Duration,
    /// The TLS configuration, or `None` for plaintext connections.
    pub tls_config: Option<Arc<ClientConfig>>,
    /// The SASL credentials, or `None` to connect without authentication.
    pub sasl_credentials: Option<Credentials>,
}

/// A broker as listed in the cluster metadata.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broker {
    pub id: i32,
    pub host: String,
    pub port: u16,
    pub rack: Option<String>,
}

/// A client for one cluster. Connections are opened on first use.
#[derive(Debug)]
pub struct Cluster {
    options: Options,
    /// The brokers of the latest Metadata response, which may include recently fenced ones.
    brokers: BTreeMap<i32, Broker>,
    /// The brokers of the latest response that lists only unfenced ones.
    live_brokers: BTreeSet<i32>,
    controller_id: i32,
    connections: BTreeMap<i32, Connection>,
    /// The broker for requests that any broker can handle, as long as it is connected.
    preferred_broker: Option<i32>,
    /// The brokers whose last request timed out. They are tried last.
    unresponsive_brokers: BTreeSet<i32>,
    /// Cached leader IDs by topic, indexed by partition.
    leaders: BTreeMap<String, Vec<i32>>,
    /// Whether looking up a coordinator may create its internal topic.
    create_internal_topics: AutoCreate,
}

/// Whether a request allows the broker to create unknown topics.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum AutoCreate {
    Yes,
    No,
}

/// The key types of FindCoordinator.
#[derive(Clone, Copy)]
enum CoordinatorType {
    Group = 0,
    Transaction = 1,
}

impl Cluster {
    /// Loads the cluster metadata from the first bootstrap address that responds.
    pub fn connect(options: Options) -> Result<Self, ClientError> {
        let mut cluster = Self::new(options);
        let deadline = Instant::now() + cluster.options.timeout;
        cluster.bootstrap()?;
        while cluster.brokers.is_empty() {
            // A broker that has just started responds before it is unfenced, and lists no brokers.
            if Instant::now() >= deadline {
                return Err(ClientError::Unreachable {
                    addresses: cluster.options.bootstrap,
                    reason: "the node at that address reports no running broker".to_owned(),
                });
            }
            thread::sleep(Duration::from_millis(5));
            cluster.bootstrap()?;
        }
        Ok(cluster)
    }

    fn new(options: Options) -> Self {
        Self {
            options,
            brokers: BTreeMap::new(),
            live_brokers: BTreeSet::new(),
            controller_id: -1,
            connections: BTreeMap::new(),
            preferred_broker: None,
            unresponsive_brokers: BTreeSet::new(),
            leaders: BTreeMap::new(),
            create_internal_topics: AutoCreate::Yes,
        }
    }

    /// Prevents coordinator lookups from creating `__consumer_offsets` or `__transaction_state`.
    /// Without that topic, the group or transactional ID is reported as not found.
    pub fn disable_internal_topic_creation(&mut self) {
        self.create_internal_topics = AutoCreate::No;
    }

    pub fn cluster_id(&self) -> &str {
        self.options.cluster_id.get().map_or("", String::as_str)
    }

    pub fn bootstrap_addresses(&self) -> &str {
        &self.options.bootstrap
    }

    /// The broker that the cluster reports as the controller.
    pub fn controller_id(&self) -> i32 {
        self.controller_id
    }

    /// Returns the live brokers, ordered by ID.
    pub fn brokers(&self) -> impl Iterator<Item = &Broker> {
        let brokers = self.brokers.values();
        brokers.filter(|broker| self.live_brokers.contains(&broker.id))
    }

    /// Returns the address of a broker, which may have been fenced.
    pub(crate) fn broker(&self, id: i32) -> Option<&Broker> {
        self.brokers.get(&id)
    }

    pub(crate) fn options(&self) -> &Options {
        &self.options
    }

    pub fn timeout(&self) -> Duration {
        self.options.timeout
    }

    /// Loads the broker list from the first bootstrap address that responds.
    fn bootstrap(&mut self) -> Result<(), ClientError> {
        let addresses = self.options.bootstrap.clone();
        let candidates = addresses.split(',').map(str::trim);
        let candidates = candidates.filter(|address| !address.is_empty());
        let attempts = candidates.map(|address| {
            let (address, dialer) = (address.to_owned(), self.dialer(self.timeout()));
            move || dialer.request_broker_list(&address)
        });
        let (_, response) = self.require_response(first_success(attempts, HEAD_START))?;
        self.update_metadata(&broker_list_request(), &response);
        Ok(())
    }

    /// Reports the failure of all connection attempts as [`ClientError::Unreachable`].
    fn require_response<T>(
        &self,
        result: Option<Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let reason = match result {
            Some(Ok(response)) => return Ok(response),
            Some(Err(
                error @ (ClientError::AuthenticationFailed { .. }
                | ClientError::OtherCluster { .. }),
            )) => return Err(error),
            Some(Err(ClientError::Disconnected { reason, .. })) => reason,
            Some(Err(error)) => error.to_string(),
            None => "no bootstrap address specified".to_owned(),
        };
        let addresses = self.options.bootstrap.clone();
        Err(ClientError::Unreachable { addresses, reason })
    }

    /// Updates the result of [`Cluster::brokers`].
    pub(crate) fn refresh_brokers(&mut self) -> Result<(), ClientError> {
        self.metadata(Some(&[]), AutoCreate::No).map(drop)
    }

    fn update_metadata(&mut self, request: &MetadataRequest, response: &MetadataResponse) {
        if !response.brokers.is_empty() {
            self.brokers.clear();
            // If the request includes topics, Highwater also lists recently fenced brokers.
            if request.topics.as_ref().is_some_and(Vec::is_empty) {
                self.live_brokers = response.brokers.iter().map(|it| it.node_id).collect();
            }
        }
        for broker in &response.brokers {
            let entry = Broker {
                id: broker.node_id,
                host: broker.host.to_string(),
                port: u16::try_from(broker.port).unwrap_or(0),
                rack: broker.rack.as_ref().map(ToString::to_string),
            };
            self.brokers.insert(entry.id, entry);
        }
        let brokers = &self.brokers;
        self.connections.retain(|id, connection| {
            brokers.get(id).is_some_and(|broker| {
                connection.address() == format!("{}:{}", broker.host, broker.port)
            })
        });
        self.controller_id = response.controller_id;
        for topic in &response.topics {
            let Some(name) = &topic.name else { continue };
            if topic.error_code != 0 {
                self.leaders.remove(name.as_str());
                continue;
            }
            let mut leaders = vec![-1; topic.partitions.len()];
            for partition in &topic.partitions {
                let index = usize::try_from(partition.partition_index).unwrap_or(usize::MAX);
                if let Some(leader) = leaders.get_mut(index) {
                    *leader = partition.leader_id;
                }
            }
            self.leaders.insert(name.to_string(), leaders);
        }
    }

    /// Returns the connection to a broker, opening it if necessary.
    pub(crate) fn connection(&mut self, node: i32) -> Result<&mut Connection, ClientError> {
        if self.connections.get(&node).is_none_or(Connection::is_stale) {
            self.drop_connection(node);
            let Some(broker) = self.brokers.get(&node) else {
                return Err(ClientError::rejected(
                    format!("broker {node}"),
                    ErrorCode::BrokerNotAvailable.code(),
                    Some("the cluster has no running broker with this id"),
                ));
            };
            let opened = self.dialer(self.timeout()).connect(broker)?;
            self.connections.insert(node, opened);
        }
        match self.connections.get_mut(&node) {
            Some(connection) => Ok(connection),
            None => panic!("the connection was just inserted"),
        }
    }

    /// Removes the connection to a broker and returns it, unless it has requests in flight.
    pub(crate) fn take_idle_connection(&mut self, node: i32) -> Option<Connection> {
        self.connections.get(&node).filter(|it| it.is_idle())?;
        self.connections.remove(&node).filter(|it| !it.is_stale())
    }

    /// Keeps an idle connection for later requests, unless the broker is already connected.
    pub(crate) fn keep_connection(&mut self, node: i32, mut connection: Connection) {
        if connection.is_idle() && connection.set_timeout(self.options.timeout).is_ok() {
            self.connections.entry(node).or_insert(connection);
        }
    }

    /// Records whether a request to a broker has timed out.
    pub(crate) fn track_timeout<T>(&mut self, node: i32, result: &Result<T, ClientError>) {
        match result {
            Err(ClientError::TimedOut { .. }) => self.unresponsive_brokers.insert(node),
            _ => self.unresponsive_brokers.remove(&node),
        };
    }

    /// Closes the connection to a broker and discards its in-flight requests.
    pub(crate) fn drop_connection(&mut self, node: i32) {
        self.connections.remove(&node);
    }

    /// Sends a request to one broker and waits for the response. On failure, the connection is
    /// closed so that the next request opens a new one.
    pub(crate) fn call<R: Request>(
        &mut self,
        node: i32,
        request: &R,
        max_version: i16,
    ) -> Result<R::Response, ClientError> {
        let response = self
            .connection(node)
            .and_then(|connection| connection.call(request, max_version));
        self.track_timeout(node, &response);
        if response.is_err() {
            self.drop_connection(node);
        }
        response
    }

    /// Returns the ID of a connected broker. Without one, connects to the first that responds.
    pub fn any_broker(&mut self) -> Result<i32, ClientError> {
        self.any_broker_except(&[])
    }

    fn connected_broker(&self) -> Option<i32> {
        let connected = self.connections.keys().copied();
        connected.min_by_key(|id| Some(*id) != self.preferred_broker)
    }

    /// Returns the known brokers, with the fenced and the unresponsive ones last.
    fn brokers_by_preference(&self) -> Vec<Broker> {
        let mut brokers: Vec<Broker> = self.brokers.values().cloned().collect();
        brokers.sort_by_key(|Broker { id, .. }| {
            (
                self.unresponsive_brokers.contains(id),
                !self.live_brokers.contains(id),
            )
        });
        brokers
    }

    /// Like [`Cluster::any_broker`], but opens no connection to the brokers in `excluded`.
    fn any_broker_except(&mut self, excluded: &[i32]) -> Result<i32, ClientError> {
        if let Some(id) = self.connected_broker() {
            return Ok(id);
        }
        let mut candidates = self.brokers_by_preference();
        candidates.retain(|broker| !excluded.contains(&broker.id));
        let attempts = candidates.into_iter().map(|broker| {
            let dialer = self.dialer(self.timeout());
            move || dialer.connect(&broker).map(|it| (broker.id, it))
        });
        let (id, connection) = first_success(attempts, HEAD_START).unwrap_or_else(|| {
            Err(ClientError::Unreachable {
                addresses: self.options.bootstrap.clone(),
                reason: "the cluster reports no running broker".to_owned(),
            })
        })?;
        self.connections.insert(id, connection);
        Ok(id)
    }

    /// Sends a request to any broker, and tries another broker if the connection is lost. A request
    /// that times out is not repeated, because it may still take effect.
    pub(crate) fn call_any<R: Request>(
        &mut self,
        request: &R,
        max_version: i16,
    ) -> Result<R::Response, ClientError> {
        let mut failed = Vec::new();
        loop {
            // The broker may have closed an idle connection, so it gets a second attempt.
            let was_connected = !self.connections.is_empty();
            let node = self.any_broker_except(&failed)?;
            let response = self.call(node, request, max_version);
            if !was_connected {
                failed.push(node);
            }
            let is_disconnected = matches!(response, Err(ClientError::Disconnected { .. }));
            if !is_disconnected || failed.len() >= self.brokers.len() {
                return response;
            }
        }
    }

    /// Retries `action` on retriable errors, with exponential backoff, until the request timeout.
    pub(crate) fn with_retries<T>(
        &mut self,
        action: impl FnMut(&mut Self) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        self.with_retries_within(self.options.timeout, action)
    }

    /// Like [`Cluster::with_retries`], but stops retrying after `limit` if that is shorter.
    pub(crate) fn with_retries_within<T>(
        &mut self,
        limit: Duration,
        mut action: impl FnMut(&mut Self) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let deadline = Instant::now() + limit.min(self.options.timeout);
        let mut backoff = Duration::from_millis(20);
        loop {
            match action(self) {
                Err(error) if error.is_retriable() && Instant::now() + backoff < deadline => {
                    if matches!(error, ClientError::Disconnected { .. }) {
                        // Broker addresses may have changed. If the refresh fails, retry with the
                        // cached ones.
                        let _ = self.bootstrap();
                    }
                    thread::sleep(backoff);
                    backoff = (backoff * 2).min(Duration::from_millis(500));
                }
                other => return other,
            }
        }
    }

    /// Fetches and caches the metadata of the named topics, or of all topics if `names` is `None`.
    pub(crate) fn metadata(
        &mut self,
        names: Option<&[String]>,
        create: AutoCreate,
    ) -> Result<MetadataResponse, ClientError> {
        let topic = |name: &String| MetadataRequestTopic {
            name: Some(name.into()),
            ..Default::default()
        };
        let request = MetadataRequest {
            topics: names.map(|names| names.iter().map(topic).collect()),
            allow_auto_topic_creation: create == AutoCreate::Yes,
            ..Default::default()
        };
        let response = self.call_any(&request, i16::MAX)?;
        self.update_metadata(&request, &response);
        Ok(response)
    }

    /// Refreshes the metadata of a topic and returns its number of partitions. Waits while the
    /// topic is being created or has no leaders.
    pub fn find_topic(&mut self, topic: &str) -> Result<usize, ClientError> {
        self.await_topic(topic, AutoCreate::No)
    }

    /// Like [`Cluster::find_topic`], but allows the broker to create the topic.
    pub(crate) fn find_or_create_topic(&mut self, topic: &str) -> Result<usize, ClientError> {
        self.await_topic(topic, AutoCreate::Yes)
    }

    fn await_topic(&mut self, topic: &str, create: AutoCreate) -> Result<usize, ClientError> {
        let names = [topic.to_owned()];
        let context = || format!("topic {topic}");
        let partition_count = self.with_retries(|cluster| {
            let response = cluster.metadata(Some(&names), create)?;
            let result = response.topics.first();
            let unknown = ErrorCode::UnknownTopicOrPartition.code();
            match result.map_or((unknown, 0), |result| {
                (result.error_code, result.partitions.len())
            }) {
                (0, partitions) => Ok(Some(partitions)),
                (code, _) if code == unknown && create == AutoCreate::No => Ok(None),
                (code, _) => Err(ClientError::rejected(context(), code, None)),
            }
        })?;
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        partition_count.ok_or_else(|| ClientError::rejected(context(), unknown, None))
    }

    /// Refreshes the partition leaders of a topic. Falls back to the bootstrap addresses if no
    /// known broker responds.
    pub fn refresh(&mut self, topic: &str) -> Result<(), ClientError> {
        let names = [topic.to_owned()];
        if self.metadata(Some(&names), AutoCreate::No).is_err() {
            self.bootstrap()?;
            self.metadata(Some(&names), AutoCreate::No)?;
        }
        Ok(())
    }

    /// Returns the cached leader of a partition, or -1 if there is none.
    pub(crate) fn leader(&self, topic: &str, partition: i32) -> i32 {
        let index = usize::try_from(partition).unwrap_or(usize::MAX);
        let leaders = self.leaders.get(topic);
        leaders
            .and_then(|leaders| leaders.get(index))
            .copied()
            .unwrap_or(-1)
    }

    /// Returns the ID of the group's coordinator.
    pub(crate) fn coordinator(&mut self, group: &str) -> Result<i32, ClientError> {
        self.coordinator_within(group, self.options.timeout)
    }

    /// Like [`Cluster::coordinator`], but waits at most `limit` for a coordinator to be elected.
    pub(crate) fn coordinator_within(
        &mut self,
        group: &str,
        limit: Duration,
    ) -> Result<i32, ClientError> {
        self.find_coordinator(CoordinatorType::Group, group, limit)
    }

    /// Returns the ID of the coordinator for a transactional ID.
    pub(crate) fn transaction_coordinator(&mut self, id: &str) -> Result<i32, ClientError> {
        self.find_coordinator(CoordinatorType::Transaction, id, self.options.timeout)
    }

    fn find_coordinator(
        &mut self,
        key_type: CoordinatorType,
        key: &str,
        limit: Duration,
    ) -> Result<i32, ClientError> {
        let (noun, topic, not_found) = match key_type {
            CoordinatorType::Group => ("group", CONSUMER_OFFSETS, ErrorCode::GroupIdNotFound),
            CoordinatorType::Transaction => (
                "transactional id",
                TRANSACTION_STATE,
                ErrorCode::TransactionalIdNotFound,
            ),
        };
        let rejected = |code, message: Option<&str>| {
            ClientError::rejected(format!("{noun} {key}"), code, message)
        };
        // A user who may not describe the internal topic can still look up the coordinator.
        if self.create_internal_topics == AutoCreate::No
            && let Err(error) = self.find_topic(topic)
            && error.code() == Some(ErrorCode::UnknownTopicOrPartition)
        {
            return Err(rejected(
                not_found.code(),
                Some(&format!("there is no such {noun}")),
            ));
        }
        let request = FindCoordinatorRequest {
            key_type: key_type as i8,
            coordinator_keys: vec![key.into()],
            ..Default::default()
        };
        self.with_retries_within(limit, |cluster| {
            let response = cluster.call_any(&request, i16::MAX)?;
            let Some(coordinator) = response.coordinators.first() else {
                return Err(ClientError::Protocol {
                    context: "FindCoordinator".to_owned(),
                    reason: "the response contains no coordinator".to_owned(),
                });
            };
            if coordinator.error_code != 0 {
                let message = coordinator.error_message.as_deref();
                return Err(rejected(coordinator.error_code, message));
            }
            if !cluster.brokers().any(|it| it.id == coordinator.node_id) {
                cluster.refresh_brokers()?;
            }
            Ok(coordinator.node_id)
        })
    }
}

#[cfg(test)]
mod tests {
    use protocol::messages::metadata::MetadataResponseBroker;

    use super::*;

    #[test]
    fn response_with_topics_adds_addresses_but_no_live_brokers() {
        let mut cluster = Cluster::new(Options {
            bootstrap: String::new(),
            cluster_id: Default::default(),
            client_id: "test".to_owned(),
            timeout: Duration::ZERO,
            tls_config: None,
            sasl_credentials: None,
        });
        let mut update = |request: &MetadataRequest, ids: &[i32]| {
            let broker = |&node_id: &i32| MetadataResponseBroker {
                node_id,
                ..Default::default()
            };
            let response = MetadataResponse {
                brokers: ids.iter().map(broker).collect(),
                ..Default::default()
            };
            cluster.update_metadata(request, &response);
            assert!(ids.iter().all(|id| cluster.broker(*id).is_some()));
            cluster.brokers().map(|it| it.id).collect::<Vec<_>>()
        };
        let all_topics = MetadataRequest {
            topics: None,
            ..Default::default()
        };
        assert_eq!(update(&broker_list_request(), &[2, 3]), [2, 3]);
        assert_eq!(update(&all_topics, &[1, 2, 3]), [2, 3]);
        assert_eq!(update(&all_topics, &[1, 2]), [2]);
        assert_eq!(update(&broker_list_request(), &[1, 2]), [1, 2]);
    }
}
