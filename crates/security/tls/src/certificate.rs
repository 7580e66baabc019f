//! Parses certificates and classifies them as CAs or end entities.

use pkcs8::der::asn1::{Any, BitString};
use pkcs8::der::{self, Decode as _, Encode as _, Tag};
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::prelude::{FromDer as _, X509Certificate, X509Version};

use crate::algorithms;

/// Parses a certificate; `None` if it is malformed.
pub(crate) fn parse(der: &[u8]) -> Option<X509Certificate<'_>> {
    let (rest, certificate) = X509Certificate::from_der(der).ok()?;
    rest.is_empty().then_some(certificate)
}

/// Returns a certificate's expiration in Unix seconds, or `None` if it is malformed.
#[must_use]
pub fn expires_at(certificate: &CertificateDer<'_>) -> Option<u64> {
    let not_after = parse(certificate)?.validity().not_after;
    not_after.timestamp().try_into().ok()
}

/// Converts a time to Unix seconds, the unit of X.509 timestamps.
pub(crate) fn timestamp(time: UnixTime) -> i64 {
    time.as_secs().try_into().unwrap_or(i64::MAX)
}

/// Returns whether the issuer and the subject have the same name.
pub(crate) fn is_self_issued(certificate: &X509Certificate<'_>) -> bool {
    certificate.issuer().as_raw() == certificate.subject().as_raw()
}

/// Returns whether a certificate may sign other certificates.
///
/// A version 3 certificate needs `CA:TRUE` and, if it has a key usage, `keyCertSign`. Older
/// versions have no extensions, and Java treats them as CAs if they are trusted. Highwater also
/// requires them to be self-signed, because `openssl x509 -req` issues version 1 end entities.
pub(crate) fn is_ca(certificate: &X509Certificate<'_>) -> bool {
    if certificate.version() != X509Version::V3 {
        return is_issued_by(certificate, certificate);
    }
    let key_usage = certificate.key_usage();
    certificate.is_ca()
        && key_usage.is_ok_and(|usage| usage.is_none_or(|it| it.value.key_cert_sign()))
}

/// Returns whether `issuer` signed `certificate`. For algorithms that cannot be verified here, such
/// as SHA-1 in old roots, only the names are compared. Never use this to validate a path.
pub(crate) fn is_issued_by(
    certificate: &X509Certificate<'_>,
    issuer: &X509Certificate<'_>,
) -> bool {
    certificate.issuer().as_raw() == issuer.subject().as_raw()
        && SignedData::from_der(certificate.as_raw()).is_ok_and(|signed| {
            !algorithms::is_supported(&signed)
                || algorithms::verify(&signed, issuer.public_key().raw)
        })
}

/// The outer structure of a certificate or a revocation list.
#[derive(Debug)]
pub(crate) struct SignedData {
    /// The encoded `tbsCertificate` or `tbsCertList`.
    pub(crate) content: Vec<u8>,
    pub(crate) algorithm: Any,
    pub(crate) signature: BitString,
}

impl SignedData {
    pub(crate) fn from_der(bytes: &[u8]) -> der::Result<Self> {
        let fields = <[Any; 3]>::try_from(Vec::<Any>::from_der(bytes)?);
        let [content, algorithm, signature] = fields.map_err(|_| Tag::Sequence.length_error())?;
        Ok(Self {
            content: content.to_der()?,
            algorithm,
            signature: signature.decode_as()?,
        })
    }
}
