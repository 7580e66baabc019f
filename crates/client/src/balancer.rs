//! Reads the balancer's status, and collects the input of its planner.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use balancer_core::{Directory, FailedReplica, Partition, STATUS_KEY, Status, Topic};
use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use types::{BrokerId, PartitionIndex, TopicName};

use crate::admin::{check_error_code, empty_response_error};
use crate::{
    ClientError, Cluster, DirectoryUsage, PartitionName, PartitionState, Reassignment, Resource,
};

/// Replica sizes in bytes, by partition and broker.
type ReplicaSizes = BTreeMap<PartitionName, BTreeMap<i32, u64>>;

impl Cluster {
    /// Returns the active controller's balancer status, or `None` if the cluster has no balancer.
    /// Retries for at most `limit`, for example while no controller is active.
    pub fn balancer_status(&mut self, limit: Duration) -> Result<Option<Status>, ClientError> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: Resource::AllBrokers.resource_type(),
                resource_name: "".into(),
                configuration_keys: Some(vec![STATUS_KEY.into()]),
            }],
            ..Default::default()
        };
        let context = || "reading the balancer status".to_owned();
        let entries = self.with_retries_within(limit, |cluster| {
            let results = cluster.call_any(&request, i16::MAX)?.results;
            let result = results.into_iter().next();
            let result = result.ok_or_else(|| empty_response_error("DescribeConfigs"))?;
            // The broker has a balancer, but the active controller does not.
            if result.error_code == ErrorCode::UnsupportedVersion.code() {
                return Ok(Vec::new());
            }
            let message = result.error_message.as_deref();
            check_error_code(context(), result.error_code, message)?;
            Ok(result.configs)
        })?;
        let entry = entries.iter().find(|it| it.name.as_str() == STATUS_KEY);
        let status = entry.and_then(|it| it.value.as_deref()).map(Status::decode);
        status.transpose().map_err(|error| ClientError::Protocol {
            context: context(),
            reason: error.to_string(),
        })
    }

    /// Describes the cluster for the planner, using only Kafka's standard APIs. No broker is
    /// marked as draining and no topic as excluded. A client cannot tell how long a broker has
    /// been down, so every failure counts as recent. Fails if ACLs hide a topic.
    pub fn balancer_input(&mut self) -> Result<balancer_core::Cluster, ClientError> {
        let registered = self.registered_brokers()?;
        let topics = self.describe_topics(None)?;
        let reassignments = self.reassignments(None)?.into_iter();
        let reassignments: BTreeMap<PartitionName, Reassignment> =
            reassignments.map(|it| (it.partition.clone(), it)).collect();
        let mut sizes = ReplicaSizes::new();
        let mut brokers = BTreeMap::new();
        let unfenced = registered.iter().filter(|member| !member.fenced);
        let unfenced: Vec<i32> = unfenced.map(|member| member.broker.id).collect();
        let mut usage = self.disk_usage(&unfenced);
        if self.count_hidden_topics(&usage, &topics)? > 0 {
            return Err(ClientError::rejected(
                "planning moves",
                ErrorCode::TopicAuthorizationFailed.code(),
                Some(
                    "ACLs hide some topics, so the plan would be incomplete; allow DESCRIBE on \
                     all topics",
                ),
            ));
        }
        let live = BTreeSet::from_iter(unfenced);
        for member in registered {
            let mut broker = down_broker(member.broker.id);
            broker.rack = member.broker.rack;
            if !member.fenced {
                broker.down_for = None;
            }
            // The planner reports a broker without sizes as an obstacle.
            if let Some(Ok(directories)) = usage.remove(&member.broker.id) {
                add_disk_usage(&mut broker, directories, &mut sizes);
            }
            brokers.insert(member.broker.id, broker);
        }
        let mut input = balancer_core::Cluster::default();
        for topic in topics {
            let mut partitions = Vec::new();
            for state in &topic.partitions {
                // Unregistered brokers are missing, and some clusters do not list fenced ones.
                for &id in &state.replicas {
                    brokers.entry(id).or_insert_with(|| down_broker(id));
                }
                let name = PartitionName {
                    topic: topic.name.clone(),
                    index: state.index,
                };
                let (reassignment, sizes) = (reassignments.get(&name), sizes.get(&name));
                partitions.push(convert_partition(state, reassignment, sizes, &live));
            }
            input.topics.push(Topic {
                name: TopicName::trusted(&topic.name),
                excluded: false,
                partitions,
            });
        }
        input.brokers = brokers.into_values().collect();
        Ok(input)
    }
}

/// Adds a broker's online directories and their replica sizes.
fn add_disk_usage(
    broker: &mut balancer_core::Broker,
    mut directories: Vec<DirectoryUsage>,
    sizes: &mut ReplicaSizes,
) {
    directories.retain(|directory| !directory.is_offline);
    broker.cordoned = !directories.is_empty() && directories.iter().all(|it| it.is_cordoned);
    broker.directories = directories.iter().filter_map(convert_directory).collect();
    let replicas = directories.into_iter().flat_map(|it| it.replicas);
    for replica in replicas.filter(|replica| !replica.is_future) {
        let by_broker = sizes.entry(replica.partition).or_default();
        by_broker.insert(broker.id.0, replica.bytes);
    }
}

fn down_broker(id: i32) -> balancer_core::Broker {
    balancer_core::Broker {
        id: BrokerId(id),
        down_for: Some(Duration::ZERO),
        ..Default::default()
    }
}

/// Returns `None` if the broker does not report the size of the volume.
fn convert_directory(usage: &DirectoryUsage) -> Option<Directory> {
    Some(Directory {
        total_bytes: usage.capacity_bytes?,
        usable_bytes: usage.free_bytes?,
    })
}

fn convert_partition(
    state: &PartitionState,
    reassignment: Option<&Reassignment>,
    sizes: Option<&BTreeMap<i32, u64>>,
    live: &BTreeSet<i32>,
) -> Partition {
    let ids = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect::<Vec<_>>();
    let size_on = |broker: &i32| sizes?.get(broker).copied();
    // The lists come from separate requests, between which a reassignment may start or end.
    let (replicas, adding, removing) = match reassignment {
        Some(it) => (&it.replicas, &it.adding[..], &it.removing[..]),
        None => (&state.replicas, &[][..], &[][..]),
    };
    let is_replica = |id: &&i32| replicas.contains(id);
    let in_sync = state.in_sync.iter().filter(is_replica);
    let offline = state.offline.iter().filter(is_replica);
    // A new replica is also offline while it is copied again from the start, but has a size.
    let is_copying = |id: &i32| adding.contains(id) && size_on(id).is_some();
    let failed = offline.filter(|id| live.contains(id) && !is_copying(id));
    let failed = failed.map(|&id| FailedReplica {
        broker: BrokerId(id),
        failed_for: Duration::ZERO,
    });
    Partition {
        index: PartitionIndex(state.index),
        replicas: ids(replicas),
        isr: in_sync.copied().map(BrokerId).collect(),
        leader: replicas
            .contains(&state.leader)
            .then_some(BrokerId(state.leader)),
        adding: ids(adding),
        removing: ids(removing),
        failed: failed.collect(),
        size_bytes: size_on(&state.leader),
        copied_bytes: adding.iter().filter_map(size_on).sum(),
        ..Partition::default()
    }
}
