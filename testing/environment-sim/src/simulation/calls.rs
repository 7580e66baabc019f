//! The client side of simulated connections: dialing, sending calls and delivering responses.

use std::io::IoSlice;

use authentication::SaslClient;
use bytes::Bytes;
use codec::framing::{FrameWriter, Outgoing as Next};
use environment::{Call, CallError, ConnectionSelector, Event, Response};
use peers::{CONNECT_RETRY_INTERVAL, NodeCredentials, Peer, PeerAction, PeerKey};
use types::Instant;

use super::{ReadyConnection, SimEvent, Simulation};
use crate::names::Address;
use crate::network::Destination;
use crate::process::{LinkId, NodeId, OutgoingConnection};

fn format_outcome(outcome: &Result<Response, CallError>) -> String {
    match outcome {
        Ok(response) => {
            let digest = crate::trace::update_digest(0, &response.frame);
            format!("answered, {} bytes {digest:016x}", response.frame.len())
        }
        Err(error) => format!("{error:?}"),
    }
}

/// Takes the next chunk of pending data. Call this repeatedly to drain the writer. Returns `None`
/// if a file range cannot be read.
pub(super) fn take_next_chunk(writer: &FrameWriter, mut advance: impl FnMut(u64)) -> Option<Bytes> {
    let mut all = Vec::new();
    let mut slices = [IoSlice::new(&[]); 64];
    match writer.front(&mut slices) {
        Next::Nothing => {}
        Next::Memory { slices: filled, .. } => {
            for slice in slices.iter().take(filled) {
                all.extend_from_slice(slice);
            }
        }
        Next::File { range, .. } => all.extend_from_slice(&range.read().ok()?),
    }
    advance(all.len() as u64);
    Some(all.into())
}

impl Simulation {
    pub(super) fn start_call(&mut self, id: NodeId, call: Call) {
        let (now, limits) = (self.local_instant(id.process), self.peer_limits.clone());
        let Some(running) = self.node(id) else { return };
        let key = PeerKey::for_call(&call);
        let versions = running.versions.clone();
        let peer = running
            .peers
            .entry(key.clone())
            .or_insert_with(|| OutgoingConnection {
                state_machine: Peer::new(limits, key.endpoint.clone(), versions, now),
                link: None,
                dial_number: 0,
                address: Address::Current,
                next_poll_at: Instant::NEVER,
            });
        peer.state_machine.call(now, call);
        self.ready_connections
            .push_back(ReadyConnection::Peer(id, key));
    }

    /// Closes the selected connections and fails their calls.
    pub(super) fn disconnect(&mut self, id: NodeId, connections: ConnectionSelector) {
        let Some(running) = self.node(id) else { return };
        let mut closed = Vec::new();
        for (key, peer) in &mut running.peers {
            if connections.contains(key.peer, key.role, key.lane) {
                peer.dial_number += 1;
                peer.state_machine.on_disconnected();
                peer.state_machine.on_dial_failed(&CallError::Disconnected);
                closed.push((key.clone(), peer.link.take()));
            }
        }
        for (key, link) in closed {
            if let Some(link) = link {
                self.send(link, Destination::Server, None);
            }
            self.ready_connections
                .push_back(ReadyConnection::Peer(id, key));
        }
    }

    fn peer(&mut self, id: NodeId, key: &PeerKey) -> Option<&mut OutgoingConnection> {
        self.node(id)?.peers.get_mut(key)
    }

    pub(super) fn poll_peer(&mut self, id: NodeId, key: &PeerKey) {
        let (at, now) = (self.now, self.local_instant(id.process));
        let Some(peer) = self.peer(id, key) else {
            return;
        };
        if peer.next_poll_at <= at {
            peer.next_poll_at = Instant::NEVER;
        }
        peer.state_machine.on_deadline(now);
        loop {
            let Some(peer) = self.peer(id, key) else {
                return;
            };
            match peer.state_machine.next_action(now) {
                PeerAction::Wait => break,
                PeerAction::Reauthenticate => {
                    if let Some(login) = self.sasl_client(id, key)
                        && let Some(peer) = self.peer(id, key)
                    {
                        peer.state_machine.authenticate(now, login);
                    }
                }
                PeerAction::Dial => self.dial(id, key),
                PeerAction::Close => {
                    peer.dial_number += 1;
                    if let Some(link) = peer.link.take() {
                        self.send(link, Destination::Server, None);
                    }
                }
            }
        }
        while let Some((call, outcome)) = self
            .peer(id, key)
            .and_then(|peer| peer.state_machine.next_outcome())
        {
            let line = format_outcome(&outcome);
            let name = self.name(id);
            self.trace
                .add_line(at, &format_args!("{name} call {} {line}", call.0));
            self.deliver_response(id, key.lane, Event::CallCompleted(call, outcome));
        }
        self.send_from_peer(id, key);
        let Some(peer) = self.peer(id, key) else {
            return;
        };
        if peer.state_machine.is_expired(now) {
            if let Some(running) = self.node(id) {
                running.peers.remove(key);
            }
            return;
        }
        let deadline = peer.state_machine.deadline();
        let deadline = self.to_simulation_time(id.process, deadline);
        if let Some(peer) = self.peer(id, key)
            && deadline < peer.next_poll_at
        {
            peer.next_poll_at = deadline;
            self.schedule(deadline, SimEvent::PollPeer(id, key.clone()));
        }
    }

    fn send_from_peer(&mut self, id: NodeId, key: &PeerKey) {
        let now = self.local_instant(id.process);
        let mut all = Vec::new();
        let Some(peer) = self.peer(id, key) else {
            return;
        };
        let Some(link) = peer.link else { return };
        while !peer.state_machine.writer().is_empty() {
            let mut sent = 0;
            let Some(bytes) = take_next_chunk(peer.state_machine.writer(), |bytes| sent = bytes)
            else {
                break;
            };
            peer.state_machine.on_written(now, sent);
            all.extend_from_slice(&bytes);
        }
        if !all.is_empty() {
            self.send(link, Destination::Server, Some(all.into()));
        }
    }

    pub(super) fn prefetch_address(&mut self, id: NodeId, host: &str) {
        self.names.resolve(self.now, id, host);
    }

    /// Resolves the host name of a peer and connects to it. Connections within a process need no
    /// lookup.
    fn dial(&mut self, id: NodeId, key: &PeerKey) {
        let (resolved_at, address) = if self.process(id.process).name == key.endpoint.host {
            (self.now, Address::Current)
        } else {
            self.names.resolve(self.now, id, &key.endpoint.host)
        };
        let Some(peer) = self.peer(id, key) else {
            return;
        };
        peer.dial_number += 1;
        peer.address = address;
        let event = match address {
            Address::Missing => SimEvent::DialEnded(id, key.clone(), peer.dial_number, None),
            Address::Current | Address::Cached => {
                SimEvent::DialArrived(id, key.clone(), peer.dial_number)
            }
        };
        let at = resolved_at + self.settings.network.delay(&mut self.random);
        self.schedule(at, event);
    }

    /// Handles a connection attempt at its destination. It is accepted, refused, or dropped because
    /// of a network partition or a machine that is down.
    pub(super) fn on_dial_arrived(&mut self, id: NodeId, key: PeerKey, dial: u64) {
        if self
            .peer(id, &key)
            .is_none_or(|peer| peer.dial_number != dial)
        {
            return;
        }
        let server = self.find_listening_node(&key);
        let host = server
            .map(|server| server.process)
            .or_else(|| self.find_host_process(&key));
        if let Some(host) = host {
            let is_partitioned = [Destination::Server, Destination::Client]
                .map(|toward| self.route_faults.is_blocked(id.process, host, toward));
            let is_partitioned = is_partitioned.contains(&true);
            if is_partitioned || !self.process(host).machine_is_up {
                return self.retry_dial(id, key, dial);
            }
        }
        let network = &self.settings.network;
        let is_local = server.is_some_and(|server| server.process == id.process);
        if !is_local && self.random.chance(network.hang_per_million) {
            let name = self.name(id);
            self.trace
                .add_line(self.now, &format_args!("{name} dials in vain"));
            return self.retry_dial(id, key, dial);
        }
        let is_refused = !is_local && self.random.chance(network.refuse_per_million);
        let server = server.filter(|_| !is_refused);
        let link = server.map(|server| self.accept(id, key.clone(), server));
        let (name, server) = (self.name(id), &key.endpoint);
        let line = format_args!("{name} dials {}:{}: {link:?}", server.host, server.port);
        self.trace.add_line(self.now, &line);
        let at = self.now + self.settings.network.delay(&mut self.random);
        self.schedule(at, SimEvent::DialEnded(id, key, dial, link));
    }

    /// Repeats a connection attempt that got no response, as the real driver does.
    fn retry_dial(&mut self, id: NodeId, key: PeerKey, dial: u64) {
        let at = self.now + CONNECT_RETRY_INTERVAL;
        self.schedule(at, SimEvent::DialArrived(id, key, dial));
    }

    /// Returns the running node that listens on a peer's endpoint.
    pub(super) fn find_listening_node(&self, key: &PeerKey) -> Option<NodeId> {
        let mut processes = self.processes.iter().enumerate();
        processes.find_map(|(process, candidate)| {
            let node = candidate.nodes.iter().position(|node| {
                let mut listeners = node.listeners.iter();
                listeners.any(|listener| listener.endpoint == key.endpoint)
            })?;
            Some(NodeId {
                process: crate::ProcessId(process),
                run: candidate.run,
                node,
            })
        })
    }

    /// Returns the process that runs on a peer's host. Host names equal process names.
    fn find_host_process(&self, key: &PeerKey) -> Option<crate::ProcessId> {
        let index = self
            .processes
            .iter()
            .position(|process| process.name == key.endpoint.host)?;
        Some(crate::ProcessId(index))
    }

    pub(super) fn on_dial_ended(
        &mut self,
        id: NodeId,
        key: &PeerKey,
        dial: u64,
        link: Option<LinkId>,
    ) {
        let now = self.local_instant(id.process);
        let alive = link.filter(|link| self.links.contains_key(link));
        let login = alive
            .filter(|link| !self.is_local(*link))
            .and_then(|_| self.sasl_client(id, key));
        match self.peer(id, key).filter(|peer| peer.dial_number == dial) {
            Some(peer) => {
                match (link, alive) {
                    (Some(_), Some(_)) => {
                        peer.link = alive;
                        peer.state_machine.on_connected(now, login);
                    }
                    // Report a refusal only for a fresh address, since a cached one may be stale.
                    (None, _) if peer.address == Address::Current => {
                        peer.state_machine.on_dial_failed(&CallError::Refused);
                    }
                    _ => peer.state_machine.on_dial_failed(&CallError::Disconnected),
                }
                self.ready_connections
                    .push_back(ReadyConnection::Peer(id, key.clone()));
            }
            None => {
                if let Some(link) = alive {
                    self.send(link, Destination::Server, None);
                }
            }
        }
    }

    fn is_local(&self, link: LinkId) -> bool {
        let link = self.links.get(&link);
        link.is_some_and(|link| link.client.process == link.server.process)
    }

    /// Starts a SASL exchange, or returns `None` if the process has no credentials.
    fn sasl_client(&mut self, id: NodeId, key: &PeerKey) -> Option<SaslClient> {
        let credentials = self.process(id.process).credentials.clone();
        if credentials == NodeCredentials::default() {
            return None;
        }
        let mut random = [0; 18];
        for byte in &mut random {
            *byte = self.random.next_u64().to_le_bytes()[0];
        }
        credentials.sasl_client(key.role, &random)
    }

    /// Sets the credentials with which a process authenticates to others.
    pub fn set_credentials(&mut self, process: crate::ProcessId, credentials: NodeCredentials) {
        if let Some(process) = self.processes.get_mut(process.0) {
            process.credentials = credentials;
        }
    }

    /// Delivers bytes to the client of a link. `None` closes the connection.
    pub(super) fn deliver_to_client(
        &mut self,
        link: LinkId,
        client: NodeId,
        key: &PeerKey,
        bytes: Option<&[u8]>,
    ) {
        let now = self.local_instant(client.process);
        let Some(peer) = self
            .peer(client, key)
            .filter(|peer| peer.link == Some(link))
        else {
            return;
        };
        match bytes {
            Some(bytes) => peer.state_machine.feed(now, bytes),
            None => {
                peer.link = None;
                peer.state_machine.on_disconnected();
            }
        }
        self.ready_connections
            .push_back(ReadyConnection::Peer(client, key.clone()));
    }
}
