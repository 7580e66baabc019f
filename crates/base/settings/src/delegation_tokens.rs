//! Settings of delegation tokens, which are enabled by setting a secret key.

use std::time::Duration;

use authentication::Secret;

use crate::read::SettingsReader;

const SECRET: &str = "delegation.token.secret.key";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DelegationTokensConfig {
    /// `delegation.token.secret.key`; never empty.
    pub secret: Secret,
    /// `delegation.token.max.lifetime.ms`.
    pub lifetime_ms_max: i64,
    /// `delegation.token.expiry.time.ms`: how long a token is valid unless it is renewed.
    pub expiry_time_ms: i64,
    /// `delegation.token.expiry.check.interval.ms`.
    pub expiry_check_interval: Duration,
}

/// Returns `None` if there is no secret key.
pub(crate) fn read_delegation_tokens(
    read: &SettingsReader<'_, '_>,
) -> Option<DelegationTokensConfig> {
    let secret = read.static_text(SECRET)?;
    Some(DelegationTokensConfig {
        secret: Secret(secret.to_owned()),
        lifetime_ms_max: read.number("delegation.token.max.lifetime.ms"),
        expiry_time_ms: read.number("delegation.token.expiry.time.ms"),
        expiry_check_interval: read.duration("delegation.token.expiry.check.interval.ms"),
    })
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Properties};

    #[test]
    fn secret_key_enables_tokens_with_either_store() {
        let read = |text: &str| {
            let properties = Properties::parse(text).expect("well formed");
            let (config, warnings) =
                BrokerConfig::from_properties(&properties, "box").expect("accepted");
            let warnings: Vec<_> = warnings.iter().map(ToString::to_string).collect();
            (config.delegation_tokens, warnings.join(" "))
        };
        assert_eq!(read("delegation.token.secret.key="), (None, String::new()));
        let (tokens, warnings) = read("delegation.token.secret.key=hunter2");
        let tokens = tokens.expect("switched on");
        assert_eq!(tokens.expiry_time_ms, 86_400_000);
        assert!(warnings.is_empty() && !format!("{tokens:?}").contains("hunter2"));
        let (tokens, warnings) =
            read("delegation.token.secret.key=hunter2\nbroker.id=1\nzookeeper.connect=box:2181");
        assert!(tokens.is_some() && warnings.is_empty(), "{warnings}");
    }
}
