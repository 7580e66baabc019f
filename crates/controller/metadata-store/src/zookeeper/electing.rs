//! Controller election and resignation.
//!
//! A candidate creates `/controller` and bumps `/controller_epoch` in one atomic write. The winner
//! syncs, waits for its znode cache to be complete, builds a metadata image from it, and only then
//! becomes active.

use std::time::Duration;

use environment::{Answer, EnsembleError, Operation, Write};
use metadata::{Image, Position};
use types::{BrokerEpoch, BrokerId, ControllerEpoch, Instant, Now, Offset};

use super::asking::{Asked, describe};
use super::lead::{Lead, Term, log_start};
use super::znodes::{content, paths, read_records};
use super::{Role, Zookeeper};
use crate::{Effects, SessionEpoch, Store as _, StoreEvent};

/// Delay before retrying after the znodes could not be read.
// RENAME TRY_AGAIN_AFTER RETRY_BACKOFF
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// Head start given to other nodes when this one may be unfit to be the controller.
const HEAD_START: Duration = Duration::from_millis(500);

/// Lowest index at which `/highwater/commit` can appear in an election write.
// RENAME COMMIT_AT_LEAST COMMIT_INDEX_MIN
const COMMIT_AT_LEAST: usize = 2;

type Result = std::result::Result<Answer, EnsembleError>;

/// Whether a read of `/controller_epoch` followed a sync, and is therefore up to date.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum EpochRead {
    MaybeStale,
    Synced,
}

impl Zookeeper {
    /// Reads the epoch and then the controller, so that the controller is at least as recent as the
    /// epoch.
    // RENAME look_at_controller refresh_controller
    pub(super) fn look_at_controller(&mut self, effects: &mut Effects) {
        self.look(Asked::Epoch, effects);
    }

    // RENAME look read_controller_znodes
    fn look(&mut self, epoch: Asked, effects: &mut Effects) {
        self.holder = None;
        self.look_at = Instant::NEVER;
        self.get(epoch, paths::CONTROLLER_EPOCH, effects);
        self.get(Asked::Controller, paths::CONTROLLER, effects);
    }

    pub(super) fn on_cluster_id(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let found = match result {
            Ok(Answer::Node(data, _)) => content::read_cluster_id(&data),
            Err(EnsembleError::NoNode) => Err("it does not exist".to_owned()),
            other => Err(describe(&other)),
        };
        match (found, &self.settings.cluster_id) {
            (Ok(found), Some(expected)) if found != *expected => {
                let reason = format!(
                    "zookeeper.connect points at cluster {found}, but the log directories of this node belong to cluster {expected}. \
                     Nothing was changed: correct zookeeper.connect (with its chroot) or log.dirs"
                );
                self.fail(reason, effects);
            }
            (Ok(found), _) => {
                self.cluster_id = Some(found);
                // Register only after this check, so that the node never appears in another
                // cluster, even briefly.
                self.register(now, effects);
            }
            // A running broker keeps serving. Restoring the ensemble ends this session, and the next one checks again.
            (Err(reason), _) if self.cluster_id.is_some() && !self.is_registered => {
                tracing::error!(
                    "/cluster/id in ZooKeeper cannot be used: {reason}. No controller can be elected. Restore ZooKeeper from a backup"
                )
            }
            (Err(reason), expected) => {
                let belongs = expected.as_deref().unwrap_or("(none yet)");
                let reason = format!(
                    "/cluster/id in ZooKeeper cannot be used: {reason}. The log directories of this node belong to cluster \
                     {belongs}. Nothing was changed: restore ZooKeeper from a backup, or correct zookeeper.connect"
                );
                self.fail(reason, effects);
            }
        }
    }

    /// Handles a read of `/controller_epoch`. An invalid epoch blocks elections, and is polled
    /// because no watch reports its repair.
    pub(super) fn on_epoch(
        &mut self,
        now: Now,
        result: Result,
        freshness: EpochRead,
        effects: &mut Effects,
    ) {
        let read = match result {
            Ok(Answer::Node(data, stat)) => {
                content::read_controller_epoch(&data).map(|epoch| (epoch, stat.version))
            }
            Err(EnsembleError::NoNode) => Err("it is missing".to_owned()),
            other => Err(describe(&other)),
        };
        let seen = self.epoch_seen;
        let read = read.and_then(|found| match found.0 < seen && freshness == EpochRead::Synced {
            false => Ok(found),
            true => Err(format!(
                "it is {}, but this node has seen {seen}: ZooKeeper was restored from an older backup, without later changes of the \
                 cluster. To continue without those changes, write {seen} to this znode",
                found.0
            )),
        });
        match content::at(paths::CONTROLLER_EPOCH, read) {
            // The server that responded may lag behind the rest of the ensemble.
            Ok((epoch, _)) if epoch < seen => {
                self.epoch = None;
                self.ask(Asked::Watch, Operation::Sync, effects);
                self.look(Asked::NewestEpoch, effects);
            }
            Ok(found) => {
                self.epoch_seen = found.0;
                self.epoch = Some(found);
            }
            Err(malformed) => {
                tracing::error!("cannot become the active controller: {malformed}");
                self.epoch = None;
                self.look_at = now.instant + TRY_AGAIN_AFTER;
            }
        }
    }

    pub(super) fn on_controller(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let holder = match result {
            Ok(Answer::Node(data, stat)) => match content::read_controller(&data) {
                Ok(broker) => Some((broker, stat.owner)),
                Err(reason) => {
                    let path = paths::CONTROLLER;
                    tracing::error!(
                        "the znode {path} cannot be used: {reason}. Nothing was changed, and no controller is elected while it exists: delete \
                         it with ZooKeeper's shell if no controller created it"
                    );
                    return;
                }
            },
            Err(EnsembleError::NoNode) => None,
            _ => return,
        };
        self.holder = Some(holder);
        let was_vacant = std::mem::replace(&mut self.was_vacant, holder.is_none());
        if self.was_vacant && !was_vacant && now.instant < self.defers_until {
            self.elect_at = self.elect_at.max(now.instant + HEAD_START);
        }
        let Some((epoch, version)) = self.epoch else {
            return;
        };
        let own = self.session.map(|(id, _)| (self.settings.node, id));
        let is_own = holder.is_some() && holder == own;
        match &mut self.role {
            Role::Active(lead) => {
                let term = &lead.term;
                if !is_own || (epoch, version) != (term.epoch, term.epoch_version) {
                    tracing::warn!(
                        "the znode /controller does not name this node any more: it is no longer the active controller"
                    );
                    lead.ending = true;
                    if !lead.is_in_doubt {
                        self.end_when_answered(now, effects);
                    }
                }
            }
            Role::Winning(term) => {
                if !is_own || (epoch, version) != (term.epoch, term.epoch_version) {
                    self.role = Role::Standby;
                }
            }
            Role::Standby => {
                // The election's response was lost. Only that write can have produced both this
                // znode and this version.
                if let Some(attempt) = self.attempt {
                    if is_own && attempt == (epoch, version) {
                        return self.get(Asked::LastCommit, paths::COMMIT, effects);
                    }
                    self.attempt = None;
                }
            }
        }
        if matches!(self.role, Role::Standby) {
            let leader = holder.map(|(broker, _)| broker).filter(|_| !is_own);
            self.report_leader(epoch, leader, effects);
        }
        self.consider(now, effects);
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
    // RENAME usurp replace_dead_controller
    pub fn usurp(
        &mut self,
        now: Now,
        controller: BrokerId,
        session: BrokerEpoch,
        effects: &mut Effects,
    ) {
        let holder = self.holder.flatten().map(|(broker, _)| broker);
        let is_meant = holder == Some(controller)
            && self.session_epoch(controller) == SessionEpoch::Session(session);
        if let Some((epoch, _)) = self.epoch.filter(|_| is_meant) {
            self.dead = Some((epoch, controller));
            self.consider(now, effects);
        }
    }

    /// Gives the other nodes a head start in the elections before `until`.
    pub fn defer_elections(&mut self, until: Instant) {
        self.defers_until = until;
    }

    /// Returns whether `/controller` was left by a previous process of this node and another node
    /// can take over. A node in a crash loop must not remain the controller.
    // RENAME should_pass_on should_yield_election
    fn should_pass_on(&self) -> bool {
        let (own, session) = (self.settings.node, self.session.map(|(id, _)| id));
        let holder = self.holder.flatten();
        holder.is_some_and(|(broker, owner)| broker == own && Some(owner) != session)
            && self.addresses().any(|(id, _)| id != own)
    }

    fn is_dead(&self, controller: BrokerId) -> bool {
        self.epoch
            .is_some_and(|(epoch, _)| self.dead == Some((epoch, controller)))
    }

    /// Returns whether this node is ready to run for election and may take `/controller`. It may if
    /// the znode does not exist, names a dead controller, or names this node (from a previous
    /// process or an earlier term).
    pub(super) fn is_waiting_to_elect(&self) -> bool {
        let free = match self.holder {
            Some(None) => true,
            Some(Some((broker, _))) => broker == self.settings.node || self.is_dead(broker),
            None => false,
        };
        let is_ready = self.contesting && self.connected && !self.failed && self.is_registered;
        free && is_ready
            && self.epoch.is_some()
            && self.attempt.is_none()
            && matches!(self.role, Role::Standby)
    }

    // RENAME consider maybe_start_election
    pub(super) fn consider(&mut self, now: Now, effects: &mut Effects) {
        if !self.is_waiting_to_elect() || self.elect_at > now.instant {
            return;
        }
        let Some((epoch, version)) = self.epoch else {
            return;
        };
        let epoch = epoch.next();
        let mut writes = Vec::new();
        if self.holder != Some(None) {
            writes.push(Write::Check {
                path: paths::CONTROLLER_EPOCH.to_owned(),
                version,
            });
            writes.push(Write::Delete {
                path: paths::CONTROLLER.to_owned(),
                version: None,
            });
        }
        if self.should_pass_on() {
            self.elect_at = now.instant + HEAD_START;
            return self.ask(Asked::PassOn, Operation::Write(writes), effects);
        }
        writes.push(Write::Create {
            path: paths::CONTROLLER.to_owned(),
            data: content::controller(self.settings.node, now.wall.0),
            ephemeral: true,
        });
        writes.push(Write::Set {
            path: paths::CONTROLLER_EPOCH.to_owned(),
            data: content::controller_epoch(epoch),
            version: Some(version),
        });
        writes.push(Write::Set {
            path: paths::COMMIT.to_owned(),
            data: content::commit(epoch, 0),
            version: None,
        });
        self.attempt = Some((epoch, version + 1));
        self.ask(Asked::Election, Operation::Write(writes), effects);
    }

    pub(super) fn on_election(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let attempt = self.attempt.take();
        match (result, attempt) {
            (Ok(Answer::Written(stats)), Some((epoch, epoch_version))) => {
                let commit = stats.last().copied().flatten().unwrap_or_default();
                let term = Term {
                    epoch,
                    epoch_version,
                    commit_version: commit.version,
                };
                self.elected(now, term, effects);
            }
            // `/highwater/commit` is the only znode in this write that was not read beforehand.
            (Err(EnsembleError::Refused { index, error }), _)
                if index >= COMMIT_AT_LEAST && *error == EnsembleError::NoNode =>
            {
                let missing = content::at::<()>(paths::COMMIT, Err("it is missing".to_owned()));
                if let Err(missing) = missing {
                    tracing::error!("cannot become the active controller: {missing}");
                }
                self.elect_at = now.instant + TRY_AGAIN_AFTER;
                self.look_at_controller(effects);
            }
            // Another node won, or the epoch has changed since it was read.
            (Err(EnsembleError::Refused { .. }), _) => self.look_at_controller(effects),
            (other, _) => {
                tracing::error!("cannot become the active controller: {}", describe(&other));
                self.elect_at = now.instant + TRY_AGAIN_AFTER;
                self.look_at_controller(effects);
            }
        }
    }

    // RENAME elected on_elected
    fn elected(&mut self, now: Now, term: Term, effects: &mut Effects) {
        tracing::info!(
            "this node won the election of controller epoch {}",
            term.epoch
        );
        self.epoch_seen = self.epoch_seen.max(term.epoch);
        self.role = Role::Winning(term);
        self.synced = false;
        self.ask(Asked::Settled, Operation::Sync, effects);
        self.take_over_when_complete(now, effects);
    }

    /// Handles a read of `/highwater/commit`, which follows a lost response to an election or a
    /// commit.
    pub(super) fn on_last_commit(&mut self, now: Now, result: Result, effects: &mut Effects) {
        let Ok(Answer::Node(data, stat)) = result else {
            tracing::error!(
                "the znode {} cannot be read: {}",
                paths::COMMIT,
                describe(&result)
            );
            return;
        };
        if let (Some((epoch, epoch_version)), Role::Standby) = (self.attempt, &self.role) {
            self.attempt = None;
            let term = Term {
                epoch,
                epoch_version,
                commit_version: stat.version,
            };
            return self.elected(now, term, effects);
        }
        self.resolve_doubt(now, content::read_commit(&data).ok().flatten(), effects);
    }

    /// Becomes the active controller once the cache is complete, starting from an image built from
    /// it.
    // RENAME take_over_when_complete maybe_become_active
    pub(super) fn take_over_when_complete(&mut self, now: Now, effects: &mut Effects) {
        if !self.is_complete() {
            return;
        }
        let Role::Winning(term) = std::mem::replace(&mut self.role, Role::Standby) else {
            return;
        };
        let last_offset = Offset(log_start(term.epoch).0 - 1);
        let position = Position {
            epoch: term.epoch,
            offset: last_offset,
        };
        let read = match &self.unreadable {
            Some(reason) => Err(reason.clone()),
            None => read_records(&self.picture, term.epoch).map_err(|error| error.to_string()),
        };
        let read = read.and_then(|records| {
            let image = Image::from_snapshot(position, records.iter().cloned());
            let image = image
                .map_err(|error| format!("the metadata in ZooKeeper contradicts itself: {error}"));
            Ok((image?, records))
        });
        let (image, records) = match read {
            Ok(read) => read,
            Err(reason) => return self.give_up(now, &term, &reason, effects),
        };
        let picture = std::mem::take(&mut self.picture);
        self.unfollow(effects);
        let epoch = term.epoch;
        let lead = Lead::new(term, image, &picture, now, &records);
        self.role = Role::Active(Box::new(lead));
        effects.events.push(StoreEvent::Snapshot {
            last_offset,
            epoch,
            records,
        });
        self.report_leader(epoch, Some(self.settings.node), effects);
        effects.events.push(StoreEvent::Won { epoch });
        self.report_sessions(effects);
        self.pump(now, effects);
    }

    /// Reports to a newly active controller which registered brokers have a session.
    fn report_sessions(&mut self, effects: &mut Effects) {
        let Role::Active(lead) = &self.role else {
            return;
        };
        let registered = lead.image.brokers().keys().copied();
        let events = registered.map(|broker| StoreEvent::Session {
            broker,
            up: self.brokers.contains_key(&broker),
        });
        effects.events.extend(events);
    }

    /// Releases `/controller` and backs off, because another node may be able to read the znodes.
    // RENAME give_up abandon_election
    fn give_up(&mut self, now: Now, term: &Term, reason: &str, effects: &mut Effects) {
        tracing::error!("cannot become the active controller: {reason}");
        self.elect_at = now.instant + TRY_AGAIN_AFTER;
        self.release(term, effects);
    }

    /// Deletes `/controller`, unless the epoch has changed.
    // RENAME release release_controller_znode
    fn release(&mut self, term: &Term, effects: &mut Effects) {
        let check = Write::Check {
            path: paths::CONTROLLER_EPOCH.to_owned(),
            version: term.epoch_version,
        };
        let delete = Write::Delete {
            path: paths::CONTROLLER.to_owned(),
            version: None,
        };
        self.ask(
            Asked::Resigned,
            Operation::Write(vec![check, delete]),
            effects,
        );
    }

    /// Steps down if this was requested and the outcome of every write is known.
    // RENAME end_when_answered maybe_step_down
    pub(super) fn end_when_answered(&mut self, now: Now, effects: &mut Effects) {
        if matches!(&self.role, Role::Active(lead) if lead.ending && lead.flight.is_empty()) {
            self.lose(now, effects);
        }
    }

    /// Returns to standby. Commits that are still in flight are reported with an unknown outcome.
    // RENAME lose step_down
    pub(super) fn lose(&mut self, _now: Now, effects: &mut Effects) {
        let role = std::mem::replace(&mut self.role, Role::Standby);
        let Role::Active(lead) = role else { return };
        let (term, resigns) = (lead.term, lead.resigns);
        lead.end_commits(effects);
        if resigns && self.connected {
            self.release(&term, effects);
        }
        let epoch = term.epoch;
        self.report_leader(epoch, None, effects);
        effects.events.push(StoreEvent::Lost { epoch });
        if self.connected {
            self.picture.clear();
            self.follow(effects);
            self.look_at_controller(effects);
        }
    }
}
