//! Translates the security options that Kafka takes from its JVM into settings.
//!
//! A security option either takes effect or is an error; [`table`] decides which. All other options
//! are ignored.

mod login_config;
mod options;
mod table;

use std::collections::BTreeMap;

use crate::error::{ConfigError, Warning};
use crate::listeners::{SecurityProtocol, protocol_of};
use crate::properties::Properties;
use crate::providers::{self, HostEnvironment};
use crate::setting::list;
use crate::table::broker_setting;

use login_config::{JAAS, LOGIN_CONFIG};
use options::{JvmOptions, Program};
use table::{Action, Feature};

/// The trust store for connections that do not configure one.
pub(crate) const DEFAULT_TRUST_STORE: &str = "javax.net.ssl.trustStore";
pub(crate) const DEFAULT_TRUST_STORE_PASSWORD: &str = "javax.net.ssl.trustStorePassword";
pub(crate) const CRL: &str = "highwater.ssl.crl.location";

/// Properties with the JVM options applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AppliedJvmOptions {
    /// The properties, including the settings that the options and the JAAS file provide.
    pub properties: Properties,
    /// Options that have no effect.
    pub warnings: Vec<Warning>,
    /// Options that cannot take effect, and files that cannot be used.
    pub errors: Vec<ConfigError>,
}

/// Applies the JVM options in the environment to the properties of a node, whose provider
/// references must already be resolved. Settings take precedence over options.
pub fn apply_jvm_options(properties: &Properties, host: &dyn HostEnvironment) -> AppliedJvmOptions {
    let mut applied = AppliedJvmOptions::new(properties);
    let options = JvmOptions::read(Program::Server, host, &mut applied.errors);
    let usage = SecurityUsage::for_server(properties);
    applied.copy_settings(&options, &usage);
    // An option may have enabled TLS for ZooKeeper.
    let usage = SecurityUsage::for_server(&applied.properties);
    applied.check_options(&options, &usage, host);
    let AppliedJvmOptions {
        properties, errors, ..
    } = &mut applied;
    login_config::apply_to_server(properties, &usage, &options, host, errors);
    applied
}

/// Resolves the provider references in the properties of a client, and applies the JVM options in
/// the environment.
///
/// # Errors
/// Returns all references that cannot be resolved, or all options that cannot take effect.
pub fn resolve_client(
    properties: &Properties,
    host: &dyn HostEnvironment,
) -> Result<Properties, Vec<ConfigError>> {
    let mut applied = AppliedJvmOptions::new(properties);
    let options = JvmOptions::read(Program::Client, host, &mut applied.errors);
    // As in Kafka, the provider allowlist applies to a client's file, but not to a node's.
    applied.copy_settings(&options, &SecurityUsage::default());
    applied.properties = providers::resolve(&applied.properties, host)?;
    let usage = SecurityUsage::for_client(&applied.properties);
    applied.copy_settings(&options, &usage);
    applied.check_options(&options, &usage, host);
    if usage.uses(Feature::Tls) {
        set_default_trust_store(&mut applied.properties);
    }
    if usage.uses(Feature::Login) {
        let result = login_config::apply_to_client(&mut applied.properties, &options, host);
        applied.errors.extend(result.err());
    }
    match applied.errors.is_empty() {
        true => Ok(applied.properties),
        false => Err(applied.errors),
    }
}

impl AppliedJvmOptions {
    fn new(properties: &Properties) -> Self {
        Self {
            properties: properties.clone(),
            warnings: Vec::new(),
            errors: Vec::new(),
        }
    }

    /// Returns whether `error` is only a consequence of an unusable JAAS file, which has already
    /// been reported.
    #[must_use]
    pub fn is_follow_up_error(&self, error: &ConfigError) -> bool {
        let is_unusable = self.errors.iter().any(|it| it.key == LOGIN_CONFIG);
        is_unusable
            && error.key.ends_with(JAAS)
            && non_empty_value(&self.properties, &error.key).is_none()
    }

    fn copy_settings(&mut self, options: &JvmOptions, usage: &SecurityUsage) {
        for (name, property) in options.iter() {
            if let Some((feature, Action::Setting(key))) = table::lookup(name)
                && usage.uses(feature)
                && self.properties.get(key).is_none()
            {
                self.properties.set(key, &property.value);
            }
        }
    }

    fn check_options(
        &mut self,
        options: &JvmOptions,
        usage: &SecurityUsage,
        host: &dyn HostEnvironment,
    ) {
        let mut overrides = BTreeMap::new();
        if usage.uses(Feature::Tls) || usage.uses(Feature::Login) {
            match options.security_properties(host) {
                Ok(properties) => overrides = properties,
                Err(error) => self.errors.push(error),
            }
        }
        for (name, property) in options.iter().chain(&overrides) {
            let rule = table::lookup(name).filter(|(feature, _)| usage.uses(*feature));
            let source = &property.source;
            let remedy = match rule.map(|(_, action)| action) {
                Some(Action::Kerberos) => {
                    let why = "Kerberos is not supported";
                    self.warnings.push(Warning::no_effect(name, why));
                    continue;
                }
                Some(Action::Revocation) if !table::is_off(&property.value) => {
                    match self.revocation_remedy(usage) {
                        Some(remedy) => remedy,
                        None => continue,
                    }
                }
                Some(Action::Reject { unless, remedy }) if !unless(&property.value) => {
                    remedy.to_owned()
                }
                _ => continue,
            };
            // The value is not shown: it may be a password.
            let reason = format!("The Java security option {name} in {source} is not supported");
            let error = ConfigError::new(name, None, reason).remedy(remedy);
            self.errors.push(error);
        }
    }

    /// Returns advice for an option that enables revocation checks, or `None` if every TLS listener
    /// already checks a CRL.
    fn revocation_remedy(&self, usage: &SecurityUsage) -> Option<String> {
        let prefixes: Vec<&str> = usage.tls_prefixes().collect();
        let has_crl = |prefix: &&str| listener_value(&self.properties, prefix, CRL).is_some();
        if prefixes.is_empty() {
            return Some(
                "Only the certificates of clients and nodes can be checked for revocation. Remove \
                 the option"
                    .to_owned(),
            );
        }
        (!prefixes.iter().all(has_crl)).then(|| {
            format!(
                "Highwater reads certificate revocation lists from a file: set {CRL} for all TLS \
                 listeners, or remove the option to accept revoked certificates"
            )
        })
    }
}

/// Applies the JVM's default trust store to a client that has no trust store. For listeners, this
/// fallback is applied each time their settings are read, because those settings are dynamic.
fn set_default_trust_store(properties: &mut Properties) {
    const LOCATION: &str = "ssl.truststore.location";
    let get = |key| non_empty_value(properties, key).map(str::to_owned);
    let has_store = get(LOCATION).is_some() || get("ssl.truststore.certificates").is_some();
    let password = get(DEFAULT_TRUST_STORE_PASSWORD);
    if let Some(location) = get(DEFAULT_TRUST_STORE).filter(|_| !has_store) {
        properties.set(LOCATION, location);
        if let Some(password) = password {
            properties.set("ssl.truststore.password", password);
        }
    }
}

/// The security features that a node or client uses. Options for other features are ignored.
#[derive(Default)]
struct SecurityUsage {
    listeners: Vec<UsedListener>,
    zookeeper: bool,
    /// Whether TLS is used for ZooKeeper or an authorization server.
    other_tls: bool,
}

/// A listener that the node opens or connects to.
struct UsedListener {
    /// The name in lower case.
    name: String,
    /// `listener.name.NAME.`; empty for a client.
    prefix: String,
    protocol: SecurityProtocol,
}

impl SecurityUsage {
    /// Skips invalid listeners, which are reported when the settings are checked.
    fn for_server(properties: &Properties) -> Self {
        const MAP_KEY: &str = "listener.security.protocol.map";
        let map = non_empty_value(properties, MAP_KEY).or_else(|| broker_setting(MAP_KEY)?.default);
        let keys = [
            "listeners",
            "controller.listener.names",
            "inter.broker.listener.name",
        ];
        let entries = keys
            .into_iter()
            .filter_map(|key| non_empty_value(properties, key));
        let mut listeners: Vec<UsedListener> = Vec::new();
        for entry in entries.flat_map(list) {
            let name = entry.split_once("://").map_or(entry, |(name, _)| name);
            let name = name.to_lowercase();
            if let Ok(Some(protocol)) = protocol_of(&name, map.unwrap_or_default())
                && listeners.iter().all(|other| other.name != name)
            {
                listeners.push(UsedListener {
                    prefix: format!("listener.name.{name}."),
                    name,
                    protocol,
                });
            }
        }
        let zookeeper = non_empty_value(properties, "zookeeper.connect").is_some();
        let zookeeper_tls = non_empty_value(properties, "zookeeper.ssl.client.enable");
        let zookeeper_tls = zookeeper_tls.is_some_and(|value| !table::is_off(value));
        let https = properties.iter().any(|(key, value)| {
            key.ends_with(".endpoint.url") && value.trim().starts_with("https://")
        });
        Self {
            listeners,
            zookeeper,
            other_tls: https || (zookeeper && zookeeper_tls),
        }
    }

    fn for_client(properties: &Properties) -> Self {
        let protocol =
            non_empty_value(properties, "security.protocol").and_then(SecurityProtocol::parse);
        let listener = protocol.map(|protocol| UsedListener {
            name: String::new(),
            prefix: String::new(),
            protocol,
        });
        Self {
            listeners: listener.into_iter().collect(),
            ..Self::default()
        }
    }

    fn tls_prefixes(&self) -> impl Iterator<Item = &str> {
        let listeners = self.listeners.iter().filter(|it| it.protocol.has_tls());
        listeners.map(|listener| listener.prefix.as_str())
    }

    fn sasl_listeners(&self) -> impl Iterator<Item = &UsedListener> {
        self.listeners.iter().filter(|it| it.protocol.has_sasl())
    }

    fn uses(&self, feature: Feature) -> bool {
        match feature {
            Feature::Any => true,
            Feature::Tls => self.other_tls || self.tls_prefixes().next().is_some(),
            Feature::Login => self.zookeeper || self.sasl_listeners().next().is_some(),
            Feature::Zookeeper => self.zookeeper,
        }
    }
}

/// Returns the trimmed value of a key, or `None` if it is missing or empty.
fn non_empty_value<'a>(properties: &'a Properties, key: &str) -> Option<&'a str> {
    let value = properties.get(key).map(str::trim);
    value.filter(|value| !value.is_empty())
}

/// Returns the listener's own value, or else the value for all listeners.
fn listener_value<'a>(properties: &'a Properties, prefix: &str, key: &str) -> Option<&'a str> {
    non_empty_value(properties, &format!("{prefix}{key}"))
        .or_else(|| non_empty_value(properties, key))
}

#[cfg(test)]
mod tests;
