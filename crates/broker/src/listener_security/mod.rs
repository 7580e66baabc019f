//! The TLS and SASL settings that are in effect on a broker.
//!
//! A proposed change and a committed one take the same path: decrypt the stored values, resolve provider references, parse the
//! settings of each affected listener, and load its key and trust stores. Both read files, so they run on the background thread.
//!
//! If committed settings are unusable, a listener keeps those that were last applied. After a restart there are none, and the
//! listener rejects connections, because the settings in the file may be more permissive.

mod password_encoder;
mod platform;
pub(crate) mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use environment::Entropy;
use replicas::locked;
use replicas::sync::{Mutex, Swap};
use settings::{
    BrokerConfig, Elsewhere, ListenerSettings, SaslConfig, SecurityValues, applies_to_listener,
    is_security_password,
};

pub use platform::{NoSecurityPlatform, SecurityPlatform};

/// Validates and applies dynamic TLS and SASL settings.
pub struct ListenerSecurity {
    /// The settings at startup.
    config: Arc<BrokerConfig>,
    platform: Arc<dyn SecurityPlatform>,
    active: Swap<Active>,
    /// Held while files are read. Request threads never take it.
    state: Mutex<State>,
}

/// What new connections use.
#[derive(Clone)]
struct Active {
    config: Arc<BrokerConfig>,
    /// Listeners that reject connections.
    closed: BTreeSet<String>,
}

#[derive(Default)]
struct State {
    /// The committed settings, with passwords and references as they are stored.
    stored: SecurityValues,
    /// Listeners to which committed settings have been applied since startup.
    initialized: BTreeSet<String>,
    /// Listeners whose committed settings are unusable, with the reason.
    failed: BTreeMap<String, String>,
}

/// Builds the settings of `listener` from the file and the `stored` dynamic settings.
///
/// # Errors
/// If a password cannot be decrypted, a reference cannot be resolved, or the result is invalid.
pub fn stored_listener_settings(
    config: &BrokerConfig,
    listener: &str,
    stored: &SecurityValues,
    sources: &dyn Elsewhere,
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
    settings.map_err(|errors| {
        let reasons: Vec<_> = errors.iter().map(ToString::to_string).collect();
        reasons.join("; ")
    })
}

impl ListenerSecurity {
    pub(crate) fn new(config: Arc<BrokerConfig>, platform: Arc<dyn SecurityPlatform>) -> Self {
        let active = Active {
            config: Arc::clone(&config),
            closed: BTreeSet::new(),
        };
        Self {
            config,
            platform,
            active: Swap::from_pointee(active),
            state: Mutex::default(),
        }
    }

    /// Returns the startup configuration with the TLS and SASL settings that are in effect.
    #[must_use]
    pub fn config(&self) -> Arc<BrokerConfig> {
        Arc::clone(&self.active.load().config)
    }

    /// Returns the SASL settings for a new authentication, or `None` if the listener must reject it.
    #[must_use]
    pub fn sasl(&self, listener: &str) -> Option<SaslConfig> {
        let active = self.active.load();
        let sasl = active.config.sasl.get(listener);
        sasl.filter(|_| !active.closed.contains(listener)).cloned()
    }

    /// Tries again to apply committed settings that were unusable, for example because a file was missing. Reads files.
    pub fn retry_failed(&self) {
        let mut state = locked(&self.state);
        let failed: Vec<String> = state.failed.keys().cloned().collect();
        for listener in failed {
            self.apply_to(&mut state, &listener, true);
        }
    }

    /// Returns a value in the form in which it is stored: passwords in ZooKeeper are encrypted.
    pub(crate) fn encode(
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

    /// Checks that the listeners affected by the `changed` keys would work if `proposed` were stored.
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
        let settings =
            stored_listener_settings(&self.config, listener, proposed, self.platform.sources())?;
        let token_endpoint = settings.sasl.as_ref().and_then(|it| it.own_tokens.as_ref());
        let at_startup = self.config.sasl.get(listener);
        let at_startup = at_startup.and_then(|it| it.own_tokens.as_ref());
        if token_endpoint.is_some() && token_endpoint != at_startup {
            return Err(
                "The settings with which a broker requests its own OAuth tokens cannot change dynamically. \
                 Set them in the broker's properties file and restart the broker"
                    .to_owned(),
            );
        }
        self.platform.validate(listener, &settings)
    }

    /// Applies committed settings. Listeners affected by the `changed` keys reload their stores even if no value differs.
    fn apply(&self, stored: SecurityValues, changed: &[&str]) {
        let mut state = locked(&self.state);
        self.platform.save(&stored);
        state.stored = stored;
        for listener in self.config.secured_listeners() {
            let reload = is_affected(&listener, changed);
            if reload || !state.initialized.contains(&listener) {
                self.apply_to(&mut state, &listener, reload);
            }
        }
    }

    fn apply_to(&self, state: &mut State, listener: &str, reload: bool) {
        let result = stored_listener_settings(
            &self.config,
            listener,
            &state.stored,
            self.platform.sources(),
        )
        .and_then(|settings| {
            if let Some(tls) = &settings.tls {
                self.platform.install_tls(listener, tls, reload)?;
            }
            Ok(settings)
        });
        let mut active = Active::clone(&self.active.load());
        match result {
            Ok(settings) => {
                Arc::make_mut(&mut active.config).set_listener_settings(listener, settings);
                active.closed.remove(listener);
                self.active.store(Arc::new(active));
                state.initialized.insert(listener.to_owned());
                if state.failed.remove(listener).is_some() {
                    tracing::info!("listener {listener} has applied its dynamic settings");
                }
            }
            Err(reason) if state.failed.get(listener) == Some(&reason) => {}
            Err(reason) => {
                let effect = if state.initialized.contains(listener) {
                    "keeps its previous settings"
                } else {
                    self.platform.close_tls(listener);
                    active.closed.insert(listener.to_owned());
                    self.active.store(Arc::new(active));
                    "rejects all connections"
                };
                tracing::error!(
                    "listener {listener} {effect} until its dynamic settings are corrected or deleted: {reason}"
                );
                state.failed.insert(listener.to_owned(), reason);
            }
        }
    }
}

fn is_affected(listener: &str, changed: &[&str]) -> bool {
    changed.iter().any(|key| applies_to_listener(key, listener))
}
