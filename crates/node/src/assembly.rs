//! Creates the broker and the controller that the node's roles require.

use std::sync::Arc;

use broker::{Broker, StartError};
use controller::ControllerError;
use environment::Entropy;
use partition_log::{LogDirectory, LogError};
use settings::BrokerConfig;
use types::Uuid;

use crate::NodeEnvironment;
use crate::combined::CombinedNode;
use crate::controller_addresses::{initial_controllers, voters};
use crate::directories::{Directories, DirectorySummary};
use crate::metadata_copies::MetadataCopyError;
use crate::parts::{ControllerParts, make_broker, make_controller, make_controller_on_zookeeper};

/// The components of a node. The broker must be stopped first, because it needs a controller to
/// transfer its leaderships.
pub struct NodeComponents {
    pub broker: Option<Arc<Broker>>,
    /// The controller and its initial outputs.
    pub controller: Option<ControllerParts>,
    /// The broker and controller as one node, if they share listeners (ZooKeeper mode).
    pub combined: Option<Arc<CombinedNode>>,
    /// Directories that the broker does not own. They must be dropped last, because dropping them
    /// releases their locks.
    pub held_directories: Vec<LogDirectory>,
    /// The state of each log directory at startup.
    pub log_dirs: Vec<DirectorySummary>,
    /// Problems found on disk that need an operator's attention.
    pub warnings: Vec<String>,
}

/// An error that prevents a node from starting.
#[derive(Debug, thiserror::Error)]
pub enum AssemblyError {
    /// A log directory is locked, is corrupt, or belongs to another node or cluster.
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Controller(#[from] ControllerError),
    #[error(transparent)]
    Broker(#[from] StartError),
    #[error(transparent)]
    MetadataCopy(#[from] MetadataCopyError),
    #[error(
        "a controller for a migration needs the cluster ID from ZooKeeper: run `highwater storage \
         format` with the ID that `highwater cluster describe` shows"
    )]
    NotFormatted,
}

/// Opens the log directories and creates the components that the node's roles require.
pub fn assemble(
    config: BrokerConfig,
    environment: &NodeEnvironment,
) -> Result<NodeComponents, AssemblyError> {
    check_formatted(&config, environment)?;
    let directories = Directories::open(&config, environment)?;
    directories.log_recovery();
    let (summaries, warnings) = (directories.summaries(), directories.warnings());
    let cluster_id = directories.cluster_id.clone();
    let voters = voters(&config);
    let zookeeper_config = config.zookeeper.as_ref();
    let controller = match (zookeeper_config, config.roles.controller) {
        (Some(zookeeper), _) => {
            let controller = make_controller_on_zookeeper(
                &config,
                zookeeper,
                environment,
                &voters,
                &directories,
            )?;
            let open = directories.log_dirs.open.iter();
            let paths = open.map(|directory| directory.path().to_owned()).collect();
            controller
                .node
                .persist_sessions(Arc::clone(&directories.disk), paths);
            Some(controller)
        }
        (None, true) => Some(make_controller(
            &config,
            environment,
            &directories,
            &voters,
        )?),
        (None, false) => None,
    };
    let shares_listeners = zookeeper_config.is_some();
    let Directories {
        log_dirs,
        separate_metadata_dir: separate_dir,
        timeline,
        ..
    } = directories;
    let mut held_directories = Vec::from_iter(separate_dir);
    let broker = if config.roles.broker {
        let voters = initial_controllers(&config, controller.as_ref().map(|it| &*it.node));
        let broker = make_broker(config, environment, cluster_id, log_dirs, voters, timeline);
        Some(broker?)
    } else {
        held_directories.extend(log_dirs.open);
        None
    };
    let combined = match (&broker, &controller) {
        (Some(broker), Some(controller)) if shares_listeners => Some(Arc::new(CombinedNode::new(
            Arc::clone(broker),
            Arc::clone(&controller.node),
        ))),
        _ => None,
    };
    Ok(NodeComponents {
        broker,
        controller,
        combined,
        held_directories,
        log_dirs: summaries,
        warnings,
    })
}

/// Opens the log directories as [`assemble`] does, and returns the warnings for the operator.
pub fn open_directories(
    config: &BrokerConfig,
    environment: &NodeEnvironment,
) -> Result<Vec<String>, AssemblyError> {
    check_formatted(config, environment)?;
    Ok(Directories::open(config, environment)?.warnings())
}

/// Fails if a controller for a migration would generate a cluster ID of its own.
fn check_formatted(
    config: &BrokerConfig,
    environment: &NodeEnvironment,
) -> Result<(), AssemblyError> {
    let cluster_id = || LogDirectory::cluster_id_at(&*environment.disk, &config.metadata_log_dir);
    match config.migration_source.is_some() && cluster_id().is_none() {
        true => Err(AssemblyError::NotFormatted),
        false => Ok(()),
    }
}

/// Returns a random UUID that is not one of the reserved values.
pub(crate) fn random_id(entropy: &dyn Entropy) -> Uuid {
    Uuid::random(|id| entropy.fill(id))
}
