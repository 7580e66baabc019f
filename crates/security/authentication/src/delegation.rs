//! Delegation tokens: temporary passwords that the cluster issues to authenticated users.

use base64ct::{Base64, Encoding as _};
use ring::hmac;
use types::Timestamp;

use crate::{ScramKeys, Secret};

/// Derives token passwords. Nodes with the same `delegation.token.secret.key` derive the same ones.
#[derive(Clone, Debug)]
pub struct DelegationTokenKey(hmac::Key);

impl DelegationTokenKey {
    /// Creates the key from `delegation.token.secret.key`.
    #[must_use]
    pub fn new(secret: &Secret) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA512, secret.0.as_bytes()))
    }

    /// Returns a token's HMAC, which identifies it in renew and expire requests.
    #[must_use]
    pub fn hmac(&self, token_id: &str) -> Vec<u8> {
        let signed = hmac::sign(&self.0, token_id.as_bytes());
        signed.as_ref().to_vec()
    }

    /// Checks a token's HMAC in constant time.
    #[must_use]
    pub fn is_hmac_of(&self, token_id: &str, given: &[u8]) -> bool {
        hmac::verify(&self.0, token_id.as_bytes(), given).is_ok()
    }

    /// Returns a token's SCRAM password: its HMAC in Base64.
    #[must_use]
    pub fn password(&self, token_id: &str) -> Secret {
        Secret(Base64::encode_string(&self.hmac(token_id)))
    }
}

/// The server's view of a delegation token during authentication.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DelegationToken {
    /// SCRAM keys derived from the token's password.
    pub keys: ScramKeys,
    /// The user that the token authenticates.
    pub owner: String,
    pub expires: Timestamp,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hmac_matches_kafka() {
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
