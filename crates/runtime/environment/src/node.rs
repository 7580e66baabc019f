//! The [`Node`] trait, and the requests, events and outputs that pass between a node and its
//! driver.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;
use types::{BrokerId, Instant, Now, Principal};

use crate::{
    Call, CallError, CallId, File, Job, Lane, Response, Role, StoreCall, StoreCallId, StoreError,
    StoreResponse, ZookeeperEvent, ZookeeperRequest,
};

/// Identifies an accepted connection. IDs are never reused within a process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnectionId(pub u64);

/// Identifies a request. A connection sends its responses in `sequence` order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId {
    pub connection: ConnectionId,
    /// The request's position on its connection, starting at zero.
    pub sequence: u64,
}

/// Describes the client of an accepted connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnectionInfo {
    pub id: ConnectionId,
    /// Name of the listener that accepted it, such as `PLAINTEXT`.
    pub listener: Arc<str>,
    /// Whether requests reserved for brokers and controllers are accepted. True on the inter-broker
    /// and controller listeners.
    pub privileged: bool,
    /// The client's address, without the port.
    pub host: Arc<str>,
    pub principal: Arc<Principal>,
    pub authentication: AuthenticationState,
}

impl ConnectionInfo {
    /// Describes an anonymous client on a listener without SASL.
    #[must_use]
    pub fn anonymous(
        id: ConnectionId,
        listener: Arc<str>,
        privileged: bool,
        host: Arc<str>,
    ) -> Self {
        Self {
            id,
            listener,
            privileged,
            host,
            principal: Arc::new(Principal::anonymous()),
            authentication: AuthenticationState::NotNeeded,
        }
    }

    /// Returns whether the client may send delegation token requests. It must have authenticated
    /// with SASL or a certificate, and not with a token.
    #[must_use]
    pub fn may_request_tokens(&self) -> bool {
        let is_identified = match self.authentication {
            AuthenticationState::Authenticated { .. } => true,
            AuthenticationState::NotNeeded => *self.principal != Principal::anonymous(),
            AuthenticationState::OwnProcess | AuthenticationState::Pending => false,
        };
        is_identified && !self.principal.token_authenticated
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AuthenticationState {
    /// The listener does not use SASL. The principal comes from the client certificate, or is
    /// anonymous.
    NotNeeded,
    /// The client is in this process.
    OwnProcess,
    /// The listener uses SASL and the client has not authenticated yet. Only SASL and ApiVersions
    /// requests are allowed.
    Pending,
    /// The client has authenticated with SASL.
    Authenticated {
        mechanism: &'static str,
        /// The deadline for re-authentication.
        until: Instant,
    },
}

/// The immediate result of handling a request.
#[derive(Debug)]
pub enum Reply {
    /// Send this response.
    Now(Frame),
    /// Authentication succeeded. Send the response and use this principal for later requests.
    Authenticated(Frame, Arc<Principal>, AuthenticationState),
    /// Authentication failed for the given reason. Send the response and close the connection,
    /// after a delay that slows down password guessing.
    AuthenticationFailed(Frame, String),
    /// The response will follow as an [`Output::Reply`].
    Later,
    /// Like [`Reply::Later`], but also releases the request's memory, because the node has dropped
    /// its buffer. The node may also send this as an [`Output::Reply`] before the response.
    Parked {
        /// The memory that the waiting request still uses.
        held_bytes: usize,
    },
    /// The request has no response, as with `acks=0`.
    Never,
    /// The client has exceeded a quota. Send the response, if any, and mute the connection for this
    /// duration.
    Throttled(Option<Frame>, Duration),
    /// Close the connection, because the request is malformed or not allowed.
    Close(String),
}

/// Identifies a flush or another disk job. Assigned by the node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct JobId(pub u64);

/// Limits on new connections per second. `None` means unlimited.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ConnectionRates {
    /// `quota.window.num`: the number of windows over which rates are measured.
    pub window_count: u32,
    /// `quota.window.size.seconds`: the length of each window.
    pub window: Duration,
    /// `max.connection.creation.rate`, across all listeners.
    pub node_rate: Option<f64>,
    /// `max.connection.creation.rate` overrides, by listener name.
    pub by_listener: BTreeMap<String, f64>,
    /// `connection_creation_rate` quotas for specific addresses.
    pub by_address: BTreeMap<IpAddr, f64>,
    /// The default `connection_creation_rate` for every other address.
    pub address_default: Option<f64>,
}

/// Selects a set of outgoing connections to one peer, regardless of endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConnectionSelector {
    pub peer: BrokerId,
    pub role: Role,
    /// The lane, or `None` for all lanes.
    pub lane: Option<Lane>,
}

impl ConnectionSelector {
    /// Returns whether the given connection is selected.
    #[must_use]
    pub fn contains(self, peer: BrokerId, role: Role, lane: Lane) -> bool {
        self.peer == peer && self.role == role && self.lane.is_none_or(|only| only == lane)
    }
}

/// An action that a node requests from its driver.
#[derive(Debug)]
pub enum Output {
    /// Complete a request that returned [`Reply::Later`]. The reply must not be `Reply::Later`
    /// again.
    Reply(RequestId, Reply),
    /// Send a request to another node. Completes with exactly one [`Event::CallCompleted`].
    Call(Call),
    /// Close outgoing connections. Their calls end with [`CallError::Disconnected`], and later
    /// calls open new connections.
    Disconnect(ConnectionSelector),
    /// Look up a host name in the background, so that a later call does not depend on a name
    /// server.
    Resolve(String),
    /// Flush these files on another thread. Completes with exactly one [`Event::JobCompleted`].
    Flush(JobId, Vec<Arc<dyn File>>),
    /// Run a job on another thread, without delaying flushes. Completes with exactly one
    /// [`Event::JobCompleted`], which is delivered on that thread.
    Run(JobId, Arc<dyn Job>),
    /// Continue on the node's background thread, which serves no connection, timer or flush.
    /// Completes with exactly one successful [`Event::JobCompleted`], which is delivered on that
    /// thread.
    Defer(JobId),
    /// Send a request to the object store. Completes with exactly one [`Event::StoreCompleted`],
    /// which is delivered on a thread that serves no connection, timer or flush.
    Store(StoreCall),
    Zookeeper(ZookeeperRequest),
    /// Limit the number of open connections across all of the node's listeners.
    LimitConnections {
        /// `max.connections`.
        total: usize,
        /// `max.connections.per.ip`.
        per_ip: usize,
        /// `max.connections.per.ip.overrides`, by address or host name.
        per_ip_overrides: BTreeMap<String, usize>,
    },
    LimitConnectionRates(ConnectionRates),
    /// Call [`Node::tick`] no later than this.
    WakeAt(Instant),
    /// The node has started to serve clients. A broker emits this once.
    Ready,
    /// Exit the process with this fatal error message.
    Exit(String),
    /// The shutdown requested by [`Event::Stop`] is complete, and the process may exit.
    Stopped,
}

/// A notification from the driver to a node.
#[derive(Debug)]
pub enum Event {
    /// A call received its response or failed.
    CallCompleted(CallId, Result<Response, CallError>),
    /// A flush or another job finished.
    JobCompleted(JobId, io::Result<()>),
    /// A request to the object store finished.
    StoreCompleted(StoreCallId, Result<StoreResponse, StoreError>),
    /// An accepted connection closed, so its pending responses are no longer needed.
    Disconnected(ConnectionId),
    Zookeeper(ZookeeperEvent),
    /// Begin a graceful shutdown: transfer leadership, flush, write the clean shutdown marker, then
    /// emit [`Output::Stopped`]. Requests and calls continue until then.
    Stop,
}

/// A broker, controller or client that a driver runs. It is shared between threads and does not
/// depend on an async runtime.
///
/// A node may read and write files directly, but requests anything else that could block through an
/// [`Output`]. The driver calls [`Node::tick`] when a `WakeAt` is due. The requests of a connection
/// arrive in order, on one thread at a time.
pub trait Node: Send + Sync {
    /// Handles a request (header and body, without the length prefix). The default implementation,
    /// meant for clients, closes the connection.
    fn handle(
        &self,
        _now: Now,
        _from: &ConnectionInfo,
        _id: RequestId,
        _request: Bytes,
        _out: &mut Vec<Output>,
    ) -> Reply {
        Reply::Close("clients take no requests".into())
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>);

    /// Runs the timers that are due. Also called once at startup, before any request.
    fn tick(&self, now: Now, out: &mut Vec<Output>);
}
