//! The local copy of a broker's dynamic TLS and SASL settings.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use serde_json::{Value, json};
use settings::{BrokerConfig, SecurityValues};

const FILE: &str = ".highwater-security";
const VERSION: u64 = 1;

/// The file and its content. The file exists only while there are settings.
pub(crate) struct SavedSettings {
    pub(super) path: PathBuf,
    /// The values as they are in the metadata: references are unresolved, and passwords from ZooKeeper are encrypted.
    pub(super) values: SecurityValues,
}

impl SavedSettings {
    pub(super) fn load(config: &BrokerConfig) -> Result<Self, String> {
        let path = config.metadata_log_dir.join(FILE);
        let shown = path.display();
        let is_voter = config.roles.controller && config.zookeeper.is_none();
        let values = match fs::read(&path) {
            Ok(content) => parse(&content).ok_or_else(|| {
                format!("{shown} is corrupt. To start with the TLS and SASL settings of the properties file, delete it")
            })?,
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => SecurityValues::new(),
            Err(error) if is_voter && path.exists() => return Err(format!("cannot read {shown}: {error}")),
            // A broker may start with a failed log directory. Its listeners wait for the metadata.
            Err(error) => {
                tracing::warn!("cannot read {shown}: {error}");
                SecurityValues::new()
            }
        };
        Ok(Self { path, values })
    }

    /// Replaces the file atomically if `values` differ from its content.
    pub(super) fn store(&mut self, values: &SecurityValues) -> io::Result<()> {
        if *values == self.values {
            return Ok(());
        }
        if values.is_empty() {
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
            let content = json!({"version": VERSION, "settings": values});
            file.write_all(content.to_string().as_bytes())?;
            file.sync_all()?;
            fs::rename(temporary, &self.path)?;
        }
        self.values.clone_from(values);
        let directory = self.path.parent();
        directory.map_or(Ok(()), |directory| File::open(directory)?.sync_all())
    }
}

fn parse(content: &[u8]) -> Option<SecurityValues> {
    let content: Value = serde_json::from_slice(content).ok()?;
    if content.get("version")?.as_u64()? != VERSION {
        return None;
    }
    serde_json::from_value(content.get("settings")?.clone()).ok()
}
