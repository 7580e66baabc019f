//! What a look at one partition gave, as the answer will say it.

use std::sync::Arc;

use codec::Records;
use protocol::ErrorCode;
use protocol::messages::fetch::{AbortedTransaction, EpochEndOffset, PartitionData};
use replica_core::Isolation;
use replicas::monitoring::counters::TopicCounters;
use replicas::partitions::ReadOutcome;
use replicas::waiting::{SessionKey, SessionPartition};
use types::{BrokerId, Offset};

/// What one partition's look gave.
pub(super) struct Found {
    pub(super) key: SessionKey,
    pub(super) data: PartitionData,
    /// High watermark and log start for the reader.
    pub(super) last_sent: Option<(Offset, Offset)>,
    /// Differs from what the reader knows, beside records.
    pub(super) has_update: bool,
    /// There are more records than the limits let it give.
    pub(super) cut: bool,
    /// Its replication is throttled: there may be records, and a later fetch gets them.
    pub(super) held_back: bool,
    /// Those of the topic; none where the partition is not hosted here.
    pub(super) counters: Option<Arc<TopicCounters>>,
}

/// Whether an error says that there is no such partition. As in Kafka, only then the list of aborted transactions is empty, not null.
fn is_missing(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId
    )
}

impl Found {
    pub(super) fn failed(key: SessionKey, error: ErrorCode) -> Self {
        let data = PartitionData {
            partition_index: key.partition.0,
            error_code: error.code(),
            high_watermark: -1,
            last_stable_offset: -1,
            log_start_offset: -1,
            aborted_transactions: is_missing(error).then(Vec::new),
            records: Some(Records::default()),
            ..PartitionData::default()
        };
        Self {
            key,
            data,
            last_sent: None,
            has_update: true,
            cut: false,
            held_back: false,
            counters: None,
        }
    }

    /// Whether the reader has to do something about it, whatever else there is.
    pub(super) fn must_be_informed(&self) -> bool {
        let data = &self.data;
        data.error_code != 0 || data.diverging_epoch.epoch >= 0 || data.preferred_read_replica >= 0
    }

    pub(super) fn is_served(&self) -> bool {
        self.data
            .records
            .as_ref()
            .is_some_and(|records| !records.is_empty())
    }

    /// Whether there is something to read, in this answer or a later one.
    pub(super) fn has_records(&self) -> bool {
        self.cut || self.held_back || self.is_served()
    }

    pub(super) fn read(
        key: SessionKey,
        asked: &SessionPartition,
        outcome: ReadOutcome,
        isolation: Isolation,
    ) -> Self {
        let last_sent = Some((outcome.high_watermark, outcome.log_start));
        let mut data = PartitionData {
            partition_index: key.partition.0,
            high_watermark: outcome.high_watermark.0,
            last_stable_offset: outcome.last_stable.0,
            log_start_offset: outcome.log_start.0,
            preferred_read_replica: outcome.preferred.unwrap_or(BrokerId::NONE).0,
            // Null but for who asks for what is committed.
            aborted_transactions: None,
            records: Some(outcome.records),
            ..PartitionData::default()
        };
        if let Some(diverging) = outcome.diverging {
            data.diverging_epoch = EpochEndOffset {
                epoch: diverging.epoch.0,
                end_offset: diverging.end_offset.0,
            };
        }
        if isolation == Isolation::ReadCommitted {
            let aborted = outcome.aborted.iter().map(|aborted| AbortedTransaction {
                producer_id: aborted.producer_id.0,
                first_offset: aborted.first_offset.0,
            });
            data.aborted_transactions = Some(aborted.collect());
        }
        Self {
            key,
            data,
            last_sent,
            // The reader gets the new watermark with the records that are left.
            has_update: asked.last_sent != last_sent && !outcome.cut,
            cut: outcome.cut,
            held_back: false,
            counters: None,
        }
    }
}
