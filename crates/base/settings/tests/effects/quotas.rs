//! The tests that cover quota settings.

use super::proof::{Proof, in_file, live, of_topics};

const CLIENTS: &str = "testing/simulator/tests/effects/quotas.rs::producers_and_consumers_are_throttled_by_the_windows_of_the_file";
const PARTITIONS: &str = "testing/simulator/tests/effects/quotas.rs::partitions_are_created_as_fast_as_the_windows_of_the_file_allow";
const CONNECTIONS: &str = "testing/simulator/tests/effects/quotas.rs::rates_of_connections_are_given_to_the_driver_from_every_level";
const REFUSED: &str = "crates/security/quota-core/tests/usage.rs::connections_wait_at_their_listener_and_an_address_that_opens_too_many_is_refused";
const REPLICAS: &str = "testing/simulator/tests/effects/quotas.rs::new_replicas_catch_up_as_fast_as_the_throttles_allow_from_every_level";
const REPLICATION: &str = "testing/simulator/tests/effects/quotas.rs::throttled_replication_is_measured_over_the_windows_of_the_file";

pub(super) const PROOFS: &[Proof] = &[
    in_file(
        &[CLIENTS],
        &["quota.window.num", "quota.window.size.seconds"],
    ),
    in_file(
        &[PARTITIONS],
        &[
            "controller.quota.window.num",
            "controller.quota.window.size.seconds",
        ],
    ),
    in_file(
        &[REPLICATION],
        &[
            "replication.quota.window.num",
            "replication.quota.window.size.seconds",
        ],
    ),
    live(&[CONNECTIONS, REFUSED], &["max.connection.creation.rate"]),
    live(
        &[REPLICAS],
        &[
            "leader.replication.throttled.rate",
            "follower.replication.throttled.rate",
        ],
    ),
    of_topics(
        &[REPLICAS],
        &[
            "leader.replication.throttled.replicas",
            "follower.replication.throttled.replicas",
        ],
    ),
];
