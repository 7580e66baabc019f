//! A move does not block the writes to a topic with fewer replicas than `min.insync.replicas`.
//!
//! The minimum ISR of such a topic is its replication factor, also while a replica is being added.
//! A write may therefore be rejected with `NOT_ENOUGH_REPLICAS` only if the ISR was smaller than
//! that at some time, either in the metadata or as far as a lagging broker knew.

use std::collections::BTreeMap;

use types::{Instant, PartitionEpoch, PartitionIndex};

use crate::checkers::ClusterView;
use crate::clients::MinIsrRejection;

/// The topic whose `min.insync.replicas` exceeds its replication factor.
pub(crate) const SMALL_TOPIC: &str = "small";
pub(crate) const SMALL_TOPIC_REPLICAS: u8 = 2;

/// A period in which a partition's ISR has been large enough.
#[derive(Debug)]
struct FullIsr {
    first_epoch: PartitionEpoch,
    /// Since when no replica has had an earlier partition epoch, or `None` if one still has.
    known_since: Option<Instant>,
}

#[derive(Debug, Default)]
pub(super) struct MovesKeepWritesAvailable {
    full_isrs: BTreeMap<PartitionIndex, FullIsr>,
}

impl MovesKeepWritesAvailable {
    /// Checks the rejections that clients have received since the previous call.
    pub(super) fn check(
        &mut self,
        view: &ClusterView<'_>,
        rejections: Vec<MinIsrRejection>,
    ) -> Vec<String> {
        self.observe(view);
        let violation = |MinIsrRejection { partition, sent_at }| {
            let (topic, index) = partition;
            let since = self.full_isrs.get(&PartitionIndex(index))?.known_since?;
            (&*topic == SMALL_TOPIC && since < sent_at).then(|| {
                format!(
                    "moves keep writes available: {topic}-{index} rejects a write although it has \
                     had {SMALL_TOPIC_REPLICAS} in-sync replicas for {:?}",
                    view.now.since(since)
                )
            })
        };
        rejections.into_iter().filter_map(violation).collect()
    }

    fn observe(&mut self, view: &ClusterView<'_>) {
        let Some(topic) = view.active_image().and_then(|it| it.topic(SMALL_TOPIC)) else {
            return self.full_isrs.clear();
        };
        let required = usize::from(SMALL_TOPIC_REPLICAS);
        for (&index, partition) in topic.partitions.iter() {
            let replicas = view.nodes.iter().flat_map(|node| &node.replicas);
            let mut replicas =
                replicas.filter(|it| it.topic_id == topic.id && it.name.partition == index);
            // While the ELR has members, the leader also counts the replicas that are being added.
            if partition.in_sync.len() < required || !partition.eligible_leaders.is_empty() {
                self.full_isrs.remove(&index);
                continue;
            }
            let full = self.full_isrs.entry(index).or_insert(FullIsr {
                first_epoch: partition.partition_epoch,
                known_since: None,
            });
            let is_known = replicas.all(|it| {
                let isr = it.isr_if_leader.as_ref();
                it.partition_epoch >= full.first_epoch && isr.is_none_or(|it| it.len() >= required)
            });
            full.known_since = is_known.then(|| full.known_since.unwrap_or(view.now));
        }
    }
}
