//! Detects replicas that are being copied, but whose size no longer changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use balancer_core::STALL_TIMEOUT;
use metadata::{INCOMPLETE_DIRECTORY, Image, PartitionRegistration, Topic};
use types::{BrokerId, Instant, PartitionIndex};

use super::sizes::Sizes;
use super::{PartitionId, failed_replicas, final_replicas};

/// The size of each replica that is catching up, and when that size was first seen. Clones are
/// cheap.
#[derive(Clone, Debug, Default)]
pub struct CopyProgress(Arc<BTreeMap<(PartitionId, BrokerId), (u64, Instant)>>);

impl CopyProgress {
    /// Returns the progress after the latest size reports.
    #[must_use]
    pub fn updated(&self, image: &Image, sizes: &Sizes, now: Instant) -> Self {
        let mut progress = BTreeMap::new();
        for topic in image.topics().iter() {
            for (&index, partition) in topic.partitions.iter() {
                for broker in watched_replicas(image, partition) {
                    let key = ((topic.id, index), broker);
                    let bytes = sizes.replica_bytes(broker, topic.name.as_str(), index);
                    let unchanged = self.0.get(&key).filter(|(known, _)| *known == bytes);
                    progress.insert(key, unchanged.copied().unwrap_or((bytes, now)));
                }
            }
        }
        Self(Arc::new(progress))
    }

    /// Returns whether no replica is being copied.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether a report shows that the replica has had the same size for
    /// [`STALL_TIMEOUT`]. Without new reports, a replica never counts as stalled.
    pub(super) fn is_stalled(
        &self,
        (topic, index): (&Topic, PartitionIndex),
        broker: BrokerId,
        sizes: &Sizes,
    ) -> bool {
        let Some(&(bytes, since)) = self.0.get(&((topic.id, index), broker)) else {
            return false;
        };
        let reported_at = sizes.reported_at(broker);
        reported_at.is_some_and(|at| at >= since + STALL_TIMEOUT)
            && sizes.replica_bytes(broker, topic.name.as_str(), index) == bytes
    }
}

/// Returns the replicas that a reassignment waits for or that are being copied again, provided that
/// they are able to fetch from a leader.
pub(super) fn watched_replicas(image: &Image, partition: &PartitionRegistration) -> Vec<BrokerId> {
    if partition.in_sync.len() == partition.replicas.len() || !partition.has_leader() {
        return Vec::new();
    }
    let mut replicas = final_replicas(partition);
    replicas.retain(|&id| {
        (partition.is_reassigning() || partition.directory(id) == Some(INCOMPLETE_DIRECTORY))
            && image.is_active(id)
            && !partition.in_sync.contains(&id)
            && failed_replicas(image, partition).all(|(failed, _)| failed != id)
    });
    replicas
}
