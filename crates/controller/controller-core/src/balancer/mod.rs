//! Connects the planner in `balancer-core` to the metadata: builds its input, validates drains and
//! requests, and turns its steps into records.

pub(crate) mod admission;
pub(crate) mod history;
pub(crate) mod progress;
pub(crate) mod sizes;
pub(crate) mod snapshot;
pub(crate) mod steps;

use std::collections::BTreeSet;

use metadata::records::ConfigRecord;
use metadata::{
    ConfigResource, ConfigResourceType, INCOMPLETE_DIRECTORY, Image, PartitionRegistration, Record,
};
use settings::{BalancerConfig, BalancerMode};
use types::{BrokerId, DirectoryId, PartitionIndex, TopicId};

/// Identifies a partition even if its topic is deleted and recreated.
pub type PartitionId = (TopicId, PartitionIndex);

/// Returns the effective balancer settings: the cluster defaults in `image`, or else `file`.
#[must_use]
pub fn live_balancer_config(image: &Image, file: &BalancerConfig) -> BalancerConfig {
    let dynamic = image.config(&ConfigResource::all_brokers());
    file.with_overrides(|key| dynamic?.get(key).map(|value| &**value))
}

/// Returns the record that stores the mode from the controller's properties file, if the cluster
/// is new and the mode moves replicas without a request. A cluster counts as new while it has no
/// topics.
///
/// In any other cluster, a file can select only `off` or `advise`. Otherwise a newly installed node
/// would start to move data as soon as it became the active controller.
#[must_use]
pub fn initial_mode_record(image: &Image, file_mode: BalancerMode) -> Option<Record> {
    let defaults = image.config(&ConfigResource::all_brokers());
    let is_stored = defaults.is_some_and(|it| it.contains_key(BalancerConfig::MODE));
    let is_new = image.topics().iter().next().is_none() && !is_stored;
    (is_new && file_mode > BalancerMode::Advise)
        .then(|| setting_record(BalancerConfig::MODE, Some(file_mode.name())))
}

pub(crate) fn draining_brokers(image: &Image) -> BTreeSet<BrokerId> {
    live_balancer_config(image, &BalancerConfig::default()).drain_brokers
}

/// Returns the record that removes `broker` from the drain list, if it is on the list.
pub(crate) fn end_drain_record(image: &Image, broker: BrokerId) -> Option<Record> {
    let mut draining = draining_brokers(image);
    draining.remove(&broker).then(|| {
        let ids: Vec<String> = draining.iter().map(ToString::to_string).collect();
        let value = (!ids.is_empty()).then(|| ids.join(","));
        setting_record(BalancerConfig::DRAIN_BROKERS, value.as_deref())
    })
}

fn setting_record(key: &str, value: Option<&str>) -> Record {
    Record::Config(ConfigRecord {
        resource_type: ConfigResourceType::BROKER.0,
        resource_name: "".into(),
        name: key.into(),
        value: value.map(Into::into),
    })
}

/// Returns the replicas that remain once the ongoing reassignment, if any, has finished.
#[must_use]
pub fn final_replicas(partition: &PartitionRegistration) -> Vec<BrokerId> {
    let replicas = partition.replicas.iter().copied();
    replicas
        .filter(|replica| !partition.removing_replicas.contains(replica))
        .collect()
}

/// Returns the replicas that active brokers have in failed log directories. These include replicas
/// that a broker has withdrawn because its disk is slow or full. A replica that is being copied
/// again is offline too, but has not failed.
fn failed_replicas<'a>(
    image: &'a Image,
    partition: &'a PartitionRegistration,
) -> impl Iterator<Item = (BrokerId, DirectoryId)> + 'a {
    let directories = partition.directories.iter().copied();
    let replicas = partition.replicas.iter().copied().zip(directories);
    replicas.filter(|&(id, directory)| {
        let broker = image.broker(id);
        directory != INCOMPLETE_DIRECTORY
            && broker.is_some_and(|it| it.is_active() && !it.has_online_directory(directory))
    })
}
