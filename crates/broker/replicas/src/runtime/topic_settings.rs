//! Resolves dynamic broker and topic settings.
//!
//! In order of precedence, a value comes from the topic, this broker's dynamic settings, the
//! cluster-wide dynamic defaults, or the configuration file. The retention defaults on which the
//! brokers have agreed replace those in the file that would delete more.

use std::sync::Arc;
use std::time::Duration;

use environment::{ConnectionRates, Output};
use metadata::internal_topics::{REMOTE_LOG_METADATA, SHARE_GROUP_STATE};
use metadata::{ConfigResource, Delta, Image};
use partition_log::LogConfig;
use quota_core::AddressLimits;
use replica_core::{Durability, ReplicaSettings};
use settings::{BrokerConfig, TopicConfig};

use crate::partitions::PartitionSettings;
use crate::runtime::agreed_retention::PolicyStatus;
use crate::runtime::shared::Shared;

impl Shared {
    /// Returns a lookup function for the settings that an operator has stored for this broker.
    pub fn dynamic_settings<'a>(
        &self,
        image: &'a Image,
    ) -> impl Fn(&str) -> Option<&'a str> + use<'a> {
        let broker_config = image.config(&ConfigResource::broker(self.id));
        let cluster_defaults = image.config(&ConfigResource::all_brokers());
        move |key| {
            let value = broker_config.and_then(|config| config.get(key));
            value
                .or_else(|| cluster_defaults.and_then(|config| config.get(key)))
                .map(|value| &**value)
        }
    }

    /// Returns the broker configuration with the dynamic settings in `image` applied.
    pub fn live_config(&self, image: &Image) -> BrokerConfig {
        let agreed = self.agreed_retention(image);
        self.config.with_dynamic(|key| agreed.dynamic_setting(key))
    }

    /// Passes the connection limits to the driver if this broker's registration or any broker
    /// setting has changed.
    pub fn apply_connection_limits(&self, delta: &Delta, out: &mut Vec<Output>) {
        if !delta.brokers.contains_key(&self.id) && !delta.changes_broker_settings() {
            return;
        }
        let image = self.image.load();
        let network = self.live_config(&image).network;
        let overrides = self.dynamic_settings(&image)("max.connections.per.ip.overrides");
        let overrides = self.config.connections_per_ip_overrides(overrides);
        let overrides = overrides.into_iter();
        out.push(Output::LimitConnections {
            total: network.connections_max as usize,
            per_ip: network.connections_per_ip_max as usize,
            per_ip_overrides: overrides
                .map(|(host, limit)| (host, limit as usize))
                .collect(),
        });
    }

    /// Passes the connection rate limits to the driver if this broker's registration or the limits
    /// may have changed.
    pub fn apply_connection_rates(&self, image: &Image, delta: &Delta, out: &mut Vec<Output>) {
        let mut changed = delta.configs.values().flatten();
        let is_changed = changed.any(|key| key.ends_with("max.connection.creation.rate"));
        let registration_changed = delta.brokers.contains_key(&self.id);
        if !is_changed && !registration_changed && !delta.security_or_quotas {
            return;
        }
        let config = self.live_config(image);
        let limit = |rate: u32| (rate < i32::MAX.unsigned_abs()).then_some(f64::from(rate));
        let listener_rates = config.listener_connection_rates(self.dynamic_settings(image));
        let listener_rates = listener_rates.into_iter();
        let addresses = AddressLimits::from_metadata(image.security_and_quotas());
        out.push(Output::LimitConnectionRates(ConnectionRates {
            window_count: config.quotas.clients.count,
            window: config.quotas.clients.span,
            node_rate: limit(config.network.connection_rate_max),
            by_listener: listener_rates
                .filter_map(|(name, rate)| Some((name, limit(rate)?)))
                .collect(),
            by_address: addresses.addresses,
            address_default: addresses.default,
        }));
    }

    /// Returns a topic's effective configuration in `image`.
    pub fn topic_config(&self, image: &Image, topic: &str) -> TopicConfig {
        let (overrides, agreed) = (image.topic_config(topic), self.agreed_retention(image));
        TopicConfig::resolve(
            |key| {
                overrides
                    .and_then(|config| config.get(key))
                    .map(|value| &**value)
            },
            |key| agreed.dynamic_setting(key),
            &self.config,
        )
    }

    /// Returns the settings for the partitions of `topic` in `image`.
    pub(crate) fn partition_settings(&self, image: &Image, topic: &str) -> PartitionSettings {
        // Kafka creates the catalogue without `retention.bytes`, so it inherits the brokers'
        // default.
        let is_catalogue = topic == REMOTE_LOG_METADATA && self.config.tiering.enabled;
        let flushes_before_deletion = topic == SHARE_GROUP_STATE;
        let may_delete = !image.has_unaccepted_rollback();
        let agreed = self.agreed_retention(image);
        let policy_status = agreed.policy_status(topic);
        let mut topic = self.topic_config(image, topic);
        topic.unclean_leader_election_enable &= may_delete;
        let flushed = topic.flush_messages == 1;
        let policy = topic.cleanup_policy;
        let has_retention = policy.delete && !is_catalogue && may_delete;
        let log = LogConfig {
            segment_bytes: topic.segment_bytes.into(),
            segment_ms: milliseconds(match policy.compact {
                // The active segment is never compacted, so it must roll within the maximum lag.
                true => topic.segment_ms.min(topic.max_compaction_lag_ms),
                false => topic.segment_ms,
            }),
            segment_jitter_ms: milliseconds(topic.segment_jitter_ms),
            segment_index_bytes: topic.segment_index_bytes.into(),
            index_interval_bytes: topic.index_interval_bytes.into(),
            compacted: policy.compact,
            only_compacted: (policy.compact || policy_status == PolicyStatus::Replaced)
                && !policy.delete,
            is_delete_policy_shared: policy.delete && agreed.is_policy_shared(policy_status),
            min_compaction_lag_ms: milliseconds(topic.min_compaction_lag_ms),
            max_compaction_lag_ms: (topic.max_compaction_lag_ms != i64::MAX)
                .then(|| milliseconds(topic.max_compaction_lag_ms)),
            delete_retention_ms: milliseconds(topic.delete_retention_ms),
            retention_ms: topic
                .retention_ms
                .filter(|_| has_retention)
                .map(milliseconds),
            retention_bytes: topic.retention_bytes.filter(|_| has_retention),
            tiered: topic.remote.enabled,
            discards_remote: !topic.remote.enabled && topic.remote.delete_on_disable && may_delete,
            flushes_before_deletion,
            file_delete_delay_ms: milliseconds(topic.file_delete_delay_ms),
            preallocate: topic.preallocate,
            flush_messages: u64::try_from(topic.flush_messages)
                .ok()
                .filter(|_| topic.flush_messages != i64::MAX),
            flush_ms: (topic.flush_ms != i64::MAX).then(|| milliseconds(topic.flush_ms)),
        };
        let replica = ReplicaSettings {
            min_in_sync: topic.min_insync_replicas as usize,
            lag_max: self.config.replica.lag_time_max,
            commit_delay_max: self.config.replica.commit_delay_max,
            durability: if flushed {
                Durability::Flushed
            } else {
                Durability::PageCache
            },
        };
        let stray_percent_max = self.dynamic_settings(image)("highwater.stray.max.percent")
            .and_then(|it| it.trim().parse().ok())
            .filter(|it| *it > 0 || may_delete)
            .unwrap_or(self.config.log.stray_percent_max);
        PartitionSettings {
            topic: Arc::new(topic),
            log: Arc::new(log),
            replica,
            stray_percent_max,
            last_rollback: image.last_rollback(),
            has_unaccepted_rollback: !may_delete,
            policy_status,
        }
    }
}

fn milliseconds(value: i64) -> Duration {
    Duration::from_millis(u64::try_from(value).unwrap_or(0))
}
