//! The `.highwater-removed-replicas` file, which lists the partitions whose records have moved from
//! this directory to other brokers.
//!
//! Restored metadata can assign such a partition here again. Without the list, its missing log
//! would look like one that was never written, and would lead.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use environment::Disk;
use fail_stop::Mutex;
use types::{PartitionIndex, TopicId};

use super::{DirectoryHandle, LogDirectory, read_if_present};
use crate::environment::DirectoryState;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::log::PartitionLog;

pub(super) const REMOVED_REPLICAS_FILE: &str = ".highwater-removed-replicas";
const VERSION_LINE: &str = "0\n";

type Partitions = BTreeSet<(TopicId, PartitionIndex)>;

#[derive(Debug, Default)]
pub(crate) struct RemovedReplicas {
    /// A leaf lock.
    latest: Mutex<Partitions>,
    /// Whether the file is outdated.
    has_changed: AtomicBool,
    is_write_pending: AtomicBool,
    /// Held while the file is written.
    write_lock: Mutex<()>,
}

impl RemovedReplicas {
    pub(super) fn load(disk: &dyn Disk, directory: &Path) -> Result<Self, LogError> {
        let content = read_if_present(disk, &directory.join(REMOVED_REPLICAS_FILE))?;
        let text = String::from_utf8_lossy(content.as_deref().unwrap_or_default());
        let entries = text.strip_prefix(VERSION_LINE).unwrap_or_default();
        let partitions = entries.split_inclusive('\n').filter_map(|line| {
            let (topic, index) = line.strip_suffix('\n')?.split_once(' ')?;
            Some((topic.parse().ok()?, PartitionIndex(index.parse().ok()?)))
        });
        Ok(Self {
            latest: Mutex::new(partitions.collect()),
            ..Self::default()
        })
    }

    /// Adds or removes entries, and returns whether the list has changed.
    fn change<T>(&self, change: impl FnOnce(&mut Partitions) -> T) -> bool {
        let mut latest = self.latest.lock();
        let count = latest.len();
        change(&mut latest);
        let has_changed = latest.len() != count;
        self.has_changed.fetch_or(has_changed, Ordering::SeqCst);
        has_changed
    }

    fn insert(&self, topic: TopicId, index: PartitionIndex) {
        self.change(|it| it.insert((topic, index)));
    }

    fn remove(&self, topic: TopicId, index: PartitionIndex) -> bool {
        self.change(|it| it.remove(&(topic, index)))
    }

    pub(super) fn forget_topic(&self, topic: TopicId) {
        self.change(|it| it.retain(|(id, _)| *id != topic));
    }
}

impl DirectoryState {
    /// Writes the list if it has changed (blocking). A full disk is not an error.
    pub(crate) fn write_removed_replicas(&self) -> Result<(), LogError> {
        let list = &self.removed_replicas;
        let _writer = list.write_lock.lock();
        if !list.has_changed.swap(false, Ordering::SeqCst) {
            return Ok(());
        }
        let latest = list.latest.lock().clone();
        let mut text = VERSION_LINE.to_owned();
        text.extend(
            latest
                .iter()
                .map(|(topic, index)| format!("{topic} {index}\n")),
        );
        let path = self.path.join(REMOVED_REPLICAS_FILE);
        let written = self
            .file_cache
            .disk()
            .write_atomically(&path, text.as_bytes());
        list.has_changed
            .fetch_or(written.is_err(), Ordering::SeqCst);
        allow_shortage(written.context(|| format!("writing {}", path.display()))).map(drop)
    }
}

impl DirectoryHandle {
    /// Returns whether the caller should start [`Self::write_removed_replicas`]. While one such
    /// write is pending, further changes wait for the next checkpoint.
    #[must_use]
    pub fn needs_removal_write(&self) -> bool {
        let list = &self.environment.removed_replicas;
        list.has_changed.load(Ordering::SeqCst)
            && !list.is_write_pending.swap(true, Ordering::SeqCst)
    }

    /// Writes the list of removed replicas ahead of the next checkpoint (blocking).
    pub fn write_removed_replicas(&self) -> Result<(), LogError> {
        let (written, list) = (
            self.environment.write_removed_replicas(),
            &self.environment.removed_replicas,
        );
        list.is_write_pending.store(false, Ordering::SeqCst);
        written
    }
}

impl LogDirectory {
    #[must_use]
    pub fn removed_replicas(&self) -> Vec<(TopicId, PartitionIndex)> {
        self.environment
            .removed_replicas
            .latest
            .lock()
            .iter()
            .copied()
            .collect()
    }

    /// Moves a partition from the list of `other` to that of this directory, where it is opened.
    pub fn take_removal_from(&self, other: &Self, topic: TopicId, index: PartitionIndex) {
        if other.environment.removed_replicas.remove(topic, index) {
            self.environment.removed_replicas.insert(topic, index);
        }
    }
}

impl PartitionLog {
    /// Returns whether the log is empty because its records were moved to other brokers.
    #[must_use]
    pub fn was_removed(&self) -> bool {
        let removed = self.files.environment.removed_replicas.latest.lock();
        self.topic_id
            .is_some_and(|id| removed.contains(&(id, self.partition().partition)))
    }

    /// Adds the partition to the list.
    pub fn record_removal(&self) {
        if let Some(id) = self.topic_id {
            self.files
                .environment
                .removed_replicas
                .insert(id, self.partition().partition);
        }
    }

    pub(crate) fn forget_removal(&self) {
        if let Some(id) = self.topic_id {
            self.files
                .environment
                .removed_replicas
                .remove(id, self.partition().partition);
        }
    }
}
