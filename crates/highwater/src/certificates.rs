//! Keys and certificates of listeners: read at the start, and again when their files change.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use environment_os::TlsRules;
use metrics::{Exposition, metric};
use settings::{BrokerConfig, TlsConfig};
use tls::rustls::{ClientConfig, ServerConfig};

use self::rules::{Rules, Seen, look_at, rules};

mod rules;

/// How often the files are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// What keeps a node from using its keys and certificates.
pub(crate) fn check(config: &BrokerConfig) -> Option<String> {
    Certificates::open(config).err()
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

struct OfListener {
    config: TlsConfig,
    files: Vec<Seen>,
    server: Option<TlsRules<ServerConfig>>,
    client: Option<TlsRules<ClientConfig>>,
}

impl Certificates {
    /// Reads all that the node needs.
    pub(crate) fn open(config: &BrokerConfig) -> Result<Self, String> {
        let (mut listeners, expiries) = (BTreeMap::new(), Expiries::default());
        for (name, config) in &config.tls {
            let files = look_at(config);
            let rules = rules(config).map_err(|why| format!("TLS of listener {name}: {why}"))?;
            expiries.learn(name, &rules);
            let of_listener = OfListener {
                config: config.clone(),
                files,
                server: rules.server.map(TlsRules::new),
                client: rules.client.map(TlsRules::new),
            };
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

    /// Reads keys and certificates again when their files or settings change, for as long as the process runs. `current` gives the
    /// settings that hold.
    pub(crate) fn follow(
        mut self,
        current: impl Fn() -> BrokerConfig + Send + 'static,
    ) -> std::io::Result<()> {
        if self.listeners.is_empty() {
            return Ok(());
        }
        let thread = std::thread::Builder::new().name("certificates".to_owned());
        thread.spawn(move || {
            loop {
                std::thread::sleep(LOOK_EVERY);
                for (name, config) in current().tls {
                    if let Some(known) = self.listeners.get_mut(&name) {
                        known.follow(&name, config, &self.expiries);
                    }
                }
            }
        })?;
        Ok(())
    }
}

impl OfListener {
    /// Reads the certificates again if a file or a setting changed. What cannot be used leaves those of before in use.
    fn follow(&mut self, name: &str, config: TlsConfig, expiries: &Expiries) {
        let files = look_at(&config);
        if files == self.files && config == self.config {
            return;
        }
        match rules(&config) {
            Ok(new) => {
                expiries.learn(name, &new);
                if let (Some(rules), Some(server)) = (&self.server, new.server) {
                    rules.replace(server);
                }
                if let (Some(rules), Some(client)) = (&self.client, new.client) {
                    rules.replace(client);
                }
                tracing::info!("listener {name} uses its new certificates");
            }
            Err(why) => tracing::error!(
                "listener {name} goes on with its earlier certificates, because the new ones cannot be used: {why}"
            ),
        }
        (self.files, self.config) = (files, config);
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
