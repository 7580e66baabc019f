//! Making a connection to another node, or to one of this process.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use environment::{CallError, Endpoint};
use tls::rustls::ClientConfig;
use tokio::net::TcpStream;
use tracing::warn;

use super::serve;
use super::shared::{Shared, lock};
use super::stream::Stream;
use crate::TlsRules;

/// Bytes that a connection within the process holds in each direction.
const MEMORY_STREAM_BYTES: usize = 64 << 10;

/// How often a node that does not let this one in is named in the log.
const WARN_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// When the log named nodes that did not let this one in.
#[derive(Default)]
pub(super) struct FailedHandshakes(Mutex<BTreeMap<Endpoint, Instant>>);

impl FailedHandshakes {
    /// A connection ended. With TLS 1.3 the other node checks the certificate of this one after the handshake.
    pub(super) fn on_ended(&self, endpoint: &Endpoint, error: &io::Error) {
        if tls::is_refusal(error) {
            self.report(endpoint, &tls::why_server_failed(error));
        }
    }

    /// A login failed.
    pub(super) fn on_refused_login(&self, endpoint: &Endpoint, why: &str) {
        self.name(
            endpoint,
            &format!(
                "cannot log in at node {}:{}: {why}",
                endpoint.host, endpoint.port
            ),
        );
    }

    fn report(&self, endpoint: &Endpoint, why: &str) {
        let Endpoint { host, port } = endpoint;
        self.name(
            endpoint,
            &format!("cannot connect to node {host}:{port} over TLS: {why}"),
        );
    }

    /// Says what is wrong with a node, unless something was just said of it.
    fn name(&self, endpoint: &Endpoint, message: &str) {
        let mut named = lock(&self.0);
        let last = named.get(endpoint);
        if last.is_some_and(|at| at.elapsed() < WARN_AGAIN_AFTER) {
            return;
        }
        named.insert(endpoint.clone(), Instant::now());
        warn!("{message}");
    }
}

pub(super) async fn dial(
    shared: Arc<Shared>,
    endpoint: Endpoint,
    tls: Option<TlsRules<ClientConfig>>,
) -> Result<Stream, CallError> {
    if let Some((node, listener)) = shared.local(&endpoint) {
        if *shared.accepting_stopped().borrow() {
            return Err(CallError::Refused);
        }
        let (near, far) = tokio::io::duplex(MEMORY_STREAM_BYTES);
        serve::start(
            &shared,
            node,
            listener,
            "127.0.0.1".into(),
            Stream::Memory(far),
        );
        return Ok(Stream::Memory(near));
    }
    let addresses: Vec<_> = tokio::net::lookup_host((endpoint.host.as_str(), endpoint.port))
        .await
        .map_err(|_| CallError::Disconnected)?
        .collect();
    let mut all_refused = !addresses.is_empty();
    for address in addresses {
        match connect(address).await {
            Ok(stream) => return encrypted(&shared, stream, &endpoint, tls).await,
            Err(error) => all_refused &= error.kind() == io::ErrorKind::ConnectionRefused,
        }
    }
    Err(if all_refused {
        CallError::Refused
    } else {
        CallError::Disconnected
    })
}

async fn encrypted(
    shared: &Shared,
    stream: TcpStream,
    endpoint: &Endpoint,
    tls: Option<TlsRules<ClientConfig>>,
) -> Result<Stream, CallError> {
    let Some(tls) = tls else {
        return Ok(Stream::from(stream));
    };
    match tls.connect(&endpoint.host, stream).await {
        Ok(stream) => Ok(Stream::Tls(Box::new(stream))),
        Err(why) => {
            shared.failed_handshakes().report(endpoint, &why);
            Err(CallError::Disconnected)
        }
    }
}

async fn connect(address: std::net::SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    // A free port on this machine may be given to the dialling socket itself, which then meets itself.
    if stream.local_addr()? == stream.peer_addr()? {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    stream.set_nodelay(true)?;
    Ok(stream)
}
