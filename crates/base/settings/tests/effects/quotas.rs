//! The tests that cover quota settings.

use super::proof::{Proof, in_file, live, of_topics};

const CLIENTS: &str =
    "testing/simulator/tests/effects/quotas.rs::byte_rate_quotas_use_configured_windows";
const PARTITIONS: &str =
    "testing/simulator/tests/effects/quotas.rs::controller_mutation_quota_uses_configured_windows";
const CONNECTIONS: &str =
    "testing/simulator/tests/effects/quotas.rs::connection_rates_reach_driver_from_every_level";
const REFUSED: &str = "crates/security/quota-core/tests/usage.\
                       rs::listener_quota_delays_connections_and_ip_quota_closes_them";
const REPLICAS: &str =
    "testing/simulator/tests/effects/quotas.rs::replication_throttles_apply_from_every_level";
const REPLICATION: &str =
    "testing/simulator/tests/effects/quotas.rs::replication_throttle_uses_configured_windows";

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
