//! Parses listener definitions and the security protocol map.

use crate::error::ConfigError;
use crate::read::SettingsReader;
use crate::setting::list;

/// Kafka's security protocols.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SecurityProtocol {
    /// Neither encrypted nor authenticated.
    Plaintext,
    /// TLS.
    Ssl,
    /// SASL without encryption.
    SaslPlaintext,
    /// SASL over TLS.
    SaslSsl,
}

impl SecurityProtocol {
    #[must_use]
    pub fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    #[must_use]
    pub fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }

    /// Parses the name of a protocol, ignoring case.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        match name.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => Some(Self::Plaintext),
            "SSL" => Some(Self::Ssl),
            "SASL_PLAINTEXT" => Some(Self::SaslPlaintext),
            "SASL_SSL" => Some(Self::SaslSsl),
            _ => None,
        }
    }
}

/// A named address that a node binds or advertises.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listener {
    /// The listener name in upper case.
    pub name: String,
    /// Host name or IP address. Empty means all interfaces, which is valid only for binding.
    pub host: String,
    /// TCP port. Zero lets the OS choose one.
    pub port: u16,
    pub protocol: SecurityProtocol,
}

impl std::fmt::Display for Listener {
    /// Formats the listener as in `listeners`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}://{}",
            self.name,
            format_address(&self.host, self.port)
        )
    }
}

/// Parses `NAME://host:port,…`. `map` is the value of `listener.security.protocol.map`.
pub(crate) fn parse(key: &str, value: &str, map: &str) -> Result<Vec<Listener>, ConfigError> {
    let mut listeners: Vec<Listener> = Vec::new();
    for entry in list(value) {
        let reject = |reason: String| ConfigError::new(key, Some(entry), reason);
        let syntax_error = || reject("Expected NAME://host:port".to_owned());
        let (name, address) = entry.split_once("://").ok_or_else(syntax_error)?;
        let (host, port) = split_address(address).ok_or_else(syntax_error)?;
        let name = name.to_ascii_uppercase();
        let protocol = protocol_of(&name, map)?.ok_or_else(|| {
            reject(format!("No security protocol defined for listener {name}")).remedy(format!(
                "Add {name}:PLAINTEXT to listener.security.protocol.map"
            ))
        })?;
        if listeners.iter().any(|other| other.name == name) {
            return Err(reject(
                "Each listener must have a different name".to_owned(),
            ));
        }
        listeners.push(Listener {
            name,
            host: host.to_owned(),
            port,
            protocol,
        });
    }
    Ok(listeners)
}

/// Formats `host:port`, with an IPv6 address in brackets.
#[must_use]
pub fn format_address(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

/// Splits `host:port`, with or without brackets around an IPv6 address.
pub fn split_address(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let bare = host
        .strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'))
        .unwrap_or(host);
    let is_valid_char =
        |character: char| character.is_ascii_alphanumeric() || "-%._:".contains(character);
    bare.chars().all(is_valid_char).then_some(())?;
    Some((bare, port.parse().ok()?))
}

pub(crate) fn protocol_of(name: &str, map: &str) -> Result<Option<SecurityProtocol>, ConfigError> {
    let key = "listener.security.protocol.map";
    for entry in list(map) {
        let reject = |reason| ConfigError::new(key, Some(entry), reason);
        let (listener, protocol) = entry
            .split_once(':')
            .ok_or_else(|| reject("Expected NAME:PROTOCOL"))?;
        let protocol = SecurityProtocol::parse(protocol).ok_or_else(|| {
            reject("The protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
        })?;
        if listener.eq_ignore_ascii_case(name) {
            return Ok(Some(protocol));
        }
    }
    Ok(None)
}

/// Rejects listeners that would bind the same address and port.
pub(crate) fn check_duplicates(key: &str, listeners: &[Listener], errors: &mut Vec<ConfigError>) {
    for (index, listener) in listeners.iter().enumerate() {
        let text = listener.to_string();
        let same_port = |other: &Listener| other.port == listener.port && other.port != 0;
        let same_host = |other: &Listener| {
            other.host == listener.host || other.host.is_empty() || listener.host.is_empty()
        };
        if listeners
            .iter()
            .take(index)
            .any(|other| same_port(other) && same_host(other))
        {
            let reason = "Each listener must have a different port";
            errors.push(ConfigError::new(key, Some(&text), reason));
        }
    }
}

/// Reads an optional `HOST:PORT` setting.
pub(crate) fn read_address(
    read: &SettingsReader<'_, '_>,
    key: &str,
    example_port: u16,
    errors: &mut Vec<ConfigError>,
) -> Option<(String, u16)> {
    let text = read.static_text(key)?;
    let split = split_address(text);
    if split.is_none() {
        errors.push(
            ConfigError::new(key, Some(text), "Expected HOST:PORT").remedy(format!(
                "Write {key}=127.0.0.1:{example_port}, or leave it out"
            )),
        );
    }
    split.map(|(host, port)| (host.to_owned(), port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_is_split_with_and_without_brackets() {
        assert_eq!(split_address("[::1]:9092"), Some(("::1", 9092)));
        assert_eq!(split_address(":9092"), Some(("", 9092)));
        assert_eq!(split_address("host-1.a:0"), Some(("host-1.a", 0)));
        assert_eq!(split_address("host"), None);
        assert_eq!(split_address("ho st:1"), None);
        assert_eq!(split_address("host:70000"), None);
    }

    #[test]
    fn unmapped_listener_error_suggests_remedy() {
        let error = parse("listeners", "IN://:1", "OUT:PLAINTEXT").expect_err("unmapped");
        assert!(error.to_string().contains("IN:PLAINTEXT"), "{error}");
    }
}
