//! Reads the key store, the trust store and the revocation lists of a listener.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use settings::{ClientAuth, KeySource, Secret, TlsConfig, TrustSource};
use tls::rustls::pki_types::{CertificateDer, UnixTime};
use tls::{Identity, RevocationLists, StoreError, identity, identity_from_pem, trusted};

use crate::trust;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Store {
    Keys,
    Trust,
    RevocationLists,
}

impl Store {
    /// The order in which changed stores are reloaded.
    ///
    /// The key store must follow the trust store, because the node's certificate is verified only
    /// when the key store is reloaded. If both files are replaced at once, the new certificate
    /// must be verified against the new trust store.
    pub(super) const RELOAD_ORDER: [Self; 3] = [Self::Trust, Self::RevocationLists, Self::Keys];
}

/// The modification time and length of a file; `None` if it is missing, or if the store is not a
/// file.
type FileVersion = Option<(SystemTime, u64)>;

/// The contents of the stores of a listener.
#[derive(Clone, Default)]
pub(super) struct Stores {
    pub(super) identity: Option<Identity>,
    /// Empty if the listener verifies no peer.
    pub(super) trusted: Vec<CertificateDer<'static>>,
    pub(super) revocation_lists: Option<Arc<RevocationLists>>,
    /// The versions that were read, indexed by [`Store`].
    versions: [FileVersion; 3],
}

impl Stores {
    pub(super) fn read_all(config: &TlsConfig) -> Result<Self, String> {
        let mut stores = Self::default();
        for store in [Store::Keys, Store::Trust, Store::RevocationLists] {
            stores.read(store, config)?;
        }
        Ok(stores)
    }

    /// Replaces the content of one store.
    pub(super) fn read(&mut self, store: Store, config: &TlsConfig) -> Result<(), String> {
        // Get the version before reading, so that a write during the read causes another reload.
        let version = file_version(store, config);
        match store {
            Store::Keys => self.identity = load_identity(config)?,
            Store::Trust if verifies_clients(config) || config.uses.connects => {
                self.trusted = trusted_certificates(config)?;
            }
            Store::Trust => {}
            Store::RevocationLists => self.revocation_lists = revocation_lists(config)?,
        }
        self.versions[store as usize] = version;
        Ok(())
    }

    /// Whether the file of a store has changed since it was read.
    pub(super) fn is_outdated(&self, store: Store, config: &TlsConfig) -> bool {
        self.versions[store as usize] != file_version(store, config)
    }

    /// Returns whether both were read from the same file versions and have the same certificates.
    pub(super) fn is_same_version(&self, other: &Self) -> bool {
        self.versions == other.versions
            && self.certificate() == other.certificate()
            && self.trusted == other.trusted
    }

    /// The node's own certificate.
    pub(super) fn certificate(&self) -> Option<&CertificateDer<'static>> {
        self.identity.as_ref()?.chain.first()
    }
}

pub(super) fn verifies_clients(config: &TlsConfig) -> bool {
    config.uses.accepts && config.client_auth != ClientAuth::None
}

fn file_version(store: Store, config: &TlsConfig) -> FileVersion {
    let path = match (store, &config.keys, &config.trust) {
        (Store::Keys, Some(KeySource::File(path)), _)
        | (Store::Trust, _, Some(TrustSource::File(path))) => path,
        (Store::RevocationLists, ..) => config.crl_location.as_ref()?,
        _ => return None,
    };
    let file = fs::metadata(path).ok()?;
    Some((file.modified().ok()?, file.len()))
}

fn revocation_lists(config: &TlsConfig) -> Result<Option<Arc<RevocationLists>>, String> {
    let Some(path) = &config.crl_location else {
        return Ok(None);
    };
    let lists = trust::read_revocation_lists(path)?;
    for issuer in lists.expired_issuers(UnixTime::now()) {
        tracing::warn!(
            "the revocation list of {issuer} in {} has expired. Certificates of that CA are \
             rejected until the file is updated",
            path.display()
        );
    }
    Ok(Some(lists))
}

fn secret_text(secret: Option<&Secret>) -> Option<&str> {
    secret.map(|secret| secret.0.as_str())
}

fn load_identity(config: &TlsConfig) -> Result<Option<Identity>, String> {
    let key_password = secret_text(config.key_password.as_ref());
    let identity = match &config.keys {
        Some(KeySource::File(path)) => read_store_file("ssl.keystore", path, |bytes| {
            identity(
                bytes,
                secret_text(config.key_store_password.as_ref()),
                key_password,
            )
        })?,
        Some(KeySource::Pem { key, chain }) => {
            let read = identity_from_pem(&key.0, chain, key_password);
            read.map_err(|reason| {
                format!(
                    "ssl.keystore.key and ssl.keystore.certificate.chain cannot be used: {reason}"
                )
            })?
        }
        None => return Ok(None),
    };
    Ok(Some(identity))
}

pub(super) fn trusted_certificates(
    config: &TlsConfig,
) -> Result<Vec<CertificateDer<'static>>, String> {
    match &config.trust {
        Some(TrustSource::File(path)) => read_store_file("ssl.truststore", path, |bytes| {
            trusted(bytes, secret_text(config.trust_store_password.as_ref()))
        }),
        Some(TrustSource::Text(text)) => {
            let read = trusted(text.as_bytes(), None);
            read.map_err(|reason| format!("ssl.truststore.certificates cannot be used: {reason}"))
        }
        None => trust::system_certificates(),
    }
}

/// Reads and parses a store file. `settings` is the prefix of its settings, such as `ssl.keystore`.
fn read_store_file<T>(
    settings: &str,
    path: &Path,
    read: impl FnOnce(&[u8]) -> Result<T, StoreError>,
) -> Result<T, String> {
    let location = path.display();
    let bytes = fs::read(path);
    let bytes = bytes.map_err(|error| {
        format!(
            "{settings}.location={location} cannot be read: {error}. Name a file that this user \
             may read"
        )
    })?;
    read(&bytes).map_err(|reason| {
        let remedy = match reason {
            StoreError::PasswordMissing | StoreError::PasswordWrong => {
                format!(". Check {settings}.password and ssl.key.password")
            }
            StoreError::Unsupported(_) => String::new(),
            _ => ". Name a PKCS12, JKS or PEM file".to_owned(),
        };
        format!("{settings}.location={location} cannot be used: {reason}{remedy}")
    })
}
