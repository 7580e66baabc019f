//! SCRAM key derivation and proofs.

use std::fmt;
use std::num::NonZeroU32;

use ring::{digest, hmac, pbkdf2};

use crate::secret::constant_time_eq;

/// Minimum iteration count on both client and server, as in Kafka.
pub const ITERATIONS_MIN: u32 = 4096;
/// Maximum iteration count of a stored credential, as in Kafka. Iterations cost the client CPU
/// time.
pub const ITERATIONS_MAX: u32 = 16_384;

/// The hash function of a SCRAM mechanism.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Hash {
    Sha256,
    Sha512,
}

impl Hash {
    /// Returns the mechanism's number in Kafka's records and requests.
    #[must_use]
    pub fn number(self) -> i8 {
        match self {
            Self::Sha256 => 1,
            Self::Sha512 => 2,
        }
    }

    #[must_use]
    pub fn from_number(number: i8) -> Option<Self> {
        let all = [Self::Sha256, Self::Sha512];
        all.into_iter().find(|hash| hash.number() == number)
    }

    fn digest(self) -> &'static digest::Algorithm {
        match self {
            Self::Sha256 => &digest::SHA256,
            Self::Sha512 => &digest::SHA512,
        }
    }

    fn hmac(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }

    fn hash(self, bytes: &[u8]) -> Vec<u8> {
        digest::digest(self.digest(), bytes).as_ref().to_vec()
    }

    pub(crate) fn sign(self, key: &[u8], bytes: &[u8]) -> Vec<u8> {
        let key = hmac::Key::new(self.hmac(), key);
        hmac::sign(&key, bytes).as_ref().to_vec()
    }

    /// Derives `SaltedPassword` with PBKDF2.
    #[must_use]
    pub fn salt_password(self, password: &str, salt: &[u8], iterations: NonZeroU32) -> Vec<u8> {
        let algorithm = match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.digest().output_len()];
        pbkdf2::derive(
            algorithm,
            iterations,
            salt,
            password.as_bytes(),
            &mut salted,
        );
        salted
    }

    pub(crate) fn client_key(self, salted: &[u8]) -> Vec<u8> {
        self.sign(salted, b"Client Key")
    }
}

/// A stored SCRAM credential. It lets the server verify a client and prove its own identity, but is
/// not enough to authenticate as the client.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramKeys {
    pub salt: Vec<u8>,
    /// The hash of the client key.
    pub stored_key: Vec<u8>,
    /// The key for the server's signature.
    pub server_key: Vec<u8>,
    /// The PBKDF2 iteration count.
    pub iterations: u32,
}

impl fmt::Debug for ScramKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ScramKeys([hidden])")
    }
}

impl ScramKeys {
    /// Derives the keys from a salted password.
    #[must_use]
    pub fn from_salted_password(hash: Hash, salted: &[u8], salt: Vec<u8>, iterations: u32) -> Self {
        Self {
            salt,
            stored_key: hash.hash(&hash.client_key(salted)),
            server_key: hash.sign(salted, b"Server Key"),
            iterations,
        }
    }

    /// Returns whether `proof` is a valid client proof for `messages`.
    pub(crate) fn verify_proof(&self, hash: Hash, messages: &[u8], proof: &[u8]) -> bool {
        let signature = hash.sign(&self.stored_key, messages);
        let client_key = xor(&signature, proof);
        proof.len() == self.stored_key.len()
            && constant_time_eq(&self.stored_key, &hash.hash(&client_key))
    }
}

/// Computes the client proof for `messages`.
pub(crate) fn proof(hash: Hash, salted: &[u8], messages: &[u8]) -> Vec<u8> {
    let client_key = hash.client_key(salted);
    let signature = hash.sign(&hash.hash(&client_key), messages);
    xor(&client_key, &signature)
}

fn xor(one: &[u8], other: &[u8]) -> Vec<u8> {
    one.iter().zip(other).map(|(a, b)| a ^ b).collect()
}
