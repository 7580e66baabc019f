//! Adapts certificates that RFC 5280 and Java allow to the narrower profile that `webpki` parses.
//!
//! `webpki` validates an adapted copy of each certificate, while signatures are verified against
//! the original bytes. None of the changes gives a certificate additional privileges:
//!
//! - The version is set to 3. A version 1 certificate still has no basic constraints, so it cannot
//!   act as an intermediate CA.
//! - Basic constraints are removed from the end entity, so a peer can authenticate with a
//!   certificate that has `CA:TRUE`.
//! - Policy extensions are removed, because any policy is acceptable. Policy constraints can
//!   invalidate a path, so they are kept; `webpki` rejects them if they are critical.
//! - The obsolete unique identifiers are removed.

use pkcs8::der::asn1::{Any, ObjectIdentifier};
use pkcs8::der::{self, Decode as _, Encode as _, Tag, TagNumber, Tagged as _};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};
use x509_parser::prelude::X509Certificate;

use crate::certificate::{self, SignedData};

const VERSION_TAG: Tag = Tag::ContextSpecific {
    constructed: true,
    number: TagNumber(0),
};
const EXTENSIONS_TAG: Tag = Tag::ContextSpecific {
    constructed: true,
    number: TagNumber(3),
};
/// The DER encoding of the version field's value for X.509 version 3.
const VERSION_3: [u8; 3] = [2, 1, 2];

const BASIC_CONSTRAINTS: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.29.19");
/// `certificatePolicies`, `policyMappings` and `inhibitAnyPolicy`.
const POLICY_EXTENSIONS: [ObjectIdentifier; 3] = [
    ObjectIdentifier::new_unwrap("2.5.29.32"),
    ObjectIdentifier::new_unwrap("2.5.29.33"),
    ObjectIdentifier::new_unwrap("2.5.29.54"),
];

/// A certificate that a peer presented.
pub(crate) struct PeerCertificate<'a> {
    pub(crate) certificate: X509Certificate<'a>,
    pub(crate) signed: SignedData,
    /// The copy for `webpki`.
    pub(crate) adapted_der: CertificateDer<'static>,
    adapted_content: Vec<u8>,
}

impl<'a> PeerCertificate<'a> {
    pub(crate) fn end_entity(der: &'a [u8]) -> Option<Self> {
        Self::new(der, true)
    }

    pub(crate) fn intermediate(der: &'a [u8]) -> Option<Self> {
        Self::new(der, false)
    }

    /// Returns `None` if the certificate is malformed.
    fn new(der: &'a [u8], is_end_entity: bool) -> Option<Self> {
        let signed = SignedData::from_der(der).ok()?;
        let content = adapt_content(&signed.content, is_end_entity).ok()?;
        let adapted_content = content.to_der().ok()?;
        let signature = Any::encode_from(&signed.signature).ok()?;
        let adapted = vec![content, signed.algorithm.clone(), signature].to_der();
        Some(Self {
            certificate: certificate::parse(der)?,
            signed,
            adapted_der: adapted.ok()?.into(),
            adapted_content,
        })
    }
}

fn adapt_content(content: &[u8], is_end_entity: bool) -> der::Result<Any> {
    let mut is_version_3 = false;
    let mut adapted = vec![Any::new(VERSION_TAG, VERSION_3)?];
    for field in Vec::<Any>::from_der(content)? {
        match field.tag() {
            VERSION_TAG => is_version_3 = field.value() == VERSION_3,
            EXTENSIONS_TAG if is_version_3 => {
                adapted.push(adapt_extensions(&field, is_end_entity)?)
            }
            EXTENSIONS_TAG => return Err(EXTENSIONS_TAG.value_error().into()),
            Tag::ContextSpecific { .. } => {}
            _ => adapted.push(field),
        }
    }
    Any::encode_from(&adapted)
}

fn adapt_extensions(field: &Any, is_end_entity: bool) -> der::Result<Any> {
    let is_removed =
        |oid| POLICY_EXTENSIONS.contains(&oid) || (is_end_entity && oid == BASIC_CONSTRAINTS);
    let mut extensions = Vec::<Vec<Any>>::from_der(field.value())?;
    extensions.retain(|extension| {
        let oid = extension.first().and_then(|oid| oid.decode_as().ok());
        !oid.is_some_and(is_removed)
    });
    Any::new(EXTENSIONS_TAG, extensions.to_der()?)
}

/// Verifies the signature of an adapted certificate against the original content.
pub(crate) struct OriginalContentVerifier<'a> {
    pub(crate) algorithm: &'static dyn SignatureVerificationAlgorithm,
    /// The peer's chain, end entity first. If two certificates have the same adapted form, the
    /// first is used, so the end entity is always verified against its own content.
    pub(crate) chain: &'a [PeerCertificate<'a>],
}

impl std::fmt::Debug for OriginalContentVerifier<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.algorithm.fmt(f)
    }
}

impl SignatureVerificationAlgorithm for OriginalContentVerifier<'_> {
    fn verify_signature(
        &self,
        key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let presented = self.chain.iter().find(|it| it.adapted_content == message);
        let original = &presented.ok_or(InvalidSignature)?.signed.content;
        self.algorithm.verify_signature(key, original, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
