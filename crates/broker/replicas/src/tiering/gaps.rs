//! Finds out what the store has of a log that may have gaps.

use std::ops::Range;
use std::sync::Arc;

use records::Batch;
use tier_core::{BatchCursor, Lineage};
use types::Offset;

use super::catalogue::Shard;
use super::downloads::Loader;
use super::maintenance::TieredReplica;
use super::status::TierProblem;
use super::task::Task;
use crate::Replicas;
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;

/// The maximum number of remote segments whose sizes are compared with another replica. That
/// replica normally has only the newest ones locally.
const SIZES_MAX: usize = 1000;

impl Replicas {
    /// Returns the offsets of the newest remote segments below the local start offset, each with an
    /// upper bound of their size. Returns `None` if the catalogue is not loaded.
    pub fn remote_sizes(
        &self,
        hosted: &HostedPartition,
        lineage: &Lineage,
    ) -> Option<Vec<(Range<Offset>, u64)>> {
        if !self.shared.config.tiering.enabled || lineage.local_start <= lineage.log_start {
            return Some(Vec::new());
        }
        let partition = hosted.remote_partition();
        let shard = Shard::of(&self.shared.image.load(), &partition).ok()?;
        let log = self.tiering.catalogue.log(shard, &partition).ok()?;
        let slices = log.slices(lineage.log_start, lineage);
        let remote = slices.take_while(|it| it.offsets.start < lineage.local_start);
        let mut sizes = Vec::from_iter(remote.map(|it| (it.offsets, it.segment.size)));
        Some(sizes.split_off(sizes.len().saturating_sub(SIZES_MAX)))
    }

    /// Passes about `bytes_max` bytes of the first batches that the store has within `offsets` to
    /// `on_read`, or the reason why it cannot be read.
    pub(crate) fn read_copies_of_gap(
        &self,
        cx: &mut Context<'_>,
        hosted: Arc<HostedPartition>,
        (offsets, bytes_max): (Range<Offset>, usize),
        on_read: impl FnOnce(&Self, &mut Context<'_>, Result<Vec<Batch>, String>) + Send + 'static,
    ) {
        if !hosted.may_have_remote_segments() {
            return on_read(self, cx, Ok(Vec::new()));
        }
        if !self.shared.config.tiering.enabled {
            return on_read(self, cx, Err(TierProblem::disabled().message));
        }
        self.spawn(cx, |task| async move {
            let batches = read_copies(&task, &hosted, offsets, bytes_max).await;
            let batches = batches.map_err(|problem| problem.message);
            task.offload().await;
            task.with(|replicas, cx| on_read(replicas, cx, batches))
                .await;
        });
    }
}

async fn read_copies(
    task: &Task,
    hosted: &Arc<HostedPartition>,
    offsets: Range<Offset>,
    bytes_max: usize,
) -> Result<Vec<Batch>, TierProblem> {
    let replica = TieredReplica::open(task, hosted).await?;
    let lineage = replica.change(|state, _| state.lineage()).await?;
    let slices: Vec<_> = replica.with_log(|log| {
        let slices = log.slices(offsets.start, &lineage);
        slices
            .take_while(|it| it.offsets.start < offsets.end)
            .collect()
    })?;
    let (partition, mut batches, mut bytes) = (&replica.partition, Vec::new(), 0);
    for slice in slices {
        let indexes = task
            .load(partition, |it| it.indexes(&slice.segment))
            .await?;
        let mut cursor = BatchCursor::new(&indexes, slice.offsets.start);
        let mut next = |it: &mut Loader<'_>| it.next_batch(&indexes, &mut cursor, u64::MAX);
        while let Some(batch) = task.load(partition, &mut next).await?
            && batch.header().base_offset < slice.offsets.end.min(offsets.end)
        {
            bytes += batch.bytes().len();
            batches.push(batch);
            if bytes >= bytes_max {
                return Ok(batches);
            }
        }
    }
    Ok(batches)
}
