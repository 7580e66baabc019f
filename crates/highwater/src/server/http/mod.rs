//! The HTTP endpoints of `highwater.metrics.listener`: Prometheus metrics and probes.
//!
//! The server has its own thread and starts before the log directories are opened. That thread
//! takes none of the node's locks, so `/livez` responds even while a scrape is stuck on a disk.

mod coalesced;
mod listener;
mod probes;
mod scrape;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::{io, thread};

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use bytes::Bytes;
use environment_os::{DriverHandle, bind_listener};
use node::{NotReady, ReadinessCheck, StopChecker};
use settings::format_address;
use tokio::runtime::{Builder, Handle};

use self::coalesced::Coalesced;
use self::probes::RunningNode;
use crate::server::process::ProcessMetrics;
use crate::server::wiring::bind_error_message;

pub(crate) use self::scrape::MetricSources;

const METRICS_CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
const INDEX: &str = "Metrics are at /metrics. The probes are /livez, /readyz and /can-stop.\n";
const STARTING: &str = "the node is opening its log directories";

/// The state of the handlers, which is filled in as the node starts.
#[derive(Default)]
struct Endpoints {
    components: OnceLock<Components>,
    running: OnceLock<Arc<RunningNode>>,
    is_serving: AtomicBool,
    is_stopping: AtomicBool,
}

/// The queries that take locks of the broker or the controller.
struct Components {
    metrics: Coalesced<Bytes>,
    readiness: Coalesced<Result<(), NotReady>>,
}

/// A server that runs until the process exits.
pub(crate) struct HttpServer {
    pub(crate) address: SocketAddr,
    endpoints: Arc<Endpoints>,
    runtime: Handle,
}

impl HttpServer {
    /// Binds the address of `highwater.metrics.listener`, and starts serving.
    pub(crate) fn start(host: &str, port: u16) -> Result<Self, String> {
        let address = format_address(host, port);
        bind_listener(host, port)
            .and_then(Self::spawn)
            .map_err(|error| bind_error_message("highwater.metrics.listener", &address, &error))
    }

    fn spawn(listener: std::net::TcpListener) -> io::Result<Self> {
        let mut builder = Builder::new_current_thread();
        let runtime = builder.thread_name("metrics").enable_all().build()?;
        let server = Self {
            address: listener.local_addr()?,
            endpoints: Arc::default(),
            runtime: runtime.handle().clone(),
        };
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        let router = Router::new()
            .route("/", get(|| async { INDEX }))
            .route("/metrics", get(metrics))
            .route("/livez", get(probes::livez))
            .route("/readyz", get(probes::readyz))
            .route("/can-stop", get(probes::can_stop))
            .fallback(|| async { (StatusCode::NOT_FOUND, INDEX) })
            .with_state(Arc::clone(&server.endpoints));
        thread::Builder::new()
            .name("http".to_owned())
            .spawn(move || runtime.block_on(listener::serve(listener, router)))?;
        Ok(server)
    }

    /// Enables `/metrics` and `/readyz`. Called once.
    pub(crate) fn on_assembled(&self, sources: MetricSources) {
        let readiness = ReadinessCheck::new(sources.broker.clone(), sources.controller.clone());
        let process = ProcessMetrics::new();
        self.endpoints.components.get_or_init(|| Components {
            metrics: Coalesced::new(move || {
                fail_stop::injection_point("metrics");
                sources.render(&process).into()
            }),
            readiness: Coalesced::new(move || readiness.check()),
        });
        let endpoints = Arc::clone(&self.endpoints);
        self.runtime.spawn(probes::watch_readiness(endpoints));
    }

    /// Enables `/can-stop`. The driver runs `checker` as the node with `index`. Called once.
    pub(crate) fn on_started(&self, driver: DriverHandle, checker: Arc<StopChecker>, index: usize) {
        let new = || Arc::new(RunningNode::new(driver, checker, index));
        let node = Arc::clone(self.endpoints.running.get_or_init(new));
        self.runtime.spawn(probes::watch_driver(node));
    }

    /// Reports that recovery has finished. From now on, `/livez` fails if the driver hangs.
    pub(crate) fn on_serving(&self) {
        self.endpoints.is_serving.store(true, Ordering::Relaxed);
    }

    pub(crate) fn on_stopping(&self) {
        self.endpoints.is_stopping.store(true, Ordering::Relaxed);
    }
}

async fn metrics(State(endpoints): State<Arc<Endpoints>>) -> Response {
    fail_stop::injection_point("http-request");
    let Some(components) = endpoints.components.get() else {
        return probes::fail(STARTING).into_response();
    };
    match components.metrics.get().await {
        Some(text) => ([(CONTENT_TYPE, METRICS_CONTENT_TYPE)], text).into_response(),
        None => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
