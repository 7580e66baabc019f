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
pub mod branches;
pub mod checkers;
pub mod cli;
pub mod clients;
mod cluster;
pub mod histories;
mod log_dirs;
pub mod logging;
mod observations;
mod previous_release;

pub use clients::{
    GroupSettings, GroupSummary, GroupWorkload, Workload, WorkloadSettings, WorkloadSummary,
};
pub use cluster::{Cluster, ClusterSettings};
pub use observations::{ConnectionLimits, NodeObservations};

/// Histories spend a tenth of their time in the system allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
