//! rustls verifiers for a peer's certificate and handshake signature.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::verify_tls13_signature_with_raw_key;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use crate::algorithms;
use crate::certificate::parse;
use crate::hosts::check_host;
use crate::rejection::Rejection;
use crate::trust::{Role, TrustStore};

/// Maximum encoded size of the subjects in a certificate request. Java rejects handshake messages
/// above 32 KiB.
const SUBJECTS_BYTES_MAX: usize = 32_000;

#[derive(Debug)]
pub(crate) struct ServerVerifier {
    pub(crate) trust: TrustStore,
    /// False if `ssl.endpoint.identification.algorithm` is empty: every name is accepted.
    pub(crate) verifies_host: bool,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.trust
            .verify(certificate, intermediates, Role::Server, now)?;
        if self.verifies_host {
            check_host(&parse(certificate).ok_or_else(Rejection::malformed)?, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms::supported_algorithms().supported_schemes()
    }
}

#[derive(Debug)]
pub(crate) struct ClientVerifier {
    trust: TrustStore,
    /// Subjects of the trusted certificates, from which clients choose their key. Empty if they are
    /// too large to send.
    subjects: Vec<DistinguishedName>,
    is_required: bool,
}

impl ClientVerifier {
    pub(crate) fn new(trust: TrustStore, is_required: bool) -> Self {
        let mut subjects: Vec<DistinguishedName> = trust
            .certificates()
            .map(|it| it.subject().as_raw().to_vec().into())
            .collect();
        // Each subject has a length prefix of two bytes.
        let bytes: usize = subjects.iter().map(|it| it.as_ref().len() + 2).sum();
        if bytes > SUBJECTS_BYTES_MAX {
            subjects = Vec::new();
        }
        Self {
            trust,
            subjects,
            is_required,
        }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.trust
            .verify(certificate, intermediates, Role::Client, now)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms::supported_algorithms().supported_schemes()
    }
}

/// rustls has no TLS 1.2 counterpart of `verify_tls13_signature_with_raw_key`.
fn verify_tls12_signature(
    message: &[u8],
    certificate: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, Error> {
    let certificate = parse(certificate).ok_or_else(Rejection::malformed)?;
    let schemes = algorithms::supported_algorithms()
        .mapping
        .iter()
        .filter(|(scheme, _)| *scheme == signed.scheme);
    let candidates = schemes.flat_map(|(_, algorithms)| algorithms.iter().copied());
    match algorithms::verify_any(
        candidates,
        certificate.public_key().raw,
        message,
        signed.signature(),
    ) {
        true => Ok(HandshakeSignatureValid::assertion()),
        false => Err(CertificateError::BadSignature.into()),
    }
}

fn verify_tls13_signature(
    message: &[u8],
    certificate: &CertificateDer<'_>,
    signed: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, Error> {
    let certificate = parse(certificate).ok_or_else(Rejection::malformed)?;
    let key = certificate.public_key().raw.into();
    verify_tls13_signature_with_raw_key(message, &key, signed, &algorithms::supported_algorithms())
        .map_err(|_| CertificateError::BadSignature.into())
}
