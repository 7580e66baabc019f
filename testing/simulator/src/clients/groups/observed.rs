//! The answers that consumers of a group got.

use std::collections::BTreeMap;

/// The answers that the consumers got.
#[derive(Clone, Debug, Default)]
pub struct GroupObserved {
    /// The largest offset of each partition whose commit was acknowledged.
    pub acknowledged: BTreeMap<i32, i64>,
    /// Commits that were acknowledged.
    pub commits: u64,
    /// Who owned a partition in a generation.
    pub owners: BTreeMap<(i32, i32), String>,
    /// What must not be.
    pub contradictions: Vec<String>,
    /// How often each error came.
    pub errors: BTreeMap<String, u64>,
}
