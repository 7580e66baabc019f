//! The file and TLS operations that the host process provides for dynamic security settings.

use std::path::Path;

use settings::{HostEnvironment, ListenerSettings, SecurityValues, TlsConfig};

/// When [`SecurityPlatform::install_tls`] loads the key and trust stores.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StoreReload {
    /// Even if the configuration is already in use, because the files may have changed.
    Always,
    /// Only if the configuration differs from the one in use.
    IfConfigChanged,
}

/// Loads key stores, and supplies the values of config providers. All methods may block on a disk.
pub trait SecurityPlatform: Send + Sync {
    /// Returns the files and variables that config providers read.
    fn sources(&self) -> &dyn HostEnvironment;

    /// Loads the files referenced by `settings` and builds the TLS configuration without installing
    /// it. Fails if either is unusable.
    fn validate(&self, listener: &str, settings: &ListenerSettings) -> Result<(), String>;

    /// Uses `config` for new connections and lets the listener accept them. Fails without changing
    /// anything if a store or the configuration is unusable.
    fn install_tls(
        &self,
        listener: &str,
        config: &TlsConfig,
        reload: StoreReload,
    ) -> Result<(), String>;

    /// Rejects TLS connections to the listener until [`SecurityPlatform::install_tls`] succeeds.
    fn close_tls(&self, listener: &str);

    /// Saves the dynamic settings that `listener` has applied. The next start needs them before it
    /// can fetch the metadata.
    fn save(&self, listener: &str, applied: SecurityValues);
}

/// A platform without TLS or config providers, for simulations and dry runs.
#[derive(Clone, Copy, Debug)]
pub struct NoSecurityPlatform;

impl HostEnvironment for NoSecurityPlatform {
    fn file(&self, _: &Path) -> Result<String, String> {
        Err("there are no files".to_owned())
    }

    fn variable(&self, _: &str) -> Option<String> {
        None
    }
}

impl SecurityPlatform for NoSecurityPlatform {
    fn sources(&self) -> &dyn HostEnvironment {
        self
    }

    fn validate(&self, _: &str, _: &ListenerSettings) -> Result<(), String> {
        Ok(())
    }

    fn install_tls(&self, _: &str, _: &TlsConfig, _: StoreReload) -> Result<(), String> {
        Ok(())
    }

    fn close_tls(&self, _: &str) {}

    fn save(&self, _: &str, _: SecurityValues) {}
}
