//! Counts the recovery code paths that a history reaches, using the names of the nodes' log events.

use std::cell::RefCell;
use std::collections::BTreeMap;

use tracing::{Event, Metadata, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

/// Returns whether an event has an explicit name. The default name is `event FILE:LINE`.
pub(crate) fn is_branch(metadata: &Metadata<'_>) -> bool {
    metadata.is_event() && !metadata.name().starts_with("event ")
}

thread_local! {
    static COUNTS: RefCell<BTreeMap<&'static str, u64>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns and resets the counts of this thread. A history runs entirely on one thread.
pub fn take_counts() -> BTreeMap<&'static str, u64> {
    COUNTS.take()
}

/// The `tracing` layer that counts events by name. It must be filtered with [`is_branch`].
pub(crate) struct BranchCounter;

impl<S: Subscriber> Layer<S> for BranchCounter {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        COUNTS.with_borrow_mut(|reached| *reached.entry(event.metadata().name()).or_default() += 1);
    }
}
