//! Validates the parts of an object store's address.

use std::path::PathBuf;

use crate::error::ConfigError;
use crate::read::SettingsReader;
use crate::secrets::has_user_or_query;

/// A non-empty value in the properties file.
pub(super) struct Value<'a> {
    pub(super) key: &'a str,
    pub(super) text: &'a str,
}

impl<'a> Value<'a> {
    pub(super) fn find(read: &SettingsReader<'a, '_>, key: &str) -> Option<Self> {
        let (key, text) = read.static_settings.get_key_value(key)?;
        (!text.is_empty()).then_some(Self { key, text })
    }

    pub(super) fn require(read: &SettingsReader<'a, '_>, key: &str) -> Result<Self, ConfigError> {
        Self::find(read, key).ok_or_else(|| {
            ConfigError::new(
                key,
                None,
                format!("{key} is missing: the object store needs it"),
            )
        })
    }

    pub(super) fn error(&self, reason: impl Into<String>) -> ConfigError {
        ConfigError::new(
            self.key,
            Some(&self.text.escape_debug().to_string()),
            reason,
        )
    }

    /// Fails, without repeating the value, if this URL has user information or a query.
    pub(super) fn reject_secrets(&self) -> Result<(), ConfigError> {
        if !has_user_or_query(self.text) {
            return Ok(());
        }
        let reason = format!("{} must not contain credentials, `@` or `?`", self.key);
        let remedy = "Credentials have their own settings, such as highwater.remote.access.key.id";
        Err(ConfigError::new(self.key, None, reason).remedy(remedy))
    }
}

/// Validates a name that becomes part of a host name or URL.
pub(super) fn parse_name(value: &Value<'_>, kind: &str, name: &str) -> Result<String, ConfigError> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
    match name.starts_with(|it: char| it.is_ascii_alphanumeric()) && name.chars().all(is_allowed) {
        true => Ok(name.to_owned()),
        false => Err(value.error(format!(
            "The {kind} must start with a letter or digit, and contain only letters, digits, `.`, \
             `_` and `-`"
        ))),
    }
}

pub(super) fn parse_prefix(value: &Value<'_>, prefix: &str) -> Result<String, ConfigError> {
    // The text after the last `/` is only the start of a segment.
    let mut directories = prefix.rsplit('/').skip(1);
    if directories.any(|it| ["", ".", ".."].contains(&it)) || prefix.contains(char::is_control) {
        return Err(value.error(
            "The prefix must not start with `/`, or contain control characters or a segment that \
             is empty, `.` or `..`",
        ));
    }
    Ok(prefix.to_owned())
}

pub(super) fn parse_directory(value: &Value<'_>, path: &str) -> Result<PathBuf, ConfigError> {
    match path.starts_with('/') {
        true => Ok(path.into()),
        false => Err(value.error("The path must be absolute, as in file:///mnt/tiered")),
    }
}

pub(super) fn parse_endpoint(value: Option<Value<'_>>) -> Result<Option<String>, ConfigError> {
    let Some(value) = value else { return Ok(None) };
    value.reject_secrets()?;
    let (scheme, rest) = value.text.split_once("://").unwrap_or_default();
    let authority = rest.split('/').next().unwrap_or_default();
    let host = match authority.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => host,
        _ => authority,
    };
    let is_ipv6 = host.starts_with('[') && host.ends_with(']');
    let has_host = !host.is_empty() && (is_ipv6 || !host.contains(':'));
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "._-~:/[]".contains(it);
    if !["http", "https"].contains(&scheme) || !has_host || !rest.chars().all(is_allowed) {
        return Err(value.error("Expected https://HOST[:PORT] or http://HOST[:PORT]"));
    }
    Ok(Some(value.text.trim_end_matches('/').to_owned()))
}
