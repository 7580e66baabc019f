//! Requests that wait briefly for the previous transaction to complete, which saves their clients a
//! retry.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use coordinator_core::Ticket;
use types::Instant;

use crate::{AddPartitions, InitProducer, TransactionalId};

/// Maximum wait. It is short because responses on a connection are sent in order, so a parked
/// request delays later ones.
const PARK_TIMEOUT: Duration = Duration::from_millis(50);

/// A request that resumes when the previous transaction completes.
#[derive(Debug)]
pub(crate) enum ParkedRequest {
    Init(InitProducer),
    Add(AddPartitions),
}

#[derive(Debug, Default)]
pub(crate) struct ParkedRequests {
    requests: BTreeMap<TransactionalId, Vec<(Ticket, ParkedRequest)>>,
    /// Request deadlines in ascending order. May include requests that have already resumed.
    deadlines: VecDeque<(Instant, TransactionalId, Ticket)>,
}

impl ParkedRequests {
    pub(crate) fn park(
        &mut self,
        now: Instant,
        id: TransactionalId,
        ticket: Ticket,
        request: ParkedRequest,
    ) {
        self.deadlines
            .push_back((now + PARK_TIMEOUT, id.clone(), ticket));
        self.requests.entry(id).or_default().push((ticket, request));
    }

    /// Removes and returns the requests parked for this transactional ID.
    pub(crate) fn take(&mut self, id: &TransactionalId) -> Vec<(Ticket, ParkedRequest)> {
        let taken = self.requests.remove(id).unwrap_or_default();
        if self.requests.is_empty() {
            self.deadlines.clear();
        }
        taken
    }

    /// Removes and returns the requests that have timed out.
    pub(crate) fn expire(&mut self, now: Instant) -> Vec<Ticket> {
        let mut expired = Vec::new();
        while let Some((_, id, ticket)) = self
            .deadlines
            .pop_front_if(|(deadline, ..)| *deadline <= now)
        {
            let Some(waiting) = self.requests.get_mut(&id) else {
                continue;
            };
            if let Some(index) = waiting.iter().position(|(it, _)| *it == ticket) {
                waiting.remove(index);
                expired.push(ticket);
            }
            if waiting.is_empty() {
                self.requests.remove(&id);
            }
        }
        expired
    }

    /// Removes and returns all requests.
    pub(crate) fn abandon(&mut self) -> Vec<Ticket> {
        self.deadlines.clear();
        let all = std::mem::take(&mut self.requests).into_values().flatten();
        all.map(|(ticket, _)| ticket).collect()
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let first = self.deadlines.front();
        first.map_or(Instant::NEVER, |(deadline, ..)| *deadline)
    }
}
