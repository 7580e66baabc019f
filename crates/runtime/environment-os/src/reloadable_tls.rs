//! TLS handshakes, with a configuration that can be replaced at runtime.

use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use fail_stop::RwLock;
use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ServerConfig};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use crate::read_ahead::ReadAhead;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(30);

/// The TLS configuration of incoming (`ServerConfig`) or outgoing (`ClientConfig`) connections.
/// Replacing it affects only new connections.
pub struct ReloadableTls<T> {
    current: Arc<RwLock<Arc<T>>>,
    admission: watch::Sender<Admission>,
}

/// Whether a listener may start TLS handshakes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Admission {
    /// The listener's settings are not known yet, so connections wait.
    Pending,
    Open,
    /// The listener's settings are invalid, so connections are closed.
    Closed,
}

impl<T> Clone for ReloadableTls<T> {
    fn clone(&self) -> Self {
        Self {
            current: Arc::clone(&self.current),
            admission: self.admission.clone(),
        }
    }
}

impl<T> fmt::Debug for ReloadableTls<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TlsRules")
    }
}

impl<T> ReloadableTls<T> {
    #[must_use]
    pub fn new(config: Arc<T>) -> Self {
        Self {
            current: Arc::new(RwLock::new(config)),
            admission: watch::Sender::new(Admission::Open),
        }
    }

    pub fn replace(&self, config: Arc<T>) {
        *self.current.write() = config;
    }

    fn current(&self) -> Arc<T> {
        Arc::clone(&self.current.read())
    }
}

#[derive(Debug)]
pub(crate) struct FailedHandshake {
    pub(crate) reason: String,
    /// Whether the client's certificate was untrusted or missing.
    pub(crate) is_untrusted: bool,
}

impl ReloadableTls<ServerConfig> {
    /// Sets whether new and waiting connections may begin their handshake.
    pub fn set_admission(&self, admission: Admission) {
        self.admission.send_replace(admission);
    }

    async fn wait_for_admission(&self) -> Result<(), FailedHandshake> {
        let mut admission = self.admission.subscribe();
        let decided = admission.wait_for(|it| *it != Admission::Pending);
        let reason = match tokio::time::timeout(HANDSHAKE_TIMEOUT, decided).await {
            Ok(Ok(admission)) if *admission == Admission::Open => return Ok(()),
            Ok(_) => "the dynamic settings of this listener cannot be used",
            Err(_) => "this broker has not received its settings from the controller yet",
        };
        Err(FailedHandshake {
            reason: reason.to_owned(),
            is_untrusted: false,
        })
    }

    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
    ) -> Result<TlsStream<ReadAhead>, FailedHandshake> {
        self.wait_for_admission().await?;
        let handshake = TlsAcceptor::from(self.current()).accept(ReadAhead::new(stream));
        match tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake).await {
            Ok(Ok(stream)) => Ok(stream.into()),
            Ok(Err(error)) => Err(FailedHandshake {
                reason: tls::explain_client_failure(&error),
                is_untrusted: tls::is_untrusted_client(&error),
            }),
            Err(_) => Err(FailedHandshake {
                reason: format!("it took longer than {} s", HANDSHAKE_TIMEOUT.as_secs()),
                is_untrusted: false,
            }),
        }
    }
}

impl ReloadableTls<ClientConfig> {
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
            .map_err(|error| tls::explain_server_failure(&error))
    }
}
