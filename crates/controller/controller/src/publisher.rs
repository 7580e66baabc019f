//! Delays ("parks") metadata log fetches until there is something to return.

use std::collections::BTreeMap;

use environment::{ConnectionId, Endpoint, RequestId};
use metadata_store::FetchedLog;
use metadata_store::wire::{MetadataFetchRequest, fetch_response};
use protocol::messages::fetch::FetchResponse;
use quorum_core::{FetchPlan, QuorumError};
use types::{BrokerId, Instant, Offset};

use crate::reply::ReplyTo;

/// Maximum number of parked fetches. Further fetches get an immediate empty response.
const PARKED_FETCHES_MAX: usize = 10_000;

#[derive(Clone, Debug)]
pub(crate) struct ParkedFetch {
    pub(crate) to: ReplyTo,
    pub(crate) request: MetadataFetchRequest,
    deadline: Instant,
}

impl ParkedFetch {
    pub(crate) fn new(to: ReplyTo, request: MetadataFetchRequest, now: Instant) -> Self {
        let deadline = now + request.max_wait;
        Self {
            to,
            request,
            deadline,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Publisher {
    parked: BTreeMap<RequestId, ParkedFetch>,
    /// The high watermark that was last sent to each replica.
    sent_high_watermarks: BTreeMap<BrokerId, Offset>,
}

impl Publisher {
    /// Returns whether to respond now instead of waiting for more records.
    pub(crate) fn is_due(&self, parked: &ParkedFetch, fetched: &FetchedLog, now: Instant) -> bool {
        match fetched.outcome {
            FetchPlan::Read { .. } => {
                !fetched.records.is_empty()
                    || parked.deadline <= now
                    || self.has_new_high_watermark(parked, fetched)
            }
            // Wait for the election to end. An immediate response would only cause useless retries.
            FetchPlan::Rejected(QuorumError::NotLeader) if fetched.leader.is_none() => {
                parked.deadline <= now
            }
            FetchPlan::Rejected(_) | FetchPlan::Diverging(_) | FetchPlan::Snapshot(_) => true,
        }
    }

    /// Returns whether the high watermark has advanced since it was last sent to the replica, and
    /// now covers more of the replica's log.
    fn has_new_high_watermark(&self, parked: &ParkedFetch, fetched: &FetchedLog) -> bool {
        let Some(replica) = parked.request.fetch.request.replica else {
            return false;
        };
        let reported = self.sent_high_watermarks.get(&replica.id).copied();
        let log_end_offset = parked.request.fetch.request.log_end.offset;
        fetched.high_watermark.is_some_and(|high_watermark| {
            Some(high_watermark) > reported && reported < Some(log_end_offset)
        })
    }

    pub(crate) fn park(&mut self, parked: ParkedFetch) {
        self.parked.insert(parked.to.request, parked);
    }

    pub(crate) fn is_full(&self) -> bool {
        self.parked.len() >= PARKED_FETCHES_MAX
    }

    pub(crate) fn take_all(&mut self) -> BTreeMap<RequestId, ParkedFetch> {
        std::mem::take(&mut self.parked)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.parked.is_empty()
    }

    pub(crate) fn on_disconnect(&mut self, connection: ConnectionId) {
        self.parked
            .retain(|request, _| request.connection != connection);
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        self.parked
            .values()
            .map(|parked| parked.deadline)
            .min()
            .unwrap_or(Instant::NEVER)
    }

    pub(crate) fn respond(
        &mut self,
        parked: &ParkedFetch,
        fetched: FetchedLog,
        voters: &BTreeMap<BrokerId, Endpoint>,
    ) -> FetchResponse {
        let replica = parked.request.fetch.request.replica;
        if let (Some(replica), Some(high_watermark)) = (replica, fetched.high_watermark) {
            self.sent_high_watermarks.insert(replica.id, high_watermark);
        }
        fetch_response(&parked.request, fetched, voters)
    }

    /// Forgets the high watermarks that were sent. Called when a new epoch starts.
    pub(crate) fn reset_high_watermarks(&mut self) {
        self.sent_high_watermarks.clear();
    }
}
