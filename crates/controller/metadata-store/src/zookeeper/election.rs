//! Controller election and resignation.
//!
//! A candidate creates `/controller` and bumps `/controller_epoch` in one atomic write. The winner
//! syncs, waits for its znode cache to be complete, builds a metadata image from it, and only then
//! becomes active.

use std::time::Duration;

use environment::{Operation, OperationResponse, Write, ZookeeperError};
use types::{BrokerEpoch, BrokerId, ControllerEpoch, Instant, Now};

use super::leader_state::{LeaderState, Term};
use super::operations::{OperationPurpose, describe_failure};
use super::znodes::{content, paths};
use super::{Role, Zookeeper};
use crate::{Effects, Store as _, StoreEvent};

/// Delay before retrying after the znodes could not be read.
const RETRY_BACKOFF: Duration = Duration::from_secs(5);

/// Head start given to other nodes when this one may be unfit to be the controller.
const HEAD_START: Duration = Duration::from_millis(500);

/// Lowest index at which `/highwater/commit` can appear in an election write.
const COMMIT_INDEX_MIN: usize = 2;

type Result = std::result::Result<OperationResponse, ZookeeperError>;

/// Whether a read of `/controller_epoch` followed a sync, and is therefore up to date.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum EpochRead {
    MaybeStale,
    Synced,
}

impl Zookeeper {
    /// Reads the epoch and then the controller, so that the controller is at least as recent as the
    /// epoch.
    pub(super) fn refresh_controller(&mut self, effects: &mut Effects) {
        self.read_controller_znodes(OperationPurpose::Epoch, effects);
    }

    fn read_controller_znodes(&mut self, epoch: OperationPurpose, effects: &mut Effects) {
        self.controller_owner = None;
        self.reread_controller_at = Instant::NEVER;
        self.read_znode(epoch, paths::CONTROLLER_EPOCH, effects);
        self.read_znode(OperationPurpose::Migration, paths::MIGRATION, effects);
        self.read_znode(OperationPurpose::Controller, paths::CONTROLLER, effects);
    }

    pub(super) fn on_cluster_id(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let stored_id = match result {
            Ok(OperationResponse::Node(data, _)) => content::read_cluster_id(&data),
            Err(ZookeeperError::NoNode) => Err("it does not exist".to_owned()),
            other => Err(describe_failure(&other)),
        };
        match (stored_id, &self.settings.cluster_id) {
            (Ok(stored_id), Some(expected)) if stored_id != *expected => {
                let reason = format!(
                    "zookeeper.connect points at cluster {stored_id}, but the log directories of \
                     this node belong to cluster {expected}. Nothing was changed: correct \
                     zookeeper.connect (with its chroot) or log.dirs"
                );
                self.fail(reason, effects);
            }
            (Ok(stored_id), _) => {
                self.cluster_id = Some(stored_id);
                self.fence_kafka(effects);
                // Register only after this check, so that the node never appears in another
                // cluster, even briefly.
                self.register(now, effects);
            }
            // Do not stop a running broker. Restoring ZooKeeper from a backup ends this session,
            // and the cluster ID is checked again in the next session.
            (Err(reason), _) if self.cluster_id.is_some() && !self.is_registered => {
                tracing::error!(
                    "/cluster/id in ZooKeeper cannot be used: {reason}. No controller can be \
                     elected. Restore ZooKeeper from a backup"
                )
            }
            (Err(reason), expected) => {
                let local_cluster = expected.as_deref().unwrap_or("(none yet)");
                let reason = format!(
                    "/cluster/id in ZooKeeper cannot be used: {reason}. The log directories of \
                     this node belong to cluster {local_cluster}. Nothing was changed: restore \
                     ZooKeeper from a backup, or correct zookeeper.connect. To continue without \
                     the old topics, users and ACLs, create that znode with {}, and run \
                     `highwater cluster declare-restore FILE --new-metadata` on every broker",
                    String::from_utf8_lossy(&content::encode_cluster_id(local_cluster))
                );
                self.fail(reason, effects);
            }
        }
    }

    /// Handles a read of `/controller_epoch`. An invalid epoch prevents elections. The znode is
    /// then polled, because no watch reports its repair.
    pub(super) fn on_epoch(
        &mut self,
        now: Now,
        result: Result,
        freshness: EpochRead,
        effects: &mut Effects,
    ) {
        let highest_seen = self.highest_seen_epoch;
        let with_remedy = |reason: String| {
            format!(
                "{reason}, and this node has seen {highest_seen}. To write a higher epoch, run \
                 `highwater cluster declare-restore FILE --zookeeper-only` with this node's \
                 properties file"
            )
        };
        let read = match result {
            Ok(OperationResponse::Node(data, stat)) => {
                let epoch = content::read_controller_epoch(&data).map_err(with_remedy);
                epoch.map(|epoch| (epoch, stat.version))
            }
            Err(ZookeeperError::NoNode) => Err(with_remedy("it is missing".to_owned())),
            other => Err(describe_failure(&other)),
        };
        let read = read.and_then(|stored| {
            match stored.0 < highest_seen && freshness == EpochRead::Synced {
                false => Ok(stored),
                true => Err(format!(
                    "it is {}, but this node has seen {highest_seen}: ZooKeeper was restored from \
                     an older backup, without later changes of the cluster. To continue without \
                     those changes, run `highwater cluster declare-restore FILE --zookeeper-only` \
                     with this node's properties file. Do not do that if the cluster has migrated \
                     to a quorum: restore ZooKeeper's current data instead",
                    stored.0
                )),
            }
        });
        match content::with_path(paths::CONTROLLER_EPOCH, read) {
            // The server that responded may lag behind the rest of the ensemble.
            Ok((epoch, _)) if epoch < highest_seen => {
                self.epoch = None;
                self.submit(OperationPurpose::Watch, Operation::Sync, effects);
                self.read_controller_znodes(OperationPurpose::SyncedEpoch, effects);
            }
            Ok(stored) => {
                self.highest_seen_epoch = stored.0;
                self.epoch = Some(stored);
            }
            Err(malformed) => {
                tracing::error!("cannot become the active controller: {malformed}");
                self.epoch = None;
                self.reread_controller_at = now.instant + RETRY_BACKOFF;
            }
        }
    }

    pub(super) fn on_controller(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let owner = match result {
            Ok(OperationResponse::Node(data, stat)) => match content::read_controller(&data) {
                Ok(broker) => Some((broker, stat.ephemeral_owner)),
                Err(reason) => {
                    let path = paths::CONTROLLER;
                    tracing::error!(
                        "the znode {path} cannot be used: {reason}. Nothing was changed, and no \
                         controller is elected while it exists: delete it with ZooKeeper's shell \
                         if no controller created it"
                    );
                    return;
                }
            },
            Err(ZookeeperError::NoNode) => None,
            _ => return,
        };
        self.controller_owner = Some(owner);
        let was_vacant = std::mem::replace(&mut self.was_controller_absent, owner.is_none());
        if self.was_controller_absent && !was_vacant && now.instant < self.defer_elections_until {
            self.next_election_at = self.next_election_at.max(now.instant + HEAD_START);
        }
        let Some((epoch, version)) = self.epoch else {
            return;
        };
        let local = self.session.map(|(id, _)| (self.settings.node, id));
        let is_local = owner.is_some() && owner == local;
        match &mut self.role {
            Role::Active(active) => {
                let term = &active.term;
                if !is_local || (epoch, version) != (term.epoch, term.epoch_version) {
                    tracing::warn!(
                        "the znode /controller does not name this node any more: it is no longer \
                         the active controller"
                    );
                    active.is_stepping_down = true;
                    if !active.is_in_doubt {
                        self.maybe_step_down(effects);
                    }
                }
            }
            Role::Loading(term) => {
                if !is_local || (epoch, version) != (term.epoch, term.epoch_version) {
                    self.role = Role::Standby;
                }
            }
            Role::Standby => {
                // The response to this node's election write was lost. Only that write can have
                // produced this owner and epoch version, so the election succeeded.
                if let Some(attempt) = self.pending_election {
                    if is_local && attempt == (epoch, version) {
                        return self.read_znode(
                            OperationPurpose::LastCommit,
                            paths::COMMIT,
                            effects,
                        );
                    }
                    self.pending_election = None;
                }
            }
        }
        if matches!(self.role, Role::Standby) {
            let is_elected = !is_local && self.quorum_claim().is_none();
            let leader = owner.map(|(broker, _)| broker).filter(|_| is_elected);
            self.last_served
                .take_if(|_| leader.is_some_and(|it| it != self.settings.node));
            self.report_leader(epoch, leader, effects);
        }
        self.maybe_start_election(now, effects);
    }

    pub(super) fn report_leader(
        &mut self,
        epoch: ControllerEpoch,
        leader: Option<BrokerId>,
        effects: &mut Effects,
    ) {
        if self.reported_leader != (epoch, leader) {
            self.reported_leader = (epoch, leader);
            effects
                .events
                .push(StoreEvent::LeaderChanged { epoch, leader });
        }
    }

    /// Marks a controller as dead, so that this node can replace it before its session expires,
    /// provided that the epoch has not changed.
    ///
    /// `session` identifies the dead process. A restarted process of the same node is not affected.
    pub fn replace_dead_controller(
        &mut self,
        now: Now,
        controller: BrokerId,
        session: BrokerEpoch,
        effects: &mut Effects,
    ) {
        let owner = self.controller_owner.flatten().map(|(broker, _)| broker);
        let is_target =
            owner == Some(controller) && self.session_epoch(controller).has_epoch(session);
        if let Some((epoch, _)) = self.epoch.filter(|_| is_target) {
            self.dead_controller = Some((epoch, controller));
            self.maybe_start_election(now, effects);
        }
    }

    /// Gives the other nodes a head start in the elections before `until`.
    pub fn defer_elections(&mut self, until: Instant) {
        self.defer_elections_until = until;
    }

    /// Returns whether `/controller` was left by a previous process of this node and another node
    /// can take over. A node in a crash loop must not remain the controller.
    fn should_yield_election(&self) -> bool {
        let (local, session) = (self.settings.node, self.session.map(|(id, _)| id));
        let holder = self.controller_owner.flatten();
        holder.is_some_and(|(broker, owner)| broker == local && Some(owner) != session)
            && self.addresses().any(|(id, _)| id != local)
    }

    fn is_dead(&self, controller: BrokerId) -> bool {
        self.epoch
            .is_some_and(|(epoch, _)| self.dead_controller == Some((epoch, controller)))
    }

    /// Returns whether this node is ready to run for election and may take `/controller`. It may if
    /// the znode does not exist, names a dead controller, or names this node (from a previous
    /// process or an earlier term).
    pub(super) fn can_start_election(&self) -> bool {
        let is_available = match self.controller_owner {
            Some(None) => true,
            Some(Some((broker, _))) => broker == self.settings.node || self.is_dead(broker),
            None => false,
        };
        let is_ready = self.campaigning && self.connected && !self.failed && self.is_registered;
        is_available
            && is_ready
            && self.handover.allows_election()
            && self.epoch.is_some()
            && self.pending_election.is_none()
            && matches!(self.role, Role::Standby)
    }

    pub(super) fn maybe_start_election(&mut self, now: Now, effects: &mut Effects) {
        if !self.can_start_election() || self.next_election_at > now.instant {
            return;
        }
        let Some((epoch, version)) = self.epoch else {
            return;
        };
        let epoch = epoch.next();
        let mut writes = Vec::new();
        if self.controller_owner != Some(None) {
            writes.push(Write::Check {
                path: paths::CONTROLLER_EPOCH.to_owned(),
                version,
            });
            writes.push(Write::Delete {
                path: paths::CONTROLLER.to_owned(),
                version: None,
            });
        }
        if self.should_yield_election() {
            self.next_election_at = now.instant + HEAD_START;
            return self.submit(
                OperationPurpose::DeleteStaleController,
                Operation::Write(writes),
                effects,
            );
        }
        writes.push(Write::Create {
            path: paths::CONTROLLER.to_owned(),
            data: content::encode_controller(self.settings.node, now.wall.0),
            ephemeral: true,
        });
        writes.push(Write::Set {
            path: paths::CONTROLLER_EPOCH.to_owned(),
            data: content::encode_controller_epoch(epoch),
            version: Some(version),
        });
        writes.push(Write::Set {
            path: paths::COMMIT.to_owned(),
            data: content::encode_commit(epoch, 0),
            version: None,
        });
        self.pending_election = Some((epoch, version + 1));
        self.submit(
            OperationPurpose::Election,
            Operation::Write(writes),
            effects,
        );
    }

    pub(super) fn on_election(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let attempt = self.pending_election.take();
        match (result, attempt) {
            (Ok(OperationResponse::Written(stats)), Some((epoch, epoch_version))) => {
                let commit = stats.last().copied().flatten().unwrap_or_default();
                let term = Term {
                    epoch,
                    epoch_version,
                    commit_version: commit.version,
                };
                self.on_elected(now, term, effects);
            }
            // The missing znode must be `/highwater/commit`, because the others were just read.
            (Err(ZookeeperError::WriteFailed { index, error }), _)
                if index >= COMMIT_INDEX_MIN && *error == ZookeeperError::NoNode =>
            {
                tracing::error!(
                    "cannot become the active controller: the znode {} cannot be used: it is \
                     missing. Nothing was changed; create it with ZooKeeper's shell. If all of \
                     /highwater is gone, stop all brokers and run `highwater cluster \
                     import-zookeeper`",
                    paths::COMMIT
                );
                self.next_election_at = now.instant + RETRY_BACKOFF;
                self.refresh_controller(effects);
            }
            // Another node won, or the epoch has changed since it was read.
            (Err(ZookeeperError::WriteFailed { .. }), _) => self.refresh_controller(effects),
            (other, _) => {
                tracing::error!(
                    "cannot become the active controller: {}",
                    describe_failure(&other)
                );
                self.next_election_at = now.instant + RETRY_BACKOFF;
                self.refresh_controller(effects);
            }
        }
    }

    fn on_elected(&mut self, now: Now, term: Term, effects: &mut Effects) {
        tracing::info!(
            "this node won the election of controller epoch {}",
            term.epoch
        );
        self.highest_seen_epoch = self.highest_seen_epoch.max(term.epoch);
        self.role = Role::Loading(term);
        self.synced = false;
        self.submit(
            OperationPurpose::SyncAfterElection,
            Operation::Sync,
            effects,
        );
        for path in paths::WRITTEN_BY_COMMITS {
            self.read_into_cache(path, effects);
        }
        self.maybe_become_active(now, effects);
    }

    /// Handles a read of `/highwater/commit`, which follows a lost response to an election or a
    /// commit.
    pub(super) fn on_last_commit(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let Ok(OperationResponse::Node(data, stat)) = result else {
            tracing::error!(
                "the znode {} cannot be read: {}",
                paths::COMMIT,
                describe_failure(&result)
            );
            if result == Err(ZookeeperError::NoNode) {
                self.step_down(effects);
            }
            return;
        };
        if let (Some((epoch, epoch_version)), Role::Standby) = (self.pending_election, &self.role) {
            self.pending_election = None;
            let term = Term {
                epoch,
                epoch_version,
                commit_version: stat.version,
            };
            return self.on_elected(now, term, effects);
        }
        self.resolve_in_doubt_writes(now, content::read_commit(&data).ok().flatten(), effects);
    }

    /// Becomes the active controller once the znode cache is complete, and builds the initial image
    /// from the cache.
    pub(super) fn maybe_become_active(&mut self, now: Now, effects: &mut Effects) {
        if !self.is_cache_complete() {
            return;
        }
        let Role::Loading(term) = std::mem::replace(&mut self.role, Role::Standby) else {
            return;
        };
        let last_served = self.last_served.take();
        let loaded = match &self.read_error {
            Some(reason) => Err(reason.clone()),
            None => LeaderState::load(term, &self.cache, last_served.as_ref(), now),
        };
        let (active, records) = match loaded {
            Ok(loaded) => loaded,
            Err(reason) => return self.abandon_election(now, &term, &reason, effects),
        };
        self.cache.clear();
        let (epoch, last_offset) = (term.epoch, active.image.position().offset);
        self.role = Role::Active(Box::new(active));
        effects.events.push(StoreEvent::Snapshot {
            last_offset,
            epoch,
            records,
        });
        self.report_leader(epoch, Some(self.settings.node), effects);
        effects.events.push(StoreEvent::Elected { epoch });
        self.report_sessions(effects);
        self.count_config_changes(effects);
        self.delete_old_notifications(now, effects);
        self.send_queued_writes(now, effects);
    }

    /// Reports to a newly active controller which registered brokers have a session.
    fn report_sessions(&mut self, effects: &mut Effects) {
        let Role::Active(active) = &self.role else {
            return;
        };
        let registered = active.image.brokers().keys().copied();
        let events = registered.map(|broker| StoreEvent::Session {
            broker,
            up: self.brokers.contains_key(&broker),
        });
        effects.events.extend(events);
    }

    /// Releases `/controller` and backs off, because another node may be able to read the znodes.
    fn abandon_election(&mut self, now: Now, term: &Term, reason: &str, effects: &mut Effects) {
        tracing::error!("cannot become the active controller: {reason}");
        self.next_election_at = now.instant + RETRY_BACKOFF;
        self.release_controller_znode(term, effects);
    }

    /// Deletes `/controller`, unless the epoch has changed.
    fn release_controller_znode(&mut self, term: &Term, effects: &mut Effects) {
        let check = Write::Check {
            path: paths::CONTROLLER_EPOCH.to_owned(),
            version: term.epoch_version,
        };
        let delete = Write::Delete {
            path: paths::CONTROLLER.to_owned(),
            version: None,
        };
        self.submit(
            OperationPurpose::Resignation,
            Operation::Write(vec![check, delete]),
            effects,
        );
    }

    /// Steps down if this was requested and the outcome of every write is known.
    pub(super) fn maybe_step_down(&mut self, effects: &mut Effects) {
        if matches!(&self.role,
            Role::Active(active) if active.is_stepping_down && active.in_flight.is_empty())
        {
            self.step_down(effects);
        }
    }

    /// Returns to standby. Commits that are still in flight are reported with an unknown outcome.
    pub(super) fn step_down(&mut self, effects: &mut Effects) {
        let role = std::mem::replace(&mut self.role, Role::Standby);
        let Role::Active(active) = role else { return };
        let (term, resigns) = (active.term, active.is_resigning);
        self.last_served = Some(active.served.clone());
        active.abort_commits(effects);
        if resigns && self.connected {
            self.release_controller_znode(&term, effects);
        }
        let epoch = term.epoch;
        self.report_leader(epoch, None, effects);
        effects.events.push(StoreEvent::LeadershipLost { epoch });
        if self.connected {
            self.cache.clear();
            self.start_caching(effects);
            self.refresh_controller(effects);
        }
    }
}
