//! TLS configuration for outgoing connections.

use std::sync::Arc;

use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::pki_types::CertificateDer;

use crate::suites::EnabledProtocols;
use crate::trust::TrustStore;
use crate::verify::ServerVerifier;
use crate::{Identity, RevocationLists, keys};

#[derive(Debug)]
pub struct ClientTls {
    /// The certificates that servers are verified against.
    pub trusted: Vec<CertificateDer<'static>>,
    /// Revocation lists for server certificates. `None` disables revocation checks.
    pub revocation_lists: Option<Arc<RevocationLists>>,
    /// The key and certificate chain for servers that request client authentication.
    pub identity: Option<Identity>,
    /// Whether a server's certificate must name the host that was connected to.
    pub verifies_host: bool,
    pub offered: EnabledProtocols,
}

/// Builds the rustls configuration. Fails if the settings are inconsistent, such as a key that does
/// not match its certificate.
pub fn client_config(tls: ClientTls) -> Result<Arc<ClientConfig>, String> {
    let provider = tls.offered.provider()?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&tls.offered.versions())
        .map_err(|error| format!("the TLS cipher suites and versions are incompatible: {error}"))?;
    let checks_revocation = tls.revocation_lists.is_some();
    let verifier = ServerVerifier {
        trust: TrustStore::new(tls.trusted, tls.revocation_lists),
        verifies_host: tls.verifies_host,
    };
    let builder = builder
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = match tls.identity {
        Some(identity) => builder.with_client_cert_resolver(keys::certificate_resolver(identity)?),
        None => builder.with_no_client_auth(),
    };
    // A resumed session skips certificate verification, so it could be used after a revocation list
    // has expired.
    if checks_revocation {
        config.resumption = Resumption::disabled();
    }
    Ok(Arc::new(config))
}
