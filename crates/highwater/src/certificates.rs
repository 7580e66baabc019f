//! Keys and certificates of listeners: read at the start, and again when their files or settings change.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use environment_os::{Admission, TlsRules};
use metrics::{Exposition, metric};
use settings::{BrokerConfig, TlsConfig};
use tls::rustls::{ClientConfig, ServerConfig};

use self::rules::{Rules, Seen, look_at, rules};

mod rules;

/// What keeps a node from using its keys and certificates.
pub(crate) fn check(config: &BrokerConfig) -> Option<String> {
    Certificates::open(config).err()
}

/// Builds the TLS configuration of a listener without using it.
pub(crate) fn validate(config: &TlsConfig) -> Result<(), String> {
    rules(config).map(drop)
}

/// When the certificate of each listener expires, in seconds since 1970.
#[derive(Clone, Default)]
pub(crate) struct Expiries(Arc<Mutex<BTreeMap<String, u64>>>);

impl Expiries {
    fn known(&self) -> MutexGuard<'_, BTreeMap<String, u64>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn learn(&self, listener: &str, rules: &Rules) {
        if let Some(expiry) = rules.expires_at {
            self.known().insert(listener.to_owned(), expiry);
        }
    }

    pub(crate) fn expose(&self, text: &mut Exposition) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.map_or(0, |now| now.as_secs());
        for (listener, expiry) in &*self.known() {
            let days = expiry.saturating_sub(now) / (24 * 60 * 60);
            text.labelled(&metric::CERTIFICATE_DAYS, &[listener], days);
        }
    }
}

/// The certificates and rules of a node, by listener.
pub(crate) struct Certificates {
    listeners: BTreeMap<String, OfListener>,
    pub(crate) expiries: Expiries,
}

/// The settings that a listener uses, and the state of their files when they were last read.
struct Loaded {
    config: TlsConfig,
    files: Vec<Seen>,
}

struct OfListener {
    /// Held while the files are read.
    loaded: Mutex<Loaded>,
    server: Option<TlsRules<ServerConfig>>,
    client: Option<TlsRules<ClientConfig>>,
}

impl Certificates {
    /// Loads all stores. Broker listeners accept no connection before [`Certificates::install`], because dynamic settings may
    /// override `node`. Controller listeners cannot wait for the metadata.
    pub(crate) fn open(node: &BrokerConfig) -> Result<Self, String> {
        let (mut listeners, expiries) = (BTreeMap::new(), Expiries::default());
        for (name, config) in &node.tls {
            let files = look_at(config);
            let rules = rules(config).map_err(|why| format!("TLS of listener {name}: {why}"))?;
            expiries.learn(name, &rules);
            let config = config.clone();
            let of_listener = OfListener {
                loaded: Mutex::new(Loaded { config, files }),
                server: rules.server.map(TlsRules::new),
                client: rules.client.map(TlsRules::new),
            };
            if node.roles.broker && !node.controller_listener_names.contains(name) {
                of_listener.set_admission(Admission::Pending);
            }
            listeners.insert(name.clone(), of_listener);
        }
        Ok(Self {
            listeners,
            expiries,
        })
    }

    /// For connections to a listener of this node.
    pub(crate) fn accepting(&self, listener: &str) -> Option<TlsRules<ServerConfig>> {
        self.listeners.get(listener)?.server.clone()
    }

    /// For connections to the listeners of this name at other nodes.
    pub(crate) fn connecting(&self, listener: &str) -> Option<TlsRules<ClientConfig>> {
        self.listeners.get(listener)?.client.clone()
    }

    /// Switches a listener to `config` and opens it. With `reload`, the stores are loaded even if `config` is already in use.
    pub(crate) fn install(
        &self,
        name: &str,
        config: &TlsConfig,
        reload: bool,
    ) -> Result<(), String> {
        let Some(listener) = self.listeners.get(name) else {
            return Ok(());
        };
        let mut loaded = listener.loaded();
        if reload || loaded.config != *config {
            let files = look_at(config);
            listener.load(name, config, &self.expiries)?;
            let config = config.clone();
            *loaded = Loaded { config, files };
        }
        listener.set_admission(Admission::Open);
        Ok(())
    }

    /// Rejects connections to a listener until the next successful [`Certificates::install`].
    pub(crate) fn close(&self, name: &str) {
        if let Some(listener) = self.listeners.get(name) {
            listener.set_admission(Admission::Closed);
        }
    }

    /// Reloads the stores whose files have changed. If they are unusable, the previous certificates stay in use.
    pub(crate) fn reload_changed_files(&self) {
        for (name, listener) in &self.listeners {
            let mut loaded = listener.loaded();
            let files = look_at(&loaded.config);
            if files == loaded.files {
                continue;
            }
            loaded.files = files;
            if let Err(why) = listener.load(name, &loaded.config, &self.expiries) {
                tracing::error!(
                    "listener {name} goes on with its earlier certificates, because the new ones cannot be used: {why}"
                );
            }
        }
    }
}

impl OfListener {
    fn loaded(&self) -> MutexGuard<'_, Loaded> {
        self.loaded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set_admission(&self, admission: Admission) {
        if let Some(server) = &self.server {
            server.set_admission(admission);
        }
    }

    /// Loads the stores of `config` and uses them for new connections.
    fn load(&self, name: &str, config: &TlsConfig, expiries: &Expiries) -> Result<(), String> {
        let new = rules(config)?;
        expiries.learn(name, &new);
        if let (Some(rules), Some(server)) = (&self.server, new.server) {
            rules.replace(server);
        }
        if let (Some(rules), Some(client)) = (&self.client, new.client) {
            rules.replace(client);
        }
        tracing::info!("listener {name} uses its new certificates");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_tell_the_days_for_which_a_certificate_is_valid() {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.expect("after 1970").as_secs();
        let expiries = Expiries::default();
        for (listener, hours) in [("CLIENTS", 10 * 24 + 12), ("INSIDE", 0)] {
            let rules = Rules {
                server: None,
                client: None,
                expires_at: Some(now + hours * 60 * 60),
            };
            expiries.learn(listener, &rules);
        }
        let mut text = Exposition::default();
        expiries.expose(&mut text);
        let text = text.finish();
        for line in ["{listener=\"CLIENTS\"} 10\n", "{listener=\"INSIDE\"} 0\n"] {
            let line = format!("highwater_certificate_remaining_days{line}");
            assert!(text.contains(&line), "{text}");
        }
    }
}
