//! Opens the logs of a directory, and deletes those that cannot be opened.

use std::sync::Arc;

use types::{Instant, Now, Offset, TopicId, TopicPartition};

use super::strays::{StrayReason, mark_stray};
use super::{LogDirectory, Restart, delete_log_directory};
use crate::config::LogConfig;
use crate::error::LogError;
use crate::expectation::ExpectedLog;
use crate::files::LogFiles;
use crate::log::PartitionLog;
use crate::names::CHANGED_FILES_MARKER;
use crate::owner_marker::{ForeignOwner, other_owner};
use crate::recovery::Recovery;

impl LogDirectory {
    /// Opens a partition's log, and recovers it after an unclean shutdown. A new log has no
    /// directory until the first append. An existing directory with a different topic ID is marked
    /// as stray first, and an [unassigned](StrayReason::Unassigned) one with this ID is put back
    /// unless it would have to follow a leader that may have other records.
    ///
    /// Fails on an I/O error, or if the files on disk are inconsistent.
    pub fn open_log<'a>(
        &self,
        partition: &TopicPartition,
        expected: impl Into<ExpectedLog<'a>>,
        config: Arc<LogConfig>,
        now: Now,
    ) -> Result<(PartitionLog, Recovery), LogError> {
        let mut expected = expected.into();
        let last_id = self.last_topic_id(partition);
        expected.end_min = expected
            .end_min
            .max(self.expected_end(partition, expected.topic_id));
        let found_id = self.topic_id_of(partition)?;

        // If the checkpoints describe this topic, its log is lost even if another's is here.
        let had_records = last_id == expected.topic_id && expected.end_min > Offset::ZERO;
        let mut had_other_topic = false;
        let (mut stored_id, mut reinstated) = (found_id, None);
        if let Some(topic_id) = expected.topic_id.filter(|id| found_id != Some(*id)) {
            if let Some(found) = found_id {
                let path = self.path().join(partition.to_string());
                let (owner, reason) = match other_owner(self.disk(), &path, found)? {
                    Some(owner) => (owner, StrayReason::Foreign),
                    None => (found, StrayReason::Unassigned),
                };
                mark_stray(&self.environment, partition, owner, reason, now)?;
                had_other_topic = owner != topic_id && !had_records;
            }
            reinstated = self.reinstate_stray(partition, topic_id, expected, found_id)?;
            stored_id = reinstated.as_ref().and_then(|it| it.topic_id);
            if had_other_topic && reinstated.is_some() {
                // The checkpoints describe the other topic's log.
                expected.end_min = Offset::ZERO;
            }
        }
        let restart = reinstated
            .as_ref()
            .map_or(self.restart, |_| Restart::Unclean);
        expected.topic_id = expected.topic_id.or(stored_id);
        let environment = Arc::clone(&self.environment);
        let (mut log, mut recovery) =
            PartitionLog::open(environment, partition, expected, config, restart, now)?;
        if log.exists() && stored_id.is_none() {
            // The log was written by a Kafka version without topic IDs.
            log.write_topic_id()?;
        }
        recovery.reinstated = reinstated;
        recovery.had_other_topic = had_other_topic
            || !had_records && matches!(recovery.foreign_owner, Some(ForeignOwner::Topic(_)));
        if recovery.had_other_topic {
            // The checkpoints may describe a deleted topic of the same name.
            recovery.missing_offsets = None;
            log.record_displacement()?;
        }
        self.forget_expected_end(partition);
        Ok((log, recovery))
    }

    /// Returns whether a log that is not open has segments of another one, or cannot be checked for
    /// them. Marks such a log, so that it does not expire as a stray (blocking).
    pub fn protect_unopened_log(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        config: Arc<LogConfig>,
        now: Now,
    ) -> Result<bool, LogError> {
        let files = LogFiles::new(Arc::clone(&self.environment), partition.clone());
        let mut log = PartitionLog::without_directory(files, config, Some(topic_id));
        let may_be_foreign = log.has_foreign_files(now).unwrap_or(true);
        if may_be_foreign {
            log.files.write_atomically(CHANGED_FILES_MARKER, &[])?;
        }
        Ok(may_be_foreign)
    }

    /// Like [`PartitionLog::delete`], for a log that is not open. Its files are removed at `due`.
    pub fn delete_unopened_log(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        due: Instant,
    ) -> Result<(), LogError> {
        delete_log_directory(&self.environment, partition, topic_id, due)
    }

    /// Like [`LogDirectory::open_log`], but for the metadata log. The controller closes this log
    /// after the broker has closed the directory, so it may still be open at a clean shutdown. It
    /// is therefore scanned from its recovery point at every startup.
    pub fn open_metadata_log(
        &self,
        partition: &TopicPartition,
        expected: ExpectedLog<'_>,
        config: Arc<LogConfig>,
        now: Now,
    ) -> Result<(PartitionLog, Recovery), LogError> {
        let environment = Arc::clone(&self.environment);
        environment.set_metadata_partition(partition);
        let restart = match self.restart {
            Restart::Clean { .. } | Restart::Replaced { .. } | Restart::Copied => Restart::Unclean,
            other_restart => other_restart,
        };
        PartitionLog::open(environment, partition, expected, config, restart, now)
    }
}
