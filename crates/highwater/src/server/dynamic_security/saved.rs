//! Keeps a local copy of the dynamic TLS and SASL settings last applied to each listener.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use serde_json::{Value, json};
use settings::{BrokerConfig, SecurityValues};

const FILE_NAME: &str = ".highwater-security";
const FORMAT_VERSION: u64 = 1;

/// The saved settings and the path of their file. The file exists only while there are settings.
pub(crate) struct SavedSettings {
    pub(super) path: PathBuf,
    /// The values by listener, as they were in the metadata: references are unresolved, and
    /// passwords from ZooKeeper are encrypted.
    pub(super) listeners: BTreeMap<String, SecurityValues>,
}

impl SavedSettings {
    pub(super) fn load(config: &BrokerConfig) -> Result<Self, String> {
        let path = config.metadata_log_dir.join(FILE_NAME);
        let location = path.display();
        let is_voter = config.roles.controller && config.zookeeper.is_none();
        let mut listeners = match fs::read(&path) {
            Ok(content) => parse(&content).ok_or_else(|| {
                format!(
                    "{location} is corrupt. To start with the TLS and SASL settings of the \
                     properties file, delete it"
                )
            })?,
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                BTreeMap::new()
            }
            Err(error) if is_voter && path.exists() => {
                return Err(format!("cannot read {location}: {error}"));
            }
            // A broker may start with a failed log directory. Its listeners wait for the metadata.
            Err(error) => {
                tracing::warn!("cannot read {location}: {error}");
                BTreeMap::new()
            }
        };
        // A listener may have been removed, or may no longer be secured.
        let secured = config.secured_listeners();
        listeners.retain(|name, _| secured.contains(name));
        Ok(Self { path, listeners })
    }

    /// Logs that the node starts with the saved settings, if there are any.
    pub(crate) fn log_if_present(&self) {
        if !self.listeners.is_empty() {
            tracing::info!(
                "using the dynamic TLS and SASL settings in {} until the metadata is available",
                self.path.display()
            );
        }
    }

    /// Replaces the values of `listener`. If anything changed, rewrites the file atomically.
    pub(super) fn store(&mut self, listener: &str, values: SecurityValues) -> io::Result<()> {
        let mut listeners = self.listeners.clone();
        listeners.insert(listener.to_owned(), values);
        listeners.retain(|_, values| !values.is_empty());
        if listeners == self.listeners {
            return Ok(());
        }
        if listeners.is_empty() {
            match fs::remove_file(&self.path) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        } else {
            let temporary = self.path.with_extension("tmp");
            let mut file = OpenOptions::new()
                .write(true)
                .create(true)
                .truncate(true)
                .mode(0o600)
                .open(&temporary)?;
            let content = json!({"version": FORMAT_VERSION, "listeners": listeners});
            file.write_all(content.to_string().as_bytes())?;
            file.sync_all()?;
            fs::rename(temporary, &self.path)?;
        }
        self.listeners = listeners;
        let directory = self.path.parent();
        directory.map_or(Ok(()), |directory| File::open(directory)?.sync_all())
    }
}

fn parse(content: &[u8]) -> Option<BTreeMap<String, SecurityValues>> {
    let content: Value = serde_json::from_slice(content).ok()?;
    if content.get("version")?.as_u64()? != FORMAT_VERSION {
        return None;
    }
    serde_json::from_value(content.get("listeners")?.clone()).ok()
}
