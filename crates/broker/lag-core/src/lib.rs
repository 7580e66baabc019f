//! Consumer lag: the figures that brokers report, their encoding and their arithmetic.
//!
//! Kafka's protocol has no API for these figures, so they are requested as DescribeConfigs keys
//! that start with [`KEY_PREFIX`]. A broker that does not know the keys ignores them.
//!
//! | Broker | Resource | Key | Value of each entry |
//! |---|---|---|---|
//! | Leader | Topic | [`OffsetQuery`] | [`PartitionStatus`], or empty if it is unavailable |
//! | Coordinator | Group | [`PROGRESS_KEY`] | [`PartitionProgress`] |
//! | Coordinator | Group | [`REBALANCES_KEY`] | [`Rebalance`] |
//! | Any | Broker | [`THROTTLED_KEY`] | [`ThrottledClient`] |
//!
//! The last three keys return an empty entry first, so that a client can tell an empty list from a
//! broker without support. That entry is [`PARTIAL_LIST`] instead if the user may not see all of
//! the group's topics, or the throttled clients of other users. Times are sent as ages, so the
//! client's clock is irrelevant.
//!
//! The command line and the metrics both derive their figures with [`LagSummary`], so they agree.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod fields;
mod partition;
mod progress;
mod rate;
mod rebalances;
mod summary;
mod throttling;

pub use partition::{FirstUnread, OffsetQuery, PartitionStatus, RetentionDeadline, RetentionLimit};
pub use progress::{CommitProgress, PartitionProgress};
pub use rate::RateMeter;
pub use rebalances::{Rebalance, RebalanceCause, RebalanceHistory, RebalanceMember};
pub use summary::{Backlog, CatchUp, LagSummary};
pub use throttling::{ThrottleQuota, ThrottledClient};

/// A DescribeConfigs request is a lag query if all of its keys have this prefix.
pub const KEY_PREFIX: &str = "highwater.lag.";
pub const PROGRESS_KEY: &str = "highwater.lag.progress";
pub const REBALANCES_KEY: &str = "highwater.lag.rebalances";
pub const THROTTLED_KEY: &str = "highwater.lag.throttled";
/// The first entry of a list from which the user's permissions may have removed items.
pub const PARTIAL_LIST: &str = "partial";

/// Maximum number of keys in one request, over all of its resources.
pub const KEYS_PER_REQUEST_MAX: usize = 10_000;
