//! Runs a state that is kept in one partition of an internal topic, such as the groups of a `__consumer_offsets` partition.
//!
//! A [`Shard`] is the state: it decides on requests and time-outs, and takes in records. A [`Coordinator`] drives one while its
//! partition is led here: it gives the records of a decision to a [`Log`], and lets an answer go when the records that it rests
//! on are committed. An answer that waits too long, whose records are refused, or whose leadership ends becomes an error.
//!
//! Nothing here knows bytes, the wire, locks or a clock.

mod coordinator;
mod shard;
mod step;
mod writes;

#[cfg(test)]
mod tests;

pub use coordinator::{Answers, Coordinator};
pub use shard::{Log, NotCommitted, Producer, Shard, TransactionEnd, Written};
pub use step::{Step, Ticket};
