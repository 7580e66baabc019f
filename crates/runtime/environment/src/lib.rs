//! The interfaces between a node and the outside world: clock, disk, entropy, network, object
//! store and ZooKeeper.
//!
//! A driver, real or simulated, owns sockets, threads and time, while a [`Node`] owns state and
//! makes decisions. The driver calls the node, which returns a [`Reply`] and [`Output`]s. The
//! driver executes the outputs and reports their results as [`Event`]s. This crate contains no
//! implementations, so the same node code runs in production and in the simulator.

mod call;
mod disk;
mod lane;
mod node;
mod store;
mod zookeeper;

pub use call::{Call, CallError, CallId, Endpoint, OutgoingRequest, Response, Role, Versions};
pub use disk::{
    BulkThresholds, Disk, DiskUsage, Entry, File, FileId, Job, OpenMode, is_out_of_descriptors,
    map_in_parallel,
};
pub use lane::Lane;
pub use node::{
    AuthenticationState, ConnectionId, ConnectionInfo, ConnectionRates, ConnectionSelector, Event,
    JobId, Node, Output, Reply, RequestId,
};
pub use store::{
    ObjectInfo, PUT_MEMORY_BYTES, StoreCall, StoreCallId, StoreError, StoreRequest, StoreResponse,
};
pub use zookeeper::{
    AclPolicy, Change, Operation, OperationId, OperationResponse, SessionNumber, SessionState,
    Stat, Write, ZnodeAcl, ZookeeperClientSettings, ZookeeperClientTls, ZookeeperCredentials,
    ZookeeperError, ZookeeperEvent, ZookeeperRequest, ZookeeperStoreFile,
};

use types::Now;

/// A source of monotonic and wall-clock time. The driver reads it once per event.
pub trait Clock: Send + Sync {
    fn now(&self) -> Now;
}

/// A source of random bytes for incarnation IDs, topic IDs, member IDs and seeds.
pub trait Entropy: Send + Sync {
    fn fill(&self, buffer: &mut [u8]);
}
