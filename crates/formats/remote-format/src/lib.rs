//! The formats of tiered storage. This crate performs no I/O.
//!
//! - [`catalogue`]: the records of `__remote_log_metadata`, compatible with Kafka.
//! - [`layout`]: the keys of a segment's objects, compatible with Aiven's plugin.
//! - [`manifest`]: the JSON object that describes a segment's other objects, also Aiven's.
//! - [`status`]: the state of a tiered partition, as its leader reports it to clients.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod catalogue;
pub mod claims;
pub mod layout;
pub mod manifest;
pub mod status;

pub use catalogue::{
    Change, PartitionDeleteState, Record, RemotePartition, SegmentMetadata, SegmentState,
};
