//! Why a handshake failed: which side ended it, and what to change.

use std::io;

use rustls::{AlertDescription, CertificateError, Error, PeerIncompatible};

const VERSION_1: &str = "it has version 1 of X.509, which is not supported. Make one of version 3: `openssl x509 -req` does so with \
                         -extfile FILE, where FILE has a line such as subjectAltName=DNS:HOST";

/// Why a node cannot use its own key and certificates.
pub(crate) fn why_unusable(is_version_1: bool, error: &Error) -> String {
    match is_version_1 {
        true => format!("the certificate cannot be used: {VERSION_1}"),
        false => format!("the private key and its certificate cannot be used: {error}"),
    }
}

/// Whether the other end hung up instead of answering.
fn is_hang_up(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::UnexpectedEof
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionAborted
            | io::ErrorKind::BrokenPipe
    )
}

/// Whether a certificate was refused because of its version.
fn is_version_1(cause: &Error) -> bool {
    matches!(cause, Error::InvalidCertificate(CertificateError::Other(_)))
        && cause.to_string().contains("UnsupportedCertVersion")
}

fn cause(error: &io::Error) -> Option<&Error> {
    error.get_ref().and_then(|cause| cause.downcast_ref())
}

/// Whether the other end refused this one, for example because of its certificate.
#[must_use]
pub fn is_refusal(error: &io::Error) -> bool {
    matches!(cause(error), Some(Error::AlertReceived(_)))
}

/// Whether a server did not let a client in because of its certificate, or because it has none.
#[must_use]
pub fn is_untrusted_client(error: &io::Error) -> bool {
    matches!(
        cause(error),
        Some(Error::InvalidCertificate(_) | Error::NoCertificatesPresented)
    )
}

/// For the log of a server whose client did not come in.
#[must_use]
pub fn why_client_failed(error: &io::Error) -> String {
    let Some(cause) = cause(error) else {
        return match is_hang_up(error) {
            true => {
                "the client ended the connection. It may not trust the certificate of this listener"
                    .to_owned()
            }
            false => error.to_string(),
        };
    };
    let advice = match cause {
        _ if is_version_1(cause) => {
            return format!("the certificate of the client cannot be used: {VERSION_1}");
        }
        Error::InvalidMessage(_) => {
            "the client does not speak TLS. Set security.protocol in its settings to SSL, or to SASL_SSL where it logs in"
        }
        Error::AlertReceived(AlertDescription::CertificateExpired) => {
            "the certificate of this listener has expired. Replace it"
        }
        Error::AlertReceived(
            AlertDescription::UnknownCA
            | AlertDescription::CertificateUnknown
            | AlertDescription::BadCertificate,
        ) => {
            "the client refused the certificate of this listener. Add the certificate that signs it to ssl.truststore.location of the \
             client, and check that it names the host that the client connects to"
        }
        Error::NoCertificatesPresented => {
            "the client has no certificate, and ssl.client.auth is required. Set ssl.keystore.location in its settings"
        }
        Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        ) => "the certificate of the client has expired. Replace it",
        Error::InvalidCertificate(_) => {
            "the certificate of the client is not trusted. Add the certificate that signs it to ssl.truststore.location of this node"
        }
        Error::PeerIncompatible(
            PeerIncompatible::NoCipherSuitesInCommon | PeerIncompatible::NoSignatureSchemesInCommon,
        ) => "client and listener have no cipher suite in common. Compare ssl.cipher.suites",
        Error::PeerIncompatible(_) => {
            "client and listener have no version of TLS in common. Compare ssl.enabled.protocols"
        }
        _ => return cause.to_string(),
    };
    format!("{advice} ({cause})")
}

/// For who connected to a server and did not come in.
#[must_use]
pub fn why_server_failed(error: &io::Error) -> String {
    let Some(cause) = cause(error) else {
        return match is_hang_up(error) {
            true => "the server ended the connection. Its listener may not have TLS: then set security.protocol to PLAINTEXT or \
                     SASL_PLAINTEXT"
                .to_owned(),
            false => error.to_string(),
        };
    };
    let advice = match cause {
        _ if is_version_1(cause) => {
            return format!("the certificate of the server cannot be used: {VERSION_1}");
        }
        Error::InvalidMessage(_) => "the server does not speak TLS. Check the port",
        Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        ) => "the certificate of the server has expired",
        Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => {
            "the certificate of the server does not name this host. Connect to a name that it has, or set \
             ssl.endpoint.identification.algorithm to nothing"
        }
        Error::InvalidCertificate(_) => {
            "the certificate of the server is not trusted. Add the certificate that signs it to ssl.truststore.location"
        }
        Error::AlertReceived(AlertDescription::CertificateRequired) => {
            "the server asks for a certificate. Set ssl.keystore.location"
        }
        Error::AlertReceived(_) => "the server refused the connection. Its log says why",
        _ => return cause.to_string(),
    };
    format!("{advice} ({cause})")
}
