//! Executes [`environment::Output::Store`].

use std::sync::Arc;

use environment::{Event, StoreCall, StoreError};

use super::shared::Shared;

/// Starts a call. Its result is delivered in a separate thread pool, because the node may verify
/// checksums or wait for a lock, which must not stall other transfers.
pub(super) fn submit_call(shared: &Arc<Shared>, node: usize, call: StoreCall) {
    let (id, receiver) = (call.id, Arc::clone(shared));
    let complete = move |result| {
        let (shared, event) = (Arc::clone(&receiver), Event::StoreCompleted(id, result));
        let deliver = move || shared.deliver_event(node, event, None);
        receiver.store_pools.run(node as u64, deliver);
    };
    match &shared.settings().store {
        Some(store) => store.submit(call.request, call.timeout, complete),
        None => complete(Err(StoreError::Failed(
            "no object store is configured".into(),
        ))),
    }
}
