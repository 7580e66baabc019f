//! The authorization server's public keys, as a JSON Web Key Set (RFC 7517).

use std::ops::RangeInclusive;

use base64ct::{Base64UrlUnpadded, Encoding as _};
use p521::ecdsa::signature::Verifier as _;
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::Value;

/// The key sizes that [`rsa_parameters`] support.
pub(super) const RSA_BITS: RangeInclusive<usize> = 2048..=8192;

/// The signing keys of a JSON Web Key Set.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeySet(Vec<Key>);

#[derive(Clone, PartialEq, Eq, Debug)]
struct Key {
    id: Option<String>,
    material: KeyMaterial,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum KeyMaterial {
    Rsa {
        modulus: Vec<u8>,
        exponent: Vec<u8>,
    },
    /// An uncompressed curve point. `P384` and `P521` hold the same form.
    P256(Vec<u8>),
    P384(Vec<u8>),
    P521(Vec<u8>),
    Ed25519(Vec<u8>),
}

/// The input is not a usable key set.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct KeySetError(String);

impl KeySet {
    /// Parses the keys that can verify signatures and skips the others. Fails if there are none.
    pub fn parse(text: &[u8]) -> Result<Self, KeySetError> {
        let set: Value = serde_json::from_slice(text)
            .map_err(|error| KeySetError(format!("it is not JSON: {error}")))?;
        let keys = set.get("keys").and_then(Value::as_array);
        let keys: Vec<Key> = keys
            .into_iter()
            .flatten()
            .filter_map(Key::from_json)
            .collect();
        match keys.is_empty() {
            true => Err(KeySetError(
                "it has no RSA, EC or Ed25519 signing key in \"keys\"".to_owned(),
            )),
            false => Ok(Self(keys)),
        }
    }

    /// Returns whether the token names an unknown key ID, which suggests that the keys have been
    /// rotated.
    #[must_use]
    pub fn lacks_key_of(&self, token: &str) -> bool {
        let header = token.split('.').next().and_then(super::token::decode_json);
        let id = header.as_ref().and_then(|it| it.get("kid")?.as_str());
        id.is_some_and(|id| self.0.iter().all(|key| key.id.as_deref() != Some(id)))
    }

    /// Returns whether one of the keys verifies `signature` under `algorithm`.
    pub(crate) fn verifies(
        &self,
        id: Option<&str>,
        algorithm: &str,
        message: &[u8],
        signature: &[u8],
    ) -> bool {
        self.candidates(id)
            .any(|key| key.verifies(algorithm, message, signature))
    }

    /// Returns the key size in bits if every candidate key for `id` is an RSA key of an unsupported
    /// size, and `None` otherwise.
    pub(super) fn unsupported_rsa_bits(&self, id: Option<&str>) -> Option<usize> {
        let sizes = self.candidates(id).map(|key| {
            let KeyMaterial::Rsa { modulus, .. } = &key.material else {
                return None;
            };
            let unused = usize::try_from(modulus.first()?.leading_zeros()).ok()?;
            Some(modulus.len() * 8 - unused).filter(|bits| !RSA_BITS.contains(bits))
        });
        // `None` is less than any size.
        sizes.min()?
    }

    /// Returns the keys that may have signed a token with this key ID.
    fn candidates(&self, id: Option<&str>) -> impl Iterator<Item = &Key> {
        let matches = move |key: &&Key| id.is_none() || key.id.is_none() || key.id.as_deref() == id;
        self.0.iter().filter(matches)
    }
}

impl Key {
    /// Returns `None` for a key that is malformed, has an unsupported type, or is not meant for
    /// signatures.
    fn from_json(key: &Value) -> Option<Self> {
        let text = |name: &str| key.get(name).and_then(Value::as_str);
        let is_signing = |operation: &Value| operation == "verify" || operation == "sign";
        let operations = key.get("key_ops").and_then(Value::as_array);
        if text("use").is_some_and(|purpose| purpose != "sig")
            || operations.is_some_and(|all| !all.is_empty() && !all.iter().any(is_signing))
        {
            return None;
        }
        let bytes = |name: &str| decode_any_base64(text(name)?);
        // Providers that use Java's `BigInteger` add a zero byte for the sign, and omit other
        // leading zeros.
        let integer = |name: &str| {
            Some(
                bytes(name)?
                    .into_iter()
                    .skip_while(|byte| *byte == 0)
                    .collect::<Vec<u8>>(),
            )
        };
        let coordinate = |name: &str, length: usize| {
            let digits = integer(name)?;
            Some([vec![0; length.checked_sub(digits.len())?], digits].concat())
        };
        let point =
            |length| Some([vec![4], coordinate("x", length)?, coordinate("y", length)?].concat());
        let material = match (text("kty")?, text("crv")) {
            ("RSA", _) => KeyMaterial::Rsa {
                modulus: integer("n")?,
                exponent: integer("e")?,
            },
            ("EC", Some("P-256")) => KeyMaterial::P256(point(32)?),
            ("EC", Some("P-384")) => KeyMaterial::P384(point(48)?),
            ("EC", Some("P-521")) => KeyMaterial::P521(point(66)?),
            ("OKP", Some("Ed25519")) => KeyMaterial::Ed25519(bytes("x")?),
            _ => return None,
        };
        let id = text("kid").map(str::to_owned);
        Some(Self { id, material })
    }

    fn verifies(&self, algorithm: &str, message: &[u8], signed: &[u8]) -> bool {
        let (scheme, key): (&'static dyn signature::VerificationAlgorithm, _) =
            match (&self.material, algorithm) {
                (KeyMaterial::Rsa { modulus, exponent }, _) => {
                    let key = RsaPublicKeyComponents {
                        n: modulus,
                        e: exponent,
                    };
                    let parameters = rsa_parameters(algorithm);
                    return parameters.is_some_and(|it| key.verify(it, message, signed).is_ok());
                }
                (KeyMaterial::P521(point), "ES512") => {
                    return verify_p521(point, message, signed).is_ok();
                }
                (KeyMaterial::P256(point), "ES256") => (&signature::ECDSA_P256_SHA256_FIXED, point),
                (KeyMaterial::P384(point), "ES384") => (&signature::ECDSA_P384_SHA384_FIXED, point),
                (KeyMaterial::Ed25519(key), "EdDSA" | "Ed25519") => (&signature::ED25519, key),
                _ => return false,
            };
        UnparsedPublicKey::new(scheme, key)
            .verify(message, signed)
            .is_ok()
    }
}

fn rsa_parameters(algorithm: &str) -> Option<&'static RsaParameters> {
    Some(match algorithm {
        "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
        "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
        "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
        "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
        "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
        "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
        _ => return None,
    })
}

fn verify_p521(point: &[u8], message: &[u8], signed: &[u8]) -> Result<(), p521::ecdsa::Error> {
    let signature = p521::ecdsa::Signature::from_slice(signed)?;
    p521::ecdsa::VerifyingKey::from_sec1_bytes(point)?.verify(message, &signature)
}

/// Decodes either Base64 alphabet, with or without padding and line breaks. The standard allows
/// only unpadded Base64url.
fn decode_any_base64(text: &str) -> Option<Vec<u8>> {
    let normalized = text.chars().filter_map(|character| match character {
        '+' => Some('-'),
        '/' => Some('_'),
        '=' | '\r' | '\n' => None,
        other => Some(other),
    });
    Base64UrlUnpadded::decode_vec(&normalized.collect::<String>()).ok()
}
