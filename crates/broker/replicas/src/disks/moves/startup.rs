//! Completes, rolls back or repeats the moves that a restart has interrupted.

use std::path::Path;

use partition_log::{DirectoryHandle, DirectoryKind, LogDirectory, LogError, StrayReason};
use types::{DirectoryId, Instant, Now, TopicId, TopicPartition};

use super::steps::note_failure;
use crate::Replicas;
use crate::disks::directories::{HostingError, find_holders};
use crate::runtime::context::Context;

/// The log directory of a replica whose move was interrupted.
pub(crate) struct MovedLog {
    pub(crate) directory: usize,
    /// Whether a directory that is no longer in `log.dirs` may have had newer records.
    pub(crate) may_lack_records: bool,
}

/// The role of a log directory that has the log of a replica with a departure marker. The one whose
/// log is most likely to be current sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// A marker names the directory, and it has no marker itself.
    Destination,
    /// Only the metadata names the directory.
    Assigned,
    /// A marker names the directory, and it has the marker of a later move.
    LaterSource,
    /// The directory has a marker.
    Source,
    Unrelated,
}

impl Replicas {
    /// Finds the log of a replica that has a departure marker, or whose only copy is a `-future`
    /// directory. Returns `None` for any other replica. `assigned` is its directory in the
    /// metadata.
    pub(crate) fn resolve_interrupted_move(
        &self,
        now: Now,
        topic: TopicId,
        name: &TopicPartition,
        assigned: Option<DirectoryId>,
    ) -> Result<Option<MovedLog>, HostingError> {
        if self
            .offline_directories
            .contains_replica(topic, name.partition)
        {
            return Err(HostingError::Offline);
        }
        let directories = self.directories.lock();
        let open = directories.iter().enumerate();
        let open: Vec<_> = open
            .filter_map(|(index, it)| Some((index, it.as_ref()?)))
            .collect();
        let departures = |it: &LogDirectory| it.handle().departures_of(topic, name.partition);
        let destinations: Vec<_> = open.iter().flat_map(|(_, it)| departures(it)).collect();
        let is_any_offline = !self.offline_directories.paths().is_empty();
        let found = |directory, may_lack_records| {
            Ok(Some(MovedLog {
                directory,
                may_lack_records,
            }))
        };
        let Some(&(first_source, _)) = open.iter().find(|(_, it)| !departures(it).is_empty())
        else {
            let promoted = promote_sole_future(&open, topic, name, assigned, is_any_offline)?;
            return promoted.map_or(Ok(None), |index| found(index, true));
        };
        let role = |it: &LogDirectory| match (
            departures(it).is_empty(),
            destinations.contains(&it.id()),
        ) {
            (true, true) => Role::Destination,
            (true, false) if Some(it.id()) == assigned => Role::Assigned,
            (false, true) => Role::LaterSource,
            (false, false) => Role::Source,
            (true, false) => Role::Unrelated,
        };
        let holders = find_holders(&open, topic, name)?;
        let best = holders.iter().copied().min_by_key(|(_, it)| role(it));
        let best_role = best.map(|(_, it)| role(it));
        let missing = (destinations.iter().copied())
            .find(|id| open.iter().all(|(_, it)| it.id() != *id))
            .filter(|_| best_role != Some(Role::Destination));
        if let Some(destination) = missing.filter(|_| is_any_offline) {
            self.report_moved_replica((topic, name.partition), destination);
            return Err(HostingError::Offline);
        }
        let Some((best_index, best)) = best else {
            return found(first_source, true);
        };
        for &(index, other) in holders.iter().filter(|(index, _)| *index != best_index) {
            // Only a marker that names the chosen log proves that the other one is obsolete.
            let removed = match departures(other).contains(&best.id()) {
                true => other.handle().delete_obsolete_log(topic, name, Instant(0)),
                false => other.mark_stray(name, topic, StrayReason::Duplicate, now),
            };
            removed.map_err(|error| HostingError::Log(index, error))?;
        }
        found(
            best_index,
            missing.is_some() || best_role == Some(Role::Unrelated),
        )
    }

    /// Renames the `-future` directories of a replica whose log is empty or lacks records to
    /// `-stray`, because they may have records that exist nowhere else.
    pub(crate) fn keep_partial_copies(
        &self,
        now: Now,
        topic: TopicId,
        name: &TopicPartition,
    ) -> Result<(), HostingError> {
        for (index, directory) in self.directories.lock().iter().enumerate() {
            let Some(directory) = directory else { continue };
            let failed = |error| HostingError::Log(index, error);
            if let Some(path) = directory.find_future(topic, name).map_err(failed)? {
                keep_partial_copy(&directory.handle(), name, &path, now).map_err(failed)?;
            }
        }
        Ok(())
    }

    /// Deletes the `-future` directories of the previous run, and starts their moves again. Call
    /// this once all replicas that existed at startup are hosted.
    pub fn restart_interrupted_moves(&self, cx: &mut Context<'_>) {
        let mut futures = Vec::new();
        for (index, directory) in self.directories.lock().iter().enumerate() {
            let Some(directory) = directory else { continue };
            let listed = directory.listed_directories().iter();
            let listed = listed.filter(|it| it.kind == DirectoryKind::Future);
            futures.extend(listed.map(|it| (index, directory.handle(), it.clone())));
        }
        let image = self.shared.image.load();
        for (index, directory, future) in futures {
            let (name, path) = (&future.partition, directory.path().join(&future.name));
            let topic_id = directory.topic_id_in(&path).ok().flatten();
            let hosted = topic_id.and_then(|id| self.partitions.get(id, name.partition));
            let registration = topic_id.and_then(|id| image.partition(id, name.partition));
            let is_replica = registration.is_some_and(|it| it.replicas.contains(&self.shared.id));
            // The copy of an unavailable replica may be all that is left of it.
            if is_replica && hosted.is_none() {
                continue;
            }
            // The metadata may be outdated, so a partition's absence from it proves nothing.
            let had_log = self
                .directories
                .lock()
                .iter()
                .flatten()
                .any(|it| it.had_log(name));
            let kept = match registration.is_none() && !had_log {
                true => keep_partial_copy(&directory, name, &path, cx.now),
                false => Ok(()),
            };
            if let Err(error) = kept.and_then(|()| directory.discard_future(name, &path)) {
                note_failure(cx, index, &error);
                continue;
            }
            // The new copy may need the space of the old one.
            if let Err(error) = directory.delete_due(cx.now.instant) {
                tracing::warn!(%error, "cannot remove the files of deleted partitions");
            }
            if let Some(hosted) = hosted
                && let Err(rejection) = self.request_move(cx, &hosted, index)
            {
                tracing::warn!(
                    partition = %name, %rejection,
                    "cannot repeat an interrupted move to another log directory"
                );
            }
        }
    }
}

pub(super) fn keep_partial_copy(
    directory: &DirectoryHandle,
    name: &TopicPartition,
    future: &Path,
    now: Now,
) -> Result<(), LogError> {
    if let Some(stray) = directory.keep_future(name, future, now)? {
        tracing::warn!(
            partition = %name, path = %stray.display(),
            "the log of a replica that was being moved is missing or may be incomplete: keeping \
             its partial copy. Delete it unless you need its records"
        );
    }
    Ok(())
}

/// Turns a `-future` directory into the replica's log if the metadata names its log directory and
/// no other copy exists. Returns the index of that log directory.
fn promote_sole_future(
    open: &[(usize, &LogDirectory)],
    topic: TopicId,
    name: &TopicPartition,
    assigned: Option<DirectoryId>,
    is_any_offline: bool,
) -> Result<Option<usize>, HostingError> {
    let Some(&(index, directory)) = open.iter().find(|(_, it)| Some(it.id()) == assigned) else {
        return Ok(None);
    };
    let failed = |error| HostingError::Log(index, error);
    let Some(future) = directory.find_future(topic, name).map_err(failed)? else {
        return Ok(None);
    };
    if !find_holders(open, topic, name)?.is_empty() || directory.has_log(name) {
        return Ok(None);
    }
    // Kafka reports the destination before it switches, so the original may be newer.
    if is_any_offline {
        return Err(HostingError::Offline);
    }
    directory
        .handle()
        .promote_future(name, &future)
        .map_err(failed)?;
    Ok(Some(index))
}
