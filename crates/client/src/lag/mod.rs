//! Measures consumer lag and diagnoses its cause.
//!
//! [`Cluster::group_lag`](crate::Cluster::group_lag) collects the figures of one group, and
//! [`Cluster::group_facts`](crate::Cluster::group_facts) adds the evidence that [`diagnose`] needs.
//! [`diagnose`] does no I/O.
//!
//! Collection tolerates partial failure. Kafka and older releases report only offsets, and a
//! partition may be offline or denied, so each figure may be unknown on its own.

mod coordinators;
mod diagnosis;
mod facts;
mod figures;
mod format;
mod leaders;
mod queries;
mod sampling;

pub use diagnosis::{Cause, Diagnosis, Finding, Status, diagnose};
pub use facts::{BlockingTransaction, GroupFacts, Throttling};
pub use figures::{CommitActivity, GroupLag, PartitionLag, PartitionLog, Unavailable};
pub use format::{format_duration, format_rate};
pub use lag_core::{CatchUp, LagSummary, RetentionLimit};
