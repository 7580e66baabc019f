//! Reasons for rejecting a certificate. The diagnosis runs only after a chain has been rejected. It
//! chooses the error message and never changes the decision.

use std::sync::Arc;

use rustls::{CertificateError, OtherError};
use x509_parser::prelude::X509Certificate;

use crate::adapter::PeerCertificate;
use crate::algorithms;
use crate::certificate::{is_ca, is_self_issued};
use crate::names::quote_name;
use crate::trust::{Role, TrustStore};

/// Extensions that may be critical: key usage, alternative names, basic and name constraints, CRL
/// distribution points, policies, policy mappings, extended key usage and `inhibitAnyPolicy`.
const SUPPORTED_EXTENSIONS: [&str; 9] = [
    "2.5.29.15",
    "2.5.29.17",
    "2.5.29.19",
    "2.5.29.30",
    "2.5.29.31",
    "2.5.29.32",
    "2.5.29.33",
    "2.5.29.37",
    "2.5.29.54",
];

/// The reason for rejecting a certificate. Each variant without a message has its own TLS alert.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum Rejection {
    /// No trusted certificate has the name of any issuer in the chain.
    #[error(
        "its issuer is unknown. Add the certificate that signs it to ssl.truststore.location. If \
         that is an intermediate CA of a trusted root, add it to the chain in the peer's key \
         store instead"
    )]
    UnknownIssuer,
    #[error("it has expired, or a CA certificate in its chain has. Replace it")]
    Expired,
    #[error("it is not valid yet, or a CA certificate in its chain is not. Check the clocks")]
    NotYetValid,
    #[error("highwater.ssl.crl.location revokes it or a CA certificate in its chain")]
    Revoked,
    /// The chain is rejected, but a different trust store or different revocation lists might
    /// accept it.
    #[error("{0}")]
    Untrusted(String),
    /// The chain itself is unacceptable.
    #[error("{0}")]
    Invalid(String),
}

impl Rejection {
    pub(crate) fn malformed() -> Self {
        Self::Invalid("it is not a well-formed X.509 certificate".to_owned())
    }

    pub(crate) fn not_a_ca(issuer: &X509Certificate<'_>) -> Self {
        Self::Untrusted(format!(
            "the issuer {} is not a CA, so it authenticates only itself. A CA needs \
             basicConstraints=CA:TRUE and, if it has a key usage, keyCertSign",
            quote_name(issuer.subject())
        ))
    }

    /// Recovers the rejection from the error of a failed handshake.
    pub(crate) fn from_error(error: &CertificateError) -> Option<Self> {
        match error {
            CertificateError::UnknownIssuer => Some(Self::UnknownIssuer),
            CertificateError::Expired => Some(Self::Expired),
            CertificateError::NotValidYet => Some(Self::NotYetValid),
            CertificateError::Revoked => Some(Self::Revoked),
            CertificateError::Other(other) => other.0.downcast_ref().cloned(),
            _ => None,
        }
    }
}

impl From<Rejection> for rustls::Error {
    fn from(rejection: Rejection) -> Self {
        Self::InvalidCertificate(match rejection {
            Rejection::UnknownIssuer => CertificateError::UnknownIssuer,
            Rejection::Expired => CertificateError::Expired,
            Rejection::NotYetValid => CertificateError::NotValidYet,
            Rejection::Revoked => CertificateError::Revoked,
            other => CertificateError::Other(OtherError(Arc::new(other))),
        })
    }
}

/// Rejects a weak or unsupported public key.
pub(crate) fn check_key(certificate: &X509Certificate<'_>) -> Result<(), Rejection> {
    algorithms::check_key(certificate).map_err(|problem| invalid_certificate(certificate, &problem))
}

fn invalid_certificate(certificate: &X509Certificate<'_>, problem: &str) -> Rejection {
    Rejection::Invalid(format!("{} {problem}", quote_name(certificate.subject())))
}

/// Translates an error of path validation into a reason that an operator can act on.
pub(crate) fn diagnose(
    error: &webpki::Error,
    chain: &[PeerCertificate<'_>],
    trust: &TrustStore,
    role: Role,
) -> Rejection {
    use webpki::Error;
    match error {
        Error::CertExpired { .. } | Error::InvalidCertValidity => Rejection::Expired,
        Error::CertNotValidYet { .. } => Rejection::NotYetValid,
        #[expect(deprecated, reason = "the validator for `Role` returns it")]
        Error::RequiredEkuNotFound | Error::EmptyEkuExtension => {
            let usage = match role {
                Role::Client => "clientAuth",
                Role::Server => "serverAuth",
            };
            Rejection::Invalid(format!(
                "its extended key usage, or that of an intermediate CA, does not include {usage}. \
                 Issue it with {usage}"
            ))
        }
        Error::PathLenConstraintViolated => Rejection::Untrusted(
            "its chain exceeds the path length that one of its CAs allows".to_owned(),
        ),
        Error::NameConstraintViolation => Rejection::Untrusted(
            "it violates the name constraints of a CA, or these constrain names other than DNS \
             names and IP addresses"
                .to_owned(),
        ),
        Error::UnsupportedCriticalExtension => chain
            .iter()
            .find_map(|it| unsupported_extension(&it.certificate))
            .unwrap_or_else(Rejection::malformed),
        _ => check_issuers(chain, trust).err().unwrap_or_else(|| {
            Rejection::Untrusted(match error {
                Error::InvalidSignatureForPublicKey
                | Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
                    "a CA with the name of its issuer is known, but a different key signed it. The \
                     CA may have been recreated"
                        .to_owned()
                }
                Error::UnknownIssuer => "its chain names a trusted CA, but is incomplete or \
                                         encodes an issuer name differently than the CA does"
                    .to_owned(),
                _ => format!("path validation failed with {error}"),
            })
        }),
    }
}

fn unsupported_extension(certificate: &X509Certificate<'_>) -> Option<Rejection> {
    let critical = certificate
        .extensions()
        .iter()
        .filter(|extension| extension.critical);
    let mut oids = critical.map(|extension| extension.oid.to_id_string());
    let oid = oids.find(|oid| !SUPPORTED_EXTENSIONS.contains(&oid.as_str()))?;
    let problem = format!(
        "has the critical extension {oid:.64}, which is not supported. Issue it without that \
         extension"
    );
    Some(invalid_certificate(certificate, &problem))
}

/// Examines the issuers named in the chain to find the cause of a validation failure.
fn check_issuers(chain: &[PeerCertificate<'_>], trust: &TrustStore) -> Result<(), Rejection> {
    let names: Vec<String> = chain
        .iter()
        .map(|it| quote_name(it.certificate.issuer()))
        .collect();
    let is_issuer =
        |certificate: &X509Certificate<'_>| names.contains(&quote_name(certificate.subject()));
    let mut issuers: Vec<_> = trust.certificates().filter(is_issuer).collect();
    if issuers.is_empty() {
        return Err(Rejection::UnknownIssuer);
    }
    for (
        index,
        PeerCertificate {
            certificate,
            signed,
            ..
        },
    ) in chain.iter().enumerate()
    {
        let is_root = index > 0 && is_self_issued(certificate);
        if !is_root && !algorithms::is_supported(signed) {
            return Err(invalid_certificate(
                certificate,
                &algorithms::describe_signature(&certificate.signature_algorithm),
            ));
        }
    }
    issuers.extend(
        chain[1..]
            .iter()
            .map(|it| it.certificate.clone())
            .filter(is_issuer),
    );
    if let Some(issuer) = issuers.iter().find(|issuer| !is_ca(issuer)) {
        return Err(Rejection::not_a_ca(issuer));
    }
    issuers.iter().try_for_each(check_key)
}
