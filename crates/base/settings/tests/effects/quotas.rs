//! The tests that cover quota settings.

use super::proof::{Coverage, dynamic_settings, static_settings, topic_overrides};

// RENAME CLIENTS CLIENT_QUOTA_TEST
const CLIENTS: &str =
    "testing/simulator/tests/effects/quotas.rs::byte_rate_quotas_use_configured_windows";
// RENAME PARTITIONS MUTATION_QUOTA_TEST
const PARTITIONS: &str =
    "testing/simulator/tests/effects/quotas.rs::controller_mutation_quota_uses_configured_windows";
// RENAME CONNECTIONS CONNECTION_RATE_TEST
const CONNECTIONS: &str = "testing/simulator/tests/effects/quotas.rs::connection_rate_limits_apply_from_every_config_source";
// RENAME REFUSED LISTENER_QUOTA_TEST
const REFUSED: &str = "crates/security/quota-core/tests/usage.rs::listener_quota_delays_connections_and_ip_quota_closes_them";
// RENAME REPLICAS THROTTLE_TEST
const REPLICAS: &str = "testing/simulator/tests/effects/quotas.rs::replication_throttles_apply_from_every_config_source";
// RENAME REPLICATION REPLICATION_TEST
const REPLICATION: &str =
    "testing/simulator/tests/effects/quotas.rs::replication_throttle_uses_configured_windows";

// RENAME PROOFS COVERAGE
pub(super) const PROOFS: &[Coverage] = &[
    static_settings(
        &[CLIENTS],
        &["quota.window.num", "quota.window.size.seconds"],
    ),
    static_settings(
        &[PARTITIONS],
        &[
            "controller.quota.window.num",
            "controller.quota.window.size.seconds",
        ],
    ),
    static_settings(
        &[REPLICATION],
        &[
            "replication.quota.window.num",
            "replication.quota.window.size.seconds",
        ],
    ),
    dynamic_settings(&[CONNECTIONS, REFUSED], &["max.connection.creation.rate"]),
    dynamic_settings(
        &[REPLICAS],
        &[
            "leader.replication.throttled.rate",
            "follower.replication.throttled.rate",
        ],
    ),
    topic_overrides(
        &[REPLICAS],
        &[
            "leader.replication.throttled.replicas",
            "follower.replication.throttled.replicas",
        ],
    ),
];
