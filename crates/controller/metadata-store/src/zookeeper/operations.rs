//! Sends ZooKeeper operations, remembers the purpose of each, and dispatches their results.

use environment::{
    Change, Operation, OperationId, OperationResponse, Output, SessionState, Write, ZookeeperError,
    ZookeeperRequest,
};
use types::{BrokerId, Now, PartitionIndex, TopicId};

use super::election::EpochRead;
use super::znodes::shared::is_shared;
use super::znodes::{content, paths};
use super::{Role, Zookeeper};
use crate::Effects;

/// The purpose of an in-flight operation, which selects the handler for its result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum OperationPurpose {
    /// Creates one of the znodes that every cluster starts with.
    CreateInitialZnode(String),
    /// Checks whether the znodes belong to a Highwater cluster.
    ReadMarker,
    /// Adds a watch, or syncs.
    Watch,
    ClusterId,
    Epoch,
    /// Reads the controller epoch after a sync, so that the value is up to date.
    SyncedEpoch,
    Controller,
    Migration,
    QuorumOffer,
    BrokerIds,
    Broker(BrokerId),
    /// Creates this node's ephemeral broker znode.
    Registration,
    /// Checks which session owns this node's broker znode.
    RegistrationOwner,
    Data(String),
    Children(String),
    Election,
    /// Deletes a `/controller` left by a previous process of this node.
    DeleteStaleController,
    /// Reads the last commit after the response to an election or commit was lost.
    LastCommit,
    /// Syncs after an election, so that all earlier writes are visible.
    SyncAfterElection,
    Commit(u64),
    Resignation,
    /// Creates a parent znode that may already exist.
    CreateParent(String),
    /// Reads a znode that an external tool may have changed.
    Shared(String),
    SharedChildren(String),
    /// Reads a partition's `state` znode after a reconnect.
    State(TopicId, PartitionIndex),
    /// Lists the notifications under `/config/changes`.
    ConfigChanges,
    /// Reads one of them.
    ConfigChange,
    ConfigChangeCount,
    /// Lists the change notifications under a parent znode.
    Notifications(&'static str),
    /// Reads the number of the next notification, to compare it with the listed ones.
    NotificationCount(&'static str, Vec<String>),
    /// Deletes a znode that may no longer exist.
    Deletion,
    /// Reads `/feature`, to find out whether it must be written.
    ReadFence,
    /// Writes `/feature`. The next connection repeats a write that fails.
    Fence,
}

type Result = std::result::Result<OperationResponse, ZookeeperError>;

/// Describes an unexpected result for an error message.
pub(super) fn describe_failure(result: &Result) -> String {
    match result {
        Ok(_) => "ZooKeeper sent an unexpected response".to_owned(),
        Err(error) => error.to_string(),
    }
}

impl Zookeeper {
    pub(super) fn submit(
        &mut self,
        purpose: OperationPurpose,
        operation: Operation,
        effects: &mut Effects,
    ) {
        self.next_operation += 1;
        let id = OperationId(self.next_operation);
        let operation = match self.settings.chroot.is_empty() {
            true => operation,
            false => with_chroot(&self.settings.chroot, operation),
        };
        self.pending_operations.insert(id, purpose);
        let request = ZookeeperRequest::Submit(id, operation);
        effects.outputs.push(Output::Zookeeper(request));
    }

    pub(super) fn read_znode(
        &mut self,
        purpose: OperationPurpose,
        path: &str,
        effects: &mut Effects,
    ) {
        self.submit(purpose, Operation::Get(path.to_owned()), effects);
    }

    pub(super) fn watch_subtree(&mut self, path: &str, effects: &mut Effects) {
        let (path, recursive) = (path.to_owned(), true);
        self.submit(
            OperationPurpose::Watch,
            Operation::Watch { path, recursive },
            effects,
        );
    }

    fn watch_znode(&mut self, path: &str, effects: &mut Effects) {
        let (path, recursive) = (path.to_owned(), false);
        self.submit(
            OperationPurpose::Watch,
            Operation::Watch { path, recursive },
            effects,
        );
    }

    /// Resets all per-connection state. Pending operations on a closed connection never complete.
    pub(super) fn reset_connection_state(&mut self) {
        self.connected = false;
        self.pending_operations.clear();
        self.controller_owner = None;
        self.epoch = None;
        self.reread_controller_at = types::Instant::NEVER;
        self.cache.clear();
        self.pending_reads = 0;
        self.read_error = None;
        self.synced = false;
        self.id_owner = None;
        self.id_conflict_deadline = types::Instant::NEVER;
    }

    pub(super) fn on_session(&mut self, state: SessionState, effects: &mut Effects) {
        match state {
            SessionState::Connected { id, timeout } => {
                self.session = Some((id, timeout));
                self.reset_connection_state();
                self.connected = true;
                self.session_deadline = types::Instant::NEVER;
                self.begin_connection(effects);
            }
            SessionState::Disconnected { last_heard } => {
                tracing::warn!(
                    "lost the connection to ZooKeeper: reconnecting with the same session"
                );
                self.reset_connection_state();
                let timeout = self
                    .session
                    .map_or(std::time::Duration::ZERO, |(_, timeout)| timeout);
                self.session_deadline = last_heard + timeout;
                if let Role::Active(active) = &mut self.role {
                    active.is_in_doubt = true;
                }
            }
            SessionState::Expired => {
                tracing::warn!("the ZooKeeper session has expired: starting another one");
                self.reset_connection_state();
                self.brokers.clear();
                self.step_down(effects);
                self.open_session(effects);
            }
            SessionState::Failed(reason) => self.fail(reason, effects),
        }
    }

    /// Initializes a new connection. Watches do not survive a reconnect, so the znodes are watched
    /// again before they are read.
    fn begin_connection(&mut self, effects: &mut Effects) {
        match self.cluster_id {
            Some(_) => self.join_cluster(effects),
            None => self.claim_tree(effects),
        }
    }

    fn on_marker(&mut self, result: Result, effects: &mut Effects) {
        match result {
            Ok(_) => {
                self.create_initial_znodes(effects);
                self.join_cluster(effects);
            }
            Err(ZookeeperError::NoNode) => {
                let reason = "zookeeper.connect points at the znodes of a Kafka cluster. No znode \
                              was changed: stop all of its brokers and run `highwater cluster \
                              import-zookeeper`, or correct zookeeper.connect (with its chroot). \
                              Before Kafka can use this node's log directories again, run \
                              `highwater cluster export-zookeeper`";
                self.fail(reason.to_owned(), effects);
            }
            Err(error) => {
                let reason = format!("the znode {} cannot be read: {error}", paths::COMMIT);
                self.fail(reason, effects);
            }
        }
    }

    fn join_cluster(&mut self, effects: &mut Effects) {
        if matches!(self.role, Role::Active(_)) {
            self.submit(OperationPurpose::Watch, Operation::Sync, effects);
        }
        for path in [
            paths::CONTROLLER,
            paths::CONTROLLER_EPOCH,
            paths::MIGRATION,
            paths::QUORUM_OFFER,
        ] {
            self.watch_znode(path, effects);
        }
        self.read_znode(OperationPurpose::QuorumOffer, paths::QUORUM_OFFER, effects);
        self.watch_subtree(paths::BROKER_IDS, effects);
        self.read_znode(OperationPurpose::ClusterId, paths::CLUSTER_ID, effects);
        self.refresh_controller(effects);
        let ids = Operation::Children(paths::BROKER_IDS.to_owned());
        self.submit(OperationPurpose::BrokerIds, ids, effects);
        match &self.role {
            Role::Standby => self.start_caching(effects),
            Role::Loading(_) => {
                self.start_caching(effects);
                self.submit(
                    OperationPurpose::SyncAfterElection,
                    Operation::Sync,
                    effects,
                );
            }
            Role::Active(_) => {
                self.watch_metadata(effects);
                self.read_znode(OperationPurpose::LastCommit, paths::COMMIT, effects);
            }
        }
    }

    /// Claims an empty tree for Highwater. One atomic write creates both the Highwater marker and
    /// `/controller_epoch`, so it fails if a Highwater or Kafka cluster already exists.
    fn claim_tree(&mut self, effects: &mut Effects) {
        let mut at = 1;
        let chroot = std::mem::take(&mut self.settings.chroot);
        while !chroot.is_empty() && at <= chroot.len() {
            let end = chroot
                .get(at..)
                .and_then(|rest| rest.find('/'))
                .map_or(chroot.len(), |end| at + end);
            self.create_initial_znode(
                chroot.get(..end).unwrap_or(&chroot),
                bytes::Bytes::new(),
                effects,
            );
            at = end + 1;
        }
        self.settings.chroot = chroot;
        let create = |path: &str, data| Write::Create {
            path: path.to_owned(),
            data,
            ephemeral: false,
        };
        let marker_writes = vec![
            create(
                paths::CONTROLLER_EPOCH,
                content::encode_controller_epoch(types::ControllerEpoch(0)),
            ),
            create(paths::HIGHWATER_ROOT, bytes::Bytes::new()),
            create(paths::COMMIT, bytes::Bytes::new()),
        ];
        let purpose = OperationPurpose::CreateInitialZnode(paths::COMMIT.to_owned());
        self.submit(purpose, Operation::Write(marker_writes), effects);
        self.read_znode(OperationPurpose::ReadMarker, paths::COMMIT, effects);
    }

    fn create_initial_znodes(&mut self, effects: &mut Effects) {
        for path in paths::INITIAL_ZNODES {
            self.create_initial_znode(path, bytes::Bytes::new(), effects);
        }
        self.create_initial_znode(
            paths::KAFKA_FEATURES,
            content::encode_kafka_fence(),
            effects,
        );
        // A node that already belongs to a cluster must not create a new one in an empty tree.
        if self.settings.cluster_id.is_none() {
            let data = content::encode_cluster_id(&self.settings.proposed_cluster_id);
            self.create_initial_znode(paths::CLUSTER_ID, data, effects);
        }
    }

    /// Keeps Kafka from starting. An earlier release or a restore may have left it possible.
    pub(super) fn fence_kafka(&mut self, effects: &mut Effects) {
        self.read_znode(OperationPurpose::ReadFence, paths::KAFKA_FEATURES, effects);
    }

    fn on_fence_read(&mut self, result: Result, effects: &mut Effects) {
        let data = content::encode_kafka_fence();
        if matches!(result, Ok(OperationResponse::Node(stored, _)) if stored == data) {
            return;
        }
        let write = Write::Set {
            path: paths::KAFKA_FEATURES.to_owned(),
            data,
            version: None,
        };
        self.submit(
            OperationPurpose::Fence,
            Operation::Write(vec![write]),
            effects,
        );
    }

    fn create_initial_znode(&mut self, path: &str, data: bytes::Bytes, effects: &mut Effects) {
        let create = Write::Create {
            path: path.to_owned(),
            data,
            ephemeral: false,
        };
        let purpose = OperationPurpose::CreateInitialZnode(path.to_owned());
        self.submit(purpose, Operation::Write(vec![create]), effects);
    }

    pub(super) fn on_operation_completed(
        &mut self,
        now: Now,
        purpose: OperationPurpose,
        result: Result,
        effects: &mut Effects,
    ) {
        if result == Err(ZookeeperError::Disconnected) || result == Err(ZookeeperError::Expired) {
            // A session event follows, and the disconnect or expiry is handled there.
            return;
        }
        match purpose {
            OperationPurpose::CreateInitialZnode(path) => {
                self.on_initial_znode_created(&path, result, effects)
            }
            OperationPurpose::ReadFence => self.on_fence_read(result, effects),
            OperationPurpose::ReadMarker => self.on_marker(result, effects),
            OperationPurpose::Watch => {
                if let Err(error) = result {
                    tracing::error!(
                        "ZooKeeper does not report changes of znodes ({error}): use ZooKeeper 3.6 \
                         or later"
                    );
                }
            }
            OperationPurpose::DeleteStaleController if result.is_ok() => {
                self.refresh_controller(effects)
            }
            OperationPurpose::ClusterId => self.on_cluster_id(now, result, effects),
            OperationPurpose::Epoch => self.on_epoch(now, result, EpochRead::MaybeStale, effects),
            OperationPurpose::SyncedEpoch => self.on_epoch(now, result, EpochRead::Synced, effects),
            OperationPurpose::Controller => self.on_controller(now, result, effects),
            OperationPurpose::Migration => self.on_migration(result),
            OperationPurpose::QuorumOffer => self.on_quorum_offer(result),
            OperationPurpose::BrokerIds => self.on_broker_ids(result, effects),
            OperationPurpose::Broker(broker) => self.on_broker_znode(broker, result, effects),
            OperationPurpose::Registration => self.on_registration(now, result, effects),
            OperationPurpose::RegistrationOwner => self.on_registration_owner(now, result, effects),
            OperationPurpose::Data(path) => self.on_znode_data(now, path, result, effects),
            OperationPurpose::Children(path) => self.on_children(now, path, result, effects),
            OperationPurpose::Election | OperationPurpose::DeleteStaleController => {
                self.on_election(now, result, effects)
            }
            OperationPurpose::LastCommit => self.on_last_commit(now, result, effects),
            OperationPurpose::SyncAfterElection => {
                self.synced = true;
                self.maybe_become_active(now, effects);
            }
            OperationPurpose::Commit(sequence) => self.on_committed(now, sequence, result, effects),
            OperationPurpose::CreateParent(path) => {
                if let Err(ZookeeperError::WriteFailed { error, .. }) = result
                    && *error != ZookeeperError::NodeExists
                {
                    tracing::error!("the znode {path} cannot be created: {error}");
                }
            }
            OperationPurpose::Shared(path) => self.on_shared_znode(now, path, result, effects),
            OperationPurpose::SharedChildren(path) => {
                self.on_shared_children(&path, result, effects)
            }
            OperationPurpose::State(id, index) => self.on_state(now, (id, index), result, effects),
            OperationPurpose::ConfigChanges => self.on_config_changes(result, effects),
            OperationPurpose::ConfigChangeCount => self.on_config_change_count(result),
            OperationPurpose::ConfigChange => self.on_config_change(now, result),
            OperationPurpose::Notifications(parent) => {
                self.on_notifications(parent, result, effects)
            }
            OperationPurpose::NotificationCount(parent, names) => {
                self.on_notification_count(parent, &names, result, effects);
            }
            OperationPurpose::Resignation
            | OperationPurpose::Deletion
            | OperationPurpose::Fence => {}
        }
    }

    fn on_initial_znode_created(&mut self, path: &str, result: Result, effects: &mut Effects) {
        match result {
            Err(ZookeeperError::WriteFailed { error, .. })
                if *error != ZookeeperError::NodeExists =>
            {
                self.fail(
                    format!("the znode {path} cannot be created: {error}"),
                    effects,
                );
            }
            _ => {}
        }
    }

    pub(super) fn on_znode_changed(
        &mut self,
        now: Now,
        path: &str,
        change: Change,
        effects: &mut Effects,
    ) {
        let Some(path) = path.strip_prefix(self.settings.chroot.as_str()) else {
            return;
        };
        if path == paths::QUORUM_OFFER {
            self.read_znode(OperationPurpose::QuorumOffer, path, effects);
        } else if path == paths::CONTROLLER || path == paths::MIGRATION {
            if change != Change::Children {
                self.refresh_controller(effects);
            }
        } else if let Some(name) = path.strip_prefix(paths::BROKER_IDS) {
            if let Ok(id) = name.trim_start_matches('/').parse() {
                self.on_broker_changed(now, BrokerId(id), change, effects);
            }
        } else if !matches!(self.role, Role::Active(_)) {
            self.on_cached_znode_changed(path, change, effects);
        } else if is_shared(path) {
            self.refresh_shared(path, effects);
        } else if change == Change::Created && path.starts_with(paths::CONFIG_CHANGES) {
            self.on_config_change_created(path, effects);
        } else {
            self.on_unshared_znode_changed(now, path, change);
        }
    }
}

/// Prefixes all paths of `operation` with `chroot`.
pub(super) fn with_chroot(chroot: &str, operation: Operation) -> Operation {
    let prefixed = |path: String| format!("{chroot}{path}");
    match operation {
        Operation::Get(path) => Operation::Get(prefixed(path)),
        Operation::Children(path) => Operation::Children(prefixed(path)),
        Operation::Sync => Operation::Sync,
        Operation::Watch { path, recursive } => Operation::Watch {
            path: prefixed(path),
            recursive,
        },
        Operation::Write(writes) => {
            let writes = writes.into_iter().map(|mut write| {
                write.prepend_chroot(chroot);
                write
            });
            Operation::Write(writes.collect())
        }
    }
}
