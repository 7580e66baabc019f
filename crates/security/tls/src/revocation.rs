//! Certificate revocation lists (CRLs).
//!
//! The CRL support in `webpki` is not used, for two reasons: it rejects version 1 lists, which
//! `openssl ca -gencrl` writes if there is no CRL number, and it verifies a list's signature again
//! in every handshake.

use std::collections::{HashMap, HashSet};
use std::sync::OnceLock;

use rustls::pki_types::UnixTime;
use x509_parser::prelude::{
    ASN1Time, CertificateRevocationList, DistributionPointName, FromDer as _, ParsedExtension,
    X509Certificate,
};

use crate::certificate::{SignedData, timestamp};
use crate::names::quote_name;
use crate::rejection::Rejection;
use crate::{algorithms, stores};

/// The revocation lists of one file.
#[derive(Debug)]
pub struct RevocationLists {
    /// Keyed by the encoded name of the issuer.
    by_issuer: HashMap<Vec<u8>, Vec<RevocationList>>,
}

#[derive(Debug)]
struct RevocationList {
    /// The issuer's name, for messages.
    issuer: String,
    signed: SignedData,
    /// The public key that verified the signature, cached on first use. It is not known at load
    /// time, because the issuer may be an intermediate CA that is only presented in a handshake.
    signer: OnceLock<Vec<u8>>,
    next_update: Option<ASN1Time>,
    scope: Scope,
    serial_numbers: HashSet<Vec<u8>>,
}

/// The subset of its issuer's certificates that a list covers.
#[derive(Debug, Default)]
struct Scope {
    only_end_entities: bool,
    only_cas: bool,
    /// Names of the list's distribution point; empty if the issuer does not partition its lists.
    distribution_point: Vec<String>,
}

impl RevocationLists {
    /// Parses one or more lists in PEM or DER. Fails if there is none, or if any is corrupt or
    /// unsupported.
    pub fn parse(bytes: &[u8]) -> Result<Self, String> {
        let der = stores::revocation_lists(bytes).map_err(|error| error.to_string())?;
        let mut by_issuer: HashMap<_, Vec<_>> = HashMap::new();
        let mut rest = der.as_slice();
        while !rest.is_empty() {
            let (next, list) = CertificateRevocationList::from_der(rest)
                .map_err(|_| "it is corrupt, or not a certificate revocation list in PEM or DER")?;
            let parsed = RevocationList::new(&list).map_err(|problem| {
                format!("the list of {} {problem}", quote_name(list.issuer()))
            })?;
            by_issuer
                .entry(list.issuer().as_raw().to_vec())
                .or_default()
                .push(parsed);
            rest = next;
        }
        match by_issuer.is_empty() {
            true => Err("it contains no certificate revocation list".to_owned()),
            false => Ok(Self { by_issuer }),
        }
    }

    /// Returns the quoted names of the CAs whose lists have all expired.
    #[must_use]
    pub fn expired_issuers(&self, now: UnixTime) -> Vec<&str> {
        let expired = self
            .by_issuer
            .values()
            .filter(|lists| lists.iter().all(|list| list.has_expired(now)));
        expired
            .filter_map(|lists| Some(lists.first()?.issuer.as_str()))
            .collect()
    }

    fn lists_for(&self, certificate: &X509Certificate<'_>) -> &[RevocationList] {
        self.by_issuer
            .get(certificate.issuer().as_raw())
            .map_or(&[], Vec::as_slice)
    }

    /// Returns whether a list with the issuer's name contains the certificate. Does not verify the
    /// list's signature.
    pub(crate) fn contains(&self, certificate: &X509Certificate<'_>) -> bool {
        self.lists_for(certificate)
            .iter()
            .any(|list| list.contains(certificate))
    }

    /// Checks that `issuer` has a current list that covers the certificate, and that none of its
    /// lists revokes it.
    pub(crate) fn check(
        &self,
        certificate: &X509Certificate<'_>,
        issuer: &X509Certificate<'_>,
        now: UnixTime,
    ) -> Result<(), Rejection> {
        let mut lists: Vec<&RevocationList> = self.lists_for(certificate).iter().collect();
        lists.retain(|list| list.is_signed_by(issuer.public_key().raw));
        if lists.iter().any(|list| list.contains(certificate)) {
            return Err(Rejection::Revoked);
        }
        lists.retain(|list| list.scope.covers(certificate));
        if lists.iter().any(|list| !list.has_expired(now)) {
            return Ok(());
        }
        let issuer = quote_name(issuer.subject());
        Err(Rejection::Untrusted(
            match lists.iter().filter_map(|list| list.next_update).max() {
                Some(time) => format!(
                    "the revocation list of {issuer} expired on {time}. Update \
                     highwater.ssl.crl.location"
                ),
                None => format!(
                    "highwater.ssl.crl.location has no revocation list that covers it and is \
                     signed by {issuer}. Add the list of that CA"
                ),
            },
        ))
    }
}

impl RevocationList {
    /// Converts a parsed CRL. The error text completes a sentence that starts with "the list of
    /// ISSUER".
    fn new(list: &CertificateRevocationList<'_>) -> Result<Self, String> {
        let signed =
            SignedData::from_der(list.as_raw()).map_err(|error| format!("is corrupt: {error}"))?;
        if !algorithms::is_supported(&signed) {
            return Err(algorithms::describe_signature(&list.signature_algorithm));
        }
        let mut scope = Scope::default();
        let entry_extensions = list
            .iter_revoked_certificates()
            .flat_map(|entry| entry.extensions());
        for extension in list.extensions().iter().chain(entry_extensions) {
            match extension.parsed_extension() {
                ParsedExtension::IssuingDistributionPoint(point)
                    if !point.indirect_crl
                        && !point.only_contains_attribute_certs
                        && point.only_some_reasons.is_none() =>
                {
                    scope = Scope {
                        only_end_entities: point.only_contains_user_certs,
                        only_cas: point.only_contains_ca_certs,
                        distribution_point: point
                            .distribution_point
                            .iter()
                            .flat_map(point_names)
                            .collect(),
                    };
                }
                ParsedExtension::IssuingDistributionPoint(_) => {
                    return Err(unsupported_extension_message(extension));
                }
                _ if extension.critical => return Err(unsupported_extension_message(extension)),
                _ => {}
            }
        }
        Ok(Self {
            issuer: quote_name(list.issuer()),
            signed,
            signer: OnceLock::new(),
            next_update: list.next_update(),
            scope,
            serial_numbers: list
                .iter_revoked_certificates()
                .map(|entry| entry.serial().to_bytes_be())
                .collect(),
        })
    }

    fn contains(&self, certificate: &X509Certificate<'_>) -> bool {
        self.serial_numbers
            .contains(&certificate.serial.to_bytes_be())
    }

    fn has_expired(&self, now: UnixTime) -> bool {
        self.next_update
            .is_some_and(|time| time.timestamp() < timestamp(now))
    }

    fn is_signed_by(&self, key: &[u8]) -> bool {
        if self.signer.get().is_none() && algorithms::verify(&self.signed, key) {
            self.signer.get_or_init(|| key.to_vec());
        }
        self.signer.get().is_some_and(|signer| signer == key)
    }
}

fn unsupported_extension_message(extension: &x509_parser::prelude::X509Extension<'_>) -> String {
    format!(
        "has the unsupported extension {}. Use a complete list instead of a delta list, an \
         indirect list or one for some reasons only",
        extension.oid
    )
}

impl Scope {
    fn covers(&self, certificate: &X509Certificate<'_>) -> bool {
        let is_other_kind = match certificate.is_ca() {
            true => self.only_end_entities,
            false => self.only_cas,
        };
        let mut names = Vec::new();
        for extension in certificate.extensions() {
            if let ParsedExtension::CRLDistributionPoints(points) = extension.parsed_extension() {
                names.extend(
                    points
                        .iter()
                        .flat_map(|point| &point.distribution_point)
                        .flat_map(point_names),
                );
            }
        }
        let is_in_partition = self.distribution_point.is_empty()
            || names.is_empty()
            || names
                .iter()
                .any(|name| self.distribution_point.contains(name));
        !is_other_kind && is_in_partition
    }
}

/// Returns the names of a distribution point, in a form meant only for comparison.
fn point_names(point: &DistributionPointName<'_>) -> Vec<String> {
    match point {
        DistributionPointName::FullName(names) => names.iter().map(ToString::to_string).collect(),
        DistributionPointName::NameRelativeToCRLIssuer(name) => {
            vec![crate::names::relative_name(name)]
        }
    }
}
