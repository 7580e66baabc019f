//! Counts the recovery code paths that a history reaches, using the names of the nodes' log events.

use std::cell::RefCell;
use std::collections::BTreeMap;

use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

/// The names of the counted events.
pub(crate) const BRANCHES: [&str; 21] = [
    "a log is recovered",
    "recovery truncates a log",
    "recovery finds damage",
    "scrubbing finds damage",
    "a damaged leader transfers leadership",
    "a leader on a slow disk transfers leadership",
    "damage is repaired",
    "damage cannot be repaired yet",
    "a follower is truncated",
    "a follower is emptied",
    "a follower is outside of its leader's log",
    "a voter loads a snapshot",
    "a voter becomes a candidate",
    "a broker loads a snapshot",
    "the last log directory fails",
    "a session ends",
    "a refused connection proves a death",
    "records are lost",
    "a registration is repeated",
    "a coordinator is loaded",
    "a replica is copied again",
];

thread_local! {
    // RENAME REACHED COUNTS
    static REACHED: RefCell<BTreeMap<&'static str, u64>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns and resets the counts of this thread. A history runs entirely on one thread.
// RENAME take take_counts
pub(crate) fn take() -> BTreeMap<&'static str, u64> {
    REACHED.take()
}

/// The `tracing` layer that counts events by name. It must be filtered to [`BRANCHES`].
pub(crate) struct BranchCounter;

impl<S: Subscriber> Layer<S> for BranchCounter {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        REACHED
            .with_borrow_mut(|reached| *reached.entry(event.metadata().name()).or_default() += 1);
    }
}
