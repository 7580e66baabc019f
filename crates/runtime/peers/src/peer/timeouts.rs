//! Timeouts of calls, connection attempts and idle connections.
//!
//! A call's timeout measures lack of progress. It restarts when the connection is established, when
//! the request is sent, and whenever another [`PROGRESS_BYTES`] have been transferred.

use environment::CallError;
use types::Instant;

use super::{Peer, State};

/// Number of transferred bytes that count as progress. A peer that transfers fewer within a call's
/// timeout is considered stalled.
const PROGRESS_BYTES: u64 = 8 << 10;

impl Peer {
    /// Records transferred bytes, and restarts the timeouts of the calls in flight if they amount
    /// to progress.
    ///
    /// Transfers never extend a call on a control lane, so a slow peer cannot delay an election or
    /// a heartbeat.
    pub(super) fn record_transfer(&mut self, now: Instant, bytes: u64) {
        self.transferred_bytes += bytes;
        if self.transferred_bytes < PROGRESS_BYTES {
            return;
        }
        self.transferred_bytes = 0;
        for sent in &mut self.in_flight {
            if let Some(call) = sent.kind.call()
                && !call.lane.uses_control_thread()
            {
                sent.deadline = now + call.timeout;
            }
        }
    }

    /// Returns when the driver must next call [`Peer::on_deadline`] and [`Peer::next_action`].
    #[must_use]
    pub fn deadline(&self) -> Instant {
        let queued = self.queued.iter().map(|call| call.deadline);
        let in_flight = self.in_flight.iter().map(|call| call.deadline);
        let idle = self.last_used + self.limits.idle_timeout;
        let state_deadline = match self.state {
            State::Dialling { until } => until,
            State::Down if !self.queued.is_empty() => self.dial_not_before,
            State::Broken => Instant(0),
            State::Up if self.in_flight.is_empty() => idle.min(self.reauthenticate_at),
            State::Up => self.reauthenticate_at,
            State::Down => idle,
        };
        queued.chain(in_flight).fold(state_deadline, Instant::min)
    }

    /// Times out overdue calls and dials, and closes the connection if it has been idle for too
    /// long.
    pub fn on_deadline(&mut self, now: Instant) {
        let outcomes = &mut self.outcomes;
        self.queued.retain(|call| {
            let due = call.deadline <= now;
            if due {
                outcomes.push_back((call.id, Err(CallError::TimedOut)));
            }
            !due
        });
        let in_flight = self.in_flight.len();
        self.in_flight.retain(|sent| {
            let due = sent.deadline <= now;
            if let Some(call) = sent.kind.call().filter(|_| due) {
                outcomes.push_back((call.id, Err(CallError::TimedOut)));
            }
            !due
        });
        if self.in_flight.len() < in_flight {
            // Responses arrive in order, so later calls would be stuck behind the one that timed
            // out.
            self.fail_in_flight();
            self.state = State::Broken;
            return;
        }
        match self.state {
            State::Dialling { until } if until <= now => {
                self.on_dial_failed(&CallError::Disconnected);
                self.state = State::Broken;
            }
            State::Up if self.is_idle(now) => self.state = State::Broken,
            State::Dialling { .. } | State::Up | State::Down | State::Broken => {}
        }
    }

    fn is_idle(&self, now: Instant) -> bool {
        self.queued.is_empty()
            && self.in_flight.is_empty()
            && now >= self.last_used + self.limits.idle_timeout
    }

    /// Returns whether the connection is closed and has been idle long enough to be discarded.
    #[must_use]
    pub fn is_expired(&self, now: Instant) -> bool {
        self.state == State::Down && self.outcomes.is_empty() && self.is_idle(now)
    }
}
