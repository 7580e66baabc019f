//! The parameters of a search or live tail.

use std::ops::Range;

use client::{Cluster, IsolationLevel};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::filter::Filter;
use crate::{Failure, partition_names};

/// A selection of the records of a topic.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RecordQuery {
    pub topic: String,
    /// The only partition to read. By default, all partitions are read.
    pub partition: Option<i32>,
    /// The lowest partition to read, for topics with more partitions than are merged at a time.
    pub first_partition: Option<i32>,
    #[serde(default)]
    pub order: RecordOrder,
    /// The start position in each partition, with the syntax of `consume --offset`.
    pub from: Option<String>,
    #[serde(default)]
    pub isolation: RecordIsolation,
    /// The text or pattern to search for, of at most 256 bytes.
    pub search: Option<String>,
    #[serde(default)]
    pub mode: MatchMode,
    /// The header name for mode `header`, or the JSON pointer for mode `json`.
    pub field: Option<String>,
    /// The maximum number of records: up to 100, or 10,000 for an export. Defaults to 100.
    pub limit: Option<usize>,
    /// The cursor of the previous page. The other parameters must stay the same.
    pub cursor: Option<String>,
}

impl RecordQuery {
    /// Checks the filter, and that the topic and the partition exist.
    pub fn validate(&self, cluster: &mut Cluster) -> Result<(), Failure> {
        Filter::new(self)?;
        let count = cluster.find_topic(&self.topic)?;
        self.partitions(i32::try_from(count).unwrap_or(i32::MAX))
            .map(drop)
    }

    /// Returns the selected partitions of a topic that has `count` partitions.
    pub(super) fn partitions(&self, count: i32) -> Result<Range<i32>, Failure> {
        let first = self.partition.or(self.first_partition).unwrap_or(0);
        if !(0..count).contains(&first) {
            let count = usize::try_from(count).unwrap_or(0);
            return Err(partition_names::unknown_partition_error(
                &self.topic,
                first,
                count,
            ));
        }
        Ok(first..self.partition.map_or(count, |only| only + 1))
    }
}

/// The direction of a search. Each partition is read in offset order, and partitions are merged by
/// timestamp.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RecordOrder {
    #[default]
    Newest,
    Oldest,
}

/// The equivalent of a consumer's `isolation.level`.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RecordIsolation {
    #[default]
    ReadUncommitted,
    ReadCommitted,
}

impl From<RecordIsolation> for IsolationLevel {
    fn from(isolation: RecordIsolation) -> Self {
        match isolation {
            RecordIsolation::ReadUncommitted => Self::ReadUncommitted,
            RecordIsolation::ReadCommitted => Self::ReadCommitted,
        }
    }
}

/// The way in which records are compared with `search`. All modes are case-sensitive.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MatchMode {
    /// The key, the value or a header contains the text.
    #[default]
    Contains,
    /// The key, the value or a header matches the regular expression.
    Regex,
    /// The key equals the text.
    Key,
    /// The header `field` equals the text or, without a text, exists.
    Header,
    /// The value is JSON, and its element at `field` equals the text or, without a text, exists.
    Json,
}
