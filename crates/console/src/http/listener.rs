//! Accepts HTTP and HTTPS connections, with limits on their number, headers and idle time.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::Request;
use axum::response::Response;
use fail_stop::Mutex;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_rustls::TlsAcceptor;

use super::{guard, response};
use crate::Config;

const CONNECTIONS_MAX: usize = 64;
/// Maximum size of the request line and headers.
const HEAD_BYTES_MAX: usize = 8 << 10;
const HEAD_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a connection may last without a new request or event.
const STALL_TIMEOUT: Duration = Duration::from_secs(120);

/// The client of a connection.
pub(super) struct Peer {
    pub(super) address: SocketAddr,
    activity: Mutex<Activity>,
}

/// At the connection limit, the connection with the lowest value is closed. Unauthenticated clients
/// therefore cannot displace users, and idle connections cannot block new ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Activity {
    is_authenticated: bool,
    time: Instant,
}

impl Peer {
    /// Records progress of an authenticated request.
    pub(super) fn record_activity(&self) {
        *self.activity.lock() = Activity {
            is_authenticated: true,
            time: Instant::now(),
        };
    }

    async fn stalled(&self) {
        let deadline = || self.activity.lock().time + STALL_TIMEOUT;
        while Instant::now() < deadline() {
            sleep_until(deadline()).await;
        }
    }
}

trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// Accepts connections until the process exits.
pub(super) async fn accept(listener: TcpListener, router: Router, config: &Arc<Config>) {
    let mut connections: Vec<(Arc<Peer>, JoinHandle<_>)> = Vec::new();
    loop {
        let Ok((stream, mut address)) = listener.accept().await else {
            // The process is probably out of file descriptors.
            sleep(Duration::from_millis(100)).await;
            continue;
        };
        connections.retain(|(_, task)| !task.is_finished());
        if connections.len() >= CONNECTIONS_MAX {
            connections.sort_by_cached_key(|(peer, _)| *peer.activity.lock());
            connections.remove(0).1.abort();
        }
        address.set_ip(address.ip().to_canonical());
        let activity = Mutex::new(Activity {
            is_authenticated: false,
            time: Instant::now(),
        });
        let peer = Arc::new(Peer { address, activity });
        let task = serve(
            stream,
            Arc::clone(&peer),
            router.clone(),
            Arc::clone(config),
        );
        connections.push((peer, tokio::spawn(fail_stop::catch_async(task))));
        tokio::task::yield_now().await;
    }
}

async fn serve(stream: TcpStream, peer: Arc<Peer>, router: Router, config: Arc<Config>) {
    // A broken socket also fails the first read.
    let _ = stream.set_nodelay(true);
    let transport: Box<dyn Transport> = match &config.tls {
        None => Box::new(stream),
        Some(tls) => match timeout(HEAD_TIMEOUT, TlsAcceptor::from(tls()).accept(stream)).await {
            Ok(Ok(stream)) => Box::new(stream),
            _ => return tracing::debug!(peer = %peer.address, "the TLS handshake failed"),
        },
    };
    let service = service_fn(|mut request: Request<Incoming>| {
        peer.activity.lock().time = Instant::now();
        request.extensions_mut().insert(Arc::clone(&peer));
        async {
            let mut response = route(request, &router, &config).await;
            guard::add_response_headers(response.headers_mut());
            Ok::<_, Infallible>(response)
        }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(transport), service);
    tokio::select! {
        _ = connection => {}
        () = peer.stalled() => {}
    }
}

async fn route(mut request: Request<Incoming>, router: &Router, config: &Config) -> Response {
    if let Err(error) = guard::check_request(config, request.headers()) {
        return response::json_error(&error);
    }
    // A proxy may forward the path with or without its prefix.
    if let Some(prefix) = config.url.as_ref().map(|url| &url.prefix) {
        if request.uri().path() == prefix {
            return response::redirect(&format!("{prefix}/"));
        }
        let target = request.uri().path_and_query().map(|it| it.as_str());
        let rest = target
            .and_then(|it| it.strip_prefix(prefix))
            .filter(|it| it.starts_with('/'));
        if let Some(Ok(uri)) = rest.map(str::parse) {
            *request.uri_mut() = uri;
        }
    }
    let Ok(response) = TowerToHyperService::new(router.clone()).call(request).await;
    response
}
