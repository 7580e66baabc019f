//! The public keys of who signs tokens: a JSON Web Key Set (RFC 7517).

use std::fmt;

use base64ct::{Base64UrlUnpadded, Encoding as _};
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::Value;

/// The keys, as they were last received.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeySet(Vec<Key>);

#[derive(Clone, PartialEq, Eq, Debug)]
struct Key {
    id: Option<String>,
    material: Material,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Material {
    Rsa {
        modulus: Vec<u8>,
        exponent: Vec<u8>,
    },
    /// A point on the curve of that name.
    Elliptic {
        curve: String,
        point: Vec<u8>,
    },
}

/// A text that is no set of keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeySetError(String);

impl fmt::Display for KeySetError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for KeySetError {}

impl KeySet {
    /// Reads the keys that can verify signatures. Others are left out.
    ///
    /// # Errors
    /// When there are none.
    pub fn parse(text: &[u8]) -> Result<Self, KeySetError> {
        let set: Value = serde_json::from_slice(text)
            .map_err(|error| KeySetError(format!("it is not JSON: {error}")))?;
        let keys = set.get("keys").and_then(Value::as_array);
        let keys: Vec<Key> = keys.into_iter().flatten().filter_map(Key::of).collect();
        match keys.is_empty() {
            true => Err(KeySetError(
                "it has no RSA or EC key in \"keys\"".to_owned(),
            )),
            false => Ok(Self(keys)),
        }
    }

    /// Whether a token names a key that is not among these: who signs tokens may have new ones.
    #[must_use]
    pub fn lacks_key_of(&self, token: &str) -> bool {
        let header = token.split('.').next().and_then(super::token::json);
        let id = header.as_ref().and_then(|it| it.get("kid")?.as_str());
        id.is_some_and(|id| self.0.iter().all(|key| key.id.as_deref() != Some(id)))
    }

    /// Whether one of the keys has signed a message by an algorithm.
    pub(crate) fn verifies(
        &self,
        (id, algorithm): (Option<&str>, &str),
        message: &[u8],
        signature: &[u8],
    ) -> bool {
        let is_meant = |key: &&Key| id.is_none() || key.id.is_none() || key.id.as_deref() == id;
        let mut meant = self.0.iter().filter(is_meant);
        meant.any(|key| key.verifies(algorithm, message, signature))
    }
}

impl Key {
    fn of(key: &Value) -> Option<Self> {
        let text = |name: &str| key.get(name).and_then(Value::as_str);
        let bytes = |name: &str| Base64UrlUnpadded::decode_vec(text(name)?).ok();
        if text("use").is_some_and(|purpose| purpose != "sig") {
            return None;
        }
        let material = match text("kty")? {
            "RSA" => Material::Rsa {
                modulus: bytes("n")?,
                exponent: bytes("e")?,
            },
            "EC" => {
                let point = [vec![4], bytes("x")?, bytes("y")?].concat();
                let curve = text("crv")?.to_owned();
                Material::Elliptic { curve, point }
            }
            _ => return None,
        };
        let id = text("kid").map(str::to_owned);
        Some(Self { id, material })
    }

    fn verifies(&self, algorithm: &str, message: &[u8], signed: &[u8]) -> bool {
        match &self.material {
            Material::Rsa { modulus, exponent } => {
                let parameters: &RsaParameters = match algorithm {
                    "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
                    "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
                    "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
                    "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
                    "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
                    "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
                    _ => return false,
                };
                let key = RsaPublicKeyComponents {
                    n: modulus,
                    e: exponent,
                };
                key.verify(parameters, message, signed).is_ok()
            }
            Material::Elliptic { curve, point } => match (algorithm, &**curve) {
                ("ES256", "P-256") => {
                    let key = UnparsedPublicKey::new(&signature::ECDSA_P256_SHA256_FIXED, point);
                    key.verify(message, signed).is_ok()
                }
                ("ES384", "P-384") => {
                    let key = UnparsedPublicKey::new(&signature::ECDSA_P384_SHA384_FIXED, point);
                    key.verify(message, signed).is_ok()
                }
                _ => false,
            },
        }
    }
}
