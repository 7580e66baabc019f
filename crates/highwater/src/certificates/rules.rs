//! Builds the TLS configuration of a listener from its settings and files.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use settings::{ClientAuth, KeySource, Secret, TlsConfig, TrustSource};
use tls::rustls::pki_types::{CertificateDer, UnixTime};
use tls::rustls::{ClientConfig, ServerConfig};
use tls::{
    ClientTls, Identity, Offered, RevocationLists, Role, ServerTls, StoreError, client_config,
    identity, identity_of_texts, server_config, trusted,
};

use crate::trust;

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
    let files = keys.into_iter().chain(trust).chain(&config.crl_location);
    files.map(look).collect()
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
    let verifies_clients = config.uses.accepts && config.client_auth != ClientAuth::None;
    let trusted = match verifies_clients || config.uses.connects {
        true => trusted_certificates(config)?,
        false => Vec::new(),
    };
    let revocation_lists = revocation_lists(config)?;
    let server = match own {
        Some(identity) => Some(server_config(ServerTls {
            identity: identity.clone(),
            trusted: match verifies_clients {
                true => trusted.clone(),
                false => Vec::new(),
            },
            revocation_lists: revocation_lists.clone(),
            requires_certificate: config.client_auth == ClientAuth::Required,
            offered: offered(),
        })?),
        None => None,
    };
    if let Some(identity) = own.filter(|_| config.uses.connects) {
        check_node_certificate(identity, &trusted, verifies_clients)?;
    }
    let client = match config.uses.connects {
        true => Some(client_config(ClientTls {
            trusted,
            revocation_lists,
            identity,
            verifies_host: config.verifies_host,
            offered: offered(),
        })?),
        false => None,
    };
    if verifies_clients && config.trust.is_none() {
        tracing::warn!(
            "ssl.client.auth is set without a trust store, so a certificate from any CA that this machine trusts authenticates a client, \
             including those of public CAs. Set ssl.truststore.location to accept only your own CAs"
        );
    }
    Ok(Rules {
        server,
        client,
        expires_at,
    })
}

/// Rejects a certificate with which nodes could not connect to each other. Revocation is not checked: a list that revokes this
/// node's certificate must still take effect for all other certificates.
fn check_node_certificate(
    identity: &Identity,
    trusted: &[CertificateDer<'static>],
    verifies_clients: bool,
) -> Result<(), String> {
    let mut roles = [Role::Server]
        .into_iter()
        .chain(verifies_clients.then_some(Role::Client));
    roles
        .try_for_each(|role| tls::check_own_certificate(identity, trusted.to_vec(), role, UnixTime::now()))
        .map_err(|why| format!("nodes connect to each other on this listener, and would reject the certificate in its key store: {why}"))
}

fn revocation_lists(config: &TlsConfig) -> Result<Option<Arc<RevocationLists>>, String> {
    let Some(path) = &config.crl_location else {
        return Ok(None);
    };
    let lists = trust::revocation_lists(path)?;
    for issuer in lists.expired_issuers(UnixTime::now()) {
        tracing::warn!(
            "the revocation list of {issuer} in {} has expired. Certificates of that CA are rejected until the file is updated",
            path.display()
        );
    }
    Ok(Some(lists))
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
        None => trust::machine_certificates(),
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
                format!(". Check {settings}.password and ssl.key.password")
            }
            StoreError::Unsupported(_) => String::new(),
            _ => ". Name a PKCS12, JKS or PEM file".to_owned(),
        };
        format!("{settings}.location={shown} cannot be used: {why}{remedy}")
    })
}
