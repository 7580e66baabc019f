//! Gives a partition's directory a suffix such as `-delete`.

use std::path::PathBuf;

use types::{Instant, TopicId, TopicPartition};

use crate::environment::DirectoryState;
use crate::error::{IoContext as _, LogError};
use crate::names::{DirectoryKind, marked_directory_name};

/// Renames a partition's directory with the suffix for `kind`, and returns the new path.
pub(crate) fn rename_partition_directory(
    environment: &DirectoryState,
    partition: &TopicPartition,
    topic_id: TopicId,
    kind: DirectoryKind,
) -> Result<PathBuf, LogError> {
    let disk = &**environment.file_cache.disk();
    let from = environment.path.join(partition.to_string());
    let to = unused_marked_path(environment, partition, topic_id, kind);
    disk.rename(&from, &to)
        .context(|| format!("renaming {}", from.display()))?;
    environment.forget_log(partition);
    Ok(to)
}

/// Renames a partition's directory to `-delete`, and schedules its removal without a delay.
pub(super) fn delete_partition_directory(
    environment: &DirectoryState,
    partition: &TopicPartition,
    topic_id: TopicId,
) -> Result<(), LogError> {
    let path = rename_partition_directory(environment, partition, topic_id, DirectoryKind::Delete)?;
    environment.schedule_removal(path, Instant(0));
    Ok(())
}

pub(super) fn unused_marked_path(
    environment: &DirectoryState,
    partition: &TopicPartition,
    topic_id: TopicId,
    kind: DirectoryKind,
) -> PathBuf {
    let mut number = u128::from_be_bytes(topic_id.0);
    loop {
        let name = marked_directory_name(partition, &format!("{number:032x}"), kind);
        let path = environment.path.join(name);
        if !environment.file_cache.disk().exists(&path) {
            return path;
        }
        number = number.wrapping_add(1);
    }
}
