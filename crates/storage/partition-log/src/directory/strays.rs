//! Stray directories: logs of partitions that are missing from the metadata or assigned elsewhere.
//!
//! Absence from the metadata never deletes a log, because a snapshot may be outdated or belong to
//! another cluster. A stray is deleted only after a metadata record has removed its topic or this
//! replica, and after a retention time.

use std::path::{Path, PathBuf};

use environment::Disk;
use fail_stop::{Mutex, MutexGuard};
use types::{PartitionIndex, Timestamp, TopicId, TopicPartition};

use super::{ListedDirectory, read_if_present};
use crate::error::{IoContext, LogError};
use crate::names::{DirectoryKind, PARTITION_METADATA};
use crate::text_files::{self, find_property, write_properties};

/// Name of the file in a stray directory that stores when the directory became stray, and whether a
/// metadata record has deleted its topic or replica.
const STATE_FILE: &str = ".highwater-stray";

/// The stray directories of one log directory. The lock is held while state files are written, and
/// no other lock is taken meanwhile.
#[derive(Debug, Default)]
pub(crate) struct StrayDirectories(Mutex<Vec<StrayDirectory>>);

#[derive(Clone, Debug)]
struct StrayDirectory {
    path: PathBuf,
    partition: PartitionIndex,
    /// `None` if `partition.metadata` is missing. No metadata record can then match the directory.
    topic_id: Option<TopicId>,
    /// When the directory became stray. If it has no state file, this is `None` until the first
    /// retention check.
    stray_since: Option<Timestamp>,
    /// Whether a metadata record removed the topic or this replica.
    removed: bool,
}

impl StrayDirectories {
    /// Loads the stray directories among `listed`.
    pub(super) fn load(
        disk: &dyn Disk,
        path: &Path,
        listed: &[ListedDirectory],
    ) -> Result<Self, LogError> {
        let strays = listed
            .iter()
            .filter(|listed| listed.kind == DirectoryKind::Stray);
        let strays =
            strays.map(|listed| load_stray(disk, path.join(&listed.name), &listed.partition));
        Ok(Self(Mutex::new(strays.collect::<Result<_, _>>()?)))
    }

    /// Adds a directory that was just marked as stray.
    pub(super) fn add(
        &self,
        disk: &dyn Disk,
        path: &Path,
        partition: &TopicPartition,
        wall: Timestamp,
    ) -> Result<(), LogError> {
        let mut stray = load_stray(disk, path.to_owned(), partition)?;
        stray.stray_since = Some(wall);
        stray.write(disk)?;
        self.lock().push(stray);
        Ok(())
    }

    /// Marks the strays of a topic, or of one of its partitions, as removed by a metadata record.
    pub(super) fn mark_removed(
        &self,
        disk: &dyn Disk,
        topic_id: TopicId,
        partition: Option<PartitionIndex>,
        wall: Timestamp,
    ) -> Result<(), LogError> {
        for stray in self.lock().iter_mut() {
            let is_match = stray.topic_id == Some(topic_id)
                && partition.is_none_or(|partition| partition == stray.partition);
            if is_match && !stray.removed {
                stray.removed = true;
                stray.stray_since.get_or_insert(wall);
                stray.write(disk)?;
            }
        }
        Ok(())
    }

    /// Takes the strays that are marked as removed and are at least `kept_ms` old, and returns
    /// their paths.
    pub(super) fn take_due(
        &self,
        disk: &dyn Disk,
        wall: Timestamp,
        kept_ms: i64,
    ) -> Result<Vec<PathBuf>, LogError> {
        let mut due = Vec::new();
        let mut kept = Vec::new();
        let mut strays = self.lock();
        for stray in strays
            .iter_mut()
            .filter(|stray| stray.stray_since.is_none())
        {
            stray.stray_since = Some(wall);
            stray.write(disk)?;
        }
        for stray in strays.drain(..) {
            let age_ms = stray
                .stray_since
                .map_or(0, |since| wall.0.saturating_sub(since.0));
            if stray.removed && age_ms >= kept_ms {
                due.push(stray.path);
            } else {
                kept.push(stray);
            }
        }
        *strays = kept;
        Ok(due)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<StrayDirectory>> {
        self.0.lock()
    }
}

impl StrayDirectory {
    fn write(&self, disk: &dyn Disk) -> Result<(), LogError> {
        let since = self.stray_since.map_or(0, |since| since.0).to_string();
        let state_file = write_properties(&[
            ("version", "1"),
            ("set.aside.ms", &since),
            ("removed", if self.removed { "true" } else { "false" }),
        ]);
        let path = self.path.join(STATE_FILE);
        disk.write_atomically(&path, &state_file)
            .context(|| format!("writing {}", path.display()))
    }
}

fn load_stray(
    disk: &dyn Disk,
    path: PathBuf,
    partition: &TopicPartition,
) -> Result<StrayDirectory, LogError> {
    let metadata = read_if_present(disk, &path.join(PARTITION_METADATA))?;
    let state_file = read_if_present(disk, &path.join(STATE_FILE))?.unwrap_or_default();
    let state_file = String::from_utf8_lossy(&state_file);
    let since = find_property(&state_file, "set.aside.ms").and_then(|text| text.parse().ok());
    Ok(StrayDirectory {
        partition: partition.partition,
        topic_id: metadata
            .as_deref()
            .and_then(text_files::read_partition_metadata),
        stray_since: since.map(Timestamp),
        removed: find_property(&state_file, "removed") == Some("true"),
        path,
    })
}
