//! The typed configuration of a node, built from its properties file and the defaults.

mod authorizer;
pub(crate) mod dynamic_security;
pub(crate) mod password_encoder;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use types::BrokerId;

use authorizer::{AuthorizerConfig, read_authorizer};

use crate::balancer::BalancerConfig;
use crate::cleaner::{CleanerConfig, read_cleaner_config};
use crate::console::{ConsoleConfig, read_console_config};
use crate::consumer_groups::{ConsumerGroupConfig, read_consumer_group_config};
use crate::delegation_tokens::{DelegationTokensConfig, read_delegation_tokens};
use crate::derived_defaults::heartbeat_timing;
use crate::error::{ConfigError, Warning};
use crate::listeners::{Listener, read_address};
use crate::node_listeners::{NodeListeners, node_listeners};
use crate::object_store::{ObjectStoreConfig, read_object_store};
use crate::properties::Properties;
use crate::quorum::{self, Roles, Voter};
use crate::quotas::{QuotaConfig, read_quota_config};
use crate::raw_settings::RawSettings;
use crate::read::SettingsReader;
use crate::sasl::{self, SaslConfig};
use crate::sections::{
    quorum_config, read_group_config, read_log_config, read_network_config, read_offsets_config,
    read_replica_config,
};
use crate::setting::{Setting, Treatment, UpdateMode, list};
use crate::share_groups::ShareGroupConfig;
use crate::streams_groups::StreamsGroupConfig;
use crate::table::broker_setting;
use crate::tiering::TieringSettings;
use crate::tls::TlsConfig;
use crate::transactions::{TransactionsConfig, read_transactions_config};
use crate::zookeeper::{self, ZookeeperConfig};

/// The validated configuration of a broker or controller.
#[derive(Clone, PartialEq, Debug)]
pub struct BrokerConfig {
    static_settings: RawSettings,
    /// `node.id`, or 1 if it is unset.
    pub node_id: BrokerId,
    /// Whether the file sets the node ID. If not, the ID stored in a log directory is used.
    pub node_id_is_set: bool,
    pub roles: Roles,
    pub rack: Option<String>,
    /// `listeners`, including the controller listeners.
    pub listeners: Vec<Listener>,
    /// TLS settings by listener name, for the listeners that this node opens or connects to.
    pub tls: BTreeMap<String, TlsConfig>,
    /// SASL settings by listener name, for the listeners that this node opens or connects to.
    pub sasl: BTreeMap<String, SaslConfig>,
    /// `advertised.listeners` without the controller listeners. Hosts are never empty.
    pub advertised_listeners: Vec<Listener>,
    /// The advertised controller listeners. Empty for a single-node cluster whose controller has no
    /// listener.
    pub advertised_controller_listeners: Vec<Listener>,
    pub controller_listener_names: Vec<String>,
    pub inter_broker_listener_name: String,
    pub log_dirs: Vec<PathBuf>,
    pub metadata_log_dir: PathBuf,
    /// `None` if authorization is disabled.
    pub authorizer: Option<AuthorizerConfig>,
    /// `None` if delegation tokens are disabled.
    pub delegation_tokens: Option<DelegationTokensConfig>,
    pub heartbeat_interval: Duration,
    pub session_timeout: Duration,
    pub initial_registration_timeout: Duration,
    pub controlled_shutdown_enable: bool,
    pub request_timeout: Duration,
    /// `highwater.recovery.wait.ms`.
    pub recovery_wait: Duration,
    /// `highwater.fence.on.refused`.
    pub fence_on_refused: bool,
    /// Host and port of `highwater.metrics.listener`, or `None` if metrics are disabled.
    pub metrics_listener: Option<(String, u16)>,
    /// `None` if the console is disabled.
    pub console: Option<ConsoleConfig>,
    /// `None` unless this is a broker with tiered storage.
    pub object_store: Option<ObjectStoreConfig>,
    /// `None` in KRaft mode.
    pub zookeeper: Option<ZookeeperConfig>,
    /// The ZooKeeper cluster that this controller takes over.
    pub migration_source: Option<ZookeeperConfig>,
    pub quorum: QuorumConfig,
    pub network: NetworkConfig,
    pub log: LogConfig,
    pub cleaner: CleanerConfig,
    pub replica: ReplicaConfig,
    pub group: GroupConfig,
    pub consumer_group: ConsumerGroupConfig,
    pub share_group: ShareGroupConfig,
    pub streams_group: StreamsGroupConfig,
    pub offsets: OffsetsConfig,
    pub transactions: TransactionsConfig,
    pub quotas: QuotaConfig,
    pub tiering: TieringSettings,
    /// Not affected by [`BrokerConfig::with_dynamic`], because per-broker values do not apply. Pass
    /// the cluster defaults to [`BalancerConfig::with_overrides`].
    pub balancer: BalancerConfig,
}

/// Settings of the controller quorum and the metadata log.
#[derive(Clone, PartialEq, Debug)]
pub struct QuorumConfig {
    /// The voters of a static quorum. Empty only if there are bootstrap servers. In ZooKeeper mode,
    /// this node only.
    pub voters: Vec<Voter>,
    pub bootstrap_servers: Vec<Voter>,
    /// `controller.quorum.auto.join.enable`.
    pub joins_automatically: bool,
    pub election_timeout: Duration,
    pub election_backoff_max: Duration,
    pub fetch_timeout: Duration,
    pub fetch_bytes_max: i32,
    pub fetch_snapshot_bytes_max: i32,
    pub retry_backoff: Duration,
    pub segment_bytes: u32,
    pub segment_ms: i64,
    /// `metadata.log.max.record.bytes.between.snapshots`.
    pub record_bytes_between_snapshots_max: u64,
    /// `metadata.log.max.snapshot.interval.ms`, or `None` if only size triggers snapshots.
    pub snapshot_interval_max: Option<Duration>,
}

/// Settings of sockets, connections and requests.
#[derive(Clone, PartialEq, Debug)]
pub struct NetworkConfig {
    /// `socket.send.buffer.bytes`, or `None` for the OS default.
    pub send_buffer_bytes: Option<u32>,
    /// `socket.receive.buffer.bytes`, or `None` for the OS default.
    pub receive_buffer_bytes: Option<u32>,
    pub listen_backlog: u32,
    pub request_bytes_max: u32,
    /// Memory limit for in-flight requests: `queued.max.request.bytes`. The default is four times
    /// the maximum request size, capped at 256 MiB, but always enough for one request.
    pub queued_request_bytes_max: u64,
    /// `connections.max.idle.ms`, or `None` if idle connections are never closed.
    pub idle_max: Option<Duration>,
    /// `sasl.server.max.receive.size`.
    pub unauthenticated_request_bytes_max: u32,
    /// `connection.failed.authentication.delay.ms`.
    pub failed_authentication_delay: Duration,
    pub connections_max: u32,
    pub connections_per_ip_max: u32,
    /// `max.connection.creation.rate`, in connections per second.
    pub connection_rate_max: u32,
    /// `socket.connection.setup.timeout.ms`.
    pub connect_timeout: Duration,
    pub fetch_bytes_max: u32,
    /// `max.incremental.fetch.session.cache.slots`.
    pub fetch_sessions_max: u32,
    /// `max.request.partition.size.limit`.
    pub request_partitions_max: u32,
}

/// Log settings that topics cannot override.
#[derive(Clone, PartialEq, Debug)]
pub struct LogConfig {
    pub retention_check_interval: Duration,
    pub initial_task_delay: Duration,
    /// `log.flush.scheduler.interval.ms`, or `None` at its default of `i64::MAX`.
    pub flush_scheduler_interval: Option<Duration>,
    pub directory_failure_timeout: Duration,
    pub producer_id_expiration_ms: i64,
    /// `num.recovery.threads.per.data.dir`.
    pub recovery_threads: u32,
    /// `highwater.flush.parallelism`.
    pub flush_parallelism: u32,
    /// `highwater.open.files.max`.
    pub open_files_max: u32,
    /// `highwater.stray.retention.ms`.
    pub stray_retention_ms: i64,
    /// `highwater.stray.max.percent`.
    pub stray_percent_max: u32,
    /// `highwater.scrub.interval.ms`, or `None` if scrubbing is disabled.
    pub scrub_interval: Option<Duration>,
    /// `highwater.scrub.bytes.per.second`.
    pub scrub_bytes_per_second: u64,
    /// `highwater.disk.reserve.bytes`.
    pub disk_reserve_bytes: u64,
}

/// Settings of topic creation, replication and leader election.
#[derive(Clone, PartialEq, Debug)]
pub struct ReplicaConfig {
    /// `num.partitions`.
    pub partitions: i32,
    /// `default.replication.factor`.
    pub default_replication_factor: i16,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `delete.topic.enable`.
    pub delete_topics: bool,
    pub auto_leader_rebalance: bool,
    /// `leader.imbalance.check.interval.seconds`.
    pub leader_imbalance_check_interval: Duration,
    /// `unclean.leader.election.interval.ms`.
    pub unclean_election_interval: Duration,
    pub lag_time_max: Duration,
    /// Maximum time for which a lagging follower may delay commits, provided that the ISR would
    /// still have `min.insync.replicas` members after removing it.
    pub commit_delay_max: Duration,
    pub fetch_bytes_max: u32,
    pub fetch_bytes_min: u32,
    pub fetch_wait_max: Duration,
    pub fetch_response_bytes_max: u32,
    pub fetch_backoff: Duration,
    pub high_watermark_checkpoint_interval: Duration,
    /// Whether `replica.selector.class` directs consumers to a replica in their rack (KIP-392).
    pub reads_by_rack: bool,
    /// `replica.socket.timeout.ms`.
    pub socket_timeout: Duration,
    /// Whether `replica.socket.timeout.ms` is set explicitly.
    pub is_socket_timeout_set: bool,
    /// `leader.replication.throttled.rate`, in bytes per second.
    pub leader_rate_max: u64,
    /// `follower.replication.throttled.rate`, in bytes per second.
    pub follower_rate_max: u64,
    /// `replica.alter.log.dirs.io.max.bytes.per.second`, or `None` at its default.
    pub directory_move_rate_max: Option<u64>,
}

/// Settings of the classic group protocol.
#[derive(Clone, PartialEq, Debug)]
pub struct GroupConfig {
    pub initial_rebalance_delay: Duration,
    pub session_timeout_min: Duration,
    pub session_timeout_max: Duration,
    /// `group.max.size`.
    pub members_max: u32,
}

/// Settings of committed offsets and the offsets topic.
#[derive(Clone, PartialEq, Debug)]
pub struct OffsetsConfig {
    pub metadata_bytes_max: u32,
    pub commit_timeout: Duration,
    /// `offsets.load.buffer.size`.
    pub load_buffer_bytes: u32,
    /// `offsets.retention.minutes`, in milliseconds.
    pub retention_ms: i64,
    pub retention_check_interval: Duration,
    pub topic_partitions: i32,
    pub topic_replication_factor: i16,
    pub topic_segment_bytes: u32,
    /// `offsets.topic.compression.codec`, as the codec ID used in record batches.
    pub topic_compression_codec: u8,
}

/// The result of validating a node's properties.
#[derive(Clone, PartialEq, Debug)]
pub struct ConfigReport {
    /// `None` if there are errors.
    pub config: Option<BrokerConfig>,
    /// Settings that are ignored, adjusted or risky.
    pub warnings: Vec<Warning>,
    /// Problems that prevent the node from starting.
    pub errors: Vec<ConfigError>,
}

impl BrokerConfig {
    /// Builds the configuration from a node's properties. `host_name` is advertised for listeners
    /// without a host.
    ///
    /// On failure, returns all errors at once: invalid values, conflicting settings and unsupported
    /// features.
    pub fn from_properties(
        properties: &Properties,
        host_name: &str,
    ) -> Result<(Self, Vec<Warning>), Vec<ConfigError>> {
        let ConfigReport {
            config,
            warnings,
            errors,
        } = Self::check(properties, host_name);
        config.map(|config| (config, warnings)).ok_or(errors)
    }

    /// Like [`BrokerConfig::from_properties`], but returns the warnings even if there are errors.
    pub fn check(properties: &Properties, host_name: &str) -> ConfigReport {
        let mut set = BTreeMap::new();
        let mut warnings = Vec::new();
        let mut errors = Vec::new();
        for (key, value) in properties.iter() {
            let mut value = value.trim().to_owned();
            match broker_setting(key) {
                _ if sasl::names_built_in_class(key, &value) => {}
                Some(setting) => check_entry(setting, &mut value, &mut warnings, &mut errors),
                None => {
                    crate::unknown::report_unknown_key(key, properties, &mut warnings, &mut errors)
                }
            }
            set.insert(key.to_owned(), value);
        }
        // Invalid values are treated as unset, so that the remaining errors are found too.
        let config = Self::build(set, host_name, &mut warnings, &mut errors);
        if let Some(config) = &config {
            let read = SettingsReader {
                static_settings: &config.static_settings,
                dynamic: &|_| None,
            };
            crate::listener_prefix::check_listener_prefixes(
                config,
                &read,
                &mut warnings,
                &mut errors,
            );
            let tls = config.tls.iter();
            warnings.extend(
                tls.filter_map(|(name, tls)| crate::tls::client_auth_warning(&read, name, tls)),
            );
            warnings.extend(sasl::warnings(&config.sasl));
        }
        // Remove duplicates: a setting is checked for each listener, as server and as client.
        let mut seen = BTreeSet::new();
        errors.retain(|error| seen.insert(error.to_string()));
        ConfigReport {
            config: config.filter(|_| errors.is_empty()),
            warnings,
            errors,
        }
    }

    /// Returns the value of `key` in the properties file.
    pub fn static_value(&self, key: &str) -> Option<&str> {
        self.static_settings.get(key).map(String::as_str)
    }

    /// Returns all entries of the properties file, sorted by key.
    pub fn static_values(&self) -> impl Iterator<Item = (&str, &str)> {
        self.static_settings
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Returns a copy with dynamic settings applied. `dynamic` returns the per-broker value of a
    /// key, falling back to the cluster default. Invalid values are ignored. TLS and SASL settings
    /// are handled by [`BrokerConfig::listener_settings`].
    #[must_use]
    pub fn with_dynamic<'a>(&self, dynamic: impl Fn(&str) -> Option<&'a str>) -> Self {
        let mut changed = self.clone();
        let read = SettingsReader {
            static_settings: &self.static_settings,
            dynamic: &dynamic,
        };
        changed.network = read_network_config(&read);
        changed.log = read_log_config(&read);
        changed.cleaner = read_cleaner_config(&read);
        changed.replica = read_replica_config(&read);
        changed.group = read_group_config(&read);
        changed.consumer_group = read_consumer_group_config(&read, &mut Vec::new());
        changed.share_group = ShareGroupConfig::read(&read);
        changed.streams_group = StreamsGroupConfig::read(&read);
        changed.offsets = read_offsets_config(&read);
        changed.transactions = read_transactions_config(&read);
        changed.tiering = TieringSettings::read(&read);
        changed
    }

    /// Records the port that the OS assigned to a listener configured with port 0.
    pub fn set_bound_port(&mut self, listener: &str, port: u16) {
        let is_voter_listener = self
            .controller_listener_names
            .first()
            .is_some_and(|name| name == listener)
            || (self.controller_listener_names.is_empty()
                && self.inter_broker_listener_name == listener);
        let all = self
            .listeners
            .iter_mut()
            .chain(&mut self.advertised_listeners)
            .chain(&mut self.advertised_controller_listeners);
        for entry in all.filter(|entry| entry.name == listener && entry.port == 0) {
            entry.port = port;
        }
        let node = self.node_id;
        let local_voter = self
            .quorum
            .voters
            .iter_mut()
            .find(|voter| is_voter_listener && voter.id == node);
        if let Some(voter) = local_voter.filter(|voter| voter.port == 0) {
            voter.port = port;
        }
    }

    fn build(
        set: BTreeMap<String, String>,
        host_name: &str,
        warnings: &mut Vec<Warning>,
        errors: &mut Vec<ConfigError>,
    ) -> Option<Self> {
        let read = SettingsReader {
            static_settings: &set,
            dynamic: &|_| None,
        };
        crate::empty::check_empty_values(&read, errors);
        let (node_id, node_id_is_set) = read_node_id(&read, errors);
        let roles = quorum::parse_roles(read.static_text("process.roles"));
        let listeners = node_listeners(&read, roles, host_name, errors);
        let listeners = listeners.map_err(|error| errors.push(error)).ok();
        let (zookeeper, migration_source) = crate::migration::read_zookeeper(&read, roles, errors);
        zookeeper::require_id(node_id_is_set, zookeeper.is_some(), errors);
        let controllers = quorum::read_controllers(&read, node_id, roles, listeners.as_ref());
        let controllers = controllers.map_err(|error| errors.push(error)).ok();
        let (listeners, (voters, servers)) = (listeners?, controllers?);
        let quorum = quorum_config(&read, voters, servers);
        require_controller_listener(&quorum, roles, &listeners, errors);
        let log_dirs = read_log_dirs(&read, errors);
        let (heartbeat_interval, session_timeout) = heartbeat_timing(&read, roles);
        let config = Self {
            node_id,
            node_id_is_set,
            roles,
            rack: read.static_text("broker.rack").map(str::to_owned),
            listeners: listeners.listeners,
            tls: listeners.tls,
            sasl: listeners.sasl,
            advertised_listeners: listeners.advertised,
            advertised_controller_listeners: listeners.advertised_controller,
            controller_listener_names: listeners.controller_names,
            inter_broker_listener_name: listeners.inter_broker_name,
            metadata_log_dir: read_metadata_log_dir(&read, &log_dirs)?,
            log_dirs,
            authorizer: read_authorizer(&read, zookeeper.is_some(), errors),
            delegation_tokens: read_delegation_tokens(&read),
            heartbeat_interval,
            session_timeout,
            initial_registration_timeout: read.duration("initial.broker.registration.timeout.ms"),
            controlled_shutdown_enable: read.boolean("controlled.shutdown.enable"),
            request_timeout: read.duration("request.timeout.ms"),
            recovery_wait: read.duration("highwater.recovery.wait.ms"),
            fence_on_refused: read.boolean("highwater.fence.on.refused"),
            metrics_listener: read_address(&read, "highwater.metrics.listener", 9464, errors),
            console: read_console_config(&read, errors),
            object_store: read_object_store(&read, roles.broker, warnings, errors),
            zookeeper,
            migration_source,
            quorum,
            network: read_network_config(&read),
            log: read_log_config(&read),
            cleaner: read_cleaner_config(&read),
            replica: read_replica_config(&read),
            group: read_group_config(&read),
            consumer_group: read_consumer_group_config(&read, warnings),
            share_group: ShareGroupConfig::read(&read),
            streams_group: StreamsGroupConfig::read(&read),
            offsets: read_offsets_config(&read),
            transactions: read_transactions_config(&read),
            quotas: read_quota_config(&read),
            tiering: TieringSettings::read(&read),
            balancer: BalancerConfig::default().with_overrides(|key| read.static_text(key)),
            static_settings: RawSettings(set.clone()),
        };
        crate::consistency::check_consistency(&config, &read, warnings, errors);
        Some(config)
    }
}

/// Validates one entry of the properties file. A value that only Kafka 3 accepted is raised to the
/// current minimum.
fn check_entry(
    setting: &Setting,
    value: &mut String,
    warnings: &mut Vec<Warning>,
    errors: &mut Vec<ConfigError>,
) {
    if let Some(minimum) = setting.raised_minimum(value) {
        warnings.push(Warning {
            key: setting.name.to_owned(),
            effect: format!("is {value}, below the minimum: {minimum} applies"),
        });
        *value = minimum.to_string();
    }
    if setting.update == UpdateMode::DynamicOnly {
        let reason = format!("{} can only be set dynamically", setting.name);
        let remedy = "Remove it, and use `highwater cluster drain` or `highwater cluster balance`";
        errors.push(ConfigError::new(setting.name, None, reason).remedy(remedy));
        return;
    }
    if let Err(error) = setting.validate(value) {
        errors.push(error);
        return;
    }
    let at_default = setting.is_default(value);
    match setting.treatment {
        Treatment::Ignored(reason) if !at_default => {
            warnings.push(Warning::no_effect(setting.name, reason));
        }
        Treatment::Rejected(reason) if !at_default => {
            let visible_value = (!setting.is_sensitive()).then_some(value.as_str());
            errors.push(
                ConfigError::new(setting.name, visible_value, reason)
                    .remedy(format!("Remove {} to start without it", setting.name)),
            );
        }
        Treatment::Supported | Treatment::Ignored(_) | Treatment::Rejected(_) => {}
    }
}

fn require_controller_listener(
    quorum: &QuorumConfig,
    roles: Roles,
    listeners: &NodeListeners,
    errors: &mut Vec<ConfigError>,
) {
    let has_several = match quorum.voters.len() {
        0 => roles.controller || quorum.bootstrap_servers.len() > 1,
        voters => voters > 1,
    };
    if has_several && listeners.controller_names.is_empty() {
        let reason = "controller.listener.names is missing: the controllers need a listener";
        errors.push(
            ConfigError::new("controller.listener.names", None, reason)
                .remedy("Set controller.listener.names=CONTROLLER and add it to listeners"),
        );
    }
}

/// Returns the node ID and whether the file sets it.
fn read_node_id(read: &SettingsReader<'_, '_>, errors: &mut Vec<ConfigError>) -> (BrokerId, bool) {
    let number = |key| {
        read.static_text(key)
            .and_then(|text| text.parse::<i32>().ok())
    };
    let (node, broker) = (number("node.id"), number("broker.id").filter(|&id| id >= 0));
    if let (Some(node), Some(broker)) = (node, broker)
        && node != broker
    {
        let reason = "You must set node.id to the same value as broker.id";
        errors.push(ConfigError::new("node.id", Some(&node.to_string()), reason));
    }
    let configured_id = node.or(broker);
    // A non-numeric ID has already been reported, so do not also report it as missing.
    let has_text = |key| {
        let text = read.static_text(key);
        text.is_some_and(|text| text.parse::<i32>().is_err())
    };
    let is_set = configured_id.is_some() || has_text("node.id") || has_text("broker.id");
    (BrokerId(configured_id.unwrap_or(1)), is_set)
}

fn read_metadata_log_dir(read: &SettingsReader<'_, '_>, log_dirs: &[PathBuf]) -> Option<PathBuf> {
    let configured = read.text("metadata.log.dir").map(PathBuf::from);
    configured.or_else(|| log_dirs.first().cloned())
}

fn read_log_dirs(read: &SettingsReader<'_, '_>, errors: &mut Vec<ConfigError>) -> Vec<PathBuf> {
    let key = if read.static_text("log.dirs").is_some() {
        "log.dirs"
    } else {
        "log.dir"
    };
    let text = read.required(key);
    let mut directories: Vec<PathBuf> = Vec::new();
    for entry in list(&text) {
        let path = PathBuf::from(entry);
        if directories.contains(&path) {
            errors.push(ConfigError::new(
                key,
                Some(entry),
                "The directory is named twice",
            ));
        }
        directories.push(path);
    }
    if directories.is_empty() {
        errors.push(ConfigError::new(
            key,
            Some(&text),
            "At least one directory is needed",
        ));
    }
    directories
}
