//! Settings of the OAuth servers from which a node fetches signing keys and its own tokens.

use std::path::PathBuf;
use std::time::Duration;

use authentication::{Mechanism, Secret};

use crate::error::ConfigError;
use crate::jaas::LoginModule;
use crate::jvm::{DEFAULT_TRUST_STORE, DEFAULT_TRUST_STORE_PASSWORD};
use crate::listener_reader::ListenerReader;
use crate::setting::list;
use crate::table::broker_setting;

/// Lists the URLs that a node may contact. In Kafka it is a JVM system property.
pub(crate) const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const CLIENT_ID: &str = "sasl.oauthbearer.client.credentials.client.id";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
const SCOPE: &str = "sasl.oauthbearer.scope";
const URL_ENCODE: &str = "sasl.oauthbearer.header.urlencode";
const RETRIEVER_KEY: &str = "sasl.oauthbearer.jwt.retriever.class";
/// Kafka's built-in classes whose behavior Highwater implements.
const RETRIEVER_CLASSES: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
    "org.apache.kafka.common.security.oauthbearer.ClientCredentialsJwtRetriever",
];

/// An HTTP endpoint of an OAuth authorization server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuthorizationServer {
    /// An `http://` or `https://` URL.
    pub url: String,
    /// Trust store for the server's certificate. `None` selects the system CAs.
    pub truststore: Option<PathBuf>,
    pub truststore_password: Option<Secret>,
    /// Delay after the first failure.
    pub retry_backoff: Duration,
    /// Maximum delay after repeated failures.
    pub retry_backoff_max: Duration,
}

/// Settings for fetching the tokens with which this node authenticates to other nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenEndpoint {
    /// `sasl.oauthbearer.token.endpoint.url`.
    pub server: AuthorizationServer,
    pub client_id: String,
    pub client_secret: Secret,
    /// The scope to request, if the server requires one.
    pub scope: Option<String>,
    /// `sasl.oauthbearer.header.urlencode`.
    pub url_encode_credentials: bool,
    /// `sasl.login.connect.timeout.ms`.
    pub connect_timeout: Option<Duration>,
    /// `sasl.login.read.timeout.ms`.
    pub read_timeout: Option<Duration>,
}

/// Reads the OAUTHBEARER settings of one listener.
pub(crate) struct OauthReader<'o, 'r, 'l, 'a>(pub(crate) &'o ListenerReader<'r, 'l, 'a>);

impl OauthReader<'_, '_, '_, '_> {
    /// Returns `key` with the listener and mechanism prefix.
    fn mechanism_key(&self, key: &str) -> String {
        format!("{}oauthbearer.{key}", self.0.prefix)
    }

    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        let mechanism_value = self.0.exact_value(&self.mechanism_key(key));
        mechanism_value.or_else(|| self.0.text(key))
    }

    pub(crate) fn effective_key(&self, key: &str) -> String {
        let prefixed_key = self.mechanism_key(key);
        match self.0.exact_value(&prefixed_key) {
            Some(_) => prefixed_key,
            None => self.0.effective_key(key),
        }
    }

    fn text_or_default(&self, key: &str) -> Option<&str> {
        let setting = broker_setting(key);
        let valid = |text: &&str| setting.is_some_and(|it| it.validate(text).is_ok());
        let set = self.text(key).filter(valid);
        set.or_else(|| setting.and_then(|it| it.default))
    }

    /// Reads a duration in milliseconds. Returns `None` if it is unset and has no default.
    pub(crate) fn duration(&self, key: &str) -> Option<Duration> {
        let millis = self.text_or_default(key)?.parse().ok()?;
        Some(Duration::from_millis(millis))
    }

    /// Builds the endpoint for `url` if the properties file allows that URL. `backoff` holds the
    /// keys of the initial and maximum retry delay.
    pub(crate) fn read_server(
        &self,
        (key, url): (&str, &str),
        backoff: [&str; 2],
        errors: &mut Vec<ConfigError>,
    ) -> Option<AuthorizationServer> {
        let key = self.effective_key(key);
        if !["http://", "https://"].iter().any(|it| url.starts_with(it)) {
            let reason = "Expected a URL that begins with https:// or http://";
            errors.push(ConfigError::new(&key, Some(url), reason));
            return None;
        }
        // The allowlist comes only from the file, so a dynamic change cannot make the node connect
        // to an arbitrary URL.
        let allowed = self.0.static_values().get(ALLOWED_URLS);
        if !list(allowed.map_or("", String::as_str)).any(|it| it == url) {
            let reason = format!("{ALLOWED_URLS} does not allow this URL");
            let error = ConfigError::new(&key, Some(url), reason);
            errors.push(error.remedy(format!("Add a line {ALLOWED_URLS}={url} to the file")));
            return None;
        }
        let jaas = self.0.exact_value(&self.mechanism_key("sasl.jaas.config"));
        let module = jaas.and_then(|text| LoginModule::parse(text).ok());
        let option = |key: &str| module.as_ref().and_then(|it| it.option(key)).cloned();
        let [initial_backoff, max_backoff] =
            backoff.map(|key| self.duration(key).unwrap_or_default());
        let default = |key: &str| {
            let value = self
                .0
                .static_values()
                .get(key)
                .filter(|value| !value.is_empty());
            value.cloned().map(Secret)
        };
        let (truststore, truststore_password) = match option("ssl.truststore.location") {
            Some(path) => (Some(path), option("ssl.truststore.password")),
            None => (
                default(DEFAULT_TRUST_STORE),
                default(DEFAULT_TRUST_STORE_PASSWORD),
            ),
        };
        Some(AuthorizationServer {
            url: url.to_owned(),
            truststore: truststore.map(|path| path.0.into()),
            truststore_password,
            retry_backoff: initial_backoff,
            retry_backoff_max: max_backoff,
        })
    }

    /// Reads the token endpoint settings. They take precedence over the options of the login
    /// module.
    pub(crate) fn token_endpoint(
        &self,
        module: &LoginModule,
        errors: &mut Vec<ConfigError>,
    ) -> Option<TokenEndpoint> {
        let class = self.text(RETRIEVER_KEY).unwrap_or(RETRIEVER_CLASSES[0]);
        if !RETRIEVER_CLASSES.contains(&class) {
            let reason = "Nodes get their tokens with a client id and its secret only";
            let error = ConfigError::new(&self.effective_key(RETRIEVER_KEY), Some(class), reason);
            errors.push(error.remedy(format!("Set it to {}", RETRIEVER_CLASSES[1])));
        }
        let Some(url) = self.text(TOKEN_URL) else {
            let mechanism = Mechanism::OauthBearer;
            let reason =
                format!("{TOKEN_URL} is missing: nodes need tokens to log in by {mechanism}");
            errors.push(ConfigError::new(TOKEN_URL, None, reason));
            return None;
        };
        let backoff = [
            "sasl.login.retry.backoff.ms",
            "sasl.login.retry.backoff.max.ms",
        ];
        let server = self.read_server((TOKEN_URL, url), backoff, errors);
        let mut value = |key: &str, option: &str| {
            let set = self.text(key).map(|text| Secret(text.to_owned()));
            let resolved = set.or_else(|| module.option(option).cloned());
            if resolved.is_none() {
                let reason = format!("{key} is missing, and so is {option} in sasl.jaas.config");
                errors.push(ConfigError::new(key, None, reason));
            }
            resolved
        };
        let client_id = value(CLIENT_ID, "clientId");
        let client_secret = value(CLIENT_SECRET, "clientSecret");
        let scope = self.text(SCOPE).map(str::to_owned);
        Some(TokenEndpoint {
            server: server?,
            client_id: client_id?.0,
            client_secret: client_secret?,
            scope: scope.or_else(|| module.option("scope").map(|text| text.0.clone())),
            url_encode_credentials: self
                .text(URL_ENCODE)
                .is_some_and(|it| it.eq_ignore_ascii_case("true")),
            connect_timeout: self.duration("sasl.login.connect.timeout.ms"),
            read_timeout: self.duration("sasl.login.read.timeout.ms"),
        })
    }
}
