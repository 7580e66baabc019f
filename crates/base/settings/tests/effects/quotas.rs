//! The tests that cover quota settings.

use super::Level::{AllBrokers, File, OneBroker};
use super::proof::{Coverage, dynamic_settings, static_settings, topic_overrides};

const CLIENT_QUOTA_TEST: &str =
    "testing/scenarios/tests/effects/quotas.rs::byte_rate_quotas_use_configured_windows";
const MUTATION_QUOTA_TEST: &str =
    "testing/scenarios/tests/effects/quotas.rs::controller_mutation_quota_uses_configured_windows";
const CONNECTION_RATE_TEST: &str = "testing/scenarios/tests/effects/quotas.rs::connection_rate_limits_apply_from_every_config_source";
const LISTENER_QUOTA_TEST: &str = "crates/security/quota-core/tests/quotas/usage.rs::listener_quota_delays_connections_and_ip_quota_closes_them";
const THROTTLE_TEST: &str = "testing/scenarios/tests/effects/quotas.rs::replication_throttles_apply_from_every_config_source";
const MOVE_RATE_TEST: &str =
    "testing/scenarios/tests/effects/move_throttle.rs::move_rate_applies_from_every_config_source";
const CORDON_TEST: &str = "testing/scenarios/tests/clusters/cordoned_directories.rs::cordoned_directory_gets_no_new_replicas";
const DIRECTORY_RATE_TEST: &str = "testing/scenarios/tests/clusters/directory_moves/scenarios.rs::directory_move_rate_applies_from_every_config_source";
const REPLICATION_TEST: &str =
    "testing/scenarios/tests/effects/quotas.rs::replication_throttle_uses_configured_windows";

pub(super) const COVERAGE: &[Coverage] = &[
    static_settings(
        &[CLIENT_QUOTA_TEST],
        &["quota.window.num", "quota.window.size.seconds"],
    ),
    static_settings(
        &[MUTATION_QUOTA_TEST],
        &[
            "controller.quota.window.num",
            "controller.quota.window.size.seconds",
        ],
    ),
    static_settings(
        &[REPLICATION_TEST],
        &[
            "replication.quota.window.num",
            "replication.quota.window.size.seconds",
        ],
    ),
    dynamic_settings(
        &[CONNECTION_RATE_TEST, LISTENER_QUOTA_TEST],
        &["max.connection.creation.rate"],
    ),
    dynamic_settings(
        &[THROTTLE_TEST],
        &[
            "leader.replication.throttled.rate",
            "follower.replication.throttled.rate",
        ],
    ),
    Coverage {
        tests: &[MOVE_RATE_TEST],
        levels: &[File, AllBrokers],
        keys: &["highwater.balancer.bytes.per.second"],
    },
    dynamic_settings(
        &[DIRECTORY_RATE_TEST],
        &["replica.alter.log.dirs.io.max.bytes.per.second"],
    ),
    Coverage {
        tests: &[CORDON_TEST],
        levels: &[File, OneBroker],
        keys: &["cordoned.log.dirs"],
    },
    topic_overrides(
        &[THROTTLE_TEST],
        &[
            "leader.replication.throttled.replicas",
            "follower.replication.throttled.replicas",
        ],
    ),
];
