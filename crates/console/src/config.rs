//! The configuration that the hosting process gives the console.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::sync::Arc;

use authentication::{Credentials, Mechanism};
use axum::http::Uri;
use tls::rustls::ServerConfig;
use views::command::CommandTarget;

pub struct Config {
    /// Returns the options for a new Kafka client. The console sets the client ID and the timeout,
    /// and with [`Login::Sasl`] the credentials. All results must share one cluster ID.
    pub client: Box<dyn Fn() -> client::Options + Send + Sync>,
    /// The cluster that pages name and that their commands connect to.
    pub target: CommandTarget,
    pub login: Login,
    /// Returns the TLS configuration for a new connection. Without it, the console uses HTTP.
    pub tls: Option<Box<dyn Fn() -> Arc<ServerConfig> + Send + Sync>>,
    /// The names allowed in the `Host` header, in addition to loopback and the host of `url`.
    pub hosts: Vec<String>,
    pub url: Option<PublicUrl>,
    pub read_only: bool,
    pub policy: Option<Box<dyn AccessPolicy>>,
}

impl Config {
    pub(crate) fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }
}

/// How users authenticate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Login {
    /// There is no authentication.
    None,
    /// Each user's credentials are tried with these mechanisms.
    Sasl(Vec<Mechanism>),
    /// A single-use link grants the identity in the client options.
    Link,
}

/// Compensates for brokers seeing the console's address instead of the browser's.
pub trait AccessPolicy: Send + Sync {
    /// Returns the reason if the user may not use the console from this address. Called for every
    /// request, after authentication.
    fn check_address(
        &self,
        credentials: Option<&Credentials>,
        browser: IpAddr,
    ) -> Result<(), String>;

    fn record_login(
        &self,
        credentials: &Credentials,
        browser: SocketAddr,
        result: Result<(), &str>,
    );
}

/// The URL at which browsers reach the console through a proxy.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PublicUrl {
    /// The scheme, host and port, as browsers send them in the `Origin` header.
    pub(crate) origin: String,
    pub(crate) host: String,
    /// The path, without a trailing slash.
    pub(crate) prefix: String,
}

impl PublicUrl {
    pub fn is_https(&self) -> bool {
        self.origin.starts_with("https:")
    }

    pub fn is_loopback(&self) -> bool {
        is_loopback(&self.host)
    }
}

impl FromStr for PublicUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid =
            || "Expected http[s]://HOST[:PORT][/PATH], without a user or query".to_owned();
        let uri: Uri = text.parse().map_err(|_| invalid())?;
        let (scheme, default_port) = match uri.scheme_str() {
            Some("http") => ("http", 80),
            Some("https") => ("https", 443),
            _ => return Err(invalid()),
        };
        let authority = uri.authority().ok_or_else(invalid)?;
        let host = authority.host().to_ascii_lowercase();
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "/-._~".contains(c);
        let is_valid_path = uri.path().chars().all(is_plain) && !uri.path().contains("//");
        if host.is_empty() || text.contains(['@', '?', '#']) || !is_valid_path {
            return Err(invalid());
        }
        let origin = match authority.port_u16() {
            Some(port) if port != default_port => format!("{scheme}://{host}:{port}"),
            None if authority.as_str().len() > host.len() => return Err(invalid()),
            _ => format!("{scheme}://{host}"),
        };
        let prefix = uri.path().trim_end_matches('/').to_owned();
        Ok(Self {
            origin,
            host,
            prefix,
        })
    }
}

impl fmt::Display for PublicUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}/", self.origin, self.prefix)
    }
}

/// Returns whether the host of a URL is `localhost` or a loopback address.
pub(crate) fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|it| it.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_url_is_normalized() {
        let normalized = |text: &str| text.parse::<PublicUrl>().unwrap().to_string();
        assert_eq!(
            normalized("https://A.example:443/b/"),
            "https://a.example/b/"
        );
        assert_eq!(normalized("http://[::1]:81"), "http://[::1]:81/");
    }

    #[test]
    fn invalid_public_url_is_rejected() {
        for text in [
            "a",
            "ftp://a",
            "http://u@a",
            "http://a?b",
            "http://a:99999",
            "http://a/{b}",
            "http://a//b",
        ] {
            assert!(text.parse::<PublicUrl>().is_err(), "{text}");
        }
    }
}
