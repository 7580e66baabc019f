//! The controller's startup settings and its choice of metadata store.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ::settings::BrokerConfig;
use environment::Endpoint;
use metadata::SecurityProtocol;
use metadata_store::{
    Embedded, EmbeddedError, Memory, MigrationSettings, Store, VoterListener, Zookeeper,
};
use timeline::Timeline;
use types::{BrokerId, DirectoryId, IncarnationId};

#[derive(Clone, Debug)]
pub struct ControllerSettings {
    /// `node.id`.
    pub node_id: BrokerId,
    /// The voters of a static quorum. Ignored by stores that track sessions themselves.
    pub voters: BTreeMap<BrokerId, Endpoint>,
    /// `controller.quorum.bootstrap.servers`, by their negative placeholder IDs.
    pub bootstrap_servers: BTreeMap<BrokerId, Endpoint>,
    /// The ID of the log directory that holds the metadata log.
    pub directory_id: DirectoryId,
    /// This node's advertised controller listeners.
    pub listeners: Vec<VoterListener>,
    /// Whether the first listener's host is only the machine's name, which no setting confirms.
    pub is_host_guessed: bool,
    /// `controller.quorum.auto.join.enable`.
    pub joins_automatically: bool,
    /// Name of the controller listener, such as `CONTROLLER`.
    pub listener_name: Arc<str>,
    pub listener_protocol: SecurityProtocol,
    /// The cluster ID from this node's `meta.properties`.
    pub cluster_id: Option<String>,
    /// The ID that a new cluster gets if this controller is its first leader.
    pub proposed_cluster_id: String,
    /// Identifies this run of the process.
    pub incarnation_id: IncarnationId,
    /// The metadata log directory, `__cluster_metadata-0`, which also holds the quorum state.
    pub metadata_log_directory: PathBuf,
    /// Any partition directory of this node. Its existence shows that the cluster is not new.
    pub partition_directory: Option<PathBuf>,
    /// `highwater.scrub.interval.ms`. `None` if scrubbing is disabled.
    pub scrub_interval: Option<Duration>,
    /// `broker.session.timeout.ms`.
    pub broker_session_timeout: Duration,
    /// `controller.quorum.election.timeout.ms`.
    pub quorum_election_timeout: Duration,
    /// `controller.quorum.election.backoff.max.ms`.
    pub quorum_election_backoff_max: Duration,
    /// `controller.quorum.fetch.timeout.ms`.
    pub quorum_fetch_timeout: Duration,
    /// `controller.quorum.fetch.max.bytes`.
    pub quorum_fetch_bytes_max: i32,
    /// `controller.quorum.fetch.snapshot.max.bytes`.
    pub quorum_fetch_snapshot_bytes_max: i32,
    /// `controller.quorum.retry.backoff.ms`; not zero.
    pub quorum_retry_backoff: Duration,
    /// `metadata.log.max.record.bytes.between.snapshots`.
    pub snapshot_after_bytes: u64,
    /// `metadata.log.max.snapshot.interval.ms`.
    pub snapshot_after: Duration,
    /// `leader.imbalance.check.interval.seconds`. `None` if `auto.leader.rebalance.enable` is off.
    pub leader_imbalance_check_interval: Option<Duration>,
    /// `unclean.leader.election.interval.ms`: the interval between scans for leaderless partitions.
    pub leaderless_check_interval: Duration,
    /// `highwater.recovery.wait.ms`.
    pub recovery_wait: Duration,
    /// `highwater.fence.on.refused`.
    pub fence_on_refused: bool,
    /// `default.replication.factor`.
    pub default_replication_factor: i16,
    /// `num.partitions`.
    pub default_partition_count: i32,
    /// `min.insync.replicas`, if set in the file.
    pub min_in_sync_replicas: Option<i32>,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election_enabled: bool,
    /// `delete.topic.enable`.
    pub delete_topics: bool,
    /// This node's configuration, which supplies the defaults of topic settings and the limits of
    /// group settings. If `None`, CreateTopics responses list no settings.
    pub node: Option<Arc<BrokerConfig>>,
    /// The journal of cluster events, shared with the broker of a combined node.
    pub timeline: Arc<Timeline>,
    /// The ZooKeeper cluster that this quorum takes over, if any.
    pub migration: Option<MigrationSettings>,
    /// Seed for the random election timeouts.
    pub seed: u64,
}

impl ControllerSettings {
    /// Creates settings with Highwater's defaults.
    #[must_use]
    pub fn new(
        node_id: BrokerId,
        voters: BTreeMap<BrokerId, Endpoint>,
        metadata_log_directory: PathBuf,
        incarnation_id: IncarnationId,
        proposed_cluster_id: String,
    ) -> Self {
        Self {
            node_id,
            voters,
            bootstrap_servers: BTreeMap::new(),
            directory_id: DirectoryId::ZERO,
            listeners: Vec::new(),
            is_host_guessed: false,
            joins_automatically: false,
            listener_name: "CONTROLLER".into(),
            listener_protocol: SecurityProtocol::PLAINTEXT,
            cluster_id: None,
            proposed_cluster_id,
            incarnation_id,
            metadata_log_directory,
            partition_directory: None,
            scrub_interval: Some(Duration::from_secs(7 * 24 * 3600)),
            broker_session_timeout: Duration::from_secs(3),
            quorum_election_timeout: Duration::from_millis(500),
            quorum_election_backoff_max: Duration::from_secs(1),
            quorum_fetch_timeout: Duration::from_secs(1),
            quorum_fetch_bytes_max: 1 << 20,
            quorum_fetch_snapshot_bytes_max: 1 << 20,
            quorum_retry_backoff: Duration::from_millis(20),
            snapshot_after_bytes: 20 << 20,
            snapshot_after: Duration::from_secs(3600),
            leader_imbalance_check_interval: Some(Duration::from_secs(300)),
            leaderless_check_interval: Duration::from_secs(300),
            recovery_wait: Duration::from_secs(300),
            fence_on_refused: true,
            default_replication_factor: 1,
            default_partition_count: 1,
            min_in_sync_replicas: None,
            unclean_leader_election_enabled: false,
            delete_topics: true,
            node: None,
            migration: None,
            timeline: Arc::new(Timeline::new(node_id, incarnation_id)),
            seed: u64::from_be_bytes(first_eight_bytes(incarnation_id)),
        }
    }
}

fn first_eight_bytes(id: IncarnationId) -> [u8; 8] {
    let mut half = [0; 8];
    half.copy_from_slice(&id.0[..8]);
    half
}

/// An error that prevents a controller from starting.
#[derive(Debug, thiserror::Error)]
pub enum ControllerError {
    #[error("{0}")]
    Store(EmbeddedError),
    /// The stored metadata is inconsistent.
    #[error("{0}")]
    Metadata(String),
}

/// The metadata store that a controller uses.
#[derive(Debug)]
pub enum ControllerStore {
    /// The embedded KRaft quorum.
    Embedded(Box<Embedded>),
    Zookeeper(Box<Zookeeper>),
    /// The in-memory reference store, for tests and simulations.
    Memory(Memory),
}

impl ControllerStore {
    pub(crate) fn as_store_mut(&mut self) -> &mut dyn Store {
        match self {
            Self::Embedded(store) => &mut **store,
            Self::Zookeeper(store) => &mut **store,
            Self::Memory(store) => store,
        }
    }

    pub(crate) fn as_store(&self) -> &dyn Store {
        match self {
            Self::Embedded(store) => &**store,
            Self::Zookeeper(store) => &**store,
            Self::Memory(store) => store,
        }
    }

    pub(crate) fn embedded(&mut self) -> Option<&mut Embedded> {
        match self {
            Self::Embedded(store) => Some(store),
            Self::Zookeeper(_) | Self::Memory(_) => None,
        }
    }

    pub(crate) fn zookeeper(&mut self) -> Option<&mut Zookeeper> {
        match self {
            Self::Zookeeper(store) => Some(store),
            Self::Embedded(_) | Self::Memory(_) => None,
        }
    }

    /// Returns the cluster ID, once the store knows it.
    pub(crate) fn cluster_id(&self) -> Option<&str> {
        match self {
            Self::Embedded(store) => store.cluster_id(),
            Self::Zookeeper(store) => store.cluster_id(),
            Self::Memory(_) => None,
        }
    }
}
