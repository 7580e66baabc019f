//! Validation of JSON Web Tokens (RFC 7519).

use std::time::Duration;

use base64ct::{Base64UrlUnpadded, Encoding as _};
use serde_json::Value;
use types::Timestamp;

use super::KeySet;
use super::keys::RSA_BITS;
use crate::ClientText;

/// Requirements for a token's claims.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenRules {
    /// `sasl.oauthbearer.expected.audience`. A token must name one of these, unless the list is
    /// empty.
    pub audiences: Vec<String>,
    /// `sasl.oauthbearer.expected.issuer`. `None` accepts any issuer.
    pub issuer: Option<String>,
    /// `sasl.oauthbearer.clock.skew.seconds`.
    pub clock_skew: Duration,
    /// `sasl.oauthbearer.sub.claim.name`: the claim that holds the user name.
    pub name_claim: String,
}

/// The subject of a valid token.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bearer {
    pub name: String,
    /// The token's expiration time. For a token that is accepted only within the allowed clock
    /// skew, this is the expiration time plus the skew.
    pub expires: Timestamp,
}

pub(super) fn decode_json(part: &str) -> Option<Value> {
    let bytes = Base64UrlUnpadded::decode_vec(part).ok()?;
    serde_json::from_slice(&bytes).ok()
}

/// Returns a token's expiration time without verifying the token. Only for use by the token's
/// holder.
#[must_use]
pub fn token_expiry(token: &str) -> Option<Timestamp> {
    let seconds = decode_json(token.split('.').nth(1)?)?
        .get("exp")?
        .as_f64()?;
    let seconds = Duration::try_from_secs_f64(seconds).ok()?;
    i64::try_from(seconds.as_millis()).ok().map(Timestamp)
}

impl TokenRules {
    /// Verifies a token's signature and claims. Unsigned tokens are never accepted. The error is
    /// the reason for rejecting the token.
    pub fn check(&self, token: &str, keys: &KeySet, now: Timestamp) -> Result<Bearer, String> {
        let parts = token.rsplit_once('.').and_then(|(signed, signature)| {
            let (header, claims) = signed.split_once('.')?;
            let signature = Base64UrlUnpadded::decode_vec(signature).ok()?;
            Some((
                signed,
                decode_json(header)?,
                decode_json(claims)?,
                signature,
            ))
        });
        let (signed, header, claims, signature) = parts.ok_or("it is not a signed JWT")?;
        let text = |name: &str| header.get(name).and_then(Value::as_str);
        let algorithm = text("alg").unwrap_or("none");
        if !keys.verifies(text("kid"), algorithm, signed.as_bytes(), &signature) {
            if let Some(bits) = keys.unsupported_rsa_bits(text("kid")) {
                let (min, max) = (RSA_BITS.start(), RSA_BITS.end());
                return Err(format!(
                    "the RSA signing key has {bits} bits, and only {min} to {max} are supported: \
                     replace the key on the authorization server"
                ));
            }
            let algorithm = ClientText::new(algorithm);
            return Err(format!("no known key has signed it ({algorithm})"));
        }
        self.check_claims(&claims, now)
    }

    fn check_claims(&self, claims: &Value, now: Timestamp) -> Result<Bearer, String> {
        // Time claims are in seconds and may have a fractional part.
        let time = |name: &str| {
            let Some(Value::Number(seconds)) = claims.get(name) else {
                return None;
            };
            let seconds: i64 = seconds.to_string().split('.').next()?.parse().ok()?;
            seconds.checked_mul(1_000)
        };
        let skew = i64::try_from(self.clock_skew.as_millis()).unwrap_or(i64::MAX);
        let expires = time("exp").ok_or("it has no exp")?;
        time("iat").ok_or("it has no iat")?;
        if expires.saturating_add(skew) <= now.0 {
            return Err("it has expired".to_owned());
        }
        if time("nbf").is_some_and(|not_before| not_before.saturating_sub(skew) > now.0) {
            return Err("it is not valid yet".to_owned());
        }
        let issuer = claims.get("iss").and_then(Value::as_str);
        if self.issuer.is_some() && self.issuer.as_deref() != issuer {
            return Err(format!(
                "its issuer is {}",
                ClientText::new(issuer.unwrap_or("missing"))
            ));
        }
        let audiences: Vec<&str> = match claims.get("aud") {
            Some(Value::String(one)) => vec![one],
            Some(Value::Array(all)) => all.iter().filter_map(Value::as_str).collect(),
            _ => Vec::new(),
        };
        let is_expected =
            |audience: &&str| self.audiences.iter().any(|expected| expected == audience);
        if !self.audiences.is_empty() && !audiences.iter().any(is_expected) {
            return Err(format!(
                "it is for {}",
                ClientText::new(audiences.join(", "))
            ));
        }
        let name = claims.get(&self.name_claim).and_then(Value::as_str);
        let name = name.map(str::trim).filter(|name| !name.is_empty());
        Ok(Bearer {
            name: name
                .ok_or_else(|| format!("it has no {}", self.name_claim))?
                .to_owned(),
            expires: Timestamp(match expires > now.0 {
                true => expires,
                false => expires.saturating_add(skew),
            }),
        })
    }
}
