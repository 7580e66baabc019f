//! Passes requests through the gate that holds them while the broker starts.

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
        // that request bypasses the gate.
        let has_controller = self.shared.config.zookeeper.is_some();
        if has_controller && request.starts_with(&ApiKey::ApiVersions.code().to_be_bytes()) {
            return self.serve_request(now, from, id, request, out);
        }
        let deferred = &self.replicas.deferred_logs;
        match (self.gate).hold_if_needed(&self.shared, deferred, from, id, request) {
            Some(request) => self.serve_request(now, from, id, request, out),
            None => Reply::Later,
        }
    }

    /// Starts serving requests. Called once, when the broker is unfenced for the first time.
    pub(crate) fn start_serving(&self, cx: &mut Context<'_>) {
        let image = self.shared.image.load();
        self.gate.set_unfenced(&image, &self.replicas.deferred_logs);
        self.serve_held_requests(cx);
        cx.out.push(Output::Ready);
    }

    /// Opens the next deferred logs, and serves the requests that were waiting for them.
    pub(crate) fn open_deferred_logs(&self, cx: &mut Context<'_>) {
        self.replicas.open_deferred_logs(cx);
        if self.replicas.has_new_reports() {
            self.lifecycle.heartbeat_now(self, cx);
        }
        self.serve_held_requests(cx);
    }

    fn serve_held_requests(&self, cx: &mut Context<'_>) {
        assert!(cx.owns_background, "only one thread serves held requests");
        self.gate.release(&self.replicas.deferred_logs, |held| {
            let reply = self.serve_request(cx.now, &held.from, held.id, held.frame, cx.out);
            if !matches!(reply, Reply::Later) {
                cx.out.push(Output::Reply(held.id, reply));
            }
        });
    }

    /// Handles one request and runs its effects. They run even if the handler panics, because other
    /// requests and partitions wait for them.
    pub(crate) fn serve_request(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        fail_stop::with_cleanup(
            &mut Context::new(now, out),
            |cx| dispatch(self, cx, from, id, request),
            |cx| self.run_effects(cx),
        )
    }
}
