//! Opens a node's log directories and determines their cluster ID.

use std::path::PathBuf;
use std::sync::Arc;

use environment::Disk;
use partition_log::{
    ClusterIdentity, DirectoryKind, FileCache, LogDirectory, LogError, OpenedDirectories,
};
use settings::BrokerConfig;
use timeline::Timeline;
use types::ControllerEpoch;

use crate::NodeEnvironment;
use crate::assembly::random_id;
use crate::parts::metadata_partition;

/// The state of a log directory at startup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DirectorySummary {
    pub path: PathBuf,
    /// Number of partitions, excluding the metadata log, or the error that took the directory
    /// offline.
    pub partitions: Result<usize, String>,
}

/// A node's directories, which stay locked until they are dropped.
pub(crate) struct Directories {
    /// The directories in `log.dirs`. Some may be offline.
    pub(crate) log_dirs: OpenedDirectories,
    /// `metadata.log.dir`, if it is not in `log.dirs`.
    pub(crate) separate_metadata_dir: Option<LogDirectory>,
    metadata_path: PathBuf,
    /// The cluster ID of the directories. `None` if they are new and the node must learn the ID
    /// from other nodes.
    pub(crate) cluster_id: Option<String>,
    /// A disk wrapper that closes cached log files when an operation runs out of file descriptors.
    pub(crate) disk: Arc<dyn Disk>,
    /// The cluster events stored in the directories.
    pub(crate) timeline: Arc<Timeline>,
}

impl Directories {
    pub(crate) fn open(
        config: &BrokerConfig,
        environment: &NodeEnvironment,
    ) -> Result<Self, LogError> {
        let open_files = usize::try_from(config.log.open_files_max).unwrap_or(usize::MAX);
        let files = Arc::new(FileCache::new(Arc::clone(&environment.disk), open_files));
        let disk = Arc::clone(files.disk());
        let metadata_dir = config.metadata_log_dir.clone();
        let mut paths = config.log_dirs.iter().chain([&config.metadata_log_dir]);
        let stored_cluster_id =
            paths.find_map(|path| LogDirectory::cluster_id_at(&*environment.disk, path));
        let identity = ClusterIdentity {
            cluster_id: stored_cluster_id
                .or_else(|| new_single_voter_cluster_id(config, environment)),
            node_id: config.node_id,
        };
        let entropy = &*environment.entropy;
        let log_dirs = OpenedDirectories::open(&files, entropy, &config.log_dirs, &identity)?;
        let separate_dir = match config.log_dirs.contains(&metadata_dir) {
            true => None,
            false => Some(LogDirectory::open(
                files,
                entropy,
                &metadata_dir,
                &identity,
            )?),
        };
        let open = separate_dir.iter().chain(&log_dirs.open);
        let paths = open.map(|it| it.path().to_owned()).collect();
        let timeline = Timeline::new(config.node_id, random_id(entropy));
        Ok(Self {
            timeline: Arc::new(timeline.with_file(Arc::clone(&disk), paths)),
            log_dirs,
            separate_metadata_dir: separate_dir,
            metadata_path: metadata_dir,
            cluster_id: identity.cluster_id,
            disk,
        })
    }

    /// Returns the highest controller epoch recorded in any directory.
    pub(crate) fn controller_epoch(&self) -> ControllerEpoch {
        let epochs = self
            .log_dirs
            .open
            .iter()
            .map(LogDirectory::controller_epoch);
        epochs.max().unwrap_or(ControllerEpoch::NONE)
    }

    /// Returns the problems found on disk that need an operator's attention.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let all = self.log_dirs.open.iter().chain(&self.separate_metadata_dir);
        all.flat_map(LogDirectory::warnings).cloned().collect()
    }

    /// Returns a summary of each directory, including offline ones.
    pub(crate) fn summaries(&self) -> Vec<DirectorySummary> {
        let metadata = metadata_partition();
        let open = self.log_dirs.open.iter().chain(&self.separate_metadata_dir);
        let open = open.map(|directory| {
            let listed = directory.listed_directories().iter();
            let partitions = listed
                .filter(|listed| listed.kind == DirectoryKind::Log && listed.partition != metadata);
            DirectorySummary {
                path: directory.path().to_owned(),
                partitions: Ok(partitions.count()),
            }
        });
        let offline = self
            .log_dirs
            .offline
            .iter()
            .map(|offline| DirectorySummary {
                path: offline.path.clone(),
                partitions: Err(offline.reason.clone()),
            });
        open.chain(offline).collect()
    }

    /// Logs which directories were not closed cleanly. Their recovery delays the start.
    pub(crate) fn log_recovery(&self) {
        let open = self.log_dirs.open.iter();
        for directory in open.filter(|directory| !directory.restart().is_clean()) {
            let path = directory.path().display();
            tracing::info!(%path,
                "a log directory was not closed cleanly: recovering its partitions");
        }
    }

    /// Returns the path of any partition on this node other than the metadata log.
    pub(crate) fn any_partition(&self) -> Option<PathBuf> {
        let metadata = metadata_partition();
        let all = self.log_dirs.open.iter().chain(&self.separate_metadata_dir);
        let mut partitions = all.flat_map(|directory| {
            let listed = directory.listed_directories().iter();
            let logs = listed.filter(|listed| listed.kind == DirectoryKind::Log);
            logs.map(move |listed| (listed, directory.path()))
        });
        let (entry, path) = partitions.find(|(listed, _)| listed.partition != metadata)?;
        Some(path.join(&entry.name))
    }

    pub(crate) fn metadata_directory(&self) -> Result<&LogDirectory, LogError> {
        match &self.separate_metadata_dir {
            Some(separate_dir) => Ok(separate_dir),
            None => self.log_dirs.directory_at(&self.metadata_path),
        }
    }
}

/// Generates a cluster ID if this node is the only voter and therefore needs no agreement.
fn new_single_voter_cluster_id(
    config: &BrokerConfig,
    environment: &NodeEnvironment,
) -> Option<String> {
    let is_only_voter = config.roles.controller && config.quorum.voters.len() == 1;
    let can_generate_id = is_only_voter && config.zookeeper.is_none();
    can_generate_id.then(|| random_id(&*environment.entropy).to_string())
}
