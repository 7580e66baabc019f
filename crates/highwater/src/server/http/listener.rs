//! Serves an axum router over HTTP/1.1, with limits on headers, time and connections.
//!
//! Each connection serves one request and is then closed. When the connection limit is reached, the
//! oldest connection is closed, so idle connections cannot block a new request.

use std::collections::VecDeque;
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

/// Maximum size of the request line and headers.
pub(super) const HEAD_BYTES_MAX: usize = 8 << 10;
const HEAD_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum lifetime of a connection, including the time to send the response.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(15);
pub(super) const CONNECTIONS_MAX: usize = 64;

/// Accepts connections until the process exits.
pub(super) async fn serve(listener: TcpListener, router: Router) {
    let mut connections: VecDeque<JoinHandle<()>> = VecDeque::new();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                // Most likely out of file descriptors. Wait for other connections to close.
                tracing::debug!(%error, "cannot accept an HTTP connection");
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        connections.retain(|connection| !connection.is_finished());
        if connections.len() >= CONNECTIONS_MAX
            && let Some(oldest) = connections.pop_front()
        {
            oldest.abort();
        }
        connections.push_back(tokio::spawn(serve_connection(stream, router.clone())));
        // Yield so that this connection is served before a burst of new ones can evict it.
        tokio::task::yield_now().await;
    }
}

async fn serve_connection(stream: TcpStream, router: Router) {
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX)
        .keep_alive(false)
        .half_close(true)
        .title_case_headers(true)
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(router));
    // An error, a panic or a timeout affects only this client.
    let _ = tokio::time::timeout(CONNECTION_TIMEOUT, fail_stop::catch_async(connection)).await;
}
