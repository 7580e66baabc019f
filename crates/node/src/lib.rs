//! Builds a node (log directories, controller and broker) from its configuration and environment.
//!
//! Both the binary and the simulator use this crate, so a simulated node starts exactly like a real
//! one. It opens the log directories and passes each component its dependencies. The caller
//! provides the environment and binds the listeners.

mod assembly;
mod combined;
mod controller_addresses;
mod directories;
mod format;
mod guard;
mod key_servers;
mod metadata_copies;
mod parts;
mod quorum_recovery;
mod readiness;
mod restore;
mod stop_checker;
mod zookeeper;

use std::sync::Arc;

use environment::{Clock, Disk, Entropy};
use types::Now;

pub use assembly::{AssemblyError, NodeComponents, assemble, open_directories};
pub use combined::CombinedNode;
pub use controller_addresses::in_memory_controller;
pub use directories::DirectorySummary;
pub use format::{FormatError, InitialController, InitialVoters, format_storage};
pub use guard::{guard_broker, guard_controller, node_credentials};
pub use key_servers::{KeyServers, NoKeyServers};
pub use metadata_copies::{MetadataCopyError, rejoin_quorum};
pub use parts::{ControllerParts, controller_settings};
pub use peers::NodeCredentials;
pub use quorum_recovery::{LogSummary, RecoveryError, inspect_metadata_log, make_sole_voter};
pub use readiness::{NotReady, ReadinessCheck};
pub use restore::{RestoredMetadata, declare_restore};
pub use stop_checker::{CheckNumber, StopCheckError, StopCheckResult, StopChecker};
pub use zookeeper::zookeeper_client_settings;

/// The environment that a node runs in.
#[derive(Clone)]
pub struct NodeEnvironment {
    /// The file system that holds the node's directories.
    pub disk: Arc<dyn Disk>,
    /// The source of random IDs, which must differ between runs.
    pub entropy: Arc<dyn Entropy>,
    /// The clock for latency measurements.
    pub clock: Arc<dyn Clock>,
    pub now: Now,
    /// The source of OAuth signing keys.
    pub key_servers: Arc<dyn KeyServers>,
    /// Access to key stores and config providers, which dynamic security settings need.
    pub security: Arc<dyn broker::SecurityPlatform>,
    /// The version and the log levels of the process, or `None` if the node has no process.
    pub diagnostics: Option<Arc<dyn broker::Diagnostics>>,
}
