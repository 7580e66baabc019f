//! Puts a node together: log directories, controller and broker, from typed settings and the ports of its environment.
//!
//! Used by the binary and the simulator, so that a simulated start is the real one. The crate opens what is on the
//! disk and hands each part what it stands on; it builds no port, listens nowhere and decides nothing about a cluster.

mod assembly;
mod combined;
mod directories;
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

/// What a node stands on.
#[derive(Clone)]
pub struct Ports {
    /// Where its directories are.
    pub disk: Arc<dyn Disk>,
    /// Where its ids come from: another run, other ids.
    pub entropy: Arc<dyn Entropy>,
    /// For what is measured while the node works.
    pub clock: Arc<dyn Clock>,
    /// The moment of the start.
    pub now: Now,
    /// Authorization servers.
    pub key_servers: Arc<dyn KeyServers>,
    /// Key stores and config providers, for dynamic security settings.
    pub security: Arc<dyn broker::SecurityPlatform>,
}
