//! Selects partitions, resolves positions to offsets, and checks that those are in range.

use std::fmt;

use client::{Cluster, IsolationLevel, OffsetSpec, TopicOffsets, TopicPartitions};

use crate::failure::REJECTED;
use crate::{Failure, humanize, partition_names};

/// Maximum number of partitions that an error message lists.
const LISTED_PARTITIONS_MAX: usize = 5;

pub const POSITION_REMEDY: &str = "Use an offset in that range, earliest or latest.";

/// Returns the requested partitions of each topic, or all of them if none is requested. Fails if a
/// topic or partition does not exist.
pub fn select_partitions(
    cluster: &mut Cluster,
    topics: &[String],
    requested: &[i32],
) -> Result<TopicPartitions, Failure> {
    let mut selected = TopicPartitions::new();
    for topic in topics {
        let count = cluster.find_topic(topic)?;
        let mut partitions: Vec<i32> = (0..).take(count).collect();
        if let Some(missing) = requested.iter().find(|index| !partitions.contains(index)) {
            return Err(partition_names::unknown_partition_error(
                topic, missing, count,
            ));
        }
        partitions.retain(|index| requested.is_empty() || requested.contains(index));
        selected.insert(topic.clone(), partitions);
    }
    Ok(selected)
}

/// Resolves `spec` in each partition. An absolute offset may be out of range.
pub fn resolve_position(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    spec: OffsetSpec,
    isolation: IsolationLevel,
) -> Result<TopicOffsets, Failure> {
    let mut resolved = TopicOffsets::new();
    for (topic, indexes) in partitions {
        let offsets = cluster.visible_offsets(topic, indexes, spec, isolation)?;
        resolved.insert(topic.clone(), offsets);
    }
    Ok(resolved)
}

/// An offset below the log start offset, or above the high watermark.
pub struct OutOfRange {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    pub start: i64,
    pub end: i64,
}

impl fmt::Display for OutOfRange {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "offset {} is out of range for {}-{}: valid offsets are {} to {}",
            self.offset, self.topic, self.partition, self.start, self.end
        )
    }
}

pub fn find_out_of_range(
    cluster: &mut Cluster,
    offsets: &TopicOffsets,
) -> Result<Vec<OutOfRange>, Failure> {
    let mut violations = Vec::new();
    for (topic, offsets) in offsets {
        let indexes: Vec<i32> = offsets.keys().copied().collect();
        let starts = cluster.offsets(topic, &indexes, OffsetSpec::Earliest)?;
        let ends = cluster.offsets(topic, &indexes, OffsetSpec::Latest)?;
        violations.extend(offsets.iter().filter_map(|(&partition, &offset)| {
            let (&start, &end) = (starts.get(&partition)?, ends.get(&partition)?);
            (offset < start || offset > end).then(|| OutOfRange {
                topic: topic.clone(),
                partition,
                offset,
                start,
                end,
            })
        }));
    }
    Ok(violations)
}

/// Formats the first few violations as the lines of an error or warning.
pub fn describe_violations(violations: &[OutOfRange]) -> String {
    let listed = violations.iter().take(LISTED_PARTITIONS_MAX);
    let mut lines: Vec<String> = listed.map(ToString::to_string).collect();
    let omitted = violations.len() - lines.len();
    if omitted > 0 {
        lines.push(format!(
            "and {}",
            humanize::count(omitted, "more partition")
        ));
    }
    lines.join("\n       ")
}

/// Returns the failure for violations among `partitions`. `remedy` is a complete sentence.
pub fn out_of_range_error(
    violations: &[OutOfRange],
    partitions: &TopicPartitions,
    remedy: &str,
) -> Failure {
    let mut remedy = remedy.to_owned();
    if partitions.values().any(|indexes| indexes.len() > 1) {
        remedy.push_str(
            " Each partition has its own offsets; select one with its topic and --partition.",
        );
    }
    Failure::new(REJECTED, describe_violations(violations), remedy)
}
