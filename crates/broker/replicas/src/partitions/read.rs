//! The read path for consumers and followers.
//!
//! A read checks the leader epoch, detects log divergence, and limits the range according to the
//! isolation level. It returns file ranges rather than bytes. A follower's read also reports its
//! position, which can advance the high watermark.

use std::sync::Arc;

use codec::Records;
use log_state::{AbortedTransaction, EpochEnd};
use partition_log::{LogError, ReadRequest as LogRead};
use replica_core::{
    BrokerView, DivergingEpoch, EpochCheck, FollowerFetch, Isolation, ReplicaEffects,
    ReplicaSelector, Role,
};
use types::{BrokerId, LeaderEpoch, Now, Offset};

use super::{HostedPartition, PartitionState};
use crate::runtime::context::Effects;
use crate::tiering::RemoteRead;
use crate::waiting::{FetchSession, SessionKey};

#[derive(Clone, Copy, Debug)]
pub enum Reader {
    /// A follower, with its fetch position.
    Follower(FollowerFetch),
    Consumer(ConsumerOptions),
}

impl Reader {
    /// See [`ConsumerOptions::is_repair`].
    #[must_use]
    pub fn is_repair(&self) -> bool {
        matches!(self, Self::Consumer(it) if it.is_repair)
    }
}

/// The options of a consumer's fetch.
#[derive(Clone, Copy, Debug)]
pub struct ConsumerOptions {
    pub isolation: Isolation,
    /// Whether a follower may serve the fetch (KIP-392).
    pub from_follower: bool,
    /// Whether the sender is a broker that is repairing its log, or has received a corrupt batch.
    pub is_repair: bool,
}

/// The parameters for reading one partition.
#[derive(Clone, Copy, Debug)]
pub struct ReadRequest {
    pub reader: Reader,
    pub offset: Offset,
    pub max_bytes: usize,
    /// Whether to return the first batch even if it exceeds `max_bytes`.
    pub min_one_batch: bool,
    /// The reader's view of the current leader epoch.
    pub current_leader_epoch: LeaderEpoch,
    /// Leader epoch of the last record that the reader has.
    pub last_fetched_epoch: LeaderEpoch,
    /// Checksum of a follower's last batch, if its epoch may have been used twice.
    pub last_batch_crc: Option<u32>,
}

#[derive(Debug)]
pub struct ReadOutcome {
    /// The records, as file ranges.
    pub records: Records,
    /// Set if the reader's log has diverged from this one. `records` is then empty.
    pub diverging: Option<DivergingEpoch>,
    pub high_watermark: Offset,
    pub last_stable_offset: Offset,
    /// The replica that the consumer should fetch from instead (KIP-392).
    pub preferred_read_replica: Option<BrokerId>,
    pub log_start: Offset,
    /// Aborted transactions that overlap `records`.
    pub aborted: Vec<AbortedTransaction>,
    /// Whether the read stopped at a size limit, so that waiting would not add records.
    pub reached_limit: bool,
    /// Set if the records are only in remote storage. The caller must read them from there.
    pub remote: Option<Box<RemoteRead>>,
    /// See [`replica_core::Replica::leads_minimum_isr`].
    pub leads_minimum_isr: bool,
    /// Whether a follower has fetched at a gap that this log skips, and that may be filled later.
    pub follows_skipped_gap: bool,
    /// Whether the topic is no longer compacted, but was. Only followers get this.
    pub was_compacted: bool,
    /// See [`partition_log::PartitionLog::starts_after_purge`]. Only followers get this.
    pub starts_after_purge: bool,
    /// See [`partition_log::PartitionLog::has_older_segment`]. Only followers get this.
    pub has_older_segment: bool,
    /// Whether the response must list [`partition_log::PartitionLog::placeholders`], even if there
    /// are none. Only followers get this.
    pub lists_placeholders: bool,
}

/// The part of a [`ReadOutcome`] that comes from the log.
#[derive(Default)]
struct ReadBatches {
    records: Records,
    aborted: Vec<AbortedTransaction>,
    reached_limit: bool,
    remote: Option<Box<RemoteRead>>,
    follows_skipped_gap: bool,
}

#[derive(Debug)]
pub enum ReadFailure {
    /// This replica is not the leader, or may be stale.
    NotLeader,
    /// The reader's leader epoch is older than this replica's.
    FencedLeaderEpoch,
    /// The reader's leader epoch is newer than this replica's.
    UnknownLeaderEpoch,
    /// The offset is outside the log.
    OutOfRange {
        log_start: Offset,
        /// See [`partition_log::PartitionLog::starts_after_purge`].
        starts_after_purge: bool,
    },
    /// A follower asked for records that are only in remote storage.
    MovedToRemote,
    /// The records are only in remote storage, and cannot be read from there.
    Remote,
    /// A repair fetch asked for offsets that were missing when the log was imported.
    ImportedGap {
        end: Offset,
    },
    Log(LogError),
}

impl HostedPartition {
    /// Reads from the partition, and records the position if the reader is a follower.
    ///
    /// The session in `watch` is notified of all later changes. A consumer is redirected to a
    /// replica in `near` if one has the requested offset.
    pub fn read(
        self: &Arc<Self>,
        now: Now,
        request: &ReadRequest,
        near: Option<&dyn ReplicaSelector>,
        watch: Option<(&Arc<FetchSession>, &SessionKey)>,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> Result<ReadOutcome, ReadFailure> {
        self.change(now, effects, |hosted| {
            if let Some((session, key)) = watch {
                hosted.watch(session, key);
            }
            let mut replica_effects = ReplicaEffects::default();
            let outcome = hosted.read(now, request, near, brokers, &mut replica_effects);
            (outcome, replica_effects)
        })
    }
}

impl PartitionState {
    /// Fails if the leader epoch in a request differs from this replica's.
    pub fn check_epoch(&self, requested: LeaderEpoch) -> Result<(), ReadFailure> {
        // As in Kafka, any negative epoch means that the request has none.
        match self.replica.check_epoch(requested.max(LeaderEpoch::NONE)) {
            EpochCheck::Current => Ok(()),
            EpochCheck::RequesterBehind => Err(ReadFailure::FencedLeaderEpoch),
            EpochCheck::RequesterAhead => Err(ReadFailure::UnknownLeaderEpoch),
        }
    }

    /// Fails unless this replica serves the reader.
    fn check_reader(&self, request: &ReadRequest) -> Result<(), ReadFailure> {
        self.check_epoch(request.current_leader_epoch)?;
        let is_leader = matches!(self.replica.role(), Role::Leader(_));
        let is_served = match request.reader {
            Reader::Follower(_) => is_leader && !self.needs_remote_recovery,
            // As in Kafka, a consumer that may fetch from followers can also read the committed
            // records of a leaderless replica.
            Reader::Consumer(it) => {
                let may_revive_keys =
                    (!is_leader || self.copy.has_successor) && self.log.has_older_segment();
                (is_leader || it.from_follower)
                    && !self.awaits_remote_records()
                    && (it.is_repair || !may_revive_keys)
            }
        };
        (is_served && !self.is_retired)
            .then_some(())
            .ok_or(ReadFailure::NotLeader)
    }

    fn read(
        &mut self,
        now: Now,
        request: &ReadRequest,
        near: Option<&dyn ReplicaSelector>,
        brokers: &dyn BrokerView,
        replica_effects: &mut ReplicaEffects,
    ) -> Result<ReadOutcome, ReadFailure> {
        self.check_reader(request)?;
        let is_leader = matches!(self.replica.role(), Role::Leader(_));
        let is_follower = matches!(request.reader, Reader::Follower(_));
        let offsets = self.replica.offsets();
        if let Some(records) = self.read_previous_segments(request)? {
            return Ok(self.build_outcome(records, None, Vec::new()));
        }
        if let Some(diverging) = self.find_diverging_epoch(request)? {
            return Ok(self.build_outcome(Records::default(), Some(diverging), Vec::new()));
        }
        let isolation = match request.reader {
            Reader::Follower(_) => Isolation::Replica,
            Reader::Consumer(consumer) => consumer.isolation,
        };
        let first_unstable = self.first_unstable();
        let end = self.replica.readable_end(isolation, first_unstable);
        let log_start = offsets.log_start;
        // A new leader's high watermark can briefly trail its predecessor's. A reader between the
        // high watermark and the log end offset therefore waits instead of failing.
        let log_end = offsets.log_end;
        if request.offset < log_start || request.offset > log_end {
            return Err(self.out_of_range());
        }
        if is_follower && request.offset < self.log.local_start_offset() {
            return Err(ReadFailure::MovedToRemote);
        }
        if let Some(near) = near
            && let Some(preferred) = self.replica.preferred_read_replica(request.offset, near)
        {
            let outcome = self.build_outcome(Records::default(), None, Vec::new());
            return Ok(ReadOutcome {
                preferred_read_replica: Some(preferred),
                ..outcome
            });
        }
        let readable = request.offset < end;
        // If this replica may be stale, reject the fetch. Otherwise the consumer would get empty
        // responses while other brokers commit new records. A follower rejects only consumers that
        // were redirected to it because of their rack.
        let is_redirectable =
            matches!(request.reader, Reader::Consumer(_)) && (is_leader || near.is_some());
        if !readable && is_redirectable && self.replica.may_be_stale() {
            return Err(ReadFailure::NotLeader);
        }
        // A follower that has the start of a corrupt range can supply it only once it has learned
        // the high watermark, which an error would not include.
        let readable = readable && !(is_follower && self.log.splits_corrupt_range(request.offset));
        let read = match readable {
            true => self.read_batches(request, end, isolation)?,
            false => ReadBatches::default(),
        };
        if let Reader::Follower(fetch) = &request.reader {
            *replica_effects = self
                .replica
                .on_follower_fetch(now.instant, fetch, brokers)
                .ok_or(ReadFailure::NotLeader)?;
        }
        Ok(ReadOutcome {
            reached_limit: read.reached_limit,
            remote: read.remote,
            follows_skipped_gap: read.follows_skipped_gap,
            was_compacted: is_follower
                && self.log.topic_was_compacted()
                && !self.log.config().compacted,
            starts_after_purge: is_follower && self.log.starts_after_purge(),
            has_older_segment: is_follower && self.log.has_older_segment(),
            lists_placeholders: is_follower
                && (self.log.config().compacted || !self.log.placeholders().is_empty()),
            ..self.build_outcome(read.records, None, read.aborted)
        })
    }

    /// If this is a repair fetch, returns the matching records from the segments that were kept
    /// when the log was copied again.
    fn read_previous_segments(
        &self,
        request: &ReadRequest,
    ) -> Result<Option<Records>, ReadFailure> {
        if !request.reader.is_repair() {
            return Ok(None);
        }
        let read = self
            .log
            .read_previous(request.offset, request.max_bytes as u64);
        let records = read.map_err(ReadFailure::Log)?;
        Ok((!records.is_empty()).then_some(records))
    }

    /// Reads whole batches from the requested offset up to `end`. For `read_committed`, also finds
    /// the aborted transactions among them.
    fn read_batches(
        &mut self,
        request: &ReadRequest,
        end: Offset,
        isolation: Isolation,
    ) -> Result<ReadBatches, ReadFailure> {
        if request.offset < self.log.local_start_offset() {
            let remote = RemoteRead {
                lineage: self.lineage().map_err(ReadFailure::Log)?,
                listed: self.log.remote_segments().map_err(ReadFailure::Log)?,
                offsets: request.offset..end,
                max_bytes: request.max_bytes as u64,
                min_one_batch: request.min_one_batch,
                reads_committed: isolation == Isolation::ReadCommitted,
            };
            return Ok(ReadBatches {
                remote: Some(Box::new(remote)),
                ..ReadBatches::default()
            });
        }
        if request.reader.is_repair() {
            if let Some(end) = self.log.end_of_imported_gap(request.offset) {
                return Err(ReadFailure::ImportedGap { end });
            }
            self.log
                .verify_read(request.offset, request.max_bytes as u64)
                .map_err(ReadFailure::Log)?;
        }
        let mut bytes_max = request.max_bytes as u64;
        let mut gaps = Vec::new();
        if matches!(request.reader, Reader::Follower(_)) {
            // A Kafka follower stops for good at a response that is larger than a segment.
            bytes_max = bytes_max.min(self.log.config().segment_bytes);
            gaps = self.log.skipped_gaps();
        }
        // A response can mark only the gap before its first batch.
        let next_gap = gaps.iter().find(|it| it.start > request.offset);
        let up_to = next_gap.map_or(end, |it| it.start.min(end));
        let read = self.log.read(&LogRead {
            from: request.offset,
            up_to,
            bytes_max,
            at_least_one: request.min_one_batch,
        });
        let read = read.map_err(ReadFailure::Log)?;
        // Another replica would keep these records. Those above the high watermark are too recent
        // to have been replaced, which spares in-sync followers the check.
        if !matches!(request.reader, Reader::Consumer(it) if !it.is_repair)
            && request.offset < self.replica.offsets().high_watermark
        {
            let offsets = request.offset..read.next_offset;
            (self.log.protect_offsets(offsets)).map_err(ReadFailure::Log)?;
        }
        let records = read.records;
        let reached_limit = !read.reached_end || up_to < end || records.len() >= bytes_max;
        let mut aborted = Vec::new();
        if isolation == Isolation::ReadCommitted && !records.is_empty() {
            let lookup = self
                .log
                .aborted_transactions_in(request.offset..read.next_offset);
            aborted = lookup.map_err(ReadFailure::Log)?;
        }
        Ok(ReadBatches {
            records,
            aborted,
            reached_limit,
            remote: None,
            follows_skipped_gap: gaps.iter().any(|it| it.contains(&request.offset)),
        })
    }

    fn build_outcome(
        &mut self,
        records: Records,
        diverging: Option<DivergingEpoch>,
        aborted: Vec<AbortedTransaction>,
    ) -> ReadOutcome {
        let offsets = self.replica.offsets();
        ReadOutcome {
            records,
            diverging,
            high_watermark: offsets.high_watermark,
            last_stable_offset: self.last_stable_offset(),
            preferred_read_replica: None,
            log_start: offsets.log_start,
            aborted,
            reached_limit: false,
            remote: None,
            leads_minimum_isr: self.replica.leads_minimum_isr(),
            follows_skipped_gap: false,
            was_compacted: false,
            starts_after_purge: false,
            has_older_segment: false,
            lists_placeholders: false,
        }
    }

    /// Returns the diverging epoch if the reader's log does not match this one (KIP-320, KIP-595).
    /// The reader must then truncate before it gets records.
    fn find_diverging_epoch(
        &mut self,
        request: &ReadRequest,
    ) -> Result<Option<DivergingEpoch>, ReadFailure> {
        if request.last_fetched_epoch == LeaderEpoch::NONE {
            return Ok(None);
        }
        if matches!(request.reader, Reader::Follower(_)) {
            let last = Offset(request.offset.0.saturating_sub(1));
            self.log
                .confirm_epoch(last, request.last_fetched_epoch)
                .map_err(ReadFailure::Log)?;
        }
        let offsets = self.replica.offsets();
        let EpochEnd { epoch, end_offset } = self
            .log
            .end_of_epoch(request.last_fetched_epoch)
            .map_err(ReadFailure::Log)?
            .ok_or_else(|| self.out_of_range())?;
        if request.offset < offsets.log_start {
            return Err(self.out_of_range());
        }
        let diverges = epoch < request.last_fetched_epoch || end_offset < request.offset;
        match diverges {
            true => Ok(Some(DivergingEpoch { epoch, end_offset })),
            false => self.find_reused_epoch(request).map_err(ReadFailure::Log),
        }
    }

    /// Returns the failure for an offset outside the log.
    #[must_use]
    pub fn out_of_range(&self) -> ReadFailure {
        ReadFailure::OutOfRange {
            log_start: self.replica.offsets().log_start,
            starts_after_purge: self.log.starts_after_purge(),
        }
    }

    /// Returns the end of the preceding epoch if a follower has other records in its last one.
    fn find_reused_epoch(
        &mut self,
        request: &ReadRequest,
    ) -> Result<Option<DivergingEpoch>, LogError> {
        let (Reader::Follower(_), Some(crc)) = (request.reader, request.last_batch_crc) else {
            return Ok(None);
        };
        if (self.log.batch_crc_before(request.offset)?).is_none_or(|own| own == crc) {
            return Ok(None);
        }
        let preceding = LeaderEpoch(request.last_fetched_epoch.0 - 1);
        if preceding < LeaderEpoch(0) {
            let (epoch, end_offset) = (LeaderEpoch(0), self.log.log_start_offset());
            return Ok(Some(DivergingEpoch { epoch, end_offset }));
        }
        let end = self.log.end_of_epoch(preceding)?;
        Ok(end.map(|EpochEnd { epoch, end_offset }| DivergingEpoch { epoch, end_offset }))
    }
}
