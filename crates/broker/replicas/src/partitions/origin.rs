//! What the state of a log directory at startup says about the logs in it.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::{
    DirectoryAge, HistoryStamp, INCOMPLETE_DIRECTORY, Image, LOST_DIRECTORY, PartitionRegistration,
    StampCheck,
};
use partition_log::{EndPosition, LogDirectory, LogError, PartitionLog, Recovery, RunId};
use types::{
    BrokerEpoch, BrokerId, DirectoryId, Instant, LeaderEpoch, LogVersion, Offset, TopicId,
    TopicPartition,
};

use super::PartitionState;
use super::opening::NewReplica;
use super::substitutes::{Cause, Substitute, Substitutes, UNKNOWN_ORIGINAL, Unopened};
use crate::{PartitionKey, Replicas};

/// Whether a directory of an earlier run is missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum MissingDirectories {
    /// The controller has recorded that one may be.
    Recorded,
    /// The controller confirms that none is.
    RuledOut,
    /// The broker has registered with Kafka or an earlier release, which record neither.
    Unknown,
}

/// Judges a broker's logs by the state of its directories.
pub(crate) struct Origins<'a> {
    pub(super) local: BrokerId,
    pub(super) directories: &'a [Option<LogDirectory>],
    /// The run of newer directories, if the controller knows of any.
    newer_run: Option<RunId>,
    /// The previous run, if the directories were missing in it.
    missed_epoch: Option<BrokerEpoch>,
    missing: MissingDirectories,
    pub(super) image: Arc<Image>,
    substitutes: &'a Substitutes,
}

impl Origins<'_> {
    fn is_absent(&self, id: DirectoryId) -> bool {
        !id.is_reserved() && self.directories.iter().flatten().all(|it| it.id() != id)
    }

    /// Returns whether the directory of the better log is back. An unknown directory counts as back
    /// if `holder` was last used in the run before the substitute was created.
    fn has_original(&self, substitute: &Substitute, holder: &LogDirectory) -> bool {
        match substitute.original {
            Some(UNKNOWN_ORIGINAL) => holder.last_run().map_or(holder.is_imported(), |it| {
                it.broker_epoch == substitute.previous_epoch
            }),
            original => original.is_some_and(|id| !self.is_absent(id)),
        }
    }

    /// Returns the topic ID of a local replica, and its directory in the metadata.
    fn assignment(&self, name: &TopicPartition) -> Option<(TopicId, DirectoryId)> {
        let topic = self.image.topic(name.topic.as_str())?;
        Some((
            topic.id,
            topic.partition(name.partition)?.directory(self.local)?,
        ))
    }

    fn has_missed_run(&self, directory: &LogDirectory) -> bool {
        directory.has_missed_run(self.directories.iter().flatten())
    }

    fn previous_epoch(&self) -> BrokerEpoch {
        let runs = self
            .directories
            .iter()
            .flatten()
            .filter_map(LogDirectory::last_run);
        runs.max().map_or(BrokerEpoch::NONE, |it| it.broker_epoch)
    }

    fn is_older_copy(&self, directory: &LogDirectory) -> bool {
        self.newer_run.is_some_and(|it| directory.may_predate(it))
    }

    /// Returns whether a directory is back after a run on entirely different ones.
    fn was_replaced(&self, directory: &LogDirectory) -> bool {
        let epochs = directory.last_run().zip(self.missed_epoch);
        epochs.is_some_and(|(own, missed)| own.broker_epoch != missed)
            && !self.has_missed_run(directory)
    }

    /// Returns whether the broker may have run without a directory since it last used it.
    pub(super) fn is_stale(&self, directory: &LogDirectory) -> bool {
        self.is_older_copy(directory)
            || self.has_missed_run(directory)
            || self.was_replaced(directory)
    }

    /// Returns whether a newer copy of the log in `holder` may exist.
    pub(crate) fn is_outdated(
        &self,
        holder: &LogDirectory,
        key: PartitionKey,
        assigned: Option<DirectoryId>,
    ) -> bool {
        let awaiting = self
            .substitutes
            .pending(key)
            .filter(|it| it.may_await(holder));
        self.is_older_copy(holder)
            || match awaiting {
                // The holder is older than the original, or stood in for it and then missed a run.
                Some(substitute) => holder.last_run().is_some_and(|it| {
                    it.broker_epoch < substitute.previous_epoch
                        || it.broker_epoch > substitute.previous_epoch
                            && self.has_missed_run(holder)
                }),
                None => {
                    assigned.is_some_and(|it| match it.is_reserved() {
                        true => self.missing == MissingDirectories::Recorded,
                        false => it != INCOMPLETE_DIRECTORY && self.is_absent(it),
                    }) && self.has_missed_run(holder)
                }
            }
    }

    /// Drops the checkpoint entries that a directory has kept from an earlier use, for the logs
    /// that an operator has since moved to it.
    fn forget_stale_checkpoints(&self) {
        // Replaced checkpoints were copied together with the logs.
        let is_affected =
            |it: &&LogDirectory| self.is_stale(it) && !it.restart().has_replaced_files();
        for directory in self.directories.iter().flatten().filter(is_affected) {
            let moved =
                BTreeSet::from_iter(directory.listed_directories().iter().filter_map(|it| {
                    let name = &it.partition;
                    let (topic, assigned) = self.assignment(name)?;
                    directory
                        .has_log_from(name, topic, assigned)
                        .then_some(name)
                }));
            if !moved.is_empty()
                && let Err(error) = directory.forget_logs(&moved)
            {
                tracing::warn!(%error, "cannot remove the old checkpoint entries of moved logs");
            }
        }
    }

    /// Returns the missing directory that may have a better log than `holder`.
    fn missing_directory(
        &self,
        holder: &LogDirectory,
        partition: &PartitionRegistration,
        has_log: bool,
    ) -> Option<DirectoryId> {
        let assigned = partition.directory(self.local)?;
        if !assigned.is_reserved() {
            return self.is_absent(assigned).then_some(assigned);
        }
        let may_be_elsewhere = match self.missing {
            MissingDirectories::Recorded => {
                !has_log
                    || self
                        .newer_run
                        .is_none_or(|it| holder.last_run() != Some(it))
            }
            MissingDirectories::RuledOut => false,
            MissingDirectories::Unknown => !has_log && self.may_lack_directory(assigned),
        };
        (may_be_elsewhere && may_need_replica(partition, self.local)).then_some(UNKNOWN_ORIGINAL)
    }

    /// Returns whether an absent log may be in a missing directory that the metadata does not name.
    /// It may also never have been written.
    fn may_lack_directory(&self, assigned: DirectoryId) -> bool {
        let directories = self.directories.iter().flatten();
        // Kafka and earlier releases do not store the number of directories.
        LogDirectory::lack_one_of_last_run(directories.clone()).unwrap_or_else(|| {
            let is_unused = |it: &LogDirectory| it.last_run().is_none() && !it.is_imported();
            assigned == LOST_DIRECTORY || directories.clone().all(is_unused)
        })
    }

    /// Classifies a log that was just opened in `holder`, and records it if it is a substitute.
    /// Returns why it is one.
    pub(super) fn record(
        &self,
        holder: &LogDirectory,
        new: &NewReplica<'_>,
        (log, recovery): (&mut PartitionLog, &Recovery),
    ) -> Result<Option<Cause>, LogError> {
        let (partition, key) = (new.registration, (new.topic_id, new.name.partition));
        // A start may have ended after it had marked the log, and before it had listed it.
        let is_unlisted = recovery.had_lost_files
            && !log.was_removed()
            && !log.was_displaced()
            && self.substitutes.pending(key).is_none();
        let has_log = log.exists() && !(is_unlisted && log.log_end_offset() == Offset::ZERO);
        let original = self.missing_directory(holder, partition, has_log);
        let is_missing = original.is_some() && (!has_log || recovery.reinstated.is_some());
        if log.exists() && self.has_missed_run(holder) {
            self.substitutes.set_returned(key, true);
        }
        // The ISR and the ELR refer to the log that this one has replaced.
        let is_exchanged = partition.replicas.len() > 1
            && partition.counts_as_complete(self.local)
            && is_former_branch(log, partition);
        if is_exchanged {
            log.record_lost_files()?;
        }
        let cause = if is_missing {
            Some(Cause::MissingDirectory)
        } else if partition.has_leader() && !log.exists() {
            // The replica is new, or can copy its leader's log.
            None
        } else if self.is_restored(holder, key) {
            match log.size_bytes() == 0 && recovery.missing_offsets.is_some() {
                // The backup's own checkpoints show that it is incomplete.
                true => Some(Cause::MissingEnd),
                false => (!log.exists() && !recovery.had_other_topic).then_some(Cause::NotRestored),
            }
        } else if is_exchanged || self.is_older_log(holder, key, partition) {
            Some(Cause::OlderCopy)
        } else {
            let missing = recovery.missing_offsets.as_ref();
            let lacks_end = missing.is_some_and(|it| it.end > log.log_end_offset());
            // A replicated log also keeps its marker while it waits for a repair.
            let awaits_repair =
                partition.replicas != [self.local] && !log.corrupt_ranges().is_empty();
            (lacks_end || is_unlisted && !awaits_repair).then_some(Cause::MissingEnd)
        };
        // Such an original is in use again, or is reported as a stray.
        self.substitutes
            .remove_losses(key, |it| self.has_original(it, holder));
        if cause.is_some() || self.substitutes.pending(key).is_some() {
            let end = holder.end_position(&new.name)?;
            let found = cause.map(|cause| Substitute {
                cause,
                original,
                end,
                end_offset: log.log_end_offset(),
                previous_epoch: self.previous_epoch(),
                is_last_copy: false,
            });
            self.replace_substitute(holder, key, end, found);
            self.substitutes.note_opened();
        }
        self.substitutes.set_unopened(key, None);
        Ok(cause)
    }

    /// Records the origin of a log that cannot be opened. All of its copies are checked, because
    /// the failure may precede the choice of a directory.
    pub(super) fn record_unopened(&self, topic: TopicId, name: &TopicPartition) {
        let key = (topic, name.partition);
        let Some(partition) = self.image.partition(topic, name.partition) else {
            return;
        };
        let holders = Vec::from_iter(
            self.directories
                .iter()
                .flatten()
                .filter(|it| it.has_log(name)),
        );
        let unopened = if holders.iter().any(|it| self.is_restored(it, key)) {
            Some(Unopened::Restored)
        } else {
            let is_older = |it: &&LogDirectory| self.is_older_log(it, key, partition);
            (!holders.is_empty() && holders.iter().all(is_older)).then_some(Unopened::Outdated)
        };
        self.substitutes.set_unopened(key, unopened);
    }

    /// Returns whether a restore was declared since the log in `holder` was last opened.
    pub(super) fn is_restored(&self, holder: &LogDirectory, key: PartitionKey) -> bool {
        is_declared_restored(holder)
            || self.substitutes.unopened(key) == Some(Unopened::Restored)
                && !self.is_older_copy(holder)
    }

    /// Returns whether the broker may have used another copy of the log in `holder` since.
    fn is_older_log(
        &self,
        holder: &LogDirectory,
        key: PartitionKey,
        partition: &PartitionRegistration,
    ) -> bool {
        self.substitutes.unopened(key) == Some(Unopened::Outdated)
            || self.is_outdated(holder, key, partition.directory(self.local))
            // Unlike other partitions, one with a sole replica has not waited for its directory.
            || partition.replicas == [self.local] && self.was_replaced(holder)
    }

    /// Combines what this start has `found` with the entries of earlier runs that still apply.
    fn replace_substitute(
        &self,
        holder: &LogDirectory,
        key: PartitionKey,
        end: EndPosition,
        found: Option<Substitute>,
    ) {
        // A list that began on yet another wrong disk does not name the real original.
        let has_newer_disk = self.directories.iter().flatten().any(|it| {
            self.newer_run.is_some() && it.last_run() == self.newer_run && self.has_missed_run(it)
        });
        let earlier = self
            .substitutes
            .pending(key)
            .filter(|it| !self.has_original(it, holder) && !has_newer_disk)
            .filter(|it| {
                it.original != Some(UNKNOWN_ORIGINAL)
                    || self.missing != MissingDirectories::RuledOut
            });
        let is_same_log = |it: &Substitute| {
            it.is_unchanged(end) && (it.original.is_some() || !self.has_missed_run(holder))
        };
        let pending = match found {
            Some(found) => {
                let first = earlier.filter(|it| it.original.is_some()).unwrap_or(found);
                Some(Substitute {
                    original: first.original,
                    previous_epoch: first.previous_epoch,
                    ..found
                })
            }
            None => earlier.filter(|it| is_same_log(it) && !self.is_restored(holder, key)),
        };
        self.substitutes.set_pending(key, pending);
    }
}

impl Replicas {
    pub(crate) fn origins<'a>(&'a self, directories: &'a [Option<LogDirectory>]) -> Origins<'a> {
        let (local, image) = (self.shared.id, self.shared.image.load());
        let history = image.directory_history(local);
        let missing = if !history.missing_directories.is_empty() {
            MissingDirectories::Recorded
        } else if image.has_recorded_run(local) {
            MissingDirectories::RuledOut
        } else {
            MissingDirectories::Unknown
        };
        Origins {
            missing,
            missed_epoch: (history.age == DirectoryAge::Returned).then_some(history.run),
            local,
            directories,
            newer_run: history.age.newer_epoch().map(|broker_epoch| RunId {
                rollback: image.last_rollback(),
                broker_epoch,
            }),
            substitutes: &self.substitutes,
            image: Arc::clone(&image),
        }
    }

    /// Handles the directories that were restored or out of use. Call this once, before any log is
    /// opened.
    pub fn check_directories(&self, now: Instant, image: &Image) {
        let due = now + self.shared.config.log.initial_task_delay;
        let directories = self.directories.lock();
        self.origins(&directories).forget_stale_checkpoints();
        for directory in directories.iter().flatten() {
            let is_rolled_back = is_rolled_back(directory, image);
            if is_rolled_back {
                directory
                    .removed_replicas()
                    .into_iter()
                    .for_each(|key| self.substitutes.add_move(key));
            }
            let keeps_deleted_topics = image.has_unaccepted_rollback();
            let resumed = directory.resume_deletions(is_rolled_back, keeps_deleted_topics, due);
            if let Err(error) = resumed {
                tracing::error!(%error, "cannot keep the logs of restored topics");
            }
        }
        drop(directories);
        self.keep_undeleted_logs(image);
    }

    /// Keeps the logs of the topics that were deleted shortly before a rollback was reported.
    pub(super) fn cancel_topic_deletions(&self) {
        for directory in self.directories.lock().iter().flatten() {
            if let Err(error) = directory.cancel_topic_deletions() {
                tracing::error!(%error, "cannot keep the logs of deleted topics");
            }
        }
    }

    /// Keeps the logs of the deleted topics that are back in `image`. Call this before they are
    /// opened.
    pub(super) fn keep_undeleted_logs(&self, image: &Image) {
        let mut undeleted = BTreeSet::new();
        for directory in self.directories.lock().iter().flatten() {
            match directory.keep_undeleted_strays(|id| image.topics().by_id(id).is_some()) {
                Ok(strays) => undeleted.extend(strays.into_iter().map(|it| it.name.topic)),
                Err(error) => tracing::error!(%error, "cannot keep the logs of restored topics"),
            }
        }
        for topic in undeleted {
            tracing::warn!(%topic,
                "a restore has undone the deletion of a topic: keeping its logs");
        }
    }
}

impl PartitionState {
    /// Marks a log whose directory is missing as lost if an election may rely on it. Marking
    /// all of them would cost several flushes per partition after every replacement of a disk.
    pub(crate) fn check_missing_directory(
        &mut self,
        local: BrokerId,
        partition: &PartitionRegistration,
    ) -> Result<(), LogError> {
        if !self.lacks_directory {
            return Ok(());
        }
        if self.checked_leader.is_some()
            || self.replica.leader().is_some()
            || partition.replicas == [local]
        {
            self.lacks_directory = false;
        } else if may_need_replica(partition, local) {
            self.lacks_directory = false;
            self.log.record_lost_files()?;
        }
        Ok(())
    }

    /// Returns whether a log that is being compared may lack flushed records, for which the
    /// election should wait.
    pub(crate) fn may_lack_flushed_records(&self) -> bool {
        self.log.was_removed() || self.lacks_records() && !self.log.was_displaced()
    }
}

/// Returns whether an election may rely on the log of a starting broker. Such a broker is in the
/// ISR of a leader only if the partition is new.
fn may_need_replica(partition: &PartitionRegistration, local: BrokerId) -> bool {
    !partition.has_leader() || partition.eligible_leaders.contains(&local)
}

/// Returns whether a log has records that the latest branch of its partition lacks.
pub(super) fn is_former_branch(log: &mut PartitionLog, partition: &PartitionRegistration) -> bool {
    let branches = &partition.branches;
    !branches.is_empty()
        && !log.is_incomplete()
        && branches.latest().epoch == partition.branch_epoch()
        && log.read_last_epoch().is_ok_and(|epoch| {
            epoch >= LeaderEpoch(0) && log.log_end_offset() > branches.fork(LogVersion::at(epoch))
        })
}

/// Returns whether the operator ran `cluster declare-restore` before this start.
fn is_declared_restored(directory: &LogDirectory) -> bool {
    directory
        .initial_history_stamp()
        .is_some_and(HistoryStamp::declares_restore)
}

/// Returns the history stamp that a directory had at startup.
#[must_use]
pub fn initial_stamp(directory: &LogDirectory) -> Option<HistoryStamp> {
    HistoryStamp::parse(directory.initial_history_stamp()?)
}

/// Returns whether `image` may lack changes that were applied to the directory before this start.
pub(super) fn is_rolled_back(directory: &LogDirectory, image: &Image) -> bool {
    let stamp = initial_stamp(directory);
    stamp.is_some_and(|it| image.check_stamp(it) != StampCheck::Contained)
        || stamp.map_or(LeaderEpoch(0), |it| it.rollback) != image.last_rollback()
}
