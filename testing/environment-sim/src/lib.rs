//! A deterministic, single-threaded environment with fault injection.
//!
//! A [`Simulation`] runs the nodes of any number of processes on a virtual clock, using the same
//! connection state machines as the real environment. Every nondeterministic choice, such as a
//! delay, a broken connection or what a crash leaves on disk, derives from one seed. The same seed
//! therefore produces the same history and the same [`Trace`], byte for byte.
//!
//! The clients of a simulated cluster are nodes too: they make calls but handle no requests.

mod clock;
mod disk;
mod memory_waiters;
mod names;
mod network;
mod process;
mod random;
mod simulation;
mod store;
mod trace;
mod zookeeper;

pub use clock::{SimClock, SimEntropy};
pub use disk::{
    Crash, CrashPoint, DirectoryVersion, DiskCopy, DiskCorruption, DiskDelay, DiskFault,
    DiskOperation, SimDisk, SimFile,
};
pub use names::NameServer;
pub use network::NetworkSettings;
pub use process::{NodeSpec, ProcessId, SimEnvironment, SimListener};
pub use random::Random;
pub use simulation::{BlockingFlush, DiskLatency, Simulation, SimulationSettings, Thread, Trigger};
pub use store::{SimStore, StoreAvailability, StoreDeletion, StoreFaults, StoredObject};
pub use trace::Trace;
pub use zookeeper::{SimZookeeper, SimZookeeperSettings, ZookeeperClientId};
