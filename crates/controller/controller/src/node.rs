//! The controller's public interface and its [`Node`] implementation.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use environment::{
    CallId, ConnectionInfo, Disk, Endpoint, Entropy, Event, JobId, Node, Output, Reply, RequestId,
};
use fail_stop::{Mutex, MutexGuard};
use metadata_store::{
    Effects, Embedded, EmbeddedSettings, Memory, QuorumClaim, Zookeeper, ZookeeperSettings,
};
use partition_log::PartitionLog;
use types::{BrokerId, ControllerEpoch, Now};

use crate::connections::ConnectionLimits;
use crate::settings::{ControllerError, ControllerSettings, ControllerStore};
use crate::state::{State, registration};

/// A controller node. One lock guards all state, because none of it is on the data path.
#[derive(Debug)]
pub struct Controller {
    state: Mutex<State>,
    /// Acquired while holding `state`. No other lock is acquired while this one is held.
    limits: Mutex<ConnectionLimits>,
}

impl Controller {
    /// Creates a controller for the embedded KRaft quorum. `log` is the node's opened metadata log.
    ///
    /// Fails if the metadata directory is corrupt or incomplete, or belongs to another cluster.
    pub fn embedded(
        settings: ControllerSettings,
        disk: Arc<dyn Disk>,
        entropy: Arc<dyn Entropy>,
        log: PartitionLog,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<Self, ControllerError> {
        let store = EmbeddedSettings {
            node: settings.node_id,
            directory_id: settings.directory_id,
            voters: settings.voters.clone(),
            bootstrap_servers: settings.bootstrap_servers.clone(),
            listener_name: settings.listener_name.to_string(),
            listeners: settings.listeners.clone(),
            is_host_guessed: settings.is_host_guessed,
            joins_automatically: settings.joins_automatically,
            cluster_id: settings.cluster_id.clone(),
            proposed_cluster_id: settings.proposed_cluster_id.clone(),
            election_timeout: settings.quorum_election_timeout,
            election_backoff_max: settings.quorum_election_backoff_max,
            fetch_timeout: settings.quorum_fetch_timeout,
            fetch_bytes_max: settings.quorum_fetch_bytes_max,
            fetch_snapshot_bytes_max: settings.quorum_fetch_snapshot_bytes_max,
            retry_backoff: settings.quorum_retry_backoff,
            directory: settings.metadata_log_directory.clone(),
            existing_partition_dir: settings.partition_directory.clone(),
            scrub_interval: settings.scrub_interval,
            seed: settings.seed,
        };
        let mut effects = Effects::default();
        let store = Embedded::open(store, disk, log, now, &mut effects);
        let store = ControllerStore::Embedded(Box::new(store.map_err(ControllerError::Store)?));
        Self::start(settings, store, entropy, effects, now, out)
    }

    /// Creates a controller that stores its metadata in ZooKeeper.
    pub fn on_zookeeper(
        settings: ControllerSettings,
        store: ZookeeperSettings,
        entropy: Arc<dyn Entropy>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<Self, ControllerError> {
        let store = ControllerStore::Zookeeper(Box::new(Zookeeper::new(store)));
        Self::start(settings, store, entropy, Effects::default(), now, out)
    }

    /// Creates a controller on the in-memory reference store.
    pub fn in_memory(
        settings: ControllerSettings,
        store: Memory,
        entropy: Arc<dyn Entropy>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<Self, ControllerError> {
        Self::start(
            settings,
            ControllerStore::Memory(store),
            entropy,
            Effects::default(),
            now,
            out,
        )
    }

    fn start(
        settings: ControllerSettings,
        store: ControllerStore,
        entropy: Arc<dyn Entropy>,
        effects: Effects,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<Self, ControllerError> {
        let mut state = State::new(settings, store, entropy);
        state.start(now, effects, out)?;
        Ok(Self {
            state: Mutex::new(state),
            limits: Mutex::default(),
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Runs `call` on the locked state, then updates the driver's connection limits. If the
    /// controller shares its listeners with a broker, the broker updates the limits instead.
    fn with_state<T>(
        &self,
        out: &mut Vec<Output>,
        call: impl FnOnce(&mut State, &mut Vec<Output>) -> T,
    ) -> T {
        let mut state = self.lock();
        let result = call(&mut state, out);
        let shares_listeners = matches!(state.store, ControllerStore::Zookeeper(_));
        if let Some(config) = state.settings.node.as_deref().filter(|_| !shares_listeners) {
            let mut limits = self.limits.lock();
            limits.update(state.settings.node_id, config, state.image(), out);
        }
        result
    }

    /// Persists this node's ZooKeeper sessions in its log directories. Must be called before the
    /// first tick.
    pub fn persist_sessions(&self, disk: Arc<dyn Disk>, directories: Vec<PathBuf>) {
        if let Some(store) = self.lock().store.zookeeper() {
            store.enable_session_files(disk, directories);
        }
    }

    /// Returns the cluster ID, once known.
    #[must_use]
    pub fn cluster_id(&self) -> Option<String> {
        self.lock().cluster_id()
    }

    /// Returns the latest epoch and its active controller, if known.
    #[must_use]
    pub fn leader(&self) -> (ControllerEpoch, Option<BrokerId>) {
        self.lock().leader()
    }

    /// Returns the latest epoch and its active controller with that node's endpoint, if known.
    #[must_use]
    pub fn active(&self) -> (ControllerEpoch, Option<(BrokerId, Endpoint)>) {
        self.lock().active_endpoint()
    }

    /// Returns the endpoints of the quorum's voters, which are empty with another store.
    #[must_use]
    pub fn voters(&self) -> BTreeMap<BrokerId, Endpoint> {
        match &self.lock().store {
            ControllerStore::Embedded(store) => store.voters(),
            ControllerStore::Zookeeper(_) | ControllerStore::Memory(_) => BTreeMap::new(),
        }
    }

    /// Returns the finalized `kraft.version`, which is 1 in a dynamic quorum.
    #[must_use]
    pub fn kraft_version(&self) -> i16 {
        self.lock().kraft_version()
    }

    /// Returns the quorum that has taken the metadata from this node's ZooKeeper store, if any.
    #[must_use]
    pub fn quorum_claim(&self) -> Option<QuorumClaim> {
        self.lock().store.zookeeper()?.quorum_claim().cloned()
    }

    /// Returns whether a broker with a session uses `listener` as its inter-broker listener.
    #[must_use]
    pub fn is_inter_broker_listener(&self, listener: &str) -> bool {
        self.lock().is_inter_broker_listener(listener)
    }

    /// Returns whether the outbound call was made by the controller rather than by a broker that
    /// shares its listeners. The store's own calls are not recognized, because a controller whose
    /// store makes calls never shares listeners.
    #[must_use]
    pub fn owns_call(call: CallId) -> bool {
        call >= CallId(registration::FIRST_CALL_ID)
    }

    /// Returns whether a job was started by the controller rather than by a broker that shares its
    /// listeners. As in [`Controller::owns_call`], the store's own jobs are not recognized.
    #[must_use]
    pub fn owns_job(job: JobId) -> bool {
        job >= JobId(crate::balancer::FIRST_JOB_ID)
    }

    /// Makes a simulated controller record no terms, like that of an earlier release.
    pub fn omit_terms(&self) {
        self.lock().records_terms = false;
    }

    /// Returns whether this node believes that it is the active controller.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.lock().is_active()
    }

    /// Returns whether [`Controller::image`] is known to be current. After a restart the image is
    /// the last snapshot until the quorum has a leader.
    #[must_use]
    pub fn is_caught_up(&self) -> bool {
        let state = self.lock();
        match &state.store {
            ControllerStore::Embedded(store) => store.is_caught_up(state.image().position()),
            ControllerStore::Zookeeper(_) | ControllerStore::Memory(_) => true,
        }
    }

    /// Returns whether this node's metadata log conflicts with that of the quorum that claims it.
    #[must_use]
    pub fn is_excluded(&self) -> bool {
        matches!(&self.lock().store, ControllerStore::Embedded(store) if store.is_excluded())
    }

    /// Returns whether files of the metadata log were removed, and could not be written again yet.
    #[must_use]
    pub fn has_unsaved_metadata(&self) -> bool {
        matches!(&self.lock().store, ControllerStore::Embedded(it) if it.is_rewrite_pending())
    }

    /// Returns whether this node is connected to ZooKeeper, or `None` if it uses another store.
    #[must_use]
    pub fn is_connected_to_zookeeper(&self) -> Option<bool> {
        Some(self.lock().store.zookeeper()?.is_connected())
    }

    pub fn expose(&self, text: &mut metrics::Exposition) {
        self.lock().expose(text);
    }

    /// Returns the position up to which the metadata log has been replayed.
    #[must_use]
    pub fn position(&self) -> metadata::Position {
        self.lock().image().position()
    }

    #[must_use]
    pub fn image(&self) -> metadata::Image {
        self.lock().image().clone()
    }

    /// Returns `delegation.token.secret.key` if delegation tokens are enabled.
    #[must_use]
    pub fn token_secret(&self) -> Option<::settings::Secret> {
        let state = self.lock();
        let tokens = state.settings.node.as_deref()?.delegation_tokens.as_ref();
        tokens.map(|tokens| tokens.secret.clone())
    }
}

impl Node for Controller {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        self.with_state(out, |state, out| {
            fail_stop::injection_point("controller-request");
            state.handle(now, from, id, request, out)
        })
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        self.with_state(out, |state, out| state.on(now, event, out));
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.with_state(out, |state, out| state.tick(now, out));
    }
}
