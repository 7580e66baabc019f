//! Whole clusters in one thread from one seed, and the promises they are held to.
//!
//! A [`Cluster`] runs the real `Broker` and `Controller` in a simulation; a [`Workload`] produces and consumes as
//! clients do, and remembers the answers; the [`checkers`] compare that with what can be read in the end.

mod audit_log;
mod branches;
pub mod checkers;
pub mod clients;
mod cluster;
pub mod fleet;
pub mod histories;
pub mod logging;
mod older;
mod seen;

pub use clients::{
    GroupObserved, GroupSettings, GroupWorkload, Observed, Workload, WorkloadSettings,
};
pub use cluster::{Cluster, ClusterSettings};
pub use seen::{ConnectionLimits, Seen};
