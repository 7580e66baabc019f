//! Builds the TLS configuration of a listener from its settings and files.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use settings::{ClientAuth, KeySource, Secret, TlsConfig, TrustSource};
use tls::rustls::pki_types::CertificateDer;
use tls::rustls::{ClientConfig, ServerConfig};
use tls::{
    ClientTls, Identity, Offered, ServerTls, StoreError, client_config, identity,
    identity_of_texts, server_config, trusted,
};

/// What the settings and files of a listener say.
pub(super) struct Rules {
    pub(super) server: Option<Arc<ServerConfig>>,
    pub(super) client: Option<Arc<ClientConfig>>,
    /// When the certificate of this node's own listener expires, in seconds since 1970.
    pub(super) expires_at: Option<u64>,
}

/// A file's time of change and length; none for one that is missing.
pub(super) type Seen = Option<(SystemTime, u64)>;

pub(super) fn look_at(config: &TlsConfig) -> Vec<Seen> {
    let keys = match &config.keys {
        Some(KeySource::File(path)) => Some(path),
        _ => None,
    };
    let trust = match &config.trust {
        Some(TrustSource::File(path)) => Some(path),
        _ => None,
    };
    let look = |path: &PathBuf| {
        let found = fs::metadata(path).ok()?;
        Some((found.modified().ok()?, found.len()))
    };
    keys.into_iter().chain(trust).map(look).collect()
}

pub(super) fn rules(config: &TlsConfig) -> Result<Rules, String> {
    let offered = || Offered {
        tls_1_2: config.allows_1_2,
        tls_1_3: config.allows_1_3,
        cipher_suites: config.cipher_suites.clone(),
    };
    let identity = own_identity(config)?;
    let own = identity.as_ref().filter(|_| config.uses.accepts);
    let expires_at = own.and_then(|it| tls::expires_at(it.chain.first()?));
    let server = match &identity {
        Some(identity) if config.uses.accepts => {
            let asks_clients = config.client_auth != ClientAuth::None;
            Some(server_config(ServerTls {
                identity: identity.clone(),
                trusted: match asks_clients {
                    true => trusted_certificates(config)?,
                    false => Vec::new(),
                },
                requires_certificate: config.client_auth == ClientAuth::Required,
                offered: offered(),
            })?)
        }
        _ => None,
    };
    let client = match config.uses.connects {
        true => Some(client_config(ClientTls {
            trusted: trusted_certificates(config)?,
            identity,
            verifies_host: config.verifies_host,
            offered: offered(),
        })?),
        false => None,
    };
    Ok(Rules {
        server,
        client,
        expires_at,
    })
}

fn text(secret: Option<&Secret>) -> Option<&str> {
    secret.map(|secret| secret.0.as_str())
}

fn own_identity(config: &TlsConfig) -> Result<Option<Identity>, String> {
    let key_password = text(config.key_password.as_ref());
    let identity = match &config.keys {
        Some(KeySource::File(path)) => of_file("ssl.keystore", path, |bytes| {
            identity(
                bytes,
                text(config.key_store_password.as_ref()),
                key_password,
            )
        })?,
        Some(KeySource::Texts { key, chain }) => {
            let read = identity_of_texts(&key.0, chain, key_password);
            read.map_err(|why| {
                format!("ssl.keystore.key and ssl.keystore.certificate.chain cannot be used: {why}")
            })?
        }
        None => return Ok(None),
    };
    Ok(Some(identity))
}

fn trusted_certificates(config: &TlsConfig) -> Result<Vec<CertificateDer<'static>>, String> {
    match &config.trust {
        Some(TrustSource::File(path)) => of_file("ssl.truststore", path, |bytes| {
            trusted(bytes, text(config.trust_store_password.as_ref()))
        }),
        Some(TrustSource::Text(text)) => {
            let read = trusted(text.as_bytes(), None);
            read.map_err(|why| format!("ssl.truststore.certificates cannot be used: {why}"))
        }
        None => Ok(Vec::new()),
    }
}

/// Reads a store. `settings` is what the names of its settings begin with.
fn of_file<T>(
    settings: &str,
    path: &Path,
    read: impl FnOnce(&[u8]) -> Result<T, StoreError>,
) -> Result<T, String> {
    let shown = path.display();
    let bytes = fs::read(path);
    let bytes = bytes.map_err(|error| {
        format!("{settings}.location={shown} cannot be read: {error}. Name a file that this user may read")
    })?;
    read(&bytes).map_err(|why| {
        let remedy = match why {
            StoreError::PasswordMissing | StoreError::PasswordWrong => {
                format!("Check {settings}.password and ssl.key.password")
            }
            _ => "Name a PKCS12, JKS or PEM file".to_owned(),
        };
        format!("{settings}.location={shown} cannot be used: {why}. {remedy}")
    })
}
