//! Formats a node's empty directories, as `kafka-storage.sh format` does.

use std::io;
use std::path::{Path, PathBuf};

use environment::{Disk, Endpoint};
use metadata_store::{Voter, VoterListener, write_initial_voters};
use partition_log::{ClusterIdentity, LogDirectory, LogError};
use quorum_core::ReplicaKey;
use settings::BrokerConfig;
use types::{BrokerId, DirectoryId};

use crate::NodeEnvironment;
use crate::controller_addresses::voter_listeners;
use crate::parts::metadata_partition;

/// One of the first voters of a dynamic quorum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InitialController {
    pub id: BrokerId,
    pub endpoint: Endpoint,
    pub directory: DirectoryId,
}

/// The voter set that a formatted controller starts with.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InitialVoters {
    /// The node joins a cluster, is a broker, or takes its voters from its settings.
    None,
    /// The node is the only voter.
    Standalone,
    Listed(Vec<InitialController>),
}

#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    #[error("{} is already formatted", .0.display())]
    Formatted(PathBuf),
    #[error("{} has no meta.properties, but is not empty", .0.display())]
    NotEmpty(PathBuf),
    /// The initial voters do not fit the node's settings.
    #[error("{0}")]
    Voters(String),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("{}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

/// Formats the node's directories and returns them. Changes nothing if one is unsuitable.
///
/// With `ignore_formatted`, directories that already belong to this cluster and node are skipped.
pub fn format_storage(
    config: &BrokerConfig,
    environment: &NodeEnvironment,
    cluster_id: &str,
    initial: &InitialVoters,
    ignore_formatted: bool,
) -> Result<Vec<PathBuf>, FormatError> {
    let (disk, entropy) = (&*environment.disk, &*environment.entropy);
    let voters = resolve_voters(config, initial, LogDirectory::random_id(entropy))?;
    let identity = ClusterIdentity {
        cluster_id: Some(cluster_id.to_owned()),
        node_id: config.node_id,
    };
    let mut paths = config.log_dirs.clone();
    if !paths.contains(&config.metadata_log_dir) {
        paths.push(config.metadata_log_dir.clone());
    }
    let mut empty = Vec::new();
    for path in paths {
        if !LogDirectory::is_formatted(disk, &path, &identity)? {
            check_is_empty(disk, &path)?;
            empty.push(path);
        } else if !ignore_formatted {
            return Err(FormatError::Formatted(path));
        }
    }
    let own = voters.iter().find(|it| it.key.id == config.node_id);
    for path in &empty {
        let own = own.filter(|_| *path == config.metadata_log_dir);
        if own.is_some() {
            // The voters come first: without them, a formatted directory would be an observer's.
            let log = path.join(metadata_partition().to_string());
            let written = write_initial_voters(disk, &log, &voters, environment.now.wall);
            written.map_err(|error| FormatError::Io { path: log, error })?;
        }
        let id = own.map_or_else(|| LogDirectory::random_id(entropy), |it| it.key.directory);
        LogDirectory::format(disk, path, &identity, id)?;
    }
    Ok(empty)
}

fn check_is_empty(disk: &dyn Disk, path: &Path) -> Result<(), FormatError> {
    let path = path.to_owned();
    match disk.list(&path) {
        Ok(entries)
            if entries
                .iter()
                .any(|it| it.is_dir && it.name != "lost+found") =>
        {
            Err(FormatError::NotEmpty(path))
        }
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(FormatError::Io { path, error })
        }
        _ => Ok(()),
    }
}

/// Returns the first voter set. A standalone controller gets the directory ID `directory`.
fn resolve_voters(
    config: &BrokerConfig,
    initial: &InitialVoters,
    directory: DirectoryId,
) -> Result<Vec<Voter>, FormatError> {
    let (id, listeners) = (config.node_id, voter_listeners(config));
    let reject = |reason: String| Err(FormatError::Voters(reason));
    let is_static =
        (config.static_value("controller.quorum.voters")).is_some_and(|it| !it.is_empty());
    let listener = listeners.first().filter(|_| config.roles.controller);
    match (initial, listener) {
        (InitialVoters::None, _) => Ok(Vec::new()),
        (_, None) => reject("only a controller with a controller listener can be a voter".into()),
        _ if is_static => reject("controller.quorum.voters already names the voters".into()),
        (InitialVoters::Standalone, _) => {
            Ok(vec![Voter::new(ReplicaKey { id, directory }, listeners)])
        }
        (InitialVoters::Listed(all), _) if !all.iter().any(|it| it.id == id) => reject(format!(
            "the initial controllers do not include this node, {id}"
        )),
        (InitialVoters::Listed(all), Some(listener)) => {
            let voter = |InitialController {
                             id,
                             endpoint,
                             directory,
                         }: InitialController| {
                let name = listener.name.clone();
                Voter::new(
                    ReplicaKey { id, directory },
                    vec![VoterListener { name, endpoint }],
                )
            };
            Ok(all.iter().cloned().map(voter).collect())
        }
    }
}
