//! Topic creation.

use std::collections::{BTreeMap, BTreeSet};

use metadata::records::{ConfigRecord, TopicRecord};
use metadata::{Config, ConfigResource, ConfigResourceType, PartitionRegistration, Record};
use settings::validate_topic_overrides;
use types::{BrokerId, PartitionIndex, TopicId, TopicName, TopicNameError};

use super::place::{PlacementError, place_replicas};
use super::{
    AssignmentError, check_assignment, check_not_draining, new_partition, partition_records,
};
use crate::decision::Decision;
use crate::policy::{Cluster, MIN_IN_SYNC_REPLICAS, MIN_IN_SYNC_REPLICAS_DEFAULT};
use crate::tiering::{self, TieringError};

/// Maximum number of partitions that one request may create.
pub const PARTITIONS_PER_REQUEST_MAX: usize = 10_000;

/// New topics with at least this replication factor default to `min.insync.replicas=2`, unless the
/// setting is configured elsewhere. Such a topic tolerates one broker failure and never
/// acknowledges a record that only one broker has.
const SAFE_MIN_ISR_REPLICATION_FACTOR: usize = 3;
const SAFE_MIN_ISR: &str = "2";

/// One topic of a CreateTopics request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NewTopic {
    /// Topic name, not yet validated.
    pub name: String,
    /// A random, previously unused ID from [`crate::random_topic_id`].
    pub id: TopicId,
    /// `None` to use `num.partitions` or `assignments`.
    pub partition_count: Option<i32>,
    /// `None` to use `default.replication.factor` or `assignments`.
    pub replication_factor: Option<i16>,
    /// The manual replica assignment, or empty for automatic placement.
    pub assignments: Vec<(PartitionIndex, Vec<BrokerId>)>,
    pub configs: Vec<(String, Option<String>)>,
    /// Whether `min.insync.replicas` in `configs` is from a broker's file, not from the client.
    pub has_broker_min_isr: bool,
    /// Random seed for replica placement. It should differ between topics.
    pub seed: u64,
}

/// A topic that exists once the decision is committed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreatedTopic {
    pub name: TopicName,
    pub id: TopicId,
    pub partition_count: usize,
    pub replication_factor: usize,
    /// The topic's own configuration, including values added by the controller.
    pub config: Config,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CreateTopicError {
    #[error("{0}")]
    InvalidName(TopicNameError),
    /// The name collides with another topic in metrics, where dots and underscores are equivalent.
    #[error("Topic '{name}' collides with existing topic: {existing}")]
    NameCollides { name: String, existing: String },
    #[error("Topic '{0}' already exists.")]
    AlreadyExists(String),
    /// The new topic could take the name of a missing one, which would prevent its restore.
    #[error(
        "No topic can be created, because another program has removed topics from ZooKeeper. \
         Restore their znodes if you need them, and then run `highwater cluster accept-history`."
    )]
    TopicsMissing,
    #[error("Duplicate topic name: '{0}' is in the request more than once.")]
    DuplicateTopic(String),
    /// The request has a manual assignment and also sets the partition count or replication factor.
    /// The value names that field.
    #[error("A manual partition assignment was specified, but {0} was not set to -1.")]
    AssignmentWithCount(&'static str),
    /// The assigned partitions are not numbered consecutively from zero.
    #[error("partitions should be a consecutive 0-based integer sequence")]
    PartitionsNotConsecutive,
    #[error("Found multiple manual partition assignments for partition {0}")]
    DuplicatePartition(PartitionIndex),
    #[error("{0}")]
    InvalidAssignment(AssignmentError),
    /// All brokers assigned to the partition are fenced or shutting down.
    #[error(
        "All brokers specified in the manual partition assignment for partition {0} are fenced or \
         in controlled shutdown."
    )]
    AssignedBrokersFenced(PartitionIndex),
    #[error(
        "Number of partitions was set to an invalid non-positive value: {0}. Set it to 1 or more, \
         or to -1 for num.partitions."
    )]
    InvalidPartitionCount(i32),
    #[error(
        "Replication factor must be larger than 0, or -1 to use the default value \
         (default.replication.factor); it is {0}."
    )]
    InvalidReplicationFactor(i16),
    #[error("Unable to replicate the partition {factor} time(s): {reason}")]
    CannotPlace {
        factor: usize,
        reason: PlacementError,
    },
    /// The request exceeds [`PARTITIONS_PER_REQUEST_MAX`].
    #[error(
        "Excessively large number of partitions per request: {0} are above the limit of \
         {PARTITIONS_PER_REQUEST_MAX}. Create the topics in several requests."
    )]
    TooManyPartitions(usize),
    /// These configuration keys have null values.
    #[error("Null value not supported for topic configs: {}", .0.join(","))]
    NullConfig(Vec<String>),
    /// A configuration key is unknown or has an invalid value.
    #[error("{0}")]
    InvalidConfig(settings::ConfigError),
    #[error("{0}")]
    Tiering(#[from] TieringError),
}

/// One result per topic, in request order.
pub type CreateTopicResults = Vec<Result<CreatedTopic, CreateTopicError>>;

/// Handles CreateTopics. Each topic succeeds or fails independently. With `validate_only`, the
/// results are the same but no records are written.
pub fn decide_create_topics(
    cluster: Cluster<'_>,
    topics: &[NewTopic],
    validate_only: bool,
) -> Decision<CreateTopicResults> {
    let requested: usize = topics
        .iter()
        .map(|topic| requested_partitions(cluster, topic))
        .fold(0, usize::saturating_add);
    if requested > PARTITIONS_PER_REQUEST_MAX {
        let rejected = topics
            .iter()
            .map(|_| Err(CreateTopicError::TooManyPartitions(requested)));
        return Decision::no_change(rejected.collect());
    }
    let mut names = NameChecker::new(cluster, topics);
    let mut records = Vec::new();
    let mut results = Vec::with_capacity(topics.len());
    for topic in topics {
        let result = names.check(cluster, topic).and_then(|name| {
            let created = create_one_topic(cluster, topic, name, &mut records)?;
            names.used_names.insert(
                created.name.as_str().replace('.', "_"),
                created.name.to_string(),
            );
            Ok(created)
        });
        results.push(result);
    }
    if validate_only {
        records.clear();
    }
    Decision::atomic(records, results)
}

fn requested_partitions(cluster: Cluster<'_>, topic: &NewTopic) -> usize {
    if topic.assignments.is_empty() {
        let count = topic
            .partition_count
            .unwrap_or(cluster.settings.default_partition_count);
        usize::try_from(count).unwrap_or(0)
    } else {
        topic.assignments.len()
    }
}

/// Detects duplicate and colliding topic names in a request.
struct NameChecker {
    /// Names in use, keyed by the name with dots replaced by underscores.
    used_names: BTreeMap<String, String>,
    duplicates: BTreeSet<String>,
}

impl NameChecker {
    fn new(cluster: Cluster<'_>, topics: &[NewTopic]) -> Self {
        let may_collide = |name: &str| name.contains(['.', '_']);
        let mut taken = BTreeMap::new();
        if topics.iter().any(|topic| may_collide(&topic.name)) {
            let existing = cluster
                .image
                .topics()
                .iter()
                .map(|topic| topic.name.as_str());
            taken = existing
                .filter(|name| may_collide(name))
                .map(|name| (name.replace('.', "_"), name.to_owned()))
                .collect();
        }
        let mut seen = BTreeSet::new();
        let repeated = topics
            .iter()
            .map(|topic| topic.name.clone())
            .filter(|name| !seen.insert(name.clone()));
        Self {
            used_names: taken,
            duplicates: repeated.collect(),
        }
    }

    fn check(&self, cluster: Cluster<'_>, topic: &NewTopic) -> Result<TopicName, CreateTopicError> {
        let text = topic.name.as_str();
        if self.duplicates.contains(text) {
            return Err(CreateTopicError::DuplicateTopic(topic.name.clone()));
        }
        let name = TopicName::new(text).map_err(CreateTopicError::InvalidName)?;
        if cluster.image.topic(text).is_some() {
            return Err(CreateTopicError::AlreadyExists(topic.name.clone()));
        }
        if cluster.image.has_missing_topics() {
            return Err(CreateTopicError::TopicsMissing);
        }
        match self.used_names.get(&text.replace('.', "_")) {
            Some(existing) if text.contains(['.', '_']) => {
                let (name, existing) = (topic.name.clone(), existing.clone());
                Err(CreateTopicError::NameCollides { name, existing })
            }
            _ => Ok(name),
        }
    }
}

fn create_one_topic(
    cluster: Cluster<'_>,
    topic: &NewTopic,
    name: TopicName,
    records: &mut Vec<Record>,
) -> Result<CreatedTopic, CreateTopicError> {
    let mut config = checked_config(topic)?;
    tiering::prepare_new_topic(cluster, name.as_str(), &mut config)?;
    let mut partitions = if topic.assignments.is_empty() {
        auto_placed_partitions(cluster, topic)?
    } else {
        manually_assigned_partitions(cluster, topic)?
    };
    let leader_epoch = tiering::initial_leader_epoch(&config);
    for partition in &mut partitions {
        partition.leader_epoch = partition.leader_epoch.max(leader_epoch);
    }
    let replication_factor = partitions
        .first()
        .map_or(0, |partition| partition.replicas.len());
    choose_min_isr(cluster, topic, replication_factor, &mut config);
    let record = TopicRecord {
        name: name.as_str().into(),
        topic_id: topic.id,
    };
    records.push(record.into());
    records.extend(config.iter().map(|(key, value)| {
        ConfigRecord {
            resource_type: ConfigResourceType::TOPIC.0,
            resource_name: name.as_str().into(),
            name: (&**key).into(),
            value: Some((&**value).into()),
        }
        .into()
    }));
    records.extend(partition_records(topic.id, 0, &partitions));
    Ok(CreatedTopic {
        name,
        id: topic.id,
        partition_count: partitions.len(),
        replication_factor,
        config,
    })
}

/// Sets or removes the `min.insync.replicas` of a new topic, unless the client has specified it.
fn choose_min_isr(cluster: Cluster<'_>, topic: &NewTopic, replicas: usize, config: &mut Config) {
    if config.contains_key(MIN_IN_SYNC_REPLICAS) && !topic.has_broker_min_isr {
        return;
    }
    if replicas >= SAFE_MIN_ISR_REPLICATION_FACTOR
        && !config.contains_key(MIN_IN_SYNC_REPLICAS)
        && let Some(minimum) = default_min_isr_override(cluster)
    {
        config.insert(MIN_IN_SYNC_REPLICAS.into(), minimum.into());
    } else if topic.has_broker_min_isr && is_broker_min_isr_superseded(cluster, config) {
        // An override would hide later changes of the cluster-wide value.
        config.remove(MIN_IN_SYNC_REPLICAS);
    }
    // A topic setting overrides the dynamic values of the brokers, so it must not be lower.
    let brokers = cluster.image.brokers().keys();
    let configs = brokers.filter_map(|id| cluster.image.config(&ConfigResource::broker(*id)));
    if let Some(highest) = configs.filter_map(min_isr_in).max()
        && min_isr_in(config).is_some_and(|it| it < highest)
    {
        config.insert(MIN_IN_SYNC_REPLICAS.into(), highest.to_string().into());
    }
}

/// Returns the minimum for a replicated topic whose leaders would otherwise use the built-in one.
fn default_min_isr_override(cluster: Cluster<'_>) -> Option<String> {
    if !has_cluster_min_isr(cluster) {
        return Some(SAFE_MIN_ISR.to_owned());
    }
    // No leader reads the file of a dedicated controller.
    let is_dedicated = !cluster.settings.node_config.as_ref()?.roles.broker;
    let in_file = cluster.settings.min_in_sync_replicas.filter(|it| *it > 1)?;
    (is_dedicated && stored_min_isr(cluster).is_none()).then(|| in_file.to_string())
}

/// Returns the only default `min.insync.replicas` that all leaders inherit. The controller's own
/// static and dynamic values do not apply to them.
fn stored_min_isr(cluster: Cluster<'_>) -> Option<usize> {
    min_isr_in(cluster.image.config(&ConfigResource::all_brokers())?)
}

fn min_isr_in(config: &Config) -> Option<usize> {
    config.get(MIN_IN_SYNC_REPLICAS)?.trim().parse().ok()
}

/// Returns whether a broker's `min.insync.replicas` merely repeats the default, or an operator has
/// set a cluster-wide value that the broker has not received yet.
fn is_broker_min_isr_superseded(cluster: Cluster<'_>, config: &Config) -> bool {
    min_isr_in(config) == Some(MIN_IN_SYNC_REPLICAS_DEFAULT)
        || stored_min_isr(cluster) > Some(MIN_IN_SYNC_REPLICAS_DEFAULT)
}

/// Returns whether an operator has set `min.insync.replicas` for the whole cluster. The record
/// written when ELR is enabled merely repeats the default and does not count. Neither does a value
/// in the file that this record overrides.
fn has_cluster_min_isr(cluster: Cluster<'_>) -> bool {
    let in_file = cluster.settings.min_in_sync_replicas;
    match stored_min_isr(cluster) {
        None => in_file.is_some(),
        Some(stored @ MIN_IN_SYNC_REPLICAS_DEFAULT) => {
            in_file.map(usize::try_from) == Some(Ok(stored))
        }
        Some(_) => true,
    }
}

fn checked_config(topic: &NewTopic) -> Result<Config, CreateTopicError> {
    let without_value: Vec<_> = topic
        .configs
        .iter()
        .filter(|(_, value)| value.is_none())
        .map(|(key, _)| key.clone())
        .collect();
    if !without_value.is_empty() {
        return Err(CreateTopicError::NullConfig(without_value));
    }
    let values = topic
        .configs
        .iter()
        .filter_map(|(key, value)| Some((key.as_str(), value.as_deref()?)));
    validate_topic_overrides(values.clone()).map_err(CreateTopicError::InvalidConfig)?;
    Ok(values
        .map(|(key, value)| (key.into(), value.into()))
        .collect())
}

fn manually_assigned_partitions(
    cluster: Cluster<'_>,
    topic: &NewTopic,
) -> Result<Vec<PartitionRegistration>, CreateTopicError> {
    if topic.replication_factor.is_some() {
        return Err(CreateTopicError::AssignmentWithCount("replication factor"));
    }
    if topic.partition_count.is_some() {
        return Err(CreateTopicError::AssignmentWithCount("numPartitions"));
    }
    let mut partitions = BTreeMap::new();
    let assigned = topic.assignments.iter().flat_map(|(_, replicas)| replicas);
    check_not_draining(cluster.image, assigned).map_err(CreateTopicError::InvalidAssignment)?;
    let mut factor = None;
    for (index, replicas) in &topic.assignments {
        if partitions.contains_key(index) {
            return Err(CreateTopicError::DuplicatePartition(*index));
        }
        check_assignment(cluster.image, replicas, factor)
            .map_err(CreateTopicError::InvalidAssignment)?;
        factor = Some(replicas.len());
        let partition = new_partition(cluster, replicas);
        partitions.insert(
            *index,
            partition.ok_or(CreateTopicError::AssignedBrokersFenced(*index))?,
        );
    }
    if !partitions
        .keys()
        .copied()
        .eq((0..).map(PartitionIndex).take(partitions.len()))
    {
        return Err(CreateTopicError::PartitionsNotConsecutive);
    }
    Ok(partitions.into_values().collect())
}

fn auto_placed_partitions(
    cluster: Cluster<'_>,
    topic: &NewTopic,
) -> Result<Vec<PartitionRegistration>, CreateTopicError> {
    let factor = topic
        .replication_factor
        .unwrap_or(cluster.settings.default_replication_factor);
    let count = topic
        .partition_count
        .unwrap_or(cluster.settings.default_partition_count);
    let positive_factor = usize::try_from(factor).ok().filter(|&factor| factor > 0);
    let positive_count = usize::try_from(count).ok().filter(|&count| count > 0);
    let factor = positive_factor.ok_or(CreateTopicError::InvalidReplicationFactor(factor))?;
    let count = positive_count.ok_or(CreateTopicError::InvalidPartitionCount(count))?;
    let placement_error = |reason| CreateTopicError::CannotPlace { factor, reason };
    let placed =
        place_replicas(cluster.image, count, factor, topic.seed).map_err(placement_error)?;
    let partitions = placed
        .iter()
        .map(|replicas| new_partition(cluster, replicas));
    partitions
        .map(|partition| partition.ok_or(placement_error(PlacementError::AllFenced)))
        .collect()
}
