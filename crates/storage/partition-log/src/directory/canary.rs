//! Detects that a log directory was overwritten with a copy that was made while it was in use.
//!
//! Such a copy has a valid running marker, and would pass for a warm restart. The canary is a file
//! that contains its own ID, and that every checkpoint of high watermarks replaces with a new one.
//! However an older canary is put back, its content does not match the file that it is then in.
//!
//! A second line has the checksum of those high watermarks, which are the evidence of lost records
//! after a kill. It is absent while they are being written.
//!
//! Its content is never flushed, because it matters only until the machine restarts.

use std::path::Path;

use environment::{Disk, OpenMode, is_out_of_descriptors};

use super::read_if_present;
use crate::environment::HIGH_WATERMARKS;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::files::allow_missing;
use crate::names::TEMPORARY_SUFFIX;

/// Named so that a pattern that matches all checkpoints also matches this file.
const CANARY_FILE: &str = "highwater-canary-checkpoint";

/// Returns the ID, and the rest of the content.
fn split(content: &[u8]) -> (&[u8], &[u8]) {
    content.split_at(
        content
            .iter()
            .position(|it| *it == b'\n')
            .unwrap_or(content.len()),
    )
}

fn checksum_line(high_watermarks: &[u8]) -> String {
    format!("\n{}", crc32c::crc32c(high_watermarks))
}

pub(super) fn read_high_watermarks(disk: &dyn Disk, directory: &Path) -> Result<Vec<u8>, LogError> {
    Ok(read_if_present(disk, &directory.join(HIGH_WATERMARKS))?.unwrap_or_default())
}

/// Returns whether the high watermarks were replaced or removed without the canary.
pub(super) fn has_other_checksum(disk: &dyn Disk, directory: &Path) -> Result<bool, LogError> {
    let content = read_if_present(disk, &directory.join(CANARY_FILE))?.unwrap_or_default();
    let (_, line) = split(&content);
    Ok(!line.is_empty()
        && line != checksum_line(&read_high_watermarks(disk, directory)?).as_bytes())
}

/// Durably replaces a checkpoint, and the canary if that describes it.
pub(crate) fn write_checkpoint(
    disk: &dyn Disk,
    directory: &Path,
    name: &str,
    content: &[u8],
) -> Result<(), LogError> {
    let path = directory.join(name);
    let write = || {
        disk.write_atomically(&path, content)
            .context(|| format!("writing {}", path.display()))
    };
    if name != HIGH_WATERMARKS {
        return write();
    }
    remove_checksum(disk, directory)?;
    write()?;
    allow_shortage(renew(disk, directory, content)).map(drop)
}

/// Removes the checksum, which needs no disk space.
fn remove_checksum(disk: &dyn Disk, directory: &Path) -> Result<(), LogError> {
    let path = directory.join(CANARY_FILE);
    let shortened = disk.read(&path).and_then(|content| {
        disk.open(&path, OpenMode::ReadWrite)?
            .set_len(split(&content).0.len() as u64)
    });
    allow_missing(shortened).context(|| format!("shortening {}", path.display()))
}

pub(super) fn exists(disk: &dyn Disk, directory: &Path) -> bool {
    disk.exists(&directory.join(CANARY_FILE))
}

/// Returns whether the canary exists and is not a copy.
pub(super) fn is_original(disk: &dyn Disk, directory: &Path) -> Result<bool, LogError> {
    let path = directory.join(CANARY_FILE);
    let is_own_id = |content: Vec<u8>| {
        (disk.boot_and_mount_id(&path)).is_ok_and(|it| it.as_bytes() == split(&content).0)
    };
    Ok(read_if_present(disk, &path)?.is_some_and(is_own_id))
}

/// Replaces the canary. After an error, the previous one remains valid.
pub(super) fn renew(
    disk: &dyn Disk,
    directory: &Path,
    high_watermarks: &[u8],
) -> Result<(), LogError> {
    let path = directory.join(CANARY_FILE);
    let temporary = directory.join(format!("{CANARY_FILE}{TEMPORARY_SUFFIX}"));
    let replaced = disk.open(&temporary, OpenMode::Truncate).and_then(|file| {
        let id = match disk.boot_and_mount_id(&temporary) {
            Err(error) if is_out_of_descriptors(&error) => return Err(error),
            // A platform without such IDs has no warm restarts.
            id => id.unwrap_or_default(),
        };
        file.write_all_at(&[(id + &checksum_line(high_watermarks)).as_bytes()], 0)?;
        disk.rename(&temporary, &path)
    });
    replaced.context(|| format!("writing {}", path.display()))
}

pub(super) fn remove(disk: &dyn Disk, directory: &Path) -> Result<(), LogError> {
    let path = directory.join(CANARY_FILE);
    allow_missing(disk.remove_file(&path)).context(|| format!("removing {}", path.display()))
}
