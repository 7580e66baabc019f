//! Opens the metadata log of a stopped controller, to compare it with others or to rebuild the
//! quorum from it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use metadata_store::{EmbeddedError, StoppedLog, Voter};
use partition_log::{ClusterIdentity, FileCache, LogConfig, LogDirectory, LogError};
use quorum_core::{EpochHistory, ReplicaKey};
use settings::BrokerConfig;
use types::{BrokerId, LeaderEpoch, Offset, Timestamp};

use crate::NodeEnvironment;
use crate::controller_addresses::voter_listeners;
use crate::parts::{metadata_partition, open_metadata_log};

const OPEN_FILES_MAX: usize = 64;

/// The state of one controller's metadata log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogSummary {
    pub cluster_id: String,
    /// The epoch of the last record, and the log end offset. The most complete log has the highest.
    pub end: (LeaderEpoch, Offset),
    /// The highest epoch that the controller has seen.
    pub epoch: LeaderEpoch,
    /// When the last record was written, unless it is in a snapshot.
    pub last_written_at: Option<Timestamp>,
    /// The recorded voters, which are empty in a static quorum.
    pub voters: Vec<ReplicaKey>,
    /// The identity with which this controller votes.
    pub key: ReplicaKey,
    pub history: EpochHistory,
    pub may_vote: bool,
    /// Whether the log was prepared for a migration, and lacks the copy of ZooKeeper's data.
    pub awaits_migration: bool,
}

#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    #[error("{} has no metadata log", .0.display())]
    NoLog(PathBuf),
    #[error("node {0} is not a controller with a controller listener")]
    NotController(BrokerId),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Store(#[from] EmbeddedError),
}

/// An open log, with the directory whose lock protects it.
struct LockedLog {
    log: StoppedLog,
    cluster_id: String,
    directory: LogDirectory,
}

fn open(
    path: &Path,
    node_id: BrokerId,
    environment: &NodeEnvironment,
) -> Result<LockedLog, RecoveryError> {
    let (disk, now) = (&environment.disk, environment.now);
    let log_path = path.join(metadata_partition().to_string());
    let cluster_id = LogDirectory::cluster_id_at(&**disk, path).filter(|_| disk.exists(&log_path));
    let cluster_id = cluster_id.ok_or_else(|| RecoveryError::NoLog(path.to_owned()))?;
    let identity = ClusterIdentity {
        cluster_id: Some(cluster_id.clone()),
        node_id,
    };
    let files = Arc::new(FileCache::new(Arc::clone(disk), OPEN_FILES_MAX));
    let directory = LogDirectory::open(files, &*environment.entropy, path, &identity)?;
    let log = open_metadata_log(&directory, LogConfig::default(), now)?;
    let log = StoppedLog::open(Arc::clone(disk), log, log_path, now)?;
    if log.end().offset == Offset::ZERO {
        return Err(RecoveryError::NoLog(path.to_owned()));
    }
    Ok(LockedLog {
        log,
        cluster_id,
        directory,
    })
}

/// Reads the metadata log in the log directory `path`. Opening it may repair a torn write, so a
/// dry run needs a disk that discards writes.
pub fn inspect_metadata_log(
    path: &Path,
    node_id: BrokerId,
    environment: &NodeEnvironment,
) -> Result<LogSummary, RecoveryError> {
    let opened = open(path, node_id, environment)?;
    let log = &opened.log;
    Ok(LogSummary {
        end: (log.end().epoch, log.end().offset),
        epoch: log.epoch(),
        last_written_at: log.last_written_at(),
        voters: log.voters(),
        may_vote: log.may_vote(),
        awaits_migration: log.awaits_migration(),
        key: log.voting_key(node_id, opened.directory.id()),
        history: log.history().clone(),
        cluster_id: opened.cluster_id,
    })
}

/// Makes a stopped controller the only voter. `highest_epoch` is the highest that any survivor has
/// seen.
pub fn make_sole_voter(
    config: &BrokerConfig,
    environment: &NodeEnvironment,
    highest_epoch: LeaderEpoch,
) -> Result<(), RecoveryError> {
    let (id, listeners) = (config.node_id, voter_listeners(config));
    if listeners.is_empty() || !config.roles.controller {
        return Err(RecoveryError::NotController(id));
    }
    let opened = open(&config.metadata_log_dir, id, environment)?;
    let voter = Voter::new(opened.log.voting_key(id, opened.directory.id()), listeners);
    let (log, now) = (opened.log, environment.now);
    Ok(log.make_sole_voter(&voter, &opened.cluster_id, highest_epoch, now)?)
}
