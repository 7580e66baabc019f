//! Parses key stores and trust stores in the formats of Java and OpenSSL: PEM, PKCS12 and JKS.
//!
//! The format is detected from the first bytes, because `ssl.keystore.type` is often wrong: Java
//! also accepts PKCS12 when the type is JKS.

mod encrypted_key;
mod error;
mod jks;
mod pem;
mod pkcs12;

use rustls::pki_types::{CertificateDer, PrivateKeyDer};

pub use error::StoreError;

/// A private key and its certificate chain, leaf first.
#[derive(Debug)]
pub struct Identity {
    /// The key, in PKCS#8, PKCS#1 or SEC1 format.
    pub key: PrivateKeyDer<'static>,
    /// Never empty.
    pub chain: Vec<CertificateDer<'static>>,
}

impl Clone for Identity {
    fn clone(&self) -> Self {
        Self {
            key: self.key.clone_key(),
            chain: self.chain.clone(),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Format {
    Pem,
    Pkcs12,
    Jks,
}

impl Format {
    fn detect(bytes: &[u8]) -> Result<Self, StoreError> {
        match bytes {
            [] => Err(StoreError::Empty),
            [0xfe, 0xed, 0xfe, 0xed, ..] => Ok(Self::Jks),
            [0xce, 0xce, 0xce, 0xce, ..] => Err(StoreError::Jceks),
            // Every PKCS12 file is one DER sequence.
            [0x30, second, ..] if *second >= 0x80 => Ok(Self::Pkcs12),
            _ if pem::is_pem(bytes) => Ok(Self::Pem),
            _ => Err(StoreError::UnknownFormat),
        }
    }
}

/// Reads a key store's private key and certificate chain. `key_password` is needed only if the key
/// has its own password.
///
/// Fails if the store is corrupt, has no key with a certificate, or a password is wrong.
pub fn identity(
    bytes: &[u8],
    store_password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Identity, StoreError> {
    let effective_key_password = key_password.or(store_password);
    let identity = match Format::detect(bytes)? {
        Format::Pem => pem::identity(bytes, bytes, key_password)?,
        Format::Pkcs12 => pkcs12::identity(bytes, store_password)?,
        Format::Jks => jks::identity(bytes, store_password, effective_key_password)?,
    };
    match identity.chain.is_empty() {
        true => Err(StoreError::NoCertificate),
        false => Ok(identity),
    }
}

/// Reads a private key and its chain from PEM strings, as in `ssl.keystore.key` and
/// `ssl.keystore.certificate.chain`.
pub fn identity_from_pem(
    key: &str,
    chain: &str,
    key_password: Option<&str>,
) -> Result<Identity, StoreError> {
    pem::identity(key.as_bytes(), chain.as_bytes(), key_password)
}

/// Reads a trust store's certificates. As in Java, the integrity of a JKS file is not checked
/// without a password.
///
/// Fails if the store is corrupt, has no trusted certificate, or the password is wrong.
pub fn trusted(
    bytes: &[u8],
    store_password: Option<&str>,
) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let certificates = match Format::detect(bytes)? {
        Format::Pem => pem::certificates(bytes)?,
        Format::Pkcs12 => pkcs12::trusted_certificates(bytes, store_password)?,
        Format::Jks => jks::trusted_certificates(bytes, store_password)?,
    };
    if let Some(index) = certificates
        .iter()
        .position(|der| crate::certificate::parse(der).is_none())
    {
        return Err(StoreError::Corrupt(format!(
            "certificate {} is not well-formed X.509",
            index + 1
        )));
    }
    match certificates.is_empty() {
        true => Err(StoreError::NoCertificate),
        false => Ok(certificates),
    }
}

/// Returns the revocation lists of a PEM or DER file as concatenated DER.
pub(crate) fn revocation_lists(bytes: &[u8]) -> Result<Vec<u8>, StoreError> {
    match pem::is_pem(bytes) {
        true => pem::revocation_lists(bytes),
        false => Ok(bytes.to_vec()),
    }
}
