//! Simulated processes, their nodes and their connections.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use environment::{Endpoint, Node, Output};
use peers::{NodeCredentials, Peer, PeerKey, VersionCache};
use server::{Budget, Connection};
use types::Instant;

use crate::names::Address;
use crate::network::Direction;
use crate::simulation::{SimEvent, Threads};
use crate::{SimClock, SimDisk, SimEntropy};

/// Identifies a process, which has its own machine and can crash and restart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ProcessId(pub usize);

impl fmt::Display for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "p{}", self.0)
    }
}

/// The environment of a simulated process. The disk belongs to the machine and outlives the
/// process.
#[derive(Clone, Debug)]
pub struct SimEnvironment {
    pub clock: SimClock,
    pub disk: SimDisk,
    /// Seeded differently for each start.
    pub entropy: SimEntropy,
}

/// A listener of a simulated node.
#[derive(Clone, Debug)]
pub struct SimListener {
    /// Name of the listener, such as `PLAINTEXT`.
    pub name: Arc<str>,
    /// The endpoint that other nodes dial.
    pub endpoint: Endpoint,
    /// Whether requests reserved for brokers and controllers are accepted.
    pub privileged: bool,
    /// Whether clients must authenticate with SASL.
    pub has_sasl: bool,
}

pub struct NodeSpec {
    /// The name in the trace. A node named `controller` runs on the control thread.
    pub name: &'static str,
    pub node: Arc<dyn Node>,
    /// The outputs produced while the node was created.
    pub initial_outputs: Vec<Output>,
    pub listeners: Vec<SimListener>,
}

pub(crate) type LinkId = u64;

pub(crate) struct RunningNode {
    /// The name in the trace, `process/node`.
    pub(crate) name: Arc<str>,
    pub(crate) node: Arc<dyn Node>,
    pub(crate) listeners: Vec<SimListener>,
    pub(crate) next_tick_at: Instant,
    /// The time of the last tick, and the number of repeated ticks at that instant.
    pub(crate) last_tick: (Instant, u32),
    pub(crate) peers: BTreeMap<PeerKey, OutgoingConnection>,
    pub(crate) versions: VersionCache,
    pub(crate) is_stopping: bool,
    pub(crate) stopped: bool,
}

pub(crate) struct OutgoingConnection {
    pub(crate) state_machine: Peer,
    pub(crate) link: Option<LinkId>,
    /// The number of the latest connection attempt, so that the result of an abandoned one is
    /// ignored.
    pub(crate) dial_number: u64,
    /// The address of the last dial.
    pub(crate) address: Address,
    pub(crate) next_poll_at: Instant,
}

/// A process, whether running or not.
pub(crate) struct Process {
    pub(crate) name: String,
    pub(crate) clock: SimClock,
    pub(crate) disk: SimDisk,
    pub(crate) nodes: Vec<RunningNode>,
    /// Number of times the process has started. Events from before a restart are discarded.
    pub(crate) run: u64,
    pub(crate) machine_is_up: bool,
    /// The process handles no events until this time, because it is paused or slow.
    pub(crate) busy_until: Instant,
    /// Events that arrived while the process was busy, in order.
    pub(crate) queued_events: VecDeque<SimEvent>,
    /// Whether a `Resume` event is scheduled.
    pub(crate) is_resume_scheduled: bool,
    pub(crate) threads: Threads,
    /// The time that the process takes to handle each event.
    pub(crate) slowness: Duration,
    pub(crate) memory_budget: Arc<Budget>,
    pub(crate) exit_reason: Option<String>,
    /// The credentials with which this process authenticates to other processes.
    pub(crate) credentials: NodeCredentials,
}

impl Process {
    pub(crate) fn is_running(&self) -> bool {
        !self.nodes.is_empty()
    }
}

/// Identifies a node within one run of its process, from a start to the next crash or exit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct NodeId {
    pub(crate) process: ProcessId,
    pub(crate) run: u64,
    pub(crate) node: usize,
}

pub(crate) struct Link {
    pub(crate) client: NodeId,
    pub(crate) key: PeerKey,
    pub(crate) server: NodeId,
    pub(crate) state_machine: Connection,
    /// Whether the server has closed the connection, although the client may not know yet.
    pub(crate) closed: bool,
    /// Bytes that have arrived but that the connection has not read yet.
    pub(crate) unread_bytes: Vec<u8>,
    pub(crate) to_server: Direction,
    pub(crate) to_client: Direction,
    pub(crate) next_poll_at: Instant,
}
