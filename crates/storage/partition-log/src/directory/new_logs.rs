//! Whose the newest logs of a directory are, in one file: so many logs are made with one flush, and not with two for each.
//!
//! A log's own directory has to say whose it is before anything else is in there, also after a crash of the machine: a topic that
//! is made again under the same name must not find the records of the one before. Of a log that is named here that file is flushed
//! with the first records, and a start after a crash writes it again where it is lost.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use environment::{Disk, File, OpenMode};
use types::{PartitionIndex, TopicId, TopicName, TopicPartition};

use super::restart::Restart;
use super::{DirectoryHandle, read_if_present};
use crate::error::{Doing, LogError};
use crate::files::allow_missing;
use crate::names::PARTITION_METADATA;
use crate::text;

const FILE: &str = ".highwater-new-logs";

/// The logs that are named. A leaf lock; the file is written under it.
#[derive(Debug, Default)]
pub(crate) struct NewLogs {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Opened with the first name.
    file: Option<Arc<dyn File>>,
    named: BTreeMap<TopicPartition, TopicId>,
}

impl DirectoryHandle {
    /// Durably records the topic ids of logs that are about to be created (blocking), so that
    /// creating them needs no flush for each.
    ///
    /// # Errors
    /// The disk failed or is full. Each log then flushes its own topic id.
    pub fn name_new_logs(&self, logs: &[(TopicPartition, TopicId)]) -> Result<(), LogError> {
        let (disk, path) = (self.disk(), self.path());
        let written = self.environment.new_logs.state().write(disk, path, logs);
        written.doing(|| format!("writing {}", path.join(FILE).display()))
    }
}

impl NewLogs {
    /// What an earlier run has left. After a crash of the machine it is used up at once; after one of the process alone, files may
    /// still wait for their flush.
    pub(super) fn find(disk: &dyn Disk, path: &Path, restart: Restart) -> Result<Self, LogError> {
        let file = path.join(FILE);
        let Some(content) = read_if_present(disk, &file)? else {
            return Ok(Self::default());
        };
        let named = read(&content);
        if matches!(restart, Restart::Warm { .. }) {
            let state = State { file: None, named };
            return Ok(Self {
                state: Mutex::new(state),
            });
        }
        if restart == Restart::Unclean {
            for (partition, id) in &named {
                write_if_lost(disk, &path.join(partition.to_string()), *id)?;
            }
        }
        allow_missing(disk.remove_file(&file)).doing(|| format!("removing {}", file.display()))?;
        Ok(Self::default())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a log is named here as that of a topic.
    pub(crate) fn holds(&self, partition: &TopicPartition, topic_id: TopicId) -> bool {
        self.state().named.get(partition) == Some(&topic_id)
    }
}

impl State {
    fn write(
        &mut self,
        disk: &dyn Disk,
        path: &Path,
        logs: &[(TopicPartition, TopicId)],
    ) -> io::Result<()> {
        let is_other = |(log, id): &(TopicPartition, TopicId)| {
            self.named.get(log).is_some_and(|known| known != id)
        };
        // The directory of the one before has another name by now, and is not to come back under this one.
        if logs.iter().any(is_other) {
            disk.sync_dir(path)?;
        }
        let (file, is_new) = match &self.file {
            Some(file) => (Arc::clone(file), false),
            None => (disk.open(&path.join(FILE), OpenMode::Create)?, true),
        };
        let mut lines = String::new();
        for (log, id) in logs {
            // Writing into a string does not fail.
            let _ = writeln!(lines, "{} {} {id}", log.topic, log.partition);
        }
        file.write_all_at(&[lines.as_bytes()], file.len()?)?;
        file.sync_data()?;
        if is_new {
            disk.sync_dir(path)?;
        }
        self.file = Some(file);
        self.named.extend(logs.iter().cloned());
        Ok(())
    }
}

/// The last line of a partition counts. A line that was cut short names nobody.
fn read(content: &[u8]) -> BTreeMap<TopicPartition, TopicId> {
    let text = String::from_utf8_lossy(content);
    let whole = text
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
    whole.filter_map(parse).collect()
}

/// Says in the directory of a log whose it is, if it does not.
fn write_if_lost(disk: &dyn Disk, directory: &Path, id: TopicId) -> Result<(), LogError> {
    let path = directory.join(PARTITION_METADATA);
    let there = read_if_present(disk, &path)?;
    let is_lost = there.is_none_or(|there| text::read_partition_metadata(&there).is_none());
    if !is_lost || !disk.exists(directory) {
        return Ok(());
    }
    disk.write_atomically(&path, &text::write_partition_metadata(id))
        .doing(|| format!("writing {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_whole_line_of_a_partition_counts() {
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
        assert_eq!(read(text.as_bytes()), expected);
        assert_eq!(read(b"t x y\n\n\xff 0 1\n"), BTreeMap::new());
    }
}
