//! Lists the logs whose first records no checkpoint covers yet.
//!
//! If the directory of such a log is removed after a kill, nothing else shows that it had records.
//! The list is not flushed, because after a machine crash no log counts as complete anyway.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use environment::{Disk, OpenMode};
use fail_stop::Mutex;
use types::{TopicId, TopicPartition};

use super::new_logs::parse_topic_ids;
use super::{Restart, read_if_present};
use crate::environment::DirectoryState;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::files::allow_missing;
use crate::log::PartitionLog;

const RECENT_LOGS_FILE: &str = ".highwater-recent-logs";

#[derive(Debug, Default)]
pub(crate) struct RecentLogs {
    /// The entries of the previous run whose logs have not been opened. A leaf lock.
    expected: Mutex<BTreeMap<TopicPartition, TopicId>>,
    /// A leaf lock, which is held while the file is written.
    file: Mutex<Content>,
}

#[derive(Debug, Default)]
struct Content {
    bytes: Vec<u8>,
    /// The length of the lines that the next checkpoint covers.
    covered: usize,
    /// The length of the lines that are in the file.
    written: usize,
}

impl RecentLogs {
    pub(super) fn load(
        disk: &dyn Disk,
        directory: &Path,
        restart: Restart,
    ) -> Result<Self, LogError> {
        let path = directory.join(RECENT_LOGS_FILE);
        let Some(bytes) = read_if_present(disk, &path)? else {
            return Ok(Self::default());
        };
        if !restart.is_warm() {
            disk.remove_file(&path)
                .context(|| format!("removing {}", path.display()))?;
            return Ok(Self::default());
        }
        Ok(Self {
            expected: Mutex::new(parse_topic_ids(&bytes)),
            file: Mutex::new(Content {
                written: bytes.len(),
                bytes,
                covered: 0,
            }),
        })
    }

    /// Returns the topic ID in a partition's entry of the previous run.
    pub(super) fn get(&self, partition: &TopicPartition) -> Option<TopicId> {
        self.expected.lock().get(partition).copied()
    }

    /// Removes a partition's entry of the previous run.
    pub(super) fn remove(&self, partition: &TopicPartition) {
        self.expected.lock().remove(partition);
    }

    /// Forgets the entries of the previous run, except those of the logs that `may_be_opened`.
    pub(super) fn forget_expected(&self, may_be_opened: impl Fn(&TopicPartition) -> bool) {
        self.expected
            .lock()
            .retain(|partition, _| may_be_opened(partition));
    }
}

impl PartitionLog {
    /// Lists a log whose end offset has just risen above 0.
    pub(crate) fn list_as_recent(&self) {
        self.append_recent_entry(self.topic_id.unwrap_or_default());
    }

    /// Cancels the entry of a log that is about to be emptied, or to leave this log directory.
    pub(crate) fn unlist_as_recent(&self) {
        self.append_recent_entry(TopicId::ZERO);
    }

    /// The log is correct without the entry, so the next checkpoint is left to report an error.
    fn append_recent_entry(&self, id: TopicId) {
        if self.files.is_metadata_log() {
            return;
        }
        let (environment, log) = (&self.files.environment, self.partition());
        let Content { bytes, written, .. } = &mut *environment.recent_logs.file.lock();
        bytes.extend(format!("{} {} {id}\n", log.topic, log.partition).bytes());
        let _ = environment.change_recent_logs(|disk, path| {
            disk.open(path, OpenMode::Create)?
                .write_all_at(&[&bytes[*written..]], *written as u64)?;
            *written = bytes.len();
            Ok(())
        });
    }
}

impl DirectoryState {
    /// Drops the entries that preceded the checkpoint that has just been written.
    pub(crate) fn trim_recent_logs(&self) -> Result<(), LogError> {
        if !self.recent_logs.expected.lock().is_empty() {
            return Ok(());
        }
        let Content {
            bytes,
            covered,
            written,
        } = &mut *self.recent_logs.file.lock();
        let dropped = *covered;
        *bytes = bytes.split_off(dropped);
        *covered = bytes.len();
        if dropped == 0 {
            return Ok(());
        }
        *written = 0;
        self.change_recent_logs(|disk, path| {
            if bytes.is_empty() {
                return allow_missing(disk.remove_file(path));
            }
            let file = disk.open(path, OpenMode::Create)?;
            file.write_all_at(&[bytes], 0)?;
            file.set_len(bytes.len() as u64)?;
            *written = bytes.len();
            Ok(())
        })
    }

    /// A lack of space or file descriptors is not an error.
    fn change_recent_logs(
        &self,
        change: impl FnOnce(&dyn Disk, &Path) -> io::Result<()>,
    ) -> Result<(), LogError> {
        let path = self.path.join(RECENT_LOGS_FILE);
        allow_shortage(
            change(&**self.file_cache.disk(), &path)
                .context(|| format!("writing {}", path.display())),
        )
        .map(drop)
    }
}
