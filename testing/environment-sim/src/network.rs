//! The network model: latency, random faults and network partitions.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::num::NonZeroU32;
use std::time::Duration;

use bytes::Bytes;
use types::Instant;

use crate::{ProcessId, Random};

/// The latency and fault rates of the network.
///
/// As with TCP, a connection never loses, duplicates or reorders data, but it can break or go
/// silent. There is no ordering across connections: a request sent on a broken connection may
/// arrive after its retry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NetworkSettings {
    /// Minimum one-way delay.
    pub delay_min: Duration,
    /// Maximum one-way delay of a normal send.
    pub delay_max: Duration,
    /// Probability that a send is slow.
    pub slow_per_million: u32,
    /// Maximum one-way delay of a slow send.
    pub slow_max: Duration,
    /// Probability that a send breaks its connection. The data in flight is either lost, or
    /// delivered even though the sender sees the connection close.
    pub break_per_million: u32,
    /// Probability that a send makes that direction of the connection drop all further data.
    pub stall_per_million: u32,
    /// Probability that a dial is refused even though the listener is up.
    pub refuse_per_million: u32,
    /// Probability that a dial gets no response.
    pub hang_per_million: u32,
    /// Probability that a send arrives in several parts.
    pub split_per_million: u32,
}

impl Default for NetworkSettings {
    /// A healthy data center network.
    fn default() -> Self {
        Self {
            delay_min: Duration::from_micros(50),
            delay_max: Duration::from_micros(500),
            slow_per_million: 0,
            slow_max: Duration::from_millis(500),
            break_per_million: 0,
            stall_per_million: 0,
            refuse_per_million: 0,
            hang_per_million: 0,
            split_per_million: 50_000,
        }
    }
}

impl NetworkSettings {
    pub(crate) fn delay(&self, random: &mut Random) -> Duration {
        if random.chance(self.slow_per_million) {
            random.between(self.delay_min, self.slow_max)
        } else {
            random.between(self.delay_min, self.delay_max)
        }
    }

    /// Randomly splits a send into parts that arrive separately.
    pub(crate) fn split(&self, mut bytes: Bytes, random: &mut Random) -> Vec<Bytes> {
        let mut parts = Vec::new();
        while bytes.len() > 1 && random.chance(self.split_per_million) {
            let len = 1 + usize::try_from(random.below(bytes.len() as u64 - 1)).unwrap_or(0);
            parts.push(bytes.split_to(len));
        }
        parts.push(bytes);
        parts
    }
}

/// A unit of delivery on a connection.
#[derive(Debug)]
pub(crate) enum Packet {
    Bytes(Bytes),
    /// The sender has closed the connection.
    End,
}

/// The end of a connection that data travels to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Destination {
    Server,
    Client,
}

/// One direction of a connection, with FIFO delivery.
#[derive(Debug, Default)]
pub(crate) struct Direction {
    last_arrival: Instant,
    /// Packets held back by a network partition.
    pub(crate) held_packets: VecDeque<Packet>,
    /// Whether this direction drops everything from now on.
    pub(crate) is_silent: bool,
}

impl Direction {
    /// Returns the arrival time of a packet: `at`, or later if an earlier packet is still in
    /// flight.
    pub(crate) fn reserve_arrival_time(&mut self, at: Instant) -> Instant {
        self.last_arrival = self.last_arrival.max(at);
        self.last_arrival
    }

    pub(crate) fn is_busy(&self, now: Instant) -> bool {
        self.last_arrival > now
    }

    /// Records that everything in flight arrives by `now`.
    pub(crate) fn drain_by(&mut self, now: Instant) {
        self.last_arrival = self.last_arrival.min(now);
    }

    /// Marks this direction as busy for the transmission time of a packet, delaying all later
    /// packets.
    pub(crate) fn occupy_for(&mut self, now: Instant, duration: Duration) {
        self.last_arrival = self.last_arrival.max(now) + duration;
    }
}

/// The injected faults on the routes between processes.
#[derive(Debug, Default)]
pub(crate) struct RouteFaults {
    /// The (sender, receiver) pairs that are partitioned.
    partitioned: BTreeSet<(ProcessId, ProcessId)>,
    /// The (client, server) pairs whose connections are blocked in both directions.
    blocked: BTreeSet<(ProcessId, ProcessId)>,
    /// Bytes per second, by sender and receiver.
    bandwidths: BTreeMap<(ProcessId, ProcessId), NonZeroU32>,
    /// Maximum message size in bytes, by receiver.
    size_limits: BTreeMap<ProcessId, usize>,
}

impl RouteFaults {
    pub(crate) fn partition(&mut self, from: ProcessId, to: ProcessId) {
        self.partitioned.insert((from, to));
    }

    pub(crate) fn block(&mut self, client: ProcessId, server: ProcessId) {
        self.blocked.insert((client, server));
    }

    pub(crate) fn limit_bandwidth(
        &mut self,
        from: ProcessId,
        to: ProcessId,
        bytes_per_second: NonZeroU32,
    ) {
        self.bandwidths.insert((from, to), bytes_per_second);
    }

    pub(crate) fn limit_size(&mut self, to: ProcessId, bytes_max: usize) {
        self.size_limits.insert(to, bytes_max);
    }

    pub(crate) fn is_too_large(&self, to: ProcessId, bytes: usize) -> bool {
        self.size_limits.get(&to).is_some_and(|max| bytes > *max)
    }

    pub(crate) fn heal(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn heal_one_way(&mut self, from: ProcessId, to: ProcessId) {
        self.partitioned.remove(&(from, to));
    }

    /// Returns whether one direction of a connection from `client` to `server` is blocked.
    pub(crate) fn is_blocked(
        &self,
        client: ProcessId,
        server: ProcessId,
        toward: Destination,
    ) -> bool {
        self.partitioned.contains(&route(client, server, toward))
            || self.blocked.contains(&(client, server))
    }

    pub(crate) fn bandwidth(&self, route: (ProcessId, ProcessId)) -> Option<NonZeroU32> {
        self.bandwidths.get(&route).copied()
    }
}

/// Returns the sender and the receiver of one direction of a connection.
pub(crate) fn route(
    client: ProcessId,
    server: ProcessId,
    toward: Destination,
) -> (ProcessId, ProcessId) {
    match toward {
        Destination::Server => (client, server),
        Destination::Client => (server, client),
    }
}
