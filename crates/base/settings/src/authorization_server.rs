//! Authorization servers that a node asks over HTTP: for the keys that sign tokens, and for tokens of its own.

use std::path::PathBuf;
use std::time::Duration;

use authentication::{Mechanism, Secret};

use crate::error::ConfigError;
use crate::jaas::LoginModule;
use crate::jvm::{DEFAULT_TRUST_STORE, DEFAULT_TRUST_STORE_PASSWORD};
use crate::of_listener::OfListener;
use crate::setting::list;
use crate::table::broker_setting;

/// In Kafka it is a property of the virtual machine.
pub(crate) const ALLOWED: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
const TOKENS: &str = "sasl.oauthbearer.token.endpoint.url";
const CLIENT_ID: &str = "sasl.oauthbearer.client.credentials.client.id";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
const SCOPE: &str = "sasl.oauthbearer.scope";
const ENCODES: &str = "sasl.oauthbearer.header.urlencode";
const RETRIEVER: &str = "sasl.oauthbearer.jwt.retriever.class";
/// Kafka's own classes, which do what Highwater does.
const RETRIEVERS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
    "org.apache.kafka.common.security.oauthbearer.ClientCredentialsJwtRetriever",
];

/// An endpoint of an authorization server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuthorizationServer {
    /// Where it is: `http://…` or `https://…`.
    pub url: String,
    /// The certificates that sign its own; none for those that the machine trusts.
    pub truststore: Option<PathBuf>,
    /// The password of that file.
    pub truststore_password: Option<Secret>,
    /// How long to wait after the first failure.
    pub retry_backoff: Duration,
    /// How long to wait after many.
    pub retry_backoff_max: Duration,
}

/// How a node gets tokens with which it logs in at others.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenEndpoint {
    /// `sasl.oauthbearer.token.endpoint.url`.
    pub server: AuthorizationServer,
    /// The name of the node at that server.
    pub client_id: String,
    /// Its password there.
    pub client_secret: Secret,
    /// What the token is to be for, if the server requires it.
    pub scope: Option<String>,
    /// `sasl.oauthbearer.header.urlencode`.
    pub encodes_credentials: bool,
    /// `sasl.login.connect.timeout.ms`.
    pub connect_timeout: Option<Duration>,
    /// `sasl.login.read.timeout.ms`.
    pub read_timeout: Option<Duration>,
}

/// Reads the settings of OAUTHBEARER on one listener.
pub(crate) struct Reading<'o, 'r, 'l, 'a>(pub(crate) &'o OfListener<'r, 'l, 'a>);

impl Reading<'_, '_, '_, '_> {
    /// The key under which a value is set for this mechanism alone.
    fn of_mechanism(&self, key: &str) -> String {
        format!("{}oauthbearer.{key}", self.0.prefix)
    }

    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        let own = self.0.current(&self.of_mechanism(key));
        own.or_else(|| self.0.text(key))
    }

    pub(crate) fn named(&self, key: &str) -> String {
        let own = self.of_mechanism(key);
        match self.0.current(&own) {
            Some(_) => own,
            None => self.0.named(key),
        }
    }

    fn text_or_default(&self, key: &str) -> Option<&str> {
        let setting = broker_setting(key);
        let valid = |text: &&str| setting.is_some_and(|it| it.validate(text).is_ok());
        let set = self.text(key).filter(valid);
        set.or_else(|| setting.and_then(|it| it.default))
    }

    /// Milliseconds; none where nothing is set and there is no default.
    pub(crate) fn duration(&self, key: &str) -> Option<Duration> {
        let millis = self.text_or_default(key)?.parse().ok()?;
        Some(Duration::from_millis(millis))
    }

    /// An endpoint at a URL, if the file allows it. `backoff` names the settings of its pauses.
    pub(crate) fn server(
        &self,
        (key, url): (&str, &str),
        backoff: [&str; 2],
        errors: &mut Vec<ConfigError>,
    ) -> Option<AuthorizationServer> {
        let key = self.named(key);
        if !["http://", "https://"].iter().any(|it| url.starts_with(it)) {
            let reason = "Expected a URL that begins with https:// or http://";
            errors.push(ConfigError::new(&key, Some(url), reason));
            return None;
        }
        // A client that changes the settings of a running node must not choose where it connects.
        let allowed = self.0.in_file().get(ALLOWED);
        if !list(allowed.map_or("", String::as_str)).any(|it| it == url) {
            let reason = format!("{ALLOWED} does not allow this URL");
            let error = ConfigError::new(&key, Some(url), reason);
            errors.push(error.remedy(format!("Add a line {ALLOWED}={url} to the file")));
            return None;
        }
        let jaas = self.0.current(&self.of_mechanism("sasl.jaas.config"));
        let module = jaas.and_then(|text| LoginModule::parse(text).ok());
        let option = |key: &str| module.as_ref().and_then(|it| it.option(key)).cloned();
        let [first, most] = backoff.map(|key| self.duration(key).unwrap_or_default());
        let default = |key: &str| {
            let value = self.0.in_file().get(key).filter(|value| !value.is_empty());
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
            retry_backoff: first,
            retry_backoff_max: most,
        })
    }

    /// How this node gets tokens of its own. Options of the login module count where no setting goes before them.
    pub(crate) fn token_endpoint(
        &self,
        module: &LoginModule,
        errors: &mut Vec<ConfigError>,
    ) -> Option<TokenEndpoint> {
        let class = self.text(RETRIEVER).unwrap_or(RETRIEVERS[0]);
        if !RETRIEVERS.contains(&class) {
            let reason = "Nodes get their tokens with a client id and its secret only";
            let error = ConfigError::new(&self.named(RETRIEVER), Some(class), reason);
            errors.push(error.remedy(format!("Set it to {}", RETRIEVERS[1])));
        }
        let Some(url) = self.text(TOKENS) else {
            let mechanism = Mechanism::OauthBearer;
            let reason = format!("{TOKENS} is missing: nodes need tokens to log in by {mechanism}");
            errors.push(ConfigError::new(TOKENS, None, reason));
            return None;
        };
        let backoff = [
            "sasl.login.retry.backoff.ms",
            "sasl.login.retry.backoff.max.ms",
        ];
        let server = self.server((TOKENS, url), backoff, errors);
        let mut value = |key: &str, option: &str| {
            let set = self.text(key).map(|text| Secret(text.to_owned()));
            let found = set.or_else(|| module.option(option).cloned());
            if found.is_none() {
                let reason = format!("{key} is missing, and so is {option} in sasl.jaas.config");
                errors.push(ConfigError::new(key, None, reason));
            }
            found
        };
        let client_id = value(CLIENT_ID, "clientId");
        let client_secret = value(CLIENT_SECRET, "clientSecret");
        let scope = self.text(SCOPE).map(str::to_owned);
        Some(TokenEndpoint {
            server: server?,
            client_id: client_id?.0,
            client_secret: client_secret?,
            scope: scope.or_else(|| module.option("scope").map(|text| text.0.clone())),
            encodes_credentials: self
                .text(ENCODES)
                .is_some_and(|it| it.eq_ignore_ascii_case("true")),
            connect_timeout: self.duration("sasl.login.connect.timeout.ms"),
            read_timeout: self.duration("sasl.login.read.timeout.ms"),
        })
    }
}
