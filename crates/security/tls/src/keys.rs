//! Loads the private key that the local side authenticates with.

use std::sync::Arc;

use p521::ecdsa::signature::Signer as _;
use pkcs8::{EncodePrivateKey, EncodePublicKey as _};
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::{PrivateKeyDer, SubjectPublicKeyInfoDer};
use rustls::sign::{CertifiedKey, Signer, SigningKey, SingleCertAndKey};
use rustls::{Error, SignatureAlgorithm, SignatureScheme};

use crate::{Identity, algorithms, certificate};

/// Pairs the private key with its certificate chain. The rustls constructor is not used, because it
/// accepts only certificates that `webpki` can parse.
pub(crate) fn certificate_resolver(identity: Identity) -> Result<Arc<SingleCertAndKey>, String> {
    let leaf = identity
        .chain
        .first()
        .and_then(|der| certificate::parse(der));
    let leaf =
        leaf.ok_or("the certificate in the key store is not a well-formed X.509 certificate")?;
    algorithms::check_key(&leaf)
        .map_err(|problem| format!("the certificate in the key store {problem}"))?;
    let key = signing_key(&identity.key).ok_or(
        "the private key in the key store is corrupt or not supported. Use RSA with 2048, 3072 or \
         4096 bits, EC on P-256, P-384 or P-521, or Ed25519",
    )?;
    if key.public_key().as_deref() != Some(leaf.public_key().raw) {
        return Err(
            "the private key in the key store does not belong to its certificate. The key's own \
             certificate must come first"
                .to_owned(),
        );
    }
    Ok(Arc::new(CertifiedKey::new(identity.chain, key).into()))
}

fn signing_key(key: &PrivateKeyDer<'_>) -> Option<Arc<dyn SigningKey>> {
    let der = key.secret_der();
    (any_supported_type(key).ok())
        .or_else(|| load_reencoded_key(&p256::SecretKey::from_der(der).ok()?))
        .or_else(|| load_reencoded_key(&p384::SecretKey::from_der(der).ok()?))
        .or_else(|| {
            Some(Arc::new(P521Key(
                p521::SecretKey::from_der(der).ok()?.into(),
            )))
        })
}

/// Re-encodes and loads an EC private key. This adds the embedded public key, which `ring` requires
/// and Java omits.
fn load_reencoded_key(key: &impl EncodePrivateKey) -> Option<Arc<dyn SigningKey>> {
    let document = key.to_pkcs8_der().ok()?;
    any_supported_type(&PrivateKeyDer::Pkcs8(document.as_bytes().into())).ok()
}

/// A signing key on P-521, which `ring` does not support.
#[derive(Clone, Debug)]
struct P521Key(p521::ecdsa::SigningKey);

impl SigningKey for P521Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered
            .contains(&self.scheme())
            .then(|| Box::new(self.clone()) as _)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        let key = p521::PublicKey::from(self.0.verifying_key());
        Some(key.to_public_key_der().ok()?.into_vec().into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let signature: p521::ecdsa::Signature = self
            .0
            .try_sign(message)
            .map_err(|error| Error::General(error.to_string()))?;
        Ok(signature.to_der().as_bytes().to_vec())
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP521_SHA512
    }
}
