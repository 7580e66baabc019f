//! Decides which values must not appear in messages, logs and listings.

use crate::setting::Setting;
use crate::table::{broker_settings, find_broker_setting};

/// The replacement for a secret value.
pub const HIDDEN: &str = "(hidden)";

/// Returns whether a value is a password, is a URL with credentials, or contains further settings,
/// one of which may be a password.
pub fn may_hold_secret(key: &str, value: &str) -> bool {
    let is_url = key.ends_with(".url") || key.ends_with(".endpoint");
    find_broker_setting(key).is_some_and(Setting::is_sensitive)
        || (is_url && has_user_or_query(value))
        || embedded_password(value).is_some()
        || embedded_keys(value).next().is_some()
}

/// Returns the text to show for a value.
pub fn hide_secret(key: &str, value: &str) -> String {
    match may_hold_secret(key, value) {
        true => HIDDEN.to_owned(),
        false => value.to_owned(),
    }
}

/// Returns the name of a password setting that a value assigns. It needs no separator, because a
/// missing line break joins two lines directly.
pub(crate) fn embedded_password(value: &str) -> Option<&'static str> {
    before_equals_signs(value).find_map(|text| {
        let mut passwords = broker_settings().filter(|it| it.is_sensitive());
        Some(passwords.find(|it| text.ends_with(it.name))?.name)
    })
}

pub(crate) fn has_user_or_query(url: &str) -> bool {
    !url.starts_with("file:///") && url.contains(['@', '?'])
}

/// Returns the keys of settings that were joined to a value by mistake, as in `1,a.b=2` or
/// `1a.b=2`.
pub fn embedded_keys(value: &str) -> impl Iterator<Item = &str> {
    before_equals_signs(value)
        .filter_map(|text| text.rsplit(|c| !is_key_character(c)).next())
        .map(|word| word.trim_start_matches(|c: char| !c.is_ascii_lowercase()))
        .filter(|word| looks_like_key(word))
}

fn before_equals_signs(value: &str) -> impl Iterator<Item = &str> {
    let parts = value.split_inclusive('=');
    parts.filter_map(|text| Some(text.strip_suffix('=')?.trim_end()))
}

pub(crate) fn looks_like_key(word: &str) -> bool {
    word.contains('.')
        && word.starts_with(|c: char| c.is_ascii_lowercase())
        && word.chars().all(is_key_character)
}

fn is_key_character(c: char) -> bool {
    c.is_alphanumeric() || "._-".contains(c)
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
            ("ssl.keystore.location", "/a.jksssl.key.password=a"),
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
