//! The result of reading one partition for a Fetch request.

use std::sync::Arc;

use codec::Records;
use protocol::ErrorCode;
use protocol::messages::fetch::{AbortedTransaction, EpochEndOffset, PartitionData};
use replica_core::Isolation;
use replicas::monitoring::counters::TopicCounters;
use replicas::partitions::{HostedPartition, ReadOutcome};
use replicas::waiting::{SessionKey, SessionPartition};
use types::{BrokerId, Offset, ProducerId};

/// A partition's response data and the state needed to update its session.
pub(super) struct PartitionRead {
    pub(super) key: SessionKey,
    pub(super) data: PartitionData,
    /// High watermark and log start offset that this response reports.
    pub(super) sent_offsets: Option<(Offset, Offset)>,
    /// Whether the response reports an error or changed offsets.
    pub(super) has_update: bool,
    /// See [`ReadOutcome::leads_minimum_isr`].
    pub(super) leads_minimum_isr: bool,
    /// Whether the size limits left records unread.
    pub(super) has_more: bool,
    /// Whether replication throttling suppressed the read. A later fetch returns any records.
    pub(super) is_throttled: bool,
    /// Whether the records are being downloaded from remote storage. A later fetch returns them.
    pub(super) is_downloading: bool,
    /// The topic's metrics, or `None` if the partition is not hosted on this broker.
    pub(super) counters: Option<Arc<TopicCounters>>,
}

/// Returns whether `error` means that the partition does not exist. As in Kafka, the list of
/// aborted transactions is empty for these errors, and null for all other errors.
fn is_unknown_partition(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId
    )
}

impl PartitionRead {
    pub(super) fn failed(key: SessionKey, error: ErrorCode) -> Self {
        let data = PartitionData {
            partition_index: key.partition.0,
            error_code: error.code(),
            high_watermark: -1,
            last_stable_offset: -1,
            log_start_offset: -1,
            aborted_transactions: is_unknown_partition(error).then(Vec::new),
            records: Some(Records::default()),
            ..PartitionData::default()
        };
        Self {
            key,
            data,
            sent_offsets: None,
            has_update: true,
            leads_minimum_isr: false,
            has_more: false,
            is_downloading: false,
            is_throttled: false,
            counters: None,
        }
    }

    /// Returns whether the reader must react to an error, a diverging epoch or a preferred read
    /// replica.
    pub(super) fn requires_action(&self) -> bool {
        let data = &self.data;
        data.error_code != 0 || data.diverging_epoch.epoch >= 0 || data.preferred_read_replica >= 0
    }

    /// Lists the log's placeholders for a follower, as aborted transactions without a producer.
    /// Followers have no other use for that field, and a new one would enlarge every response in
    /// memory.
    pub(super) fn add_placeholders(&mut self, hosted: &HostedPartition) {
        if let Some(listed) = &mut self.data.aborted_transactions {
            let state = hosted.lock();
            listed.extend(
                state
                    .log
                    .placeholders()
                    .iter()
                    .map(|it| AbortedTransaction {
                        producer_id: ProducerId::NONE.0,
                        first_offset: it.0,
                    }),
            );
        }
    }

    pub(super) fn returns_records(&self) -> bool {
        self.data
            .records
            .as_ref()
            .is_some_and(|records| !records.is_empty())
    }

    /// Returns whether there may be records for this response or a later one.
    pub(super) fn has_records(&self) -> bool {
        self.has_more || self.is_throttled || self.is_downloading || self.returns_records()
    }

    pub(super) fn read(
        key: SessionKey,
        requested: &SessionPartition,
        outcome: ReadOutcome,
        isolation: Isolation,
    ) -> Self {
        let last_sent = Some((outcome.high_watermark, outcome.log_start));
        let mut data = PartitionData {
            partition_index: key.partition.0,
            high_watermark: outcome.high_watermark.0,
            last_stable_offset: outcome.last_stable_offset.0,
            log_start_offset: outcome.log_start.0,
            preferred_read_replica: outcome.preferred_read_replica.unwrap_or(BrokerId::NONE).0,
            follows_skipped_gap: outcome.follows_skipped_gap,
            was_compacted: outcome.was_compacted,
            starts_after_purge: outcome.starts_after_purge,
            has_older_segment: outcome.has_older_segment,
            // Null unless the isolation level is `read_committed`, or it lists placeholders.
            aborted_transactions: outcome.lists_placeholders.then(Vec::new),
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
            sent_offsets: last_sent,
            // If more records remain, a later response carries the new high watermark.
            has_update: requested.sent_offsets != last_sent && !outcome.reached_limit,
            leads_minimum_isr: outcome.leads_minimum_isr,
            has_more: outcome.reached_limit,
            is_downloading: outcome.remote.is_some(),
            is_throttled: false,
            counters: None,
        }
    }
}
