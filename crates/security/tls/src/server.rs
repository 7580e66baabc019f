//! TLS configuration for listeners.

use std::sync::Arc;

use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use rustls::server::NoServerSessionStorage;

use crate::suites::EnabledProtocols;
use crate::trust::TrustStore;
use crate::verify::ClientVerifier;
use crate::{Identity, RevocationLists, keys};

#[derive(Debug)]
pub struct ServerTls {
    pub identity: Identity,
    /// The certificates that clients are verified against. Empty if client certificates are not
    /// requested.
    pub trusted: Vec<CertificateDer<'static>>,
    /// Revocation lists for client certificates. `None` disables revocation checks.
    pub revocation_lists: Option<Arc<RevocationLists>>,
    /// Whether a client without a certificate is rejected.
    pub requires_certificate: bool,
    pub offered: EnabledProtocols,
}

/// Builds the rustls configuration. It has its own session cache, so sessions of an earlier
/// configuration cannot be resumed.
///
/// Fails if the settings are inconsistent, such as a key that does not match its certificate.
pub fn server_config(tls: ServerTls) -> Result<Arc<ServerConfig>, String> {
    if tls.requires_certificate && tls.trusted.is_empty() {
        return Err("clients need a certificate, and none is trusted".to_owned());
    }
    let provider = tls.offered.provider()?;
    let builder = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&tls.offered.versions())
        .map_err(|error| {
            format!("ssl.cipher.suites and ssl.enabled.protocols are incompatible: {error}")
        })?;
    let checks_revocation = tls.revocation_lists.is_some() && !tls.trusted.is_empty();
    let builder = if tls.trusted.is_empty() {
        builder.with_no_client_auth()
    } else {
        let trust = TrustStore::new(tls.trusted, tls.revocation_lists);
        builder.with_client_cert_verifier(Arc::new(ClientVerifier::new(
            trust,
            tls.requires_certificate,
        )))
    };
    let mut config = builder.with_cert_resolver(keys::certificate_resolver(tls.identity)?);
    // A resumed session skips certificate verification, so it could be used after a revocation list
    // has expired.
    if checks_revocation {
        config.session_storage = Arc::new(NoServerSessionStorage {});
    }
    Ok(Arc::new(config))
}
