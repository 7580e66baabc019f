//! Records the topic to which each entry of the checkpoints belongs. Kafka's files have only names.
//!
//! A partition directory with an unexpected topic ID is harmless if the topic was recreated. If the
//! checkpoints describe the expected topic, that topic's log is lost.

use types::{TopicId, TopicPartition};

use super::new_logs::parse_topic_ids;
use super::{LogDirectory, read_if_present};
use crate::environment::DirectoryState;
use crate::error::{IoContext as _, LogError, allow_shortage};

const TOPIC_IDS_FILE: &str = "highwater-topic-id-checkpoint";

impl LogDirectory {
    /// Returns the topic that a partition's log belonged to when it was last open, if known.
    #[must_use]
    pub fn last_topic_id(&self, partition: &TopicPartition) -> Option<TopicId> {
        let state = &self.environment;
        state
            .recent_logs
            .get(partition)
            .or(state.log_offsets(partition).topic_id)
    }
}

impl DirectoryState {
    pub(super) fn load_topic_ids(&self) -> Result<(), LogError> {
        let content = read_if_present(&**self.file_cache.disk(), &self.path.join(TOPIC_IDS_FILE))?;
        for (partition, id) in parse_topic_ids(&content.unwrap_or_default()) {
            self.checkpoints
                .update_offsets(&partition, |it| it.topic_id = Some(id));
        }
        Ok(())
    }

    /// Replaces the file if a log has been added (blocking). After a shortage of resources, the
    /// next checkpoint tries again.
    pub(crate) fn write_topic_ids(&self) -> Result<(), LogError> {
        let mut written = self.checkpoints.written_topic_ids.lock();
        let Some((version, lines)) = self.checkpoints.topic_ids_after(*written) else {
            return Ok(());
        };
        let path = self.path.join(TOPIC_IDS_FILE);
        let result = self
            .file_cache
            .disk()
            .write_atomically(&path, lines.as_bytes());
        if allow_shortage(result.context(|| format!("writing {}", path.display())))?.is_some() {
            *written = version;
        }
        Ok(())
    }
}
