//! The SASL settings of a listener: its mechanisms, its PLAIN users, and the credentials with which
//! this node authenticates to other nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use authentication::{Credentials, Mechanism, Secret};

use crate::authorization_server::{self, TokenEndpoint};
use crate::error::{ConfigError, Warning};
use crate::jaas::LoginModule;
use crate::listener_reader::ListenerReader;
use crate::read::SettingsReader;
use crate::setting::list;
use crate::table::find_broker_setting;
use crate::tokens::{self, TokenConfig};

const MECHANISMS: &str = "sasl.enabled.mechanisms";
const JAAS: &str = "sasl.jaas.config";
const SERVER_HANDLER: &str = "sasl.server.callback.handler.class";
/// Kafka's built-in class that validates signed tokens, under its current and its former name.
const TOKEN_HANDLERS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
];
const LOGIN_HANDLER: &str = "sasl.login.callback.handler.class";
/// Kafka's built-in class that fetches tokens, under its current and its former name.
const LOGIN_HANDLERS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
];
const MAX_REAUTH_KEY: &str = "connections.max.reauth.ms";

/// How a node uses a SASL listener name.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SaslUses {
    /// Whether this node opens the listener.
    pub accepts: bool,
    /// The setting that selects the mechanism for connecting to this listener on other nodes.
    /// `None` if this node does not connect to it.
    pub client_mechanism_key: Option<&'static str>,
    /// For a controller listener, the setting that names the mechanism with which other nodes
    /// authenticate to it.
    pub node_mechanism_key: Option<&'static str>,
}

/// The SASL settings of one listener name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SaslConfig {
    pub uses: SaslUses,
    /// `sasl.enabled.mechanisms`. Never empty if this node opens the listener.
    pub mechanisms: Vec<Mechanism>,
    /// The passwords of the PLAIN users, by user name.
    pub users: BTreeMap<String, Secret>,
    /// Token validation settings, if OAUTHBEARER is enabled.
    pub tokens: Option<TokenConfig>,
    /// `connections.max.reauth.ms` by mechanism. Mechanisms without a limit have no entry.
    pub session_lifetimes: BTreeMap<Mechanism, Duration>,
    /// The credentials for connecting to this listener on other nodes. For OAUTHBEARER the password
    /// is empty, because a token is used instead.
    pub client_credentials: Option<Credentials>,
    /// The endpoint from which this node fetches its OAUTHBEARER tokens.
    pub token_endpoint: Option<TokenEndpoint>,
    /// The credentials that other nodes use on this listener. A SCRAM user named here needs no
    /// entry in the metadata.
    pub node_user: Option<Credentials>,
}

/// Reads the SASL settings of a listener. Returns `None` if they are invalid.
pub(crate) fn read_listener(
    read: &SettingsReader<'_, '_>,
    name: &str,
    uses: SaslUses,
    errors: &mut Vec<ConfigError>,
) -> Option<SaslConfig> {
    let reader = SaslReader {
        listener: ListenerReader::new(read, name),
        name,
    };
    let error_count = errors.len();
    let mechanisms = match uses.accepts {
        true => reader.mechanisms(errors),
        false => Vec::new(),
    };
    let mut config = SaslConfig {
        mechanisms,
        users: BTreeMap::new(),
        tokens: None,
        session_lifetimes: BTreeMap::new(),
        client_credentials: None,
        token_endpoint: None,
        node_user: None,
        uses,
    };
    for mechanism in config.mechanisms.clone() {
        reader.reject_custom_handler(mechanism, errors);
        reader.check_allowed(mechanism, errors);
        config.session_lifetimes.extend(
            reader
                .session_lifetime(mechanism, errors)
                .map(|limit| (mechanism, limit)),
        );
        match mechanism {
            Mechanism::Plain => config.users = reader.users(errors),
            Mechanism::Scram(_) => reader.check_module(mechanism, errors),
            Mechanism::OauthBearer => {
                reader.check_module(mechanism, errors);
                config.tokens = tokens::read_listener(&reader.listener, errors);
            }
        }
    }
    if let Some(key) = config.uses.client_mechanism_key {
        let credentials = reader.read_credentials(key, errors);
        (config.client_credentials, config.token_endpoint) =
            credentials.map_or((None, None), |(client, tokens)| (Some(client), tokens));
    }
    if let (Some(client), Some(key)) =
        (&config.client_credentials, config.uses.client_mechanism_key)
        && config.uses.accepts
        && !config.mechanisms.contains(&client.mechanism)
    {
        let reason = format!("{MECHANISMS} of listener {name} does not have it");
        let error = ConfigError::new(key, Some(client.mechanism.name()), reason);
        errors.push(error.remedy(format!("Add it to {MECHANISMS}")));
    }
    // Credentials are optional for a controller listener that this node does not connect to.
    let accepted = || reader.read_credentials(uses.node_mechanism_key?, &mut Vec::new());
    config.node_user = config
        .client_credentials
        .clone()
        .or_else(|| Some(accepted()?.0));
    (errors.len() == error_count).then_some(config)
}

/// Whether a setting names one of Kafka's OAuth classes, whose behavior Highwater implements.
pub(crate) fn names_built_in_class(key: &str, class: &str) -> bool {
    let built_in = [
        (SERVER_HANDLER, TOKEN_HANDLERS),
        (LOGIN_HANDLER, LOGIN_HANDLERS),
        (tokens::VALIDATOR, tokens::VALIDATORS),
    ];
    let setting = find_broker_setting(key);
    built_in.iter().any(|(name, classes)| {
        setting.is_some_and(|setting| setting.name == *name) && classes.contains(&class)
    })
}

/// Warns about each listener that enables PLAIN without any user.
pub(crate) fn warnings(listeners: &BTreeMap<String, SaslConfig>) -> impl Iterator<Item = Warning> {
    let without_users = listeners.iter().filter(|(_, config)| {
        config.mechanisms.contains(&Mechanism::Plain) && config.users.is_empty()
    });
    without_users.map(|(name, _)| Warning {
        key: format!("listener.name.{}.plain.{JAAS}", name.to_lowercase()),
        effect: "has no option such as user_alice=\"PASSWORD\", so no client can log in with PLAIN"
            .to_owned(),
    })
}

struct SaslReader<'r, 'l, 'a> {
    listener: ListenerReader<'r, 'l, 'a>,
    name: &'r str,
}

impl SaslReader<'_, '_, '_> {
    fn mechanisms(&self, errors: &mut Vec<ConfigError>) -> Vec<Mechanism> {
        let configured = self.listener.text(MECHANISMS);
        let key = self.listener.effective_key(MECHANISMS);
        let mut mechanisms = Vec::new();
        // Kafka's default applies if the setting is missing.
        for name in list(configured.unwrap_or("GSSAPI")) {
            match parse_mechanism(name) {
                Ok(mechanism) if mechanisms.contains(&mechanism) => {}
                Ok(mechanism) => mechanisms.push(mechanism),
                Err(cause) => errors.push(unsupported_mechanism_error(
                    &key,
                    name,
                    configured.is_some(),
                    &cause,
                )),
            }
        }
        if configured.is_some_and(|configured| list(configured).next().is_none()) {
            let reason = format!("Listener {} needs a mechanism of SASL", self.name);
            errors.push(ConfigError::new(&key, None, reason));
        }
        mechanisms
    }

    /// Returns `key` with the listener and mechanism prefix.
    fn key(&self, mechanism: Mechanism, key: &str) -> String {
        format!(
            "{}{}.{key}",
            self.listener.prefix,
            mechanism.name().to_lowercase()
        )
    }

    /// Returns the key and login module for `mechanism`, or `None` if the module is missing or
    /// invalid.
    fn read_module(
        &self,
        mechanism: Mechanism,
        errors: &mut Vec<ConfigError>,
    ) -> Option<(String, LoginModule)> {
        let key = self.key(mechanism, JAAS);
        let class = LoginModule::class_for(mechanism);
        let Some(text) = self.listener.exact_value(&key) else {
            let reason = format!("{key} is missing: {mechanism} needs it");
            errors.push(ConfigError::new(&key, None, reason).remedy(format!(
                "Set it to {class} required and its options, with a semicolon at the end, or name \
                 a JAAS file with a KafkaServer section in \
                 KAFKA_OPTS=-Djava.security.auth.login.config=PATH"
            )));
            return None;
        };
        let module = match LoginModule::parse(text) {
            Ok(module) => module,
            Err(cause) => {
                let reason = format!("{key} cannot be read: {cause}");
                errors.push(ConfigError::new(&key, None, reason));
                return None;
            }
        };
        if !module.is_for(mechanism) {
            let reason = format!(
                "{key} names {}, and {mechanism} needs {class}",
                module.class()
            );
            errors.push(ConfigError::new(&key, None, reason));
            return None;
        }
        Some((key, module))
    }

    fn check_allowed(&self, mechanism: Mechanism, errors: &mut Vec<ConfigError>) {
        let setting = |key: &str| self.listener.static_values().get(key).map(String::as_str);
        if let Err(reason) = LoginModule::check_allowed(mechanism, setting) {
            errors.push(ConfigError::new(MECHANISMS, None, reason));
        }
    }

    /// SCRAM and OAUTHBEARER need no login module on the server side, but one that is set must be
    /// valid.
    fn check_module(&self, mechanism: Mechanism, errors: &mut Vec<ConfigError>) {
        if self
            .listener
            .exact_value(&self.key(mechanism, JAAS))
            .is_some()
        {
            self.read_module(mechanism, errors);
        }
    }

    fn users(&self, errors: &mut Vec<ConfigError>) -> BTreeMap<String, Secret> {
        let Some((key, module)) = self.read_module(Mechanism::Plain, errors) else {
            return BTreeMap::new();
        };
        let users = module.users();
        if let Some(user) = users.iter().find(|(_, password)| password.0.is_empty()) {
            let reason = format!("{key} gives user {} an empty password", user.0);
            errors.push(ConfigError::new(&key, None, reason));
        }
        users
    }

    /// Reads the credentials with which this node authenticates. `key` is the setting that selects
    /// the mechanism.
    fn read_credentials(
        &self,
        key: &str,
        errors: &mut Vec<ConfigError>,
    ) -> Option<(Credentials, Option<TokenEndpoint>)> {
        let configured = self.listener.exact_value(key);
        let name = configured.unwrap_or("GSSAPI");
        let mechanism = match parse_mechanism(name) {
            Ok(mechanism) => mechanism,
            Err(cause) => {
                errors.push(unsupported_mechanism_error(
                    key,
                    name,
                    configured.is_some(),
                    &cause,
                ));
                return None;
            }
        };
        self.check_allowed(mechanism, errors);
        let (key, module) = self.read_module(mechanism, errors)?;
        if mechanism == Mechanism::OauthBearer {
            let reader = authorization_server::OauthReader(&self.listener);
            let endpoint = reader.token_endpoint(&module, errors)?;
            let credentials = Credentials {
                mechanism,
                user: endpoint.client_id.clone(),
                password: Secret::default(),
                is_token: false,
            };
            return Some((credentials, Some(endpoint)));
        }
        let option = |name: &str| {
            module.option(name).cloned().ok_or_else(|| {
                let reason = format!("{key} has no {name}, with which this node logs in at others");
                let remedy =
                    "Add it there, or to the listener's KafkaServer section if you use a JAAS file";
                ConfigError::new(&key, None, reason).remedy(remedy)
            })
        };
        match (option("username"), option("password")) {
            (Ok(user), Ok(password)) => {
                let credentials = Credentials {
                    mechanism,
                    user: user.0,
                    password,
                    is_token: false,
                };
                Some((credentials, None))
            }
            (Err(error), _) | (_, Err(error)) => {
                errors.push(error);
                None
            }
        }
    }

    /// Rejects a custom callback handler. Ignoring it could admit clients that it would have
    /// rejected.
    fn reject_custom_handler(&self, mechanism: Mechanism, errors: &mut Vec<ConfigError>) {
        let mechanism_key = self.key(mechanism, SERVER_HANDLER);
        let listener_key = format!("{}{SERVER_HANDLER}", self.listener.prefix);
        for key in [&mechanism_key, &listener_key, SERVER_HANDLER] {
            let is_known = |class: &&str| {
                mechanism == Mechanism::OauthBearer && TOKEN_HANDLERS.contains(class)
            };
            if let Some(class) = self
                .listener
                .exact_value(key)
                .filter(|class| !is_known(class))
            {
                let reason = format!("A Java class cannot decide who logs in with {mechanism}");
                let error = ConfigError::new(key, Some(class), reason);
                errors.push(error.remedy(format!("Remove {key} to log in without it")));
            }
        }
    }

    fn session_lifetime(
        &self,
        mechanism: Mechanism,
        errors: &mut Vec<ConfigError>,
    ) -> Option<Duration> {
        let mechanism_key = self.key(mechanism, MAX_REAUTH_KEY);
        let (key, text) = match self.listener.exact_value(&mechanism_key) {
            Some(text) => (mechanism_key, text),
            None => (
                self.listener.effective_key(MAX_REAUTH_KEY),
                self.listener.text(MAX_REAUTH_KEY)?,
            ),
        };
        match text.parse::<i64>() {
            Ok(limit) => u64::try_from(limit)
                .ok()
                .filter(|limit| *limit > 0)
                .map(Duration::from_millis),
            Err(_) => {
                errors.push(ConfigError::new(&key, Some(text), "Expected milliseconds"));
                None
            }
        }
    }
}

/// Parses a mechanism name, or explains why it is not supported.
fn parse_mechanism(name: &str) -> Result<Mechanism, String> {
    let names = Mechanism::ALL.map(Mechanism::name).join(", ");
    match Mechanism::from_name(name) {
        Some(mechanism) => Ok(mechanism),
        None if name == "GSSAPI" => Err(format!(
            "Kerberos (GSSAPI) is not supported. Highwater has {names}"
        )),
        None => Err(format!("There is no such mechanism. Highwater has {names}")),
    }
}

fn unsupported_mechanism_error(key: &str, name: &str, is_set: bool, cause: &str) -> ConfigError {
    match is_set {
        true => ConfigError::new(key, Some(name), cause),
        false => ConfigError::new(
            key,
            None,
            format!("{key} is missing, and its default is {name}. {cause}"),
        )
        .remedy(format!("Set {key}")),
    }
}

#[cfg(test)]
mod tests;
