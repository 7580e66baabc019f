//! Counts the recovery code paths that a history reaches, using the names of the nodes' log events.

use std::cell::RefCell;
use std::collections::BTreeMap;

use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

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

/// The code paths of tiered storage.
pub(crate) const TIERING_BRANCHES: [&str; 3] = [
    "a follower skips remote records",
    "a remote read fails",
    "tiered storage fails",
];

pub(crate) fn is_branch(name: &str) -> bool {
    BRANCHES.contains(&name) || TIERING_BRANCHES.contains(&name)
}

thread_local! {
    static COUNTS: RefCell<BTreeMap<&'static str, u64>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns and resets the counts of this thread. A history runs entirely on one thread.
pub(crate) fn take_counts() -> BTreeMap<&'static str, u64> {
    COUNTS.take()
}

/// The `tracing` layer that counts events by name. It must be filtered with [`is_branch`].
pub(crate) struct BranchCounter;

impl<S: Subscriber> Layer<S> for BranchCounter {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        COUNTS.with_borrow_mut(|reached| *reached.entry(event.metadata().name()).or_default() += 1);
    }
}
