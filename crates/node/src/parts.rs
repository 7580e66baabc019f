//! Derives the controller's and the broker's settings from the node configuration, and creates
//! both.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker::{Broker, BrokerParts, StartError, Voter, directory_failure};
use controller::{Controller, ControllerSettings};
use environment::{Endpoint, Output};
use metadata::HistoryStamp;
use metadata::internal_topics::{CLUSTER_METADATA, CLUSTER_METADATA_ID};
use metadata_store::{BrokerAddress, MigrationSettings, ZookeeperSettings};
use partition_log::{
    EndPolicy, ExpectedLog, LogConfig, LogDirectory, LogError, OpenedDirectories, PartitionLog,
};
use settings::{BrokerConfig, Listener, SecurityProtocol, ZookeeperConfig};
use timeline::Timeline;
use types::{BrokerId, Now, PartitionIndex, TopicName, TopicPartition};

use crate::NodeEnvironment;
use crate::assembly::{AssemblyError, random_id};
use crate::controller_addresses::{bootstrap_servers, is_host_guessed, voter_listeners};
use crate::directories::Directories;
use crate::metadata_copies::set_aside_outdated_logs;
use crate::zookeeper::zookeeper_client_settings;

/// Minimum retry backoff. A refused connection fails immediately, so without a backoff the quorum
/// would reconnect in a busy loop.
const RETRY_BACKOFF_MIN: Duration = Duration::from_millis(1);

/// A new controller and its initial outputs.
pub struct ControllerParts {
    pub node: Arc<Controller>,
    /// Outputs that the driver must execute before anything else.
    pub initial_outputs: Vec<Output>,
}

/// Opens the metadata log in `directory`.
pub(crate) fn open_metadata_log(
    directory: &LogDirectory,
    config: LogConfig,
    now: Now,
) -> Result<PartitionLog, LogError> {
    let config = Arc::new(LogConfig {
        retention_ms: None,
        retention_bytes: None,
        ..config
    });
    let is_restored = directory
        .initial_history_stamp()
        .is_some_and(HistoryStamp::declares_restore);
    let expected = ExpectedLog {
        topic_id: Some(CLUSTER_METADATA_ID),
        // The log may have been restored without the checkpoints.
        end_policy: match is_restored {
            true => EndPolicy::TruncateTorn,
            false => EndPolicy::Keep,
        },
        stray_percent_max: if is_restored { 100 } else { 0 },
        ..ExpectedLog::default()
    };
    let opened = directory.open_metadata_log(&metadata_partition(), expected, config, now);
    Ok(opened?.0)
}

pub(crate) fn metadata_partition() -> TopicPartition {
    TopicPartition {
        topic: TopicName::trusted(CLUSTER_METADATA),
        partition: PartitionIndex(0),
    }
}

pub(crate) fn make_controller(
    config: &BrokerConfig,
    environment: &NodeEnvironment,
    directories: &Directories,
    voters: &BTreeMap<BrokerId, Endpoint>,
) -> Result<ControllerParts, AssemblyError> {
    set_aside_outdated_logs(directories, environment)?;
    let partition = metadata_partition();
    let (directory, cluster_id) = (
        directories.metadata_directory()?,
        directories.cluster_id.clone(),
    );
    let log_config = LogConfig {
        segment_bytes: u64::from(config.quorum.segment_bytes),
        segment_ms: Duration::from_millis(config.quorum.segment_ms.cast_unsigned()),
        ..LogConfig::default()
    };
    let log = open_metadata_log(directory, log_config, environment.now)?;
    let migration = config.migration_source.as_ref().zip(cluster_id.clone());
    let migration = migration.map(|(source, cluster_id)| MigrationSettings {
        connection: zookeeper_client_settings(source),
        chroot: source.chroot.clone(),
        cluster_id,
        proposed_id: random_id(&*environment.entropy),
        cluster_settings: config.cluster_wide_settings(),
    });
    let proposed = cluster_id.clone();
    let proposed = proposed.unwrap_or_else(|| random_id(&*environment.entropy).to_string());
    let settings = ControllerSettings {
        cluster_id,
        migration,
        directory_id: directory.id(),
        bootstrap_servers: bootstrap_servers(config),
        listeners: voter_listeners(config),
        is_host_guessed: is_host_guessed(config),
        joins_automatically: config.quorum.joins_automatically,
        partition_directory: directories.any_partition(),
        scrub_interval: config.log.scrub_interval,
        timeline: Arc::clone(&directories.timeline),
        ..controller_settings(
            config,
            ControllerSettings::new(
                config.node_id,
                voters.clone(),
                directory.path().join(partition.to_string()),
                random_id(&*environment.entropy),
                proposed,
            ),
        )
    };
    let (disk, entropy) = (
        Arc::clone(&directories.disk),
        Arc::clone(&environment.entropy),
    );
    let mut initial_outputs = Vec::new();
    let node = Controller::embedded(
        settings,
        disk,
        entropy,
        log,
        environment.now,
        &mut initial_outputs,
    )?;
    Ok(ControllerParts {
        node: Arc::new(node),
        initial_outputs,
    })
}

fn advertised_endpoints(config: &BrokerConfig) -> Vec<metadata::Endpoint> {
    let endpoint = |listener: &Listener| metadata::Endpoint {
        name: listener.name.as_str().into(),
        host: listener.host.as_str().into(),
        port: listener.port,
        security_protocol: security_protocol(listener.protocol),
    };
    config.advertised_listeners.iter().map(endpoint).collect()
}

fn security_protocol(protocol: SecurityProtocol) -> metadata::SecurityProtocol {
    match protocol {
        SecurityProtocol::Plaintext => metadata::SecurityProtocol::PLAINTEXT,
        SecurityProtocol::Ssl => metadata::SecurityProtocol::SSL,
        SecurityProtocol::SaslPlaintext => metadata::SecurityProtocol::SASL_PLAINTEXT,
        SecurityProtocol::SaslSsl => metadata::SecurityProtocol::SASL_SSL,
    }
}

/// Returns the endpoints that a broker registers. As in Kafka, the inter-broker listener comes
/// first so that other brokers can identify it.
fn registration_endpoints(config: &BrokerConfig) -> Vec<metadata::Endpoint> {
    let mut endpoints = advertised_endpoints(config);
    endpoints.sort_by_key(|endpoint| *endpoint.name != *config.inter_broker_listener_name);
    endpoints
}

pub(crate) fn make_controller_on_zookeeper(
    config: &BrokerConfig,
    zookeeper: &ZookeeperConfig,
    environment: &NodeEnvironment,
    voters: &BTreeMap<BrokerId, Endpoint>,
    directories: &Directories,
) -> Result<ControllerParts, AssemblyError> {
    let cluster_id = directories.cluster_id.clone();
    let proposed = random_id(&*environment.entropy).to_string();
    let store = ZookeeperSettings {
        node: config.node_id,
        connection: zookeeper_client_settings(zookeeper),
        chroot: zookeeper.chroot.clone(),
        address: BrokerAddress {
            endpoints: registration_endpoints(config),
            rack: config.rack.clone(),
        },
        cluster_id: cluster_id.clone(),
        proposed_cluster_id: proposed.clone(),
        highest_seen_epoch: directories.controller_epoch(),
    };
    let defaults = ControllerSettings::new(
        config.node_id,
        voters.clone(),
        config.metadata_log_dir.clone(),
        random_id(&*environment.entropy),
        proposed,
    );
    let settings = ControllerSettings {
        cluster_id,
        listener_name: config.inter_broker_listener_name.as_str().into(),
        timeline: Arc::clone(&directories.timeline),
        ..controller_settings(config, defaults)
    };
    let entropy = Arc::clone(&environment.entropy);
    let mut initial_outputs = Vec::new();
    let node = Controller::on_zookeeper(
        settings,
        store,
        entropy,
        environment.now,
        &mut initial_outputs,
    )?;
    Ok(ControllerParts {
        node: Arc::new(node),
        initial_outputs,
    })
}

/// Returns `defaults`, overridden with the configured settings that apply to every metadata store.
#[must_use]
pub fn controller_settings(
    config: &BrokerConfig,
    defaults: ControllerSettings,
) -> ControllerSettings {
    let (quorum, replica) = (&config.quorum, &config.replica);
    let number = |key: &str| {
        config
            .static_value(key)
            .and_then(|value| value.parse().ok())
    };
    let listener = config.controller_listener_names.first();
    ControllerSettings {
        listener_name: listener.map_or("CONTROLLER", String::as_str).into(),
        listener_protocol: controller_protocol(config, listener),
        broker_session_timeout: config.session_timeout,
        quorum_election_timeout: quorum.election_timeout,
        quorum_election_backoff_max: quorum.election_backoff_max,
        quorum_fetch_timeout: quorum.fetch_timeout,
        quorum_fetch_bytes_max: quorum.fetch_bytes_max,
        quorum_fetch_snapshot_bytes_max: quorum.fetch_snapshot_bytes_max,
        quorum_retry_backoff: quorum.retry_backoff.max(RETRY_BACKOFF_MIN),
        snapshot_after_bytes: quorum.record_bytes_between_snapshots_max,
        snapshot_after: quorum.snapshot_interval_max.unwrap_or(Duration::MAX),
        leader_imbalance_check_interval: replica
            .auto_leader_rebalance
            .then_some(replica.leader_imbalance_check_interval),
        leaderless_check_interval: replica.unclean_election_interval,
        recovery_wait: config.recovery_wait,
        fence_on_refused: config.fence_on_refused,
        default_replication_factor: replica.default_replication_factor,
        default_partition_count: replica.partitions,
        min_in_sync_replicas: number("min.insync.replicas"),
        unclean_leader_election_enabled: config
            .static_value("unclean.leader.election.enable")
            .is_some_and(|value| value.eq_ignore_ascii_case("true")),
        delete_topics: replica.delete_topics,
        node: Some(Arc::new(config.clone())),
        ..defaults
    }
}

/// Returns the security protocol of the controller listener, which this node may not have itself.
fn controller_protocol(
    config: &BrokerConfig,
    listener: Option<&String>,
) -> metadata::SecurityProtocol {
    let has_tls = listener.is_some_and(|name| config.tls.contains_key(name));
    let has_sasl = listener.is_some_and(|name| config.sasl.contains_key(name));
    security_protocol(match (has_tls, has_sasl) {
        (false, false) => SecurityProtocol::Plaintext,
        (true, false) => SecurityProtocol::Ssl,
        (false, true) => SecurityProtocol::SaslPlaintext,
        (true, true) => SecurityProtocol::SaslSsl,
    })
}

pub(crate) fn make_broker(
    config: BrokerConfig,
    environment: &NodeEnvironment,
    cluster_id: Option<String>,
    directories: OpenedDirectories,
    voters: Vec<Voter>,
    timeline: Arc<Timeline>,
) -> Result<Arc<Broker>, StartError> {
    for offline in &directories.offline {
        let (now, id) = (environment.now, config.node_id);
        timeline.record(directory_failure(now, id, &offline.path, &offline.reason));
    }
    let broker = Broker::new(BrokerParts {
        timeline,
        diagnostics: environment.diagnostics.clone(),
        entropy: Arc::clone(&environment.entropy),
        clock: Arc::clone(&environment.clock),
        security: Arc::clone(&environment.security),
        endpoints: registration_endpoints(&config),
        config: Arc::new(config),
        cluster_id,
        directories: directories.open,
        offline_directories: directories.offline,
        voters,
    });
    broker.map(Arc::new)
}
