//! Stores a broker registration that has had no response yet, so that the next start can retry the
//! same one.

use std::path::Path;

use environment::Disk;
use types::BrokerEpoch;

use super::read_if_present;
use super::restart::Restart;
use crate::error::{IoContext, LogError};
use crate::text_files::{find_property, write_properties};

pub(super) const PENDING_REGISTRATION: &str = ".highwater-asked";

/// Stores the registration along with the previous broker epoch. A different broker epoch at the
/// next startup means that the registration succeeded.
pub(super) fn write(
    disk: &dyn Disk,
    path: &Path,
    restart: Restart,
    registration: &str,
) -> Result<(), LogError> {
    let previous_epoch = restart.broker_epoch().to_string();
    let content = write_properties(&[
        ("version", "1"),
        ("broker.epoch", &previous_epoch),
        ("asked", registration),
    ]);
    let path = path.join(PENDING_REGISTRATION);
    disk.write_atomically(&path, &content)
        .context(|| format!("writing {}", path.display()))
}

/// Returns the pending registration of a previous run that lost no data and never served requests.
pub(super) fn read(
    disk: &dyn Disk,
    path: &Path,
    restart: Restart,
) -> Result<Option<String>, LogError> {
    let content = read_if_present(disk, &path.join(PENDING_REGISTRATION))?.unwrap_or_default();
    let text = String::from_utf8_lossy(&content);
    let previous_epoch = find_property(&text, "broker.epoch").and_then(|epoch| epoch.parse().ok());
    // The registration is invalid if it was completed, or if data may have been lost since.
    let last = restart.broker_epoch();
    if last <= BrokerEpoch::NONE || previous_epoch != Some(last.0) {
        remove(disk, path);
        return Ok(None);
    }
    Ok(find_property(&text, "asked").map(str::to_owned))
}

/// Removes the file. Errors are ignored, because `read` detects a stale file by its broker epoch.
pub(super) fn remove(disk: &dyn Disk, path: &Path) {
    let path = path.join(PENDING_REGISTRATION);
    if disk.exists(&path) {
        let _ = disk.remove_file(&path);
    }
}
