//! Determines how the previous run ended, from Kafka's clean shutdown marker and Highwater's
//! running marker.
//!
//! An operator can replace the logs without the markers, or restore a running marker. Each marker
//! is therefore tied to the checkpoints: the clean one by a checksum, and the running one by a
//! [`canary`].

use std::path::Path;

use environment::Disk;
use types::BrokerEpoch;

use super::{METADATA_TOPIC, canary, read_if_present};
use crate::environment::{HIGH_WATERMARKS, LOG_STARTS, RECOVERY_POINTS};
use crate::error::{IoContext, LogError, allow_shortage};
use crate::files::allow_missing;
use crate::text_files::{find_property, write_properties};

const CLEAN_SHUTDOWN_MARKER: &str = ".kafka_cleanshutdown";
pub(super) const RUNNING_MARKER: &str = ".highwater-running";
/// A field of the clean shutdown marker that Kafka and earlier releases ignore.
const CHECKSUM_FIELD: &str = "highwaterChecksum";

/// The kind of restart, which determines how much recovery the logs need.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Restart {
    /// The directory was just formatted.
    New,
    /// The previous run flushed and closed every log.
    Clean {
        /// The broker epoch of the previous run. [`BrokerEpoch::UNRECORDED`] if Kafka wrote the
        /// marker without an epoch. [`BrokerEpoch::NONE`] if the broker never registered, or may
        /// have lost data and has not registered since.
        broker_epoch: BrokerEpoch,
    },
    /// The process crashed but the operating system kept running, so even unflushed writes are
    /// intact.
    Warm {
        /// The last broker epoch, or [`BrokerEpoch::NONE`] if the broker had not registered.
        broker_epoch: BrokerEpoch,
    },
    /// Unflushed writes may have been lost or torn.
    Unclean,
    /// Files were deleted, or restored from a copy, so even flushed writes may be missing.
    Replaced {
        /// Whether a machine crash may have preceded that.
        may_have_crashed: bool,
    },
    /// The directory is a copy of one that was not shut down cleanly. It may be outdated, and its
    /// unflushed writes may be torn.
    Copied,
}

impl Restart {
    /// Returns the broker epoch of the previous run, or a placeholder if data may have been lost.
    #[must_use]
    pub fn broker_epoch(self) -> BrokerEpoch {
        match self {
            Self::Clean { broker_epoch } | Self::Warm { broker_epoch } => broker_epoch,
            Self::New | Self::Unclean => BrokerEpoch::NONE,
            Self::Replaced { .. } => BrokerEpoch::REPLACED,
            Self::Copied => BrokerEpoch::COPIED,
        }
    }

    /// Returns whether the logs can be opened without recovery.
    #[must_use]
    pub fn is_clean(self) -> bool {
        matches!(self, Self::New | Self::Clean { .. })
    }

    pub(crate) fn is_warm(self) -> bool {
        matches!(self, Self::Warm { .. })
    }

    pub(crate) fn may_have_lost_writes(self) -> bool {
        self == Self::Unclean || self.has_replaced_files()
    }

    /// Returns whether the operator has changed the files.
    #[must_use]
    pub fn has_replaced_files(self) -> bool {
        matches!(self, Self::Replaced { .. } | Self::Copied)
    }

    /// Compares the marker with the other files in the directory.
    pub(super) fn detect(
        disk: &dyn Disk,
        path: &Path,
        previous: &PreviousMarker,
        boot: Option<&str>,
        has_logs: bool,
    ) -> Result<Self, LogError> {
        let marker = match previous {
            PreviousMarker::Clean(marker) => return Self::after_shutdown(disk, path, marker),
            PreviousMarker::Running(marker) => marker,
        };
        let restart = parse_running_marker(marker, boot);
        let exists = |name: &str| disk.exists(&path.join(name));
        // Deleting all checkpoints also deletes the canary.
        let is_copy = is_copy(disk, path, marker, boot, restart)?;
        let is_unused = || marker.is_empty() && !canary::exists(disk, path);
        let expects_recovery_points = || {
            is_copy
                || has_logs && is_unused()
                || restart == Self::Unclean && exists(HIGH_WATERMARKS) && exists(LOG_STARTS)
        };
        Ok(if !exists(RECOVERY_POINTS) && expects_recovery_points() {
            Self::Replaced {
                may_have_crashed: !restart.is_warm(),
            }
        } else if is_copy {
            Self::Copied
        } else if restart.is_warm()
            && expects_canary(marker)
            && canary::has_other_checksum(disk, path)?
        {
            Self::Replaced {
                may_have_crashed: false,
            }
        } else {
            restart
        })
    }

    fn after_shutdown(disk: &dyn Disk, path: &Path, marker: &[u8]) -> Result<Self, LogError> {
        Ok(
            match find_number(&String::from_utf8_lossy(marker), CHECKSUM_FIELD) {
                Some(checksum) if checksum != i64::from(checksum_log_ends(disk, path)?) => {
                    Self::Replaced {
                        may_have_crashed: false,
                    }
                }
                _ => Self::Clean {
                    broker_epoch: parse_clean_shutdown_marker(marker),
                },
            },
        )
    }

    /// Writes the running marker and the canary, and removes the clean shutdown marker.
    pub(super) fn begin_run(
        self,
        disk: &dyn Disk,
        path: &Path,
        boot: Option<&str>,
        is_imported: bool,
    ) -> Result<(), LogError> {
        // Write the running marker first. If a crash leaves both markers, the clean one is still
        // correct. After an unclean shutdown, omit the boot ID, so that a crash before the logs are
        // recovered does not count as a warm restart.
        let has_all_writes = !self.may_have_lost_writes()
            || self
                == Self::Replaced {
                    may_have_crashed: false,
                };
        let boot = boot.filter(|_| has_all_writes);
        write_running_marker(disk, path, boot, self.broker_epoch(), is_imported)?;
        allow_shortage(canary::renew(
            disk,
            path,
            &canary::read_high_watermarks(disk, path)?,
        ))?;
        let clean = path.join(CLEAN_SHUTDOWN_MARKER);
        allow_missing(disk.remove_file(&clean))
            .context(|| format!("removing {}", clean.display()))?;
        disk.sync_dir(path)
            .context(|| format!("flushing {}", path.display()))
    }
}

/// The content of the marker that the previous run has left.
pub(super) enum PreviousMarker {
    Clean(Vec<u8>),
    /// Empty if there is neither marker.
    Running(String),
}

impl PreviousMarker {
    pub(super) fn read(disk: &dyn Disk, path: &Path) -> Result<Self, LogError> {
        if let Some(marker) = read_if_present(disk, &path.join(CLEAN_SHUTDOWN_MARKER))? {
            return Ok(Self::Clean(marker));
        }
        let marker = read_if_present(disk, &path.join(RUNNING_MARKER))?.unwrap_or_default();
        Ok(Self::Running(String::from_utf8_lossy(&marker).into_owned()))
    }

    /// Returns whether Kafka or an earlier release has written the marker.
    pub(super) fn is_foreign(&self) -> bool {
        match self {
            Self::Clean(marker) => {
                find_number(&String::from_utf8_lossy(marker), CHECKSUM_FIELD).is_none()
            }
            Self::Running(marker) => {
                !marker.is_empty() && find_property(marker, "canary").is_none()
            }
        }
    }

    /// Returns the broker epoch, unless it is a placeholder.
    pub(super) fn broker_epoch(&self) -> Option<BrokerEpoch> {
        let epoch = match self {
            Self::Clean(marker) => Some(parse_clean_shutdown_marker(marker)),
            Self::Running(marker) => parse_running_epoch(marker),
        };
        epoch.filter(|it| *it > BrokerEpoch::UNRECORDED)
    }
}

/// Earlier releases have no canary.
fn expects_canary(marker: &str) -> bool {
    find_property(marker, "canary") == Some("true")
}

/// Returns whether the canary or the directory differs from that of a running marker.
fn is_copy(
    disk: &dyn Disk,
    path: &Path,
    marker: &str,
    boot: Option<&str>,
    restart: Restart,
) -> Result<bool, LogError> {
    Ok(expects_canary(marker)
        && match restart.is_warm() {
            true => !canary::is_original(disk, path)?,
            false => !canary::exists(disk, path) || is_from_other_directory(marker, boot),
        })
}

/// Returns whether a running marker was written in another directory than the one with this ID.
fn is_from_other_directory(marker: &str, id: Option<&str>) -> bool {
    let [then, now] =
        [find_property(marker, "boot.id"), id].map(|it| Some(it?.rsplit_once(" created-")?.1));
    then.zip(now).is_some_and(|(then, now)| then != now)
}

fn parse_running_epoch(marker: &str) -> Option<BrokerEpoch> {
    find_property(marker, "broker.epoch")?
        .parse()
        .ok()
        .map(BrokerEpoch)
}

fn parse_running_marker(marker: &str, boot: Option<&str>) -> Restart {
    let same_boot = boot.is_some() && find_property(marker, "boot.id") == boot;
    match parse_running_epoch(marker) {
        // The previous start ended before it had recovered the logs.
        Some(BrokerEpoch::REPLACED) => Restart::Replaced {
            may_have_crashed: !same_boot,
        },
        Some(BrokerEpoch::COPIED) => Restart::Copied,
        Some(broker_epoch) if same_boot => Restart::Warm { broker_epoch },
        _ => Restart::Unclean,
    }
}

/// Parses the broker epoch from Kafka's clean shutdown marker, a small JSON object. Kafka writes -1
/// in ZooKeeper mode, and an empty file before version 3.7. Highwater omits the epoch if it has
/// none, in which case earlier data loss cannot be ruled out.
fn parse_clean_shutdown_marker(marker: &[u8]) -> BrokerEpoch {
    let text = String::from_utf8_lossy(marker);
    if text.trim().is_empty() {
        return BrokerEpoch::UNRECORDED;
    }
    match find_number(&text, "brokerEpoch").map(BrokerEpoch) {
        None => BrokerEpoch::NONE,
        Some(BrokerEpoch::NONE) => BrokerEpoch::UNRECORDED,
        Some(epoch) => epoch,
    }
}

fn find_number(json: &str, field: &str) -> Option<i64> {
    let (_, rest) = json.split_once(&format!("\"{field}\""))?;
    let value = rest.trim_start().strip_prefix(':')?.trim_start();
    let mut parts = value.split(|c: char| !c.is_ascii_digit() && c != '-');
    parts.next()?.parse().ok()
}

/// Returns the CRC-32C of the checkpointed recovery points. It excludes the metadata log, which is
/// closed after the marker is written.
fn checksum_log_ends(disk: &dyn Disk, path: &Path) -> Result<u32, LogError> {
    let content = read_if_present(disk, &path.join(RECOVERY_POINTS))?.unwrap_or_default();
    // The entries follow the lines with the version and the count.
    let entries = content.split_inclusive(|byte| *byte == b'\n').skip(2);
    let prefix = format!("{METADATA_TOPIC} ");
    let replicas = entries.filter(|it| !it.starts_with(prefix.as_bytes()));
    Ok(replicas.fold(0, crc32c::crc32c_append))
}

/// Writes the running marker with the boot ID and the broker epoch.
pub(super) fn write_running_marker(
    disk: &dyn Disk,
    path: &Path,
    boot: Option<&str>,
    broker_epoch: BrokerEpoch,
    is_imported: bool,
) -> Result<(), LogError> {
    let has_canary = canary::exists(disk, path);
    let path = path.join(RUNNING_MARKER);
    let epoch = broker_epoch.to_string();
    let mut properties = vec![
        ("version", "1"),
        ("boot.id", boot.unwrap_or("")),
        ("broker.epoch", &epoch),
    ];
    // The canary is created after the first marker, and only if the disk has space. Without the
    // property, the next start repeats the import.
    if has_canary || !is_imported {
        properties.push(("canary", if has_canary { "true" } else { "false" }));
    }
    let marker = write_properties(&properties);
    disk.write_atomically(&path, &marker)
        .context(|| format!("writing {}", path.display()))
}

/// Removes the running marker, so that the next start counts as unclean. Errors are ignored,
/// because the disk has already failed.
pub(super) fn remove_running_marker(disk: &dyn Disk, path: &Path) {
    let _ = disk.remove_file(&path.join(RUNNING_MARKER));
    let _ = disk.sync_dir(path);
}

/// Writes Kafka's clean shutdown marker, and removes the canary and the running marker.
pub(super) fn write_clean_shutdown_marker(
    disk: &dyn Disk,
    path: &Path,
    broker_epoch: BrokerEpoch,
) -> Result<(), LogError> {
    let epoch = match broker_epoch {
        BrokerEpoch::NONE => String::new(),
        BrokerEpoch::UNRECORDED => ",\"brokerEpoch\":-1".to_owned(),
        epoch => format!(",\"brokerEpoch\":{epoch}"),
    };
    let checksum = checksum_log_ends(disk, path)?;
    let marker = format!("{{\"version\":0{epoch},\"{CHECKSUM_FIELD}\":{checksum}}}");
    let clean = path.join(CLEAN_SHUTDOWN_MARKER);
    fail_stop::block_if_exiting();
    disk.write_atomically(&clean, marker.as_bytes())
        .context(|| format!("writing {}", clean.display()))?;
    canary::remove(disk, path)?;
    let running = path.join(RUNNING_MARKER);
    allow_missing(disk.remove_file(&running)).context(|| format!("removing {}", running.display()))
}

/// Removes the broker epoch from the clean shutdown marker, as Kafka writes it in ZooKeeper mode.
pub(super) fn forget_broker_epoch(disk: &dyn Disk, path: &Path) -> Result<(), LogError> {
    let marker = read_if_present(disk, &path.join(CLEAN_SHUTDOWN_MARKER))?;
    match marker.map(|it| parse_clean_shutdown_marker(&it)) {
        None | Some(BrokerEpoch::NONE | BrokerEpoch::REPLACED | BrokerEpoch::COPIED) => Ok(()),
        Some(_) => write_clean_shutdown_marker(disk, path, BrokerEpoch::UNRECORDED),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broker_epoch_is_parsed_from_clean_shutdown_marker() {
        assert_eq!(
            parse_clean_shutdown_marker(b"{\"version\":0,\"brokerEpoch\":13}"),
            BrokerEpoch(13)
        );
        assert_eq!(
            parse_clean_shutdown_marker(b"{ \"brokerEpoch\" : -1, \"version\": 0}"),
            BrokerEpoch::UNRECORDED
        );
        assert_eq!(parse_clean_shutdown_marker(b""), BrokerEpoch::UNRECORDED);
        assert_eq!(
            parse_clean_shutdown_marker(b"{\"version\":0}"),
            BrokerEpoch::NONE
        );
    }

    #[test]
    fn own_marker_without_canary_is_not_foreign() {
        let is_foreign =
            |it: &str| PreviousMarker::Running(format!("version=1\n{it}")).is_foreign();
        assert!(is_foreign(""));
        assert!(!is_foreign("canary=false") && !expects_canary("canary=false"));
    }

    #[test]
    fn creation_time_reveals_copy_on_another_mount() {
        let marker = "boot.id=b1 mount-1 created-5.0";
        assert!(is_from_other_directory(
            marker,
            Some("b1 mount-2 created-6.0")
        ));
        assert!(!is_from_other_directory(
            marker,
            Some("b2 mount-2 created-5.0")
        ));
        assert!(!is_from_other_directory(
            "boot.id=",
            Some("b2 mount-2 created-5.0")
        ));
    }

    #[test]
    fn restart_is_warm_only_with_same_boot_id() {
        let marker = "version=1\nboot.id=b1\nbroker.epoch=7\n";
        assert_eq!(
            parse_running_marker(marker, Some("b1")),
            Restart::Warm {
                broker_epoch: BrokerEpoch(7)
            }
        );
        assert_eq!(parse_running_marker(marker, Some("b2")), Restart::Unclean);
        assert_eq!(parse_running_marker(marker, None), Restart::Unclean);
        assert_eq!(
            parse_running_marker("boot.id=\nbroker.epoch=7", Some("")),
            Restart::Warm {
                broker_epoch: BrokerEpoch(7)
            }
        );
        assert_eq!(
            parse_running_marker("boot.id=b1", Some("b1")),
            Restart::Unclean
        );
    }
}
