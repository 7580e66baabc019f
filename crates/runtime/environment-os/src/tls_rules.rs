//! TLS of connections: certificates and rules that can be replaced while a node runs.

use std::fmt;
use std::io;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ServerConfig};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use crate::read_ahead::ReadAhead;

/// How long a client may take for its handshake.
const HANDSHAKE_MAX: Duration = Duration::from_secs(30);

/// Certificates and rules of connections that are accepted (`ServerConfig`) or made (`ClientConfig`). New ones count for
/// connections that begin from then on.
pub struct TlsRules<T> {
    current: Arc<RwLock<Arc<T>>>,
    admission: watch::Sender<Admission>,
}

/// Whether a listener begins handshakes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Admission {
    /// Its settings are not known yet, and connections wait.
    Pending,
    /// It accepts connections.
    Open,
    /// Its settings are unusable, and connections are closed.
    Closed,
}

impl<T> Clone for TlsRules<T> {
    fn clone(&self) -> Self {
        Self {
            current: Arc::clone(&self.current),
            admission: self.admission.clone(),
        }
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
        Self {
            current: Arc::new(RwLock::new(rules)),
            admission: watch::Sender::new(Admission::Open),
        }
    }

    /// Uses others from now on.
    pub fn replace(&self, rules: Arc<T>) {
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = rules;
    }

    fn current(&self) -> Arc<T> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner))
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
    /// Sets whether new and waiting connections may begin their handshake.
    pub fn set_admission(&self, admission: Admission) {
        self.admission.send_replace(admission);
    }

    async fn wait_for_admission(&self) -> Result<(), FailedHandshake> {
        let mut admission = self.admission.subscribe();
        let decided = admission.wait_for(|it| *it != Admission::Pending);
        let why = match tokio::time::timeout(HANDSHAKE_MAX, decided).await {
            Ok(Ok(admission)) if *admission == Admission::Open => return Ok(()),
            Ok(_) => "the dynamic settings of this listener cannot be used",
            Err(_) => "this broker has not received its settings from the controller yet",
        };
        Err(FailedHandshake {
            why: why.to_owned(),
            is_untrusted: false,
        })
    }

    /// Does the handshake of an accepted connection, or says why it failed.
    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
    ) -> Result<TlsStream<ReadAhead>, FailedHandshake> {
        self.wait_for_admission().await?;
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
