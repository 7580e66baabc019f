//! Delegation tokens: passwords that the cluster makes for users who have logged in, and that hold for a time.

use base64ct::{Base64, Encoding as _};
use ring::hmac;
use types::Timestamp;

use crate::{ScramKeys, Secret};

/// Makes the passwords of delegation tokens. Nodes with the same `delegation.token.secret.key` make the same ones.
#[derive(Clone, Debug)]
pub struct DelegationTokenKey(hmac::Key);

impl DelegationTokenKey {
    /// Of the setting.
    #[must_use]
    pub fn new(secret: &Secret) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA512, secret.0.as_bytes()))
    }

    /// The HMAC of a token, by which requests name it.
    #[must_use]
    pub fn hmac(&self, token_id: &str) -> Vec<u8> {
        let signed = hmac::sign(&self.0, token_id.as_bytes());
        signed.as_ref().to_vec()
    }

    /// Whether this is the HMAC of a token. The time that this takes does not tell where they differ.
    #[must_use]
    pub fn is_hmac_of(&self, token_id: &str, given: &[u8]) -> bool {
        hmac::verify(&self.0, token_id.as_bytes(), given).is_ok()
    }

    /// The password with which the holder of a token logs in.
    #[must_use]
    pub fn password(&self, token_id: &str) -> Secret {
        Secret(Base64::encode_string(&self.hmac(token_id)))
    }
}

/// What is known of a delegation token with which somebody logs in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DelegationToken {
    /// What is kept of its password.
    pub keys: ScramKeys,
    /// The user for whom it was made.
    pub owner: String,
    /// When it expires.
    pub expires: Timestamp,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hmac_is_that_of_kafka() {
        // Printed by `openssl dgst -sha512 -hmac secret` for the text `token`.
        let expected = "a4866aa82ef1dbfa87a90605";
        let key = DelegationTokenKey::new(&Secret("secret".to_owned()));
        let hmac = key.hmac("token");
        let text: String = hmac.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(text.get(..24), Some(expected));
        assert!(key.is_hmac_of("token", &hmac));
        assert!(!key.is_hmac_of("other", &hmac));
        assert!(!key.is_hmac_of("token", &[]));
        assert_eq!(key.password("token").0.len(), 88);
        assert!(!format!("{key:?}").contains("secret"));
    }
}
