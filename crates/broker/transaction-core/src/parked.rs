//! Requests that wait a moment for the end of the transaction before, so that their clients need not ask again.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use coordinator_core::Ticket;
use types::Instant;

use crate::{AddPartitions, InitProducer, TransactionalId};

/// How long. Answers of one connection leave in their order, so others may wait behind this one.
const PATIENCE: Duration = Duration::from_millis(50);

/// A request that goes on when the transaction before has ended.
#[derive(Debug)]
pub(crate) enum Waiting {
    Init(InitProducer),
    Add(AddPartitions),
}

#[derive(Debug, Default)]
pub(crate) struct Parked {
    requests: BTreeMap<TransactionalId, Vec<(Ticket, Waiting)>>,
    /// When each of them has waited long enough, in this order. Those that went on are still here.
    until: VecDeque<(Instant, TransactionalId, Ticket)>,
}

impl Parked {
    pub(crate) fn park(
        &mut self,
        now: Instant,
        id: TransactionalId,
        ticket: Ticket,
        request: Waiting,
    ) {
        self.until.push_back((now + PATIENCE, id.clone(), ticket));
        self.requests.entry(id).or_default().push((ticket, request));
    }

    /// Those that waited for this transactional id.
    pub(crate) fn take(&mut self, id: &TransactionalId) -> Vec<(Ticket, Waiting)> {
        let taken = self.requests.remove(id).unwrap_or_default();
        if self.requests.is_empty() {
            self.until.clear();
        }
        taken
    }

    /// Those that have waited long enough.
    pub(crate) fn expire(&mut self, now: Instant) -> Vec<Ticket> {
        let mut expired = Vec::new();
        while let Some((_, id, ticket)) = self.until.pop_front_if(|(until, ..)| *until <= now) {
            let Some(waiting) = self.requests.get_mut(&id) else {
                continue;
            };
            if let Some(place) = waiting.iter().position(|(it, _)| *it == ticket) {
                waiting.remove(place);
                expired.push(ticket);
            }
            if waiting.is_empty() {
                self.requests.remove(&id);
            }
        }
        expired
    }

    /// All of them.
    pub(crate) fn abandon(&mut self) -> Vec<Ticket> {
        self.until.clear();
        let all = std::mem::take(&mut self.requests).into_values().flatten();
        all.map(|(ticket, _)| ticket).collect()
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let first = self.until.front();
        first.map_or(Instant::NEVER, |(until, ..)| *until)
    }
}
