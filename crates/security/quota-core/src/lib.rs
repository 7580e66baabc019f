//! Client, connection, replication and controller mutation quotas.
//!
//! Usage is measured as a rate over a sliding set of windows, or with a token bucket for mutations.
//! A client that exceeds its quota is throttled until its rate is back at the limit. Precedence
//! rules, windows and throttle times match Kafka's. The automatic quota for reassignments has no
//! equivalent in Kafka.
//!
//! The crate does no I/O: limits come from the metadata image, and callers pass in the time.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod change;
mod connections;
mod filter;
mod limits;
mod meters;
mod moves;
mod mutations;
mod quota_type;
mod rate;
mod rates;
mod replication;
mod tokens;

pub use change::{
    AlterQuotaError, AlterQuotaResults, QUOTA_CHANGES_MAX, QuotaAlteration,
    decide_alter_client_quotas,
};
pub use connections::{ConnectionLimits, ConnectionQuota};
pub use filter::{EntityMatch, QuotaFilter, QuotaFilterError};
pub use limits::{AddressLimits, ClientLimits, ClientName, Limit};
pub use moves::{MoveAllowance, MoveQuota, ReplicaCopy};
pub use mutations::{Allowance, Enforcement, MutationQuota};
pub use quota_type::{CLIENT_ID, IP, QuotaType, USER};
pub use rate::{Rate, Windows};
pub use rates::{RateQuota, Usage};
pub use replication::{ReplicationQuota, ThrottledReplicas};
pub use tokens::TokenBucket;
