//! Sends ZooKeeper operations, remembers the purpose of each, and dispatches their results.

use environment::{
    Answer, Change, EnsembleError, EnsembleRequest, Operation, OperationId, Output, SessionState,
    Write,
};
use types::{BrokerId, Now};

use super::electing::EpochRead;
use super::znodes::shared::is_shared;
use super::znodes::{content, paths};
use super::{Role, Zookeeper};
use crate::Effects;

/// The purpose of an in-flight operation, which selects the handler for its result.
#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME Asked Purpose
pub(super) enum Asked {
    /// Creates one of the znodes that every cluster starts with.
    // RENAME Foundation CreateInitialZnode
    Foundation(String),
    /// Checks whether the znodes belong to a Highwater cluster.
    // RENAME Mark ReadMarker
    Mark,
    /// Adds or removes a watch, or syncs.
    Watch,
    ClusterId,
    Epoch,
    /// Reads the controller epoch after a sync, so that the value is up to date.
    // RENAME NewestEpoch SyncedEpoch
    NewestEpoch,
    Controller,
    BrokerIds,
    Broker(BrokerId),
    /// Creates this node's ephemeral broker znode.
    Registration,
    /// Checks which session owns this node's broker znode.
    // RENAME OwnRegistration RegistrationOwner
    OwnRegistration,
    Data(String),
    Children(String),
    Election,
    /// Deletes a `/controller` left by a previous process of this node.
    // RENAME PassOn DeleteStaleController
    PassOn,
    /// Reads the last commit after the response to an election or commit was lost.
    LastCommit,
    /// Syncs after an election, so that all earlier writes are visible.
    // RENAME Settled SyncAfterElection
    Settled,
    Commit(u64),
    // RENAME Resigned Resignation
    Resigned,
    /// Creates a parent znode that may already exist.
    // RENAME Folder CreateParent
    Folder(String),
    /// Reads a znode that an external tool may have changed.
    Shared(String),
    SharedChildren(String),
    /// Lists the change notifications under a parent znode.
    Notifications(&'static str),
    /// Deletes a znode that may no longer exist.
    Deletion,
}

type Result = std::result::Result<Answer, EnsembleError>;

/// Describes an unexpected result for an error message.
// RENAME describe describe_failure
pub(super) fn describe(result: &Result) -> String {
    match result {
        Ok(_) => "ZooKeeper sent an unexpected response".to_owned(),
        Err(error) => error.to_string(),
    }
}

impl Zookeeper {
    // RENAME ask submit
    pub(super) fn ask(&mut self, purpose: Asked, operation: Operation, effects: &mut Effects) {
        self.next_operation += 1;
        let id = OperationId(self.next_operation);
        let operation = match self.settings.chroot.is_empty() {
            true => operation,
            false => below(&self.settings.chroot, operation),
        };
        self.asked.insert(id, purpose);
        let request = EnsembleRequest::Do(id, operation);
        effects.outputs.push(Output::Ensemble(request));
    }

    pub(super) fn get(&mut self, purpose: Asked, path: &str, effects: &mut Effects) {
        self.ask(purpose, Operation::Get(path.to_owned()), effects);
    }

    pub(super) fn watch_subtree(&mut self, path: &str, effects: &mut Effects) {
        let (path, recursive) = (path.to_owned(), true);
        self.ask(Asked::Watch, Operation::Watch { path, recursive }, effects);
    }

    fn watch_znode(&mut self, path: &str, effects: &mut Effects) {
        let (path, recursive) = (path.to_owned(), false);
        self.ask(Asked::Watch, Operation::Watch { path, recursive }, effects);
    }

    /// Resets all per-connection state. Pending operations on a closed connection never complete.
    // RENAME forget_connection reset_connection_state
    pub(super) fn forget_connection(&mut self) {
        self.connected = false;
        self.asked.clear();
        self.holder = None;
        self.epoch = None;
        self.look_at = types::Instant::NEVER;
        self.picture.clear();
        self.reading = 0;
        self.unreadable = None;
        self.synced = false;
        self.owner = None;
        self.give_up_at = types::Instant::NEVER;
    }

    pub(super) fn on_session(&mut self, now: Now, state: SessionState, effects: &mut Effects) {
        match state {
            SessionState::Connected { id, timeout } => {
                self.session = Some((id, timeout));
                self.forget_connection();
                self.connected = true;
                self.may_end_at = types::Instant::NEVER;
                self.begin_connection(effects);
            }
            SessionState::Disconnected { last_heard } => {
                tracing::warn!(
                    "lost the connection to ZooKeeper: reconnecting with the same session"
                );
                self.forget_connection();
                let timeout = self
                    .session
                    .map_or(std::time::Duration::ZERO, |(_, timeout)| timeout);
                self.may_end_at = last_heard + timeout;
                if let Role::Active(lead) = &mut self.role {
                    lead.is_in_doubt = true;
                }
            }
            SessionState::Expired => {
                tracing::warn!("the ZooKeeper session has expired: starting another one");
                self.forget_connection();
                self.brokers.clear();
                self.lose(now, effects);
                self.open_session(effects);
            }
            SessionState::Failed(reason) => self.fail(reason, effects),
        }
    }

    /// Initializes a new connection. It inherits no watches, so everything is watched first and
    /// then read.
    fn begin_connection(&mut self, effects: &mut Effects) {
        match self.cluster_id {
            Some(_) => self.take_part(effects),
            None => self.mark_tree(effects),
        }
    }

    // RENAME on_mark on_marker
    fn on_mark(&mut self, result: Result, effects: &mut Effects) {
        match result {
            Ok(_) => {
                self.lay_foundations(effects);
                self.take_part(effects);
            }
            Err(EnsembleError::NoNode) => {
                let reason = "zookeeper.connect points at the znodes of a Kafka cluster. Nothing was changed: stop all of its brokers and \
                           run `highwater cluster import-zookeeper`, or correct zookeeper.connect (with its chroot)";
                self.fail(reason.to_owned(), effects);
            }
            Err(error) => {
                let reason = format!("the znode {} cannot be read: {error}", paths::COMMIT);
                self.fail(reason, effects);
            }
        }
    }

    // RENAME take_part join_cluster
    fn take_part(&mut self, effects: &mut Effects) {
        if matches!(self.role, Role::Active(_)) {
            self.ask(Asked::Watch, Operation::Sync, effects);
        }
        self.watch_znode(paths::CONTROLLER, effects);
        self.watch_subtree(paths::BROKER_IDS, effects);
        self.get(Asked::ClusterId, paths::CLUSTER_ID, effects);
        self.look_at_controller(effects);
        let ids = Operation::Children(paths::BROKER_IDS.to_owned());
        self.ask(Asked::BrokerIds, ids, effects);
        match &self.role {
            Role::Standby => self.follow(effects),
            Role::Winning(_) => {
                self.follow(effects);
                self.ask(Asked::Settled, Operation::Sync, effects);
            }
            Role::Active(_) => {
                self.watch_shared(effects);
                self.get(Asked::LastCommit, paths::COMMIT, effects);
            }
        }
    }

    /// Claims an empty tree for Highwater. One atomic write creates both the Highwater marker and
    /// `/controller_epoch`, so it fails if a Highwater or Kafka cluster already exists.
    // RENAME mark_tree claim_tree
    fn mark_tree(&mut self, effects: &mut Effects) {
        let mut at = 1;
        let chroot = std::mem::take(&mut self.settings.chroot);
        while !chroot.is_empty() && at <= chroot.len() {
            let end = chroot
                .get(at..)
                .and_then(|rest| rest.find('/'))
                .map_or(chroot.len(), |end| at + end);
            self.found(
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
        let mark = vec![
            create(
                paths::CONTROLLER_EPOCH,
                content::controller_epoch(types::ControllerEpoch(0)),
            ),
            create(paths::OURS, bytes::Bytes::new()),
            create(paths::COMMIT, bytes::Bytes::new()),
        ];
        let purpose = Asked::Foundation(paths::COMMIT.to_owned());
        self.ask(purpose, Operation::Write(mark), effects);
        self.get(Asked::Mark, paths::COMMIT, effects);
    }

    // RENAME lay_foundations create_initial_znodes
    fn lay_foundations(&mut self, effects: &mut Effects) {
        for path in paths::FOUNDATIONS {
            self.found(path, bytes::Bytes::new(), effects);
        }
        self.found(paths::NO_FEATURES, content::no_features(), effects);
        // A node that already belongs to a cluster must not create a new one in an empty tree.
        if self.settings.cluster_id.is_none() {
            let data = content::cluster_id(&self.settings.proposed_cluster_id);
            self.found(paths::CLUSTER_ID, data, effects);
        }
    }

    // RENAME found create_initial_znode
    fn found(&mut self, path: &str, data: bytes::Bytes, effects: &mut Effects) {
        let create = Write::Create {
            path: path.to_owned(),
            data,
            ephemeral: false,
        };
        let purpose = Asked::Foundation(path.to_owned());
        self.ask(purpose, Operation::Write(vec![create]), effects);
    }

    // RENAME on_done on_operation_completed
    pub(super) fn on_done(
        &mut self,
        now: Now,
        purpose: Asked,
        result: Result,
        effects: &mut Effects,
    ) {
        if result == Err(EnsembleError::Disconnected) || result == Err(EnsembleError::Expired) {
            // The session event reports the same condition and handles it.
            return;
        }
        match purpose {
            Asked::Foundation(path) => self.founded(&path, result, effects),
            Asked::Mark => self.on_mark(result, effects),
            Asked::Watch => {
                if let Err(error) = result {
                    tracing::error!(
                        "ZooKeeper does not report changes of znodes ({error}): use ZooKeeper 3.6 or later"
                    );
                }
            }
            Asked::PassOn if result.is_ok() => self.look_at_controller(effects),
            Asked::ClusterId => self.on_cluster_id(now, result, effects),
            Asked::Epoch => self.on_epoch(now, result, EpochRead::MaybeStale, effects),
            Asked::NewestEpoch => self.on_epoch(now, result, EpochRead::Synced, effects),
            Asked::Controller => self.on_controller(now, result, effects),
            Asked::BrokerIds => self.on_broker_ids(result, effects),
            Asked::Broker(broker) => self.on_broker(broker, result, effects),
            Asked::Registration => self.on_registration(now, result, effects),
            Asked::OwnRegistration => self.on_own_registration(now, result, effects),
            Asked::Data(path) => self.on_data(now, path, result, effects),
            Asked::Children(path) => self.on_children(now, path, result, effects),
            Asked::Election | Asked::PassOn => self.on_election(now, result, effects),
            Asked::LastCommit => self.on_last_commit(now, result, effects),
            Asked::Settled => {
                self.synced = true;
                self.take_over_when_complete(now, effects);
            }
            Asked::Commit(sequence) => self.on_committed(now, sequence, result, effects),
            Asked::Folder(path) => {
                if let Err(EnsembleError::Refused { error, .. }) = result
                    && *error != EnsembleError::NodeExists
                {
                    tracing::error!("the znode {path} cannot be created: {error}");
                }
            }
            Asked::Shared(path) => self.on_shared(now, path, result, effects),
            Asked::SharedChildren(path) => self.on_shared_children(&path, result, effects),
            Asked::Notifications(parent) => self.on_notifications(parent, result),
            Asked::Resigned | Asked::Deletion => {}
        }
    }

    // RENAME founded on_initial_znode_created
    fn founded(&mut self, path: &str, result: Result, effects: &mut Effects) {
        match result {
            Err(EnsembleError::Refused { error, .. }) if *error != EnsembleError::NodeExists => {
                self.fail(
                    format!("the znode {path} cannot be created: {error}"),
                    effects,
                );
            }
            _ => {}
        }
    }

    pub(super) fn on_changed(
        &mut self,
        now: Now,
        path: &str,
        change: Change,
        effects: &mut Effects,
    ) {
        let Some(path) = path.strip_prefix(self.settings.chroot.as_str()) else {
            return;
        };
        if path == paths::CONTROLLER {
            if change != Change::Children {
                self.look_at_controller(effects);
            }
        } else if let Some(name) = path.strip_prefix(paths::BROKER_IDS) {
            if let Ok(id) = name.trim_start_matches('/').parse() {
                self.on_broker_changed(now, BrokerId(id), change, effects);
            }
        } else if !matches!(self.role, Role::Active(_)) {
            self.on_watched(path, change, effects);
        } else if is_shared(path) {
            self.look_at_shared(path, effects);
        }
    }
}

/// Prefixes all paths of `operation` with `chroot`.
// RENAME below with_chroot
fn below(chroot: &str, operation: Operation) -> Operation {
    let under = |path: String| format!("{chroot}{path}");
    match operation {
        Operation::Get(path) => Operation::Get(under(path)),
        Operation::Children(path) => Operation::Children(under(path)),
        Operation::Sync => Operation::Sync,
        Operation::Watch { path, recursive } => Operation::Watch {
            path: under(path),
            recursive,
        },
        Operation::Unwatch { path, recursive } => Operation::Unwatch {
            path: under(path),
            recursive,
        },
        Operation::Write(writes) => {
            let writes = writes.into_iter().map(|mut write| {
                write.move_below(chroot);
                write
            });
            Operation::Write(writes.collect())
        }
    }
}
