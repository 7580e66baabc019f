//! Compares a gap in an imported log with the other copies of that log.
//!
//! Each attempt asks the other replicas, and then the object store, for their next record from the
//! start of the gap. The first one that has a record right there supplies the repair. Otherwise the
//! offsets up to the lowest answer are accepted, but only once every replica from the time of the
//! import has shown that its log continues after them. An empty or shorter log shows nothing.
//!
//! A gap before compacted records is never filled. One replica that lacks its offsets too shows
//! that they were compacted. If all others have them, the whole log is copied again.

use std::ops::Range;
use std::sync::Arc;

use codec::Text;
use environment::CallError;
use partition_log::ImportedGap;
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::offset_timestamps::EARLIEST;
use records::Batch;
use types::{BrokerId, Offset, TopicPartition};

use super::{ATTEMPTS_BEFORE_COPY, FETCH_BYTES_MAX, RepairFetch, decode_batches, repair_request};
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::{PartitionKey, Replicas, locked};

/// One attempt to compare a gap.
struct GapCheck {
    hosted: Arc<HostedPartition>,
    /// The first offsets of the gap, which none of the copies so far has.
    offsets: Range<Offset>,
    /// The end of the whole gap.
    gap_end: Offset,
    /// The replicas that have not been asked yet.
    remaining: std::vec::IntoIter<BrokerId>,
    /// The replicas from the time of the import that may still have the first record.
    awaited: Vec<BrokerId>,
    is_compacted: bool,
    /// The first replica that has the start of a compacted gap, and its batches.
    supplier: Option<(BrokerId, Vec<Batch>)>,
    attempts: u32,
    accepts_loss: bool,
}

impl GapCheck {
    fn key(&self) -> PartitionKey {
        (self.hosted.topic_id, self.hosted.name.partition)
    }

    /// Records that `source` has no records from the start of the gap up to `next`.
    fn note_next_offset(&mut self, source: BrokerId, next: Offset) {
        if next > self.offsets.start {
            self.offsets.end = self.offsets.end.min(next);
            self.awaited
                .retain(|id| *id != source && !self.is_compacted);
        }
    }

    /// Returns whether `batch` has the first record of the gap, is intact, and has a consistent
    /// leader epoch.
    fn is_filled_by(&self, batch: &Batch) -> bool {
        let (header, mut state) = (batch.header(), self.hosted.lock());
        let epochs = state.log.epochs().ok();
        let [first, next] =
            [self.offsets.start, self.gap_end].map(|it| epochs?.epoch_for_offset(it));
        header.base_offset <= self.offsets.start
            && batch.verify_crc().is_ok()
            && first.is_none_or(|it| it <= header.leader_epoch)
            && next.is_none_or(|it| header.leader_epoch <= it)
    }
}

impl Replicas {
    /// Lets the gaps that are being compared be accepted without the copies that are absent.
    pub(crate) fn accept_imported_gaps(&self, cx: &mut Context<'_>) {
        for state in locked(&self.repairs.state).values_mut() {
            state.accepts_gaps = true;
        }
        self.repair_now(cx);
    }

    fn repair_now(&self, cx: &mut Context<'_>) {
        let event = TimerEvent::Task(Task::Repair);
        (self.shared.deadlines).schedule(cx.now.instant, event, cx.out);
    }

    /// Starts an attempt to repair the first offsets of `gap` from `sources`, or to accept them.
    pub(super) fn check_imported_gap(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        sources: Vec<BrokerId>,
        gap: ImportedGap,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        let mut check = GapCheck {
            hosted: Arc::clone(hosted),
            gap_end: gap.offsets.end,
            offsets: gap.offsets,
            remaining: sources.into_iter(),
            awaited: gap.replicas,
            is_compacted: gap.is_compacted,
            supplier: None,
            attempts: 0,
            accepts_loss: false,
        };
        if let Some(state) = locked(&self.repairs.state).get_mut(&key) {
            (check.attempts, check.accepts_loss) = (state.attempts, state.accepts_gaps);
            (state.in_flight, state.attempts) = (true, state.attempts.saturating_add(1));
        }
        self.ask_next_replica(cx, check);
    }

    fn ask_next_replica(&self, cx: &mut Context<'_>, mut check: GapCheck) {
        let Some(source) = check.remaining.next() else {
            return match check.is_compacted {
                true => self.end_check(cx, check, true),
                false => self.ask_store(cx, check),
            };
        };
        let Some(to) = self.repair_target(source) else {
            return self.ask_next_replica(cx, check);
        };
        let request = comparison_request(check.key(), check.offsets.start);
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                replicas.on_gap_fetched(cx, check, source, response);
            });
    }

    fn on_gap_fetched(
        &self,
        cx: &mut Context<'_>,
        mut check: GapCheck,
        source: BrokerId,
        response: Result<FetchResponse, CallError>,
    ) {
        let topics = response.iter().flat_map(|it| &it.responses);
        let (error_code, high_watermark) = (topics.flat_map(|it| &it.partitions).next())
            .map_or((0, Offset::NONE), |it| {
                (it.error_code, Offset(it.high_watermark))
            });
        if error_code == ErrorCode::OffsetOutOfRange.code() {
            return self.ask_for_log_start(cx, check, source);
        }
        if let Ok(batches) = decode_batches(response) {
            match batches.first() {
                Some(first) if !check.is_filled_by(first) => {
                    check.note_next_offset(source, first.header().base_offset);
                }
                Some(_) if check.is_compacted => {
                    check.supplier.get_or_insert((source, batches));
                }
                Some(_) => return self.fill_gap(cx, check, source, batches),
                None => check.note_next_offset(source, high_watermark),
            }
        }
        self.ask_next_replica(cx, check);
    }

    /// Finds out whether the log of `source` starts after the gap's first offset, or ends before.
    fn ask_for_log_start(&self, cx: &mut Context<'_>, mut check: GapCheck, source: BrokerId) {
        let Some(to) = self.repair_target(source) else {
            return self.ask_next_replica(cx, check);
        };
        let request = log_start_request(&check.hosted.name);
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                let topics = response.iter().flat_map(|it| &it.topics);
                if let Some(found) = topics.flat_map(|it| &it.partitions).next()
                    && found.error_code == ErrorCode::None.code()
                {
                    check.note_next_offset(source, Offset(found.offset));
                }
                replicas.ask_next_replica(cx, check);
            });
    }

    fn ask_store(&self, cx: &mut Context<'_>, mut check: GapCheck) {
        let (hosted, local) = (Arc::clone(&check.hosted), self.shared.id);
        let limits = (check.offsets.clone(), FETCH_BYTES_MAX as usize);
        self.read_copies_of_gap(cx, hosted, limits, move |replicas, cx, batches| {
            match batches.as_deref() {
                Ok([first, ..]) if first.header().base_offset <= check.offsets.start => {
                    return replicas.fill_gap(cx, check, local, batches.unwrap_or_default());
                }
                Ok([first, ..]) => check.offsets.end = first.header().base_offset,
                Ok([]) => {}
                Err(reason) => tracing::warn!(partition = %check.hosted.name,
                    "cannot compare a gap with the object store yet: {reason}"),
            }
            replicas.end_check(cx, check, batches.is_ok());
        });
    }

    fn end_check(&self, cx: &mut Context<'_>, mut check: GapCheck, has_store_answer: bool) {
        if check.awaited.is_empty() && has_store_answer || check.accepts_loss {
            return self.offload(cx, |replicas, cx| replicas.accept_gap(cx, check));
        }
        match check.supplier.take() {
            Some((source, batches)) => self.fill_gap(cx, check, source, batches),
            None => self.schedule_repair_retry(cx, check.key()),
        }
    }

    /// Repairs the start of the gap like any corrupt range, which may need a copy of the whole log.
    fn fill_gap(
        &self,
        cx: &mut Context<'_>,
        check: GapCheck,
        source: BrokerId,
        mut batches: Vec<Batch>,
    ) {
        let (image, key) = (self.shared.image.load(), check.key());
        let registration = image.partition(key.0, key.1);
        // A third copy may have the records that this source lacks.
        let is_next = |last: &Batch, next: &Batch| {
            last.header().next_offset() == next.header().base_offset && next.verify_crc().is_ok()
        };
        batches.truncate(batches.chunk_by(is_next).next().map_or(0, <[Batch]>::len));
        let may_copy = check.attempts >= ATTEMPTS_BEFORE_COPY;
        let is_from_leader = registration.is_some_and(|it| it.leader == source);
        let fetch = RepairFetch {
            key,
            serial: check.hosted.serial,
            fetch_offset: check.offsets.start,
            source,
            is_from_leader,
            allows_full_copy: is_from_leader && may_copy,
        };
        if !self.on_repair_fetched(cx, fetch, Ok(batches)) {
            return;
        }
        if check.accepts_loss {
            self.offload(cx, |replicas, cx| replicas.accept_gap(cx, check));
        } else if let Some(registration) = registration.filter(|_| may_copy) {
            // Only a follower can copy the whole log.
            self.hand_over_leadership(&check.hosted, &image, registration);
        }
    }

    fn accept_gap(&self, cx: &mut Context<'_>, check: GapCheck) {
        let key = check.key();
        let Some(hosted) = self.replica_to_repair(key, check.hosted.serial) else {
            return;
        };
        let Range { start, end } = check.offsets;
        let accepted = hosted.lock().log.accept_imported_gap(start..end);
        match accepted {
            Ok(true) => {
                tracing::warn!(partition = %hosted.name, from = %start, up_to = %end,
                    "no available copy of an imported log has these offsets, so reads skip them: \
                     they were compacted, or their segments were removed");
                self.on_repair_progress(cx, &hosted);
                return self.repair_now(cx);
            }
            Ok(false) => {}
            Err(error) => _ = cx.effects.note_disk_failure(&hosted, &error),
        }
        self.schedule_repair_retry(cx, key);
    }
}

/// Builds a repair fetch that reads past the imported gaps of its receiver. The log start offset
/// marks it, because that field is unused in any other fetch that is served like a consumer's.
fn comparison_request(key: PartitionKey, offset: Offset) -> FetchRequest {
    let mut request = repair_request(key, offset, FETCH_BYTES_MAX);
    request.topics[0].partitions[0].log_start_offset = offset.0;
    request
}

/// Builds a request that a follower also answers.
fn log_start_request(name: &TopicPartition) -> ListOffsetsRequest {
    let partition = ListOffsetsPartition {
        partition_index: name.partition.0,
        current_leader_epoch: -1,
        timestamp: EARLIEST,
    };
    ListOffsetsRequest {
        replica_id: BrokerId::DEBUGGING.0,
        topics: vec![ListOffsetsTopic {
            name: Text::from(name.topic.as_str()),
            partitions: vec![partition],
        }],
        ..ListOffsetsRequest::default()
    }
}
