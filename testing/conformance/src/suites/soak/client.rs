//! A client that authenticates, routes requests to leaders and coordinators, and retries them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt;
use std::time::{Duration, Instant};

use bytes::Bytes;
use codec::{Frame, Text};
use group_workload::RequestFailure;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::{ErrorCode, Request};

use super::topics::Partition;
use super::{Context, NODES, TIMEOUT};
use crate::clients::wire::Connection;

/// Timeout for one request. It is shorter than the longest pause of a node, so that some requests
/// are retried while they are still pending.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// Errors that must never occur, whichever faults the soak test injects.
const FORBIDDEN_ERRORS: [ErrorCode; 7] = [
    ErrorCode::SaslAuthenticationFailed,
    ErrorCode::TopicAuthorizationFailed,
    ErrorCode::GroupAuthorizationFailed,
    ErrorCode::ClusterAuthorizationFailed,
    ErrorCode::TransactionalIdAuthorizationFailed,
    ErrorCode::UnsupportedVersion,
    ErrorCode::CorruptMessage,
];

/// The destination of a request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Route {
    Node(i32),
    Leader(Partition),
    Group(String),
    Transaction(String),
}

/// Why a request failed. An earlier attempt may have taken effect in either case.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Error {
    /// The broker returned this error code.
    Rejected(ErrorCode),
    /// No usable response arrived.
    NoResponse(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rejected(code) => f.write_str(code.name()),
            Self::NoResponse(reason) => f.write_str(reason),
        }
    }
}

pub(super) fn check_error_code(code: i16) -> Result<(), Error> {
    match ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError) {
        ErrorCode::None => Ok(()),
        code => Err(Error::Rejected(code)),
    }
}

/// Returns the only element that a response is expected to contain.
pub(super) fn only_element<T>(elements: impl IntoIterator<Item = T>) -> Result<T, Error> {
    let first = elements.into_iter().next();
    first.ok_or_else(|| Error::NoResponse("the response is empty".to_owned()))
}

/// The newest leader epoch that a client has seen for each partition.
///
/// Kafka's clients ignore metadata with an older epoch (KIP-320). A broker that was paused can
/// still name itself as the leader, and would check sequence numbers against its outdated log.
#[derive(Default)]
struct LeaderEpochs(BTreeMap<Partition, i32>);

impl LeaderEpochs {
    /// Records `epoch`, and returns whether it is at least as new as all epochs seen before.
    fn accept(&mut self, partition: Partition, epoch: i32) -> bool {
        let newest = self.0.entry(partition).or_insert(epoch);
        *newest = epoch.max(*newest);
        epoch == *newest
    }
}

/// The connections of one thread.
pub(super) struct Client<'a> {
    context: &'a Context,
    /// The SASL user, or `None` for the administrator.
    user: Option<&'static str>,
    connections: BTreeMap<i32, Connection>,
    routes: BTreeMap<Route, i32>,
    leader_epochs: LeaderEpochs,
    lookup_count: usize,
    /// Maximum time to keep retrying a request.
    pub(super) retry_timeout: Duration,
    /// Number of requests without a response. A broker may still process them at any later time.
    pub(super) lost_responses: usize,
}

impl<'a> Client<'a> {
    pub(super) fn new(context: &'a Context, user: Option<&'static str>) -> Self {
        Self {
            context,
            user,
            connections: BTreeMap::new(),
            routes: BTreeMap::new(),
            leader_epochs: LeaderEpochs::default(),
            lookup_count: 0,
            retry_timeout: TIMEOUT,
            lost_responses: 0,
        }
    }

    /// Sends a request until `parse` accepts the response or an error is not retriable.
    pub(super) fn call<R: Request, T>(
        &mut self,
        route: &Route,
        version: i16,
        request: &R,
        parse: impl Fn(R::Response) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let deadline = Instant::now() + self.retry_timeout;
        loop {
            let response = self
                .resolve(route)
                .and_then(|node| self.send(node, version, request));
            let error = match response.and_then(&parse) {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            self.routes.remove(route);
            if let Error::Rejected(code) = error {
                if FORBIDDEN_ERRORS.contains(&code) {
                    self.context
                        .fail(format!("{} to {route:?} failed with {error}", R::NAME));
                }
                if !code.is_retriable() && code != ErrorCode::ConcurrentTransactions {
                    self.context
                        .increment_counter(&format!("{} errors {error}", R::NAME));
                    return Err(error);
                }
            }
            if Instant::now() > deadline || self.context.has_failed() {
                return Err(error);
            }
            std::thread::sleep(RETRY_BACKOFF);
        }
    }

    fn send<R: Request>(
        &mut self,
        node: i32,
        version: i16,
        request: &R,
    ) -> Result<R::Response, Error> {
        self.connection_to(node)?
            .call(version, request)
            .map_err(|reason| {
                self.connections.remove(&node);
                self.lost_responses += 1;
                Error::NoResponse(reason)
            })
    }

    /// Sends an encoded request once, without retries.
    pub(super) fn send_encoded(
        &mut self,
        node: i32,
        request: Frame,
    ) -> Result<Bytes, RequestFailure> {
        let connection = self.connection_to(node);
        let connection = connection.map_err(|_| RequestFailure::NotSent)?;
        connection.call_encoded(request).map_err(|_| {
            self.connections.remove(&node);
            RequestFailure::Unanswered
        })
    }

    fn connection_to(&mut self, node: i32) -> Result<&mut Connection, Error> {
        Ok(match self.connections.entry(node) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(connect(self.context, node, self.user)?),
        })
    }

    fn resolve(&mut self, route: &Route) -> Result<i32, Error> {
        if let Some(node) = self.routes.get(route) {
            return Ok(*node);
        }
        self.lookup_count += 1;
        let bootstrap = NODES[self.lookup_count % NODES.len()];
        let node = match route {
            Route::Node(node) => *node,
            Route::Leader(partition) => self.find_leader(bootstrap, *partition)?,
            Route::Group(group) => self.find_coordinator(bootstrap, 0, group)?,
            Route::Transaction(id) => self.find_coordinator(bootstrap, 1, id)?,
        };
        self.routes.insert(route.clone(), node);
        Ok(node)
    }

    fn find_leader(&mut self, bootstrap: i32, partition: Partition) -> Result<i32, Error> {
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic {
                name: Some(Text::from(partition.topic.name)),
                ..MetadataRequestTopic::default()
            }]),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let topic = only_element(self.send(bootstrap, 12, &request)?.topics)?;
        check_error_code(topic.error_code)?;
        let mut partitions = topic.partitions.iter();
        let metadata = partitions.find(|metadata| {
            metadata.partition_index == partition.index && metadata.leader_id >= 0
        });
        metadata
            .filter(|metadata| self.leader_epochs.accept(partition, metadata.leader_epoch))
            .map(|metadata| metadata.leader_id)
            .ok_or(Error::Rejected(ErrorCode::LeaderNotAvailable))
    }

    fn find_coordinator(&mut self, bootstrap: i32, key_type: i8, key: &str) -> Result<i32, Error> {
        let request = FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec![Text::from(key)],
            ..FindCoordinatorRequest::default()
        };
        let coordinator = only_element(self.send(bootstrap, 4, &request)?.coordinators)?;
        check_error_code(coordinator.error_code).map(|()| coordinator.node_id)
    }
}

fn connect(context: &Context, node: i32, user: Option<&str>) -> Result<Connection, Error> {
    let addresses = match user {
        Some(_) => &context.deployment.sasl_addresses,
        None => &context.deployment.admin_addresses,
    };
    let address = usize::try_from(node)
        .ok()
        .and_then(|node| addresses.get(node));
    let address =
        address.ok_or_else(|| Error::NoResponse(format!("node {node} does not exist")))?;
    let mut connection = match user {
        Some(_) => Connection::open_tls(address, REQUEST_TIMEOUT, context.deployment.tls.clone()),
        None => Connection::open_with_timeout(address, REQUEST_TIMEOUT),
    }
    .map_err(Error::NoResponse)?;
    if let Some(user) = user {
        let handshake = SaslHandshakeRequest {
            mechanism: Text::from("PLAIN"),
        };
        check_error_code(
            connection
                .call(1, &handshake)
                .map_err(Error::NoResponse)?
                .error_code,
        )?;
        let authenticate = SaslAuthenticateRequest {
            auth_bytes: format!("\0{user}\0{user}-secret").into(),
        };
        check_error_code(
            connection
                .call(1, &authenticate)
                .map_err(Error::NoResponse)?
                .error_code,
        )?;
    }
    Ok(connection)
}

#[cfg(test)]
mod tests {
    use protocol::Uuid;

    use super::super::topics::TABLE;
    use super::*;

    #[test]
    fn metadata_with_older_leader_epoch_is_ignored() {
        let partitions: Vec<_> = TABLE.partitions(Uuid::default()).collect();
        let mut epochs = LeaderEpochs::default();
        assert!(epochs.accept(partitions[0], 14));
        assert!(!epochs.accept(partitions[0], 13));
        assert!(epochs.accept(partitions[0], 14));
        assert!(epochs.accept(partitions[1], 13));
    }
}
