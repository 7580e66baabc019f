//! Requests that come before the cluster has let this broker in wait until it has: earlier, they would learn of a cluster
//! without brokers.

use bytes::Bytes;
use environment::{ConnectionId, ConnectionInfo, Output, Reply, RequestId};
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::sync::{AtomicBool, Mutex, Ordering};
use types::Now;

/// A request as it came.
#[derive(Debug)]
struct HeldRequest {
    from: ConnectionInfo,
    id: RequestId,
    request: Bytes,
}

/// Closed until the broker is let in for the first time, then open for good.
#[derive(Debug, Default)]
pub(crate) struct StartupGate {
    open: AtomicBool,
    early: Mutex<Vec<HeldRequest>>,
}

impl StartupGate {
    /// Keeps a request that came too early; gives it back when it did not.
    pub(crate) fn keep(
        &self,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
    ) -> Option<Bytes> {
        if self.open.load(Ordering::Acquire) {
            return Some(request);
        }
        let mut early = locked(&self.early);
        if self.open.load(Ordering::Acquire) {
            return Some(request);
        }
        let from = from.clone();
        early.push(HeldRequest { from, id, request });
        None
    }

    /// A client hung up.
    pub(crate) fn forget(&self, connection: ConnectionId) {
        if !self.open.load(Ordering::Acquire) {
            locked(&self.early).retain(|early| early.from.id != connection);
        }
    }

    /// What has come so far; the last time, when nothing has, the gate is open.
    fn take(&self) -> Vec<HeldRequest> {
        let mut early = locked(&self.early);
        if early.is_empty() {
            self.open.store(true, Ordering::Release);
        }
        std::mem::take(&mut early)
    }

    /// Serves what came too early, in the order in which it came. The gate opens when nothing of it is left, so that no
    /// request overtakes an earlier one of its connection. Called once.
    pub(crate) fn admit(
        &self,
        cx: &mut Context<'_>,
        serve: impl Fn(Now, &ConnectionInfo, RequestId, Bytes, &mut Vec<Output>) -> Reply,
    ) {
        while !self.open.load(Ordering::Acquire) {
            for HeldRequest { from, id, request } in self.take() {
                let reply = serve(cx.now, &from, id, request, cx.out);
                if !matches!(reply, Reply::Later) {
                    cx.out.push(Output::Reply(id, reply));
                }
            }
        }
        cx.out.push(Output::Ready);
    }
}
