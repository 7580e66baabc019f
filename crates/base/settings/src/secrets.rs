//! Decides which values must not appear in messages, logs and listings.

use crate::setting::Setting;
use crate::table::find_broker_setting;

/// The replacement for a secret value.
pub const HIDDEN: &str = "(hidden)";

/// Returns whether a value is a password, is a URL with credentials, or contains further settings,
/// one of which may be a password.
pub fn may_hold_secret(key: &str, value: &str) -> bool {
    let is_url = key.ends_with(".url") || key.ends_with(".endpoint");
    is_password(key)
        || (is_url && has_user_or_query(value))
        || embedded_keys(value).next().is_some()
}

/// Returns the text to show for a value.
pub fn hide_secret(key: &str, value: &str) -> String {
    match may_hold_secret(key, value) {
        true => HIDDEN.to_owned(),
        false => value.to_owned(),
    }
}

pub(crate) fn is_password(key: &str) -> bool {
    find_broker_setting(key).is_some_and(Setting::is_sensitive)
}

pub(crate) fn has_user_or_query(url: &str) -> bool {
    !url.starts_with("file:///") && url.contains(['@', '?'])
}

/// Returns the keys of settings that were joined to a value by mistake, as in `1,a.b=2`.
pub fn embedded_keys(value: &str) -> impl Iterator<Item = &str> {
    let is_key = |word: &&str| {
        word.contains('.')
            && word.starts_with(|c: char| c.is_ascii_lowercase())
            && word
                .chars()
                .all(|c| c.is_alphanumeric() || "._-".contains(c))
    };
    let before_equals_signs = value.split_inclusive('=');
    before_equals_signs
        .filter_map(|text| text.strip_suffix('='))
        .filter_map(|text| {
            let is_separator = |c: char| c.is_whitespace() || ",;".contains(c);
            text.trim_end().rsplit(is_separator).next()
        })
        .filter(is_key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_credentials_in_urls_and_lists_of_settings_are_secret() {
        for (key, value) in [
            ("listener.name.a.plain.sasl.jaas.config", "a"),
            ("sasl.oauthbearer.jwks.endpoint.url", "https://a:b@c"),
            ("highwater.remote.endpoint", "https://a?signature=b"),
            ("log.retention.ms", "5,plugin.token=a"),
            ("log.dirs", "/data ssl.key.password = a"),
            ("ssl.keystore.location", "ssl.key.password=a"),
        ] {
            assert!(may_hold_secret(key, value), "{key}={value}");
        }
    }

    #[test]
    fn ordinary_values_with_separators_are_not_secret() {
        for (key, value) in [
            ("controller.quorum.voters", "1@a.b:9093,2@c.d:9093"),
            ("super.users", "User:CN=a.b,OU=c;User:cn=d.e,1.2.840=#16"),
            ("ssl.principal.mapping.rules", "RULE:^CN=(.*?),ou=.*$/$1/"),
            ("highwater.remote.url", "file:///a@b"),
        ] {
            assert!(!may_hold_secret(key, value), "{key}={value}");
        }
    }
}
