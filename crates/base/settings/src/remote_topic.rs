//! The tiered storage settings of a topic.

use std::fmt;

use types::{LeaderEpoch, TopicId, TopicName};

use crate::error::ConfigError;
use crate::topic::TopicSources;
use crate::validate::validate_topic;

/// The value of `local.retention.*` that stands for the total retention.
const TOTAL_RETENTION: i64 = -2;
/// The value of `remote.copy.lag.*` that stands for the local retention.
const LOCAL_RETENTION: i64 = -1;

/// The effective tiered storage settings of a topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RemoteTopicSettings {
    /// `remote.storage.enable`.
    pub enabled: bool,
    /// `remote.log.copy.disable`.
    pub copy_disabled: bool,
    /// `remote.log.delete.on.disable`.
    pub delete_on_disable: bool,
    /// `local.retention.ms`, or `None` if unlimited. Defaults to the total retention.
    pub local_retention_ms: Option<i64>,
    /// `local.retention.bytes`, or `None` if unlimited. Defaults to the total retention.
    pub local_retention_bytes: Option<u64>,
    /// `remote.copy.lag.ms`, or `None` if age is not checked. A closed segment is uploaded once
    /// either lag is reached, and immediately if either is zero.
    pub copy_lag_ms: Option<i64>,
    /// `remote.copy.lag.bytes`, or `None` if the size of newer data is not checked.
    pub copy_lag_bytes: Option<u64>,
    /// `highwater.remote.restore.from`.
    pub restore_from: Option<RestoreSource>,
}

impl RemoteTopicSettings {
    /// The topic setting that enables tiering. It has no broker default.
    pub const ENABLE_KEY: &'static str = "remote.storage.enable";

    /// Returns the error for a tiered topic on a node that has tiered storage disabled.
    pub fn system_disabled_error() -> ConfigError {
        let reason = "Tiered Storage functionality is disabled in the broker";
        ConfigError::new(Self::ENABLE_KEY, None, reason)
            .remedy("Set remote.log.storage.system.enable=true on all brokers and controllers")
    }

    pub(crate) fn read(sources: &TopicSources<'_, '_>) -> Self {
        let (time, size) = (Limits::read(sources, "ms"), Limits::read(sources, "bytes"));
        let milliseconds = |value: i64| (value >= 0).then_some(value);
        let flag = (sources.topic)(Self::ENABLE_KEY);
        let is_valid = flag.is_none_or(|it| validate_topic(Self::ENABLE_KEY, it.trim()).is_ok());
        Self {
            enabled: sources.boolean(Self::ENABLE_KEY),
            copy_disabled: sources.boolean("remote.log.copy.disable"),
            // An invalid flag counts as false, but may have been meant as true.
            delete_on_disable: is_valid && sources.boolean("remote.log.delete.on.disable"),
            local_retention_ms: milliseconds(time.effective_local()),
            local_retention_bytes: u64::try_from(size.effective_local()).ok(),
            copy_lag_ms: milliseconds(time.effective_copy_lag()),
            copy_lag_bytes: u64::try_from(size.effective_copy_lag()).ok(),
            restore_from: RestoreSource::parse(&sources.text(RestoreSource::KEY)),
        }
    }
}

/// The total retention, local retention and copy lag in one unit, as configured.
pub(crate) struct Limits {
    /// The suffix of the keys: `ms` or `bytes`.
    unit: &'static str,
    total: i64,
    local: i64,
    copy_lag: i64,
}

impl Limits {
    pub(crate) fn read(sources: &TopicSources<'_, '_>, unit: &'static str) -> Self {
        Self {
            unit,
            total: sources.long(&format!("retention.{unit}")),
            local: sources.long(&format!("local.retention.{unit}")),
            copy_lag: sources.long(&format!("remote.copy.lag.{unit}")),
        }
    }

    fn effective_local(&self) -> i64 {
        match self.local {
            TOTAL_RETENTION => self.total,
            local => local,
        }
    }

    fn effective_copy_lag(&self) -> i64 {
        match self.copy_lag {
            LOCAL_RETENTION => self.effective_local(),
            lag => lag,
        }
    }

    /// Fails if the local retention exceeds the total retention. `prefix` is prepended to the keys
    /// in the error.
    pub(crate) fn validate_local_retention(&self, prefix: &str) -> Result<(), ConfigError> {
        let Self { unit, total, .. } = *self;
        let reason = match self.effective_local() {
            _ if total < 0 => return Ok(()),
            ..0 => format!("Value must not be -1 as {prefix}retention.{unit} is {total}"),
            local if local > total => {
                format!("Value must not be more than {prefix}retention.{unit}, which is {total}")
            }
            _ => return Ok(()),
        };
        let key = format!("{prefix}local.retention.{unit}");
        Err(
            ConfigError::new(&key, Some(&self.local.to_string()), reason)
                .remedy("Lower it, or set it to -2 to use the total retention"),
        )
    }

    /// Fails if the copy lag exceeds the local retention.
    pub(crate) fn validate_copy_lag(&self) -> Result<(), ConfigError> {
        let (unit, local) = (self.unit, self.effective_local());
        if local < 0 || self.copy_lag <= local {
            return Ok(());
        }
        let key = format!("remote.copy.lag.{unit}");
        let reason = format!("Value must not exceed local.retention.{unit}, which is {local}");
        Err(ConfigError::new(
            &key,
            Some(&self.copy_lag.to_string()),
            reason,
        ))
    }

    /// Fails unless local and total retention are equal, as they must be when uploads are disabled.
    pub(crate) fn validate_read_only(&self) -> Result<(), ConfigError> {
        let Self { unit, total, .. } = *self;
        if self.effective_local() == total {
            return Ok(());
        }
        let key = format!("local.retention.{unit}");
        let reason = format!(
            "With remote.log.copy.disable=true it must equal retention.{unit}, which is {total}, \
             because no more segments are uploaded"
        );
        Err(ConfigError::new(&key, Some(&self.local.to_string()), reason).remedy("Set it to -2"))
    }
}

/// The deleted topic from which a new topic is restored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RestoreSource {
    pub name: String,
    pub topic_id: TopicId,
    /// The initial leader epoch of the new partitions. It is above all epochs in the source.
    pub leader_epoch: LeaderEpoch,
}

impl RestoreSource {
    /// The topic setting that holds the source.
    pub const KEY: &'static str = "highwater.remote.restore.from";

    /// Leaves room for later elections, so that the leader epoch cannot overflow.
    const LEADER_EPOCH_MAX: i32 = i32::MAX / 2;

    /// Parses `TOPIC:TOPIC_ID:LEADER_EPOCH`.
    pub fn parse(value: &str) -> Option<Self> {
        let (name, rest) = value.trim().split_once(':')?;
        let (topic_id, epoch) = rest.split_once(':')?;
        TopicName::new(name).ok()?;
        let epoch = epoch.parse().ok();
        let epoch = epoch.filter(|epoch| (0..=Self::LEADER_EPOCH_MAX).contains(epoch))?;
        Some(Self {
            name: name.to_owned(),
            topic_id: topic_id.parse().ok().filter(|id: &TopicId| !id.is_zero())?,
            leader_epoch: LeaderEpoch(epoch),
        })
    }
}

impl fmt::Display for RestoreSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.name, self.topic_id, self.leader_epoch.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BrokerConfig, Properties, TopicConfig};

    fn resolve(file: &str, overrides: &[(&str, &'static str)]) -> RemoteTopicSettings {
        let properties = Properties::parse(file).expect("well formed");
        let (broker, _) = BrokerConfig::from_properties(&properties, "box").expect("valid");
        let topic = |key: &str| overrides.iter().find(|it| it.0 == key).map(|it| it.1);
        TopicConfig::resolve(topic, |_| None, &broker).remote
    }

    #[test]
    fn local_retention_defaults_to_total_retention() {
        let remote = resolve("log.retention.hours=1", &[("retention.bytes", "500")]);
        assert_eq!(remote.local_retention_ms, Some(3_600_000));
        assert_eq!(remote.local_retention_bytes, Some(500));
        assert_eq!(resolve("", &[]).local_retention_bytes, None);
    }

    #[test]
    fn topic_overrides_local_retention_of_broker() {
        let file = "log.local.retention.ms=7\nlog.local.retention.bytes=8";
        let remote = resolve(file, &[("local.retention.ms", "-1")]);
        assert_eq!(remote.local_retention_ms, None);
        assert_eq!(remote.local_retention_bytes, Some(8));
    }

    #[test]
    fn copy_lag_of_minus_one_is_local_retention() {
        let defaults = resolve("", &[]);
        assert_eq!(defaults.copy_lag_ms, Some(0));
        assert_eq!(defaults.copy_lag_bytes, None);
        let file = "log.local.retention.ms=7\nlog.retention.bytes=8";
        let remote = resolve(file, &[("remote.copy.lag.ms", "-1")]);
        assert_eq!(remote.copy_lag_ms, Some(7));
        assert_eq!(remote.copy_lag_bytes, Some(8));
    }

    #[test]
    fn restore_source_round_trips() {
        let text = "orders.v1:AAAAAAAAAAAAAAAAAAAABw:12";
        let source = resolve("", &[(RestoreSource::KEY, text)]).restore_from;
        let source = source.expect("valid");
        assert_eq!(source.topic_id, TopicId::from_u128(7));
        assert_eq!(source.to_string(), text);
    }

    #[test]
    fn malformed_restore_source_is_rejected() {
        for text in [
            "",
            "orders:AAAAAAAAAAAAAAAAAAAABw",
            "../orders:AAAAAAAAAAAAAAAAAAAABw:1",
            "orders:AAAAAAAAAAAAAAAAAAAAAA:1",
            "orders:AAAAAAAAAAAAAAAAAAAABw:-1",
            "orders:AAAAAAAAAAAAAAAAAAAABw:2147483647",
        ] {
            assert_eq!(RestoreSource::parse(text), None, "{text}");
        }
    }
}
