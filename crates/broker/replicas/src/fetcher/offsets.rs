//! Queries the leader's log range after a fetch has failed with OFFSET_OUT_OF_RANGE.
//!
//! This takes two ListOffsets requests, first for the end offsets and then for the start offsets,
//! because a request may list each partition only once.

use std::collections::BTreeMap;

use environment::CallError;
use protocol::messages::list_offsets::ListOffsetsResponse;
use protocol::offset_timestamps::{EARLIEST, LATEST};
use replica_core::FetchRejection;
use types::Offset;

use super::response::rejected_fetch;
use super::{PartitionKey, RequestedPosition, SessionId};
use crate::Replicas;
use crate::partitions::RejectedFetch;
use crate::runtime::calls::{LANE_CONTROL, Target};
use crate::runtime::context::Context;
use crate::runtime::offset_requests::{offsets_by_key, offsets_request};

/// A partition whose fetch offset was out of range.
#[derive(Debug)]
pub(super) struct OutOfRange {
    pub(super) key: PartitionKey,
    pub(super) requested: RequestedPosition,
    /// See [`crate::partitions::ReadOutcome::starts_after_purge`].
    pub(super) starts_after_purge: bool,
}

/// A query for the partitions whose fetch offset was out of range.
#[derive(Debug)]
struct LogRangeQuery {
    id: SessionId,
    partitions: Vec<OutOfRange>,
    /// The leader's log end offsets, once the first response has arrived.
    end_offsets: Option<BTreeMap<PartitionKey, Offset>>,
}

impl Replicas {
    /// Pauses the partitions and queries their log range on the leader.
    pub(super) fn query_log_ranges(
        &self,
        cx: &mut Context<'_>,
        id: SessionId,
        partitions: Vec<OutOfRange>,
    ) {
        for partition in &partitions {
            self.pause_following(cx, (id, partition.key), &partition.requested);
        }
        self.send_list_offsets(
            cx,
            LogRangeQuery {
                id,
                partitions,
                end_offsets: None,
            },
        );
    }

    fn send_list_offsets(&self, cx: &mut Context<'_>, query: LogRangeQuery) {
        let image = self.shared.image.load();
        let Some(endpoint) = self.shared.replication_endpoint(&image, query.id.leader) else {
            return;
        };
        let timestamp = if query.end_offsets.is_none() {
            LATEST
        } else {
            EARLIEST
        };
        let partitions = (query.partitions.iter()).map(|it| (it.key, it.requested.leader_epoch));
        let request = offsets_request(&image, self.shared.id, timestamp, partitions);
        let to = Target {
            node: query.id.leader,
            endpoint,
            role: environment::Role::Broker,
            lane: LANE_CONTROL,
            timeout: self.fetch_timeouts().max,
        };
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                // Handling the response may truncate logs, so move it off this thread.
                replicas.offload(cx, |replicas, cx| {
                    replicas.on_leader_offsets(cx, query, response)
                });
            });
    }

    /// Handles a ListOffsets response. The first one triggers the second request, and the second
    /// one resets the replicas.
    fn on_leader_offsets(
        &self,
        cx: &mut Context<'_>,
        query: LogRangeQuery,
        result: Result<ListOffsetsResponse, CallError>,
    ) {
        // On failure, the fetch is retried after its backoff and triggers a new query.
        let Ok(response) = result else { return };
        let offsets = offsets_by_key(&self.shared.image.load(), response);
        let LogRangeQuery {
            id,
            partitions,
            end_offsets: ends,
        } = query;
        let Some(ends) = ends else {
            let ends = Some(offsets);
            return self.send_list_offsets(
                cx,
                LogRangeQuery {
                    id,
                    partitions,
                    end_offsets: ends,
                },
            );
        };
        for OutOfRange {
            key,
            requested,
            starts_after_purge,
        } in partitions
        {
            let (Some(&leader_log_start), Some(&leader_log_end)) =
                (offsets.get(&key), ends.get(&key))
            else {
                continue;
            };
            let Some(hosted) = self.partitions.get(key.0, key.1) else {
                continue;
            };
            let rejection = FetchRejection::OffsetOutOfRange {
                leader_log_start,
                leader_log_end,
            };
            tracing::info!(
                name: "a follower is outside of its leader's log",
                partition = %hosted.name, offset = %requested.offset, %leader_log_start,
                %leader_log_end,
                "the fetch offset of a replica is out of the leader's range: resetting the replica"
            );
            let generations = &self.fetcher.generations;
            let elections = self.losses.elections(key.0, key.1);
            let outcome = hosted.apply_fetch_rejection(
                cx.now,
                RejectedFetch {
                    starts_after_purge,
                    ..rejected_fetch(&requested, rejection)
                },
                elections,
                generations,
                &mut cx.effects,
            );
            self.apply_fetch_outcome(cx, &hosted, (id, key), &requested, outcome);
        }
        self.send_fetch(cx, id);
    }
}
