//! The `owner.TOPIC_ID.INDEX.DIRECTORY_ID.VOLUME.COPY` marker, which names the partition that a log
//! was created for, and the directory and the [copy](crate::copy_identity) that were last opened.
//!
//! Kafka's `partition.metadata` has only the topic ID, so it does not reveal the directory of
//! another partition of the same topic. The marker is an empty file, and needs no flush: a log
//! without one gets it when it is next opened.
//!
//! Operators remove or edit `partition.metadata` to let a topic adopt a log. Leader epochs cannot
//! tell that log from those of the other replicas, so only a replica that may lead with it adopts
//! it.

use std::fmt;
use std::io::{self, ErrorKind};
use std::path::Path;

use environment::{Disk, Entry};
use types::{DirectoryId, Now, PartitionIndex, TopicId, TopicPartition};

use crate::copy_identity::CopyIdentity;
use crate::directory::strays::{StrayReason, mark_stray};
use crate::directory::{LogDirectory, Restart};
use crate::error::{IoContext as _, LogError};
use crate::expectation::ExpectedLog;
use crate::files::LogFiles;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::{CHANGED_FILES_MARKER, PARTITION_METADATA};

pub(crate) const PREFIX: &str = "owner.";

/// The owner of files that were found in the directory of another log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ForeignOwner {
    /// Another partition of the same topic.
    Partition(PartitionIndex),
    Topic(TopicId),
}

impl fmt::Display for ForeignOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Partition(index) => write!(f, "partition {index}"),
            Self::Topic(id) => write!(f, "the topic with ID {id}"),
        }
    }
}

/// Returns the start of the name that all copies of a log in one log directory share.
fn marker_prefix(topic_id: TopicId, index: PartitionIndex, directory: DirectoryId) -> String {
    format!("{PREFIX}{topic_id}.{index}.{directory}.")
}

pub(crate) fn parse_marker_name(entry: &Entry) -> Option<(TopicId, PartitionIndex)> {
    let mut fields = entry.name.strip_prefix(PREFIX)?.split('.');
    Some((
        fields.next()?.parse().ok()?,
        PartitionIndex(fields.next()?.parse().ok()?),
    ))
}

/// The copy of a log that a marker was created for.
struct MarkedCopy {
    /// Whether that was this partition's, in this log directory.
    is_local: bool,
    volume: u128,
    copy: u128,
}

fn marked_topics(entries: &[Entry]) -> impl Iterator<Item = TopicId> {
    entries
        .iter()
        .filter_map(parse_marker_name)
        .map(|(id, _)| id)
}

fn has_topic_id(entries: &[Entry]) -> bool {
    entries
        .iter()
        .any(|it| it.name == PARTITION_METADATA && it.len > 0)
}

/// Returns a topic other than `named` that the log at `path` was last opened for. An operator has
/// then copied the `partition.metadata` of `named` over it.
pub(crate) fn other_owner(
    disk: &dyn Disk,
    path: &Path,
    named: TopicId,
) -> Result<Option<TopicId>, LogError> {
    let entries = match disk.list(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        listed => listed.context(|| format!("listing {}", path.display()))?,
    };
    Ok(marked_topics(&entries).find(|it| *it != named))
}

/// Removes the markers of the log at `path`, before the broker itself replaces the file that they
/// identify.
pub(crate) fn remove_markers(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let entries = disk.list(path)?;
    let mut markers = entries.iter().filter(|it| it.name.starts_with(PREFIX));
    markers.try_for_each(|it| disk.remove_file(&path.join(&it.name)))
}

impl LogDirectory {
    /// Returns whether all files of a log that name a topic name this one.
    pub fn has_log_of(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
    ) -> Result<bool, LogError> {
        let path = self.path().join(partition.to_string());
        Ok(self.topic_id_of(partition)? == Some(topic_id)
            && other_owner(self.disk(), &path, topic_id)?.is_none())
    }

    /// Returns whether an operator has moved a log that is not open yet here from `source`.
    #[must_use]
    pub fn has_log_from(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        source: DirectoryId,
    ) -> bool {
        let prefix = marker_prefix(topic_id, partition.partition, source);
        let list = || self.disk().list(&self.path().join(partition.to_string()));
        source != self.id()
            && list().is_ok_and(|entries| entries.iter().any(|it| it.name.starts_with(&prefix)))
    }
}

impl LogFiles {
    /// `copy` is the [number](crate::copy_identity::copy_number) of `partition.metadata`.
    pub(crate) fn owner_marker_name(&self, topic_id: TopicId, copy: u128) -> String {
        let (prefix, volume) = (
            self.owner_marker_prefix(topic_id),
            self.environment.volumes.current,
        );
        format!("{prefix}{volume}.{copy}")
    }

    fn owner_marker_prefix(&self, topic_id: TopicId) -> String {
        marker_prefix(topic_id, self.partition.partition, self.environment.id())
    }
}

impl PartitionLog {
    /// Marks the log's directory as stray if `entries` has the marker of another log, and returns
    /// its owner.
    pub(crate) fn set_aside_if_foreign(
        &self,
        entries: &[Entry],
        expected: ExpectedLog<'_>,
        now: Now,
    ) -> Result<Option<ForeignOwner>, LogError> {
        let Some(topic_id) = self.topic_id else {
            return Ok(None);
        };
        let (environment, name) = (&self.files.environment, &self.files.partition);
        // Both files name this topic, so the operator has only added the files of another.
        let is_mixed = has_topic_id(entries) && marked_topics(entries).any(|id| id == topic_id);
        let may_adopt = !expected.follows_leader && !expected.is_out_of_sync && !is_mixed;
        let foreign = entries
            .iter()
            .filter_map(parse_marker_name)
            .find_map(|(id, index)| match id == topic_id {
                true => (index != name.partition).then_some(ForeignOwner::Partition(index)),
                false => (!may_adopt).then_some(ForeignOwner::Topic(id)),
            });
        if foreign.is_some() {
            mark_stray(environment, name, topic_id, StrayReason::Foreign, now)?;
        }
        Ok(foreign)
    }

    /// Returns whether the log's files were copied since it was last opened, and the rest of its
    /// log directory was not.
    pub(crate) fn is_other_copy(&self, entries: &[Entry]) -> bool {
        let (volumes, own) = (&self.files.environment.volumes, self.copy_number());
        let local = self.marked_copies(entries).filter(|it| it.is_local);
        let mut differs = local.map(|MarkedCopy { volume, copy, .. }| {
            volumes.exclude(volume) || volume == volumes.current && ![0, own].contains(&copy)
        });
        own != 0 && differs.next() == Some(true) && differs.all(|it| it)
    }

    /// Returns whether the log was copied from another log directory, such as another broker's, and
    /// may have replaced this one's. An operator moves a log by hand after a clean shutdown, to a
    /// directory without it.
    fn is_copy_from_other_directory(&self, entries: &[Entry], restart: Restart) -> bool {
        let mut markers = self.marked_copies(entries).peekable();
        let checkpointed = || self.files.environment.log_offsets(self.partition());
        markers.peek().is_some()
            && markers.all(|it| !it.is_local && it.copy != self.copy_number())
            && (!restart.is_clean() || checkpointed().recovery_point.is_some())
    }

    /// Parses the markers in `entries`. A log without a topic ID has none.
    fn marked_copies(&self, entries: &[Entry]) -> impl Iterator<Item = MarkedCopy> {
        let prefix = self.topic_id.map(|it| self.files.owner_marker_prefix(it));
        entries.iter().filter_map(move |it| {
            let mut fields = it.name.strip_prefix(PREFIX)?.rsplit('.');
            Some(MarkedCopy {
                is_local: it.name.starts_with(prefix.as_ref()?),
                copy: fields.next()?.parse().ok()?,
                volume: fields.next()?.parse().ok()?,
            })
        })
    }

    fn copy_number(&self) -> u128 {
        self.own_copy.as_ref().map_or(0, CopyIdentity::number)
    }

    /// Records that a log that is being opened must be compared with the other replicas, if it may
    /// come from another topic or copy.
    pub(crate) fn check_owner(
        &mut self,
        listing: &DirectoryListing,
        expected: ExpectedLog<'_>,
        restart: Restart,
    ) -> Result<(), LogError> {
        let is_anonymous = listing.is_imported() && !has_topic_id(&listing.entries);
        let is_adopted =
            marked_topics(&listing.entries).any(|id| self.topic_id.is_some_and(|it| it != id));
        // Kafka before 2.8 has no topic IDs.
        let needs_id = expected.is_out_of_sync
            || !self.files.environment.is_imported && !self.files.is_metadata_log();
        let may_differ = is_adopted
            || is_anonymous && needs_id
            || expected.has_other_replicas && self.has_other_files(listing, restart);
        if may_differ && self.has_written_segment() {
            self.record_lost_files()?;
        }
        Ok(())
    }

    /// Returns whether an operator has replaced files of the log. Even if they have the expected
    /// length, they may come from a clone or another partition, or lack the last seconds.
    fn has_other_files(&self, listing: &DirectoryListing, restart: Restart) -> bool {
        self.is_other_copy(&listing.entries)
            || self.is_copy_from_other_directory(&listing.entries, restart)
            || listing.has(CHANGED_FILES_MARKER)
    }

    /// Creates the marker unless it is among `entries`, and removes all others.
    pub(crate) fn ensure_owner_marker(&self, entries: &[Entry]) -> Result<(), LogError> {
        let Some(topic_id) = self.topic_id.filter(|_| !self.files.is_metadata_log()) else {
            return Ok(());
        };
        let name = self.files.owner_marker_name(topic_id, self.copy_number());
        if entries.iter().all(|it| it.name != name) {
            self.create_empty_marker(&name)?;
        }
        let former = entries
            .iter()
            .filter(|it| it.name != name && it.name.starts_with(PREFIX));
        for entry in former {
            self.files.remove(&entry.name)?;
            // A marker that a crash brings back would make the log look newly moved.
            self.files
                .environment
                .flush_before_log_starts(self.files.directory());
        }
        Ok(())
    }
}
