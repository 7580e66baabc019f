//! The `owner.TOPIC_ID.INDEX` marker, which names the partition that a directory was created for.
//!
//! Kafka's `partition.metadata` has only the topic ID, so it does not reveal the directory of
//! another partition of the same topic. The marker is an empty file, and needs no flush: a log
//! without one gets it when it is next opened.

use environment::Entry;
use types::{PartitionIndex, Timestamp, TopicId};

use crate::directory::strays::{StrayReason, mark_stray};
use crate::error::LogError;
use crate::log::PartitionLog;

pub(crate) const PREFIX: &str = "owner.";

/// Returns the partitions of a topic that have a marker in `entries`. Markers of other topics do
/// not count, because operators remove `partition.metadata` to let another topic adopt a log.
fn owners(entries: &[Entry], topic_id: TopicId) -> impl Iterator<Item = PartitionIndex> {
    entries.iter().filter_map(move |entry| {
        let (id, index) = entry.name.strip_prefix(PREFIX)?.split_once('.')?;
        let index = PartitionIndex(index.parse().ok()?);
        (id.parse().ok() == Some(topic_id)).then_some(index)
    })
}

impl PartitionLog {
    /// Marks the log's directory as stray if `entries` has the marker of another partition, and
    /// returns that partition.
    pub(crate) fn set_aside_if_foreign(
        &self,
        entries: &[Entry],
        now: Timestamp,
    ) -> Result<Option<PartitionIndex>, LogError> {
        let Some(topic_id) = self.topic_id else {
            return Ok(None);
        };
        let (environment, name) = (&self.files.environment, &self.files.partition);
        let foreign = owners(entries, topic_id).find(|it| *it != name.partition);
        if foreign.is_some() {
            mark_stray(environment, name, topic_id, StrayReason::Foreign, now)?;
        }
        Ok(foreign)
    }

    /// Creates the marker, unless it is among `entries`.
    pub(crate) fn ensure_owner_marker(&self, entries: &[Entry]) -> Result<(), LogError> {
        let is_missing = |id: &TopicId| owners(entries, *id).next().is_none();
        let Some(topic_id) = self.topic_id.filter(is_missing) else {
            return Ok(());
        };
        if self.files.is_metadata_log() {
            return Ok(());
        }
        let index = self.files.partition.partition;
        self.create_empty_marker(&format!("{PREFIX}{topic_id}.{index}"))
            .map(drop)
    }
}
