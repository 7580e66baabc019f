//! Explains failed handshakes: which side aborted, and what to change.

use std::io;

use rustls::{AlertDescription, CertificateError, Error, PeerIncompatible};

use crate::rejection::Rejection;

/// Returns whether the peer closed the connection without responding.
fn is_disconnect(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::UnexpectedEof
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionAborted
            | io::ErrorKind::BrokenPipe
    )
}

/// Explains why the certificate of `peer`, which is "client" or "server", was rejected.
fn explain_rejection(peer: &str, error: &CertificateError) -> String {
    match (Rejection::from_error(error), error) {
        (Some(rejection), _) => {
            format!("the certificate of the {peer} is not trusted: {rejection}")
        }
        (None, CertificateError::BadSignature) => {
            format!(
                "the {peer} did not sign the handshake with the private key of its certificate. \
                 Check its key store"
            )
        }
        (None, CertificateError::NotValidForNameContext { .. }) => format!(
            "the certificate of the {peer} does not name this host. Connect to a name that it \
             has, or set ssl.endpoint.identification.algorithm to nothing ({error})"
        ),
        (None, _) => format!("the certificate of the {peer} is not trusted: {error}"),
    }
}

fn tls_error(error: &io::Error) -> Option<&Error> {
    error.get_ref().and_then(|cause| cause.downcast_ref())
}

/// Returns whether the peer aborted with a TLS alert, for example after rejecting a certificate.
#[must_use]
pub fn is_rejected_by_peer(error: &io::Error) -> bool {
    matches!(tls_error(error), Some(Error::AlertReceived(_)))
}

/// Returns whether a server rejected a client for an invalid or missing certificate.
#[must_use]
pub fn is_untrusted_client(error: &io::Error) -> bool {
    matches!(
        tls_error(error),
        Some(Error::InvalidCertificate(_) | Error::NoCertificatesPresented)
    )
}

/// Explains a client's failed handshake, for the server's log.
#[must_use]
pub fn explain_client_failure(error: &io::Error) -> String {
    let Some(cause) = tls_error(error) else {
        return match is_disconnect(error) {
            true => "the client ended the connection. It may not trust the certificate of this \
                     listener"
                .to_owned(),
            false => error.to_string(),
        };
    };
    let advice = match cause {
        Error::InvalidCertificate(error) => return explain_rejection("client", error),
        Error::InvalidMessage(_) => {
            "the client does not speak TLS. Set security.protocol in its settings to SSL, or to \
             SASL_SSL where it logs in"
        }
        Error::AlertReceived(AlertDescription::CertificateExpired) => {
            "the certificate of this listener has expired. Replace it"
        }
        Error::AlertReceived(AlertDescription::CertificateRevoked) => {
            "the client reports that the certificate of this listener is revoked. Replace it"
        }
        Error::AlertReceived(AlertDescription::UnknownCA) => {
            "the client refused the certificate of this listener. Add the certificate that signs \
             it to ssl.truststore.location of the client"
        }
        Error::AlertReceived(
            AlertDescription::CertificateUnknown | AlertDescription::BadCertificate,
        ) => {
            "the client refused the certificate of this listener, and its log has the reason. \
             Usually its trust store lacks the CA, or the certificate does not name the host that \
             it connects to"
        }
        Error::NoCertificatesPresented => {
            "the client has no certificate, and ssl.client.auth is required. Set \
             ssl.keystore.location in its settings. A client also sends none if its key is DSA, or \
             if the issuer is not in the trust store of this listener"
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

/// Explains a failed handshake with a server, for the client's user.
#[must_use]
pub fn explain_server_failure(error: &io::Error) -> String {
    let Some(cause) = tls_error(error) else {
        return match is_disconnect(error) {
            true => "the server ended the connection. Its listener may not have TLS: then set \
                     security.protocol to PLAINTEXT or SASL_PLAINTEXT"
                .to_owned(),
            false => error.to_string(),
        };
    };
    let advice = match cause {
        Error::InvalidCertificate(error) => return explain_rejection("server", error),
        Error::InvalidMessage(_) => "the server does not speak TLS. Check the port",
        Error::AlertReceived(AlertDescription::CertificateRequired) => {
            "the server asks for a certificate. Set ssl.keystore.location"
        }
        Error::AlertReceived(_) => "the server refused the connection. Its log says why",
        _ => return cause.to_string(),
    };
    format!("{advice} ({cause})")
}
