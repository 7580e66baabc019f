//! Opens the logs of the replicas that the metadata assigns to this broker.
//!
//! Existing logs are opened in parallel. The caller blocks until all threads have finished, so no
//! other background work overlaps with them.

use std::cell::LazyCell;
use std::sync::Arc;

use metadata::{Delta, Image, PartitionRegistration, Topic};
use partition_log::{
    EndPolicy, ExpectedLog, ImportedGap, LogDirectory, LogError, PartitionLog, Recovery,
};
use replica_core::{Replica, ReplicaOffsets};
use types::{Now, Offset, PartitionIndex, TopicId, TopicName, TopicPartition};

use super::origin::Origins;
use super::substitutes::Cause;
use super::transactions::log_open_transactions;
use super::{HostedPartition, PartitionSettings};
use crate::Replicas;
use crate::disks::checkpoints::on_checkpoint_error;
use crate::disks::directories::HostingError;
use crate::reports::directory_assignments::LeadershipBlock;
use crate::runtime::context::Context;

/// Number of logs that are opened together. It limits the time for which the directories are
/// locked, and the memory for logs that are not hosted yet.
const LOGS_PER_BATCH: usize = 1024;

/// A replica that is about to be hosted.
pub(super) struct NewReplica<'a> {
    pub(super) topic_id: TopicId,
    pub(super) name: TopicPartition,
    pub(super) registration: &'a Arc<PartitionRegistration>,
    pub(super) settings: PartitionSettings,
}

#[derive(Clone, Copy)]
struct Location {
    /// Index of the log directory.
    directory: usize,
    /// Whether an interrupted move may have left newer records elsewhere.
    may_lack_records: bool,
}

struct OpenedLog {
    log: Box<PartitionLog>,
    high_watermark: Offset,
    /// Why the log is a substitute.
    cause: Option<Cause>,
    /// Whether the log is empty, has lost files, is corrupt, or has gaps that nothing can verify.
    may_lack_records: bool,
}

impl Replicas {
    /// Hosts the replicas in `delta` that are assigned to this broker and not hosted yet,
    /// except those that stay deferred.
    pub(super) fn host_new_replicas(&self, cx: &mut Context<'_>, image: &Image, delta: &Delta) {
        let (existing, new): (Vec<_>, Vec<_>) = (self.find_new_replicas(image, delta).into_iter())
            .partition(|replica| self.had_log(&replica.name));
        self.host_in_parallel(cx, &existing);
        // The directory of a new log depends on the number of replicas that are already hosted.
        for replica in &new {
            if let Err(error) = self.host_replica(cx.now, replica) {
                self.on_hosting_error(replica.topic_id, &replica.name, error, &mut cx.effects);
            }
        }
        for (index, directory) in self.online_directories() {
            if let Err(error) = directory.checkpoint_reinstated_logs() {
                on_checkpoint_error(&mut cx.effects, index, &error);
            }
        }
    }

    /// Returns the replicas whose logs must be opened now. This includes the deferred logs that
    /// `delta` removes, because only an open log can be deleted or marked as stray.
    fn find_new_replicas<'a>(&self, image: &Image, delta: &'a Delta) -> Vec<NewReplica<'a>> {
        let (broker, deferred) = (self.shared.id, &self.deferred_logs);
        let mut replicas = Vec::new();
        for (&topic_id, topic) in &delta.topics {
            let changed = topic
                .partitions
                .iter()
                .map(|(index, it)| (index, &it.after));
            let needed = changed.filter(|&(&index, after)| {
                let key = (topic_id, index);
                if deferred.contains(key) {
                    // Opening the log here would delay the other changes, such as elections.
                    if after.needs_log_report(broker) {
                        deferred.request_all(&[key]);
                    }
                    return !after.replicas.contains(&broker) && deferred.remove(key);
                }
                after.replicas.contains(&broker) && self.partitions.get(topic_id, index).is_none()
            });
            let absent = topic.absent_partitions.iter();
            let absent = absent.filter(|(index, _)| deferred.remove((topic_id, **index)));
            let partitions = needed.chain(absent);
            replicas.extend(self.new_replicas(image, topic_id, &topic.name, partitions));
        }
        replicas
    }

    /// Opens the deferred logs of a removed topic, so that they are handled like all others.
    pub(super) fn host_deferred_replicas(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        topic: &Topic,
    ) {
        let partitions = topic.partitions.iter();
        let deferred =
            partitions.filter(|(index, _)| self.deferred_logs.remove((topic.id, **index)));
        let replicas = self.new_replicas(image, topic.id, &topic.name, deferred);
        self.host_in_parallel(cx, &replicas);
    }

    pub(super) fn new_replicas<'a>(
        &self,
        image: &Image,
        topic_id: TopicId,
        topic: &TopicName,
        partitions: impl Iterator<Item = (&'a PartitionIndex, &'a Arc<PartitionRegistration>)>,
    ) -> Vec<NewReplica<'a>> {
        // The partitions of a topic share their settings.
        let settings = LazyCell::new(|| self.shared.partition_settings(image, topic.as_str()));
        let replicas = partitions.map(|(&partition, registration)| NewReplica {
            topic_id,
            name: TopicPartition {
                topic: topic.clone(),
                partition,
            },
            registration,
            settings: settings.clone(),
        });
        replicas.collect()
    }

    fn had_log(&self, name: &TopicPartition) -> bool {
        let directories = self.directories.lock();
        directories.iter().flatten().any(|it| it.had_log(name))
    }

    /// Opens a replica's log and adds the partition to the table.
    pub(super) fn host_replica(&self, now: Now, new: &NewReplica<'_>) -> Result<(), HostingError> {
        let location = self.locate(now, new)?;
        let opened = open_log(&self.origins(&self.directories.lock()), now, new, location);
        self.add_to_table(now, new, location, opened)
    }

    /// Like [`Self::host_replica`], for a replica that was hosted in the same directory until now.
    pub(super) fn host_again(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        former: &HostedPartition,
        registration: &Arc<PartitionRegistration>,
    ) {
        let new = NewReplica {
            topic_id: former.topic_id,
            name: former.name.clone(),
            registration,
            settings: (self.shared).partition_settings(image, former.name.topic.as_str()),
        };
        let location = Location {
            directory: former.directory(),
            may_lack_records: false,
        };
        let opened = open_log(
            &self.origins(&self.directories.lock()),
            cx.now,
            &new,
            location,
        );
        if let Err(error) = self.add_to_table(cx.now, &new, location, opened) {
            self.on_hosting_error(new.topic_id, &new.name, error, &mut cx.effects);
        }
    }

    pub(super) fn host_in_parallel(&self, cx: &mut Context<'_>, replicas: &[NewReplica<'_>]) {
        for batch in replicas.chunks(LOGS_PER_BATCH) {
            self.host_batch(cx, batch);
        }
    }

    fn host_batch(&self, cx: &mut Context<'_>, replicas: &[NewReplica<'_>]) {
        let now = cx.now;
        let mut fail = |new: &NewReplica<'_>, error| {
            self.on_hosting_error(new.topic_id, &new.name, error, &mut cx.effects);
        };
        let mut located = Vec::with_capacity(replicas.len());
        for new in replicas {
            match self.locate(now, new) {
                Ok(location) => located.push((new, location)),
                Err(error) => fail(new, error),
            }
        }
        let guard = self.directories.lock();
        let origins = self.origins(&guard);
        let opened = self.map_logs_in_parallel(&located, |&(new, location)| {
            let opened = open_log(&origins, now, new, location);
            self.directories.note_progress();
            opened
        });
        drop(guard);
        for ((new, location), opened) in located.into_iter().zip(opened) {
            if let Err(error) = self.add_to_table(now, new, location, opened) {
                fail(new, error);
            }
        }
    }

    fn locate(&self, now: Now, new: &NewReplica<'_>) -> Result<Location, HostingError> {
        let (topic_id, name) = (new.topic_id, &new.name);
        let assigned = new.registration.directory(self.shared.id);
        let moved = self.resolve_interrupted_move(now, topic_id, name, assigned)?;
        let directory = match &moved {
            Some(moved) => moved.directory,
            None => self.select_directory(now, topic_id, name, new.registration)?,
        };
        Ok(Location {
            directory,
            may_lack_records: moved.is_some_and(|moved| moved.may_lack_records),
        })
    }

    fn add_to_table(
        &self,
        now: Now,
        new: &NewReplica<'_>,
        location: Location,
        opened: Result<OpenedLog, LogError>,
    ) -> Result<(), HostingError> {
        let OpenedLog {
            log,
            high_watermark,
            cause,
            may_lack_records,
        } = opened.map_err(|error| HostingError::Log(location.directory, error))?;
        self.postponed_logs
            .remove((new.topic_id, new.name.partition));
        if may_lack_records {
            self.keep_partial_copies(now, new.topic_id, &new.name)?;
        }
        let offsets = ReplicaOffsets {
            log_start: log.log_start_offset(),
            high_watermark,
            log_end: log.log_end_offset(),
            flushed_end: log.flushed_end().max(log.log_start_offset()),
        };
        let replica = Replica::new(self.shared.id, offsets, new.settings.replica);
        log.record_high_watermark(replica.offsets().high_watermark);
        let hosted = HostedPartition::new(
            (new.topic_id, new.name.clone()),
            location.directory,
            self.partitions.next_serial(),
            replica,
            *log,
            new.settings.clone(),
            Arc::clone(&self.shared.metadata_age),
        );
        hosted.lock().lacks_directory = cause == Some(Cause::MissingDirectory);
        self.unblock_leadership(&hosted, LeadershipBlock::NotOpen);
        self.partitions.insert(hosted);
        Ok(())
    }
}

/// Opens and recovers a log, and loads its producer state.
fn open_log(
    origins: &Origins<'_>,
    now: Now,
    new: &NewReplica<'_>,
    location: Location,
) -> Result<OpenedLog, LogError> {
    let (name, partition) = (&new.name, new.registration);
    let Origins {
        local, directories, ..
    } = *origins;
    let Some(Some(directory)) = directories.get(location.directory) else {
        let reason = format!("the log directory of {name} is closed");
        return Err(LogError::Inconsistent(reason));
    };
    let config = Arc::clone(&new.settings.log);
    let others = directories
        .iter()
        .flatten()
        .filter(|it| it.id() != directory.id());
    for other in others.clone() {
        directory.take_removal_from(other, new.topic_id, name.partition);
    }
    // The entries of a directory that was out of use may describe a deleted topic. A deleted
    // topic's log must leave them to its successor.
    let with_entries = others
        .filter(|_| origins.image.topics().by_id(new.topic_id).is_some())
        .filter(|it| {
            partition.directory(local) == Some(it.id())
                || !it.has_missed_run([directory].into_iter())
        })
        .filter(|it| !it.has_other_topic(name, new.topic_id).unwrap_or(false))
        .collect::<Vec<_>>();
    let ends = (with_entries.iter()).map(|it| it.expected_end(name, Some(new.topic_id)));
    let replicas = partition.replicas.iter().copied();
    let gap_sources = Vec::from_iter(
        replicas.filter(|id| *id != local && !partition.adding_replicas.contains(id)),
    );
    let expected = ExpectedLog {
        topic_id: Some(new.topic_id),
        end_min: ends.max().unwrap_or_default(),
        end_policy: end_policy(origins, directory, new),
        is_out_of_sync: !partition.counts_as_complete(local),
        branches: Some(&partition.branches),
        has_other_replicas: partition.replicas != [local],
        gap_sources: &gap_sources,
        follows_leader: partition.has_other_leader(local),
        stray_percent_max: new.settings.stray_percent_max,
    };
    let (mut log, recovery) = directory.open_log(name, expected, config, now)?;
    if location.may_lack_records {
        log.record_lost_files()?;
    }
    log_recovery(name, &recovery);
    log_corrupt_ranges(&log);
    if log.was_removed() && !partition.adding_replicas.contains(&local) {
        tracing::error!(partition = %name,
            "this replica was once moved to another broker, which may have its records: if the \
             partition stays offline, start that broker or run `highwater explain {name}`");
    }
    let high_watermark = initial_high_watermark(directory, &log, &recovery);
    let may_lack_records = log.size_bytes() == 0
        || log.has_lost_files()
        || !log.corrupt_ranges().is_empty()
        || directory.is_imported() && log.may_have_gaps();
    let producers = log.producers_mut()?;
    producers.on_high_watermark(high_watermark);
    log_open_transactions(name, producers);
    let cause = origins.record(directory, new, (&mut log, &recovery))?;
    for other in with_entries {
        other.forget_expected_end(name);
    }
    Ok(OpenedLog {
        cause,
        log: Box::new(log),
        high_watermark,
        may_lack_records,
    })
}

fn initial_high_watermark(
    directory: &LogDirectory,
    log: &PartitionLog,
    recovery: &Recovery,
) -> Offset {
    // A crash can bring back truncated records in the unflushed tail, so cap the high watermark at
    // the flushed offset. The leader will supply the current value.
    let trusted_end = recovery.flushed_end.unwrap_or(Offset(i64::MAX));
    let checkpointed = directory.checkpointed_high_watermark(log.partition());
    match &recovery.reinstated {
        // These records count as committed, so that they are set aside again if the leader lacks
        // them.
        Some(stray) => stray
            .removal
            .filter(|it| !it.is_pinned)
            .map_or(Offset::MAX, |it| it.committed.end_offset)
            .min(log.log_end_offset()),
        None => checkpointed.unwrap_or(Offset::ZERO).min(trusted_end),
    }
}

/// Missing offsets would count in an election against the logs that have their records. The only
/// copy of a log reuses them only after a rollback, which rewinds the groups.
fn end_policy(origins: &Origins<'_>, directory: &LogDirectory, new: &NewReplica<'_>) -> EndPolicy {
    if origins.is_restored(directory, (new.topic_id, new.name.partition)) {
        EndPolicy::TruncateTorn
    } else if new.registration.replicas.len() > 1 || new.settings.log.tiered {
        EndPolicy::TruncateMissing
    } else {
        EndPolicy::Keep
    }
}

fn log_recovery(name: &TopicPartition, recovery: &Recovery) {
    if recovery.scanned {
        tracing::debug!(
            name: "a log is recovered", partition = %name,
            truncated_bytes = recovery.truncated_bytes,
            "recovered the log of a partition"
        );
    }
    if let Some(offset) = recovery
        .truncated_at
        .filter(|_| recovery.truncated_bytes > 0)
    {
        tracing::info!(
            name: "recovery truncates a log", partition = %name, %offset,
            "recovery truncated a log at this offset: the records from there on had not been \
             flushed"
        );
    }
    for path in &recovery.set_aside {
        tracing::warn!(partition = %name,
            "recovery removed records that do not continue the log: read them with `highwater \
             storage strays read {}`", path.display());
    }
    if let Some(owner) = recovery.foreign_owner {
        tracing::error!(
            name: "a log belongs to another partition", partition = %name,
            "the directory of this partition had the files of {owner}: moved it to a \
             -stray directory, which `highwater storage strays list` shows"
        );
    }
    if let Some(path) = &recovery.foreign_segments {
        tracing::error!(
            name: "a segment belongs to another log", partition = %name,
            "a segment is not the one that this replica wrote there, so it was set aside. \
             Read it with `highwater storage strays read {}`. To use it anyway, stop the broker, \
             put it back, and remove segment-list.deleted and active.*", path.display()
        );
    }
    if let Some(missing) = &recovery.missing_offsets {
        tracing::error!(
            name: "segment files are missing", partition = %name, from = %missing.start,
            up_to = %missing.end,
            "the records at these offsets are missing or incomplete: copying them from another \
             replica, if one has them"
        );
    }
    if let Some(offset) = recovery.ignored_start {
        tracing::warn!(partition = %name, %offset,
            "ignoring an entry of log-start-offset-checkpoint: it describes another copy of this \
             log");
    }
    if let Some(deleted) = &recovery.deleted_offsets {
        tracing::warn!(
            partition = %name, from = %deleted.start, up_to = %deleted.end,
            "these offsets stay deleted, although their files exist. To restore them, see \
             \"Undo a deletion\" in docs/backup.md"
        );
    }
}

fn log_corrupt_ranges(log: &PartitionLog) {
    let name = log.partition();
    for ImportedGap { offsets, .. } in log.imported_gaps() {
        tracing::warn!(partition = %name, from = %offsets.start, up_to = %offsets.end,
            "an imported log has a gap: reads stop there until it is compared with the other \
             replicas");
    }
    for corrupt in log.confirmed_corrupt_ranges() {
        tracing::error!(
            name: "recovery finds damage", partition = %name, from = %corrupt.start,
            up_to = %corrupt.end,
            "records are corrupt on disk: this broker does not return them, and fetches them from \
             another replica"
        );
    }
}
