//! Validates combinations of tiered storage settings, by Kafka's rules.

use crate::broker::BrokerConfig;
use crate::describe::Lookup;
use crate::error::ConfigError;
use crate::remote_topic::{Limits, RemoteTopicSettings, RestoreSource};
use crate::setting::list;
use crate::topic::TopicSources;

const ENABLE: &str = RemoteTopicSettings::ENABLE_KEY;
const UNITS: [&str; 2] = ["bytes", "ms"];

/// Validates the tiering settings that a topic would have after a change. `overrides` looks up the
/// topic's new overrides, and `dynamic` looks up dynamic broker settings.
pub fn validate_topic_tiering<'a>(
    overrides: Lookup<'_, 'a>,
    dynamic: Lookup<'_, 'a>,
    broker: &'a BrokerConfig,
    was_enabled: bool,
) -> Result<(), ConfigError> {
    let sources = TopicSources {
        topic: overrides,
        dynamic,
        broker,
    };
    if !sources.boolean(ENABLE) {
        return validate_disabled(&sources, was_enabled);
    }
    if !broker.tiering.enabled {
        return Err(RemoteTopicSettings::system_disabled_error());
    }
    if list(&sources.text("cleanup.policy")).any(|policy| policy == "compact") {
        let reason = "Remote log storage only supports topics with cleanup.policy=delete or \
                      cleanup.policy being an empty list";
        return Err(ConfigError::new("cleanup.policy", None, reason));
    }
    for unit in UNITS {
        let limits = Limits::read(&sources, unit);
        limits.validate_local_retention("")?;
        limits.validate_copy_lag()?;
        if sources.boolean("remote.log.copy.disable") {
            limits.validate_read_only()?;
        }
    }
    Ok(())
}

fn validate_disabled(sources: &TopicSources<'_, '_>, was_enabled: bool) -> Result<(), ConfigError> {
    if (sources.topic)(RestoreSource::KEY).is_some() {
        let reason = format!("{} requires {ENABLE}=true", RestoreSource::KEY);
        return Err(ConfigError::new(RestoreSource::KEY, None, reason));
    }
    if was_enabled && !sources.boolean("remote.log.delete.on.disable") {
        let reason = "It is invalid to disable remote storage without deleting remote data";
        return Err(ConfigError::new(ENABLE, None, reason).remedy(
            "To stop uploads and keep the remote data readable, set remote.log.copy.disable=true \
             instead. To delete the remote data, also set remote.log.delete.on.disable=true",
        ));
    }
    Ok(())
}

/// Returns the errors of broker defaults whose local retention exceeds the total retention.
/// `dynamic` looks up dynamic broker settings.
pub fn local_retention_errors<'a>(
    dynamic: Lookup<'_, 'a>,
    broker: &'a BrokerConfig,
) -> Vec<ConfigError> {
    let defaults = TopicSources {
        topic: &|_| None,
        dynamic,
        broker,
    };
    let results = UNITS.map(|unit| Limits::read(&defaults, unit).validate_local_retention("log."));
    results.into_iter().filter_map(Result::err).collect()
}
