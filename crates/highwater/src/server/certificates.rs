//! Loads the keys and certificates of each listener at startup, and reloads them when their files
//! or settings change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use environment_os::{Admission, ReloadableTls};
use fail_stop::{Mutex, MutexGuard};
use metrics::{Exposition, metric};
use settings::{BrokerConfig, TlsConfig};
use tls::rustls::{ClientConfig, ServerConfig};

pub(crate) use self::console::ConsoleTls;
use self::rules::TlsConfigs;
use self::stores::{Store, Stores};

mod compatibility;
mod console;
mod rules;
mod stores;

/// Returns the error that would prevent the node from loading its keys and certificates, if any.
pub(crate) fn find_load_error(config: &BrokerConfig) -> Option<String> {
    Certificates::open(config).err()
}

/// Builds the TLS configuration of a listener without using it.
pub(crate) fn validate(config: &TlsConfig) -> Result<(), String> {
    rules::load(config).map(drop)
}

/// The expiry of each listener's certificate, in Unix seconds.
#[derive(Clone, Default)]
pub(crate) struct CertificateExpiries(Arc<Mutex<BTreeMap<String, u64>>>);

impl CertificateExpiries {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, u64>> {
        self.0.lock()
    }

    fn update(&self, listener: &str, configs: &TlsConfigs) {
        if let Some(expiry) = configs.expires_at {
            self.lock().insert(listener.to_owned(), expiry);
        }
    }

    pub(crate) fn expose(&self, text: &mut Exposition) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.map_or(0, |now| now.as_secs());
        for (listener, expiry) in &*self.lock() {
            let days = expiry.saturating_sub(now) / (24 * 60 * 60);
            text.labelled(&metric::CERTIFICATE_DAYS, &[listener], days);
        }
    }
}

/// The TLS state of all listeners of a node.
pub(crate) struct Certificates {
    listeners: BTreeMap<String, ListenerTls>,
    pub(crate) expiries: CertificateExpiries,
}

/// The settings and stores that a listener uses.
#[derive(Clone)]
struct LoadedStores {
    config: TlsConfig,
    stores: Stores,
    /// Whether the listener rejects connections because its dynamic settings are unusable. `config`
    /// then comes from the properties file.
    is_closed: bool,
    /// The errors of the last reload, which are not logged again.
    errors: Vec<String>,
}

impl LoadedStores {
    fn new(config: &TlsConfig, stores: Stores) -> Arc<Self> {
        Arc::new(Self {
            config: config.clone(),
            stores,
            is_closed: false,
            errors: Vec::new(),
        })
    }
}

struct ListenerTls {
    /// Do not hold this lock while reading files: a hung read would block the metadata applier,
    /// which also takes it.
    loaded: Mutex<Arc<LoadedStores>>,
    server: Option<ReloadableTls<ServerConfig>>,
    client: Option<ReloadableTls<ClientConfig>>,
}

impl Certificates {
    /// Loads all key and trust stores. Broker listeners reject connections until
    /// [`Certificates::install`] is called, because dynamic settings may override those in `node`.
    /// Controller listeners open immediately, because they are needed to obtain the metadata.
    pub(crate) fn open(node: &BrokerConfig) -> Result<Self, String> {
        let (mut listeners, expiries) = (BTreeMap::new(), CertificateExpiries::default());
        for (name, config) in &node.tls {
            let (stores, configs) = rules::load(config)
                .map_err(|reason| format!("TLS of listener {name}: {reason}"))?;
            expiries.update(name, &configs);
            let listener_tls = ListenerTls {
                loaded: Mutex::new(LoadedStores::new(config, stores)),
                server: configs.server.map(ReloadableTls::new),
                client: configs.client.map(ReloadableTls::new),
            };
            if node.roles.broker && !node.controller_listener_names.contains(name) {
                listener_tls.set_admission(Admission::Pending);
            }
            listeners.insert(name.clone(), listener_tls);
        }
        Ok(Self {
            listeners,
            expiries,
        })
    }

    /// Returns the TLS configuration for incoming connections on a listener.
    pub(crate) fn server_config(&self, listener: &str) -> Option<ReloadableTls<ServerConfig>> {
        self.listeners.get(listener)?.server.clone()
    }

    /// Returns the TLS configuration for outgoing connections to this listener on other nodes.
    pub(crate) fn client_config(&self, listener: &str) -> Option<ReloadableTls<ClientConfig>> {
        self.listeners.get(listener)?.client.clone()
    }

    /// Checks a proposed dynamic change: its stores must be usable, and it must not break
    /// connections between nodes.
    pub(crate) fn validate_change(&self, name: &str, config: &TlsConfig) -> Result<(), String> {
        let (stores, _) = rules::load(config)?;
        match self.listeners.get(name) {
            Some(listener) if config.uses.connects => {
                compatibility::check_change(&listener.snapshot(), config, &stores)
            }
            _ => Ok(()),
        }
    }

    /// Switches a listener to `config` and lets it accept connections. If `reload` is set, the
    /// stores are loaded even if `config` is already in use.
    pub(crate) fn install(
        &self,
        name: &str,
        config: &TlsConfig,
        reload: bool,
    ) -> Result<(), String> {
        let Some(listener) = self.listeners.get(name) else {
            return Ok(());
        };
        let current = listener.snapshot();
        if reload || current.is_closed || current.config != *config {
            let (stores, configs) = rules::load(config)?;
            let mut loaded = listener.loaded();
            listener.activate(name, configs, &self.expiries);
            *loaded = LoadedStores::new(config, stores);
            log_new_certificates(name);
        }
        listener.set_admission(Admission::Open);
        Ok(())
    }

    /// Rejects connections to a listener until the next successful [`Certificates::install`].
    pub(crate) fn close(&self, name: &str) {
        if let Some(listener) = self.listeners.get(name) {
            Arc::make_mut(&mut listener.loaded()).is_closed = true;
            listener.set_admission(Admission::Closed);
        }
    }

    /// Reloads the stores whose files have changed. An unusable store keeps its previous content,
    /// and the next call retries it.
    pub(crate) fn reload_changed_files(&self) {
        for (name, listener) in &self.listeners {
            listener.reload_changed_files(name, &self.expiries);
        }
    }
}

fn log_new_certificates(name: &str) {
    tracing::info!("listener {name} uses its new certificates");
}

impl ListenerTls {
    fn loaded(&self) -> MutexGuard<'_, Arc<LoadedStores>> {
        self.loaded.lock()
    }

    fn snapshot(&self) -> Arc<LoadedStores> {
        Arc::clone(&self.loaded())
    }

    fn reload_changed_files(&self, name: &str, expiries: &CertificateExpiries) {
        let before = self.snapshot();
        let mut next = LoadedStores::clone(&before);
        next.errors.clear();
        let mut new_configs = None;
        for store in Store::RELOAD_ORDER {
            if next.stores.is_outdated(store, &next.config) {
                match rules::reload(&next.config, &next.stores, store) {
                    Ok((stores, configs)) => (next.stores, new_configs) = (stores, Some(configs)),
                    Err(reason) => next.errors.push(reason),
                }
            }
        }
        let mut loaded = self.loaded();
        if !Arc::ptr_eq(&loaded, &before) {
            // A dynamic change was applied in the meantime.
            return;
        }
        if let Some(configs) = new_configs {
            self.activate(name, configs, expiries);
            if next.errors.is_empty() {
                log_new_certificates(name);
            } else {
                tracing::warn!("listener {name} has reloaded only some of its changed files");
            }
        }
        for reason in next
            .errors
            .iter()
            .filter(|reason| !before.errors.contains(reason))
        {
            tracing::error!(
                "listener {name} keeps the previous content of a store until its file is \
                 corrected: {reason}"
            );
        }
        *loaded = Arc::new(next);
    }

    fn set_admission(&self, admission: Admission) {
        if let Some(server) = &self.server {
            server.set_admission(admission);
        }
    }

    /// Uses `new` for new connections. The caller holds the lock on `loaded`.
    fn activate(&self, name: &str, new: TlsConfigs, expiries: &CertificateExpiries) {
        expiries.update(name, &new);
        if let (Some(current), Some(server)) = (&self.server, new.server) {
            current.replace(server);
        }
        if let (Some(current), Some(client)) = (&self.client, new.client) {
            current.replace(client);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metric_reports_days_until_certificate_expiry() {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.expect("after 1970").as_secs();
        let expiries = CertificateExpiries::default();
        for (listener, hours) in [("CLIENTS", 10 * 24 + 12), ("INSIDE", 0)] {
            let configs = TlsConfigs {
                server: None,
                client: None,
                expires_at: Some(now + hours * 60 * 60),
            };
            expiries.update(listener, &configs);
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
