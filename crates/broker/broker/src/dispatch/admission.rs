//! Passes requests through the gates that hold them while the broker starts.

use bytes::Bytes;
use environment::{ConnectionInfo, Output, Reply, RequestId};
use protocol::ApiKey;
use replicas::runtime::context::Context;
use types::Now;

use super::dispatch;
use crate::broker::Broker;

impl Broker {
    /// Serves a request, unless it must wait until the broker is unfenced or a log is open.
    pub(crate) fn admit_request(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        // In ZooKeeper mode, the controller shares the broker's listeners and must be reachable
        // before the broker is unfenced. Other nodes start every connection with ApiVersions, so
        // that request bypasses the startup gate.
        let has_controller = self.shared.config.zookeeper.is_some();
        if has_controller && request.starts_with(&ApiKey::ApiVersions.code().to_be_bytes()) {
            return self.serve_request(now, from, id, request, out);
        }
        match self.startup_gate.hold_if_closed(from, id, request) {
            Some(request) => self.serve_or_hold(now, from, id, request, out),
            None => Reply::Later,
        }
    }

    /// Admits the requests that arrived before the broker was unfenced.
    pub(crate) fn open_startup_gate(&self, cx: &mut Context<'_>) {
        self.startup_gate
            .drain_and_open(cx, |now, from, id, request, out| {
                self.serve_or_hold(now, from, id, request, out)
            });
    }

    /// Opens the next deferred logs, and serves the requests that were waiting for them.
    pub(crate) fn open_deferred_logs(&self, cx: &mut Context<'_>) {
        self.replicas.open_deferred_logs(cx);
        if (self.replicas.log_reports).is_any_needed(&self.shared.image.load()) {
            self.lifecycle.heartbeat_now(self, cx);
        }
        let deferred = &self.replicas.deferred_logs;
        self.log_gate
            .release(cx, deferred, |now, from, id, request, out| {
                self.serve_request(now, from, id, request, out)
            });
    }

    /// Serves a request, unless it must wait for a deferred log.
    fn serve_or_hold(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        let (gate, deferred) = (&self.log_gate, &self.replicas.deferred_logs);
        match gate.hold_if_needed(&self.shared, deferred, from, id, request) {
            Some(request) => self.serve_request(now, from, id, request, out),
            None => Reply::Later,
        }
    }

    /// Handles one request and runs its effects.
    pub(crate) fn serve_request(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        let mut cx = Context::new(now, out);
        let reply = dispatch(self, &mut cx, from, id, request);
        self.run_effects(&mut cx);
        reply
    }
}
