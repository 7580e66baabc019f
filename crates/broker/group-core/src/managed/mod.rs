//! What share groups and streams groups have in common: their records, sessions and epochs.
//!
//! As in a consumer group, a change increments the group epoch, the coordinator computes a target
//! assignment for that epoch, and each member moves towards it in its heartbeats.
//!
//! An operation works on a [`Draft`], which copies the group when it first writes a record. The
//! group itself changes only when the records are in the log, so nothing needs to be undone.
//! Responses wait until they are committed.

mod deadlines;
mod draft;
mod state;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use lag_core::RebalanceHistory;
use types::Instant;

pub(crate) use deadlines::Deadlines;
pub(crate) use draft::Draft;
pub use state::{GroupProtocol, ManagedRecord, StoredState};

use crate::{GroupError, GroupId, MemberId};

/// Time after which the removal of a member is repeated if its records could not be appended.
const REMOVAL_RETRY_DELAY: Duration = Duration::from_millis(500);

/// The reason why the heartbeat of a share group or streams group has failed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MemberError {
    #[error(transparent)]
    Group(#[from] GroupError),
    #[error("{0}")]
    InvalidRequest(String),
    #[error("{0}")]
    InvalidTopology(String),
}

/// Fails with an invalid request unless `condition` holds.
pub(crate) fn require(condition: bool, message: &str) -> Result<(), MemberError> {
    match condition {
        true => Ok(()),
        false => Err(MemberError::InvalidRequest(message.to_owned())),
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Timeout {
    Session,
    /// The time that a member has to give up its tasks.
    Revocation,
}

/// One group. `L` is the state that is lost when the coordinator changes.
#[derive(Default, Debug)]
pub(crate) struct ManagedGroup<P: GroupProtocol, L> {
    /// Includes the records that are not committed yet.
    pub(crate) state: Arc<StoredState<P>>,
    pub(crate) local: L,
    pub(crate) rebalances: RebalanceHistory,
    uncommitted_count: usize,
}

impl<P: GroupProtocol, L> ManagedGroup<P, L> {
    pub(crate) fn is_committed(&self) -> bool {
        self.uncommitted_count == 0
    }
}

/// The groups of one protocol in one coordinator partition.
#[derive(Default, Debug)]
pub(crate) struct ManagedGroups<P: GroupProtocol, L> {
    /// Includes groups whose first records are not written yet, or whose deletion is not committed.
    groups: BTreeMap<GroupId, ManagedGroup<P, L>>,
    pub(crate) timeouts: Deadlines<(GroupId, MemberId, Timeout)>,
}

impl<P: GroupProtocol, L: Default> ManagedGroups<P, L> {
    pub(crate) fn get(&self, id: &GroupId) -> Option<&ManagedGroup<P, L>> {
        self.groups.get(id).filter(|group| group.state.exists())
    }

    pub(crate) fn state(&self, id: &GroupId) -> Option<&Arc<StoredState<P>>> {
        self.get(id).map(|group| &group.state)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&GroupId, &ManagedGroup<P, L>)> {
        self.groups.iter().filter(|(_, group)| group.state.exists())
    }

    /// Returns a group, which need not exist yet. The caller must then write a record for it, or
    /// call [`Self::remove_if_unused`].
    pub(crate) fn entry(&mut self, id: &GroupId) -> &mut ManagedGroup<P, L> {
        self.groups.entry(id.clone()).or_default()
    }

    pub(crate) fn draft(&self, id: &GroupId) -> Draft<P> {
        Draft::new(id.clone(), self.state(id).cloned().unwrap_or_default())
    }

    pub(crate) fn remove_if_unused(&mut self, id: &GroupId) {
        let group = self.groups.get(id);
        if group.is_some_and(|group| !group.state.exists() && group.is_committed()) {
            self.groups.remove(id);
        }
    }

    /// Drops a group during loading, because a later record has given it another type.
    pub(crate) fn discard_superseded(&mut self, id: &GroupId) {
        self.groups.remove(id);
    }

    /// Applies a record while the log is being loaded.
    pub(crate) fn replay(&mut self, id: &GroupId, record: &ManagedRecord<P>) {
        self.on_written(id, record);
        self.on_committed(id);
    }

    pub(crate) fn on_written(&mut self, id: &GroupId, record: &ManagedRecord<P>) {
        let group = self.entry(id);
        group.uncommitted_count += 1;
        Arc::make_mut(&mut group.state).apply(record.clone());
    }

    pub(crate) fn on_committed(&mut self, id: &GroupId) {
        self.entry(id).uncommitted_count -= 1;
        self.remove_if_unused(id);
    }

    /// Starts the sessions of all loaded members.
    pub(crate) fn resume(&mut self, now: Instant, session_timeout: impl Fn(&GroupId) -> Duration) {
        for (id, group) in &mut self.groups {
            Arc::make_mut(&mut group.state).finish_loading();
            let deadline = now + session_timeout(id);
            for member in group.state.members.keys() {
                let key = (id.clone(), member.clone(), Timeout::Session);
                self.timeouts.set(key, deadline);
            }
        }
    }

    /// Returns the members whose timeouts have expired and still apply, by group.
    pub(crate) fn take_expired(
        &mut self,
        now: Instant,
        applies: impl Fn(&StoredState<P>, &MemberId, Timeout) -> bool,
    ) -> BTreeMap<GroupId, BTreeMap<MemberId, Timeout>> {
        let mut expired: BTreeMap<GroupId, BTreeMap<MemberId, Timeout>> = BTreeMap::new();
        while let Some(key) = self.timeouts.pop_expired(now) {
            let (id, member, timeout) = key.clone();
            let state = self
                .state(&id)
                .filter(|it| it.members.contains_key(&member));
            if state.is_some_and(|state| applies(state, &member, timeout)) {
                self.timeouts.set(key, now + REMOVAL_RETRY_DELAY);
                expired.entry(id).or_default().insert(member, timeout);
            }
        }
        expired
    }
}
