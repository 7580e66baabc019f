//! Compares the size of a log with its leader's if their gaps may differ, and reports that.
//!
//! The replicas are not repaired. If Kafka once compacted the topic, the larger log has superseded
//! records, and only the operator can know that.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use partition_log::{LogError, PartitionLog, SizeDifference};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{EpochEndOffset, OffsetForLeaderPartition};
use types::{BrokerId, LeaderEpoch, Offset};

use super::HostedPartition;
use crate::runtime::calls::LANE_REPAIR;
use crate::runtime::context::Context;
use crate::runtime::offset_requests::epoch_request;
use crate::{PartitionKey, Replicas};

/// Gives the other replicas time to fill their skipped gaps from this one.
const INITIAL_DELAY: Duration = Duration::from_secs(15);
const RETRY_DELAY: Duration = Duration::from_secs(60);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// A comparison whose request is in flight.
struct Comparison {
    hosted: Arc<HostedPartition>,
    leader: BrokerId,
    /// The high watermark, and the leader epoch of the record before it.
    end: Offset,
    epoch: LeaderEpoch,
}

impl Replicas {
    /// Schedules a comparison for a partition that has changed.
    pub(super) fn schedule_size_comparison(&self, cx: &mut Context<'_>, key: PartitionKey) {
        (self.size_comparisons).schedule(&self.shared, cx, key, INITIAL_DELAY);
    }

    /// Starts the comparisons that are due.
    pub fn compare_sizes(&self, cx: &mut Context<'_>) {
        for key in self.size_comparisons.start_due(cx.now.instant) {
            if self.request_sizes(cx, key).is_none() {
                self.size_comparisons.finish(&self.shared, cx, key);
            }
        }
    }

    /// Returns `None` if no request is sent. The next change of the partition then tries again.
    fn request_sizes(&self, cx: &mut Context<'_>, key: PartitionKey) -> Option<()> {
        let (image, local) = (self.shared.image.load(), self.shared.id);
        let partition = (image.partition(key.0, key.1))
            .filter(|it| it.has_other_leader(local) && it.in_sync.contains(&local))?;
        let to =
            (self.shared).broker_target(&image, partition.leader, LANE_REPAIR, REQUEST_TIMEOUT)?;
        let comparison = Comparison::begin(self.partitions.get(key.0, key.1)?, partition.leader)?;
        let requested = OffsetForLeaderPartition {
            partition: key.1.0,
            current_leader_epoch: partition.leader_epoch.0,
            leader_epoch: comparison.epoch.0,
            end_offset: comparison.end.0,
            ..OffsetForLeaderPartition::default()
        };
        let request = epoch_request(&image, local, [(key.0, requested)].into_iter());
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                let topics = response.into_iter().flat_map(|it| it.topics);
                let result = topics.flat_map(|it| it.partitions).next();
                replicas.offload(cx, move |replicas, cx| {
                    let must_repeat = comparison.end(result).unwrap_or_else(|error| {
                        !cx.effects.note_disk_failure(&comparison.hosted, &error)
                    });
                    if must_repeat {
                        (replicas.size_comparisons).schedule(
                            &replicas.shared,
                            cx,
                            key,
                            RETRY_DELAY,
                        );
                    }
                    replicas.size_comparisons.finish(&replicas.shared, cx, key);
                });
            });
        Some(())
    }

    /// Ends the warnings about logs that differ from their leaders'.
    pub(super) fn accept_size_differences(&self, cx: &mut Context<'_>) {
        for hosted in self.partitions.all() {
            let accepted = hosted.lock().log.accept_differences();
            if let Err(error) = accepted {
                cx.effects.note_disk_failure(&hosted, &error);
            }
        }
    }
}

impl Comparison {
    fn begin(hosted: Arc<HostedPartition>, leader: BrokerId) -> Option<Self> {
        let mut state = hosted.lock();
        if !state.log.needs_comparison(leader) {
            return None;
        }
        let end = state.replica.offsets().high_watermark;
        let epoch = state
            .log
            .epochs()
            .ok()?
            .epoch_for_offset(Offset(end.0 - 1))?;
        drop(state);
        Some(Self {
            hosted,
            leader,
            end,
            epoch,
        })
    }

    /// Records the result (blocking). Returns whether the comparison must be repeated.
    fn end(&self, result: Option<EpochEndOffset>) -> Result<bool, LogError> {
        let Some(leader) = result.filter(|it| {
            it.error_code == ErrorCode::None.code() && it.leader_epoch == self.epoch.0
        }) else {
            return Ok(true);
        };
        let log = &mut self.hosted.lock().log;
        // Kafka and earlier releases return no sizes, and nor does a leader that was compacted.
        if leader.sizes.is_empty() || !log.needs_comparison(self.leader) {
            return Ok(false);
        }
        if log.log_end_offset() < self.end {
            return Ok(true);
        }
        let difference = find_difference(log, &leader_sizes(&leader))?;
        if difference.is_some() && log.differences().all(|(id, _)| id != self.leader) {
            tracing::warn!(partition = %self.hosted.name,
                "this replica and its leader differ in size, so one of them lacks records: run \
                 `highwater explain {}`", self.hosted.name);
        }
        log.record_comparison(self.leader, difference)?;
        Ok(difference.is_some())
    }
}

/// Returns the sizes in a leader's response: upper bounds for its remote segments, and then the
/// exact sizes of its local log. A follower gets only one of the latter.
pub(super) fn leader_sizes(leader: &EpochEndOffset) -> Vec<(Range<Offset>, u64)> {
    Vec::from_iter(leader.sizes.iter().map(|it| {
        let offsets = Offset(it.start_offset)..Offset(it.end_offset);
        (offsets, it.bytes.cast_unsigned())
    }))
}

fn find_difference(
    log: &mut PartitionLog,
    sizes: &[(Range<Offset>, u64)],
) -> Result<Option<SizeDifference>, LogError> {
    for (index, (offsets, bytes)) in sizes.iter().enumerate() {
        let own = log.bytes_in(offsets.clone())?;
        let is_exact = index + 1 == sizes.len() && log.local_start_offset() <= offsets.start;
        if own > *bytes {
            return Ok(Some(SizeDifference::Larger));
        } else if is_exact && own < *bytes {
            return Ok(Some(SizeDifference::Smaller));
        }
    }
    Ok(None)
}
