//! The results of a consumer group workload.

use std::collections::BTreeMap;

/// A summary of the responses that the consumers received.
#[derive(Clone, Debug, Default)]
pub struct GroupSummary {
    /// The highest acknowledged commit of each partition.
    pub acknowledged: BTreeMap<i32, i64>,
    pub commits: u64,
    /// The owning member ID, by generation and partition.
    pub owners: BTreeMap<(i32, i32), String>,
    /// The invariant violations.
    pub contradictions: Vec<String>,
    /// Number of errors by request type and error.
    pub errors: BTreeMap<String, u64>,
}
