//! A minimal HTTP/1.1 server for Prometheus metrics, running on its own thread.
//!
//! Each connection serves one request and is then closed. When the connection limit is reached, the
//! oldest connection is closed, so idle connections cannot block a scrape.

use std::collections::VecDeque;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use broker::Broker;
use controller::Controller;
use environment_os::bind_listener;
use metrics::{Exposition, metric};
use settings::format_address;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;

use crate::server::certificates::CertificateExpiries;
use crate::server::process::ProcessMetrics;
use crate::server::request_metrics::RequestMetrics;
use crate::server::wiring::bind_error_message;

/// Maximum size of the request line and headers.
const HEAD_BYTES_MAX: usize = 8 << 10;
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECTIONS_MAX: usize = 32;
const METRICS_PATH: &str = "/metrics";

/// The components that provide metrics.
pub(crate) struct MetricSources {
    pub(crate) broker: Option<Arc<Broker>>,
    pub(crate) controller: Option<Arc<Controller>>,
    pub(crate) requests: Arc<RequestMetrics>,
    pub(crate) certificates: CertificateExpiries,
}

impl MetricSources {
    fn render(&self, process: &ProcessMetrics) -> String {
        let mut text = Exposition::default();
        if let Some(broker) = &self.broker {
            broker.expose(&mut text);
        }
        if let Some(controller) = &self.controller {
            controller.expose(&mut text);
        }
        self.requests.expose(&mut text);
        self.certificates.expose(&mut text);
        text.labelled(&metric::BUILD, &[env!("CARGO_PKG_VERSION")], 1_u64);
        process.expose(&mut text);
        text.finish()
    }
}

/// Binds the address of `highwater.metrics.listener`.
pub(crate) fn bind(host: &str, port: u16) -> Result<TcpListener, String> {
    bind_listener(host, port).map_err(|error| {
        bind_error_message(
            "highwater.metrics.listener",
            &format_address(host, port),
            &error,
        )
    })
}

/// Starts the thread that serves metrics until the process exits.
pub(crate) fn serve(listener: TcpListener, sources: MetricSources) -> io::Result<SocketAddr> {
    let address = listener.local_addr()?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let process = ProcessMetrics::new();
    thread::Builder::new()
        .name("metrics".to_owned())
        .spawn(move || {
            runtime.block_on(accept(listener, Arc::new((sources, process))));
        })?;
    Ok(address)
}

async fn accept(listener: TcpListener, sources: Arc<(MetricSources, ProcessMetrics)>) {
    let listener = match tokio::net::TcpListener::from_std(listener) {
        Ok(listener) => listener,
        Err(error) => {
            return tracing::error!("metrics are not available until the next start: {error}");
        }
    };
    let mut connections: VecDeque<JoinHandle<()>> = VecDeque::new();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                // Most likely out of file descriptors. Wait for other connections to close.
                tracing::debug!(%error, "cannot accept a metrics connection");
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
        let shared_sources = Arc::clone(&sources);
        connections.push_back(tokio::spawn(async move {
            // An error or a timeout affects only this client.
            let _ = tokio::time::timeout(
                CONNECTION_TIMEOUT,
                serve_connection(stream, &shared_sources),
            )
            .await;
        }));
        // Yield so that this connection is served before a burst of new ones can evict it.
        tokio::task::yield_now().await;
    }
}

async fn serve_connection(
    mut stream: TcpStream,
    (sources, process): &(MetricSources, ProcessMetrics),
) -> io::Result<()> {
    let mut head = Vec::new();
    let mut part = [0; 1024];
    while !is_head_complete(&head) && head.len() <= HEAD_BYTES_MAX {
        match stream.read(&mut part).await? {
            0 => return Ok(()),
            read => head.extend_from_slice(part.get(..read).unwrap_or_default()),
        }
    }
    let response = handle_request(&head, || sources.render(process));
    stream.write_all(&response).await?;
    stream.shutdown().await
}

fn is_head_complete(head: &[u8]) -> bool {
    head.windows(4).any(|four| four == b"\r\n\r\n")
}

/// Returns the response for a request head. Only the request line is interpreted.
fn handle_request(head: &[u8], metrics: impl FnOnce() -> String) -> Vec<u8> {
    let line = head.split(|byte| *byte == b'\r').next().unwrap_or_default();
    let line = std::str::from_utf8(line).unwrap_or_default();
    let words: Vec<&str> = line.split(' ').collect();
    let (method, target) = match words.as_slice() {
        [method, target, version] if version.starts_with("HTTP/1.") => (*method, *target),
        _ => return response("400 Bad Request", "This is not an HTTP/1.1 request.\n"),
    };
    if !is_head_complete(head) {
        let status = "431 Request Header Fields Too Large";
        return response(status, "The request headers exceed 8 KB.\n");
    }
    let response = match method {
        "GET" => response,
        "HEAD" => response_head,
        _ => return response("405 Method Not Allowed", "Only GET and HEAD are allowed.\n"),
    };
    match target.split('?').next() {
        Some(METRICS_PATH) => response("200 OK", &metrics()),
        Some("/") => response("200 OK", "Metrics are at /metrics.\n"),
        _ => response("404 Not Found", "Metrics are at /metrics.\n"),
    }
}

fn response(status: &str, body: &str) -> Vec<u8> {
    [&response_head(status, body), body.as_bytes()].concat()
}

/// Returns the status line and the headers of a response with this body.
fn response_head(status: &str, body: &str) -> Vec<u8> {
    format!(
        "HTTP/1.1 {status}\r\nContent-Type: text/plain; version=0.0.4; \
         charset=utf-8\r\nContent-Length: {}\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n",
        body.len()
    )
    .into_bytes()
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};

    use super::*;

    fn response_to(request: &str) -> String {
        let response = handle_request(request.as_bytes(), || "up 1\n".to_owned());
        String::from_utf8(response).expect("text")
    }

    #[test]
    fn metrics_are_served_only_at_metrics_path() {
        let response = response_to("GET /metrics?x=1 HTTP/1.1\r\nHost: h\r\n\r\n");
        assert!(
            response.starts_with("HTTP/1.1 200 OK\r\n") && response.ends_with("\r\n\r\nup 1\n")
        );
        assert!(response.contains("Content-Length: 5\r\n"), "{response}");
        let head = response_to("HEAD /metrics HTTP/1.1\r\n\r\n");
        assert!(head.contains("Content-Length: 5\r\n") && head.ends_with("\r\n\r\n"));
        assert!(response_to("GET /metricsx HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 404 "));
        assert!(response_to("GET / HTTP/1.0\r\n\r\n").contains("Metrics are at /metrics."));
        assert!(response_to("POST /metrics HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 405 "));
    }

    #[test]
    fn malformed_request_returns_4xx() {
        assert!(response_to("\u{0}\u{0}\u{0}\u{9}\r\n\r\n").starts_with("HTTP/1.1 400 "));
        assert!(response_to("GET /metrics HTTP/2\r\n\r\n").starts_with("HTTP/1.1 400 "));
        let endless = format!("GET /metrics HTTP/1.1\r\n{}", "x".repeat(HEAD_BYTES_MAX));
        assert!(response_to(&endless).starts_with("HTTP/1.1 431 "));
    }

    fn serve_without_roles() -> SocketAddr {
        let listener = bind("127.0.0.1", 0).expect("a free port");
        let sources = MetricSources {
            broker: None,
            controller: None,
            requests: Arc::new(RequestMetrics::new(Vec::new(), 1)),
            certificates: CertificateExpiries::default(),
        };
        serve(listener, sources).expect("a thread")
    }

    fn connect(address: SocketAddr) -> std::net::TcpStream {
        std::net::TcpStream::connect(address).expect("it listens")
    }

    fn scrape(mut stream: std::net::TcpStream) -> String {
        stream
            .write_all(b"GET /metrics HTTP/1.1\r\n\r\n")
            .expect("it reads");
        let mut response = String::new();
        stream
            .read_to_string(&mut response)
            .expect("a complete response");
        response
    }

    #[test]
    fn scrape_does_not_wait_for_idle_connections_to_time_out() {
        let address = serve_without_roles();
        let mut idle: Vec<_> = (0..CONNECTIONS_MAX * 2).map(|_| connect(address)).collect();
        assert!(scrape(connect(address)).starts_with("HTTP/1.1 200 OK"));
        let newest = idle.pop().expect("a connection");
        assert!(scrape(newest).starts_with("HTTP/1.1 200 OK"));
    }

    #[test]
    fn node_without_roles_reports_process_metrics() {
        let address = serve_without_roles();
        let response = scrape(connect(address));
        assert!(
            response.contains("highwater_build_info{version="),
            "{response}"
        );
        assert!(
            response.contains("\nprocess_resident_memory_bytes "),
            "{response}"
        );
        let again = bind("127.0.0.1", address.port()).expect_err("it is taken");
        assert!(again.contains("highwater.metrics.listener"), "{again}");
    }
}
