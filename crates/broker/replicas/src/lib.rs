//! The broker's replica manager, and the runtime shared by all parts of a broker.
//!
//! [`Replicas`] opens and closes logs as the metadata changes, serves appends and reads
//! ([`partitions`]), replicates from leaders ([`fetcher`]), maintains the log directories
//! ([`disks`]), moves old segments to an object store ([`tiering`]) and reports to the controller
//! ([`reports`]). The replication rules are in `replica-core` and the file handling is in
//! `partition-log`; this crate connects the two.
//!
//! The crate does not decode client requests and cannot call the rest of the broker. Requests that
//! must wait are registered with their partitions ([`waiting`]). When a partition changes, the
//! follow-up work is collected in [`runtime::context::Effects`] for the broker to run.
//!
//! # Locking
//!
//! A thread holds at most one partition lock. While it does, it calls nothing outside
//! [`partitions`] and acquires only *leaf locks*, under which no other lock is acquired (sessions,
//! deadlines, tables). The metadata image is swapped atomically and never locked.

pub mod disks;
pub mod fetcher;
pub mod monitoring;
pub mod partitions;
pub mod replicas;
pub mod reports;
pub mod runtime;
pub mod tiering;
pub mod waiting;

pub use monitoring::losses::Loss;
pub use monitoring::replica_views::ReplicaView;
pub use replicas::Replicas;
pub use runtime::controllers::{FollowedQuorum, Voter};
pub use runtime::sync::locked;

type PartitionKey = (types::TopicId, types::PartitionIndex);
