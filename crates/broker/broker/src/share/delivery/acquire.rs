//! Reads records for a waiting ShareFetch request and acquires them for its member.

use std::ops::Range;
use std::sync::Arc;

use codec::Records;
use log_state::AbortedTransaction;
use protocol::ErrorCode;
use records::BatchHeader;
use replica_core::Isolation;
use replicas::partitions::{HostedPartition, ReadFailure, ShareRead, ShareReadRequest};
use share_core::{AcquireLimits, AcquiredRecords, LogBatch};
use types::{Instant, LeaderEpoch, Offset};

use super::batches;
use super::group::{Group, Turn};
use super::partitions::{ActivePartition, Phase};
use super::response::PendingRequest;
use crate::api::error_map;
use crate::records::fetch::open_files::FileBudget;
use crate::share::PartitionKey;

/// Maximum number of reads per partition and attempt that find only records to skip.
const EMPTY_READS_MAX: usize = 32;

/// What a request wants to receive.
pub(super) struct Fetch {
    /// The partitions that the client may read, sorted.
    pub(super) partitions: Vec<PartitionKey>,
    /// The partition to read first. It varies, so that no partition is starved.
    pub(super) first_partition: usize,
    pub(super) received_at: Instant,
    pub(super) deadline: Instant,
    pub(super) min_bytes: u64,
    pub(super) max_bytes: u64,
    pub(super) limits: AcquireLimits,
    /// Whether to read even if no partition has changed.
    pub(super) is_due: bool,
}

/// What is left of a response's limits.
#[derive(Clone, Copy)]
struct Budget {
    limits: AcquireLimits,
    bytes: u64,
    is_first: bool,
    received_at: Instant,
}

/// One loaded share partition and its log.
struct Source<'a> {
    group: &'a Arc<str>,
    active: &'a mut ActivePartition,
    hosted: Arc<HostedPartition>,
    leader_epoch: LeaderEpoch,
}

#[derive(Default)]
struct Delivery {
    records: Records,
    acquired: Vec<AcquiredRecords>,
    /// Whether the partition must be read again although nothing was acquired.
    has_more: bool,
}

impl Group {
    /// Tries to fill the response. Returns whether it should be sent.
    pub(super) fn fetch(&mut self, request: &mut PendingRequest, turn: &mut Turn<'_, '_>) -> bool {
        let Some(mut fetch) = request.fetch.take() else {
            return true;
        };
        let is_expired = fetch.deadline <= turn.cx.now.instant;
        let mut is_complete =
            is_expired || fetch.partitions.is_empty() || fetch.limits.records_max <= 0;
        if is_complete || fetch.min_bytes <= 1 || self.has_min_bytes(&fetch, turn) {
            let mut budget = Budget {
                limits: fetch.limits,
                bytes: fetch.max_bytes,
                is_first: true,
                received_at: fetch.received_at,
            };
            let mut files = FileBudget::new(&turn.shares.shared, &turn.shares.replicas);
            let (last, first) = fetch.partitions.split_at(fetch.first_partition);
            for key in first.iter().chain(last) {
                budget.bytes = budget.bytes.min(files.bytes_max());
                match self.deliver(*key, &request.member, budget, turn) {
                    Ok(delivery) if delivery.acquired.is_empty() => {
                        fetch.is_due |= delivery.has_more
                    }
                    Ok(Delivery {
                        mut records,
                        acquired,
                        ..
                    }) => {
                        files.charge(&mut records);
                        let count: i64 = acquired.iter().map(|it| it.last - it.first + 1).sum();
                        turn.shares.counters.delivered.add(count.unsigned_abs());
                        budget.limits.records_max -= count;
                        budget.bytes = budget.bytes.saturating_sub(records.len());
                        budget.is_first = false;
                        request.add_records(*key, records, &acquired);
                        is_complete = true;
                    }
                    Err(error) => {
                        request.fail_fetch(*key, error);
                        is_complete = true;
                    }
                }
            }
        }
        request.fetch = Some(fetch);
        is_complete
    }

    /// Returns a loaded share partition, or starts loading it.
    fn source(
        &mut self,
        key: PartitionKey,
        turn: &mut Turn<'_, '_>,
    ) -> Result<Option<Source<'_>>, ErrorCode> {
        let leader_epoch = self.check_leadership(key, turn)?;
        let hosted = turn.hosted(key)?;
        match self.partitions.get(&key).map(|it| &it.phase) {
            None => self.load(key, leader_epoch, turn)?,
            Some(&Phase::Failed(error)) => {
                self.partitions.remove(&key);
                return Err(error);
            }
            Some(_) => {}
        }
        let active = self.partitions.get_mut(&key).and_then(|it| it.active_mut());
        Ok(active.map(|active| Source {
            group: &self.id,
            active,
            hosted,
            leader_epoch,
        }))
    }

    /// Returns whether the available records reach `min_bytes`, or waiting would add none.
    fn has_min_bytes(&mut self, fetch: &Fetch, turn: &mut Turn<'_, '_>) -> bool {
        let mut bytes = 0;
        fetch.partitions.iter().any(|key| {
            if self
                .partitions
                .get(key)
                .is_some_and(|it| matches!(it.phase, Phase::Failed(_)))
            {
                return true;
            }
            let Some(source) = self.source(*key, turn).transpose() else {
                return false;
            };
            let Ok(source) = source else { return true };
            let Some(offsets) = source
                .active
                .records
                .next_range(fetch.limits.records_max, &turn.settings)
            else {
                return false;
            };
            source
                .read(offsets, fetch.min_bytes, true, turn)
                .map_or(true, |read| {
                    bytes += read.records.len();
                    bytes >= fetch.min_bytes || read.next_offset < read.readable_end
                })
        })
    }

    fn deliver(
        &mut self,
        key: PartitionKey,
        member: &Arc<str>,
        budget: Budget,
        turn: &mut Turn<'_, '_>,
    ) -> Result<Delivery, ErrorCode> {
        let Some(mut source) = self.source(key, turn)? else {
            return Ok(Delivery::default());
        };
        let write_before = source.active.records.pending_write();
        let delivery = source.deliver(member, budget, turn);
        let records = &source.active.records;
        let (has_changed, expiry) = (
            records.pending_write() != write_before,
            records.next_expiry(),
        );
        let bytes = delivery.as_ref().map_or(0, |it| it.records.len());
        if bytes > 0 || delivery.is_err() {
            turn.shares.shared.counters.bytes_out.add(bytes);
            source
                .hosted
                .counters()
                .count_fetch(false, bytes, delivery.is_err());
        }
        self.next_expiry = self.next_expiry.min(expiry);
        if has_changed {
            self.changed.insert(key);
        }
        delivery
    }
}

impl Source<'_> {
    fn read(
        &self,
        offsets: Range<Offset>,
        max_bytes: u64,
        min_one_batch: bool,
        turn: &mut Turn<'_, '_>,
    ) -> Result<ShareRead, ReadFailure> {
        let request = ShareReadRequest {
            leader_epoch: self.leader_epoch,
            offsets,
            isolation: match turn.config.reads_committed {
                true => Isolation::ReadCommitted,
                false => Isolation::ReadUncommitted,
            },
            max_bytes,
            min_one_batch,
            watcher: Some(self.group),
        };
        (turn.shares.replicas).read_for_share_group(turn.cx, &self.hosted, &request)
    }

    fn deliver(
        &mut self,
        member: &Arc<str>,
        budget: Budget,
        turn: &mut Turn<'_, '_>,
    ) -> Result<Delivery, ErrorCode> {
        for _ in 0..EMPTY_READS_MAX {
            let wanted = self
                .active
                .records
                .next_range(budget.limits.records_max, &turn.settings);
            let Some(wanted) = wanted.filter(|it| it.start < self.active.drained_from) else {
                return Ok(Delivery::default());
            };
            let read = match self.read(wanted.clone(), budget.bytes, budget.is_first, turn) {
                Ok(read) => read,
                Err(ReadFailure::OutOfRange { log_start, .. }) => {
                    self.active.records.skip_deleted(log_start);
                    continue;
                }
                Err(failure) => return Err(self.report(&failure, turn)),
            };
            if read.next_offset >= read.readable_end {
                self.active.drained_from = read.readable_end;
            }
            let offsets = wanted.start..read.next_offset;
            if offsets.is_empty() || !self.active.confirm(budget.received_at) {
                return Ok(Delivery::default());
            }
            let delivery = self.acquire(member, (offsets, read), budget.limits, turn)?;
            if !delivery.acquired.is_empty() {
                return Ok(delivery);
            }
        }
        Ok(Delivery {
            has_more: true,
            ..Delivery::default()
        })
    }

    fn acquire(
        &mut self,
        member: &Arc<str>,
        (offsets, read): (Range<Offset>, ShareRead),
        limits: AcquireLimits,
        turn: &Turn<'_, '_>,
    ) -> Result<Delivery, ErrorCode> {
        let located = batches::locate(read.records).map_err(|error| {
            let partition = &self.hosted.name;
            tracing::warn!(%partition, %error, "cannot read records for a share group");
            ErrorCode::KafkaStorageError
        })?;
        let described = located.iter().map(|(header, _)| LogBatch {
            offsets: header.base_offset..header.next_offset(),
            is_deliverable: is_deliverable(header, &read.aborted),
        });
        let described: Vec<LogBatch> = described.collect();
        let now = turn.cx.now.instant;
        let acquired =
            self.active
                .records
                .acquire(member, (offsets, &described), limits, &turn.settings, now);
        let mut records = Records::default();
        for (header, piece) in located {
            let next = acquired.partition_point(|it| it.last < header.base_offset);
            if acquired
                .get(next)
                .is_some_and(|it| it.first <= header.last_offset())
            {
                batches::append(&mut records, piece);
            }
        }
        Ok(Delivery {
            records,
            acquired,
            has_more: false,
        })
    }

    fn report(&self, failure: &ReadFailure, turn: &mut Turn<'_, '_>) -> ErrorCode {
        if let ReadFailure::Log(error) = failure {
            turn.cx.effects.note_log_error(&self.hosted, error);
        }
        error_map::read_error(failure)
    }
}

fn is_deliverable(header: &BatchHeader, aborted: &[AbortedTransaction]) -> bool {
    let is_in = |transaction: &AbortedTransaction| {
        transaction.producer_id == header.producer_id
            && (transaction.first_offset..=transaction.last_offset).contains(&header.last_offset())
    };
    let is_aborted = header.is_transactional() && aborted.iter().any(is_in);
    !header.is_control() && header.record_count != 0 && !is_aborted
}
