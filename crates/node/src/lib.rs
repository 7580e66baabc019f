//! Builds a node (log directories, controller and broker) from its configuration and environment.
//!
//! Both the binary and the simulator use this crate, so a simulated node starts exactly like a real
//! one. It opens the log directories and passes each component its dependencies. The caller
//! provides the environment and binds the listeners.

mod assembly;
mod combined;
mod directories;
// RENAME ensemble zookeeper
mod ensemble;
mod guard;
mod key_servers;
mod parts;

use std::sync::Arc;

use environment::{Clock, Disk, Entropy};
use types::Now;

pub use assembly::{Assembled, AssemblyError, assemble, open_directories};
pub use combined::Combined;
pub use directories::FoundDirectory;
pub use ensemble::ensemble_settings;
pub use guard::{guard_broker, guard_controller, node_logins};
pub use key_servers::{KeyServers, NoKeyServers};
pub use parts::{ControllerParts, controller_settings, in_memory_controller};
pub use peers::NodeLogins;

/// The environment that a node runs in.
#[derive(Clone)]
// RENAME Ports NodeEnvironment
pub struct Ports {
    /// The file system that holds the node's directories.
    pub disk: Arc<dyn Disk>,
    /// The source of random IDs, which must differ between runs.
    pub entropy: Arc<dyn Entropy>,
    /// The clock for latency measurements.
    pub clock: Arc<dyn Clock>,
    /// The startup time.
    pub now: Now,
    /// The source of OAuth signing keys.
    pub key_servers: Arc<dyn KeyServers>,
    /// Key stores and config providers, for dynamic security settings.
    pub security: Arc<dyn broker::SecurityPlatform>,
}
