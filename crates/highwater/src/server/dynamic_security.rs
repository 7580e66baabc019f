//! Connects the broker's dynamic TLS and SASL settings to the files, environment and listeners of
//! this process.

mod saved;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use broker::{ListenerSecurity, SecurityPlatform, StoreReload, stored_listener_settings};
use fail_stop::Mutex;
use settings::{
    BrokerConfig, HostEnvironment, KeySource, ListenerSettings, SecurityValues, SigningKeys,
    TlsConfig, TrustSource,
};

use self::saved::SavedSettings;
use crate::server::certificates::{self, Certificates};
use crate::server::wiring::check_token_keys;

/// How often files are checked for changes, and unusable settings are retried.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum size of a file that a dynamic setting refers to.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// The dynamic settings of the previous run.
pub(crate) struct RestoredSettings {
    pub(crate) saved: SavedSettings,
    /// One warning for each client listener whose settings are unusable.
    pub(crate) warnings: Vec<String>,
}

/// Applies the dynamic settings of the previous run to `config`.
///
/// A node needs them before it has any metadata: for its connections to other nodes, and for its
/// controller listeners. Fails if they are unusable for an inter-node listener. Client listeners
/// wait for the metadata instead.
pub(crate) fn restore(config: &mut BrokerConfig) -> Result<RestoredSettings, String> {
    let saved = SavedSettings::load(config)?;
    let path = saved.path.display();
    let mut warnings = Vec::new();
    for (listener, values) in &saved.listeners {
        let settings = stored_listener_settings(config, listener, values, &ProviderSources)
            .and_then(|settings| validate_tls(&settings).map(|()| settings));
        match settings {
            Ok(settings) => config.set_listener_settings(listener, settings),
            Err(reason) if config.is_node_listener(listener) => {
                return Err(format!(
                    "the dynamic settings of listener {listener} cannot be used: {reason}. \
                     Correct this, or delete {path} to start with the settings of the properties \
                     file, and then correct or delete the dynamic settings"
                ));
            }
            Err(reason) => warnings.push(format!(
                "the dynamic settings of listener {listener} in {path} cannot be used: {reason}. \
                 Unless they have been changed since, the listener will reject all connections"
            )),
        }
    }
    Ok(RestoredSettings { saved, warnings })
}

/// Reloads changed stores and retries unusable settings for as long as the process runs.
pub(crate) fn start_reloading(
    certificates: Arc<Certificates>,
    security: Option<Arc<ListenerSecurity>>,
) -> std::io::Result<()> {
    let thread = std::thread::Builder::new().name("certificates".to_owned());
    thread.spawn(move || {
        loop {
            std::thread::sleep(RELOAD_INTERVAL);
            certificates.reload_changed_files();
            if let Some(security) = &security {
                security.retry_failed();
            }
        }
    })?;
    Ok(())
}

/// Rejects devices, pipes and huge files. The path is chosen by a client, and reading such a file
/// could block or exhaust memory.
fn check_file(path: &Path) -> Result<(), String> {
    // A missing file is reported when it is read.
    match std::fs::metadata(path) {
        Ok(file) if !file.is_file() || file.len() > FILE_BYTES_MAX => Err(format!(
            "{} is not a regular file of at most {FILE_BYTES_MAX} bytes",
            path.display()
        )),
        _ => Ok(()),
    }
}

fn validate_tls(settings: &ListenerSettings) -> Result<(), String> {
    let Some(tls) = &settings.tls else {
        return Ok(());
    };
    check_tls_files(tls)?;
    certificates::validate(tls)
}

fn check_tls_files(tls: &TlsConfig) -> Result<(), String> {
    if let Some(KeySource::File(path)) = &tls.keys {
        check_file(path)?;
    }
    if let Some(TrustSource::File(path)) = &tls.trust {
        check_file(path)?;
    }
    tls.crl_location.as_deref().map_or(Ok(()), check_file)
}

/// Gives config providers access to environment variables and to size-checked files.
struct ProviderSources;

impl HostEnvironment for ProviderSources {
    fn file(&self, path: &Path) -> Result<String, String> {
        check_file(path)?;
        environment_os::read_text(path).map_err(|error| error.to_string())
    }

    fn real_path(&self, path: &Path) -> Result<PathBuf, String> {
        path.canonicalize().map_err(|error| error.to_string())
    }

    fn variable(&self, name: &str) -> Option<String> {
        std::env::var(name).ok()
    }
}

/// The [`SecurityPlatform`] implementation for a real (not simulated) node.
pub(crate) struct OsSecurity {
    certificates: Arc<Certificates>,
    saved: Mutex<SavedSettings>,
}

impl OsSecurity {
    pub(crate) fn new(certificates: Arc<Certificates>, saved: SavedSettings) -> Self {
        Self {
            certificates,
            saved: Mutex::new(saved),
        }
    }
}

impl SecurityPlatform for OsSecurity {
    fn sources(&self) -> &dyn HostEnvironment {
        &ProviderSources
    }

    fn validate(&self, listener: &str, settings: &ListenerSettings) -> Result<(), String> {
        if let Some(tls) = &settings.tls {
            check_tls_files(tls)?;
            self.certificates.validate_change(listener, tls)?;
        }
        let Some(tokens) = settings.sasl.as_ref().and_then(|it| it.tokens.as_ref()) else {
            return Ok(());
        };
        if let SigningKeys::File(path) = &tokens.keys {
            check_file(path)?;
        }
        check_token_keys(tokens).map_or(Ok(()), Err)
    }

    fn install_tls(
        &self,
        listener: &str,
        config: &TlsConfig,
        reload: StoreReload,
    ) -> Result<(), String> {
        self.certificates
            .install(listener, config, reload == StoreReload::Always)
    }

    fn close_tls(&self, listener: &str) {
        self.certificates.close(listener);
    }

    fn save(&self, listener: &str, applied: SecurityValues) {
        let mut saved = self.saved.lock();
        if let Err(error) = saved.store(listener, applied) {
            tracing::error!(
                "cannot write {}: {error}. The next start uses outdated TLS and SASL settings to \
                 reach the controllers",
                saved.path.display()
            );
        }
    }
}
