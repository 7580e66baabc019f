//! Declares that a stopped broker belongs to a cluster that was restored from backups.

use std::path::PathBuf;

use environment::Disk;
use metadata::HistoryStamp;
use partition_log::{LogDirectory, LogError};
use types::Timestamp;

/// The metadata that a broker accepts after a declared restore.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RestoredMetadata {
    /// An older or newer version of the metadata that it has used.
    SameOrigin,
    /// Also metadata that was created anew, with other topics, users and ACLs.
    AnyOrigin,
    /// See [`HistoryStamp::rejoined_quorum`].
    RejoinedQuorum,
}

/// Makes the broker's next registration record a rollback of the metadata. Returns the directories
/// that were changed, which are the formatted ones. A broker without a backup has none, and uses
/// its existing unformatted directories.
pub fn declare_restore<'a>(
    disk: &dyn Disk,
    log_dirs: &'a [PathBuf],
    metadata: RestoredMetadata,
    now: Timestamp,
) -> Result<Vec<&'a PathBuf>, LogError> {
    let is_formatted = |path: &&PathBuf| LogDirectory::cluster_id_at(disk, path).is_some();
    let mut declared = Vec::from_iter(log_dirs.iter().filter(is_formatted));
    if declared.is_empty() {
        let is_new =
            |path: &&PathBuf| disk.exists(path) && !disk.exists(&path.join("meta.properties"));
        declared.extend(log_dirs.iter().filter(is_new));
    }
    for path in &declared {
        LogDirectory::reset_history(disk, path, |previous| {
            let previous = previous.as_deref().and_then(HistoryStamp::parse);
            let declared = HistoryStamp::declared_restore(previous, now);
            let stamp = match metadata {
                RestoredMetadata::SameOrigin => declared,
                RestoredMetadata::AnyOrigin => declared.with_any_origin(),
                RestoredMetadata::RejoinedQuorum => HistoryStamp::rejoined_quorum(previous, now),
            };
            stamp.to_string()
        })?;
    }
    Ok(declared)
}
