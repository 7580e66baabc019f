//! Metrics and diagnostic views of the replicas on this broker.

pub mod counters;
pub mod elr_ages;
pub mod events;
pub mod losses;
pub mod problems;
pub mod replica_views;
mod set_aside;
pub(crate) mod unknown_logs;
