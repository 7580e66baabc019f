//! The tiered storage settings of a broker.

use std::time::Duration;

use crate::broker::BrokerConfig;
use crate::error::ConfigError;
use crate::read::SettingsReader;
use crate::table::METADATA_MANAGER;
use crate::tiering_rules::local_retention_errors;

/// Settings of uploads, remote reads and the `__remote_log_metadata` topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TieringSettings {
    /// `remote.log.storage.system.enable`.
    pub enabled: bool,
    pub task_interval: Duration,
    pub retry_backoff: Duration,
    /// Never less than `retry_backoff`.
    pub retry_backoff_max: Duration,
    /// `None` if unlimited.
    pub copy_max_bytes_per_second: Option<u64>,
    /// `None` if unlimited.
    pub fetch_max_bytes_per_second: Option<u64>,
    /// `remote.log.manager.copier.thread.pool.size`.
    pub max_concurrent_copies: u32,
    /// `remote.log.manager.expiration.thread.pool.size`.
    pub max_concurrent_deletions: u32,
    /// `remote.log.reader.threads`.
    pub max_concurrent_reads: u32,
    pub fetch_max_wait: Duration,
    pub list_offsets_timeout: Duration,
    pub follower_fetch_last_tiered_offset: bool,
    pub memory_bytes: u64,
    pub keep_deleted: Duration,
    /// The time between scans, and the minimum age of an orphaned object.
    pub orphan_scan_interval: Duration,
    pub metadata_partitions: i32,
    pub metadata_replication_factor: i16,
    pub metadata_min_isr: i16,
}

impl TieringSettings {
    pub(crate) fn read(read: &SettingsReader<'_, '_>) -> Self {
        let rate = |name| {
            let rate: i64 = read.number(name);
            (rate != i64::MAX).then_some(rate.unsigned_abs())
        };
        let retry_backoff = read.duration("remote.log.manager.task.retry.backoff.ms");
        let retry_backoff_max = read.duration("remote.log.manager.task.retry.backoff.max.ms");
        Self {
            enabled: read.boolean("remote.log.storage.system.enable"),
            task_interval: read.duration("remote.log.manager.task.interval.ms"),
            retry_backoff,
            retry_backoff_max: retry_backoff_max.max(retry_backoff),
            copy_max_bytes_per_second: rate("remote.log.manager.copy.max.bytes.per.second"),
            fetch_max_bytes_per_second: rate("remote.log.manager.fetch.max.bytes.per.second"),
            max_concurrent_copies: read.number("remote.log.manager.copier.thread.pool.size"),
            max_concurrent_deletions: read.number("remote.log.manager.expiration.thread.pool.size"),
            max_concurrent_reads: read.number("remote.log.reader.threads"),
            fetch_max_wait: read.duration("remote.fetch.max.wait.ms"),
            list_offsets_timeout: read.duration("remote.list.offsets.request.timeout.ms"),
            follower_fetch_last_tiered_offset: read
                .boolean("follower.fetch.last.tiered.offset.enable"),
            memory_bytes: read.number("highwater.remote.memory.bytes"),
            keep_deleted: read.duration("highwater.remote.keep.deleted.ms"),
            orphan_scan_interval: read.duration("highwater.remote.orphan.scan.interval.ms"),
            metadata_partitions: read
                .number("rlmm.config.remote.log.metadata.topic.num.partitions"),
            metadata_replication_factor: read
                .number("rlmm.config.remote.log.metadata.topic.replication.factor"),
            metadata_min_isr: read.number("rlmm.config.remote.log.metadata.topic.min.isr"),
        }
    }
}

/// Returns the errors of settings that are only invalid if tiered storage is enabled.
pub(crate) fn check_tiering(
    config: &BrokerConfig,
    read: &SettingsReader<'_, '_>,
) -> Vec<ConfigError> {
    let mut errors = Vec::new();
    if !config.tiering.enabled {
        return errors;
    }
    let key = "remote.log.metadata.manager.class.name";
    if read.text(key) != Some(METADATA_MANAGER) {
        let reason = "Only Kafka's topic-based metadata manager is supported";
        let remedy = "Remove the setting. Segments that another manager tracks cannot be read";
        errors.push(ConfigError::new(key, read.text(key), reason).remedy(remedy));
    }
    let key = "rlmm.config.remote.log.metadata.topic.retention.ms";
    if read.number::<i64>(key) >= 0 {
        let reason = "Remote segments become unreadable when their metadata expires";
        errors.push(ConfigError::new(key, read.text(key), reason).remedy("Set it to -1"));
    }
    errors.extend(local_retention_errors(&|_| None, config));
    errors
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, ConfigReport, Properties};

    fn check(text: &str) -> ConfigReport {
        BrokerConfig::check(&Properties::parse(text).expect("well formed"), "box")
    }

    #[test]
    fn quota_is_unlimited_until_it_is_set_dynamically() {
        let config = check("").config.expect("valid");
        assert_eq!(config.tiering.copy_max_bytes_per_second, None);
        let key = "remote.log.manager.copy.max.bytes.per.second";
        let changed = config.with_dynamic(|name| (name == key).then_some("1000"));
        assert_eq!(changed.tiering.copy_max_bytes_per_second, Some(1000));
        assert_eq!(changed.tiering.fetch_max_bytes_per_second, None);
    }

    #[test]
    fn conflicting_settings_are_errors_only_with_tiering_enabled() {
        for line in [
            "remote.log.metadata.manager.class.name=com.example.Manager",
            "rlmm.config.remote.log.metadata.topic.retention.ms=1000",
            "log.local.retention.ms=-1",
            "log.local.retention.bytes=11\nlog.retention.bytes=10",
        ] {
            assert_eq!(check(line).errors, [], "{line}");
            let errors = check(&format!("{line}\nremote.log.storage.system.enable=true")).errors;
            let (key, _) = line.split_once('=').expect("a setting");
            assert!(errors.iter().any(|error| error.key == key), "{errors:?}");
        }
    }

    #[test]
    fn metadata_client_settings_are_ignored_with_reason() {
        let key = "rlmm.config.remote.log.metadata.common.client.security.protocol";
        let warnings = check(&format!("{key}=SSL")).warnings;
        let reason = warnings[0].ignored_reason().expect("ignored");
        assert!(reason.contains("inter-broker listener"), "{reason}");
    }
}
