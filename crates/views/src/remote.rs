//! The local and remote parts of tiered partitions.

use std::time::Duration;

use client::lag::format_duration;
use remote_format::status::TierStatus;
use schemars::JsonSchema;
use serde::Serialize;

use crate::humanize;

/// The storage of a tiered partition, as its leader reports it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct TieredPartition {
    /// The first offset on the leader's disk.
    pub local_start_offset: i64,
    pub local_bytes: u64,
    /// Null if remote storage has no records of the partition.
    pub remote_start_offset: Option<i64>,
    /// The offset after the last uploaded record.
    pub remote_end_offset: Option<i64>,
    pub remote_bytes: u64,
    pub remote_segments: u64,
    /// The size of the closed segments that have not been uploaded.
    pub upload_lag_bytes: u64,
    pub upload_lag_segments: u64,
    /// The age of the oldest record that has not been uploaded. Null if there is none.
    pub oldest_pending_age_ms: Option<u64>,
    /// Whether the partition is still being restored, and so rejects reads and writes.
    pub restoring: bool,
}

impl From<&TierStatus> for TieredPartition {
    fn from(status: &TierStatus) -> Self {
        Self {
            local_start_offset: status.local_start,
            local_bytes: status.local_bytes,
            remote_start_offset: status.remote_offsets.as_ref().map(|it| it.start),
            remote_end_offset: status.remote_offsets.as_ref().map(|it| it.end),
            remote_bytes: status.remote_bytes,
            remote_segments: status.remote_segments,
            upload_lag_bytes: status.lag_bytes,
            upload_lag_segments: status.lag_segments,
            oldest_pending_age_ms: status.oldest_pending_age_ms,
            restoring: status.restore.is_some_and(|it| !it.is_finished),
        }
    }
}

impl TieredPartition {
    /// Describes the local part, the remote part and the upload lag, in one line each.
    pub fn describe(&self) -> Vec<String> {
        let size = |bytes, segments: u64| {
            let segments = usize::try_from(segments).unwrap_or(usize::MAX);
            let segments = humanize::count(segments, "segment");
            format!("{} in {segments}", humanize::bytes(bytes))
        };
        let local = humanize::bytes(self.local_bytes);
        let remote = match (self.remote_start_offset, self.remote_end_offset) {
            (Some(start), Some(end)) => {
                let size = size(self.remote_bytes, self.remote_segments);
                format!("{size}, offsets {start} to {}", end.saturating_sub(1))
            }
            _ => "no segments".to_owned(),
        };
        let mut lag = match self.upload_lag_segments {
            0 => "none".to_owned(),
            segments => size(self.upload_lag_bytes, segments),
        };
        if let Some(age) = self.oldest_pending_age_ms {
            let age = format_duration(Duration::from_millis(age));
            lag.push_str(&format!("; the oldest record not uploaded is {age} old"));
        }
        let mut lines = vec![
            format!("local: {local}, from offset {}", self.local_start_offset),
            format!("remote: {remote}"),
            format!("upload lag: {lag}"),
        ];
        if self.restoring {
            lines.push("restore: in progress, so reads and writes are rejected".to_owned());
        }
        lines
    }
}
