//! `highwater topic sizes` and `highwater cluster sizes`: disk usage by topic, partition and log
//! directory.
//!
//! The brokers are queried before the topic metadata, so that the metadata request goes to a broker
//! that responds.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use client::{Cluster, DirectoryUsage, DiskUsage, PartitionName, PartitionState, TopicState};
use serde_json::{Value, json};

use super::arguments::{ClusterSizesCommand, TopicSizesCommand};
use super::failure::{PARTIAL, REJECTED};
use super::output::{self, Output};
use super::{Failure, humanize, partition_names};

/// The suffix of the columns that hold byte counts. Tables omit it and add a unit to the values.
const BYTES_SUFFIX: &str = " bytes";

/// The disk usage of a partition, or the sum over several.
#[derive(Clone, Copy, Default)]
struct Size {
    largest_replica: u64,
    all_replicas: u64,
}

pub(crate) fn topic_sizes(
    command: &TopicSizesCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let usage = query_running_brokers(cluster)?;
    let names = (!command.names.is_empty()).then_some(command.names.as_slice());
    let topics = cluster.topics(names)?;
    let sizes = partition_sizes(&usage);
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let brokers = partitions.flat_map(|it| it.replicas.iter().copied());
    let mut gaps = describe_gaps(&usage, &brokers.collect());
    if names.is_none() {
        gaps.extend(describe_hidden_topics(&usage, &topics, cluster)?);
    }
    let (key, second_column, mut rows) = match command.partitions {
        true => ("partitions", "partition", partition_rows(&topics, &sizes)),
        false => ("topics", "partitions", topic_rows(&topics, &sizes)),
    };
    rows.sort_by_key(|row| Reverse(row.last().and_then(Value::as_u64)));
    let columns = ["topic", second_column, "size bytes", "on disk bytes"];
    print_report(key, &columns, rows, &gaps, output)
}

pub(crate) fn cluster_sizes(
    command: &ClusterSizesCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let mut usage = query_running_brokers(cluster)?;
    let registered = cluster.registered_brokers()?;
    let brokers: BTreeSet<i32> = registered.iter().map(|it| it.broker.id).collect();
    let Some(broker) = command.broker else {
        let columns = [
            "broker",
            "directory",
            "state",
            "replicas",
            "size bytes",
            "free bytes",
            "capacity bytes",
            "used percent",
        ];
        let rows = brokers.iter().flat_map(|&it| directory_rows(it, &usage));
        let gaps = describe_gaps(&usage, &brokers);
        return print_report("directories", &columns, rows.collect(), &gaps, output);
    };
    usage.retain(|id, _| *id == broker);
    let topics = cluster.topics(None)?;
    let rows = replica_rows(broker, &usage, &topics);
    if rows.is_empty() && !brokers.contains(&broker) {
        let message = format!("broker {broker} is not registered and has no replicas");
        let remedy = "`highwater cluster describe` shows the brokers.";
        return Err(Failure::new(REJECTED, message, remedy));
    }
    let columns = ["topic", "partition", "role", "directory", "size bytes"];
    let mut gaps = describe_gaps(&usage, &BTreeSet::from([broker]));
    gaps.extend(describe_hidden_topics(&usage, &topics, cluster)?);
    print_report("replicas", &columns, rows, &gaps, output)
}

/// Fails only if no broker reports its log directories.
fn query_running_brokers(cluster: &mut Cluster) -> Result<DiskUsage, Failure> {
    let brokers: Vec<i32> = cluster.brokers().map(|broker| broker.id).collect();
    let usage = cluster.disk_usage(&brokers);
    match usage.values().next() {
        Some(Err(error)) if usage.values().all(Result::is_err) => Err(error.clone().into()),
        _ => Ok(usage),
    }
}

fn directories(broker: i32, usage: &DiskUsage) -> &[DirectoryUsage] {
    match usage.get(&broker) {
        Some(Ok(directories)) => directories,
        _ => &[],
    }
}

/// Describes the brokers and log directories whose sizes are missing.
fn describe_gaps(usage: &DiskUsage, brokers: &BTreeSet<i32>) -> Vec<String> {
    let mut gaps = Vec::new();
    for broker in brokers {
        match usage.get(broker) {
            None => gaps.push(format!("no sizes from broker {broker}: it is not running")),
            Some(Err(error)) => gaps.push(format!("no sizes from broker {broker}: {error}")),
            Some(Ok(directories)) => {
                let offline = directories.iter().filter(|it| it.is_offline);
                gaps.extend(offline.map(|it| {
                    format!(
                        "no sizes from {} on broker {broker}: it is offline",
                        it.path
                    )
                }));
            }
        }
    }
    gaps
}

/// Returns a warning if the brokers in `usage` store topics that ACLs hide from the user.
pub(super) fn describe_hidden_topics(
    usage: &DiskUsage,
    visible: &[TopicState],
    cluster: &mut Cluster,
) -> Result<Option<String>, Failure> {
    let hidden = cluster.count_hidden_topics(usage, visible)?;
    let topics = humanize::count(hidden, "topic");
    let warning = format!("skipped {topics} that ACLs hide; allow DESCRIBE on all topics");
    Ok((hidden > 0).then_some(warning))
}

fn partition_sizes(usage: &DiskUsage) -> BTreeMap<&PartitionName, Size> {
    let mut sizes: BTreeMap<_, Size> = BTreeMap::new();
    for replica in usage
        .values()
        .flatten()
        .flatten()
        .flat_map(|it| &it.replicas)
    {
        let size = sizes.entry(&replica.partition).or_default();
        size.largest_replica = size.largest_replica.max(replica.bytes);
        size.all_replicas += replica.bytes;
    }
    sizes
}

fn size_row(topic: &str, number: Value, size: Option<Size>) -> Vec<Value> {
    let (largest, all) = (
        size.map(|it| it.largest_replica),
        size.map(|it| it.all_replicas),
    );
    vec![topic.into(), number, largest.into(), all.into()]
}

fn topic_rows(topics: &[TopicState], sizes: &BTreeMap<&PartitionName, Size>) -> Vec<Vec<Value>> {
    let row = |topic: &TopicState| {
        let known = partition_names::all_partitions(topic).filter_map(|it| sizes.get(&it).copied());
        let total = known.reduce(|a, b| Size {
            largest_replica: a.largest_replica + b.largest_replica,
            all_replicas: a.all_replicas + b.all_replicas,
        });
        size_row(&topic.name, topic.partitions.len().into(), total)
    };
    topics.iter().map(row).collect()
}

fn partition_rows(
    topics: &[TopicState],
    sizes: &BTreeMap<&PartitionName, Size>,
) -> Vec<Vec<Value>> {
    let partitions = topics.iter().flat_map(partition_names::all_partitions);
    let rows = partitions.map(|it| size_row(&it.topic, it.index.into(), sizes.get(&it).copied()));
    rows.collect()
}

fn directory_rows(broker: i32, usage: &DiskUsage) -> Vec<Vec<Value>> {
    let unknown = |path: Value, state: &str| {
        let mut row = vec![broker.into(), path, state.into()];
        row.resize(8, Value::Null);
        row
    };
    let row = |directory: &DirectoryUsage| {
        let path = directory.path.as_str().into();
        let state = match directory.free_bytes {
            _ if directory.is_offline => return unknown(path, "offline"),
            Some(0) => "full",
            _ if directory.is_cordoned => "cordoned",
            _ => "online",
        };
        let volume = directory.capacity_bytes.zip(directory.free_bytes);
        let used = volume.map(|(all, free)| all.saturating_sub(free).saturating_mul(100) / all);
        let bytes: u64 = directory.replicas.iter().map(|it| it.bytes).sum();
        vec![
            broker.into(),
            path,
            state.into(),
            directory.replicas.len().into(),
            bytes.into(),
            directory.free_bytes.into(),
            directory.capacity_bytes.into(),
            used.into(),
        ]
    };
    match directories(broker, usage) {
        [] => vec![unknown(Value::Null, "unknown")],
        directories => directories.iter().map(row).collect(),
    }
}

/// Lists the replicas that the metadata assigns to a broker, largest first.
fn replica_rows(broker: i32, usage: &DiskUsage, topics: &[TopicState]) -> Vec<Vec<Value>> {
    let mut stored = BTreeMap::new();
    for directory in directories(broker, usage) {
        let replicas = directory.replicas.iter().filter(|it| !it.is_future);
        stored.extend(replicas.map(|it| (&it.partition, (directory.path.as_str(), it.bytes))));
    }
    let mut rows: Vec<Vec<Value>> = Vec::new();
    for topic in topics {
        let partitions = partition_names::all_partitions(topic).zip(&topic.partitions);
        for (name, state) in partitions.filter(|(_, it)| it.replicas.contains(&broker)) {
            let (path, bytes) = stored.get(&name).copied().unzip();
            let role = role(broker, state).into();
            rows.push(vec![
                name.topic.into(),
                name.index.into(),
                role,
                path.into(),
                bytes.into(),
            ]);
        }
    }
    rows.sort_by_key(|row| Reverse(row.last().and_then(Value::as_u64)));
    rows
}

fn role(broker: i32, partition: &PartitionState) -> &'static str {
    if partition.leader == broker {
        "leader"
    } else if partition.offline.contains(&broker) {
        "offline"
    } else if partition.in_sync.contains(&broker) {
        "in sync"
    } else {
        "out of sync"
    }
}

/// Prints the rows, which JSON output lists under `key`. Returns a partial success if there are
/// gaps.
fn print_report(
    key: &str,
    columns: &[&str],
    mut rows: Vec<Vec<Value>>,
    gaps: &[String],
    output: &Output,
) -> Result<(), Failure> {
    if output.is_json() {
        output
            .print_json(&json!({key: output::rows_to_objects(columns, rows), "warnings": gaps}))?;
    } else {
        for (cell, column) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(columns)) {
            match cell.as_u64() {
                Some(it) if column.ends_with(BYTES_SUFFIX) => *cell = humanize::bytes(it).into(),
                Some(it) if column.ends_with(" percent") => *cell = format!("{it}%").into(),
                _ => {}
            }
        }
        let headings = columns.iter().map(|it| it.trim_end_matches(BYTES_SUFFIX));
        let headings: Vec<&str> = headings.map(|it| it.trim_end_matches(" percent")).collect();
        output.print_rows(&headings, rows)?;
    }
    for gap in gaps {
        output::print_warning(gap);
    }
    match gaps.is_empty() {
        true => Ok(()),
        false => Err(Failure::silent(PARTIAL)),
    }
}
