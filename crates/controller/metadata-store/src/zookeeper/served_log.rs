//! The metadata log that the active controller serves to brokers: a snapshot, followed by the
//! batches committed since.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use codec::{Piece, Records};
use metadata::Record;
use quorum_core::{FetchPlan, LogPosition, QuorumError, SnapshotRequest};
use types::{ControllerEpoch, LeaderEpoch, Offset, Timestamp};

use super::{Role, Zookeeper};
use crate::embedded::{SnapshotPart, snapshot_batches};
use crate::{CommittedBatch, FetchedLog, LogFetch, encode_batch};

#[derive(Clone, Debug)]
struct EncodedBatch {
    last_offset: Offset,
    bytes: Bytes,
}

/// An in-memory log. All of its content is durable in ZooKeeper.
#[derive(Debug)]
pub(super) struct ServedLog {
    epoch: ControllerEpoch,
    /// End offset of the snapshot, which is also the log start offset.
    start_offset: Offset,
    snapshot: Bytes,
    batches: VecDeque<EncodedBatch>,
    end_offset: Offset,
    batch_bytes: u64,
}

fn encode_snapshot(
    epoch: ControllerEpoch,
    written_at: Timestamp,
    records: &mut dyn Iterator<Item = Record>,
) -> Bytes {
    let mut snapshot = BytesMut::new();
    let epoch = LeaderEpoch(epoch.0);
    let batches = snapshot_batches(epoch, written_at, &[], records, &mut |batch| {
        snapshot.extend_from_slice(batch);
        Ok(())
    });
    if let Err(error) = batches {
        // Writing to memory cannot fail, so this is a bug in the encoder.
        panic!("a snapshot of the metadata cannot be encoded: {error}");
    }
    snapshot.freeze()
}

impl ServedLog {
    pub(super) fn new(
        start: Offset,
        epoch: ControllerEpoch,
        written_at: Timestamp,
        records: &[Record],
    ) -> Self {
        Self {
            epoch,
            start_offset: start,
            snapshot: encode_snapshot(epoch, written_at, &mut records.iter().cloned()),
            batches: VecDeque::new(),
            end_offset: start,
            batch_bytes: 0,
        }
    }

    pub(super) fn end(&self) -> Offset {
        self.end_offset
    }

    pub(super) fn bytes_since_snapshot(&self) -> u64 {
        self.batch_bytes
    }

    pub(super) fn append(&mut self, batch: &CommittedBatch) {
        let bytes = encode_batch(
            batch.base_offset,
            batch.epoch,
            batch.written_at,
            &batch.records,
        );
        self.batch_bytes += bytes.len() as u64;
        self.end_offset = batch.last_offset.next();
        let last_offset = batch.last_offset;
        self.batches.push_back(EncodedBatch { last_offset, bytes });
    }

    pub(super) fn save_snapshot(
        &mut self,
        end: Offset,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
    ) {
        if end <= self.start_offset || end > self.end_offset {
            return;
        }
        self.snapshot = encode_snapshot(self.epoch, written_at, records);
        self.start_offset = end;
        while self
            .batches
            .front()
            .is_some_and(|batch| batch.last_offset < end)
        {
            self.batches.pop_front();
        }
        self.batch_bytes = self
            .batches
            .iter()
            .map(|batch| batch.bytes.len() as u64)
            .sum();
    }

    fn position(&self, offset: Offset) -> LogPosition {
        LogPosition {
            epoch: LeaderEpoch(self.epoch.0),
            offset,
        }
    }

    fn fetch_outcome(&self, requested: LogPosition) -> FetchPlan {
        let is_same_epoch = requested.epoch.0 == self.epoch.0;
        if requested.offset < self.start_offset
            || requested.offset == self.start_offset && !is_same_epoch
        {
            // Another controller's log is not a prefix of this one, so the fetcher must load the
            // snapshot.
            FetchPlan::Snapshot(self.position(self.start_offset))
        } else if requested.offset > self.end_offset || !is_same_epoch {
            FetchPlan::Diverging(self.position(self.end_offset))
        } else {
            FetchPlan::Read {
                until: self.end_offset,
            }
        }
    }

    fn read(&self, from: Offset, bytes_max: u64) -> Records {
        let mut records = Records::default();
        let first = self
            .batches
            .partition_point(|batch| batch.last_offset < from);
        for batch in self.batches.iter().skip(first) {
            if !records.is_empty() && records.len() + batch.bytes.len() as u64 > bytes_max {
                break;
            }
            records.pieces.push(Piece::Bytes(batch.bytes.clone()));
        }
        records
    }
}

impl Zookeeper {
    fn check_request(
        &self,
        cluster_id: Option<&str>,
        requested: LeaderEpoch,
    ) -> Option<QuorumError> {
        let (epoch, _) = self.leader();
        if cluster_id.is_some() && self.cluster_id().is_some() && cluster_id != self.cluster_id() {
            Some(QuorumError::ClusterId)
        } else if requested.0 < epoch.0 {
            Some(QuorumError::Fenced)
        } else if requested.0 > epoch.0 {
            Some(QuorumError::Unknown)
        } else {
            None
        }
    }

    pub(super) fn handle_fetch(&self, fetch: &LogFetch) -> FetchedLog {
        let request = &fetch.request;
        let rejection = self.check_request(request.cluster_id.as_deref(), request.leader_epoch);
        let (epoch, leader) = self.leader();
        let mut fetched = FetchedLog {
            history: Bytes::new(),
            outcome: FetchPlan::Rejected(rejection.unwrap_or(QuorumError::NotLeader)),
            epoch,
            leader,
            high_watermark: self.log_end(),
            log_start_offset: Offset::ZERO,
            records: Records::default(),
        };
        if let Role::Active(active) = &self.role {
            fetched.log_start_offset = active.log.start_offset;
            if rejection.is_none() {
                fetched.outcome = active.log.fetch_outcome(request.log_end);
            }
            if matches!(fetched.outcome, FetchPlan::Read { .. }) {
                fetched.records = active.log.read(request.log_end.offset, fetch.bytes_max);
            }
        }
        fetched
    }

    /// Reads one chunk of the snapshot, or returns the error for the response.
    pub fn read_snapshot_chunk(
        &self,
        request: &SnapshotRequest,
        bytes_max: u64,
    ) -> Result<SnapshotPart, QuorumError> {
        if let Some(rejection) =
            self.check_request(request.cluster_id.as_deref(), request.leader_epoch)
        {
            return Err(rejection);
        }
        let Role::Active(active) = &self.role else {
            return Err(QuorumError::NotLeader);
        };
        let log = &active.log;
        if request.snapshot != log.position(log.start_offset) {
            return Err(QuorumError::NoSnapshot);
        }
        let size = log.snapshot.len();
        let from = usize::try_from(request.position).unwrap_or(usize::MAX);
        if from >= size {
            return Err(QuorumError::Position);
        }
        let len_max = usize::try_from(bytes_max.max(1)).unwrap_or(usize::MAX);
        let bytes = log
            .snapshot
            .slice(from..size.min(from.saturating_add(len_max)));
        Ok(SnapshotPart {
            size: size as u64,
            bytes: Records {
                pieces: vec![Piece::Bytes(bytes)],
            },
        })
    }
}
