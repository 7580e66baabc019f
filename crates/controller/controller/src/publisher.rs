//! Parks metadata log fetches until there is something to return.

use std::collections::BTreeMap;

use environment::{ConnectionId, Endpoint, RequestId};
use metadata_store::FetchedLog;
use metadata_store::wire::{AskedLog, fetch_response};
use protocol::messages::fetch::FetchResponse;
use quorum_core::{EpochRefusal, FetchAnswer};
use types::{BrokerId, Instant, Offset};

use crate::reply::ReplyTo;

/// Maximum number of parked fetches. Further fetches get an immediate empty response.
const PARKED_MAX: usize = 10_000;

#[derive(Clone, Debug)]
// RENAME Parked ParkedFetch
pub(crate) struct Parked {
    pub(crate) to: ReplyTo,
    // RENAME asked request
    pub(crate) asked: AskedLog,
    deadline: Instant,
}

impl Parked {
    pub(crate) fn new(to: ReplyTo, asked: AskedLog, now: Instant) -> Self {
        let deadline = now + asked.wait;
        Self {
            to,
            asked,
            deadline,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Publisher {
    parked: BTreeMap<RequestId, Parked>,
    /// The high watermark that was last sent to each replica.
    reported: BTreeMap<BrokerId, Offset>,
}

impl Publisher {
    /// Returns whether to respond now instead of waiting for more records.
    pub(crate) fn is_due(&self, parked: &Parked, fetched: &FetchedLog, now: Instant) -> bool {
        match fetched.answer {
            FetchAnswer::Read { .. } => {
                !fetched.records.is_empty()
                    || parked.deadline <= now
                    || self.has_news(parked, fetched)
            }
            // A leader will be known soon, and an immediate retry would not find it any sooner.
            FetchAnswer::Refused(EpochRefusal::NotLeader) if fetched.leader.is_none() => {
                parked.deadline <= now
            }
            FetchAnswer::Refused(_) | FetchAnswer::Diverging(_) | FetchAnswer::Snapshot(_) => true,
        }
    }

    /// Returns whether the replica has not yet been sent the current high watermark for its
    /// records.
    // RENAME has_news has_new_high_watermark
    fn has_news(&self, parked: &Parked, fetched: &FetchedLog) -> bool {
        let Some(replica) = parked.asked.fetch.request.replica else {
            return false;
        };
        let reported = self.reported.get(&replica).copied();
        let reaches = parked.asked.fetch.request.log_end.offset;
        fetched
            .high_watermark
            .is_some_and(|mark| Some(mark) > reported && reported < Some(reaches))
    }

    pub(crate) fn park(&mut self, parked: Parked) {
        self.parked.insert(parked.to.request, parked);
    }

    pub(crate) fn is_full(&self) -> bool {
        self.parked.len() >= PARKED_MAX
    }

    pub(crate) fn take_all(&mut self) -> BTreeMap<RequestId, Parked> {
        std::mem::take(&mut self.parked)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.parked.is_empty()
    }

    pub(crate) fn disconnected(&mut self, connection: ConnectionId) {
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
        parked: &Parked,
        fetched: FetchedLog,
        voters: &BTreeMap<BrokerId, Endpoint>,
    ) -> FetchResponse {
        let replica = parked.asked.fetch.request.replica;
        if let (Some(replica), Some(mark)) = (replica, fetched.high_watermark) {
            self.reported.insert(replica, mark);
        }
        fetch_response(&parked.asked, fetched, voters)
    }

    /// Forgets the high watermarks that were sent. Called when a new epoch starts.
    // RENAME forget reset_high_watermarks
    pub(crate) fn forget(&mut self) {
        self.reported.clear();
    }
}
