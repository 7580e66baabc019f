//! Runtime for state machines that are stored in one partition of an internal topic, such as the
//! groups of a `__consumer_offsets` partition.
//!
//! A [`Shard`] is the state machine: it handles requests and timeouts and replays records. A
//! [`Coordinator`] drives one shard while this broker leads the partition. It appends the shard's
//! records to a [`Log`] and holds each response back until the records it depends on are committed.
//! The response becomes an error if the commit times out, the append fails or leadership is lost.
//!
//! This crate contains no serialization, networking, locking or clock access.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod coordinator;
mod shard;
mod step;
mod writes;

#[cfg(test)]
mod tests;

pub use coordinator::{Coordinator, Responses};
pub use shard::{AppendedBatch, Log, Producer, Shard, TransactionEnd, WriteFailure};
pub use step::{Step, Ticket};

/// Returns Java's `String.hashCode`, on which some decisions of Kafka's coordinators depend.
#[must_use]
pub fn java_hash_code(text: &str) -> i32 {
    text.encode_utf16().fold(0, |hash: i32, unit| {
        hash.wrapping_mul(31).wrapping_add(i32::from(unit))
    })
}
