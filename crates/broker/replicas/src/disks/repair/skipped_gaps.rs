//! Searches the other ISR members for the records of the gaps that a log skips.
//!
//! Records can return only with a replica that is opened again, and the ISR then changes. So the
//! search runs after each change of the partition. A gap whose records are found is
//! [compared](super::imported_gaps) again.

use std::ops::Range;
use std::sync::Arc;

use partition_log::is_replacement_marker;
use protocol::ErrorCode;
use types::{BrokerId, Offset};

use super::wire::{FetchResult, decode_batches, has_error, repair_request};
use super::{BACKOFF_MAX, BACKOFF_MIN};
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::{PartitionKey, Replicas};

/// Leaves room for the replacement markers that may precede a record.
const FETCH_BYTES_MAX: i32 = 16 << 10;

/// The search for the gaps of one log.
struct Search {
    key: PartitionKey,
    hosted: Arc<HostedPartition>,
    /// The replicas that have not been asked yet, each with a gap.
    remaining: Vec<(BrokerId, Range<Offset>)>,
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
        (self.gap_searches).schedule(&self.shared, cx, key, BACKOFF_MIN);
    }

    /// Schedules a search that follows an unsuccessful one, or an acceptance.
    pub(super) fn repeat_gap_search(&self, cx: &mut Context<'_>, key: PartitionKey) {
        (self.gap_searches).schedule(&self.shared, cx, key, BACKOFF_MAX);
    }

    /// Starts the searches that are due.
    pub fn search_for_skipped_gaps(&self, cx: &mut Context<'_>) {
        for key in self.gap_searches.start_due(cx.now.instant) {
            match self.plan_search(key) {
                Some(search) => self.continue_search(cx, search),
                None => self.gap_searches.finish(&self.shared, cx, key),
            }
        }
    }

    fn plan_search(&self, key: PartitionKey) -> Option<Search> {
        let (image, hosted) = (self.shared.image.load(), self.partitions.get(key.0, key.1)?);
        let gaps = hosted.lock().log.skipped_gaps();
        let in_sync = image.partition(key.0, key.1)?.in_sync.iter().copied();
        let remaining = in_sync
            .filter(|source| *source != self.shared.id)
            .flat_map(|source| gaps.iter().map(move |gap| (source, gap.clone())));
        Some(Search {
            key,
            hosted,
            remaining: remaining.collect(),
        })
    }

    fn continue_search(&self, cx: &mut Context<'_>, mut search: Search) {
        let Some((source, gap)) = search.remaining.pop() else {
            return self.gap_searches.finish(&self.shared, cx, search.key);
        };
        let Some(to) = self.repair_target(source) else {
            return self.skip_source(cx, search, source);
        };
        let request = repair_request(search.key, gap.start, FETCH_BYTES_MAX);
        self.calls
            .send(cx, to, request, move |replicas, cx, result| {
                match search.finds_records(&result, &gap) {
                    Some(true) => replicas.offload(cx, move |replicas, cx| {
                        replicas.reopen_gap(cx, &search, source, &gap);
                        replicas.continue_search(cx, search);
                    }),
                    Some(false) => replicas.continue_search(cx, search),
                    None if result.is_err() => replicas.skip_source(cx, search, source),
                    None => {
                        replicas.repeat_gap_search(cx, search.key);
                        replicas.continue_search(cx, search);
                    }
                }
            });
    }

    /// Leaves a source that cannot be reached to the next search.
    fn skip_source(&self, cx: &mut Context<'_>, mut search: Search, source: BrokerId) {
        search.remaining.retain(|(id, _)| *id != source);
        self.repeat_gap_search(cx, search.key);
        self.continue_search(cx, search);
    }

    fn reopen_gap(
        &self,
        cx: &mut Context<'_>,
        search: &Search,
        source: BrokerId,
        gap: &Range<Offset>,
    ) {
        let (key, hosted) = (search.key, &search.hosted);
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
