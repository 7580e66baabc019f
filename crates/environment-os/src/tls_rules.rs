//! TLS of connections: certificates and rules that can be replaced while a node runs.

use std::fmt;
use std::io;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ServerConfig};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use crate::read_ahead::ReadAhead;

/// How long a client may take for its handshake.
const HANDSHAKE_MAX: Duration = Duration::from_secs(30);

/// Certificates and rules of connections that are accepted (`ServerConfig`) or made (`ClientConfig`). New ones count for
/// connections that begin from then on.
pub struct TlsRules<T>(Arc<RwLock<Arc<T>>>);

impl<T> Clone for TlsRules<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> fmt::Debug for TlsRules<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TlsRules")
    }
}

impl<T> TlsRules<T> {
    /// The rules to begin with.
    #[must_use]
    pub fn new(rules: Arc<T>) -> Self {
        Self(Arc::new(RwLock::new(rules)))
    }

    /// Uses others from now on.
    pub fn replace(&self, rules: Arc<T>) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = rules;
    }

    fn current(&self) -> Arc<T> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Why a client did not come in.
#[derive(Debug)]
pub(crate) struct FailedHandshake {
    /// For the log.
    pub(crate) why: String,
    /// Whether it is because of the client's certificate, or because it has none.
    pub(crate) is_untrusted: bool,
}

impl TlsRules<ServerConfig> {
    /// Does the handshake of an accepted connection, or says why it failed.
    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
    ) -> Result<TlsStream<ReadAhead>, FailedHandshake> {
        let handshake = TlsAcceptor::from(self.current()).accept(ReadAhead::new(stream));
        match tokio::time::timeout(HANDSHAKE_MAX, handshake).await {
            Ok(Ok(stream)) => Ok(stream.into()),
            Ok(Err(error)) => Err(FailedHandshake {
                why: tls::why_client_failed(&error),
                is_untrusted: tls::is_untrusted_client(&error),
            }),
            Err(_) => Err(FailedHandshake {
                why: format!("it took longer than {} s", HANDSHAKE_MAX.as_secs()),
                is_untrusted: false,
            }),
        }
    }
}

impl TlsRules<ClientConfig> {
    /// Does the handshake with the node `host`, or says why it failed.
    pub(crate) async fn connect(
        &self,
        host: &str,
        stream: TcpStream,
    ) -> Result<TlsStream<ReadAhead>, String> {
        let name = ServerName::try_from(host.to_owned()).map_err(|error| error.to_string())?;
        let connected = TlsConnector::from(self.current()).connect(name, ReadAhead::new(stream));
        let connected: io::Result<_> = connected.await;
        connected
            .map(Into::into)
            .map_err(|error| tls::why_server_failed(&error))
    }
}
