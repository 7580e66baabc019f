//! The read path for share groups, which ask for a range of offsets rather than a number of bytes.

use std::ops::Range;
use std::sync::Arc;

use codec::Records;
use log_state::AbortedTransaction;
use partition_log::ReadRequest;
use replica_core::Isolation;
use types::{LeaderEpoch, Offset};

use super::{HostedPartition, PartitionState, ReadFailure};
use crate::Replicas;
use crate::runtime::context::{Context, Effects};
use crate::tiering::RemoteRead;

/// Maximum number of leader epochs that are sent to the share coordinator.
const RECENT_EPOCHS_MAX: usize = 100;

#[derive(Clone, Debug)]
pub struct ShareReadRequest<'a> {
    /// The epoch in which this broker must be the leader.
    pub leader_epoch: LeaderEpoch,
    pub offsets: Range<Offset>,
    pub isolation: Isolation,
    pub max_bytes: u64,
    /// Whether to return the first batch even if it exceeds `max_bytes`.
    pub min_one_batch: bool,
    /// The group to notify of the next change, if the read reaches the end of the partition.
    pub watcher: Option<&'a Arc<str>>,
}

#[derive(Debug)]
pub struct ShareRead {
    /// The whole batches that overlap the requested offsets, as file ranges.
    pub records: Records,
    /// The log has no other batches from the first requested offset up to this one.
    pub next_offset: Offset,
    /// The aborted transactions among the records, for `read_committed`.
    pub aborted: Vec<AbortedTransaction>,
    /// The end of what the group may read.
    pub readable_end: Offset,
}

impl Replicas {
    /// While remote records are being downloaded, the read returns none. The request's watcher is
    /// notified when it should be repeated.
    pub fn read_for_share_group(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        request: &ShareReadRequest<'_>,
    ) -> Result<ShareRead, ReadFailure> {
        let (mut read, remote) = hosted.lock().read_for_share_group(request)?;
        if let Some(remote) = remote
            && let Some(found) = self.read_remote(cx, hosted, &remote)?
        {
            (read.records, read.aborted) = (found.records, found.aborted);
            read.next_offset = found.next_offset;
        }
        Ok(read)
    }
}

impl HostedPartition {
    /// Returns the latest epochs of the log with their start offsets, oldest first. Fails unless
    /// this replica serves as the leader in `leader_epoch`, because its log could still change.
    pub fn recent_epochs(
        &self,
        leader_epoch: LeaderEpoch,
    ) -> Result<Vec<(LeaderEpoch, Offset)>, ReadFailure> {
        let mut state = self.lock();
        if !state.is_serving_leader() || state.replica.leader_epoch() != leader_epoch {
            return Err(ReadFailure::NotLeader);
        }
        let entries = state.log.epochs().map_err(ReadFailure::Log)?.entries();
        let recent = entries
            .iter()
            .skip(entries.len().saturating_sub(RECENT_EPOCHS_MAX));
        Ok(recent.map(|it| (it.epoch, it.start_offset)).collect())
    }
}

impl PartitionState {
    fn read_for_share_group(
        &mut self,
        request: &ShareReadRequest<'_>,
    ) -> Result<(ShareRead, Option<RemoteRead>), ReadFailure> {
        let replica = &self.replica;
        // A deposed leader would deliver records that were acknowledged to its successor.
        if self.is_retired
            || !self.is_serving_leader()
            || replica.leader_epoch() != request.leader_epoch
            || replica.may_be_stale()
        {
            return Err(ReadFailure::NotLeader);
        }
        if request.offsets.start < replica.offsets().log_start {
            return Err(self.out_of_range());
        }
        let (read, remote) = self.read_offsets(request).map_err(ReadFailure::Log)?;
        if let Some(group) = request.watcher
            && (read.next_offset >= read.readable_end || remote.is_some())
            && !self.share_watchers.contains(group)
        {
            self.share_watchers.push(Arc::clone(group));
        }
        Ok((read, remote))
    }

    fn read_offsets(
        &mut self,
        request: &ShareReadRequest<'_>,
    ) -> Result<(ShareRead, Option<RemoteRead>), partition_log::LogError> {
        let first_unstable = self.first_unstable();
        let readable_end = self.replica.readable_end(request.isolation, first_unstable);
        let from = request.offsets.start;
        let mut outcome = ShareRead {
            records: Records::default(),
            next_offset: from,
            aborted: Vec::new(),
            readable_end,
        };
        if from >= readable_end {
            return Ok((outcome, None));
        }
        if from < self.log.local_start_offset() {
            let remote = RemoteRead {
                lineage: self.lineage()?,
                listed: self.log.remote_segments()?,
                offsets: from..request.offsets.end.min(readable_end),
                max_bytes: request.max_bytes,
                min_one_batch: request.min_one_batch,
                reads_committed: request.isolation == Isolation::ReadCommitted,
            };
            return Ok((outcome, Some(remote)));
        }
        let mut up_to = readable_end;
        if request.offsets.end < readable_end {
            // If the last batch is corrupt, the read returns those before it.
            let last = self.log.header_at(Offset(request.offsets.end.0 - 1));
            let end = last.ok().flatten().map(|header| header.next_offset());
            up_to = end.map_or(readable_end, |end| end.min(readable_end));
        }
        let read = self.log.read(&ReadRequest {
            from,
            up_to,
            bytes_max: request.max_bytes,
            at_least_one: request.min_one_batch,
        })?;
        outcome.next_offset = match (read.reached_end, read.records.is_empty()) {
            (true, _) => up_to,
            (false, true) => from,
            (false, false) => read.next_offset,
        };
        outcome.records = read.records;
        if request.isolation == Isolation::ReadCommitted && !outcome.records.is_empty() {
            outcome.aborted = self
                .log
                .aborted_transactions_in(from..outcome.next_offset)?;
        }
        Ok((outcome, None))
    }

    pub(crate) fn notify_share_groups(&mut self, this: &HostedPartition, effects: &mut Effects) {
        let groups = self.share_watchers.drain(..);
        let woken = groups.map(|group| (group, this.topic_id, this.name.partition));
        effects.woken_share_groups.extend(woken);
    }
}
