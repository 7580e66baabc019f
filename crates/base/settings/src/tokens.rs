//! Settings for validating OAUTHBEARER tokens.

use std::path::PathBuf;
use std::time::Duration;

use authentication::TokenRules;

use crate::authorization_server::{AuthorizationServer, OauthReader};
use crate::error::ConfigError;
use crate::listener_reader::ListenerReader;
use crate::setting::list;

const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const JWKS_REFRESH: &str = "sasl.oauthbearer.jwks.endpoint.refresh.ms";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
const ANY_AUDIENCE: &str = "sasl.oauthbearer.allow.unverified.audience";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const ANY_ISSUER: &str = "sasl.oauthbearer.allow.unverified.issuer";
const CLOCK_SKEW: &str = "sasl.oauthbearer.clock.skew.seconds";
const SUBJECT_CLAIM: &str = "sasl.oauthbearer.sub.claim.name";
pub(crate) const VALIDATOR: &str = "sasl.oauthbearer.jwt.validator.class";
/// Kafka's built-in classes whose behavior Highwater implements.
pub(crate) const VALIDATORS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
    "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
];

/// The source of the public keys that verify token signatures (JWKS).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SigningKeys {
    /// A file, which may change at any time.
    File(PathBuf),
    Endpoint(KeysEndpoint),
}

/// The JWKS endpoint of an authorization server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeysEndpoint {
    /// `sasl.oauthbearer.jwks.endpoint.url`.
    pub server: AuthorizationServer,
    /// `sasl.oauthbearer.jwks.endpoint.refresh.ms`.
    pub refresh: Duration,
}

/// The token validation settings of a listener.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenConfig {
    pub keys: SigningKeys,
    /// The claims that a token must have.
    pub rules: TokenRules,
}

/// Reads the token settings of a listener. Returns `None` if they are invalid.
pub(crate) fn read_listener(
    listener: &ListenerReader<'_, '_, '_>,
    errors: &mut Vec<ConfigError>,
) -> Option<TokenConfig> {
    let reader = OauthReader(listener);
    let error_count = errors.len();
    let keys = reader.read_signing_keys(errors);
    let audiences: Vec<String> = reader
        .text(AUDIENCE)
        .map(|text| list(text).map(str::to_owned).collect())
        .unwrap_or_default();
    let issuer = reader.text(ISSUER).map(str::to_owned);
    reader.require_unless_opted_out(AUDIENCE, audiences.is_empty(), ANY_AUDIENCE, errors);
    reader.require_unless_opted_out(ISSUER, issuer.is_none(), ANY_ISSUER, errors);
    let skew = reader.text(CLOCK_SKEW).unwrap_or("30");
    let skew = skew.parse().map(Duration::from_secs);
    if skew.is_err() {
        let (key, text) = (reader.effective_key(CLOCK_SKEW), reader.text(CLOCK_SKEW));
        errors.push(ConfigError::new(&key, text, "Expected seconds"));
    }
    if let Some(class) = reader.text(VALIDATOR).filter(|it| !VALIDATORS.contains(it)) {
        let key = reader.effective_key(VALIDATOR);
        let reason = "A Java class cannot decide which tokens are valid";
        let error = ConfigError::new(&key, Some(class), reason);
        errors.push(error.remedy(format!("Remove {key} to log in without it")));
    }
    (errors.len() == error_count).then_some(TokenConfig {
        keys: keys?,
        rules: TokenRules {
            audiences,
            issuer,
            clock_skew: skew.unwrap_or_default(),
            name_claim: reader.text(SUBJECT_CLAIM).unwrap_or("sub").to_owned(),
        },
    })
}

impl OauthReader<'_, '_, '_, '_> {
    fn read_signing_keys(&self, errors: &mut Vec<ConfigError>) -> Option<SigningKeys> {
        let Some(url) = self.text(JWKS_URL) else {
            let reason =
                format!("{JWKS_URL} is missing: OAUTHBEARER needs the keys that sign tokens");
            errors.push(ConfigError::new(JWKS_URL, None, reason).remedy(
                "Set it to the URL of the JSON Web Key Set of your authorization server, or to \
                 file:///PATH of a copy",
            ));
            return None;
        };
        let path = url.strip_prefix("file://").or(url.strip_prefix("file:"));
        if let Some(path) = path.filter(|path| path.starts_with('/')) {
            return Some(SigningKeys::File(path.into()));
        }
        let backoff = [
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        ];
        Some(SigningKeys::Endpoint(KeysEndpoint {
            server: self.read_server((JWKS_URL, url), backoff, errors)?,
            refresh: self.duration(JWKS_REFRESH).unwrap_or_default(),
        }))
    }

    /// Requires `key` to be set unless `opt_out_key` is true. As in Kafka, this prevents a check
    /// from being disabled by accident.
    fn require_unless_opted_out(
        &self,
        key: &str,
        is_missing: bool,
        opt_out_key: &str,
        errors: &mut Vec<ConfigError>,
    ) {
        let allows_any = self
            .text(opt_out_key)
            .is_some_and(|it| it.eq_ignore_ascii_case("true"));
        if is_missing && !allows_any {
            let reason = format!("{key} is missing: a token for something else would be accepted");
            let error = ConfigError::new(key, None, reason);
            errors.push(error.remedy(format!("Set it, or set {opt_out_key} to true")));
        }
    }
}
