//! Deterministic simulation of whole clusters.
//!
//! A [`Cluster`] runs the real `Broker` and `Controller` on one thread, with simulated disks,
//! clocks and networks. All randomness comes from one seed, so every run can be reproduced exactly.
//!
//! Scenario tests drive a cluster step by step, usually under a [`Workload`] that produces,
//! consumes and records the responses. The [`histories`] module instead derives the cluster, its
//! clients and its faults from the seed; one such run is a *history*. In both cases the
//! [`checkers`] verify the invariants.

mod audit_log;
mod branches;
pub mod checkers;
pub mod clients;
mod cluster;
// RENAME fleet cli
pub mod fleet;
pub mod histories;
pub mod logging;
// RENAME older previous_release
mod older;
// RENAME seen observations
mod seen;

pub use clients::{
    GroupObserved, GroupSettings, GroupWorkload, Observed, Workload, WorkloadSettings,
};
pub use cluster::{Cluster, ClusterSettings};
pub use seen::{ConnectionLimits, Seen};
