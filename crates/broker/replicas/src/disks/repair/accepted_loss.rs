//! Skips a leader's corrupt range once the operator has accepted its loss.
//!
//! This applies to the topics whose records cannot be deleted up to the end of the range. Each
//! other replica is first asked for the range once more, and the acceptance ends if one does not
//! respond. A range is kept if a replica has it and can take over the leadership, which may require
//! skipping a later one.

use std::ops::Range;
use std::sync::Arc;

use metadata::internal_topics::SHARE_GROUP_STATE;
use partition_log::{LogError, SegmentRewrite};
use protocol::ErrorCode;
use records::Batch;
use types::{BrokerId, Now, Offset};

use super::FETCH_BYTES_MAX;
use super::wire::{FetchResult, decode_batches, has_error, partition_data, repair_request};
use crate::partitions::{HostedPartition, PartitionState};
use crate::runtime::context::Context;
use crate::{PartitionKey, Replicas, locked};

/// The last attempt to get a range from the other replicas.
struct LossCheck {
    key: PartitionKey,
    serial: u64,
    offsets: Range<Offset>,
    /// The replicas that have not been asked yet.
    remaining: Vec<BrokerId>,
}

impl HostedPartition {
    /// Returns whether the log has a corrupt range or is an unfinished copy, so that it cannot
    /// replace a corrupt leader. The response to a repair fetch includes this.
    #[must_use]
    pub fn has_missing_records(&self) -> bool {
        let log = &self.lock().log;
        log.is_incomplete() || !log.corrupt_ranges().is_empty()
    }

    /// Rewrites the segment of a corrupt range (blocking). Returns `None` if that must be repeated.
    fn skip_corruption(
        &self,
        offsets: &Range<Offset>,
        now: Now,
    ) -> Result<Option<SegmentRewrite>, LogError> {
        let mut state = self.lock();
        if !state.can_skip_corruption() {
            return Ok(None);
        }
        let percent_max = state.settings.stray_percent_max;
        let Some(rewrite) = state.log.begin_skipping(offsets, percent_max, now)? else {
            return Ok(None);
        };
        drop(state);
        let result = rewrite.run();
        let is_skipped = self.lock().log.finish_skipping(&rewrite, result)?;
        Ok(is_skipped.then_some(rewrite))
    }
}

impl PartitionState {
    /// Returns whether the operator can make this replica skip its corrupt ranges.
    pub(crate) fn can_skip_corruption(&self) -> bool {
        let topic = self.log.partition().topic.as_str();
        self.replica.leader().is_some()
            && (self.log.config().compacted || topic == SHARE_GROUP_STATE)
    }
}

impl Replicas {
    /// Applies `accept-logs --accept-loss` to the replicas that are being repaired. Their [imported
    /// gaps](super::imported_gaps) can then be accepted without the sources that are absent.
    pub(crate) fn accept_losses(&self, cx: &mut Context<'_>) {
        let repairs = locked(&self.repairs.state);
        let damaged = Vec::from_iter(
            repairs
                .iter()
                .map(|(key, it)| (*key, Arc::clone(&it.hosted))),
        );
        drop(repairs);
        for (key, hosted) in damaged {
            let can_skip = hosted.lock().can_skip_corruption();
            if let Some(repair) = locked(&self.repairs.state).get_mut(&key) {
                (repair.accepts_gaps, repair.accepts_corruption) = (true, can_skip);
            }
        }
        self.repair_now(cx);
    }

    /// Starts to skip the first corrupt range if its loss is accepted. Returns whether it has.
    pub(super) fn check_accepted_loss(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
    ) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        let can_skip = hosted.lock().can_skip_corruption();
        let mut repairs = locked(&self.repairs.state);
        let Some(repair) = repairs.get_mut(&key).filter(|it| it.accepts_corruption) else {
            return false;
        };
        (repair.accepts_corruption, repair.in_flight) = (can_skip, can_skip);
        drop(repairs);
        if !can_skip {
            tracing::warn!(partition = %hosted.name,
                "not skipping corrupt offsets, because this replica no longer leads");
        } else if !self.check_next_range(cx, hosted, Offset::ZERO) {
            self.end_acceptance(cx, key);
        }
        can_skip
    }

    /// Starts to check the first corrupt range from `from` on. Returns whether there is one.
    fn check_next_range(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
        from: Offset,
    ) -> bool {
        let (key, image) = (
            (hosted.topic_id, hosted.name.partition),
            self.shared.image.load(),
        );
        let next = (hosted.lock().log.confirmed_corrupt_ranges()).find(|it| it.start >= from);
        let Some((offsets, registration)) = next.zip(image.partition(key.0, key.1)) else {
            return false;
        };
        let others = registration.replicas.iter().copied();
        let check = LossCheck {
            key,
            serial: hosted.serial,
            offsets,
            remaining: others.filter(|it| *it != self.shared.id).collect(),
        };
        self.ask_for_lost_range(cx, check);
        true
    }

    fn ask_for_lost_range(&self, cx: &mut Context<'_>, mut check: LossCheck) {
        let Some(source) = check.remaining.pop() else {
            return self.offload(cx, move |replicas, cx| replicas.skip_range(cx, &check));
        };
        let Some(to) = self.repair_target(source) else {
            return self.keep_range(cx, &check, &format!("broker {source} is not running"));
        };
        let request = repair_request(check.key, check.offsets.start, FETCH_BYTES_MAX);
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                replicas.on_lost_range_fetched(cx, check, source, &response);
            });
    }

    fn on_lost_range_fetched(
        &self,
        cx: &mut Context<'_>,
        check: LossCheck,
        source: BrokerId,
        response: &FetchResult,
    ) {
        let Some(hosted) = self.replica_to_repair(check.key, check.serial) else {
            return;
        };
        let data = partition_data(response);
        let lacks_records = data.is_some_and(|it| it.lacks_records);
        let batches = match decode_batches(response) {
            Ok(batches) => batches,
            Err(_) if has_error(response, ErrorCode::OffsetOutOfRange) => Vec::new(),
            Err(_) if has_error(response, ErrorCode::KafkaStorageError) && lacks_records => {
                Vec::new()
            }
            Err(error) => {
                let reason = format!("broker {source} cannot be asked for them: {error}");
                return self.keep_range(cx, &check, &reason);
            }
        };
        let has_records = |it: &Batch| {
            it.header().base_offset < check.offsets.end
                && it.header().lost_offsets().is_none()
                && it.verify_crc().is_ok()
        };
        if !batches.first().is_some_and(has_records) {
            return self.ask_for_lost_range(cx, check);
        }
        let repair = hosted.lock().log.repair(check.offsets.start, &batches);
        let can_take_over =
            !lacks_records && data.is_some_and(|it| it.high_watermark >= check.offsets.end.0);
        match repair {
            Ok(repair) => self.flush_repair(cx, hosted, repair),
            Err(error) if cx.effects.note_disk_failure(&hosted, &error) => {}
            Err(_) if can_take_over => {
                let reason = format!("broker {source} has them, and takes over once it is in sync");
                if !self.check_next_range(cx, &hosted, check.offsets.end) {
                    self.keep_range(cx, &check, &reason);
                }
            }
            Err(_) => self.ask_for_lost_range(cx, check),
        }
    }

    fn keep_range(&self, cx: &mut Context<'_>, check: &LossCheck, reason: &str) {
        let Some(hosted) = self.replica_to_repair(check.key, check.serial) else {
            return;
        };
        tracing::warn!(partition = %hosted.name, from = %check.offsets.start,
            up_to = %check.offsets.end, "not skipping corrupt offsets, because {reason}");
        self.end_acceptance(cx, check.key);
    }

    /// Resumes the ordinary repair.
    fn end_acceptance(&self, cx: &mut Context<'_>, key: PartitionKey) {
        if let Some(repair) = locked(&self.repairs.state).get_mut(&key) {
            repair.accepts_corruption = false;
        }
        self.schedule_repair_retry(cx, key);
    }

    fn skip_range(&self, cx: &mut Context<'_>, check: &LossCheck) {
        let Some(hosted) = self.replica_to_repair(check.key, check.serial) else {
            return;
        };
        match hosted.skip_corruption(&check.offsets, cx.now) {
            Ok(None) => self.schedule_repair_retry(cx, check.key),
            Ok(Some(rewrite)) => {
                let set_aside = rewrite.set_aside();
                tracing::warn!(name: "corrupt records are skipped", partition = %hosted.name,
                    from = %check.offsets.start, up_to = %check.offsets.end, ?set_aside,
                    "reads now skip these offsets, as requested. Their keys may be missing or have \
                     earlier values");
                self.on_repair_progress(cx, &hosted);
                self.repair_now(cx);
            }
            Err(error) if cx.effects.note_disk_failure(&hosted, &error) => {}
            Err(error) => {
                let reason = format!("their segment cannot be rewritten: {error}");
                self.keep_range(cx, check, &reason);
            }
        }
    }
}
