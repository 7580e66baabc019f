//! The text format of a set of partitions: a header, and one line `TOPIC_ID PARTITION` each.

use std::collections::BTreeSet;
use std::path::Path;

use environment::Disk;
use types::{PartitionIndex, TopicId};

use super::read_if_present;
use crate::error::LogError;

pub(super) type Partitions = BTreeSet<(TopicId, PartitionIndex)>;

/// Reads the complete lines of a file. A missing file, or one with another header, has none.
pub(super) fn read(disk: &dyn Disk, path: &Path, header: &str) -> Result<Partitions, LogError> {
    let content = read_if_present(disk, path)?;
    let text = String::from_utf8_lossy(content.as_deref().unwrap_or_default());
    let lines = text
        .strip_prefix(header)
        .unwrap_or_default()
        .split_inclusive('\n');
    let partitions = lines.filter_map(|line| {
        let (topic, index) = line.strip_suffix('\n')?.split_once(' ')?;
        Some((topic.parse().ok()?, PartitionIndex(index.parse().ok()?)))
    });
    Ok(partitions.collect())
}

pub(super) fn encode(header: &str, partitions: &Partitions) -> String {
    let mut text = header.to_owned();
    text.extend(
        partitions
            .iter()
            .map(|(topic, index)| format!("{topic} {index}\n")),
    );
    text
}
