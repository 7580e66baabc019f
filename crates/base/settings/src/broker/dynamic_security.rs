//! Dynamic TLS and SASL settings: their keys, provider references in their values, and the listener
//! settings that they produce.

use std::collections::{BTreeMap, BTreeSet};

use super::BrokerConfig;
use crate::error::ConfigError;
use crate::properties::Properties;
use crate::providers::{ALLOWED_PROVIDERS, HostEnvironment, resolve};
use crate::read::SettingsReader;
use crate::sasl::{self, SaslConfig};
use crate::setting::{Setting, list};
use crate::table::broker_settings;
use crate::tls::{self, TlsConfig};

const LISTENER_PREFIX: &str = "listener.name.";
const PROVIDERS: &str = "config.providers";

/// Dynamic TLS and SASL settings by key.
pub type SecurityValues = BTreeMap<String, String>;

/// The security settings of one listener.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListenerSettings {
    /// `None` if the listener does not use TLS.
    pub tls: Option<TlsConfig>,
    /// `None` if the listener does not use SASL.
    pub sasl: Option<SaslConfig>,
}

/// Returns the TLS or SASL setting that `key` names, with or without a listener prefix.
pub fn security_setting(key: &str) -> Option<&'static Setting> {
    let is_security = |name: &str| {
        let prefixes = ["ssl.", "highwater.ssl.", "sasl."];
        name == "connections.max.reauth.ms" || prefixes.iter().any(|it| name.starts_with(it))
    };
    let is_prefix = |text: &str| text.starts_with(LISTENER_PREFIX) && text.ends_with('.');
    broker_settings().find(|setting| {
        let prefix = key.strip_suffix(setting.name);
        prefix.is_some_and(|it| it.is_empty() || is_prefix(it)) && is_security(setting.name)
    })
}

/// Returns whether `key` is a TLS or SASL setting with a secret value.
pub fn is_security_password(key: &str) -> bool {
    security_setting(key).is_some_and(Setting::is_sensitive)
}

/// Returns whether a security setting applies to `listener`: it has that listener's prefix, or no
/// prefix.
pub fn applies_to_listener(key: &str, listener: &str) -> bool {
    key.strip_prefix(LISTENER_PREFIX).is_none_or(|rest| {
        rest.strip_prefix(&listener.to_lowercase())
            .is_some_and(|rest| rest.starts_with('.'))
    })
}

/// Returns the provider name of each `${PROVIDER:…}` in `value`.
fn referenced_providers(value: &str) -> impl Iterator<Item = &str> {
    value.match_indices("${").filter_map(|(start, _)| {
        let (reference, _) = value[start + 2..].split_once('}')?;
        Some(reference.split_once(':')?.0)
    })
}

impl BrokerConfig {
    /// Returns the names of the listeners with TLS or SASL, including those that this node only
    /// connects to.
    pub fn secured_listeners(&self) -> BTreeSet<String> {
        self.tls.keys().chain(self.sasl.keys()).cloned().collect()
    }

    /// Returns whether nodes use `listener` to reach each other.
    pub fn is_node_listener(&self, listener: &str) -> bool {
        listener == self.inter_broker_listener_name
            || self
                .controller_listener_names
                .iter()
                .any(|it| it == listener)
    }

    /// Builds the settings of `listener` from the properties file and the decrypted `dynamic`
    /// values. Provider references in the dynamic values are resolved.
    ///
    /// # Errors
    /// If the settings are invalid. The errors are safe to send to a client, because they never
    /// quote a resolved value.
    pub fn listener_settings(
        &self,
        listener: &str,
        dynamic: &SecurityValues,
        sources: &dyn HostEnvironment,
    ) -> Result<ListenerSettings, Vec<ConfigError>> {
        let mut resolved = SecurityValues::new();
        for (key, value) in dynamic {
            if applies_to_listener(key, listener) && referenced_providers(value).next().is_some() {
                let value = self.resolve_dynamic(key, value, sources);
                resolved.insert(key.clone(), value.map_err(|error| vec![error])?);
            }
        }
        let read = SettingsReader {
            static_settings: &self.static_settings,
            dynamic: &|key| resolved.get(key).or(dynamic.get(key)).map(String::as_str),
        };
        let mut errors = Vec::new();
        let tls = self.tls.get(listener).and_then(|current| {
            let new = tls::read_listener(&read, listener, current.uses, &mut errors)?;
            // The principal mapping rules are fixed when the listener is bound.
            let names = current.names.clone();
            Some(TlsConfig { names, ..new })
        });
        let sasl = self.sasl.get(listener);
        let sasl = sasl.and_then(|it| sasl::read_listener(&read, listener, it.uses, &mut errors));
        if errors.is_empty() {
            return Ok(ListenerSettings { tls, sasl });
        }
        // JAAS errors quote class, option and user names, which may be the content of a referenced
        // file.
        for error in &mut errors {
            if error.key.ends_with("sasl.jaas.config") && resolved.contains_key(&error.key) {
                let reason = format!("{} is invalid after its references are resolved", error.key);
                *error = ConfigError::new(&error.key, None, reason)
                    .remedy("Check the login module, its options and the final semicolon");
            }
        }
        errors.dedup();
        Err(errors)
    }

    /// Replaces the TLS and SASL settings of `listener`.
    pub fn set_listener_settings(&mut self, listener: &str, settings: ListenerSettings) {
        let ListenerSettings { tls, sasl } = settings;
        self.tls.extend(tls.map(|it| (listener.to_owned(), it)));
        self.sasl.extend(sasl.map(|it| (listener.to_owned(), it)));
    }

    /// Resolves the provider references in a dynamic value, using the providers defined in the
    /// properties file.
    ///
    /// Only passwords may contain references, because other values appear in errors and logs. A
    /// reference to an undefined provider is an error here, unlike in the file. Otherwise, after a
    /// provider is removed, the literal text of the reference would become the password.
    fn resolve_dynamic(
        &self,
        key: &str,
        value: &str,
        sources: &dyn HostEnvironment,
    ) -> Result<String, ConfigError> {
        let error = |reason: &str, remedy: &str| {
            ConfigError::new(key, None, format!("{key} {reason}")).remedy(remedy)
        };
        if !is_security_password(key) {
            return Err(error(
                "has a provider reference, but only passwords, PEM text and JAAS configurations \
                 may have one when set dynamically",
                "Set the value itself",
            ));
        }
        let defined = self.static_value(PROVIDERS).unwrap_or_default();
        if !referenced_providers(value).all(|name| list(defined).any(|it| it == name)) {
            return Err(error(
                "refers to a provider that is not defined",
                "Add it to config.providers in the broker's properties file",
            ));
        }
        let mut properties = Properties::default();
        let configures_providers =
            |name: &str| name.starts_with(PROVIDERS) || name == ALLOWED_PROVIDERS;
        for (name, text) in self.static_values().filter(|it| configures_providers(it.0)) {
            properties.set(name, text);
        }
        properties.set(key, value);
        // Reject an empty result, which would silently fall back to the static value.
        let resolved = resolve(&properties, sources).ok();
        let text = resolved.as_ref().and_then(|it| it.get(key));
        let text = text.filter(|text| !text.trim().is_empty());
        text.map(str::to_owned).ok_or_else(|| {
            error(
                "has a provider reference that cannot be resolved",
                "Check that the value exists and is not empty, and that the provider allows it",
            )
        })
    }
}

#[cfg(test)]
pub(crate) mod tests;
