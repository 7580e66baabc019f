//! Races TCP connection attempts to the addresses of one host, as in Happy Eyeballs (RFC 8305).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use peers::CONNECT_RETRY_INTERVAL;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

/// Delay between the first attempts to two consecutive addresses.
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);
/// Timeout of a retried connection attempt, which bounds the number of open sockets. The first
/// attempt to each address has no timeout.
const RETRY_TIMEOUT: Duration = Duration::from_secs(1);

/// The error of each address.
pub(super) type AddressErrors = BTreeMap<SocketAddr, io::Error>;

/// Connection attempts in progress. Dropping the race cancels them.
///
/// An address that does not respond is tried again on a new socket. The kernel's own
/// retransmissions back off exponentially, so they would notice the end of a network partition
/// several seconds late.
pub(super) struct ConnectRace {
    /// The addresses that have not failed, in the order in which to try them.
    candidates: VecDeque<SocketAddr>,
    started: BTreeSet<SocketAddr>,
    failures: AddressErrors,
    /// An attempt yields `None` if it has reached [`RETRY_TIMEOUT`].
    attempts: JoinSet<(SocketAddr, Option<io::Result<TcpStream>>)>,
    next_attempt_at: Instant,
}

impl ConnectRace {
    pub(super) fn new(addresses: Vec<SocketAddr>) -> Self {
        Self {
            candidates: addresses.into(),
            started: BTreeSet::new(),
            failures: AddressErrors::new(),
            attempts: JoinSet::new(),
            next_attempt_at: Instant::now(),
        }
    }

    /// Returns the first connection that is established, or the errors once every address has
    /// failed. Cancel safe.
    pub(super) async fn finish(&mut self) -> Result<TcpStream, AddressErrors> {
        while let Some(&next) = self.candidates.front() {
            if self.next_attempt_at <= Instant::now() {
                self.start_attempt(next);
            }
            tokio::select! {
                Some(Ok((address, Some(result)))) = self.attempts.join_next() => match result {
                    Ok(stream) => return Ok(stream),
                    Err(error) => self.record_failure(address, error),
                },
                () = sleep_until(self.next_attempt_at) => {}
            }
        }
        Err(std::mem::take(&mut self.failures))
    }

    fn start_attempt(&mut self, address: SocketAddr) {
        let is_first = self.started.insert(address);
        self.attempts.spawn(async move {
            let result = if is_first {
                Some(connect(address).await)
            } else {
                timeout(RETRY_TIMEOUT, connect(address)).await.ok()
            };
            (address, result)
        });
        self.candidates.rotate_left(1);
        let delay = if self.is_next_untried() {
            ATTEMPT_DELAY
        } else {
            CONNECT_RETRY_INTERVAL
        };
        self.next_attempt_at = Instant::now() + delay;
    }

    fn record_failure(&mut self, address: SocketAddr, error: io::Error) {
        self.candidates.retain(|candidate| *candidate != address);
        self.failures.insert(address, error);
        if self.is_next_untried() {
            self.next_attempt_at = Instant::now();
        }
    }

    fn is_next_untried(&self) -> bool {
        let next = self.candidates.front();
        next.is_some_and(|next| !self.started.contains(next))
    }
}

/// Alternates between the address families, starting with that of the first address, and removes
/// duplicates.
pub(super) fn interleave_families(addresses: &[SocketAddr]) -> Vec<SocketAddr> {
    let is_ipv4_first = addresses.first().is_some_and(SocketAddr::is_ipv4);
    let mut seen = BTreeSet::new();
    let (mut next, mut other): (VecDeque<_>, VecDeque<_>) = addresses
        .iter()
        .copied()
        .filter(|address| seen.insert(*address))
        .partition(|address| address.is_ipv4() == is_ipv4_first);
    let mut ordered = Vec::new();
    while let Some(address) = next.pop_front() {
        ordered.push(address);
        std::mem::swap(&mut next, &mut other);
    }
    ordered.extend(other);
    ordered
}

async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    // Detect a TCP self-connect: if nothing listens on a local port, the kernel may choose it as
    // the source port of this socket.
    if stream.local_addr()? == stream.peer_addr()? {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    stream.set_nodelay(true)?;
    rustix::net::sockopt::set_socket_keepalive(&stream, true)?;
    Ok(stream)
}
