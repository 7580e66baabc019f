//! Applies fetch responses to the logs. An error in one partition does not affect the others.

use codec::{Piece, Records};
use environment::CallError;
use metadata::Image;
use partition_log::LogError;
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchResponse, PartitionData};
use records::{Batch, BatchError};
use replica_core::{DivergingEpoch, FetchRejection};
use types::{LeaderEpoch, Offset, PartitionIndex};

use super::offsets::OutOfRange;
use super::{PartitionKey, RequestedPosition, SentFetch, Session, SessionId};
use crate::Replicas;
use crate::fetcher::throttles::is_in_sync;
use crate::partitions::{FetchOutcome, FetchedData, HostedPartition, RejectedFetch};
use crate::runtime::calls::describe_call_error;
use crate::runtime::context::Context;
use crate::runtime::shared::ImageView;
use crate::tiering::MovedFetch;

impl Replicas {
    /// Handles a fetch response on the calling thread, or on a disk thread if handling it may
    /// require a flush. The fetch counts as in flight until it is handled, as if the response had
    /// arrived late.
    pub(super) fn route_fetch_response(
        &self,
        cx: &mut Context<'_>,
        fetch: SentFetch,
        result: Result<FetchResponse, CallError>,
    ) {
        let may_flush = result.as_ref().is_ok_and(|response| {
            let check = |session: &mut Session| may_flush(session, fetch.serial, response);
            self.fetcher.with_session(fetch.session, check) == Some(true)
        });
        if may_flush {
            self.offload(cx, move |replicas, cx| {
                replicas.on_fetch_result(cx, fetch, result)
            });
        } else {
            self.on_fetch_result(cx, fetch, result);
        }
    }

    /// Handles the response to a fetch, or its failure, and sends the next fetch.
    fn on_fetch_result(
        &self,
        cx: &mut Context<'_>,
        fetch: SentFetch,
        result: Result<FetchResponse, CallError>,
    ) {
        let (id, serial) = (fetch.session, fetch.serial);
        let Some(changed_sessions) = self.fetcher.complete_fetch(fetch) else {
            return;
        };
        for changed in changed_sessions.into_iter().filter(|other| *other != id) {
            self.send_fetch(cx, changed);
        }
        match result {
            Err(error) => {
                if error == CallError::TimedOut {
                    let range = self.fetch_timeouts();
                    self.fetcher
                        .with_session(id, |session| session.limits.on_timeout(range));
                }
                self.note_unreachable(cx, id.leader, &error);
                self.on_fetch_failed(cx, id, serial, describe_call_error(&error));
            }
            Ok(response) => match ErrorCode::from_code(response.error_code) {
                Some(ErrorCode::None) => {
                    self.note_reachable(cx, id.leader);
                    let elapsed = cx.now.instant.since(fetch.sent_at);
                    let bytes = record_bytes(&response);
                    self.fetcher.with_session(id, |session| {
                        session.on_response(serial, response.session_id);
                        session.limits.on_response(elapsed, bytes);
                    });
                    self.apply_fetch_response(cx, id, serial, response);
                }
                Some(ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch) => {
                    self.fetcher
                        .with_session(id, |session| session.restart(serial));
                }
                error => {
                    let reason = error.map_or("an unknown error", ErrorCode::name);
                    self.on_fetch_failed(cx, id, serial, reason);
                }
            },
        }
        self.send_fetch(cx, id);
    }

    /// Resets the session and backs off after a failed fetch, because the leader's session state is
    /// now unknown.
    fn on_fetch_failed(&self, cx: &mut Context<'_>, id: SessionId, serial: u64, reason: &str) {
        let pause_max = self.shared.config.replica.fetch_backoff;
        let failed = self.fetcher.with_session(id, |session| {
            let first = session.restart(serial);
            first.then(|| session.back_off(cx.now.instant, pause_max))
        });
        let Some((until, failures)) = failed.flatten() else {
            return;
        };
        if failures == 1 {
            tracing::info!(
                "cannot replicate from broker {}: {reason}. Trying again",
                id.leader
            );
        }
        self.schedule_fetch(until, id, cx.out);
    }

    fn apply_fetch_response(
        &self,
        cx: &mut Context<'_>,
        id: SessionId,
        serial: u64,
        response: FetchResponse,
    ) {
        let image = self.shared.image.load();
        let mut out_of_range = Vec::new();
        for topic in response.responses {
            let mut logs_registered = false;
            let mut partitions = topic.partitions.into_iter();
            while let Some(data) = partitions.next() {
                // Register the topic's remaining new logs in one batch, to save a flush for each.
                if cx.effects.has_new_log && !std::mem::replace(&mut logs_registered, true) {
                    let remaining = partitions.as_slice().iter().chain([&data]);
                    let remaining =
                        remaining.map(|it| (topic.topic_id, PartitionIndex(it.partition_index)));
                    self.register_new_logs(remaining);
                }
                let key = (topic.topic_id, PartitionIndex(data.partition_index));
                let position = self.fetcher.with_session(id, |session| {
                    session.on_partition_response(serial, key, Offset(data.high_watermark))
                });
                let Some(position) = position.flatten() else {
                    continue;
                };
                if ErrorCode::from_code(data.error_code) == Some(ErrorCode::OffsetOutOfRange) {
                    out_of_range.push(OutOfRange {
                        key,
                        requested: position,
                        starts_after_purge: data.starts_after_purge,
                    });
                    continue;
                }
                let bytes = data.records.as_ref().map_or(0, Records::len);
                self.apply_partition_data(cx, &image, (id, key), &position, data);
                self.throttle_partition(cx, &image, (id, key), bytes);
            }
        }
        (self.fetcher).with_session(id, |session| session.end_response(serial));
        if !out_of_range.is_empty() {
            self.query_log_ranges(cx, id, out_of_range);
        }
    }

    /// Records fetched bytes against the quota, and pauses the partition while it is throttled.
    fn throttle_partition(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        (id, key): (SessionId, PartitionKey),
        bytes: u64,
    ) {
        let throttle = &self.throttles.follower_side;
        let until = throttle.record(key.0, key.1, bytes, cx.now.instant);
        let until = until.filter(|_| !is_in_sync(image, key.0, key.1, self.shared.id));
        let Some(until) = until else { return };
        let pause = |session: &mut Session| session.pause_until(key, until);
        if self.fetcher.with_session(id, pause) == Some(true) {
            self.schedule_fetch(until, id, cx.out);
        }
    }

    fn apply_partition_data(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        (id, key): (SessionId, PartitionKey),
        requested: &RequestedPosition,
        data: PartitionData,
    ) {
        let Some(hosted) = self.partitions.get(key.0, key.1) else {
            return self.fetcher.remove_partition(key);
        };
        let generations = &self.fetcher.generations;
        let elections = self.losses.elections(key.0, key.1);
        let rejection = match ErrorCode::from_code(data.error_code) {
            Some(ErrorCode::None) => None,
            Some(ErrorCode::FencedLeaderEpoch) => Some(FetchRejection::FencedLeaderEpoch),
            Some(ErrorCode::OffsetMovedToTieredStorage) => {
                let fetch = MovedFetch {
                    leader: id.leader,
                    leader_epoch: requested.leader_epoch,
                    offset: requested.offset,
                };
                self.start_rebuild(cx, &hosted, fetch);
                Some(FetchRejection::Transient)
            }
            error => {
                let reason = error.map_or("an unknown error", ErrorCode::name);
                self.log_partition_error(&hosted, id, key, reason);
                Some(FetchRejection::Transient)
            }
        };
        let outcome = match rejection {
            Some(rejection) => hosted.apply_fetch_rejection(
                cx.now,
                rejected_fetch(requested, rejection),
                elections,
                generations,
                &mut cx.effects,
            ),
            None => match validate_partition_data(requested, data) {
                Ok(fetched) => {
                    let bytes = fetched
                        .batches
                        .iter()
                        .map(|batch| batch.bytes().len() as u64);
                    let bytes = bytes.sum();
                    self.shared.counters.replication_bytes_in.add(bytes);
                    hosted.counters().replication_bytes_in.add(bytes);
                    hosted.apply_fetched_data(
                        cx.now,
                        &fetched,
                        elections,
                        generations,
                        &ImageView(image),
                        &mut cx.effects,
                    )
                }
                Err((offset, error)) => {
                    self.log_partition_error(&hosted, id, key, &error.to_string());
                    self.report_corrupt_batch(cx, id.leader, key, offset);
                    FetchOutcome::Retry
                }
            },
        };
        self.apply_fetch_outcome(cx, &hosted, (id, key), requested, outcome);
    }

    /// Updates the session with the outcome of one partition's response.
    pub(super) fn apply_fetch_outcome(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
        (id, key): (SessionId, PartitionKey),
        requested: &RequestedPosition,
        outcome: FetchOutcome,
    ) {
        match outcome {
            FetchOutcome::Next(next_fetch) => {
                let session_id = self.fetcher.update_position(key, next_fetch);
                if let Some(session_id) = session_id.filter(|session_id| *session_id != id) {
                    self.send_fetch(cx, session_id);
                }
            }
            FetchOutcome::Failed(error) => {
                cx.effects.note_disk_failure(hosted, &error);
                if matches!(
                    error,
                    LogError::InvalidBatch(_) | LogError::NotContiguous { .. }
                ) {
                    self.report_corrupt_batch(cx, id.leader, key, requested.offset);
                }
                self.log_partition_error(hosted, id, key, &error.to_string());
                self.pause_following(cx, (id, key), requested);
            }
            FetchOutcome::Copy(copy) => {
                self.continue_tail_copy(cx, hosted.directory(), copy);
                self.pause_following(cx, (id, key), requested);
            }
            FetchOutcome::Retry => self.pause_following(cx, (id, key), requested),
        }
    }

    /// Removes a partition from its session for a backoff period.
    pub(super) fn pause_following(
        &self,
        cx: &mut Context<'_>,
        (id, key): (SessionId, PartitionKey),
        requested: &RequestedPosition,
    ) {
        let pause_max = self.shared.config.replica.fetch_backoff;
        let until = self.fetcher.with_session(id, |session| {
            session.pause(cx.now.instant, key, requested.generation, pause_max)
        });
        if let Some(until) = until.flatten() {
            self.schedule_fetch(until, id, cx.out);
        }
    }

    /// Logs a partition's fetch error. Only repeated errors cause a warning, since a new leader
    /// rejects fetches until it has applied the metadata.
    fn log_partition_error(
        &self,
        hosted: &HostedPartition,
        id: SessionId,
        key: PartitionKey,
        reason: &str,
    ) {
        const FAILURES_BEFORE_WARNING: u32 = 6;
        let failures = self
            .fetcher
            .with_session(id, |session| session.failure_count(key));
        let partition = &hosted.name;
        if failures == Some(FAILURES_BEFORE_WARNING) {
            tracing::warn!(
                "cannot replicate {partition} from its leader, broker {}: {reason}. Trying again",
                id.leader
            );
        } else {
            tracing::debug!(
                "cannot replicate {partition} from its leader, broker {}, yet: {reason}",
                id.leader
            );
        }
    }
}

/// Returns whether a response may truncate, empty or create a log, or begins with a compaction gap.
fn may_flush(session: &Session, serial: u64, response: &FetchResponse) -> bool {
    response.responses.iter().any(|topic| {
        topic.partitions.iter().any(|data| {
            let key = (topic.topic_id, PartitionIndex(data.partition_index));
            session
                .requested_position(serial, key)
                .is_some_and(|position| {
                    data.diverging_epoch.epoch >= 0
                        || position.offset <= Offset(data.log_start_offset)
                        || first_offset(data).is_some_and(|first| first != position.offset)
                })
        })
    })
}

/// Returns the base offset of the first batch, which is not validated yet.
fn first_offset(data: &PartitionData) -> Option<Offset> {
    match data.records.as_ref()?.pieces.first()? {
        Piece::Bytes(bytes) => Some(Offset(i64::from_be_bytes(*bytes.first_chunk()?))),
        Piece::File(_) => None,
    }
}

fn record_bytes(response: &FetchResponse) -> u64 {
    let partitions = response.responses.iter().flat_map(|it| &it.partitions);
    let records = partitions.filter_map(|it| it.records.as_ref());
    records.map(Records::len).sum()
}

pub(super) fn rejected_fetch(
    requested: &RequestedPosition,
    rejection: FetchRejection,
) -> RejectedFetch {
    RejectedFetch {
        fetch_epoch: requested.leader_epoch,
        fetch_offset: requested.offset,
        rejection,
        starts_after_purge: false,
    }
}

/// Splits a partition's records into batches and verifies their checksums. An error comes with the
/// offset of the invalid batch.
fn validate_partition_data(
    requested: &RequestedPosition,
    data: PartitionData,
) -> Result<FetchedData, (Offset, BatchError)> {
    let diverging = (data.diverging_epoch.epoch >= 0).then_some(DivergingEpoch {
        epoch: LeaderEpoch(data.diverging_epoch.epoch),
        end_offset: Offset(data.diverging_epoch.end_offset),
    });
    let bytes = data.records.map(Records::into_bytes);
    let bytes = bytes.and_then(Result::ok).unwrap_or_default();
    let mut batches: Vec<Batch> = Vec::new();
    for batch in Batch::split_stored(bytes) {
        let offset = batches
            .last()
            .map_or(requested.offset, |it| it.header().next_offset());
        let verified = batch.and_then(|it| it.verify_crc().map(|()| it));
        batches.push(verified.map_err(|error| (offset, error))?);
    }
    Ok(FetchedData {
        fetch_epoch: requested.leader_epoch,
        fetch_offset: requested.offset,
        diverging,
        batches,
        high_watermark: Offset(data.high_watermark),
        log_start: Offset(data.log_start_offset),
        follows_skipped_gap: data.follows_skipped_gap,
        was_compacted: data.was_compacted,
        has_older_segment: data.has_older_segment,
        placeholders: (data.aborted_transactions)
            .map(|all| all.iter().map(|it| Offset(it.first_offset)).collect()),
        starts_after_purge: data.starts_after_purge,
    })
}
