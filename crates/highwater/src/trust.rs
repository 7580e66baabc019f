//! Loads the machine's trust store and certificate revocation lists, for nodes and for commands.

use std::path::Path;
use std::sync::Arc;

use tls::RevocationLists;
use tls::rustls::pki_types::CertificateDer;

/// Returns the certificates of the system trust store, which takes the place of the JVM's default
/// trust store.
pub(crate) fn system_certificates() -> Result<Vec<CertificateDer<'static>>, String> {
    let loaded = rustls_native_certs::load_native_certs();
    match loaded.certs.is_empty() {
        false => Ok(loaded.certs),
        true => {
            Err("this machine has no trusted certificates. Set ssl.truststore.location".to_owned())
        }
    }
}

/// Reads the revocation lists from the file at `highwater.ssl.crl.location`.
pub(crate) fn read_revocation_lists(path: &Path) -> Result<Arc<RevocationLists>, String> {
    let setting = format!("highwater.ssl.crl.location={}", path.display());
    let bytes = std::fs::read(path);
    let bytes = bytes.map_err(|error| {
        format!("{setting} cannot be read: {error}. Name a file that this user may read")
    })?;
    let lists = RevocationLists::parse(&bytes);
    lists
        .map(Arc::new)
        .map_err(|reason| format!("{setting} cannot be used: {reason}. Replace the file"))
}
