//! Records the topic IDs of new logs in one file, so that creating many logs takes one flush
//! instead of two per log.
//!
//! A log's topic ID must be durable before its records. Otherwise a recreated topic of the same
//! name could adopt them after a machine crash. For a log listed here, `partition.metadata` is
//! flushed only with the first records, and startup restores it if a crash lost it.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::Path;
use std::sync::Arc;

use environment::{Disk, File, OpenMode};
use fail_stop::{Mutex, MutexGuard};
use types::{PartitionIndex, TopicId, TopicName, TopicPartition};

use super::restart::Restart;
use super::{DirectoryHandle, read_if_present};
use crate::error::{IoContext, LogError};
use crate::files::allow_missing;
use crate::names::PARTITION_METADATA;
use crate::{owner_marker, text_files};

const NEW_LOGS_FILE: &str = ".highwater-new-logs";

/// The logs listed in the file. The lock is held while the file is written, and no other lock is
/// taken meanwhile.
#[derive(Debug, Default)]
pub(crate) struct NewLogs {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Opened on the first write.
    file: Option<Arc<dyn File>>,
    topic_ids: BTreeMap<TopicPartition, TopicId>,
}

impl DirectoryHandle {
    /// Durably records the topic IDs of logs that are about to be created (blocking), so that they
    /// need no individual flushes. If this fails, each log flushes its own topic ID.
    pub fn register_new_logs(&self, logs: &[(TopicPartition, TopicId)]) -> Result<(), LogError> {
        let (disk, path) = (self.disk(), self.path());
        let written = self.environment.new_logs.state().write(disk, path, logs);
        written.context(|| format!("writing {}", path.join(NEW_LOGS_FILE).display()))
    }
}

impl NewLogs {
    /// Processes the file left by the previous run. After a machine crash, restores lost
    /// `partition.metadata` files. After a warm restart, keeps the entries, because those files may
    /// still be unflushed.
    pub(super) fn load(disk: &dyn Disk, path: &Path, restart: Restart) -> Result<Self, LogError> {
        let file = path.join(NEW_LOGS_FILE);
        let Some(content) = read_if_present(disk, &file)? else {
            return Ok(Self::default());
        };
        let listed_logs = parse_topic_ids(&content);
        if restart.is_warm() {
            let state = State {
                file: None,
                topic_ids: listed_logs,
            };
            return Ok(Self {
                state: Mutex::new(state),
            });
        }
        if restart.may_have_lost_writes() {
            for (partition, id) in &listed_logs {
                restore_partition_metadata(disk, &path.join(partition.to_string()), *id)?;
            }
        }
        allow_missing(disk.remove_file(&file))
            .context(|| format!("removing {}", file.display()))?;
        Ok(Self::default())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Returns whether the partition is listed with this topic ID.
    pub(crate) fn contains(&self, partition: &TopicPartition, topic_id: TopicId) -> bool {
        self.state().topic_ids.get(partition) == Some(&topic_id)
    }
}

impl State {
    fn write(
        &mut self,
        disk: &dyn Disk,
        path: &Path,
        logs: &[(TopicPartition, TopicId)],
    ) -> io::Result<()> {
        let has_different_id = |(log, id): &(TopicPartition, TopicId)| {
            self.topic_ids
                .get(log)
                .is_some_and(|listed_id| listed_id != id)
        };
        // Make the rename of the previous topic's directory durable, so that it cannot reappear
        // under the new topic ID.
        if logs.iter().any(has_different_id) {
            disk.sync_dir(path)?;
        }
        let (file, is_new) = match &self.file {
            Some(file) => (Arc::clone(file), false),
            None => (
                disk.open(&path.join(NEW_LOGS_FILE), OpenMode::Create)?,
                true,
            ),
        };
        let mut lines = String::new();
        for (log, id) in logs {
            // Writing to a string cannot fail.
            let _ = writeln!(lines, "{} {} {id}", log.topic, log.partition);
        }
        file.write_all_at(&[lines.as_bytes()], file.len()?)?;
        file.sync_data()?;
        if is_new {
            disk.sync_dir(path)?;
        }
        self.file = Some(file);
        self.topic_ids.extend(logs.iter().cloned());
        Ok(())
    }
}

/// Parses the file. The last line for a partition wins, and a truncated line is ignored.
pub(super) fn parse_topic_ids(content: &[u8]) -> BTreeMap<TopicPartition, TopicId> {
    let text = String::from_utf8_lossy(content);
    let complete_lines = text
        .split_inclusive('\n')
        .filter(|line| line.ends_with('\n'));
    let parse = |line: &str| {
        let mut words = line.split_whitespace();
        let partition = TopicPartition {
            topic: TopicName::new(words.next()?).ok()?,
            partition: PartitionIndex(words.next()?.parse().ok()?),
        };
        Some((partition, words.next()?.parse().ok()?))
    };
    complete_lines.filter_map(parse).collect()
}

/// Restores a log's `partition.metadata` if it is missing or corrupt.
fn restore_partition_metadata(
    disk: &dyn Disk,
    directory: &Path,
    id: TopicId,
) -> Result<(), LogError> {
    let path = directory.join(PARTITION_METADATA);
    let content = read_if_present(disk, &path)?;
    let is_lost =
        content.is_none_or(|content| text_files::read_partition_metadata(&content).is_none());
    if !is_lost || !disk.exists(directory) {
        return Ok(());
    }
    owner_marker::remove_markers(disk, directory)
        .and_then(|()| disk.write_atomically(&path, &text_files::write_partition_metadata(id)))
        .context(|| format!("writing {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_complete_line_for_partition_wins() {
        let partition = |partition| TopicPartition {
            topic: TopicName::trusted("t"),
            partition: PartitionIndex(partition),
        };
        let (one, two) = (TopicId::from_u128(1), TopicId::from_u128(2));
        let text = format!(
            "t 0 {one}\nt 1 {one}\nt 0 {two}\nt 1 {}",
            &two.to_string()[..9]
        );
        let expected = BTreeMap::from([(partition(0), two), (partition(1), one)]);
        assert_eq!(parse_topic_ids(text.as_bytes()), expected);
        assert_eq!(parse_topic_ids(b"t x y\n\n\xff 0 1\n"), BTreeMap::new());
    }
}
