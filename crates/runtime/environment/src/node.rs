//! What a driver runs: a node takes requests, events and time, and answers with replies and outputs.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;
use types::{BrokerId, Instant, Now, Principal};

use crate::{
    Call, CallError, CallId, EnsembleEvent, EnsembleRequest, File, Job, Lane, Response, Role,
};

/// One accepted connection, never used again in the life of the process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnectionId(pub u64);

/// One request: the connection that it came on and its place there. Replies leave in the order of `sequence`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId {
    /// Where it came from.
    pub connection: ConnectionId,
    /// Counted from zero for each connection.
    pub sequence: u64,
}

/// What is known of the other end of an accepted connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnectionInfo {
    /// The connection.
    pub id: ConnectionId,
    /// Name of the listener that accepted it, such as `PLAINTEXT`.
    pub listener: Arc<str>,
    /// Whether requests that only brokers and controllers may send are accepted here: true on the inter-broker and controller
    /// listeners.
    pub privileged: bool,
    /// Address of the other end, without the port.
    pub host: Arc<str>,
    /// Who the other end is.
    pub principal: Arc<Principal>,
    /// What proves it.
    pub login: LoginState,
}

impl ConnectionInfo {
    /// Somebody who has not said who it is, at a listener that does not ask.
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
            login: LoginState::NotNeeded,
        }
    }

    /// Whether the other end may ask for delegation tokens: it logged in or showed a certificate, and has not used a token for that.
    #[must_use]
    pub fn may_ask_for_tokens(&self) -> bool {
        let is_identified = match self.login {
            LoginState::Proven { .. } => true,
            LoginState::NotNeeded => *self.principal != Principal::anonymous(),
            LoginState::OwnProcess | LoginState::Missing => false,
        };
        is_identified && !self.principal.token_authenticated
    }
}

/// What proves who the other end of a connection is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LoginState {
    /// The listener asks for no login. Who shows a certificate has its name, and everybody else is anonymous.
    NotNeeded,
    /// The other end is in this process.
    OwnProcess,
    /// The listener has SASL, and nobody has logged in. Only a login and the question for versions are allowed.
    Missing,
    /// It logged in by SASL.
    Proven {
        /// The mechanism, by its name.
        mechanism: &'static str,
        /// When it has to log in again.
        until: Instant,
    },
}

/// What becomes of a request at once.
#[derive(Debug)]
pub enum Reply {
    /// The answer.
    Now(Frame),
    /// The answer to a login, and who the other end is from now on.
    Identified(Frame, Arc<Principal>, LoginState),
    /// The answer to a login that failed, and why. The connection ends behind it, after a moment that makes guessing slow.
    Refused(Frame, String),
    /// The answer follows as [`Output::Reply`].
    Later,
    /// Like [`Reply::Later`], but the node has dropped the request's buffer. It may also be sent as
    /// an [`Output::Reply`] ahead of the response.
    Parked {
        /// The memory that the waiting request still uses.
        held_bytes: usize,
    },
    /// There will be none, as for `acks=0`.
    Never,
    /// The answer, if there is one, to a client that is above a quota: nothing more is taken from it for this time.
    Throttled(Option<Frame>, Duration),
    /// The connection is to be closed: what arrived is not the protocol, or not allowed.
    Close(String),
}

/// One flush or other job on a disk, counted by the node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct JobId(pub u64);

/// How many connections a node accepts in a second; none for no limit.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ConnectionRates {
    /// `quota.window.num`: how many windows the rates are measured over.
    pub window_count: u32,
    /// `quota.window.size.seconds`: how long each is.
    pub window: Duration,
    /// `max.connection.creation.rate`, over all listeners.
    pub all: Option<f64>,
    /// The same of single listeners, by their names.
    pub by_listener: BTreeMap<String, f64>,
    /// `connection_creation_rate` of single addresses.
    pub by_address: BTreeMap<IpAddr, f64>,
    /// `connection_creation_rate` of each other address.
    pub per_address: Option<f64>,
}

/// Selects outgoing connections to one peer, at any of its endpoints.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Connections {
    /// The peer's node id.
    pub peer: BrokerId,
    /// The role in which the peer is called.
    pub role: Role,
    /// The lane, or `None` for all lanes.
    pub lane: Option<Lane>,
}

impl Connections {
    /// Returns whether the given connection is selected.
    #[must_use]
    pub fn contains(self, peer: BrokerId, role: Role, lane: Lane) -> bool {
        self.peer == peer && self.role == role && self.lane.is_none_or(|only| only == lane)
    }
}

/// What a node wants done.
#[derive(Debug)]
pub enum Output {
    /// Answer a request that was left with [`Reply::Later`]; `Reply::Later` must not be used for it.
    Reply(RequestId, Reply),
    /// Ask another node. Ends with exactly one [`Event::Called`].
    Call(Call),
    /// Close outgoing connections. Their calls end with [`CallError::Disconnected`], and later calls
    /// open new connections.
    Disconnect(Connections),
    /// Look up a host name in the background, so that a later call does not depend on a name server.
    Resolve(String),
    /// Flush these files off the calling thread. Ends with exactly one [`Event::Ran`].
    Flush(JobId, Vec<Arc<dyn File>>),
    /// Run a job off the calling thread; no flush waits for it. Ends with exactly one [`Event::Ran`],
    /// which is delivered on the thread of the job.
    Run(JobId, Arc<dyn Job>),
    /// Continue on the node's background thread, which serves no connection, timer or flush. Ends
    /// with exactly one successful [`Event::Ran`], which is delivered on that thread.
    Defer(JobId),
    /// Ask the ZooKeeper ensemble that the cluster is kept in.
    Ensemble(EnsembleRequest),
    /// Accept no more connections than these, over all listeners of the node.
    LimitConnections {
        /// `max.connections`.
        total: usize,
        /// `max.connections.per.ip`.
        per_ip: usize,
        /// `max.connections.per.ip.overrides`: other limits, by address or host name.
        per_ip_overrides: BTreeMap<String, usize>,
    },
    /// Accept connections no faster than this.
    LimitConnectionRates(ConnectionRates),
    /// Call [`Node::tick`] no later than this.
    WakeAt(Instant),
    /// Clients are served from now on. A broker says so once.
    Ready,
    /// End the process with this message: it cannot go on.
    Exit(String),
    /// The answer to [`Event::Stop`]: nothing is left to do, the process may end.
    Stopped,
}

/// What happened outside.
#[derive(Debug)]
pub enum Event {
    /// A call ended: the response, or why there is none.
    Called(CallId, Result<Response, CallError>),
    /// A flush or another job ended.
    Ran(JobId, io::Result<()>),
    /// An accepted connection ended: nobody waits for its answers.
    Disconnected(ConnectionId),
    /// The ZooKeeper ensemble says something.
    Ensemble(EnsembleEvent),
    /// The process is asked to end: transfer leadership, flush, mark the stop clean, then answer [`Output::Stopped`]. Requests and
    /// calls go on until then.
    Stop,
}

/// A broker or controller as its driver sees it: runtime-free, shared between threads.
///
/// A node never waits: it may write to and read from the disk port, everything else is an [`Output`]. The driver calls
/// [`Node::tick`] when a `WakeAt` is due; the requests of one connection come in their order, from one thread at a time.
pub trait Node: Send + Sync {
    /// Handles one request: header and body, without the length prefix. A client's node takes none, and closes the connection.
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

    /// Takes in one event.
    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>);

    /// Does what is due. Called once at the start, before any request.
    fn tick(&self, now: Now, out: &mut Vec<Output>);
}
