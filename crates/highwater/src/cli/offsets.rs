//! Selects partitions, and resolves positions to offsets that exist in them.

use std::collections::BTreeMap;

use client::{Cluster, IsolationLevel, OffsetSpec, TopicOffsets, TopicPartitions};

use super::failure::REJECTED;
use super::{Failure, humanize, partition_names};

/// Maximum number of partitions that an error message lists.
const LISTED_PARTITIONS_MAX: usize = 5;

/// Returns the requested partitions of each topic, or all of them if none is requested. Fails if a
/// topic or partition does not exist.
pub(crate) fn select_partitions(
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

/// Resolves `spec` in each partition. Fails if an absolute offset is out of range.
pub(crate) fn resolve_position(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    spec: OffsetSpec,
    isolation: IsolationLevel,
) -> Result<TopicOffsets, Failure> {
    let mut resolved = TopicOffsets::new();
    for (topic, indexes) in partitions {
        let offsets = cluster.visible_offsets(topic, indexes, spec, isolation)?;
        if matches!(spec, OffsetSpec::At(_)) {
            check_in_range(cluster, topic, &offsets)?;
        }
        resolved.insert(topic.clone(), offsets);
    }
    Ok(resolved)
}

/// Fails unless each offset is between the log start offset and the high watermark, inclusive.
pub(crate) fn check_in_range(
    cluster: &mut Cluster,
    topic: &str,
    offsets: &BTreeMap<i32, i64>,
) -> Result<(), Failure> {
    let indexes: Vec<i32> = offsets.keys().copied().collect();
    let starts = cluster.offsets(topic, &indexes, OffsetSpec::Earliest)?;
    let ends = cluster.offsets(topic, &indexes, OffsetSpec::Latest)?;
    let describe_violation = |(index, offset): (&i32, &i64)| {
        let (start, end) = (starts.get(index)?, ends.get(index)?);
        (offset < start || offset > end).then(|| {
            format!(
                "offset {offset} is out of range for {topic}-{index}: valid offsets are {start} \
                 to {end}"
            )
        })
    };
    let mut lines: Vec<String> = offsets.iter().filter_map(describe_violation).collect();
    if lines.is_empty() {
        return Ok(());
    }
    if lines.len() > LISTED_PARTITIONS_MAX {
        let omitted = lines.split_off(LISTED_PARTITIONS_MAX).len();
        lines.push(format!(
            "and {}",
            humanize::count(omitted, "more partition")
        ));
    }
    let mut remedy = "Use an offset in that range, earliest or latest.".to_owned();
    if offsets.len() > 1 {
        remedy.push_str(" Each partition has its own offsets; select one with --partition.");
    }
    Err(Failure::new(REJECTED, lines.join("\n       "), remedy))
}
