//! A log directory (one entry of `log.dirs`): its lock, identity, shutdown markers, checkpoints and
//! partitions.

pub(crate) mod canary;
mod checkpointing;
mod controller_epoch;
pub(crate) mod departures;
mod duplicates;
mod expected_ends;
mod export;
mod handle;
pub(crate) mod history;
pub(crate) mod identity;
mod last_run;
mod logs;
mod losses;
pub(crate) mod new_logs;
mod opening;
mod pending_registration;
pub(crate) mod recent_logs;
pub(crate) mod removed_replicas;
mod renaming;
mod restart;
pub(crate) mod strays;
mod substitutes;
mod topic_ids;
mod unused_logs;
pub(crate) mod volumes;

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use environment::{Disk, Entropy};
use types::{BrokerEpoch, DirectoryId, Now, Offset, TopicId, TopicPartition};

pub use checkpointing::CheckpointJob;
pub use duplicates::EndPosition;
pub use export::DirectoryExport;
pub use handle::DirectoryHandle;
pub use identity::ClusterIdentity;
pub use last_run::{LastRun, RunId};
pub use opening::{OfflineDirectory, OpenedDirectories};
pub(crate) use renaming::{delete_log_directory, rename_partition_directory};
pub use restart::Restart;

use self::strays::StrayReason;
use crate::environment::{
    CLEANER_OFFSETS, CheckpointFile, Checkpoints, DirectoryState, HIGH_WATERMARKS, LOG_STARTS,
    RECOVERY_POINTS,
};
use crate::error::{IoContext, LogError};
use crate::file_cache::FileCache;
use crate::names::{DirectoryKind, PARTITION_METADATA, parse_directory_name};
use crate::text_files;
use expected_ends::ExpectedEndOffsets;
use identity::Identity;
use new_logs::NewLogs;
use removed_replicas::RemovedReplicas;
use strays::StrayDirectories;

/// A partition directory that was found at startup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedDirectory {
    pub partition: TopicPartition,
    pub kind: DirectoryKind,
    pub name: String,
}

/// An open log directory. It is locked against other processes until the value is dropped.
pub struct LogDirectory {
    environment: Arc<DirectoryState>,
    directory_id: DirectoryId,
    restart: Restart,
    stored_run: last_run::StoredRun,
    /// The broker epoch in the running marker.
    marked_epoch: AtomicI64,
    pending_registration: Option<String>,
    listed_directories: Vec<ListedDirectory>,
    expected_ends: ExpectedEndOffsets,
    warnings: Vec<String>,
    /// Boot and mount ID, which lets the next start tell a process crash from a machine crash.
    boot_id: Option<String>,
    _lock: Box<dyn Send + Sync>,
}

impl fmt::Debug for LogDirectory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogDirectory")
            .field("path", &self.environment.path)
            .field("directory_id", &self.directory_id)
            .field("restart", &self.restart)
            .finish_non_exhaustive()
    }
}

const METADATA_TOPIC: &str = "__cluster_metadata";
const LOCK_FILE: &str = ".lock";

/// Returns the partition directories among `entries`, sorted by partition.
fn list_partition_directories(entries: &[environment::Entry]) -> Vec<ListedDirectory> {
    let directories = entries.iter().filter(|entry| entry.is_dir);
    let mut listed = Vec::from_iter(directories.filter_map(parse_listed_directory));
    listed.sort_by(|left, right| left.partition.cmp(&right.partition));
    listed
}

/// Returns whether a partition has a log among the `listed` directories.
fn is_listed(listed: &[ListedDirectory], partition: &TopicPartition) -> bool {
    let first = listed.partition_point(|it| it.partition < *partition);
    let mut candidates = listed
        .iter()
        .skip(first)
        .take_while(|it| it.partition == *partition);
    candidates.any(|it| it.kind == DirectoryKind::Log)
}

fn is_replica(listed: &ListedDirectory) -> bool {
    listed.partition.topic.as_str() != METADATA_TOPIC
}

impl LogDirectory {
    /// Locks the directory, formats it if it is new, and determines how the previous run ended.
    ///
    /// Fails if another process holds the lock, if the directory belongs to another cluster or
    /// node, or if it has partitions but no `meta.properties`.
    pub fn open(
        files: Arc<FileCache>,
        entropy: &dyn Entropy,
        path: &Path,
        identity: &ClusterIdentity,
    ) -> Result<Self, LogError> {
        let disk = Arc::clone(files.disk());
        create_dir_durably(&*disk, path).context(|| format!("creating {}", path.display()))?;
        let lock = disk
            .lock(&path.join(LOCK_FILE))
            .map_err(|error| lock_error(path, error))?;
        let entries = disk
            .list(path)
            .context(|| format!("listing {}", path.display()))?;
        let listed = list_partition_directories(&entries);

        let identity =
            Identity::load_or_create(&*disk, entropy, path, identity, !listed.is_empty())?;
        let file =
            (files.guards.add(&*disk, path)).context(|| format!("opening {}", path.display()))?;
        let boot = disk.boot_and_mount_id(path).ok();
        let previous = restart::PreviousMarker::read(&*disk, path)?;
        let has_logs = listed.iter().any(is_replica);
        let restart = match identity.is_new {
            true => Restart::New,
            false => Restart::detect(&*disk, path, &previous, boot.as_deref(), has_logs)?,
        };
        let mut warnings = Vec::from_iter(replaced_files_warning(path, restart));
        let stored_run =
            last_run::StoredRun::load_and_update(&*disk, path, &previous, restart, &listed)?;
        restart.begin_run(&*disk, path, boot.as_deref(), previous.is_foreign())?;
        let registration = pending_registration::read(&*disk, path, restart)?;
        let new_logs = NewLogs::load(&*disk, path, restart)?;

        let mut offsets = |name: &str| read_checkpoint(&*disk, path, name, &mut warnings);
        let (recovery_points, log_starts) = (offsets(RECOVERY_POINTS)?, offsets(LOG_STARTS)?);
        let (high_watermarks, cleaner_offsets) =
            (offsets(HIGH_WATERMARKS)?, offsets(CLEANER_OFFSETS)?);
        let expected_ends =
            ExpectedEndOffsets::new(restart, &listed, &recovery_points, &high_watermarks);
        let directory_id = identity.directory_id;
        let path = path.to_owned();
        let checkpoints = Checkpoints::new(recovery_points, log_starts, high_watermarks);
        let cleaner_offsets = CheckpointFile::new(CLEANER_OFFSETS, cleaner_offsets);
        let mut environment =
            DirectoryState::new(files, path, identity, file, checkpoints, cleaner_offsets);
        environment.load_files(&listed, restart)?;
        environment.departures = departures::Departures::load(&entries);
        environment.new_logs = new_logs;
        environment.is_imported = previous.is_foreign();
        if restart.may_have_lost_writes()
            && let Err(error) =
                environment.cap_high_watermarks_at_recovery_points(|it| is_listed(&listed, it))
        {
            // A full disk must not prevent startup. The next checkpoint writes the file.
            warnings.push(error.to_string());
        }
        if !restart.is_clean() {
            expected_ends.forget_deleted(&listed, &environment);
        }
        Ok(Self {
            stored_run,
            environment: Arc::new(environment),
            directory_id,
            restart,
            marked_epoch: AtomicI64::new(restart.broker_epoch().0),
            pending_registration: registration,
            listed_directories: listed,
            expected_ends,
            warnings,
            boot_id: boot,
            _lock: lock,
        })
    }

    /// Reads the cluster ID from a directory's `meta.properties` without opening the directory.
    #[must_use]
    pub fn cluster_id_at(disk: &dyn Disk, path: &Path) -> Option<String> {
        identity::stored_cluster_id(disk, path)
    }

    /// Returns the file cache, which all log directories share.
    #[must_use]
    pub fn file_cache(&self) -> Arc<FileCache> {
        Arc::clone(&self.environment.file_cache)
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.environment.path
    }

    /// Returns the directory ID (KIP-858).
    #[must_use]
    pub fn id(&self) -> DirectoryId {
        self.directory_id
    }

    /// Stores the cluster ID once it is known. Fails if the directory belongs to another cluster.
    pub fn set_cluster_id(&self, cluster_id: &str) -> Result<(), LogError> {
        self.environment.set_cluster_id(cluster_id)
    }

    /// Returns whether Kafka or an earlier release has last used the directory.
    #[must_use]
    pub fn is_imported(&self) -> bool {
        self.environment.is_imported
    }

    #[must_use]
    pub fn restart(&self) -> Restart {
        self.restart
    }

    /// Returns problems found at startup that the operator should know about, such as a corrupt
    /// checkpoint.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Stores the current broker epoch, which the broker reports after a warm restart.
    ///
    /// Call this again after opening the logs. After an unclean shutdown, the running marker allows
    /// a warm restart only if it was written after all logs were recovered.
    pub fn set_broker_epoch(&self, broker_epoch: BrokerEpoch) -> Result<(), LogError> {
        let is_unclean = self.restart.may_have_lost_writes() && self.has_unrecovered_log();
        let boot = self.boot_id.as_deref().filter(|_| !is_unclean);
        let written =
            restart::write_running_marker(self.disk(), self.path(), boot, broker_epoch, false);
        if self.marked_epoch.swap(broker_epoch.0, Ordering::SeqCst) != broker_epoch.0
            && written.is_err()
        {
            // The earlier epoch would make the directory look like an old copy.
            restart::remove_running_marker(self.disk(), self.path());
        }
        self.remove_pending_registration();
        written
    }

    /// Persists a broker registration request, encoded by the caller, before it is sent. Does
    /// nothing if the previous broker epoch is unknown, because the next startup must then assume
    /// data loss anyway.
    pub fn save_pending_registration(&self, registration: &str) -> Result<(), LogError> {
        if self.restart.broker_epoch() > BrokerEpoch::NONE {
            pending_registration::write(self.disk(), self.path(), self.restart, registration)?;
        }
        Ok(())
    }

    /// Makes the next start register as a new incarnation.
    pub fn remove_pending_registration(&self) {
        pending_registration::remove(self.disk(), self.path());
    }

    /// Returns the registration that the previous run sent without getting a response, provided
    /// that no data was lost since.
    #[must_use]
    pub fn pending_registration(&self) -> Option<&str> {
        self.pending_registration.as_deref()
    }

    /// Returns the partition directories found at startup, sorted by partition. Those marked for
    /// deletion are already scheduled for removal.
    #[must_use]
    pub fn listed_directories(&self) -> &[ListedDirectory] {
        &self.listed_directories
    }

    /// Returns whether the partition had a log here at startup.
    #[must_use]
    pub fn had_log(&self, partition: &TopicPartition) -> bool {
        is_listed(&self.listed_directories, partition)
    }

    /// Returns a handle for the operations that need no exclusive access to the directory.
    #[must_use]
    pub fn handle(&self) -> DirectoryHandle {
        DirectoryHandle {
            environment: Arc::clone(&self.environment),
            id: self.directory_id,
        }
    }

    /// Flushes the whole file system. Returns `false` if the platform does not support that.
    pub fn flush_volume(&self) -> Result<bool, LogError> {
        match self.disk().sync_volume(self.path()) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == std::io::ErrorKind::Unsupported => Ok(false),
            Err(error) => Err(LogError::storage(
                format!("flushing the volume of {}", self.path().display()),
                error,
            )),
        }
    }

    /// Returns the partition's high watermark from the checkpoint file.
    #[must_use]
    pub fn checkpointed_high_watermark(&self, partition: &TopicPartition) -> Option<Offset> {
        self.environment.high_watermark(partition)
    }

    /// Reads the topic ID from a partition's `partition.metadata`, if there is one.
    pub fn topic_id_of(&self, partition: &TopicPartition) -> Result<Option<TopicId>, LogError> {
        let path = self
            .path()
            .join(partition.to_string())
            .join(PARTITION_METADATA);
        let content = read_if_present(self.disk(), &path)?;
        Ok(content
            .as_deref()
            .and_then(text_files::read_partition_metadata))
    }

    /// Sets the disk reserve: free space that appends must leave unused, capped at 2% of the
    /// volume. Appends that would use it fail as if the disk were full, except for appends to the
    /// metadata log.
    pub fn set_reserve(&self, bytes: u64) {
        self.environment.set_reserve(bytes);
    }

    #[must_use]
    pub fn has_log(&self, partition: &TopicPartition) -> bool {
        self.handle().has_log(partition)
    }

    /// Returns whether a partition's directory was listed at startup, and has another topic ID. A
    /// log that Kafka wrote before topic IDs existed matches any ID.
    pub fn has_other_topic(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
    ) -> Result<bool, LogError> {
        Ok(self.had_log(partition)
            && self
                .topic_id_of(partition)?
                .is_some_and(|id| id != topic_id))
    }

    /// Renames a partition's directory to `-stray`, or deletes it if its log was never written.
    pub fn mark_stray(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        reason: StrayReason,
        now: Now,
    ) -> Result<(), LogError> {
        self.expected_ends.remove(partition);
        strays::mark_stray(&self.environment, partition, topic_id, reason, now)
    }

    /// Records that a metadata record removed a topic. Its stray directories may be deleted after
    /// their retention time.
    pub fn mark_strays_removed(&self, topic_id: TopicId, now: Now) -> Result<(), LogError> {
        self.environment.removed_replicas.forget_topic(topic_id);
        let strays = &self.environment.strays;
        strays.mark_removed(
            self.disk(),
            topic_id,
            self.environment.clock().corrected(now),
        )
    }

    /// Writes the checkpoints and the clean shutdown marker, and releases the directory.
    ///
    /// Returns `false` and writes no marker if a log was never recovered or was not closed with
    /// [`crate::PartitionLog::close_clean`]. The next start then runs recovery.
    pub fn close_clean(self, broker_epoch: BrokerEpoch) -> Result<bool, LogError> {
        self.environment.close();
        self.environment.checkpoints.end_periodic_writes();
        self.write_checkpoints()?;
        self.environment.write_stamp()?;
        self.environment.write_removed_replicas()?;
        let clean = !self.has_unrecovered_log() && !self.environment.has_open_logs();
        if clean {
            // If the broker is not registered, keep its last epoch.
            let epoch = match broker_epoch {
                BrokerEpoch::NONE => BrokerEpoch(self.marked_epoch.load(Ordering::SeqCst)),
                epoch => epoch,
            };
            restart::write_clean_shutdown_marker(self.disk(), self.path(), epoch)?;
        }
        Ok(clean)
    }

    /// Releases a directory whose disk has failed. Tries to remove the running marker, so that the
    /// next start does not count as a warm restart: the state of the files is unknown.
    pub fn abandon(self) {
        restart::remove_running_marker(self.disk(), self.path());
    }

    pub(crate) fn disk(&self) -> &dyn Disk {
        &**self.environment.file_cache.disk()
    }
}

impl DirectoryState {
    /// Loads the state that earlier runs have stored outside the checkpoints.
    fn load_files(&mut self, listed: &[ListedDirectory], restart: Restart) -> Result<(), LogError> {
        let (disk, path) = (Arc::clone(self.file_cache.disk()), self.path.clone());
        self.volumes = volumes::Volumes::load(&*disk, &path);
        self.load_topic_ids()?;
        self.strays = StrayDirectories::load(&*disk, &path, listed)?;
        self.recent_logs = recent_logs::RecentLogs::load(&*disk, &path, restart)?;
        self.removed_replicas = RemovedReplicas::load(&*disk, &path)?;
        self.stamp = history::StampFile::load(&*disk, &path)?;
        Ok(())
    }
}

fn parse_listed_directory(entry: &environment::Entry) -> Option<ListedDirectory> {
    let (partition, kind) = parse_directory_name(&entry.name)?;
    Some(ListedDirectory {
        partition,
        kind,
        name: entry.name.clone(),
    })
}

/// Creates a directory and its missing parents, and flushes them so that they survive a machine
/// crash.
fn create_dir_durably(disk: &dyn Disk, path: &Path) -> std::io::Result<()> {
    let missing = |path: &&Path| !path.as_os_str().is_empty() && !disk.exists(path);
    let created: Vec<_> = path.ancestors().take_while(missing).collect();
    disk.create_dir_all(path)?;
    let parents = created.iter().filter_map(|path| path.parent());
    let parents = parents.filter(|parent| !parent.as_os_str().is_empty());
    for parent in parents {
        disk.sync_dir(parent)?;
    }
    Ok(())
}

fn replaced_files_warning(path: &Path, restart: Restart) -> Option<String> {
    restart.has_replaced_files().then(|| {
        format!(
            "files in {} were replaced or deleted since it was last used: its logs may be \
             outdated, and count as incomplete",
            path.display()
        )
    })
}

fn lock_error(path: &Path, error: std::io::Error) -> LogError {
    if error.kind() == std::io::ErrorKind::WouldBlock {
        let holder = error.get_ref().map(ToString::to_string);
        LogError::Inconsistent(format!(
            "log directory {} is in use: it is held by {}. Stop that process, or set log.dirs to \
             another directory",
            path.display(),
            holder.unwrap_or_else(|| "another process".to_owned())
        ))
    } else {
        LogError::storage(format!("locking {}", path.join(LOCK_FILE).display()), error)
    }
}

fn read_checkpoint(
    disk: &dyn Disk,
    path: &Path,
    name: &str,
    warnings: &mut Vec<String>,
) -> Result<Vec<(TopicPartition, Offset)>, LogError> {
    let path = path.join(name);
    // Kafka creates its checkpoint files empty.
    let Some(content) = read_if_present(disk, &path)?.filter(|it| !it.is_empty()) else {
        return Ok(Vec::new());
    };
    Ok(text_files::read_offsets(&content).unwrap_or_else(|| {
        warnings.push(format!(
            "{} is corrupt: ignoring it, and rebuilding it from the logs",
            path.display()
        ));
        Vec::new()
    }))
}

pub(crate) fn read_if_present(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, LogError> {
    match disk.read(path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(LogError::storage(
            format!("reading {}", path.display()),
            error,
        )),
    }
}
