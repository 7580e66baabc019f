//! Chooses the ports of a development cluster.

use std::net::{Ipv4Addr, TcpListener, TcpStream};

use crate::cli::{Failure, console};

const DEFAULT_PORT: u16 = 9092;

/// Allocates free ports. Each stays bound until this value is dropped, so no port is returned
/// twice.
#[derive(Default)]
pub(super) struct PortAllocator(Vec<TcpListener>);

impl PortAllocator {
    /// Returns the ports of `count` brokers for the value of `--port`.
    pub(super) fn broker_ports(
        &mut self,
        first: Option<u16>,
        count: u16,
    ) -> Result<Vec<u16>, Failure> {
        match first {
            Some(0) => (0..count).map(|_| self.allocate()).collect(),
            Some(first) => self.reserve(first, count),
            None => self
                .reserve(DEFAULT_PORT, count)
                .or_else(|_| self.broker_ports(Some(0), count)),
        }
    }

    fn reserve(&mut self, first: u16, count: u16) -> Result<Vec<u16>, Failure> {
        let last = first.checked_add(count - 1).ok_or_else(|| {
            Failure::usage(format!(
                "{count} ports starting at {first} would exceed 65535"
            ))
        })?;
        for port in first..=last {
            self.0.push(console::bind(port, "--port")?);
        }
        Ok((first..=last).collect())
    }

    /// Returns a port that the system assigns.
    pub(super) fn allocate(&mut self) -> Result<u16, Failure> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = listener.local_addr()?;
        // A connection in `TIME_WAIT` keeps the system from assigning the port again before the
        // node has bound it.
        let _client = TcpStream::connect(address)?;
        drop(listener.accept()?);
        self.0.push(listener);
        Ok(address.port())
    }
}
