//! PEM: Base64 sections between `BEGIN` and `END` lines.
//!
//! Text between sections is ignored. So are line breaks, because a properties file joins
//! continuation lines.

use base64ct::{Base64, Encoding as _};
use rustls::pki_types::{
    CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer,
};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use super::{Identity, StoreError, encrypted_key};

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";
const DASHES: &str = "-----";

pub(crate) fn is_pem(bytes: &[u8]) -> bool {
    let begin = BEGIN.as_bytes();
    bytes.windows(begin.len()).any(|window| window == begin)
}

/// A section's label and decoded content.
type Section = (String, Vec<u8>);

fn parse_sections(bytes: &[u8]) -> Result<Vec<Section>, StoreError> {
    let text = String::from_utf8_lossy(bytes);
    let corrupt = |reason: String| StoreError::Corrupt(reason);
    let mut parsed = Vec::new();
    for piece in text.split(BEGIN).skip(1) {
        let header = piece.split_once(DASHES);
        let (name, rest) = header.ok_or_else(|| corrupt("a section has no name".to_owned()))?;
        let (body, _) = rest
            .split_once(END)
            .ok_or_else(|| corrupt(format!("{name} has no end")))?;
        // Old encrypted keys begin with lines such as `Proc-Type: 4,ENCRYPTED`.
        if body.contains("Proc-Type:") {
            return Err(encrypted_key::unsupported_encryption(
                "the traditional format of OpenSSL (Proc-Type: 4,ENCRYPTED)",
            ));
        }
        let body: String = body.split_whitespace().collect();
        let content = Base64::decode_vec(&body);
        let content = content.map_err(|error| corrupt(format!("{name}: {error}")))?;
        parsed.push((name.to_owned(), content));
    }
    Ok(parsed)
}

pub(crate) fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let mut parsed = parse_sections(bytes)?;
    parsed.retain(|(name, _)| {
        matches!(
            name.as_str(),
            "CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE"
        )
    });
    // The attributes can restrict or distrust the certificate, so they must not be ignored.
    if parsed.iter().any(has_trust_attributes) {
        return Err(StoreError::Unsupported(
            "it has a TRUSTED CERTIFICATE with OpenSSL trust attributes, which are not supported. \
             Convert each certificate that you trust with openssl x509 -in FILE"
                .to_owned(),
        ));
    }
    Ok(parsed.into_iter().map(|(_, der)| der.into()).collect())
}

/// Returns whether a section has OpenSSL trust attributes, which follow the encoded certificate.
fn has_trust_attributes((name, der): &Section) -> bool {
    name == "TRUSTED CERTIFICATE"
        && X509Certificate::from_der(der).is_ok_and(|(rest, _)| !rest.is_empty())
}

/// Reads the first private key of `key`, and the certificates of `chain`.
pub(crate) fn identity(
    key: &[u8],
    chain: &[u8],
    password: Option<&str>,
) -> Result<Identity, StoreError> {
    let chain = certificates(chain)?;
    if chain.is_empty() {
        return Err(StoreError::NoCertificate);
    }
    for (name, der) in parse_sections(key)? {
        let key: PrivateKeyDer<'static> = match name.as_str() {
            "PRIVATE KEY" => PrivatePkcs8KeyDer::from(der).into(),
            "RSA PRIVATE KEY" => PrivatePkcs1KeyDer::from(der).into(),
            "EC PRIVATE KEY" => PrivateSec1KeyDer::from(der).into(),
            "ENCRYPTED PRIVATE KEY" => {
                encrypted_key::decrypt(&der, password.ok_or(StoreError::PasswordMissing)?)?.into()
            }
            "DSA PRIVATE KEY" => {
                return Err(StoreError::Unsupported(
                    "DSA keys are not supported. Use RSA, EC or Ed25519".to_owned(),
                ));
            }
            _ => continue,
        };
        return Ok(Identity { key, chain });
    }
    Err(StoreError::NoKey)
}

/// Returns the revocation lists as concatenated DER.
pub(crate) fn revocation_lists(bytes: &[u8]) -> Result<Vec<u8>, StoreError> {
    let lists = parse_sections(bytes)?
        .into_iter()
        .filter(|(name, _)| name == "X509 CRL");
    Ok(lists.flat_map(|(_, der)| der).collect())
}
