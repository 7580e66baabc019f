//! A *rewind* is a rollback of single partitions, whose last complete log was replaced by an empty
//! or older one. It affects groups like a restore, but the metadata is intact.

use std::collections::BTreeMap;

use types::{BrokerId, LeaderEpoch, PartitionIndex, Timestamp, TopicId};

use crate::rollback::{ROLLBACK_MAX, list_record};
use crate::{Image, Record, Rollback};

const REWINDS_KEY: &str = "highwater.history.rewinds";
const REWINDS_KEPT: usize = 100;

/// A broker's request to rewind a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RewoundLog {
    pub topic: TopicId,
    pub partition: PartitionIndex,
    /// The request applies only in this epoch, so it can be repeated.
    pub leader_epoch: LeaderEpoch,
}

impl Image {
    /// Returns the latest rewinds. Their numbers were above all leader epochs at the time.
    pub fn recent_rewinds(&self) -> impl Iterator<Item = Rollback> {
        self.listed_rollbacks(REWINDS_KEY)
    }

    /// Returns the latest events after which partitions may reuse offsets.
    pub fn rollbacks_and_rewinds(&self) -> impl Iterator<Item = Rollback> {
        self.rollbacks().chain(self.recent_rewinds())
    }

    /// Returns the records that rewind those of a broker's `logs` that still need it.
    #[must_use]
    pub fn rewind_records(
        &self,
        broker: BrokerId,
        logs: &[RewoundLog],
        now: Timestamp,
    ) -> Vec<Record> {
        let distinct = BTreeMap::from_iter(logs.iter().map(|it| ((it.topic, it.partition), it)));
        let affected = Vec::from_iter(distinct.into_values().filter_map(|log| {
            let partition = self.partition(log.topic, log.partition)?;
            let is_due =
                partition.leader_epoch == log.leader_epoch && partition.replicas.contains(&broker);
            let has_epochs =
                partition.leader_epoch < ROLLBACK_MAX && !partition.has_exhausted_epoch();
            (is_due && has_epochs).then_some((log, partition))
        }));
        if affected.is_empty() {
            return Vec::new();
        }
        let epochs = self
            .topics()
            .iter()
            .flat_map(|it| it.partitions.values())
            .map(|it| it.leader_epoch);
        let number = epochs
            .filter(|it| *it < ROLLBACK_MAX)
            .max()
            .unwrap_or_default()
            .next();
        let recent = Vec::from_iter(self.recent_rewinds().chain([Rollback::new(number, now)]));
        let mut records = vec![list_record(REWINDS_KEY, &recent, REWINDS_KEPT)];
        // The partitions come last, so that an interrupted rewind is repeated.
        records.extend(affected.iter().filter_map(|(log, partition)| {
            partition.replacement_record((log.topic, log.partition), |it| it.leader_epoch = number)
        }));
        records
    }
}
