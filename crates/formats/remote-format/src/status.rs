//! The tiering status that a partition's leader reports to clients.
//!
//! A broker returns one JSON entry for each tiered partition that it leads, if a DescribeConfigs
//! request for a topic names [`KEY`]. Kafka and older releases omit the unknown key. Fields can be
//! added, because unknown ones are ignored and missing ones have defaults.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use types::PartitionIndex;

/// The pseudo topic setting that requests the status.
pub const KEY: &str = "highwater.remote.status";

/// The local and remote parts of a tiered partition.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TierStatus {
    /// The first offset on the leader's disk.
    pub local_start: i64,
    pub local_bytes: u64,
    /// The offsets in remote storage, or `None` if there are none.
    pub remote_offsets: Option<Range<i64>>,
    pub remote_bytes: u64,
    pub remote_segments: u64,
    /// The size of the closed segments that have not been uploaded.
    pub lag_bytes: u64,
    pub lag_segments: u64,
    /// The age of the oldest record that has not been uploaded, or `None` if there is none.
    pub oldest_pending_age_ms: Option<u64>,
    /// How long the next segment has been due for upload, or 0 if none is due.
    pub overdue_ms: u64,
    /// `None` unless the topic has a restore source.
    pub restore: Option<RestoreProgress>,
    pub problem: Option<TierProblem>,
}

/// The progress of restoring one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RestoreProgress {
    pub copied_bytes: u64,
    pub total_bytes: u64,
    /// Whether the partition serves requests and no longer needs its source.
    pub is_finished: bool,
}

/// A failure that affects a partition's remote data.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TierProblem {
    /// A stable name, such as `remote_store_failing`.
    pub kind: String,
    pub message: String,
}

impl TierStatus {
    /// Formats the entry for a partition, as `PARTITION JSON`.
    pub fn encode(&self, partition: PartitionIndex) -> String {
        let json = serde_json::to_string(self).expect("a status has only string keys");
        format!("{} {json}", partition.0)
    }

    /// Parses an entry. Returns `None` if it is malformed.
    pub fn decode(entry: &str) -> Option<(PartitionIndex, Self)> {
        let (partition, json) = entry.split_once(' ')?;
        let status = serde_json::from_str(json).ok()?;
        Some((PartitionIndex(partition.parse().ok()?), status))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_from_another_release_is_decoded() {
        let entry = r#"3 {"remote_offsets":{"start":5,"end":9},"future_field":true}"#;
        let expected = TierStatus {
            remote_offsets: Some(5..9),
            ..TierStatus::default()
        };
        let decoded = Some((PartitionIndex(3), expected.clone()));
        assert_eq!(TierStatus::decode(entry), decoded);
        assert_eq!(
            TierStatus::decode(&expected.encode(PartitionIndex(3))),
            decoded
        );
        assert_eq!(TierStatus::decode("3 {"), None);
    }
}
