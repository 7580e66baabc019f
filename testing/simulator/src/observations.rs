//! Records the requests that nodes handle and the connection limits that they set, so that tests
//! can verify the effect of a setting.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use environment::{ConnectionInfo, ConnectionRates, Event, Node, Output, Reply, RequestId};
use protocol::{Request, decode_request, decode_request_header};
use types::Now;

#[derive(Clone, Debug)]
struct HandledRequest {
    member: usize,
    now: Now,
    frame: Bytes,
}

/// The maximum number of connections: in total, per IP address, and for individual hosts.
pub type ConnectionLimits = (usize, usize, BTreeMap<String, usize>);

/// The requests and connection limits recorded for all nodes.
#[derive(Debug, Default)]
pub struct NodeObservations {
    handled_requests: Mutex<Vec<HandledRequest>>,
    limits: Mutex<BTreeMap<(usize, &'static str), ConnectionLimits>>,
    rates: Mutex<BTreeMap<(usize, &'static str), ConnectionRates>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl NodeObservations {
    /// Returns the requests of type `R` that a member handled, with the times on its clock.
    #[must_use]
    pub fn requests<R: Request>(&self, member: usize) -> Vec<(Now, R)> {
        let handled = lock(&self.handled_requests);
        let of_member = handled.iter().filter(|it| it.member == member);
        let decoded = of_member.filter_map(|it| {
            let (header, reader) = decode_request_header(it.frame.clone()).ok()?;
            Some((it.now, decode_request::<R>(&header, reader).ok()?))
        });
        decoded.collect()
    }

    /// Returns the latest connection limits set by a member's component, such as `controller`.
    #[must_use]
    pub fn connection_limits(&self, member: usize, node: &'static str) -> Option<ConnectionLimits> {
        lock(&self.limits).get(&(member, node)).cloned()
    }
}

impl NodeObservations {
    /// Returns the latest connection rate limits set by a member's component.
    #[must_use]
    pub fn connection_rates(&self, member: usize, node: &'static str) -> Option<ConnectionRates> {
        lock(&self.rates).get(&(member, node)).cloned()
    }
}

/// A node wrapper that records into [`NodeObservations`].
pub(crate) struct ObservedNode {
    pub(crate) member: usize,
    pub(crate) name: &'static str,
    pub(crate) node: Arc<dyn Node>,
    pub(crate) observations: Arc<NodeObservations>,
}

impl ObservedNode {
    fn record_limits(&self, out: &[Output]) {
        for output in out {
            if let Output::LimitConnectionRates(rates) = output {
                lock(&self.observations.rates).insert((self.member, self.name), rates.clone());
            }
            if let Output::LimitConnections {
                total,
                per_ip,
                per_ip_overrides,
            } = output
            {
                let limits = (*total, *per_ip, per_ip_overrides.clone());
                lock(&self.observations.limits).insert((self.member, self.name), limits);
            }
        }
    }
}

impl Node for ObservedNode {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        lock(&self.observations.handled_requests).push(HandledRequest {
            member: self.member,
            now,
            frame: request.clone(),
        });
        let reply = self.node.handle(now, from, id, request, out);
        self.record_limits(out);
        reply
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        self.node.on(now, event, out);
        self.record_limits(out);
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.node.tick(now, out);
        self.record_limits(out);
    }
}
