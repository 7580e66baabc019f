//! The floor server, which makes only the system calls that any broker needs. Its CPU time is a
//! lower bound for a broker's.
//!
//! It runs one epoll thread. For a Produce request it computes the checksum, appends an equal share
//! of the bytes to each partition's preallocated file and sends a response of realistic size. For a
//! Fetch request it sends the next megabyte of each file with `sendfile`. It does not decode,
//! validate or index anything.
//!
//! With followers, it responds to a Produce request once all of them have fetched past its end.

pub(crate) mod follower;
mod log;

use std::collections::{BTreeMap, VecDeque};
use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;

use conformance::Failure;
use rustix::buffer::spare_capacity;
use rustix::event::epoll;
use rustix::net::{SendFlags, sockopt};

use crate::requests::FETCH_BYTES;
use log::Log;

const PRODUCE_API_KEY: [u8; 2] = [0, 0];
const FETCH_API_KEY: [u8; 2] = [0, 1];
const CREATE_TOPICS: [u8; 2] = [0, 19];
/// Private API key for follower fetches. The request carries a log generation and the follower's
/// end position.
const REPLICATE_API_KEY: [u8; 2] = [0, 99];
const REPLICATE_BYTES: usize = 100;
/// Size of a broker's Produce response.
const PRODUCE_RESPONSE_BYTES: usize = 60;
/// Size of a broker's Fetch response without its records.
const FETCH_HEADER_BYTES: usize = 90;
/// Maximum number of bytes per socket read.
const RECEIVE_BYTES: usize = 256 << 10;
/// The default of `socket.send.buffer.bytes`.
const SEND_BUFFER_BYTES: usize = 102_400;
const LISTENER_TOKEN: u64 = 0;

/// Serves requests until the process is killed.
pub(crate) fn run(
    port: &str,
    directory: &str,
    followers: usize,
    partitions: usize,
) -> Result<(), Failure> {
    Log::new(Path::new(directory), partitions)
        .and_then(|log| serve(port, log, followers))
        .map_err(|error| format!("the floor: {error}"))
}

/// The log and its replication progress.
struct Leader {
    log: Log,
    /// Incremented each time that the log is replaced.
    generation: u32,
    followers: usize,
    /// End position of each follower, by connection ID.
    positions: BTreeMap<u64, u64>,
}

impl Leader {
    /// Returns the position up to which all followers have copied the log.
    fn replicated_position(&self) -> u64 {
        if self.positions.len() < self.followers {
            return 0;
        }
        let copied = self.positions.values().copied().min();
        copied.unwrap_or(self.log.end_position)
    }

    fn reset(&mut self) -> std::io::Result<()> {
        self.generation += 1;
        self.positions.clear();
        self.log.clear()
    }
}

#[derive(Clone, Copy)]
struct FollowerFetch {
    generation: u32,
    /// End position of the follower's log.
    position: u64,
}

struct Peer {
    id: u64,
    stream: TcpStream,
    buffer: Vec<u8>,
    buffer_start: usize,
    buffer_end: usize,
    readable: bool,
    output: Vec<u8>,
    /// Log position of the next fetch.
    position: u64,
    /// Bytes of each partition that the current fetch returns.
    range_bytes: usize,
    /// Bytes of all partitions that remain to be sent for the current fetch.
    remaining_bytes: usize,
    /// End positions of the Produce requests that wait for replication.
    pending_produces: VecDeque<u64>,
    /// A follower's fetch that waits for data.
    pending_fetch: Option<FollowerFetch>,
}

fn serve(port: &str, log: Log, followers: usize) -> std::io::Result<()> {
    let port: u16 = port.parse().map_err(std::io::Error::other)?;
    let listener = TcpListener::bind(("127.0.0.1", port))?;
    let poll = epoll::create(epoll::CreateFlags::CLOEXEC)?;
    epoll::add(
        &poll,
        &listener,
        epoll::EventData::new_u64(LISTENER_TOKEN),
        epoll::EventFlags::IN,
    )?;
    let mut leader = Leader {
        log,
        generation: 0,
        followers,
        positions: BTreeMap::new(),
    };
    let mut peers: BTreeMap<u64, Peer> = BTreeMap::new();
    let mut next_peer = LISTENER_TOKEN + 1;
    let mut events: Vec<epoll::Event> = Vec::with_capacity(64);
    loop {
        events.clear();
        epoll::wait(&poll, spare_capacity(&mut events), None)?;
        for event in &events {
            let id = event.data.u64();
            if id == LISTENER_TOKEN {
                let peer = Peer::accept(next_peer, &listener)?;
                let flags = epoll::EventFlags::IN | epoll::EventFlags::OUT | epoll::EventFlags::ET;
                epoll::add(
                    &poll,
                    &peer.stream,
                    epoll::EventData::new_u64(next_peer),
                    flags,
                )?;
                peers.insert(next_peer, peer);
                next_peer += 1;
            } else if let Some(peer) = peers.get_mut(&id) {
                let flags = event.flags;
                peer.readable |= flags.contains(epoll::EventFlags::IN);
                poll_peer(&mut peers, id, &mut leader);
            }
        }
        // A request on one connection may complete requests that wait on others.
        loop {
            let due =
                |(id, peer): (&u64, &Peer)| peer.has_completed_request(&leader).then_some(*id);
            let due: Vec<u64> = peers.iter().filter_map(due).collect();
            if due.is_empty() {
                break;
            }
            for id in due {
                poll_peer(&mut peers, id, &mut leader);
            }
        }
    }
}

fn poll_peer(peers: &mut BTreeMap<u64, Peer>, id: u64, leader: &mut Leader) {
    let peer = peers.get_mut(&id);
    if peer.is_some_and(|peer| !peer.poll(leader).unwrap_or(false)) {
        peers.remove(&id);
        leader.positions.remove(&id);
    }
}

impl Peer {
    fn accept(id: u64, listener: &TcpListener) -> std::io::Result<Self> {
        let (stream, _) = listener.accept()?;
        stream.set_nonblocking(true)?;
        stream.set_nodelay(true)?;
        sockopt::set_socket_send_buffer_size(&stream, SEND_BUFFER_BYTES)?;
        Ok(Self {
            id,
            stream,
            buffer: vec![0; 2 * RECEIVE_BYTES],
            buffer_start: 0,
            buffer_end: 0,
            readable: true,
            output: Vec::new(),
            position: 0,
            range_bytes: 0,
            remaining_bytes: 0,
            pending_produces: VecDeque::new(),
            pending_fetch: None,
        })
    }

    /// Returns whether a waiting request can be completed.
    fn has_completed_request(&self, leader: &Leader) -> bool {
        let copied = self.pending_produces.front();
        copied.is_some_and(|end| *end <= leader.replicated_position())
            || self.pending_fetch.is_some_and(
                |FollowerFetch {
                     generation,
                     position,
                 }| {
                    generation != leader.generation || position < leader.log.end_position
                },
            )
    }

    /// Queues the responses to all waiting requests that can be completed.
    fn complete_requests(&mut self, leader: &Leader) {
        while let Some(end) = self.pending_produces.front()
            && *end <= leader.replicated_position()
        {
            self.pending_produces.pop_front();
            self.queue_header(PRODUCE_RESPONSE_BYTES, 0);
        }
        if let Some(FollowerFetch {
            generation,
            position,
        }) = self.pending_fetch
            && self.has_completed_request(leader)
        {
            self.pending_fetch = None;
            self.position = position;
            let available =
                usize::try_from(leader.log.end_position.saturating_sub(position)).unwrap_or(0);
            if generation == leader.generation {
                self.begin_fetch(&leader.log, available.min(FETCH_BYTES));
            }
            self.queue_header(FETCH_HEADER_BYTES, leader.generation);
        }
    }

    fn begin_fetch(&mut self, log: &Log, range_bytes: usize) {
        self.range_bytes = range_bytes;
        self.remaining_bytes = range_bytes * log.files.len();
    }

    /// Queues a response header of `bytes` that carries the log generation.
    fn queue_header(&mut self, bytes: usize, generation: u32) {
        let length = u32::try_from(bytes + self.remaining_bytes).unwrap_or(0);
        self.output.extend_from_slice(&length.to_be_bytes());
        self.output.extend_from_slice(&generation.to_be_bytes());
        self.output.resize(self.output.len() + bytes - 4, 0);
    }

    /// Makes as much progress as possible without blocking. Returns `false` if the peer has closed
    /// the connection.
    fn poll(&mut self, leader: &mut Leader) -> std::io::Result<bool> {
        loop {
            if !self.send(&leader.log)? {
                return Ok(true);
            }
            while self.remaining_bytes == 0 && self.handle_next_request(leader)? {}
            if self.remaining_bytes == 0 {
                self.complete_requests(leader);
            }
            if !self.output.is_empty() || self.remaining_bytes > 0 {
                continue;
            }
            if !self.readable {
                return Ok(true);
            }
            if !self.receive()? {
                return Ok(false);
            }
        }
    }

    /// Reads from the socket once. Returns `false` at the end of the stream.
    fn receive(&mut self) -> std::io::Result<bool> {
        if self.buffer_start == self.buffer_end {
            (self.buffer_start, self.buffer_end) = (0, 0);
        } else if self.buffer.len() - self.buffer_end < RECEIVE_BYTES {
            self.buffer
                .copy_within(self.buffer_start..self.buffer_end, 0);
            (self.buffer_start, self.buffer_end) = (0, self.buffer_end - self.buffer_start);
        }
        let end = self.buffer_end + RECEIVE_BYTES;
        let space = self
            .buffer
            .get_mut(self.buffer_end..end)
            .unwrap_or_default();
        match self.stream.read(space) {
            Ok(0) => Ok(false),
            Ok(bytes) => {
                self.buffer_end += bytes;
                self.readable = bytes == RECEIVE_BYTES;
                Ok(true)
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                self.readable = false;
                Ok(true)
            }
            Err(error) => Err(error),
        }
    }

    /// Handles the next buffered request. Returns `false` if no complete request is buffered.
    fn handle_next_request(&mut self, leader: &mut Leader) -> std::io::Result<bool> {
        let buffered = self
            .buffer
            .get(self.buffer_start..self.buffer_end)
            .unwrap_or_default();
        let Some((length, rest)) = buffered.split_first_chunk::<4>() else {
            return Ok(false);
        };
        let length = u32::from_be_bytes(*length) as usize;
        let Some(request) = rest.get(..length) else {
            return Ok(false);
        };
        let key: Option<&[u8; 2]> = request.first_chunk();
        match key {
            Some(&PRODUCE_API_KEY) => {
                std::hint::black_box(crc32c::crc32c(request));
                leader.log.append(request)?;
                self.pending_produces.push_back(leader.log.end_position);
            }
            Some(&FETCH_API_KEY) => {
                if self.position + FETCH_BYTES as u64 > leader.log.end_position {
                    self.position = 0;
                }
                self.begin_fetch(&leader.log, FETCH_BYTES);
                self.queue_header(FETCH_HEADER_BYTES, 0);
            }
            Some(&REPLICATE_API_KEY) => {
                let fetch = parse_follower_fetch(request).ok_or(ErrorKind::InvalidData)?;
                let is_current = fetch.generation == leader.generation;
                let copied = if is_current { fetch.position } else { 0 };
                leader.positions.insert(self.id, copied);
                self.pending_fetch = Some(fetch);
            }
            Some(&CREATE_TOPICS) => {
                leader.reset()?;
                self.queue_header(PRODUCE_RESPONSE_BYTES, 0);
            }
            _ => return Err(ErrorKind::InvalidData.into()),
        }
        self.buffer_start += 4 + length;
        Ok(true)
    }

    /// Writes the queued output. Returns `false` if the socket would block.
    fn send(&mut self, log: &Log) -> std::io::Result<bool> {
        // Without the cork, each partition would end a packet and wake the follower.
        let is_corked = self.remaining_bytes > 0 && log.files.len() > 1;
        if !self.output.is_empty() {
            if is_corked {
                sockopt::set_tcp_cork(&self.stream, true)?;
            }
            if self.remaining_bytes > 0 {
                rustix::net::send(
                    &self.stream,
                    &self.output,
                    SendFlags::MORE | SendFlags::NOSIGNAL,
                )?;
            } else {
                // These few bytes always fit into the send buffer, because the client keeps
                // reading.
                self.stream.write_all(&self.output)?;
            }
            self.output.clear();
        }
        while self.remaining_bytes > 0 {
            let later_files = (self.remaining_bytes - 1) / self.range_bytes;
            let count = self.remaining_bytes - later_files * self.range_bytes;
            let file = &log.files[log.files.len() - 1 - later_files];
            let mut position = self.position + (self.range_bytes - count) as u64;
            match rustix::fs::sendfile(&self.stream, file, Some(&mut position), count) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(sent) => self.remaining_bytes -= sent,
                Err(rustix::io::Errno::AGAIN) => return Ok(false),
                Err(error) => return Err(error.into()),
            }
        }
        self.position += std::mem::take(&mut self.range_bytes) as u64;
        if is_corked {
            sockopt::set_tcp_cork(&self.stream, false)?;
        }
        Ok(true)
    }
}

/// Parses the log generation and end position from a follower's fetch.
fn parse_follower_fetch(request: &[u8]) -> Option<FollowerFetch> {
    let (generation, rest) = request.get(2..)?.split_first_chunk()?;
    let position = rest.first_chunk()?;
    Some(FollowerFetch {
        generation: u32::from_be_bytes(*generation),
        position: u64::from_be_bytes(*position),
    })
}
