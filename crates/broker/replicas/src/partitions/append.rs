//! The leader's append: decide, write, note the new end, wait.

use std::sync::Arc;

use log_state::{AppendOrigin, ProducerAppend, SequenceOutcome, Verification};
use partition_log::{LeaderBatch, LogError};
use records::{
    AppendLimits, Batch, BatchError, BatchHeader, Compression, TimestampType, Validated, Validation,
};
use replica_core::{
    AckOutcome, Acks, AppendRefusal, AppendTerms, BrokerView, Consequences, Durability,
};
use types::{LeaderEpoch, Now, Offset, Timestamp};

use super::{HostedPartition, PartitionState};
use crate::runtime::context::Effects;
use crate::waiting::Waiter;

/// A finished append, which may still have to be waited for.
#[derive(Clone, Copy, Debug)]
pub struct Appended {
    /// Where the batch begins.
    pub base_offset: Offset,
    /// The time that the log gave it; none where the producer's holds.
    pub log_append_time: Timestamp,
    /// The first offset of the log.
    pub log_start: Offset,
    pub(crate) leader_epoch: LeaderEpoch,
    /// Whether the acknowledgement has to wait.
    pub outcome: AckOutcome,
}

/// Why nothing was appended.
#[derive(Debug)]
pub enum AppendFailure {
    /// This replica may not append.
    Refused(AppendRefusal),
    /// The batch is invalid.
    Batch(BatchError),
    /// It does not follow the producer's last one.
    Sequence(log_state::SequenceError),
    /// The log did not take it.
    Log(LogError),
}

/// A batch that is to be appended, and its sender.
#[derive(Clone, Copy, Debug)]
pub struct NewBatch<'a> {
    /// As received.
    pub batch: &'a Batch,
    /// What its sender waits for.
    pub acks: Acks,
    /// Whose sequence numbers count.
    pub origin: AppendOrigin,
    /// What the transaction's coordinator has said, where the batch belongs to one.
    pub verification: Verification,
}

/// What was written, what has to be waited for, and up to which offset.
pub(super) type Written = (Appended, AppendTerms, Offset);

impl HostedPartition {
    /// Appends one producer's batch, and parks `waiter` with it when it cannot be answered yet.
    pub fn append(
        self: &Arc<Self>,
        now: Now,
        new: &NewBatch<'_>,
        waiter: impl FnOnce() -> Waiter,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> Result<Appended, AppendFailure> {
        let (limits, codec, segment_bytes) = {
            let settings = &self.lock().settings;
            let segment_bytes = settings.log.segment_bytes;
            let limits = AppendLimits {
                sequence_required: new.origin == AppendOrigin::Client,
                ..settings.append_limits(now)
            };
            (limits, settings.codec(), segment_bytes)
        };
        // Checking and inflating cost far more than appending: it is done before the lock is held.
        let (validated, batch) =
            as_stored(new.batch, &limits, codec, segment_bytes).map_err(AppendFailure::Batch)?;
        let new = NewBatch {
            batch: &batch,
            ..*new
        };
        self.append_and_wait(now, waiter, effects, |hosted| {
            hosted.append_validated(now, &new, validated, brokers)
        })
    }

    /// Appends under the lock, and parks `waiter` there when it cannot be answered yet.
    pub(super) fn append_and_wait(
        self: &Arc<Self>,
        now: Now,
        waiter: impl FnOnce() -> Waiter,
        effects: &mut Effects,
        append: impl FnOnce(&mut PartitionState) -> Result<(Written, Consequences), AppendFailure>,
    ) -> Result<Appended, AppendFailure> {
        self.change(now, effects, |hosted| {
            let (written, consequences) = match self.disk_flags.appends.count(|| append(hosted)) {
                Ok((written, consequences)) => (Ok(written), consequences),
                Err(failure) => {
                    if let AppendFailure::Log(error) = &failure {
                        self.disk_flags.note_append_error(error);
                    }
                    (Err(failure), Consequences::default())
                }
            };
            let appended = written.map(|(appended, terms, until)| {
                let written_under = appended.leader_epoch;
                Appended {
                    outcome: hosted.wait_unless_settled(terms, until, written_under, waiter),
                    ..appended
                }
            });
            (appended, consequences)
        })
    }
}

/// A codec and its level.
type Codec = (Compression, Option<i32>);

/// Checks a batch, and brings it under the topic's codec. The limits of sizes hold for what is received and for what is stored.
fn as_stored(
    batch: &Batch,
    limits: &AppendLimits,
    codec: Option<Codec>,
    segment_bytes: u64,
) -> Result<(Validated, Batch), BatchError> {
    let validated = batch.validate_for_append(limits)?;
    let (inflated_bytes_max, batch_bytes_max) = (limits.inflated_bytes_max, limits.batch_bytes_max);
    let stored = match codec {
        Some((codec, level)) => {
            batch.recompressed(codec, level, inflated_bytes_max, batch_bytes_max)?
        }
        None => batch.clone(),
    };
    let bytes = stored.bytes().len();
    if bytes as u64 > segment_bytes {
        return Err(BatchError::AboveSegment {
            bytes,
            segment_bytes,
        });
    }
    Ok((validated, stored))
}

impl super::PartitionSettings {
    /// The codec that batches are stored under, and its level; none leaves them as they came.
    fn codec(&self) -> Option<Codec> {
        match self.topic.compression {
            settings::Compression::Producer => None,
            settings::Compression::Uncompressed => Some((Compression::None, None)),
            settings::Compression::Gzip(level) => Some((Compression::Gzip, Some(level))),
            settings::Compression::Snappy => Some((Compression::Snappy, None)),
            settings::Compression::Lz4(level) => Some((Compression::Lz4, Some(level))),
            settings::Compression::Zstd(level) => Some((Compression::Zstd, Some(level))),
        }
    }

    fn append_limits(&self, now: Now) -> AppendLimits {
        let topic = &self.topic;
        AppendLimits {
            validation: Validation::Records,
            batch_bytes_max: topic.max_message_bytes as usize,
            inflated_bytes_max: AppendLimits::INFLATED_BYTES_MAX,
            inflated_record_bytes_max: topic.max_decompressed_message_bytes,
            keys_required: topic.cleanup_policy.compact,
            sequence_required: true,
            timestamp_type: if topic.message_timestamp_type
                == settings::TimestampType::LogAppendTime
            {
                TimestampType::LogAppendTime
            } else {
                TimestampType::CreateTime
            },
            now: now.wall,
            timestamp_before_ms_max: topic.message_timestamp_before_max_ms,
            timestamp_after_ms_max: topic.message_timestamp_after_max_ms,
        }
    }
}

impl PartitionState {
    fn append_validated(
        &mut self,
        now: Now,
        new: &NewBatch<'_>,
        validated: Validated,
        brokers: &dyn BrokerView,
    ) -> Result<(Written, Consequences), AppendFailure> {
        let terms = self
            .replica
            .decide_append(new.acks)
            .map_err(AppendFailure::Refused)?;
        let sequence = match producer_append(new.batch.header()) {
            Some(append) => self.check_producer(&append, new.origin, new.verification)?,
            None => SequenceOutcome::New,
        };
        if let SequenceOutcome::Duplicate {
            base_offset,
            last_offset,
            timestamp,
        } = sequence
        {
            let appended = Appended {
                base_offset,
                log_append_time: timestamp,
                log_start: self.replica.offsets().log_start,
                leader_epoch: self.replica.leader_epoch(),
                outcome: AckOutcome::Waiting,
            };
            return Ok((
                (appended, terms, last_offset.next()),
                Consequences::default(),
            ));
        }
        let batch = LeaderBatch {
            batch: new.batch,
            validated,
        };
        self.write(now, batch, terms, brokers)
    }

    /// Writes a batch that was checked.
    pub(super) fn write(
        &mut self,
        now: Now,
        batch: LeaderBatch<'_>,
        terms: AppendTerms,
        brokers: &dyn BrokerView,
    ) -> Result<(Written, Consequences), AppendFailure> {
        let leader_epoch = self.replica.leader_epoch();
        let log_start = self.replica.offsets().log_start;
        let written = self.log.append_as_leader(&[batch], leader_epoch, now);
        self.append_error = match &written {
            Err(LogError::Inconsistent(why)) => Some(why.clone()),
            _ => None,
        };
        let written = written.map_err(AppendFailure::Log)?;
        // What was asked about the producer's transaction is answered: it is open now, or over.
        let header = batch.batch.header();
        match header.is_control() {
            true => self
                .verifications
                .end_transaction(header.producer_id, header.producer_epoch),
            false => self.verifications.end(header.producer_id),
        }
        let consequences =
            self.replica
                .on_appended(now.instant, self.log.log_end_offset(), brokers);
        let appended = Appended {
            base_offset: written.first_offset,
            log_append_time: written.log_append_time.unwrap_or(Timestamp::NONE),
            log_start,
            leader_epoch,
            outcome: AckOutcome::Waiting,
        };
        let until = self.log.log_end_offset();
        debug_assert!(
            self.settings.replica.durability == Durability::Flushed
                || until == self.replica.counted_end()
        );
        Ok(((appended, terms, until), consequences))
    }
}

/// What a batch says of its producer; nothing where it has none.
fn producer_append(header: &BatchHeader) -> Option<ProducerAppend> {
    header.has_producer().then(|| ProducerAppend {
        producer_id: header.producer_id,
        producer_epoch: header.producer_epoch,
        base_sequence: header.base_sequence,
        last_sequence: header.last_sequence(),
        last_offset_delta: header.last_offset_delta,
        max_timestamp: header.max_timestamp,
        transactional: header.is_transactional(),
    })
}

#[cfg(test)]
mod tests {
    use records::{BatchBuilder, BatchErrorKind};

    use super::*;

    const SEGMENT_BYTES: u64 = 1 << 20;

    fn zeros(codec: Compression, count: usize) -> Batch {
        let mut builder = BatchBuilder::new(Offset::ZERO).compression(codec);
        builder.append(Timestamp(0), Some(b"key"), Some(&vec![0; count]), &[]);
        Batch::first(&builder.build()).expect("whole")
    }

    fn store(batch: &Batch, codec: Option<Codec>) -> Result<Batch, BatchErrorKind> {
        let limits = AppendLimits {
            batch_bytes_max: 5 << 20,
            ..AppendLimits::at(Timestamp(0))
        };
        as_stored(batch, &limits, codec, SEGMENT_BYTES)
            .map(|(_, stored)| stored)
            .map_err(|error| error.kind())
    }

    #[test]
    fn how_well_records_compress_is_no_limit() {
        for from in [Compression::Gzip, Compression::Zstd] {
            let batch = zeros(from, 20 << 20);
            let stored = store(&batch, Some((Compression::Lz4, None))).expect("it is small");
            assert_eq!(stored.header().compression(), Ok(Compression::Lz4));
        }
    }

    #[test]
    fn the_limits_of_sizes_hold_for_what_is_stored() {
        let plain = Some((Compression::None, None));
        let small = zeros(Compression::Gzip, 1 << 19);
        assert!(store(&small, plain).is_ok());
        let above_segment = zeros(Compression::Gzip, 1 << 20);
        assert!(store(&above_segment, None).is_ok());
        let refused = store(&above_segment, plain);
        assert_eq!(refused, Err(BatchErrorKind::TooLarge));
        let above_limit = zeros(Compression::Gzip, 5 << 20);
        assert_eq!(store(&above_limit, plain), Err(BatchErrorKind::TooLarge));

        let sent_plain = zeros(Compression::None, 1 << 20);
        let refused = store(&sent_plain, None);
        assert_eq!(refused, Err(BatchErrorKind::TooLarge));
        let packed = Some((Compression::Zstd, None));
        assert!(store(&sent_plain, packed).is_ok());
    }
}
