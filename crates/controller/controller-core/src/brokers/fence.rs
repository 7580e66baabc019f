//! Broker fencing.

use metadata::Record;
use metadata::records::BrokerRegistrationChangeRecord;
use types::BrokerId;

use crate::decision::Decision;
use crate::partitions::leadership::{BrokerTransition, update_affected_partitions};
use crate::policy::Cluster;

/// Values of the `fenced` field in `BrokerRegistrationChangeRecord`.
pub(crate) const FENCE: i8 = 1;
pub(crate) const UNFENCE: i8 = -1;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FenceOutcome {
    /// The newly fenced brokers.
    pub brokers: Vec<BrokerId>,
    /// Number of partitions that changed.
    pub partitions: usize,
}

/// Fences `brokers` in one decision, removing them from all ISRs and electing new leaders for their
/// partitions. Brokers that are already fenced or not registered are skipped.
///
/// The fencing records come last, so that a new controller repeats the decision if only a prefix
/// was committed.
pub fn decide_fence(cluster: Cluster<'_>, brokers: &[BrokerId]) -> Decision<FenceOutcome> {
    let unfenced = |id: &BrokerId| {
        cluster
            .image
            .broker(*id)
            .is_some_and(|broker| !broker.fenced)
    };
    let mut brokers: Vec<_> = brokers.iter().copied().filter(unfenced).collect();
    brokers.sort_unstable();
    brokers.dedup();
    let mut records = Vec::new();
    append_fence_records(cluster, &brokers, &mut records);
    let partitions = records.len() - brokers.len();
    Decision::splittable(
        records,
        FenceOutcome {
            brokers,
            partitions,
        },
    )
}

/// Appends the records that fence `brokers`, which must be registered.
pub(crate) fn append_fence_records(
    cluster: Cluster<'_>,
    brokers: &[BrokerId],
    records: &mut Vec<Record>,
) {
    if brokers.is_empty() {
        return;
    }
    update_affected_partitions(cluster, BrokerTransition::Offline(brokers), records);
    for broker in brokers.iter().filter_map(|&id| cluster.image.broker(id)) {
        let fence = BrokerRegistrationChangeRecord {
            broker_id: broker.id.0,
            broker_epoch: broker.epoch.0,
            fenced: FENCE,
            ..BrokerRegistrationChangeRecord::default()
        };
        records.push(fence.into());
    }
}
