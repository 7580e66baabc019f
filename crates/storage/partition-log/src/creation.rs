//! Creates the directory of a log, which has none until it needs one.

use environment::OpenMode;

use crate::environment::LogState;
use crate::error::{IoContext as _, LogError};
use crate::log::PartitionLog;
use crate::names::{LOST_FILES_MARKER, PARTITION_METADATA};
use crate::text_files;

impl PartitionLog {
    /// Creates the partition directory if necessary. The topic ID is made durable first, so that no
    /// record ever exists without one.
    pub fn ensure_directory(&mut self) -> Result<(), LogError> {
        if self.exists {
            return Ok(());
        }
        self.protect_files(&self.files.sizes_on_disk()?)?;
        if self.has_lost_files() {
            // The marker must precede all other files, and the removal of the checkpoint entries.
            self.files.create_directory()?;
            self.write_marker(LOST_FILES_MARKER)?;
        }
        // Do not inherit the checkpoint entries of an earlier log with the same name.
        self.files
            .environment
            .forget_checkpoints(&self.files.partition)?;
        self.files.create_directory()?;
        match self.topic_id.filter(|_| self.is_in_new_logs_file()) {
            Some(topic_id) => {
                let path = self.files.path(PARTITION_METADATA);
                self.files
                    .disk()
                    .open(&path, OpenMode::Truncate)
                    .and_then(|file| {
                        file.write_all_at(&[&text_files::write_partition_metadata(topic_id)], 0)
                    })
                    .context(|| format!("writing {}", path.display()))?;
                self.flush_state.topic_id_unflushed = true;
                self.identify_copy();
            }
            None => self.write_topic_id()?,
        }
        self.ensure_owner_marker(&[])?;
        self.exists = true;
        self.flush_state.directory_changed = true;
        self.flush_state.parent_changed = true;
        self.publish_state(LogState::Open);
        Ok(())
    }

    /// Returns whether the topic ID is durable in `.highwater-new-logs`, so that
    /// `partition.metadata` can be restored after a machine crash.
    pub(crate) fn is_in_new_logs_file(&self) -> bool {
        let new_logs = &self.files.environment.new_logs;
        self.topic_id
            .is_some_and(|topic_id| new_logs.contains(&self.files.partition, topic_id))
    }

    /// Writes and flushes `partition.metadata`. It must be durable before any record, so that a
    /// recreated topic of the same name cannot adopt this log.
    pub(crate) fn write_topic_id(&mut self) -> Result<(), LogError> {
        let Some(topic_id) = self.topic_id else {
            return Ok(());
        };
        let path = self.files.path(PARTITION_METADATA);
        let content = text_files::write_partition_metadata(topic_id);
        let write = || {
            let file = self.files.disk().open(&path, OpenMode::Truncate)?;
            file.write_all_at(&[&content], 0)?;
            file.sync_data()?;
            self.files.disk().sync_dir(&self.files.directory())
        };
        let written = write().context(|| format!("writing {}", path.display()));
        self.identify_copy();
        written
    }
}
