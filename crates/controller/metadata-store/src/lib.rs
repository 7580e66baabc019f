//! The controller's metadata store: an asynchronous interface and its implementations.
//!
//! A [`Store`] elects the active controller and commits batches of metadata records under that
//! controller's epoch. It makes no decisions about the cluster. The controller replays the
//! committed records and decides which records to write next.
//!
//! There are three implementations, and one contract test suite runs against each of them:
//! - [`Memory`] is the reference implementation, with fault injection for tests.
//! - [`Embedded`] is a KRaft quorum whose log is `__cluster_metadata-0`.
//! - [`Zookeeper`] stores the metadata in znodes.

mod batch;
mod embedded;
mod memory;
mod session;
mod store;
mod zookeeper;

// The contract tests refer to this crate by name, because another crate also compiles them.
#[cfg(test)]
extern crate self as metadata_store;
#[cfg(test)]
mod tests;

pub use batch::{BatchDecodeError, decode_batch, encode_batch};
pub use embedded::wire;
pub use embedded::{
    BootstrapMetadata, ChangeRejection, DYNAMIC_KRAFT_VERSION, Embedded, EmbeddedError,
    EmbeddedSettings, SnapshotPart, StoppedLog, Voter, VoterListener, VoterRequest, prepare_rejoin,
    write_initial_voters,
};
pub use memory::{Memory, MemoryFaults};
pub use session::{SessionEpoch, StoreSession};
pub use store::{
    CommittedBatch, Effects, ExternalRequest, FetchedLog, LogFetch, RequestedChange, Store,
    StoreEvent, Ticket, TrackedReplica,
};
pub use zookeeper::{
    BrokerAddress, ImportBlocker, ImportPlan, SkippedZnodes, ZnodeTree, Zookeeper,
    ZookeeperSettings, ignore_deletion_markers, plan_import, secure_access,
};
pub use zookeeper::{
    ExportPlan, Migration, MigrationCommand, MigrationDriver, MigrationPhase, MigrationPlan,
    MigrationSettings, MigrationSummary, QuorumClaim, QuorumOffer, QuorumView, TargetQuorum,
    migration_id, plan_export, plan_migration_command,
};
pub use zookeeper::{GROUP_ID_BYTES_MAX, TOPIC_BYTES_MAX};
