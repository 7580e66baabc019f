//! Builds the sections of [`BrokerConfig`] from validated settings.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::broker::{
    BrokerConfig, GroupConfig, LogConfig, NetworkConfig, OffsetsConfig, QuorumConfig, ReplicaConfig,
};
use crate::quorum::Voter;
use crate::read::SettingsReader;
use crate::setting::{list, parse_host_limit};
use crate::table::RACK_AWARE_SELECTOR;

pub(crate) fn quorum_config(
    read: &SettingsReader<'_, '_>,
    voters: Vec<Voter>,
    bootstrap_servers: Vec<Voter>,
) -> QuorumConfig {
    QuorumConfig {
        voters,
        bootstrap_servers,
        joins_automatically: read.boolean("controller.quorum.auto.join.enable"),
        election_timeout: read.duration("controller.quorum.election.timeout.ms"),
        election_backoff_max: read.duration("controller.quorum.election.backoff.max.ms"),
        fetch_timeout: read.duration("controller.quorum.fetch.timeout.ms"),
        fetch_bytes_max: read.number("controller.quorum.fetch.max.bytes"),
        fetch_snapshot_bytes_max: read.number("controller.quorum.fetch.snapshot.max.bytes"),
        retry_backoff: read.duration("controller.quorum.retry.backoff.ms"),
        segment_bytes: read.number("metadata.log.segment.bytes"),
        segment_ms: read.number("metadata.log.segment.ms"),
        record_bytes_between_snapshots_max: read
            .number("metadata.log.max.record.bytes.between.snapshots"),
        snapshot_interval_max: read.positive_duration("metadata.log.max.snapshot.interval.ms"),
    }
}

pub(crate) fn read_network_config(read: &SettingsReader<'_, '_>) -> NetworkConfig {
    let request_bytes_max: u32 = read.number("socket.request.max.bytes");
    let default_queued_bytes = (u64::from(request_bytes_max) * 4)
        .min(256 << 20)
        .max(u64::from(request_bytes_max));
    NetworkConfig {
        send_buffer_bytes: read.limit("socket.send.buffer.bytes"),
        receive_buffer_bytes: read.limit("socket.receive.buffer.bytes"),
        listen_backlog: read.number("socket.listen.backlog.size"),
        request_bytes_max,
        queued_request_bytes_max: read
            .limit("queued.max.request.bytes")
            .filter(|&bytes: &u64| bytes > 0)
            .unwrap_or(default_queued_bytes),
        idle_max: read.positive_duration("connections.max.idle.ms"),
        unauthenticated_request_bytes_max: read.number("sasl.server.max.receive.size"),
        failed_authentication_delay: read.duration("connection.failed.authentication.delay.ms"),
        connections_max: read.number("max.connections"),
        connections_per_ip_max: read.number("max.connections.per.ip"),
        connection_rate_max: read.number(CONNECTION_RATE),
        connect_timeout: read.duration("socket.connection.setup.timeout.ms"),
        fetch_bytes_max: read.number("fetch.max.bytes"),
        fetch_sessions_max: read.number("max.incremental.fetch.session.cache.slots"),
        request_partitions_max: read.number("max.request.partition.size.limit"),
    }
}

const CONNECTION_RATE: &str = "max.connection.creation.rate";

impl BrokerConfig {
    /// Returns `max.connections.per.ip.overrides` by address or host name. The `dynamic` value
    /// takes precedence over the file.
    pub fn connections_per_ip_overrides(&self, dynamic: Option<&str>) -> BTreeMap<String, u32> {
        let text = dynamic.or_else(|| self.static_value("max.connections.per.ip.overrides"));
        list(text.unwrap_or_default())
            .filter_map(parse_host_limit)
            .map(|(host, limit)| (host.to_owned(), limit))
            .collect()
    }
}

impl BrokerConfig {
    /// Returns the per-listener `max.connection.creation.rate` by listener name. `dynamic` values
    /// take precedence over the file.
    pub fn listener_connection_rates<'a>(
        &self,
        dynamic: impl Fn(&str) -> Option<&'a str>,
    ) -> BTreeMap<String, u32> {
        let rates = self.listeners.iter().filter_map(|listener| {
            let name = listener.name.to_lowercase();
            let key = format!("listener.name.{name}.{CONNECTION_RATE}");
            let rate = dynamic(&key).or_else(|| self.static_value(&key))?;
            Some((listener.name.clone(), rate.trim().parse().ok()?))
        });
        rates.collect()
    }
}

pub(crate) fn read_log_config(read: &SettingsReader<'_, '_>) -> LogConfig {
    let scheduler: i64 = read.number("log.flush.scheduler.interval.ms");
    LogConfig {
        retention_check_interval: read.duration("log.retention.check.interval.ms"),
        initial_task_delay: read.duration("log.initial.task.delay.ms"),
        flush_scheduler_interval: (scheduler != i64::MAX)
            .then(|| read.duration("log.flush.scheduler.interval.ms")),
        directory_failure_timeout: read.duration("log.dir.failure.timeout.ms"),
        producer_id_expiration_ms: read.number("producer.id.expiration.ms"),
        recovery_threads: read.number("num.recovery.threads.per.data.dir"),
        flush_parallelism: read.number("highwater.flush.parallelism"),
        open_files_max: read.number("highwater.open.files.max"),
        stray_retention_ms: read.number("highwater.stray.retention.ms"),
        stray_percent_max: read.number("highwater.stray.max.percent"),
        scrub_interval: read.positive_duration("highwater.scrub.interval.ms"),
        scrub_bytes_per_second: read.number("highwater.scrub.bytes.per.second"),
        disk_reserve_bytes: read.number("highwater.disk.reserve.bytes"),
    }
}

pub(crate) fn read_replica_config(read: &SettingsReader<'_, '_>) -> ReplicaConfig {
    let check_seconds: u64 = read.number("leader.imbalance.check.interval.seconds");
    ReplicaConfig {
        partitions: read.number("num.partitions"),
        default_replication_factor: read.number("default.replication.factor"),
        auto_create_topics: read.boolean("auto.create.topics.enable"),
        delete_topics: read.boolean("delete.topic.enable"),
        auto_leader_rebalance: read.boolean("auto.leader.rebalance.enable"),
        leader_imbalance_check_interval: Duration::from_secs(check_seconds),
        unclean_election_interval: read.duration("unclean.leader.election.interval.ms"),
        lag_time_max: crate::derived_defaults::lag_time_max(read),
        commit_delay_max: crate::derived_defaults::commit_delay_max(read),
        fetch_bytes_max: read.number("replica.fetch.max.bytes"),
        fetch_bytes_min: read.number("replica.fetch.min.bytes"),
        fetch_wait_max: read.duration("replica.fetch.wait.max.ms"),
        fetch_response_bytes_max: read.number("replica.fetch.response.max.bytes"),
        fetch_backoff: read.duration("replica.fetch.backoff.ms"),
        high_watermark_checkpoint_interval: read
            .duration("replica.high.watermark.checkpoint.interval.ms"),
        reads_by_rack: read.static_text("replica.selector.class") == Some(RACK_AWARE_SELECTOR),
        socket_timeout: read.duration("replica.socket.timeout.ms"),
        is_socket_timeout_set: read.static_text("replica.socket.timeout.ms").is_some(),
        leader_rate_max: read.number("leader.replication.throttled.rate"),
        follower_rate_max: read.number("follower.replication.throttled.rate"),
        directory_move_rate_max: Some(
            read.number("replica.alter.log.dirs.io.max.bytes.per.second"),
        )
        .filter(|rate| *rate < i64::MAX.unsigned_abs()),
    }
}

pub(crate) fn read_group_config(read: &SettingsReader<'_, '_>) -> GroupConfig {
    GroupConfig {
        initial_rebalance_delay: read.duration("group.initial.rebalance.delay.ms"),
        session_timeout_min: read.duration("group.min.session.timeout.ms"),
        session_timeout_max: read.duration("group.max.session.timeout.ms"),
        members_max: read.number("group.max.size"),
    }
}

pub(crate) fn read_offsets_config(read: &SettingsReader<'_, '_>) -> OffsetsConfig {
    let retention_minutes: i64 = read.number("offsets.retention.minutes");
    OffsetsConfig {
        metadata_bytes_max: read.number("offset.metadata.max.bytes"),
        commit_timeout: read.duration("offsets.commit.timeout.ms"),
        load_buffer_bytes: read.number("offsets.load.buffer.size"),
        retention_ms: retention_minutes.saturating_mul(60_000),
        retention_check_interval: read.duration("offsets.retention.check.interval.ms"),
        topic_partitions: read.number("offsets.topic.num.partitions"),
        topic_replication_factor: read.number("offsets.topic.replication.factor"),
        topic_segment_bytes: read.number("offsets.topic.segment.bytes"),
        topic_compression_codec: read.number("offsets.topic.compression.codec"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Properties, broker_setting};

    #[test]
    fn per_ip_overrides_are_parsed_and_validated() {
        let key = "max.connections.per.ip.overrides";
        let text = format!("{key}=127.0.0.1:3, example.com:0,[::1]:7");
        let properties = Properties::parse(&text).expect("properties");
        let (config, warnings) = BrokerConfig::from_properties(&properties, "n").expect("settings");
        assert!(warnings.is_empty(), "{warnings:?}");
        let limits = |dynamic| {
            config
                .connections_per_ip_overrides(dynamic)
                .into_iter()
                .collect::<Vec<_>>()
        };
        let expected = [("127.0.0.1", 3), ("::1", 7), ("example.com", 0)];
        assert_eq!(
            limits(None),
            expected.map(|(host, limit)| (host.to_owned(), limit))
        );
        assert_eq!(limits(Some("a:1")), [("a".to_owned(), 1)]);
        let setting = broker_setting(key).expect("a setting");
        for invalid in ["nonsense", "a:b", "a:-1", ":5", "a:1,b"] {
            assert!(setting.validate(invalid).is_err(), "{invalid}");
        }
    }
}
