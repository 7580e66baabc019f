//! Applies fetch responses to the logs. An error in one partition does not affect the others.

use codec::{Piece, Records};
use environment::CallError;
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchResponse, PartitionData};
use records::{Batch, BatchError};
use replica_core::{DivergingEpoch, FetchRefusal};
use types::{LeaderEpoch, Offset, PartitionIndex};

use super::{Asked, Key, SentFetch, Session, SessionId};
use crate::Replicas;
use crate::fetcher::throttles::is_in_sync;
use crate::partitions::{Fetched, HostedPartition, Outcome, Refused};
use crate::runtime::calls::describe;
use crate::runtime::context::Context;
use crate::runtime::shared::ImageView;

impl Replicas {
    /// Handles a fetch response on the calling thread, or offloads it if handling may flush. The
    /// fetch counts as in flight until it is handled, as if the response had arrived late.
    pub(super) fn route_fetch_response(
        &self,
        cx: &mut Context<'_>,
        fetch: SentFetch,
        // RENAME answer result
        answer: Result<FetchResponse, CallError>,
    ) {
        let may_flush = answer.as_ref().is_ok_and(|response| {
            let check = |session: &mut Session| may_flush(session, fetch.serial, response);
            self.fetcher.with(fetch.session, check) == Some(true)
        });
        if may_flush {
            self.offload(cx, move |replicas, cx| {
                replicas.on_fetched(cx, fetch, answer)
            });
        } else {
            self.on_fetched(cx, fetch, answer);
        }
    }

    /// Handles the response to a fetch, or its failure, and sends the next fetch.
    fn on_fetched(
        &self,
        cx: &mut Context<'_>,
        fetch: SentFetch,
        // RENAME answer result
        answer: Result<FetchResponse, CallError>,
    ) {
        let (id, serial) = (fetch.session, fetch.serial);
        let Some(changed_sessions) = self.fetcher.end(fetch) else {
            return;
        };
        for changed in changed_sessions.into_iter().filter(|other| *other != id) {
            self.send_fetch(cx, changed);
        }
        match answer {
            Err(error) => {
                if error == CallError::TimedOut {
                    let range = self.fetch_timeouts();
                    self.fetcher
                        .with(id, |session| session.limits.on_timeout(range));
                }
                self.note_unreachable(cx, id.leader, &error);
                self.fetch_failed(cx, id, serial, describe(&error));
            }
            Ok(response) => match ErrorCode::from_code(response.error_code) {
                Some(ErrorCode::None) => {
                    self.note_reachable(cx, id.leader);
                    let elapsed = cx.now.instant.since(fetch.sent_at);
                    let bytes = record_bytes(&response);
                    self.fetcher.with(id, |session| {
                        session.answered(serial, response.session_id);
                        session.limits.on_response(elapsed, bytes);
                    });
                    self.take_answer(cx, id, serial, response);
                }
                Some(ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch) => {
                    self.fetcher.with(id, |session| session.restart(serial));
                }
                error => {
                    let why = error.map_or("an unknown error", ErrorCode::name);
                    self.fetch_failed(cx, id, serial, why);
                }
            },
        }
        self.send_fetch(cx, id);
    }

    /// Resets the session and backs off after a failed fetch, because the leader's session state is
    /// now unknown.
    // RENAME fetch_failed on_fetch_failed
    fn fetch_failed(&self, cx: &mut Context<'_>, id: SessionId, serial: u64, why: &str) {
        let pause_max = self.shared.config.replica.fetch_backoff;
        let failed = self.fetcher.with(id, |session| {
            let first = session.restart(serial);
            first.then(|| session.fail(cx.now.instant, pause_max))
        });
        let Some((until, failures)) = failed.flatten() else {
            return;
        };
        if failures == 1 {
            tracing::info!(
                "cannot replicate from broker {}: {why}. Trying again",
                id.leader
            );
        }
        self.enter_fetch_due(until, id, cx.out);
    }

    // RENAME take_answer apply_fetch_response
    fn take_answer(
        &self,
        cx: &mut Context<'_>,
        id: SessionId,
        serial: u64,
        response: FetchResponse,
    ) {
        let image = self.shared.image.load();
        let mut outside = Vec::new();
        for topic in response.responses {
            let mut is_named = false;
            let mut partitions = topic.partitions.into_iter();
            while let Some(data) = partitions.next() {
                if cx.effects.has_new_log && !std::mem::replace(&mut is_named, true) {
                    let next = partitions.as_slice().iter().chain([&data]);
                    let next = next.map(|it| (topic.topic_id, PartitionIndex(it.partition_index)));
                    self.name_new_logs(next);
                }
                let key = (topic.topic_id, PartitionIndex(data.partition_index));
                let asked = self.fetcher.with(id, |session| session.asked(serial, key));
                let Some(asked) = asked.flatten() else {
                    continue;
                };
                if ErrorCode::from_code(data.error_code) == Some(ErrorCode::OffsetOutOfRange) {
                    outside.push((key, asked));
                    continue;
                }
                let bytes = data.records.as_ref().map_or(0, Records::len);
                self.take_partition(cx, &image, (id, key), &asked, data);
                self.hold_back(cx, &image, (id, key), bytes);
            }
        }
        if !outside.is_empty() {
            self.ask_where_logs_end(cx, id, outside);
        }
    }

    /// Records fetched bytes against the quota, and pauses the partition while it is throttled.
    // RENAME hold_back throttle_partition
    fn hold_back(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        (id, key): (SessionId, Key),
        bytes: u64,
    ) {
        let throttle = &self.throttles.followers;
        let until = throttle.record(key.0, key.1, bytes, cx.now.instant);
        let until = until.filter(|_| !is_in_sync(image, key.0, key.1, self.shared.id));
        let Some(until) = until else { return };
        let held_back = |session: &mut Session| session.hold_back(key, until);
        if self.fetcher.with(id, held_back) == Some(true) {
            self.enter_fetch_due(until, id, cx.out);
        }
    }

    // RENAME take_partition apply_partition_data
    fn take_partition(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        (id, key): (SessionId, Key),
        // RENAME asked requested
        asked: &Asked,
        data: PartitionData,
    ) {
        let Some(hosted) = self.partitions.get(key.0, key.1) else {
            return self.fetcher.forget(key);
        };
        let generations = &self.fetcher.generations;
        let unclean = self.losses.last_unclean_election(key.0, key.1);
        let refusal = match ErrorCode::from_code(data.error_code) {
            Some(ErrorCode::None) => None,
            Some(ErrorCode::FencedLeaderEpoch) => Some(FetchRefusal::FencedLeaderEpoch),
            error => {
                let why = error.map_or("an unknown error", ErrorCode::name);
                self.note_failure(&hosted, id, key, why);
                Some(FetchRefusal::Transient)
            }
        };
        let outcome = match refusal {
            Some(refusal) => hosted.take_refused(
                cx.now,
                refused(asked, refusal),
                unclean,
                generations,
                &mut cx.effects,
            ),
            None => match fetched(asked, data) {
                Ok(fetched) => {
                    let bytes = fetched
                        .batches
                        .iter()
                        .map(|batch| batch.bytes().len() as u64);
                    let bytes = bytes.sum();
                    self.shared.counters.replication_bytes_in.add(bytes);
                    hosted.counters().replication_bytes_in.add(bytes);
                    hosted.take_fetched(
                        cx.now,
                        &fetched,
                        unclean,
                        generations,
                        &ImageView(image),
                        &mut cx.effects,
                    )
                }
                Err(error) => {
                    self.note_failure(&hosted, id, key, &error.to_string());
                    Outcome::Retry
                }
            },
        };
        self.settle(cx, &hosted, (id, key), asked, outcome);
    }

    /// Updates the session with the outcome of one partition's response.
    // RENAME settle apply_fetch_outcome
    pub(super) fn settle(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
        (id, key): (SessionId, Key),
        // RENAME asked requested
        asked: &Asked,
        outcome: Outcome,
    ) {
        match outcome {
            Outcome::Next(next_fetch) => {
                let session_id = self.fetcher.take(key, next_fetch);
                if let Some(session_id) = session_id.filter(|session_id| *session_id != id) {
                    self.send_fetch(cx, session_id);
                }
            }
            Outcome::Failed(error) => {
                if cx.effects.note_disk_failure(hosted, &error) {
                    return;
                }
                self.note_failure(hosted, id, key, &error.to_string());
                self.pause_following(cx, (id, key), asked);
            }
            Outcome::Retry => self.pause_following(cx, (id, key), asked),
        }
    }

    /// Removes a partition from its session for a backoff period.
    pub(super) fn pause_following(
        &self,
        cx: &mut Context<'_>,
        (id, key): (SessionId, Key),
        // RENAME asked requested
        asked: &Asked,
    ) {
        let pause_max = self.shared.config.replica.fetch_backoff;
        let until = self.fetcher.with(id, |session| {
            session.pause(cx.now.instant, key, asked.generation, pause_max)
        });
        if let Some(until) = until.flatten() {
            self.enter_fetch_due(until, id, cx.out);
        }
    }

    /// Logs a partition's fetch error. Only repeated errors cause a warning, since a new leader
    /// rejects fetches until it has applied the metadata.
    // RENAME note_failure log_partition_error
    fn note_failure(&self, hosted: &HostedPartition, id: SessionId, key: Key, why: &str) {
        // RENAME WORTH_A_WARNING FAILURES_BEFORE_WARNING
        const WORTH_A_WARNING: u32 = 6;
        let failures = self.fetcher.with(id, |session| session.failures_of(key));
        let partition = &hosted.name;
        if failures == Some(WORTH_A_WARNING) {
            tracing::warn!(
                "cannot replicate {partition} from its leader, broker {}: {why}. Trying again",
                id.leader
            );
        } else {
            tracing::debug!(
                "cannot replicate {partition} from its leader, broker {}, yet: {why}",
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
            session.asked(serial, key).is_some_and(|asked| {
                data.diverging_epoch.epoch >= 0
                    || asked.offset <= Offset(data.log_start_offset)
                    || first_offset(data).is_some_and(|first| first != asked.offset)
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

// RENAME refused rejected_fetch
// RENAME asked requested
// RENAME refusal rejection
pub(super) fn refused(asked: &Asked, refusal: FetchRefusal) -> Refused {
    Refused {
        fetched_under: asked.leader_epoch,
        fetched_at: asked.offset,
        refusal,
    }
}

/// Splits a partition's records into batches and verifies their checksums.
// RENAME fetched validate_partition_data
// RENAME asked requested
fn fetched(asked: &Asked, data: PartitionData) -> Result<Fetched, BatchError> {
    let diverging = (data.diverging_epoch.epoch >= 0).then_some(DivergingEpoch {
        epoch: LeaderEpoch(data.diverging_epoch.epoch),
        end_offset: Offset(data.diverging_epoch.end_offset),
    });
    let bytes = data.records.map(Records::into_bytes);
    let bytes = bytes.and_then(Result::ok).unwrap_or_default();
    let batches: Vec<Batch> = Batch::split_stored(bytes).collect::<Result<_, _>>()?;
    for batch in &batches {
        batch.verify_crc()?;
    }
    Ok(Fetched {
        fetched_under: asked.leader_epoch,
        fetched_at: asked.offset,
        diverging,
        batches,
        high_watermark: Offset(data.high_watermark),
        log_start: Offset(data.log_start_offset),
    })
}
