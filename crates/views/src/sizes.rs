//! Disk usage by topic, partition, log directory and replica.
//!
//! The brokers are queried before the topic metadata, so that the metadata request goes to a broker
//! that responds.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use client::{Cluster, DirectoryUsage, DiskUsage, PartitionName, PartitionState, TopicState};
use schemars::JsonSchema;
use serde::Serialize;

use crate::failure::REJECTED;
use crate::{Failure, humanize, partition_names};

/// The disk usage of topics, largest first.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicSizes {
    pub topics: Vec<TopicSize>,
    /// The brokers, directories and topics whose sizes are missing.
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicSize {
    pub topic: String,
    pub partitions: usize,
    /// The sum of each partition's largest replica. Null if no replica reports its size.
    pub size_bytes: Option<u64>,
    /// The sum of all replicas.
    pub on_disk_bytes: Option<u64>,
}

/// The disk usage of partitions, largest first.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartitionSizes {
    pub partitions: Vec<PartitionSize>,
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartitionSize {
    pub topic: String,
    pub partition: i32,
    /// The size of the largest replica. Null if no replica reports its size.
    pub size_bytes: Option<u64>,
    /// The sum of all replicas.
    pub on_disk_bytes: Option<u64>,
}

/// The log directories of all registered brokers.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DirectorySizes {
    pub directories: Vec<DirectorySize>,
    pub warnings: Vec<String>,
}

/// A log directory. Unknown values are null.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct DirectorySize {
    pub broker: i32,
    pub directory: Option<String>,
    /// `online`, `cordoned`, `full`, `offline` or `unknown`.
    pub state: &'static str,
    pub replicas: Option<usize>,
    pub size_bytes: Option<u64>,
    pub free_bytes: Option<u64>,
    pub capacity_bytes: Option<u64>,
    /// The used share of the volume, including other programs' files.
    pub used_percent: Option<u64>,
}

/// The replicas of one broker, largest first.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BrokerReplicaSizes {
    pub replicas: Vec<BrokerReplicaSize>,
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BrokerReplicaSize {
    pub topic: String,
    pub partition: i32,
    /// `leader`, `in sync`, `out of sync` or `offline`.
    pub role: &'static str,
    pub directory: Option<String>,
    pub size_bytes: Option<u64>,
}

/// The disk usage of a partition.
#[derive(Clone, Copy, Default)]
struct Size {
    largest_replica: u64,
    all_replicas: u64,
}

/// Returns the sizes of the named topics, or of all topics.
pub fn topic_sizes(cluster: &mut Cluster, names: Option<&[String]>) -> Result<TopicSizes, Failure> {
    let sizes = query_partition_sizes(cluster, names)?;
    let by_topic = sizes.partitions.chunk_by(|a, b| a.topic == b.topic);
    let topics = by_topic.map(|partitions| {
        let sum = |size: fn(&PartitionSize) -> Option<u64>| {
            partitions.iter().filter_map(size).reduce(|a, b| a + b)
        };
        TopicSize {
            topic: partitions[0].topic.clone(),
            partitions: partitions.len(),
            size_bytes: sum(|it| it.size_bytes),
            on_disk_bytes: sum(|it| it.on_disk_bytes),
        }
    });
    let mut topics: Vec<TopicSize> = topics.collect();
    topics.sort_by_key(|it| Reverse(it.on_disk_bytes));
    Ok(TopicSizes {
        topics,
        warnings: sizes.warnings,
    })
}

/// Returns the partition sizes of the named topics, or of all topics.
pub fn partition_sizes(
    cluster: &mut Cluster,
    names: Option<&[String]>,
) -> Result<PartitionSizes, Failure> {
    let mut sizes = query_partition_sizes(cluster, names)?;
    sizes.partitions.sort_by_key(|it| Reverse(it.on_disk_bytes));
    Ok(sizes)
}

/// Returns the partition sizes ordered by name.
fn query_partition_sizes(
    cluster: &mut Cluster,
    names: Option<&[String]>,
) -> Result<PartitionSizes, Failure> {
    let usage = query_running_brokers(cluster)?;
    let topics = cluster.topics(names)?;
    let sizes = sum_by_partition(&usage);
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let brokers = partitions.flat_map(|it| it.replicas.iter().copied());
    let mut warnings = describe_gaps(&usage, &brokers.collect());
    if names.is_none() {
        warnings.extend(describe_hidden_topics(&usage, &topics, cluster)?);
    }
    let partitions = topics.iter().flat_map(partition_names::all_partitions);
    let partitions = partitions.map(|name| {
        let size = sizes.get(&name).copied();
        PartitionSize {
            topic: name.topic,
            partition: name.index,
            size_bytes: size.map(|it| it.largest_replica),
            on_disk_bytes: size.map(|it| it.all_replicas),
        }
    });
    Ok(PartitionSizes {
        partitions: partitions.collect(),
        warnings,
    })
}

pub fn directory_sizes(cluster: &mut Cluster) -> Result<DirectorySizes, Failure> {
    let usage = query_running_brokers(cluster)?;
    let registered = cluster.registered_brokers()?;
    let brokers: BTreeSet<i32> = registered.iter().map(|it| it.broker.id).collect();
    let directories = brokers.iter().flat_map(|&it| list_directories(it, &usage));
    Ok(DirectorySizes {
        directories: directories.collect(),
        warnings: describe_gaps(&usage, &brokers),
    })
}

pub fn replica_sizes(cluster: &mut Cluster, broker: i32) -> Result<BrokerReplicaSizes, Failure> {
    let mut usage = query_running_brokers(cluster)?;
    let registered = cluster.registered_brokers()?;
    usage.retain(|id, _| *id == broker);
    let topics = cluster.topics(None)?;
    let replicas = list_replicas(broker, &usage, &topics);
    if replicas.is_empty() && !registered.iter().any(|it| it.broker.id == broker) {
        let message = format!("broker {broker} is not registered and has no replicas");
        let remedy = "`highwater cluster describe` shows the brokers.";
        return Err(Failure::new(REJECTED, message, remedy));
    }
    let mut warnings = describe_gaps(&usage, &BTreeSet::from([broker]));
    warnings.extend(describe_hidden_topics(&usage, &topics, cluster)?);
    Ok(BrokerReplicaSizes { replicas, warnings })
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
pub fn describe_hidden_topics(
    usage: &DiskUsage,
    visible: &[TopicState],
    cluster: &mut Cluster,
) -> Result<Option<String>, Failure> {
    let hidden = cluster.count_hidden_topics(usage, visible)?;
    let topics = humanize::count(hidden, "topic");
    let warning = format!("skipped {topics} that ACLs hide; allow DESCRIBE on all topics");
    Ok((hidden > 0).then_some(warning))
}

fn sum_by_partition(usage: &DiskUsage) -> BTreeMap<&PartitionName, Size> {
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

fn list_directories(broker: i32, usage: &DiskUsage) -> Vec<DirectorySize> {
    let unknown = |directory, state| DirectorySize {
        broker,
        directory,
        state,
        ..DirectorySize::default()
    };
    let describe = |directory: &DirectoryUsage| {
        let path = Some(directory.path.clone());
        let state = match directory.free_bytes {
            _ if directory.is_offline => return unknown(path, "offline"),
            Some(0) => "full",
            _ if directory.is_cordoned => "cordoned",
            _ => "online",
        };
        let volume = directory.capacity_bytes.zip(directory.free_bytes);
        let used = volume.map(|(all, free)| all.saturating_sub(free).saturating_mul(100) / all);
        DirectorySize {
            broker,
            directory: path,
            state,
            replicas: Some(directory.replicas.len()),
            size_bytes: Some(directory.replicas.iter().map(|it| it.bytes).sum()),
            free_bytes: directory.free_bytes,
            capacity_bytes: directory.capacity_bytes,
            used_percent: used,
        }
    };
    match directories(broker, usage) {
        [] => vec![unknown(None, "unknown")],
        directories => directories.iter().map(describe).collect(),
    }
}

/// Lists the replicas that the metadata assigns to a broker, largest first.
fn list_replicas(broker: i32, usage: &DiskUsage, topics: &[TopicState]) -> Vec<BrokerReplicaSize> {
    let mut stored = BTreeMap::new();
    for directory in directories(broker, usage) {
        let replicas = directory.replicas.iter().filter(|it| !it.is_future);
        stored.extend(replicas.map(|it| (&it.partition, (directory.path.as_str(), it.bytes))));
    }
    let mut replicas = Vec::new();
    for topic in topics {
        let partitions = partition_names::all_partitions(topic).zip(&topic.partitions);
        for (name, state) in partitions.filter(|(_, it)| it.replicas.contains(&broker)) {
            let (path, bytes) = stored.get(&name).copied().unzip();
            replicas.push(BrokerReplicaSize {
                topic: name.topic,
                partition: name.index,
                role: role(broker, state),
                directory: path.map(str::to_owned),
                size_bytes: bytes,
            });
        }
    }
    replicas.sort_by_key(|it| Reverse(it.size_bytes));
    replicas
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
