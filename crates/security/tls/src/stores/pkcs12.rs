//! PKCS12: the default format of keytool and OpenSSL.

use p12_keystore::error::Error;
use p12_keystore::{Certificate, KeyStore, Pkcs12Archive, Pkcs12ImportPolicy};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};

use super::{Identity, StoreError};

fn to_store_error(error: Error, password: Option<&str>) -> StoreError {
    match error {
        Error::MacError(_) | Error::UnpadError | Error::Pkcs5Error(_) if password.is_none() => {
            StoreError::PasswordMissing
        }
        Error::MacError(_) | Error::UnpadError | Error::Pkcs5Error(_) => StoreError::PasswordWrong,
        other => StoreError::Corrupt(other.to_string()),
    }
}

fn to_certificate_der(certificate: &Certificate) -> CertificateDer<'static> {
    certificate.as_der().to_vec().into()
}

pub(crate) fn identity(bytes: &[u8], password: Option<&str>) -> Result<Identity, StoreError> {
    let text = password.unwrap_or_default();
    let store = KeyStore::from_pkcs12(bytes, text, Pkcs12ImportPolicy::Strict)
        .map_err(|error| to_store_error(error, password))?;
    let Some((_, key_chain)) = store.private_key_chain() else {
        let archive = Pkcs12Archive::from_pkcs12(bytes, text);
        let has_key = archive.is_ok_and(|archive| !archive.keys.is_empty());
        return Err(match has_key {
            true => StoreError::NoCertificate,
            false => StoreError::NoKey,
        });
    };
    Ok(Identity {
        key: PrivatePkcs8KeyDer::from(key_chain.key().as_der().to_vec()).into(),
        chain: key_chain.certs().iter().map(to_certificate_der).collect(),
    })
}

/// Returns the certificates that Java trusts: those marked as trusted, and the leaf certificate of
/// each key. OpenSSL does not mark certificates, so all are trusted if the store has neither keys
/// nor marked certificates.
pub(crate) fn trusted_certificates(
    bytes: &[u8],
    password: Option<&str>,
) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let text = password.unwrap_or_default();
    let archive =
        Pkcs12Archive::from_pkcs12(bytes, text).map_err(|error| to_store_error(error, password))?;
    let marked = archive.certs.iter().any(|bag| bag.trusted);
    if archive.keys.is_empty() && !marked {
        return Ok(archive
            .certs
            .iter()
            .map(|bag| to_certificate_der(&bag.cert))
            .collect());
    }
    let belongs_to_key = |bag: &&p12_keystore::CertificateBag| {
        let key_id = bag.local_key_id.as_deref();
        key_id.is_some_and(|key_id| {
            let mut keys = archive.keys.iter();
            keys.any(|key| {
                key.local_key_id
                    .as_ref()
                    .is_some_and(|id| id.as_ref() == key_id)
            })
        })
    };
    let trusted = archive
        .certs
        .iter()
        .filter(|bag| bag.trusted || belongs_to_key(bag));
    Ok(trusted.map(|bag| to_certificate_der(&bag.cert)).collect())
}
