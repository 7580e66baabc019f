//! Compares a gap in an imported log with the other replicas and the object store.
//!
//! Each attempt asks the other replicas, and then the object store, for their next record from the
//! start of the gap. It then carries out the [decision](super::gap_decision).

use std::ops::Range;
use std::sync::Arc;

use codec::Text;
use partition_log::{ImportedGap, is_replacement_marker};
use protocol::ErrorCode;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::offset_timestamps::EARLIEST;
use records::Batch;
use types::{BrokerId, LeaderEpoch, Offset, ProducerId, TopicPartition};

use super::gap_decision::{Acceptance, Decision, Missing, Responses, Source, Transactions};
use super::wire::{FetchResult, decode_batches, partition_data, repair_request};
use super::{ATTEMPTS_BEFORE_COPY, FETCH_BYTES_MAX, RepairFetch};
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::offset_requests::named_offsets_request;
use crate::{PartitionKey, Replicas, locked};

const READ_COMMITTED: i8 = 1;

/// One attempt to compare a gap.
struct GapCheck {
    hosted: Arc<HostedPartition>,
    gap: ImportedGap,
    /// The replicas that have not been asked yet.
    remaining: std::vec::IntoIter<BrokerId>,
    responses: Responses,
    attempts: u32,
    /// Whether the operator has accepted the loss.
    is_loss_accepted: bool,
}

impl GapCheck {
    fn key(&self) -> PartitionKey {
        (self.hosted.topic_id, self.hosted.name.partition)
    }

    /// Returns whether `batch` has the first record of the gap.
    fn is_filled_by(&self, batch: &Batch) -> bool {
        let gap = &self.gap.offsets;
        batch.header().base_offset <= gap.start && self.hosted.can_fill(gap, batch)
    }

    fn note_missing(&mut self, source: Source, next: Offset, transactions: Transactions) {
        self.responses.missing.push(Missing {
            source,
            next,
            transactions,
        });
    }
}

impl HostedPartition {
    /// Returns whether `batch` is intact, starts before the end of `gap`, and has a leader epoch
    /// that is possible there.
    pub(super) fn can_fill(&self, gap: &Range<Offset>, batch: &Batch) -> bool {
        let (header, mut state) = (batch.header(), self.lock());
        let epochs = state.log.epochs().ok();
        let [first, next] = [gap.start, gap.end].map(|it| epochs?.epoch_for_offset(it));
        header.base_offset < gap.end
            && first.is_none_or(|it| it <= header.leader_epoch)
            && next.is_none_or(|it| header.leader_epoch <= it)
            && batch.verify_crc().is_ok()
    }
}

impl Replicas {
    /// Starts an attempt to repair the first offsets of `gap` from `sources`, or to accept them.
    pub(super) fn check_imported_gap(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        sources: Vec<BrokerId>,
        gap: ImportedGap,
    ) {
        let key = (hosted.topic_id, hosted.name.partition);
        let image = self.shared.image.load();
        let remains = |id: &BrokerId| {
            (image.partition(key.0, key.1))
                .is_none_or(|it| it.replicas.contains(id) && !it.removing_replicas.contains(id))
        };
        let mut check = GapCheck {
            responses: Responses {
                absent: gap.replicas.iter().copied().filter(remains).collect(),
                ..Responses::default()
            },
            hosted: Arc::clone(hosted),
            gap,
            remaining: sources.into_iter(),
            attempts: 0,
            is_loss_accepted: false,
        };
        if let Some(state) = locked(&self.repairs.state).get_mut(&key) {
            (check.attempts, check.is_loss_accepted) = (state.attempts, state.accepts_gaps);
            (state.in_flight, state.attempts) = (true, state.attempts.saturating_add(1));
        }
        self.ask_next_replica(cx, check);
    }

    fn ask_next_replica(&self, cx: &mut Context<'_>, mut check: GapCheck) {
        if check.responses.are_sufficient(&check.gap) {
            return self.end_check(cx, check);
        }
        let Some(source) = check.remaining.next() else {
            return match check.gap.is_compacted {
                true => self.end_check(cx, check),
                false => self.ask_store(cx, check),
            };
        };
        let Some(to) = self.repair_target(source) else {
            return self.ask_next_replica(cx, check);
        };
        let request = repair_request(check.key(), check.gap.offsets.start, FETCH_BYTES_MAX);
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
        response: FetchResult,
    ) {
        let Some(data) = partition_data(&response) else {
            return self.ask_next_replica(cx, check);
        };
        check.responses.absent.retain(|id| *id != source);
        if data.error_code == ErrorCode::OffsetOutOfRange.code() {
            return self.ask_for_log_start(cx, check, source);
        }
        let is_unreadable = data.error_code == ErrorCode::KafkaStorageError.code();
        let gap_end = is_unreadable.then_some(Offset(data.log_start_offset));
        let high_watermark = Offset(data.high_watermark);
        let mut batches = decode_batches(&response);
        // These markers only show that the source has accepted the gap.
        let markers_end = batches.as_mut().ok().and_then(|batches| {
            let count = batches
                .iter()
                .take_while(|it| is_replacement_marker(it))
                .count();
            batches
                .drain(..count)
                .next_back()
                .map(|it| it.header().next_offset())
        });
        let next = match batches.as_deref() {
            Ok([first, ..]) if check.is_filled_by(first) => {
                let records = (Source::Replica(source), batches.unwrap_or_default());
                check.responses.records.get_or_insert(records);
                return self.ask_next_replica(cx, check);
            }
            Ok([first, ..]) => first.header().base_offset,
            Ok([]) => markers_end.unwrap_or(high_watermark),
            Err(_) => gap_end.unwrap_or(Offset::NONE),
        };
        self.on_next_offset(cx, check, source, next);
    }

    /// Finds out whether the log of `source` starts after the gap's first offset, or ends before.
    fn ask_for_log_start(&self, cx: &mut Context<'_>, check: GapCheck, source: BrokerId) {
        let Some(to) = self.repair_target(source) else {
            return self.ask_next_replica(cx, check);
        };
        let request = log_start_request(&check.hosted.name);
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                let topics = response.iter().flat_map(|it| &it.topics);
                let found = (topics.flat_map(|it| &it.partitions).next())
                    .filter(|it| it.error_code == ErrorCode::None.code());
                let next = found.map_or(Offset::NONE, |it| Offset(it.offset));
                replicas.on_next_offset(cx, check, source, next);
            });
    }

    /// Notes that `source` has no records from the start of the gap up to `next`, after asking it
    /// for the outcomes of transactions.
    fn on_next_offset(
        &self,
        cx: &mut Context<'_>,
        mut check: GapCheck,
        source: BrokerId,
        next: Offset,
    ) {
        let continues = next > check.gap.offsets.start;
        let Some(to) = self.repair_target(source).filter(|_| continues) else {
            return self.ask_next_replica(cx, check);
        };
        if check.gap.is_compacted {
            check.note_missing(Source::Replica(source), next, Transactions::Unknown);
            return self.ask_next_replica(cx, check);
        }
        let mut request = repair_request(check.key(), next, 1);
        request.isolation_level = READ_COMMITTED;
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                let transactions = read_transactions(&response, next, &check.gap.offsets);
                check.note_missing(Source::Replica(source), next, transactions);
                replicas.ask_next_replica(cx, check);
            });
    }

    fn ask_store(&self, cx: &mut Context<'_>, mut check: GapCheck) {
        let (hosted, offsets) = (Arc::clone(&check.hosted), check.gap.offsets.clone());
        let limits = (offsets.clone(), FETCH_BYTES_MAX as usize);
        self.read_copies_of_gap(cx, hosted, limits, move |replicas, cx, batches| {
            match batches {
                Ok(batches) => match batches.first().map(|it| it.header().base_offset) {
                    Some(next) if next <= offsets.start => {
                        check.responses.records = Some((Source::Store, batches));
                    }
                    next => check.note_missing(
                        Source::Store,
                        next.unwrap_or(offsets.end),
                        Transactions::Unknown,
                    ),
                },
                Err(reason) => tracing::warn!(partition = %check.hosted.name,
                    "cannot compare a gap with the object store yet: {reason}"),
            }
            replicas.end_check(cx, check);
        });
    }

    fn end_check(&self, cx: &mut Context<'_>, mut check: GapCheck) {
        if check.is_loss_accepted
            && check.responses.revoke_accepted_loss(&check.gap)
            && let Some(state) = locked(&self.repairs.state).get_mut(&check.key())
        {
            state.accepts_gaps = false;
        }
        match check.responses.decide(&check.gap, check.is_loss_accepted) {
            Decision::Fill {
                source,
                batches,
                fallback,
            } => self.fill_gap(cx, check, source, batches, fallback),
            Decision::Accept(acceptance) => self.offload(cx, move |replicas, cx| {
                replicas.accept_gap(cx, &check, acceptance);
            }),
            Decision::Wait => self.schedule_repair_retry(cx, check.key()),
        }
    }

    /// Repairs the start of the gap like any corrupt range, which may need a copy of the whole log.
    fn fill_gap(
        &self,
        cx: &mut Context<'_>,
        check: GapCheck,
        source: Source,
        mut batches: Vec<Batch>,
        fallback: Option<Acceptance>,
    ) {
        let source = match source {
            Source::Replica(id) => id,
            Source::Store => self.shared.id,
        };
        let (image, key) = (self.shared.image.load(), check.key());
        let registration = image.partition(key.0, key.1);
        // A third source may have the records that this source lacks.
        let is_next = |last: &Batch, next: &Batch| {
            last.header().next_offset() == next.header().base_offset
                && next.verify_crc().is_ok()
                && !is_replacement_marker(next)
        };
        batches.truncate(batches.chunk_by(is_next).next().map_or(0, <[Batch]>::len));
        let may_copy = check.attempts >= ATTEMPTS_BEFORE_COPY;
        let is_from_leader = registration.is_some_and(|it| it.leader == source);
        let fetch = RepairFetch {
            key,
            serial: check.hosted.serial,
            fetch_offset: check.gap.offsets.start,
            source,
            is_from_leader,
            allows_full_copy: is_from_leader && may_copy,
        };
        if !self.on_repair_fetched(cx, fetch, Ok(batches)) {
            return;
        }
        if let Some(acceptance) = fallback {
            self.offload(cx, move |replicas, cx| {
                replicas.accept_gap(cx, &check, acceptance);
            });
        } else if let Some(registration) = registration.filter(|_| may_copy) {
            // Only a follower can copy the whole log.
            self.hand_over_leadership(&check.hosted, &image, registration);
        }
    }

    fn accept_gap(&self, cx: &mut Context<'_>, check: &GapCheck, acceptance: Acceptance) {
        let key = check.key();
        let Some(hosted) = self.replica_to_repair(key, check.hosted.serial) else {
            return;
        };
        let Acceptance { offsets, outcomes } = acceptance;
        let Range { start, end } = offsets;
        let accepted = (hosted.lock().log).accept_imported_gap(offsets, outcomes.as_ref());
        match accepted {
            Ok(Some(markers)) => {
                if markers > 0 {
                    tracing::warn!(partition = %hosted.name, at = %start, markers,
                        "replaced the lost markers of transactions that ended in a gap: they count \
                         as committed, as they did before the import");
                }
                tracing::warn!(partition = %hosted.name, from = %start, up_to = %end,
                    "no available copy of an imported log has these offsets, so reads skip them: \
                     they were compacted, or their segments were removed");
                self.on_repair_progress(cx, &hosted);
                // An ISR member that has not responded may have the records.
                self.repeat_gap_search(cx, key);
                return self.repair_now(cx);
            }
            Ok(None) => {}
            Err(error) if cx.effects.note_disk_failure(&hosted, &error) => {}
            Err(error) => tracing::warn!(partition = %hosted.name, from = %start, %error,
                "cannot skip a gap in an imported log yet"),
        }
        self.schedule_repair_retry(cx, key);
    }
}

/// Interprets the response to a `read_committed` fetch at `next`, after the start of `gap`.
fn read_transactions(response: &FetchResult, next: Offset, gap: &Range<Offset>) -> Transactions {
    let Some(data) = partition_data(response).filter(|it| it.error_code == ErrorCode::None.code())
    else {
        return Transactions::Pending;
    };
    let has_records = data.records.as_ref().is_some_and(|it| !it.is_empty());
    if has_records || data.last_stable_offset == data.high_watermark {
        let aborted = data.aborted_transactions.iter().flatten();
        let earlier = aborted.filter(|it| it.first_offset < gap.start.0);
        Transactions::Ended(earlier.map(|it| ProducerId(it.producer_id)).collect())
    } else if next < gap.end {
        // An open transaction hides the abort markers in the rest of the gap.
        Transactions::Pending
    } else {
        Transactions::Unknown
    }
}

/// Builds a request that a follower also serves.
fn log_start_request(name: &TopicPartition) -> ListOffsetsRequest {
    let partitions = vec![(name.partition, LeaderEpoch::NONE)];
    let topics = [(Text::from(name.topic.as_str()), partitions)];
    named_offsets_request(BrokerId::DEBUGGING, EARLIEST, topics)
}
