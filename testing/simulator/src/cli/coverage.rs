//! The counters that `--require-coverage` requires.

use std::collections::BTreeSet;

use group_workload::Check;

use crate::checkers::TieringChecker;
use crate::histories::{Fault, LIVENESS_CHECKED, LOSS_CHECKED};

/// The names of the log events in the nodes' recovery paths.
const BRANCHES: &[&str] = &[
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
    "a follower skips remote records",
    "a remote read fails",
    "tiered storage fails",
];

/// The observations without which a fault or a checker would have had no effect.
const OBSERVATIONS: &[&str] = &[
    LIVENESS_CHECKED,
    LOSS_CHECKED,
    "a read fails with EIO",
    "a write fails with EIO",
    "a flush fails with EIO",
    "a partly deleted open transaction is checked",
    "a transaction committed",
    "a transaction aborted",
    "a permission used",
    "a permission refused",
    "a record compacted away",
    "a compacted topic recreated during a cleaning",
    "topic made again under its name",
    "a move between log directories",
    "a move by the balancer",
    "a stop check finds no partition at risk",
    "an unclean election",
];

/// Returns every type of fault, recovery path and check.
pub(super) fn required_counters() -> BTreeSet<&'static str> {
    let mut counters = Fault::classes();
    counters.extend(BRANCHES.iter().chain(OBSERVATIONS));
    counters.extend(TieringChecker::COUNTERS);
    counters.extend(Check::CONSUMER.map(Check::name));
    counters.extend(Check::SHARE_AND_STREAMS.map(Check::name));
    counters
}
