//! The TLS and SASL settings that are in effect on a broker.
//!
//! Proposed and committed changes take the same path: decrypt the stored values, resolve provider
//! references, parse the settings of each affected listener, and load its key and trust stores.
//! This reads files, so it runs on the background thread.
//!
//! If committed settings are unusable, a listener keeps its last working settings. After a restart,
//! a client listener rejects connections instead, because the properties file may be more
//! permissive. An inter-node listener keeps its startup settings, because without it no controller
//! might be reachable to store a correction.

pub(crate) mod checks;
pub(crate) mod in_flight;
mod password_encoder;
mod platform;
pub(crate) mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use environment::Entropy;
use in_flight::InFlightChanges;
use replicas::locked;
use replicas::runtime::sync::{Mutex, Swap};
use settings::{
    BrokerConfig, HostEnvironment, ListenerSettings, SaslConfig, SecurityValues,
    applies_to_listener, is_security_password,
};

pub use platform::{NoSecurityPlatform, SecurityPlatform, StoreReload};

/// Validates and applies dynamic TLS and SASL settings.
pub struct ListenerSecurity {
    /// The settings at startup.
    config: Arc<BrokerConfig>,
    platform: Arc<dyn SecurityPlatform>,
    active: Swap<ActiveSettings>,
    /// Held while files are read. Request threads never take it.
    state: Mutex<State>,
    pub(crate) in_flight: InFlightChanges,
}

/// The settings that new connections use.
#[derive(Clone)]
struct ActiveSettings {
    config: Arc<BrokerConfig>,
    /// Listeners that reject connections.
    closed_listeners: BTreeSet<String>,
    /// Listeners whose committed settings are unusable, with the reason.
    failures: BTreeMap<String, String>,
}

#[derive(Default)]
struct State {
    /// The committed settings, with passwords and references as they are stored.
    stored_values: SecurityValues,
    /// Listeners to which committed settings have been applied since startup.
    initialized: BTreeSet<String>,
}

impl ActiveSettings {
    /// Describes the state of a listener whose committed settings are unusable.
    fn describe_failure(&self, listener: &str, reason: &str) -> String {
        let effect = if self.closed_listeners.contains(listener) {
            "rejects all connections"
        } else {
            "keeps its previous settings"
        };
        format!(
            "listener {listener} {effect} until its dynamic settings are corrected or deleted: \
             {reason}"
        )
    }
}

/// Builds the settings of `listener` from the properties file and the `stored` dynamic settings.
/// Fails if a password cannot be decrypted, a reference cannot be resolved, or the result is
/// invalid.
pub fn stored_listener_settings(
    config: &BrokerConfig,
    listener: &str,
    stored: &SecurityValues,
    sources: &dyn HostEnvironment,
) -> Result<ListenerSettings, String> {
    let encoder = config.password_encoder();
    let mut values = stored.clone();
    for (key, value) in &mut values {
        if applies_to_listener(key, listener) && is_security_password(key) {
            *value = password_encoder::decode(encoder.as_ref(), value)
                .map_err(|reason| format!("{key} cannot be decrypted: {reason}"))?;
        }
    }
    let settings = config.listener_settings(listener, &values, sources);
    let settings = settings.map_err(|errors| {
        let reasons: Vec<_> = errors.iter().map(ToString::to_string).collect();
        reasons.join("; ")
    })?;
    if let (Some(previous), Some(new)) = (config.sasl.get(listener), &settings.sasl) {
        checks::check_node_login(previous, new, new.node_user.as_ref())?;
    }
    Ok(settings)
}

impl ListenerSecurity {
    pub(crate) fn new(config: Arc<BrokerConfig>, platform: Arc<dyn SecurityPlatform>) -> Self {
        let active = ActiveSettings {
            config: Arc::clone(&config),
            closed_listeners: BTreeSet::new(),
            failures: BTreeMap::new(),
        };
        Self {
            config,
            platform,
            active: Swap::from_pointee(active),
            state: Mutex::default(),
            in_flight: InFlightChanges::default(),
        }
    }

    /// Returns the startup configuration with the TLS and SASL settings that are in effect.
    #[must_use]
    pub fn config(&self) -> Arc<BrokerConfig> {
        Arc::clone(&self.active.load().config)
    }

    /// Returns the SASL settings for a new authentication, or `None` if the listener must reject
    /// it.
    #[must_use]
    pub fn sasl(&self, listener: &str) -> Option<SaslConfig> {
        let active = self.active.load();
        let sasl = active.config.sasl.get(listener);
        sasl.filter(|_| !active.closed_listeners.contains(listener))
            .cloned()
    }

    /// Returns the listeners that reject all connections.
    #[must_use]
    pub fn closed_listeners(&self) -> BTreeSet<String> {
        self.active.load().closed_listeners.clone()
    }

    /// Describes each listener whose committed settings are unusable.
    pub(crate) fn problems(&self) -> Vec<String> {
        let active = self.active.load();
        let failed = active.failures.iter();
        failed
            .map(|(listener, reason)| active.describe_failure(listener, reason))
            .collect()
    }

    /// Retries committed settings that were unusable, for example because a file was missing. Reads
    /// files.
    pub fn retry_failed(&self) {
        let mut state = locked(&self.state);
        let failed: Vec<String> = self.active.load().failures.keys().cloned().collect();
        for listener in failed {
            self.apply_to_listener(&mut state, &listener, StoreReload::Always);
        }
    }

    /// Returns a value in the form in which it is stored: passwords in ZooKeeper are encrypted.
    pub(crate) fn encode_value(
        &self,
        key: &str,
        value: &str,
        entropy: &dyn Entropy,
    ) -> Result<String, String> {
        match self.config.password_encoder() {
            Some(encoder) if is_security_password(key) => {
                password_encoder::encode(&encoder, value, entropy)
                    .map_err(|reason| format!("{key} cannot be encrypted for ZooKeeper: {reason}"))
            }
            _ => Ok(value.to_owned()),
        }
    }

    /// Checks that the listeners affected by the `changed` keys would work if `proposed` were
    /// stored.
    pub(crate) fn validate(
        &self,
        proposed: &SecurityValues,
        changed: &[&str],
    ) -> Result<(), String> {
        for listener in self.config.secured_listeners() {
            if is_affected(&listener, changed) {
                self.validate_listener(&listener, proposed)
                    .map_err(|reason| {
                        format!("Invalid settings for listener {listener}: {reason}")
                    })?;
            }
        }
        Ok(())
    }

    fn validate_listener(&self, listener: &str, proposed: &SecurityValues) -> Result<(), String> {
        let settings = self.build_settings(listener, proposed)?;
        // The new settings must still accept the credentials that other nodes use.
        if let (Some(current), Some(new)) = (self.config().sasl.get(listener), &settings.sasl) {
            checks::check_node_login(current, new, current.node_user.as_ref())?;
        }
        let token_endpoint = settings
            .sasl
            .as_ref()
            .and_then(|it| it.token_endpoint.as_ref());
        let at_startup = self.config.sasl.get(listener);
        let at_startup = at_startup.and_then(|it| it.token_endpoint.as_ref());
        if token_endpoint.is_some() && token_endpoint != at_startup {
            return Err(
                "The settings with which a broker requests its own OAuth tokens cannot change \
                 dynamically. Set them in the broker's properties file and restart the broker"
                    .to_owned(),
            );
        }
        self.platform.validate(listener, &settings)
    }

    /// Builds the settings that `listener` would have if `values` were applied.
    fn build_settings(
        &self,
        listener: &str,
        values: &SecurityValues,
    ) -> Result<ListenerSettings, String> {
        stored_listener_settings(&self.config, listener, values, self.platform.sources())
    }

    /// Applies committed settings. Listeners affected by the `changed` keys reload their stores
    /// even if no value differs.
    fn apply(&self, stored: SecurityValues, changed: &[&str]) {
        let mut state = locked(&self.state);
        state.stored_values = stored;
        for listener in self.config.secured_listeners() {
            if is_affected(&listener, changed) {
                self.apply_to_listener(&mut state, &listener, StoreReload::Always);
            } else if !state.initialized.contains(&listener) {
                self.apply_to_listener(&mut state, &listener, StoreReload::IfConfigChanged);
            }
        }
    }

    fn apply_to_listener(&self, state: &mut State, listener: &str, reload: StoreReload) {
        let mut values = state.stored_values.clone();
        values.retain(|key, _| applies_to_listener(key, listener));
        let result = self.build_settings(listener, &values).and_then(|settings| {
            if let Some(tls) = &settings.tls {
                self.platform.install_tls(listener, tls, reload)?;
            }
            Ok(settings)
        });
        let settings = match result {
            Ok(settings) => settings,
            Err(reason) => return self.record_failure(state, listener, reason),
        };
        let mut active = ActiveSettings::clone(&self.active.load());
        Arc::make_mut(&mut active.config).set_listener_settings(listener, settings);
        active.closed_listeners.remove(listener);
        let had_failed = active.failures.remove(listener).is_some();
        self.active.store(Arc::new(active));
        state.initialized.insert(listener.to_owned());
        self.platform.save(listener, values);
        if had_failed {
            tracing::info!("listener {listener} has applied its dynamic settings");
        }
    }

    /// Records that a listener's committed settings are unusable, and closes it if it has no safe
    /// fallback.
    fn record_failure(&self, state: &mut State, listener: &str, reason: String) {
        let mut active = ActiveSettings::clone(&self.active.load());
        if active.failures.get(listener) == Some(&reason) {
            return;
        }
        if !state.initialized.contains(listener) {
            let open = |tls| {
                self.platform
                    .install_tls(listener, tls, StoreReload::IfConfigChanged)
                    .is_ok()
            };
            if self.config.is_node_listener(listener)
                && self.config.tls.get(listener).is_none_or(open)
            {
                state.initialized.insert(listener.to_owned());
                active.closed_listeners.remove(listener);
            } else {
                self.platform.close_tls(listener);
                active.closed_listeners.insert(listener.to_owned());
            }
        }
        let description = active.describe_failure(listener, &reason);
        active.failures.insert(listener.to_owned(), reason);
        self.active.store(Arc::new(active));
        tracing::error!("{description}");
    }
}

fn is_affected(listener: &str, changed: &[&str]) -> bool {
    changed.iter().any(|key| applies_to_listener(key, listener))
}
