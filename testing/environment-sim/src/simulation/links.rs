//! Established connections: data delivery, connection failures, and the server side.

use std::time::Duration;

use bytes::Bytes;
use environment::{AuthenticationState, ConnectionId, ConnectionInfo, Event};
use peers::PeerKey;
use server::Connection;
use types::Instant;

use super::calls::take_next_chunk;
use super::{ReadyConnection, SimEvent, Simulation};
use crate::network::{Destination, Direction, Packet, route};
use crate::process::{Link, LinkId, NodeId};
use crate::{Crash, ProcessId};

/// The unit in which data arrives on a route with limited bandwidth.
const PACKET_BYTES: usize = 4 << 10;

impl Link {
    fn direction(&mut self, toward: Destination) -> &mut Direction {
        match toward {
            Destination::Server => &mut self.to_server,
            Destination::Client => &mut self.to_client,
        }
    }

    fn route(&self, toward: Destination) -> (ProcessId, ProcessId) {
        route(self.client.process, self.server.process, toward)
    }
}

impl Simulation {
    pub(super) fn accept(&mut self, client: NodeId, key: PeerKey, server: NodeId) -> LinkId {
        let id = self.next_link;
        self.next_link += 1;
        let process = self.process(server.process);
        let listener = process.nodes.get(server.node).and_then(|node| {
            node.listeners
                .iter()
                .find(|listener| listener.endpoint == key.endpoint)
        });
        let login = match listener.is_some_and(|listener| listener.has_sasl) {
            _ if client.process == server.process => AuthenticationState::OwnProcess,
            true => AuthenticationState::Pending,
            false => AuthenticationState::NotNeeded,
        };
        let info = ConnectionInfo {
            authentication: login,
            ..ConnectionInfo::anonymous(
                ConnectionId(id),
                listener.map_or_else(|| "".into(), |listener| listener.name.clone()),
                listener.is_some_and(|listener| listener.privileged),
                self.process(client.process).name.as_str().into(),
            )
        };
        let limits = self.connection_limits.clone();
        let now = process.clock.to_local_time(self.now);
        let machine = Connection::new(info, limits, process.memory_budget.clone(), now);
        let link = Link {
            client,
            key,
            server,
            state_machine: machine,
            closed: false,
            unread_bytes: Vec::new(),
            to_server: Direction::default(),
            to_client: Direction::default(),
            next_poll_at: Instant::NEVER,
        };
        self.links.insert(id, link);
        self.ready_connections.push_back(ReadyConnection::Link(id));
        id
    }

    /// Sends bytes, or closes the connection if `bytes` is `None`.
    pub(super) fn send(&mut self, id: LinkId, toward: Destination, bytes: Option<Bytes>) {
        let now = self.now;
        let Some(link) = self.links.get_mut(&id) else {
            return;
        };
        let network = &self.settings.network;
        let same_process = link.client.process == link.server.process;
        if bytes.is_some() && !same_process && self.random.chance(network.break_per_million) {
            self.trace.add_line(now, &format_args!("link {id} breaks"));
            match self.random.below(2) {
                0 => self.break_link(id),
                _ if toward == Destination::Server => self.break_for_client(id, bytes),
                _ => self.break_for_server(id),
            }
            return;
        }
        let (size, receiver) = (bytes.as_ref().map_or(0, Bytes::len), link.route(toward).1);
        let stalls = !same_process
            && (self.random.chance(network.stall_per_million)
                || self.route_faults.is_too_large(receiver, size));
        let direction = link.direction(toward);
        if stalls && !direction.is_silent {
            direction.is_silent = true;
            let way = match toward {
                Destination::Server => "to",
                Destination::Client => "from",
            };
            self.trace.add_line(
                now,
                &format_args!("link {id} falls silent {way} its server"),
            );
        }
        if direction.is_silent {
            return;
        }
        let packets = match bytes {
            Some(bytes) => network
                .split(bytes, &mut self.random)
                .into_iter()
                .map(Packet::Bytes)
                .collect(),
            None => vec![Packet::End],
        };
        for packet in packets {
            self.transmit_packet(id, toward, packet);
        }
    }

    /// Schedules the delivery of a packet, splitting it further if the bandwidth is limited.
    pub(super) fn transmit_packet(&mut self, id: LinkId, toward: Destination, payload: Packet) {
        match (self.time_per_byte(id, toward), payload) {
            (Some(time_per_byte), Packet::Bytes(mut bytes)) => {
                while !bytes.is_empty() {
                    let chunk = bytes.split_to(bytes.len().min(PACKET_BYTES));
                    let duration = time_per_byte * u32::try_from(chunk.len()).unwrap_or(u32::MAX);
                    if let Some(link) = self.links.get_mut(&id) {
                        link.direction(toward).occupy_for(self.now, duration);
                    }
                    self.schedule_arrival(id, toward, Packet::Bytes(chunk));
                }
            }
            (_, payload) => self.schedule_arrival(id, toward, payload),
        }
    }

    /// Returns the transmission time of one byte, or `None` if the bandwidth is not limited.
    ///
    /// The bandwidth is divided equally among the connections that are busy on the route when a
    /// message is sent. The message keeps its share until it is delivered.
    fn time_per_byte(&self, id: LinkId, toward: Destination) -> Option<Duration> {
        let route = self.links.get(&id)?.route(toward);
        let bytes_per_second = self.route_faults.bandwidth(route)?;
        let is_busy = |link: &Link| {
            (link.route(Destination::Server) == route && link.to_server.is_busy(self.now))
                || (link.route(Destination::Client) == route && link.to_client.is_busy(self.now))
        };
        let others = self
            .links
            .iter()
            .filter(|(other, link)| **other != id && is_busy(link));
        let shares = u32::try_from(others.count() + 1).unwrap_or(u32::MAX);
        Some(Duration::from_secs(1) * shares / bytes_per_second.get())
    }

    /// Immediately delivers, in order, the packets that are in flight on routes with limited
    /// bandwidth.
    pub(super) fn expedite_limited_routes(&mut self) {
        let mut scheduled = std::mem::take(&mut self.event_queue).into_vec();
        for std::cmp::Reverse(next) in &mut scheduled {
            let (id, toward) = match next.event {
                SimEvent::ToServer(id, _) => (id, Destination::Server),
                SimEvent::ToClient(id, _) => (id, Destination::Client),
                _ => continue,
            };
            if let Some(link) = self.links.get_mut(&id)
                && self.route_faults.bandwidth(link.route(toward)).is_some()
            {
                link.direction(toward).drain_by(self.now);
                next.at = self.now;
            }
        }
        self.event_queue = scheduled.into();
    }

    fn schedule_arrival(&mut self, id: LinkId, toward: Destination, packet: Packet) {
        let Some(link) = self.links.get_mut(&id) else {
            return;
        };
        let direction = link.direction(toward);
        let at = direction
            .reserve_arrival_time(self.now + self.settings.network.delay(&mut self.random));
        let event = match toward {
            Destination::Server => SimEvent::ToServer(id, packet),
            Destination::Client => SimEvent::ToClient(id, packet),
        };
        self.schedule(at, event);
    }

    /// Breaks a connection so that the client sees it close while its request is still delivered.
    fn break_for_client(&mut self, id: LinkId, bytes: Option<Bytes>) {
        for packet in bytes.map(Packet::Bytes).into_iter().chain([Packet::End]) {
            self.transmit_packet(id, Destination::Server, packet);
        }
        if let Some(link) = self.links.get_mut(&id) {
            link.to_client.is_silent = true;
            let (client, key) = (link.client, link.key.clone());
            self.deliver_to_client(id, client, &key, None);
        }
    }

    /// Breaks a connection at the server. The response is lost, and the client sees the close
    /// later.
    fn break_for_server(&mut self, id: LinkId) {
        if let Some(link) = self.links.get_mut(&id) {
            link.closed = true;
            let server = link.server;
            self.transmit_packet(id, Destination::Client, Packet::End);
            self.deliver_event(server, Event::Disconnected(ConnectionId(id)));
        }
    }

    /// Closes both ends of a connection immediately, losing the data in flight.
    pub(super) fn break_link(&mut self, id: LinkId) {
        let Some(link) = self.links.remove(&id) else {
            return;
        };
        self.deliver_to_client(id, link.client, &link.key, None);
        self.deliver_event(link.server, Event::Disconnected(ConnectionId(id)));
    }

    /// Handles the crash of one end of a link. The other end is notified unless the whole machine
    /// has crashed.
    pub(super) fn on_endpoint_crash(&mut self, id: LinkId, dead: ProcessId, crash: Crash) {
        let Some(link) = self.links.get(&id) else {
            return;
        };
        let (client, server) = (link.client.process, link.server.process);
        if client == server {
            self.links.remove(&id);
        } else if crash == Crash::Process {
            if server == dead {
                self.mark_closed(id);
            }
            let toward = if client == dead {
                Destination::Server
            } else {
                Destination::Client
            };
            self.send(id, toward, None);
        }
        // Otherwise the link stays open, and the surviving end must time out.
    }

    fn mark_closed(&mut self, id: LinkId) {
        if let Some(link) = self.links.get_mut(&id) {
            link.closed = true;
        }
    }

    /// Returns the packet if it can be delivered. Otherwise queues it until the partition heals.
    fn hold_if_partitioned(
        &mut self,
        id: LinkId,
        toward: Destination,
        packet: Packet,
    ) -> Option<Packet> {
        let link = self.links.get_mut(&id)?;
        let is_partitioned =
            self.route_faults
                .is_blocked(link.client.process, link.server.process, toward);
        let direction = link.direction(toward);
        if is_partitioned || !direction.held_packets.is_empty() {
            direction.held_packets.push_back(packet);
            return None;
        }
        Some(packet)
    }

    /// Sends the held packets on routes that are no longer partitioned.
    pub(super) fn release_held_packets(&mut self) {
        let ids: Vec<LinkId> = self.links.keys().copied().collect();
        for id in ids {
            for toward in [Destination::Server, Destination::Client] {
                let Some(link) = self.links.get_mut(&id) else {
                    continue;
                };
                if self
                    .route_faults
                    .is_blocked(link.client.process, link.server.process, toward)
                {
                    continue;
                }
                for packet in std::mem::take(&mut link.direction(toward).held_packets) {
                    self.transmit_packet(id, toward, packet);
                }
            }
        }
    }

    pub(super) fn on_to_server(&mut self, id: LinkId, packet: Packet) {
        let Some(packet) = self.hold_if_partitioned(id, Destination::Server, packet) else {
            return;
        };
        let Some(link) = self.links.get_mut(&id) else {
            return;
        };
        let (server, client, key) = (link.server, link.client, link.key.clone());
        match packet {
            _ if link.closed => {}
            Packet::Bytes(bytes) => {
                link.unread_bytes.extend_from_slice(&bytes);
                if self.node(server).is_none() {
                    // A restarted machine does not know the connection and resets it.
                    if self.process(server.process).machine_is_up {
                        self.links.remove(&id);
                        self.deliver_to_client(id, client, &key, None);
                    }
                    return;
                }
                self.ready_connections.push_back(ReadyConnection::Link(id));
            }
            Packet::End => {
                self.links.remove(&id);
                self.deliver_event(server, Event::Disconnected(ConnectionId(id)));
            }
        }
    }

    pub(super) fn on_to_client(&mut self, id: LinkId, packet: Packet) {
        let Some(packet) = self.hold_if_partitioned(id, Destination::Client, packet) else {
            return;
        };
        let Some(link) = self.links.get(&id) else {
            return;
        };
        let (client, key, server) = (link.client, link.key.clone(), link.server);
        if self.node(client).is_none() {
            // A restarted machine does not know the connection and resets it.
            if self.process(client.process).machine_is_up {
                self.links.remove(&id);
                self.deliver_event(server, Event::Disconnected(ConnectionId(id)));
            }
            return;
        }
        match packet {
            Packet::Bytes(bytes) => self.deliver_to_client(id, client, &key, Some(&bytes)),
            Packet::End => {
                self.links.remove(&id);
                self.deliver_to_client(id, client, &key, None);
            }
        }
    }

    /// Lets the server side read, handle requests and send responses until it makes no more
    /// progress.
    pub(super) fn poll_link(&mut self, id: LinkId) {
        loop {
            let at = self.now;
            let Some(link) = self.links.get_mut(&id) else {
                return;
            };
            let server = link.server;
            if link.next_poll_at <= at {
                link.next_poll_at = Instant::NEVER;
            }
            let now = self.local_instant(server.process);
            let Some(link) = self.links.get_mut(&id) else {
                return;
            };
            link.state_machine.on_deadline(now);
            let mut progress = false;
            if !link.unread_bytes.is_empty() {
                let taken = link.state_machine.feed(now, &link.unread_bytes);
                link.unread_bytes.drain(..taken);
                progress |= taken > 0;
            }
            if let Some((request, bytes)) = link.state_machine.next_request() {
                progress = true;
                let info = link.state_machine.info().clone();
                let name = self.name(server);
                let digest = self.record_request(id, &bytes);
                self.trace.add_line(
                    at,
                    &format_args!(
                        "{name} handles {id}#{}, {} bytes {digest:016x}",
                        request.sequence,
                        bytes.len()
                    ),
                );
                if self.node(server).is_none() {
                    return;
                }
                self.handle_request(server, &info, request, bytes);
                if self.queue_if_blocked(&ReadyConnection::Link(id)) {
                    return;
                }
            }
            progress |= self.send_from_link(id);
            let Some(link) = self.links.get_mut(&id) else {
                return;
            };
            if let Some(reason) = link.state_machine.closing() {
                self.trace
                    .add_line(at, &format_args!("link {id} closed: {reason}"));
                self.send(id, Destination::Client, None);
                self.deliver_event(server, Event::Disconnected(ConnectionId(id)));
                return;
            }
            if !progress {
                let deadline = link.state_machine.deadline();
                if !link.unread_bytes.is_empty() && link.state_machine.waits_for_memory() {
                    let budget = &self.process(server.process).memory_budget;
                    budget.register_waker(&self.memory_waiters.waker(id));
                }
                let deadline = self.to_simulation_time(server.process, deadline);
                if let Some(link) = self.links.get_mut(&id)
                    && deadline < link.next_poll_at
                {
                    link.next_poll_at = deadline;
                    self.schedule(deadline, SimEvent::PollLink(id));
                }
                return;
            }
        }
    }

    /// Resumes reading on the links for which request memory may have become available.
    pub(super) fn wake_memory_waiters(&mut self) {
        while let Some(link) = self.memory_waiters.pop_woken() {
            self.schedule(self.now, SimEvent::PollLink(link));
        }
    }

    fn send_from_link(&mut self, id: LinkId) -> bool {
        let mut all = Vec::new();
        let Some(server) = self.links.get(&id).map(|link| link.server) else {
            return false;
        };
        let now = self.local_instant(server.process);
        let Some(link) = self.links.get_mut(&id) else {
            return false;
        };
        while !link.state_machine.writer().is_empty() {
            let mut sent = 0;
            match take_next_chunk(link.state_machine.writer(), |bytes| sent = bytes) {
                Some(bytes) => {
                    link.state_machine.on_written(now, sent);
                    all.extend_from_slice(&bytes);
                }
                None => {
                    let reason = "a file could not be read while it was sent".to_owned();
                    link.state_machine.close(server::CloseReason::Node(reason));
                    break;
                }
            }
        }
        let any = !all.is_empty();
        if any {
            self.send(id, Destination::Client, Some(all.into()));
        }
        any
    }
}
