//! Quotas: who may use how much, and for how long a client that uses more is throttled.
//!
//! Pure: the limits come with the image of the cluster, the time with each use. Limits, windows and throttle times are Kafka's.

mod change;
mod connections;
mod filter;
mod limits;
mod meters;
mod mutations;
mod quota_type;
mod rate;
mod rates;
mod replication;
mod tokens;

pub use change::{
    AlterQuotaAnswers, AlterQuotaError, QUOTA_CHANGES_MAX, QuotaAlteration,
    decide_alter_client_quotas,
};
pub use connections::{ConnectionLimits, ConnectionQuota};
pub use filter::{EntityMatch, QuotaFilter, QuotaFilterError};
pub use limits::{AddressLimits, ClientLimits, ClientName, Limit};
pub use mutations::{Allowance, MutationQuota};
pub use quota_type::{CLIENT_ID, IP, QuotaType, USER};
pub use rate::{Rate, Windows};
pub use rates::{RateQuota, Usage};
pub use replication::{ReplicationQuota, ThrottledReplicas};
pub use tokens::TokenBucket;
