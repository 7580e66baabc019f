//! Charges a connection's requests to the shared memory budget.

use bytes::BytesMut;
use bytes::buf::Limit;

use super::Connection;
use crate::SMALL_REQUEST_BYTES_MAX;
use crate::traffic::TrafficClass;

impl Connection {
    /// Returns the buffer to read into, or `None` if the connection [is
    /// paused](Connection::is_paused) or lacks memory. In the second case, reading can resume when
    /// the budget wakes the connection.
    pub fn read_buffer(&mut self) -> Option<Limit<&mut BytesMut>> {
        if self.is_paused() {
            return None;
        }
        self.was_denied_memory = false;
        if !self.budget.is_exhausted() {
            return Some(self.reader.read_buffer(None));
        }
        let held_bytes = self.held_bytes();
        if held_bytes < SMALL_REQUEST_BYTES_MAX {
            return Some(
                self.reader
                    .read_buffer(Some(SMALL_REQUEST_BYTES_MAX - held_bytes)),
            );
        }
        if let Some((traffic, missing)) = self.overdraft_candidate() {
            if self.overdraft.is_none() {
                self.overdraft = self.budget.take_overdraft(traffic, held_bytes + missing);
            }
            if self.overdraft.is_some() {
                return Some(self.reader.read_buffer(Some(missing)));
            }
        }
        self.was_denied_memory = true;
        None
    }

    /// Returns whether reading is paused because the budget is exhausted.
    #[must_use]
    pub fn waits_for_memory(&self) -> bool {
        let can_overdraw =
            |(traffic, _)| self.overdraft.is_some() || self.budget.has_overdraft(traffic);
        !self.is_paused()
            && self.budget.is_exhausted()
            && self.held_bytes() >= SMALL_REQUEST_BYTES_MAX
            && !self.overdraft_candidate().is_some_and(can_overdraw)
    }

    fn held_bytes(&self) -> usize {
        self.reader.buffered() + self.pending_request_bytes
    }

    /// Returns the traffic class and the number of missing bytes of the partly received request.
    /// Returns `None` while earlier requests are in flight: completing them will free memory, so no
    /// overdraft is needed.
    fn overdraft_candidate(&self) -> Option<(TrafficClass, usize)> {
        let (received, missing) = self.reader.partial_frame()?;
        self.slots
            .is_empty()
            .then(|| (TrafficClass::of_request(&self.info, received), missing))
    }

    /// Reduces the memory charged for the request in slot `index` to at most `held_bytes`.
    pub(super) fn reduce_charge(&mut self, index: usize, held_bytes: usize) {
        let Some(slot) = self.slots.get_mut(index) else {
            return;
        };
        let released = slot.charged_bytes.saturating_sub(held_bytes);
        slot.charged_bytes -= released;
        self.pending_request_bytes -= released;
        self.budget.release(released);
        // An overdraft always belongs to the first request.
        if index == 0
            && slot.charged_bytes <= SMALL_REQUEST_BYTES_MAX
            && let Some(overdraft) = self.overdraft.take()
        {
            self.budget.return_overdraft(overdraft);
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.budget.release(self.held_bytes());
        if let Some(overdraft) = self.overdraft.take() {
            self.budget.return_overdraft(overdraft);
        }
    }
}
