//! Checks for settings that are valid individually but conflict with each other.

use crate::balancer::dedicated_controller_warning;
use crate::broker::BrokerConfig;
use crate::error::{ConfigError, Warning};
use crate::read::SettingsReader;
use crate::table::broker_setting;
use crate::zookeeper::generated_id_warning;

/// Warns about the `password.encoder.*` settings of a node in KRaft mode.
fn password_encoder_warnings(read: &SettingsReader<'_, '_>) -> Vec<Warning> {
    let keys = read.static_settings.keys();
    keys.filter(|key| key.starts_with("password.encoder.") && broker_setting(key).is_some())
        .map(|key| Warning::no_effect(key, "passwords are encrypted only in ZooKeeper"))
        .collect()
}

fn heartbeat_warning(config: &BrokerConfig) -> Option<Warning> {
    let effect = "is more than half of broker.session.timeout.ms: one late heartbeat fences the \
                  broker";
    (config.heartbeat_interval * 2 > config.session_timeout)
        .then(|| Warning::new("broker.heartbeat.interval.ms", effect))
}

pub(crate) fn check_consistency(
    config: &BrokerConfig,
    read: &SettingsReader<'_, '_>,
    warnings: &mut Vec<Warning>,
    errors: &mut Vec<ConfigError>,
) {
    warnings.extend(heartbeat_warning(config));
    warnings.extend(dedicated_controller_warning(config, read));
    let ensemble = config.zookeeper.as_ref();
    warnings.extend(ensemble.and_then(|ensemble| generated_id_warning(ensemble, read)));
    if ensemble.is_none() {
        warnings.extend(password_encoder_warnings(read));
    }
    errors.extend(crate::tiering::check_tiering(config, read));
    let cordoned = read.static_text(BrokerConfig::CORDONED_LOG_DIRS);
    errors.extend(cordoned.and_then(|value| config.validate_cordoned_log_dirs(value).err()));
    let mut require = |condition: bool, key: &str, reason: &str, remedy: &str| {
        if !condition {
            let value = read.text(key);
            errors.push(ConfigError::new(key, value, reason).remedy(remedy));
        }
    };
    require(
        config.heartbeat_interval < config.session_timeout,
        "broker.heartbeat.interval.ms",
        "It must be less than broker.session.timeout.ms, or the broker is fenced between its \
         heartbeats",
        "Raise broker.session.timeout.ms or lower the interval",
    );
    require(
        config.replica.fetch_wait_max <= config.replica.lag_time_max,
        "replica.fetch.wait.max.ms",
        "It must be at most replica.lag.time.max.ms, or followers that wait fall out of sync",
        "Lower it, or raise replica.lag.time.max.ms",
    );
    require(
        config.replica.fetch_wait_max <= config.replica.socket_timeout,
        "replica.fetch.wait.max.ms",
        "It must be at most replica.socket.timeout.ms",
        "Lower it, or raise replica.socket.timeout.ms",
    );
    require(
        config.group.session_timeout_min <= config.group.session_timeout_max,
        "group.min.session.timeout.ms",
        "It must be at most group.max.session.timeout.ms",
        "Lower it, or raise group.max.session.timeout.ms",
    );
    require(
        config.network.queued_request_bytes_max >= u64::from(config.network.request_bytes_max),
        "queued.max.request.bytes",
        "It must hold at least one request of socket.request.max.bytes",
        "Raise it, set it to -1, or lower socket.request.max.bytes",
    );
    require(
        config.offsets.topic_compression_codec <= 4,
        "offsets.topic.compression.codec",
        "There are codecs 0 to 4",
        "Use 0 none, 1 gzip, 2 snappy, 3 lz4 or 4 zstd",
    );
    require(
        config.replica.default_replication_factor >= 1,
        "default.replication.factor",
        "A partition has at least one replica",
        "Set it to 1 or more",
    );
}
