//! Searches the other ISR members for the records of the gaps that a log skips.
//!
//! Records can return only with a replica that is opened again, and the ISR then changes. So the
//! search runs after each change of the partition. A gap whose records are found is
//! [compared](super::imported_gaps) again.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use partition_log::is_replacement_marker;
use protocol::ErrorCode;
use types::{BrokerId, Instant, Offset};

use super::wire::{FetchResult, decode_batches, has_error, repair_request};
use super::{BACKOFF_MAX, BACKOFF_MIN};
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::{PartitionKey, Replicas, locked};

/// Leaves room for the replacement markers that may precede a record.
const FETCH_BYTES_MAX: i32 = 16 << 10;

/// The search of one replica for the gaps of a log.
struct Search {
    hosted: Arc<HostedPartition>,
    source: BrokerId,
    /// The gaps that the source has not been asked for yet.
    gaps: Vec<Range<Offset>>,
}

impl Search {
    /// Interprets the response to a fetch at the start of `gap`. Returns `None` if the source must
    /// be asked again.
    fn finds_records(&self, result: &FetchResult, gap: &Range<Offset>) -> Option<bool> {
        if has_error(result, ErrorCode::OffsetOutOfRange) {
            return Some(false);
        }
        let batches = decode_batches(result).ok().filter(|it| !it.is_empty())?;
        let first = batches.iter().find(|it| !is_replacement_marker(it));
        Some(first.is_some_and(|it| self.hosted.can_fill(gap, it)))
    }
}

impl Replicas {
    /// Schedules a search for a partition that has changed.
    pub(crate) fn schedule_gap_search(&self, cx: &mut Context<'_>, key: PartitionKey) {
        self.search_after(cx, key, BACKOFF_MIN);
    }

    /// Schedules a search that follows an unsuccessful one, or an acceptance.
    pub(super) fn repeat_gap_search(&self, cx: &mut Context<'_>, key: PartitionKey) {
        self.search_after(cx, key, BACKOFF_MAX);
    }

    fn search_after(&self, cx: &mut Context<'_>, key: PartitionKey, delay: Duration) {
        let at = cx.now.instant + delay;
        match locked(&self.repairs.searches)
            .entry(key)
            .or_insert(Instant::NEVER)
        {
            due if at < *due => *due = at,
            _ => return,
        }
        let event = TimerEvent::Task(Task::SkippedGaps);
        self.shared.deadlines.schedule(at, event, cx.out);
    }

    /// Starts the searches that are due.
    pub fn search_for_skipped_gaps(&self, cx: &mut Context<'_>) {
        let (image, local, now) = (self.shared.image.load(), self.shared.id, cx.now.instant);
        let due = Vec::from_iter(locked(&self.repairs.searches).extract_if(.., |_, at| *at <= now));
        for ((topic_id, index), _) in due {
            let partition = image.partition(topic_id, index);
            let Some((partition, hosted)) = partition.zip(self.partitions.get(topic_id, index))
            else {
                continue;
            };
            let gaps = hosted.lock().log.skipped_gaps();
            for &source in partition.in_sync.iter().filter(|it| **it != local) {
                let search = Search {
                    hosted: Arc::clone(&hosted),
                    source,
                    gaps: gaps.clone(),
                };
                self.continue_search(cx, search);
            }
        }
    }

    fn continue_search(&self, cx: &mut Context<'_>, mut search: Search) {
        let Some(gap) = search.gaps.pop() else { return };
        let key = (search.hosted.topic_id, search.hosted.name.partition);
        let Some(to) = self.repair_target(search.source) else {
            return self.repeat_gap_search(cx, key);
        };
        let request = repair_request(key, gap.start, FETCH_BYTES_MAX);
        self.calls
            .send(cx, to, request, move |replicas, cx, result| {
                match search.finds_records(&result, &gap) {
                    Some(true) => replicas.offload(cx, move |replicas, cx| {
                        replicas.reopen_gap(cx, &search, &gap);
                        replicas.continue_search(cx, search);
                    }),
                    Some(false) => replicas.continue_search(cx, search),
                    None => {
                        replicas.repeat_gap_search(cx, key);
                        if result.is_ok() {
                            replicas.continue_search(cx, search);
                        }
                    }
                }
            });
    }

    fn reopen_gap(&self, cx: &mut Context<'_>, search: &Search, gap: &Range<Offset>) {
        let Search { hosted, source, .. } = search;
        let key = (hosted.topic_id, hosted.name.partition);
        if self.replica_to_repair(key, hosted.serial).is_none() {
            return;
        }
        let reopened = hosted.lock().log.reopen_skipped_gap(gap);
        match reopened {
            Ok(true) => tracing::info!(partition = %hosted.name, from = %gap.start,
                up_to = %gap.end, %source,
                "another replica has records in a gap that reads have skipped: fetching them"),
            Ok(false) => {}
            Err(error) if cx.effects.note_disk_failure(hosted, &error) => return,
            Err(error) => {
                tracing::warn!(partition = %hosted.name, from = %gap.start, %source, %error,
                    "cannot fill a skipped gap from another replica yet");
                self.repeat_gap_search(cx, key);
            }
        }
        if hosted.needs_repair() {
            self.schedule_repair(cx, hosted);
        }
    }
}
