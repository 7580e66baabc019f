//! Holds requests while the broker starts.
//!
//! Every request waits until the broker is unfenced for the first time. Before that, a response
//! could describe a cluster with no brokers. Afterwards, a request waits only for its
//! [`RequiredLogs`] and for earlier requests on its connection.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use environment::{ConnectionId, ConnectionInfo, RequestId};
use metadata::Image;
use replicas::locked;
use replicas::partitions::DeferredLogs;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::{AtomicBool, Mutex, Ordering};

use super::required_logs::RequiredLogs;

/// Limits the `acks=0` requests that are kept after their connections have closed, because they no
/// longer count toward the memory budget for requests.
const MAX_DISCONNECTED_BYTES: usize = 32 << 20;

/// Permanently open once the broker is unfenced, no log is deferred and no request is held.
#[derive(Debug, Default)]
pub(crate) struct RequestGate {
    is_open: AtomicBool,
    /// Changes only while `held` is locked.
    is_unfenced: AtomicBool,
    /// Only [`DeferredLogs`] is locked under this lock.
    held: Mutex<Held>,
}

#[derive(Debug, Default)]
struct Held {
    /// The requests of each connection, in arrival order. A queue is empty while its last request
    /// is being served.
    queues: BTreeMap<ConnectionId, VecDeque<HeldRequest>>,
    /// The total size of the requests that have been kept for closed connections.
    disconnected_bytes: usize,
}

#[derive(Debug)]
pub(super) struct HeldRequest {
    pub(super) from: ConnectionInfo,
    pub(super) id: RequestId,
    pub(super) frame: Bytes,
    logs: RequiredLogs,
}

impl RequestGate {
    /// Returns whether the broker has been unfenced at least once.
    pub(crate) fn is_unfenced(&self) -> bool {
        self.is_unfenced.load(Ordering::Acquire)
    }

    /// Hands the request back if it can be served now. Otherwise queues it, has its logs opened
    /// next, and returns `None`.
    pub(super) fn hold_if_needed(
        &self,
        shared: &Shared,
        deferred: &DeferredLogs,
        from: &ConnectionInfo,
        id: RequestId,
        frame: Bytes,
    ) -> Option<Bytes> {
        if self.is_open.load(Ordering::Acquire) {
            return Some(frame);
        }
        let queues = &mut locked(&self.held).queues;
        let logs = RequiredLogs::of_request(&shared.image.load(), &frame);
        if self.is_unfenced() {
            if queues.is_empty() && deferred.is_empty() {
                self.is_open.store(true, Ordering::Release);
            }
            if logs.are_open(deferred) && !queues.contains_key(&from.id) {
                return Some(frame);
            }
            logs.prioritize(deferred);
        }
        queues.entry(from.id).or_default().push_back(HeldRequest {
            from: from.clone(),
            id,
            frame,
            logs,
        });
        None
    }

    /// Records the first unfencing. The logs to defer must have been selected.
    pub(super) fn set_unfenced(&self, image: &Image, deferred: &DeferredLogs) {
        let queues = &mut locked(&self.held).queues;
        for request in queues.values_mut().flatten() {
            // Its topics may have been unknown when it arrived.
            request.logs = RequiredLogs::of_request(image, &request.frame);
            request.logs.prioritize(deferred);
        }
        self.is_unfenced.store(true, Ordering::Release);
    }

    /// Drops the held requests of a closed connection, except those that expect no response.
    pub(crate) fn remove_connection(&self, connection: ConnectionId) {
        if self.is_open.load(Ordering::Acquire) {
            return;
        }
        let held = &mut *locked(&self.held);
        let Some(queue) = held.queues.get_mut(&connection) else {
            return;
        };
        queue.retain(|request| request.logs.is_one_way);
        let bytes: usize = queue.iter().map(|request| request.frame.len()).sum();
        if held.disconnected_bytes + bytes > MAX_DISCONNECTED_BYTES {
            tracing::warn!(
                "dropping {bytes} bytes of acks=0 requests from a closed connection: a starting \
                 broker keeps at most {MAX_DISCONNECTED_BYTES}; use acks=1 or acks=all"
            );
            queue.clear();
        } else {
            held.disconnected_bytes += bytes;
        }
        // Nothing is being served yet, and reconnecting clients must not accumulate empty queues.
        if queue.is_empty() && !self.is_unfenced() {
            held.queues.remove(&connection);
        }
    }

    /// Passes the requests that no longer have to wait to `serve`. Only one thread may call this.
    pub(super) fn release(&self, deferred: &DeferredLogs, mut serve: impl FnMut(HeldRequest)) {
        if !self.is_unfenced() {
            return;
        }
        let connections = Vec::from_iter(locked(&self.held).queues.keys().copied());
        for connection in connections {
            while let Some(request) = self.take_ready(connection, deferred) {
                serve(request);
            }
        }
    }

    /// Takes a connection's oldest request if it is ready. Removes the queue if it is empty.
    fn take_ready(&self, connection: ConnectionId, deferred: &DeferredLogs) -> Option<HeldRequest> {
        let queues = &mut locked(&self.held).queues;
        let queue = queues.get_mut(&connection)?;
        if queue.is_empty() {
            queues.remove(&connection);
            return None;
        }
        queue.pop_front_if(|request| request.logs.are_open(deferred))
    }
}
