//! Lets the logs of removed replicas take part in a comparison.
//!
//! If the metadata and the brokers are restored from different times, the records of a partition
//! may be on brokers to which it is not assigned. The controller adds such a broker as a replica
//! that is being removed. The best log then leads, and the ordinary completion of the reassignment
//! moves its records to the assigned replicas.

use std::collections::{BTreeMap, BTreeSet};

use metadata::{BrokerRegistration, Image, PartitionRegistration};
use types::{BrokerEpoch, BrokerId};

use super::recovery::PartitionKey;

/// The removed logs that each broker keeps until a leader confirms that it has their records.
#[derive(Clone, Debug, Default)]
pub(super) struct RemovedLogs(BTreeMap<BrokerId, (BrokerEpoch, BTreeSet<PartitionKey>)>);

impl RemovedLogs {
    /// Replaces the list of a broker, and returns whether it has changed.
    pub(super) fn set(
        &mut self,
        broker: BrokerId,
        epoch: BrokerEpoch,
        logs: BTreeSet<PartitionKey>,
    ) -> bool {
        let previous = self.0.insert(broker, (epoch, logs));
        previous.as_ref() != self.0.get(&broker)
    }

    /// Returns the brokers to add to a partition before its logs are compared.
    pub(super) fn brokers_to_recall(
        &self,
        image: &Image,
        key: PartitionKey,
        partition: &PartitionRegistration,
    ) -> Vec<BrokerId> {
        if !partition.has_no_complete_replica() {
            return Vec::new();
        }
        let holders =
            other_brokers(image, partition).filter(|it| self.has_log(it, key) == Some(true));
        holders
            .map(|it| it.id)
            .filter(|id| image.is_active(*id))
            .collect()
    }

    /// Returns whether a broker that is not a replica has a log of the partition, or may have one.
    pub(super) fn may_exist(
        &self,
        image: &Image,
        key: PartitionKey,
        partition: &PartitionRegistration,
    ) -> bool {
        other_brokers(image, partition).any(|it| self.has_log(it, key) != Some(false))
    }

    /// Returns `None` if the broker has sent no list since it registered.
    fn has_log(&self, broker: &BrokerRegistration, key: PartitionKey) -> Option<bool> {
        let (epoch, logs) = self.0.get(&broker.id)?;
        (*epoch == broker.epoch).then(|| logs.contains(&key))
    }
}

fn other_brokers<'a>(
    image: &'a Image,
    partition: &'a PartitionRegistration,
) -> impl Iterator<Item = &'a BrokerRegistration> {
    let brokers = image.brokers().values().map(AsRef::as_ref);
    brokers.filter(|it: &&BrokerRegistration| !partition.replicas.contains(&it.id))
}
