//! Decides whether a certificate chain is trusted. `webpki` builds and validates the path.

use std::cell::Cell;
use std::sync::Arc;

use rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, TrustAnchor, UnixTime,
};
use webpki::{
    EndEntityCert, ExtendedKeyUsageValidator, KeyPurposeId, KeyPurposeIdIter, VerifiedPath,
};
use x509_parser::prelude::X509Certificate;

use crate::adapter::{OriginalContentVerifier, PeerCertificate};
use crate::certificate::{is_ca, is_issued_by, is_self_issued, parse, timestamp};
use crate::hosts::check_host;
use crate::rejection::{Rejection, check_key, diagnose};
use crate::{Identity, RevocationLists, algorithms};

/// Maximum number of certificates that a peer may present; Java's default.
const CHAIN_LENGTH_MAX: usize = 10;

/// The side of a connection that a certificate authenticates.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    Client,
    Server,
}

/// Checks the validity period, extended key usage and algorithms of a node's own certificate for
/// `role`. The error says why peers would reject it.
///
/// The signer need not be in `trusted`, because peers may have other trust stores.
pub fn check_own_certificate(
    identity: &Identity,
    trusted: Vec<CertificateDer<'static>>,
    role: Role,
    now: UnixTime,
) -> Result<(), String> {
    match TrustStore::new(trusted, None).verify_identity(identity, role, now) {
        Ok(()) | Err(Rejection::UnknownIssuer | Rejection::Untrusted(_)) => Ok(()),
        Err(rejection) => Err(rejection.to_string()),
    }
}

/// Checks that a peer with these trusted certificates and revocation lists would accept `identity`
/// in `role`. The host name is not checked.
pub fn check_trusted(
    identity: &Identity,
    trusted: Vec<CertificateDer<'static>>,
    revocation_lists: Option<Arc<RevocationLists>>,
    role: Role,
    now: UnixTime,
) -> Result<(), String> {
    TrustStore::new(trusted, revocation_lists)
        .verify_identity(identity, role, now)
        .map_err(|rejection| rejection.to_string())
}

/// Selects the trusted certificates that may authenticate `host`, for an HTTPS client that treats
/// every trusted certificate as a CA. An end entity is kept only if it is that host's own
/// certificate.
#[must_use]
pub fn anchors_for_host(
    mut trusted: Vec<CertificateDer<'static>>,
    host: &str,
) -> Vec<CertificateDer<'static>> {
    let host = ServerName::try_from(host.trim_matches(['[', ']'])).ok();
    let names_host = |certificate: &X509Certificate<'_>| {
        host.as_ref()
            .is_some_and(|host| check_host(certificate, host).is_ok())
    };
    trusted.retain(|der| parse(der).is_some_and(|it| is_ca(&it) || names_host(&it)));
    trusted
}

/// The trusted certificates. A peer may present any of them as its own certificate, but only CAs
/// can vouch for other certificates.
#[derive(Debug)]
pub(crate) struct TrustStore {
    trusted: Vec<CertificateDer<'static>>,
    anchors: Vec<TrustAnchor<'static>>,
    /// The certificate of each element of `anchors`.
    anchor_certificates: Vec<CertificateDer<'static>>,
    revocation_lists: Option<Arc<RevocationLists>>,
}

impl TrustStore {
    pub(crate) fn new(
        trusted: Vec<CertificateDer<'static>>,
        revocation_lists: Option<Arc<RevocationLists>>,
    ) -> Self {
        let cas = trusted
            .iter()
            .filter(|der| parse(der).is_some_and(|it| is_ca(&it)));
        let (anchors, anchor_certificates) = cas
            .filter_map(|der| {
                Some((
                    webpki::anchor_from_trusted_cert(der).ok()?.to_owned(),
                    der.clone(),
                ))
            })
            .unzip();
        Self {
            trusted,
            anchors,
            anchor_certificates,
            revocation_lists,
        }
    }

    pub(crate) fn certificates(&self) -> impl Iterator<Item = X509Certificate<'_>> {
        self.trusted.iter().filter_map(|der| parse(der))
    }

    fn verify_identity(
        &self,
        identity: &Identity,
        role: Role,
        now: UnixTime,
    ) -> Result<(), Rejection> {
        let (leaf, intermediates) = identity
            .chain
            .split_first()
            .ok_or_else(Rejection::malformed)?;
        self.verify(leaf, intermediates, role, now)
    }

    /// Verifies the chain of a peer. The host name is not checked.
    pub(crate) fn verify(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        role: Role,
        now: UnixTime,
    ) -> Result<(), Rejection> {
        let length = intermediates.len() + 1;
        if length > CHAIN_LENGTH_MAX {
            return Err(Rejection::Invalid(format!(
                "its chain has {length} certificates, and the limit is {CHAIN_LENGTH_MAX}. Remove \
                 the unrelated ones"
            )));
        }
        let leaf = PeerCertificate::end_entity(end_entity).ok_or_else(Rejection::malformed)?;
        check_key(&leaf.certificate)?;
        let mut chain = vec![leaf];
        chain.extend(
            intermediates
                .iter()
                .filter_map(|der| PeerCertificate::intermediate(der)),
        );
        let leaf = &chain[0].certificate;
        if self.trusted.contains(end_entity) {
            check_validity(leaf, now)?;
            return self.check_not_revoked(leaf, &chain);
        }
        check_key_usage(leaf)?;
        self.validate_path(&chain, role, now)
    }

    fn validate_path(
        &self,
        chain: &[PeerCertificate<'_>],
        role: Role,
        now: UnixTime,
    ) -> Result<(), Rejection> {
        let supported = algorithms::supported_algorithms().all.iter();
        let wrapped: Vec<_> = supported
            .map(|&algorithm| OriginalContentVerifier { algorithm, chain })
            .collect();
        let algorithms: Vec<&dyn SignatureVerificationAlgorithm> =
            wrapped.iter().map(|it| it as _).collect();
        let intermediates: Vec<_> = chain[1..]
            .iter()
            .map(|it| CertificateDer::from(&*it.adapted_der))
            .collect();
        // The callback can only return a `webpki` error, after which `webpki` tries other paths, so
        // save the real reason here.
        let rejection = Cell::new(None);
        let check_path = |path: &VerifiedPath<'_>| {
            self.check_path(chain, path, now).map_err(|reason| {
                rejection.set(Some(reason));
                webpki::Error::UnknownIssuer
            })
        };
        let result = EndEntityCert::try_from(&chain[0].adapted_der).and_then(|leaf| {
            let anchors = &self.anchors;
            let path = leaf.verify_for_usage(
                &algorithms,
                anchors,
                &intermediates,
                now,
                role,
                None,
                Some(&check_path),
            );
            path.map(drop)
        });
        result.map_err(|error| {
            rejection
                .take()
                .unwrap_or_else(|| diagnose(&error, chain, self, role))
        })
    }

    /// Checks CA key usage and revocation, which `webpki` omits, on a path that it has validated.
    fn check_path(
        &self,
        chain: &[PeerCertificate<'_>],
        path: &VerifiedPath<'_>,
        now: UnixTime,
    ) -> Result<(), Rejection> {
        let index = self
            .anchors
            .iter()
            .position(|anchor| std::ptr::eq(anchor, path.anchor()));
        let anchor = index.and_then(|index| parse(&self.anchor_certificates[index]));
        let anchor = anchor.ok_or_else(Rejection::malformed)?;
        let mut certificates = vec![&chain[0].certificate];
        for intermediate in path.intermediate_certificates() {
            let presented = chain.iter().find(|it| it.adapted_der == intermediate.der());
            let certificate = &presented.ok_or_else(Rejection::malformed)?.certificate;
            if !is_ca(certificate) {
                return Err(Rejection::not_a_ca(certificate));
            }
            certificates.push(certificate);
        }
        certificates.push(&anchor);
        if !is_self_issued(&anchor) {
            self.check_not_revoked(&anchor, chain)?;
        }
        let Some(lists) = &self.revocation_lists else {
            return Ok(());
        };
        certificates
            .windows(2)
            .try_for_each(|pair| lists.check(pair[0], pair[1], now))
    }

    /// Checks that no revocation list revokes a trusted certificate or one of its issuers. A
    /// missing list is not an error for these certificates. The issuers are looked up in the trust
    /// store and in the presented chain.
    fn check_not_revoked(
        &self,
        trusted: &X509Certificate<'_>,
        chain: &[PeerCertificate<'_>],
    ) -> Result<(), Rejection> {
        let Some(lists) = &self.revocation_lists else {
            return Ok(());
        };
        let anchors = self.anchor_certificates.iter().filter_map(|der| parse(der));
        let presented = chain[1..].iter().map(|it| it.certificate.clone());
        let mut candidates: Vec<_> = anchors
            .chain(presented)
            .filter(|it| !is_self_issued(it))
            .collect();
        let mut pending = vec![trusted.clone()];
        while let Some(certificate) = pending.pop() {
            if lists.contains(&certificate) {
                return Err(Rejection::Revoked);
            }
            pending.extend(candidates.extract_if(.., |issuer| is_issued_by(&certificate, issuer)));
        }
        Ok(())
    }
}

/// Requires `digitalSignature`, because every supported cipher suite authenticates by signature.
fn check_key_usage(certificate: &X509Certificate<'_>) -> Result<(), Rejection> {
    let usage = certificate
        .key_usage()
        .map_err(|_| Rejection::malformed())?;
    if usage.is_some_and(|it| !it.value.digital_signature()) {
        return Err(Rejection::Invalid(
            "its key usage does not include digitalSignature. Issue it with digitalSignature"
                .to_owned(),
        ));
    }
    Ok(())
}

fn check_validity(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), Rejection> {
    let validity = certificate.validity();
    if timestamp(now) > validity.not_after.timestamp() {
        return Err(Rejection::Expired);
    }
    if timestamp(now) < validity.not_before.timestamp() {
        return Err(Rejection::NotYetValid);
    }
    Ok(())
}

impl ExtendedKeyUsageValidator for Role {
    #[expect(
        deprecated,
        reason = "its replacement cannot be constructed outside of webpki"
    )]
    fn validate(&self, purposes: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        const ANY_PURPOSE: &[u8] = &[0x55, 0x1d, 0x25, 0];
        const SERVER_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 1];
        const CLIENT_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 2];
        let required = match self {
            Self::Client => CLIENT_AUTH,
            Self::Server => SERVER_AUTH,
        };
        let purposes = purposes.collect::<Result<Vec<_>, _>>()?;
        let allows = |oid| purposes.contains(&KeyPurposeId::new(oid));
        match purposes.is_empty() || allows(required) || allows(ANY_PURPOSE) {
            true => Ok(()),
            false => Err(webpki::Error::RequiredEkuNotFound),
        }
    }
}
