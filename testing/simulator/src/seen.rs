//! What the nodes of a cluster are asked, and what they ask of their driver: for tests of what a setting changes.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use environment::{ConnectionInfo, ConnectionRates, Event, Node, Output, Reply, RequestId};
use protocol::{Request, decode_request, decode_request_header};
use types::Now;

/// One request that a node handled.
#[derive(Clone, Debug)]
struct Handled {
    member: usize,
    now: Now,
    frame: Bytes,
}

/// Limits of connections: of all, of an address, of single hosts.
pub type ConnectionLimits = (usize, usize, BTreeMap<String, usize>);

/// What was seen of all nodes since they started.
#[derive(Debug, Default)]
pub struct Seen {
    handled: Mutex<Vec<Handled>>,
    limits: Mutex<BTreeMap<(usize, &'static str), ConnectionLimits>>,
    rates: Mutex<BTreeMap<(usize, &'static str), ConnectionRates>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Seen {
    /// The requests of one kind that a member handled, with their times on its clock.
    #[must_use]
    pub fn requests<R: Request>(&self, member: usize) -> Vec<(Now, R)> {
        let handled = lock(&self.handled);
        let of_member = handled.iter().filter(|it| it.member == member);
        let decoded = of_member.filter_map(|it| {
            let (header, reader) = decode_request_header(it.frame.clone()).ok()?;
            Some((it.now, decode_request::<R>(&header, reader).ok()?))
        });
        decoded.collect()
    }

    /// The limits that a node of a member, such as `controller`, gave its driver last.
    #[must_use]
    pub fn connection_limits(&self, member: usize, node: &'static str) -> Option<ConnectionLimits> {
        lock(&self.limits).get(&(member, node)).cloned()
    }
}

impl Seen {
    /// The rates of new connections that a node of a member gave its driver last.
    #[must_use]
    pub fn connection_rates(&self, member: usize, node: &'static str) -> Option<ConnectionRates> {
        lock(&self.rates).get(&(member, node)).cloned()
    }
}

/// A node that is watched.
pub(crate) struct Watched {
    pub(crate) member: usize,
    pub(crate) name: &'static str,
    pub(crate) node: Arc<dyn Node>,
    pub(crate) seen: Arc<Seen>,
}

impl Watched {
    fn look_through(&self, out: &[Output]) {
        for output in out {
            if let Output::LimitConnectionRates(rates) = output {
                lock(&self.seen.rates).insert((self.member, self.name), rates.clone());
            }
            if let Output::LimitConnections {
                total,
                per_ip,
                per_ip_overrides,
            } = output
            {
                let limits = (*total, *per_ip, per_ip_overrides.clone());
                lock(&self.seen.limits).insert((self.member, self.name), limits);
            }
        }
    }
}

impl Node for Watched {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        lock(&self.seen.handled).push(Handled {
            member: self.member,
            now,
            frame: request.clone(),
        });
        let reply = self.node.handle(now, from, id, request, out);
        self.look_through(out);
        reply
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        self.node.on(now, event, out);
        self.look_through(out);
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.node.tick(now, out);
        self.look_through(out);
    }
}
