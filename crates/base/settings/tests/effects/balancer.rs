//! The tests that cover the balancer's settings.

use super::Level::{self, AllBrokers, File};
use super::proof::Coverage;

macro_rules! covered {
    ($levels:expr, $key:literal, $test:literal) => {
        Coverage {
            tests: &[concat!("testing/scenarios/tests/effects/balancer/", $test)],
            levels: $levels,
            keys: &[concat!("highwater.balancer.", $key)],
        }
    };
}

const BOTH: &[Level] = &[File, AllBrokers];

pub(super) const COVERAGE: &[Coverage] = &[
    covered!(BOTH, "mode", "modes.rs::only_mode_full_evens_out_replicas"),
    covered!(
        BOTH,
        "interval.ms",
        "modes.rs::interval_sets_how_soon_new_topic_is_balanced"
    ),
    covered!(
        BOTH,
        "settle.ms",
        "modes.rs::optional_moves_wait_until_the_cluster_has_settled"
    ),
    covered!(
        BOTH,
        "exclude.topics",
        "modes.rs::excluded_topic_is_not_balanced"
    ),
    covered!(
        BOTH,
        "repair.after.ms",
        "repair.rs::replicas_are_replaced_when_the_repair_delay_ends"
    ),
    covered!(
        &[AllBrokers],
        "request",
        "modes.rs::balance_request_runs_once_and_is_removed"
    ),
    covered!(
        &[AllBrokers],
        "drain.brokers",
        "drain.rs::dead_broker_is_drained"
    ),
];
