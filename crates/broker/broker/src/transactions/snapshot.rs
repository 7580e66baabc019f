//! The view of the cluster's metadata that the transaction coordinator works with.

use std::sync::Arc;

use metadata::Image;
use metadata::internal_topics::TRANSACTION_STATE;
use transaction_core::{LogLosses, TransactionVersion};
use types::{LeaderEpoch, Timestamp, TopicPartition};

use crate::api::access::topic_without_acl_check;

#[derive(Debug)]
pub(crate) struct Snapshot {
    image: Arc<Image>,
    pub(super) version: TransactionVersion,
    coordinator_losses: i64,
}

impl Snapshot {
    pub(super) fn new(image: Arc<Image>) -> Self {
        let partitions = topic_without_acl_check(&image, TRANSACTION_STATE)
            .into_iter()
            .flat_map(|it| it.partitions.values());
        Self {
            version: TransactionVersion(image.transaction_version().unwrap_or_default()),
            coordinator_losses: partitions.map(|it| i64::from(image.last_loss(it).0)).sum(),
            image,
        }
    }
}

impl LogLosses for Snapshot {
    fn coordinator_losses(&self) -> i64 {
        self.coordinator_losses
    }

    fn last_rewind(&self, name: &TopicPartition) -> Option<(LeaderEpoch, Timestamp)> {
        let rewind = topic_without_acl_check(&self.image, name.topic.as_str())?
            .partition(name.partition)?
            .last_rewind;
        (rewind.epoch > LeaderEpoch(0)).then_some((rewind.epoch, rewind.time))
    }
}
