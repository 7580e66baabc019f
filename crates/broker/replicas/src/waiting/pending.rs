//! Multi-partition requests that wait for replication or a flush.
//!
//! The handler opens a slot for each partition that must wait, records the provisional results, and
//! finally calls [`PendingRequest::finish_handling`]. Other threads complete slots concurrently,
//! possibly before the handler has recorded their results. The response is returned to
//! whichever thread finishes last.

use std::sync::Arc;

use protocol::messages::delete_records::{DeleteRecordsPartitionResult, DeleteRecordsResponse};
use protocol::messages::produce::{PartitionProduceResponse, ProduceResponse};

use super::Waiter;
use crate::locked;
use crate::runtime::return_address::ReturnAddress;
use crate::runtime::sync::Mutex;

/// The position of a partition's result in a response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Slot {
    /// Index in the response's topic list.
    pub topic: usize,
    /// Index in that topic's partition list.
    pub partition: usize,
}

/// A response that has one result per partition.
pub trait PartitionResults {
    type Entry;

    fn entry_mut(&mut self, slot: Slot) -> Option<&mut Self::Entry>;

    fn has_failed(entry: &Self::Entry) -> bool;

    /// Called when a partition has failed before the handler recorded its provisional result. Keeps
    /// the error, and copies only the partition index from `provisional`.
    fn keep_failure(entry: &mut Self::Entry, provisional: &Self::Entry);
}

pub type PendingProduce = PendingRequest<ProduceResponse>;
pub type PendingDelete = PendingRequest<DeleteRecordsResponse>;

/// A waiting request. Its response is returned exactly once, either when its last partition
/// completes or when it times out.
#[derive(Debug)]
pub struct PendingRequest<R> {
    pub to: ReturnAddress,
    /// The listener that received the request. Broker endpoints in the response must use it.
    pub listener: Arc<str>,
    state: Mutex<State<R>>,
}

#[derive(Debug)]
struct State<R> {
    response: Option<R>,
    waiting_slots: Vec<Slot>,
    /// Whether the handler is still adding partitions.
    is_handler_running: bool,
}

impl<R: PartitionResults> PendingRequest<R> {
    /// Creates a request that is still being handled. `response` must have an entry for every
    /// partition.
    pub fn new(to: ReturnAddress, listener: &Arc<str>, response: R) -> Self {
        let state = State {
            response: Some(response),
            waiting_slots: Vec::new(),
            is_handler_running: true,
        };
        Self {
            to,
            listener: Arc::clone(listener),
            state: Mutex::new(state),
        }
    }

    /// Marks a partition as waiting until [`Self::complete`] is called for it.
    pub fn mark_waiting(&self, slot: Slot) {
        locked(&self.state).waiting_slots.push(slot);
    }

    /// Records the handler's result for a partition. `waits` is true if the partition had to wait.
    /// If that wait has already ended with an error, the error is kept.
    pub fn record_result(&self, slot: Slot, result: R::Entry, waits: bool) {
        let mut state = locked(&self.state);
        let is_complete = waits && !state.waiting_slots.contains(&slot);
        state.update_entry(slot, |entry| {
            if is_complete && R::has_failed(entry) {
                R::keep_failure(entry, &result);
            } else {
                *entry = result;
            }
        });
    }

    /// Signals that the handler is done. Returns the response if no partition is waiting.
    pub fn finish_handling(&self) -> Option<R> {
        let mut state = locked(&self.state);
        state.is_handler_running = false;
        state.take_if_done()
    }

    /// Completes a partition, using `change` to finalize its result. Returns the response if
    /// nothing else is outstanding.
    pub fn complete(&self, slot: Slot, change: impl FnOnce(&mut R::Entry)) -> Option<R> {
        let mut state = locked(&self.state);
        let open = state
            .waiting_slots
            .iter()
            .position(|other| *other == slot)?;
        state.waiting_slots.swap_remove(open);
        state.update_entry(slot, change);
        state.take_if_done()
    }

    /// Times out the request by applying `change` to every waiting partition. Returns the response
    /// unless it was already returned or the handler is still running.
    pub fn expire(&self, change: impl Fn(&mut R::Entry)) -> Option<R> {
        let mut state = locked(&self.state);
        for slot in std::mem::take(&mut state.waiting_slots) {
            state.update_entry(slot, &change);
        }
        state.take_if_done()
    }

    pub(crate) fn is_completed(&self) -> bool {
        locked(&self.state).response.is_none()
    }
}

impl PendingProduce {
    /// Copies the topic names out of the request's buffer, so that the buffer can be freed. Returns
    /// an estimate of the memory that the waiting request still uses.
    pub fn detach_from_request(&self) -> usize {
        const PARTITION_BYTES: usize =
            size_of::<PartitionProduceResponse>() + size_of::<Slot>() + size_of::<Waiter>();
        let mut bytes = size_of::<Self>();
        let mut state = locked(&self.state);
        for topic in state.response.iter_mut().flat_map(|it| &mut it.responses) {
            topic.name = topic.name.detached();
            bytes += size_of_val(topic) + topic.name.len();
            bytes += topic.partition_responses.len() * PARTITION_BYTES;
        }
        bytes
    }
}

impl<R: PartitionResults> State<R> {
    fn update_entry(&mut self, slot: Slot, change: impl FnOnce(&mut R::Entry)) {
        let entry = self.response.as_mut().and_then(|it| it.entry_mut(slot));
        if let Some(entry) = entry {
            change(entry);
        }
    }

    fn take_if_done(&mut self) -> Option<R> {
        if self.is_handler_running || !self.waiting_slots.is_empty() {
            return None;
        }
        self.response.take()
    }
}

impl PartitionResults for ProduceResponse {
    type Entry = PartitionProduceResponse;

    fn entry_mut(&mut self, slot: Slot) -> Option<&mut Self::Entry> {
        let topic = self.responses.get_mut(slot.topic)?;
        topic.partition_responses.get_mut(slot.partition)
    }

    fn has_failed(entry: &Self::Entry) -> bool {
        entry.error_code != 0
    }

    fn keep_failure(entry: &mut Self::Entry, provisional: &Self::Entry) {
        entry.index = provisional.index;
    }
}

impl PartitionResults for DeleteRecordsResponse {
    type Entry = DeleteRecordsPartitionResult;

    fn entry_mut(&mut self, slot: Slot) -> Option<&mut Self::Entry> {
        let topic = self.topics.get_mut(slot.topic)?;
        topic.partitions.get_mut(slot.partition)
    }

    fn has_failed(entry: &Self::Entry) -> bool {
        entry.error_code != 0
    }

    fn keep_failure(entry: &mut Self::Entry, provisional: &Self::Entry) {
        entry.partition_index = provisional.partition_index;
    }
}

#[cfg(test)]
mod tests {
    use environment::{ConnectionId, RequestId};
    use protocol::messages::produce::TopicProduceResponse;
    use protocol::{ApiKey, ErrorCode};

    use super::*;

    const SLOT: Slot = Slot {
        topic: 0,
        partition: 0,
    };

    fn pending_produce() -> PendingProduce {
        let id = RequestId {
            connection: ConnectionId(1),
            sequence: 0,
        };
        let to = ReturnAddress {
            id,
            api: ApiKey::Produce,
            version: 12,
            correlation_id: 1,
            throttle_time_ms: 0,
        };
        let topic = TopicProduceResponse {
            partition_responses: vec![PartitionProduceResponse::default()],
            ..TopicProduceResponse::default()
        };
        let response = ProduceResponse {
            responses: vec![topic],
            ..ProduceResponse::default()
        };
        PendingProduce::new(to, &"PLAINTEXT".into(), response)
    }

    fn written_result() -> PartitionProduceResponse {
        PartitionProduceResponse {
            index: 3,
            base_offset: 17,
            ..PartitionProduceResponse::default()
        }
    }

    fn single_result(response: Option<ProduceResponse>) -> PartitionProduceResponse {
        let mut response = response.expect("answered");
        response.responses.remove(0).partition_responses.remove(0)
    }

    #[test]
    fn early_successful_completion_keeps_handler_result() {
        let pending = pending_produce();
        pending.mark_waiting(SLOT);
        assert!(pending.complete(SLOT, |_| {}).is_none(), "still filling");
        pending.record_result(SLOT, written_result(), true);
        assert_eq!(single_result(pending.finish_handling()), written_result());
    }

    #[test]
    fn early_failure_is_not_overwritten_by_handler_result() {
        let pending = pending_produce();
        pending.mark_waiting(SLOT);
        let failed = ErrorCode::NotLeaderOrFollower.code();
        pending.complete(SLOT, |entry| entry.error_code = failed);
        pending.record_result(SLOT, written_result(), true);
        let result = single_result(pending.finish_handling());
        assert_eq!((result.index, result.error_code), (3, failed));
    }

    #[test]
    fn completing_last_partition_returns_response() {
        let pending = pending_produce();
        pending.mark_waiting(SLOT);
        pending.record_result(SLOT, written_result(), true);
        assert!(pending.finish_handling().is_none());
        assert_eq!(
            single_result(pending.complete(SLOT, |_| {})),
            written_result()
        );
        assert!(pending.is_completed());
    }
}
