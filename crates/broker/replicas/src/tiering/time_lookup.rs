//! Answers the ListOffsets queries that concern remote records.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use partition_log::TimestampAndOffset;
use protocol::ErrorCode;
use records::{Batch, TimestampType};
use tier_core::{BatchCursor, Lineage, Slice};
use types::{Instant, LeaderEpoch, Offset, Timestamp};

use super::maintenance::TieredReplica;
use super::status::{TierProblem, TierProblemKind};
use super::task::Task;
use crate::Replicas;
use crate::locked;
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::sync::Mutex;

/// Limits how long the timer of a query occupies memory.
const TIMEOUT_MAX: Duration = Duration::from_secs(300);
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;

/// A query about the remote records of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TimeQuery {
    /// The first record below the local start offset whose timestamp is at least this.
    AtOrAfter(Timestamp),
    /// The first record below the local start offset with the largest timestamp, if that is at
    /// least this one.
    Largest(Timestamp),
    /// The last offset that has a copy (KIP-1005).
    LastCopied,
    /// The first offset that has no copy (KIP-1023).
    FirstUncopied,
}

/// A query, and the state of the log when its local part was searched.
#[derive(Debug)]
pub struct RemoteQuery {
    pub hosted: Arc<HostedPartition>,
    pub query: TimeQuery,
    pub lineage: Lineage,
}

type Found = Option<TimestampAndOffset>;

impl Replicas {
    /// Runs a query in the background. Calls `then` exactly once, and never before returning.
    /// Without a `timeout`, `remote.list.offsets.request.timeout.ms` applies.
    pub fn query_remote(
        &self,
        cx: &mut Context<'_>,
        RemoteQuery {
            hosted,
            query,
            lineage,
        }: RemoteQuery,
        timeout: Option<Duration>,
        then: impl FnOnce(&mut Context<'_>, Result<Found, ErrorCode>) + Send + 'static,
    ) {
        let timeout = timeout.unwrap_or(self.tiering.settings().list_offsets_timeout);
        let timeout = timeout.min(TIMEOUT_MAX);
        let deadline = cx.now.instant + timeout;
        let then = Arc::new(Mutex::new(Some(then)));
        let complete = move |cx: &mut Context<'_>, result| {
            let then = locked(&then).take();
            then.into_iter().for_each(|then| then(cx, result));
        };
        let expire = complete.clone();
        self.spawn(cx, |task| async move {
            task.sleep(timeout).await;
            task.offload().await;
            task.with(move |_, cx| expire(cx, Err(ErrorCode::RequestTimedOut)))
                .await;
        });
        self.spawn(cx, |task| async move {
            task.offload().await;
            let found = run(&task, &hosted, query, &lineage, deadline).await;
            task.with(move |replicas, cx| {
                let found = found.map_err(|(offset, problem)| {
                    replicas.note_read_problem(&hosted, offset, problem);
                    ErrorCode::KafkaStorageError
                });
                complete(cx, found);
            })
            .await;
        });
    }
}

/// An error comes with the offset that could not be read.
async fn run(
    task: &Task,
    hosted: &Arc<HostedPartition>,
    query: TimeQuery,
    lineage: &Lineage,
    deadline: Instant,
) -> Result<Found, (Offset, TierProblem)> {
    let at_start = |problem| (lineage.log_start, problem);
    if !task.shared.config.tiering.enabled {
        return Err(at_start(TierProblem::disabled()));
    }
    let replica = TieredReplica::open_cached(task, hosted)
        .await
        .map_err(at_start)?;
    let (start, slices, copied_end) = replica
        .with_log(|log| {
            let start = log.start_after_deletions(lineage);
            let slices: Vec<Slice> = log.slices(start, lineage).collect();
            (start, slices, log.copied_end(lineage.local_start, lineage))
        })
        .map_err(at_start)?;
    let at = |offset| TimestampAndOffset {
        timestamp: Timestamp::NONE,
        offset,
        leader_epoch: lineage
            .epochs
            .epoch_for_offset(offset)
            .unwrap_or(LeaderEpoch::NONE),
    };
    let search = Search { replica, deadline };
    match query {
        TimeQuery::LastCopied => Ok(slices.last().map(|it| at(Offset(it.offsets.end.0 - 1)))),
        TimeQuery::FirstUncopied => Ok(Some(at(copied_end))),
        TimeQuery::AtOrAfter(time) => {
            search
                .first(remote_only(slices, start, lineage), time)
                .await
        }
        TimeQuery::Largest(time) => {
            let slices: Result<Vec<Slice>, _> =
                remote_only(slices, start, lineage).into_iter().collect();
            search.largest(slices?, time).await
        }
    }
}

/// Returns the slices from `start` to the local start offset, with an error for each hole.
fn remote_only(
    slices: Vec<Slice>,
    start: Offset,
    lineage: &Lineage,
) -> Vec<Result<Slice, (Offset, TierProblem)>> {
    let hole = |offset| Err((offset, TierProblem::no_segment(offset)));
    let (mut parts, mut expected) = (Vec::new(), start);
    for mut slice in slices
        .into_iter()
        .take_while(|it| it.offsets.start < lineage.local_start)
    {
        parts.extend((slice.offsets.start > expected).then(|| hole(expected)));
        slice.offsets.end = slice.offsets.end.min(lineage.local_start);
        expected = slice.offsets.end;
        parts.push(Ok(slice));
    }
    parts.extend((expected < lineage.local_start).then(|| hole(expected)));
    parts
}

struct Search<'a> {
    replica: TieredReplica<'a>,
    deadline: Instant,
}

impl Search<'_> {
    async fn first(
        &self,
        slices: Vec<Result<Slice, (Offset, TierProblem)>>,
        time: Timestamp,
    ) -> Result<Found, (Offset, TierProblem)> {
        for slice in slices {
            let slice = slice?;
            if let Some(found) = self.scan(&slice, time, time).await? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    async fn largest(
        &self,
        mut slices: Vec<Slice>,
        lowest: Timestamp,
    ) -> Result<Found, (Offset, TierProblem)> {
        // The sort is stable, so the earlier slice wins a tie.
        slices.sort_by_key(|it| Reverse(it.segment.max_timestamp));
        let mut best: Found = None;
        for slice in &slices {
            let lowest = best.map_or(lowest, |it| Timestamp(it.timestamp.0.saturating_add(1)));
            let max = slice.segment.max_timestamp;
            // The segment's largest timestamp may be outside of the slice.
            let found = match self.scan(slice, max.max(lowest), max).await? {
                None => self.scan(slice, lowest, max).await?,
                found => found,
            };
            best = found.or(best);
        }
        Ok(best)
    }

    /// Returns the first record in `slice` whose timestamp is at least `wanted`. If there is none,
    /// returns the first one with the largest timestamp, if that is at least `lowest`.
    async fn scan(
        &self,
        slice: &Slice,
        mut lowest: Timestamp,
        wanted: Timestamp,
    ) -> Result<Found, (Offset, TierProblem)> {
        if slice.segment.max_timestamp < lowest {
            return Ok(None);
        }
        let TieredReplica {
            task, partition, ..
        } = &self.replica;
        let failed = |problem| (slice.offsets.start, problem);
        let indexes = task
            .load(partition, |it| it.indexes(&slice.segment))
            .await
            .map_err(failed)?;
        let mut from = indexes.floor_offset(lowest).max(slice.offsets.start);
        let mut cursor = BatchCursor::new(&indexes, from);
        let mut best: Found = None;
        while from < slice.offsets.end && best.is_none_or(|it| it.timestamp < wanted) {
            if task.now().instant > self.deadline {
                let message = "a search by timestamp took too long";
                return Err(failed(TierProblem::new(TierProblemKind::Store, message)));
            }
            let batch = task.load(partition, |it| {
                it.next_batch(&indexes, &mut cursor, u64::MAX)
            });
            let Some(batch) = batch.await.map_err(|problem| (from, problem))? else {
                break;
            };
            for record in timestamps(&batch, lowest).map_err(|problem| (from, problem))? {
                let is_better =
                    record.timestamp >= lowest && best.is_none_or(|it| it.timestamp < wanted);
                if is_better && slice.offsets.contains(&record.offset) {
                    (best, lowest) = (
                        Some(record),
                        Timestamp(record.timestamp.0.saturating_add(1)),
                    );
                }
            }
            from = batch.header().next_offset();
        }
        Ok(best)
    }
}

/// Returns the timestamps of a batch's records, unless all are below `lowest`.
fn timestamps(batch: &Batch, lowest: Timestamp) -> Result<Vec<TimestampAndOffset>, TierProblem> {
    let header = batch.header();
    if header.max_timestamp < lowest {
        return Ok(Vec::new());
    }
    let corrupt = |error| {
        let message = format!(
            "the remote batch at offset {} is corrupt: {error}",
            header.base_offset
        );
        TierProblem::new(TierProblemKind::CorruptObject, message)
    };
    let records = batch.records(DECOMPRESSED_BYTES_MAX).map_err(corrupt)?;
    let records = records.map(|record| {
        let record = record.map_err(corrupt)?;
        Ok(TimestampAndOffset {
            timestamp: match header.timestamp_type() {
                TimestampType::LogAppendTime => header.max_timestamp,
                TimestampType::CreateTime => record.timestamp,
            },
            offset: record.offset,
            leader_epoch: header.leader_epoch,
        })
    });
    records.collect()
}
