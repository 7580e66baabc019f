//! Determines the local addresses from which the console connects to brokers.
//!
//! The address can differ per broker, for example loopback for this node and a network interface
//! for the others. Address translation between brokers cannot be detected.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::time::{Duration, Instant};

use fail_stop::Mutex;

const CACHE_LIFETIME: Duration = Duration::from_secs(10);

/// The hosts and ports of brokers.
pub(super) type Endpoints = BTreeSet<(String, u16)>;

/// Caches the last lookup, so that requests rarely wait for DNS.
#[derive(Default)]
pub(super) struct SourceAddresses(Mutex<Option<Lookup>>);

struct Lookup {
    endpoints: Endpoints,
    finished_at: Instant,
    addresses: Option<BTreeSet<IpAddr>>,
}

impl SourceAddresses {
    /// Returns `None` if an endpoint does not resolve or has no route.
    pub(super) fn get(&self, endpoints: Endpoints) -> Option<BTreeSet<IpAddr>> {
        let mut cached = self.0.lock();
        cached.take_if(|it| it.endpoints != endpoints || it.finished_at.elapsed() > CACHE_LIFETIME);
        let lookup = cached.get_or_insert_with(|| Lookup {
            addresses: resolve(&endpoints),
            finished_at: Instant::now(),
            endpoints,
        });
        lookup.addresses.clone()
    }
}

fn resolve(endpoints: &Endpoints) -> Option<BTreeSet<IpAddr>> {
    let mut addresses = BTreeSet::new();
    for endpoint in endpoints {
        let mut sources = endpoint.to_socket_addrs().ok()?.filter_map(source_address);
        addresses.insert(sources.next()?);
        addresses.extend(sources);
    }
    Some(addresses)
}

/// Queries the routing table. Connecting a UDP socket sends no packets.
fn source_address(destination: SocketAddr) -> Option<IpAddr> {
    let unspecified = match destination {
        SocketAddr::V4(_) => IpAddr::from(Ipv4Addr::UNSPECIFIED),
        SocketAddr::V6(_) => IpAddr::from(Ipv6Addr::UNSPECIFIED),
    };
    let socket = UdpSocket::bind((unspecified, 0)).ok()?;
    socket.connect(destination).ok()?;
    Some(socket.local_addr().ok()?.ip())
}
