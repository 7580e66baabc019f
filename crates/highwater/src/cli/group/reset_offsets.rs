//! `highwater group reset-offsets`: moves the committed offsets of a group.

use client::Cluster;
use serde_json::Value;

use crate::cli::output::Output;
use crate::cli::{Failure, consume};

pub(super) fn run(
    name: &str,
    topic: &str,
    requested_partitions: &[i32],
    to: &str,
    dry_run: bool,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let spec = consume::parse_offset(to)?;
    let count = cluster.find_topic(topic)?;
    let all: Vec<i32> = (0..).take(count).collect();
    let partitions = consume::select_partitions(topic, &all, requested_partitions)?;
    let before = cluster.committed_offsets(name)?;
    let after = cluster.offsets(topic, &partitions, spec)?;
    if !dry_run {
        cluster.reset_offsets(name, topic, &after)?;
    }
    let rows = after.iter().map(|(partition, offset)| -> Vec<Value> {
        let before = before.get(topic).and_then(|offsets| offsets.get(partition));
        vec![
            topic.into(),
            (*partition).into(),
            before.map_or(Value::Null, |&before| before.into()),
            (*offset).into(),
        ]
    });
    let after = if dry_run { "would be" } else { "now" };
    output.print_rows(&["topic", "partition", "before", after], rows.collect())
}
