//! Share sessions, which remember the partitions that a member fetches from this broker.
//!
//! A session is opened with epoch 0, each request increments the epoch, and -1 closes it. It also
//! ends with its connection. The records that its member holds are then released.

use std::collections::BTreeSet;
use std::sync::Arc;

use environment::ConnectionId;
use protocol::ErrorCode;
use replicas::locked;

use super::group::{Group, Turn};
use crate::share::PartitionKey;

pub(super) const INITIAL_EPOCH: i32 = 0;
pub(super) const FINAL_EPOCH: i32 = -1;
/// Maximum number of partitions in a session that do not exist. They must be kept, because this
/// broker's metadata may be behind the client's.
const UNKNOWN_PARTITIONS_MAX: usize = 10_000;

/// An error code and its message.
pub(super) type Rejection = (ErrorCode, String);

pub(super) struct Session {
    /// The epoch of the next request.
    epoch: i32,
    connection: ConnectionId,
    pub(super) partitions: BTreeSet<PartitionKey>,
}

impl Group {
    /// Opens or continues the session of a request. A closing request must then end it.
    pub(super) fn enter_session(
        &mut self,
        member: &Arc<str>,
        epoch: i32,
        connection: ConnectionId,
        turn: &Turn<'_, '_>,
    ) -> Result<(), Rejection> {
        let previous = self.sessions.get(member);
        match previous.map(|it| it.epoch) {
            _ if epoch == INITIAL_EPOCH => {}
            None => {
                let message = "The member has no share session; open one with epoch 0";
                return Err((ErrorCode::ShareSessionNotFound, message.to_owned()));
            }
            Some(expected) if epoch != expected && epoch != FINAL_EPOCH => {
                let message = format!("The share session epoch is {epoch}, but must be {expected}");
                return Err((ErrorCode::InvalidShareSessionEpoch, message));
            }
            Some(_) => {}
        }
        let previous = previous.map(|it| it.connection);
        if previous != Some(connection) {
            let sessions = &mut locked(&turn.shares.registry).sessions;
            let limit = turn.shares.shared.config.share_group.sessions_max;
            let entry = |connection| (connection, Arc::clone(&self.id), Arc::clone(member));
            if let Some(previous) = previous {
                sessions.remove(&entry(previous));
            } else if sessions.len() >= limit {
                let message = format!(
                    "The broker has reached group.share.max.share.sessions ({limit}); raise it"
                );
                return Err((ErrorCode::ShareSessionLimitReached, message));
            }
            sessions.insert(entry(connection));
        }
        let kept = self
            .sessions
            .remove(member)
            .filter(|_| epoch != INITIAL_EPOCH);
        let session = Session {
            epoch: epoch.checked_add(1).unwrap_or(1),
            connection,
            partitions: kept.map(|it| it.partitions).unwrap_or_default(),
        };
        self.sessions.insert(Arc::clone(member), session);
        self.cancel_fetches(member);
        Ok(())
    }

    /// Adds and removes partitions, and returns those that the session then has.
    pub(super) fn update_session(
        &mut self,
        member: &Arc<str>,
        added: impl Iterator<Item = PartitionKey>,
        forgotten: &[PartitionKey],
        turn: &Turn<'_, '_>,
    ) -> Result<Vec<PartitionKey>, Rejection> {
        let Some(session) = self.sessions.get_mut(member) else {
            return Ok(Vec::new());
        };
        session.partitions.extend(added);
        for key in forgotten {
            session.partitions.remove(key);
        }
        let partitions: Vec<PartitionKey> = session.partitions.iter().copied().collect();
        self.unload_if_unused(forgotten);
        let unknown = partitions
            .iter()
            .filter(|it| turn.image.partition(it.0, it.1).is_none());
        if partitions.len() > UNKNOWN_PARTITIONS_MAX && unknown.count() > UNKNOWN_PARTITIONS_MAX {
            self.end_session(member, turn);
            let message = format!(
                "The share session has more than {UNKNOWN_PARTITIONS_MAX} partitions that do not \
                 exist; fetch only assigned partitions"
            );
            return Err((ErrorCode::InvalidRequest, message));
        }
        Ok(partitions)
    }

    fn unload_if_unused(&mut self, keys: &[PartitionKey]) {
        for key in keys {
            if self.partitions.get(key).is_some_and(|slot| slot.is_idle())
                && !self.sessions.values().any(|it| it.partitions.contains(key))
            {
                self.partitions.remove(key);
            }
        }
    }

    /// Keeps a member's earlier requests from acquiring records, because it no longer waits for
    /// them.
    fn cancel_fetches(&mut self, member: &Arc<str>) {
        for request in self.requests.iter_mut().filter(|it| it.member == *member) {
            request.fetch = None;
        }
    }

    pub(super) fn end_session(&mut self, member: &Arc<str>, turn: &Turn<'_, '_>) {
        let Some(session) = self.sessions.remove(member) else {
            return;
        };
        let entry = (session.connection, Arc::clone(&self.id), Arc::clone(member));
        locked(&turn.shares.registry).sessions.remove(&entry);
        self.cancel_fetches(member);
        for (key, slot) in &mut self.partitions {
            if let Some(active) = slot.active_mut() {
                active.records.release_member(member, &turn.settings);
                self.changed.insert(*key);
            }
        }
        self.unload_if_unused(&Vec::from_iter(session.partitions));
    }

    pub(super) fn on_disconnected(
        &mut self,
        member: &Arc<str>,
        connection: ConnectionId,
        turn: &Turn<'_, '_>,
    ) {
        if self
            .sessions
            .get(member)
            .is_some_and(|it| it.connection == connection)
        {
            self.end_session(member, turn);
        }
    }
}
