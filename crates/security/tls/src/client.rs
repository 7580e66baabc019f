//! The end of a connection that connects.

use std::sync::Arc;

use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::pki_types::CertificateDer;

use crate::suites::Offered;
use crate::trust::TrustStore;
use crate::verify::ServerVerifier;
use crate::{Identity, RevocationLists, keys};

/// What a client needs for TLS.
#[derive(Debug)]
pub struct ClientTls {
    /// Certificates that sign those of servers.
    pub trusted: Vec<CertificateDer<'static>>,
    /// Revocation lists for the certificates of servers; `None` disables revocation checks.
    pub revocation_lists: Option<Arc<RevocationLists>>,
    /// Its own key and certificates, for servers that ask for them.
    pub identity: Option<Identity>,
    /// Whether a server's certificate must name the host that was connected to.
    pub verifies_host: bool,
    /// Versions and cipher suites.
    pub offered: Offered,
}

/// Puts it in the form that the TLS library uses.
///
/// # Errors
/// What does not fit together, such as a key and the certificate of another.
pub fn client_config(tls: ClientTls) -> Result<Arc<ClientConfig>, String> {
    let provider = tls.offered.provider()?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&tls.offered.versions())
        .map_err(|error| format!("the cipher suites and versions of TLS do not fit: {error}"))?;
    let checks_revocation = tls.revocation_lists.is_some();
    let verifier = ServerVerifier {
        trust: TrustStore::new(tls.trusted, tls.revocation_lists),
        verifies_host: tls.verifies_host,
    };
    let builder = builder
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = match tls.identity {
        Some(identity) => builder.with_client_cert_resolver(keys::resolver(identity)?),
        None => builder.with_no_client_auth(),
    };
    // A resumed session skips certificate verification, so it would outlive the expiry of a list.
    if checks_revocation {
        config.resumption = Resumption::disabled();
    }
    Ok(Arc::new(config))
}
