//! Prepares a stopped broker's log directory for Kafka 3.9 in ZooKeeper mode.

use std::path::{Path, PathBuf};

use environment::Disk;

use super::LogDirectory;
use super::controller_epoch::CONTROLLER_EPOCH_FILE;
use super::history::{HISTORY_FILE, read_stamp};
use super::identity::{ClusterIdentity, META_PROPERTIES_FILE};
use super::last_run::LAST_RUN_FILE;
use super::pending_registration::PENDING_REGISTRATION;
use super::removed_replicas::REMOVED_REPLICAS_FILE;
use super::restart::{RUNNING_MARKER, forget_broker_epoch};
use super::substitutes::SUBSTITUTES_FILE;
use crate::error::{IoContext, LogError};
use crate::file_cache::guards::GUARD_FILE;
use crate::names::{INCOMPLETE_MARKER, LOST_FILES_MARKER};
use crate::text_files::{find_property, write_properties};

/// A log directory that Kafka can use once its `meta.properties` has version 0.
#[derive(Debug)]
pub struct DirectoryExport {
    path: PathBuf,
    identity: ClusterIdentity,
    stamp: Option<String>,
}

impl DirectoryExport {
    /// Fails if the directory belongs to another broker, or has data that Kafka would mistake for
    /// a complete replica.
    pub fn check(
        disk: &dyn Disk,
        path: &Path,
        identity: &ClusterIdentity,
    ) -> Result<Self, LogError> {
        let reject = |path: &Path, reason: &str| {
            Err(LogError::Inconsistent(format!(
                "{} {reason}",
                path.display()
            )))
        };
        if !LogDirectory::is_formatted(disk, path, identity)? {
            return reject(
                path,
                "has no meta.properties: run the command on that broker's machine",
            );
        }
        if disk.exists(&path.join(RUNNING_MARKER)) {
            return reject(
                path,
                "was not shut down cleanly: start and stop the broker once, after another \
                 import if the export has already run elsewhere",
            );
        }
        let entries = disk
            .list(path)
            .context(|| format!("listing {}", path.display()))?;
        for entry in entries.iter().filter(|it| it.is_dir) {
            let log = path.join(&entry.name);
            let is_obsolete = entry.name.ends_with("-stray") || entry.name.ends_with("-delete");
            let has_marker = [INCOMPLETE_MARKER, LOST_FILES_MARKER]
                .iter()
                .any(|it| disk.exists(&log.join(it)));
            if entry.name.ends_with("-future") || has_marker && !is_obsolete {
                return reject(
                    &log,
                    "is an unfinished copy: run the brokers until it is complete",
                );
            }
        }
        Ok(Self {
            path: path.to_owned(),
            identity: identity.clone(),
            stamp: read_stamp(disk, path)?,
        })
    }

    /// Returns the stamp that [`Self::apply`] deletes.
    #[must_use]
    pub fn history_stamp(&self) -> Option<&str> {
        self.stamp.as_deref()
    }

    /// Rewrites `meta.properties`, and deletes the files that would be outdated at a later import.
    pub fn apply(&self, disk: &dyn Disk) -> Result<(), LogError> {
        for name in [
            CONTROLLER_EPOCH_FILE,
            HISTORY_FILE,
            PENDING_REGISTRATION,
            REMOVED_REPLICAS_FILE,
            SUBSTITUTES_FILE,
            LAST_RUN_FILE,
            GUARD_FILE,
        ] {
            let path = self.path.join(name);
            if disk.exists(&path) {
                disk.remove_file(&path)
                    .context(|| format!("deleting {}", path.display()))?;
            }
        }
        forget_broker_epoch(disk, &self.path)?;
        let path = self.path.join(META_PROPERTIES_FILE);
        let stored = disk
            .read(&path)
            .context(|| format!("reading {}", path.display()))?;
        let stored = String::from_utf8_lossy(&stored);
        let broker = self.identity.node_id.0.to_string();
        let mut properties = vec![("broker.id", broker.as_str())];
        properties.extend(
            self.identity
                .cluster_id
                .as_deref()
                .map(|id| ("cluster.id", id)),
        );
        properties.extend(find_property(&stored, "directory.id").map(|id| ("directory.id", id)));
        properties.push(("version", "0"));
        disk.write_atomically(&path, &write_properties(&properties))
            .context(|| format!("writing {}", path.display()))
    }
}
