//! Usage meters, keyed by user and client ID.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use types::Instant;

use crate::limits::ClientName;

/// Interval between removals of idle meters.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(10);

/// One meter for each group of clients that shares a quota.
#[derive(Clone, Debug)]
pub(crate) struct Meters<M> {
    by_user: BTreeMap<Arc<str>, BTreeMap<Arc<str>, M>>,
    next_cleanup: Instant,
}

impl<M> Default for Meters<M> {
    fn default() -> Self {
        Self {
            by_user: BTreeMap::new(),
            next_cleanup: Instant::default(),
        }
    }
}

impl<M> Meters<M> {
    pub(crate) fn get(&self, name: ClientName<'_>) -> Option<&M> {
        self.by_user.get(name.user)?.get(name.client_id)
    }

    pub(crate) fn get_mut(&mut self, name: ClientName<'_>) -> Option<&mut M> {
        self.by_user.get_mut(name.user)?.get_mut(name.client_id)
    }

    /// Adds a meter. Periodically removes idle meters, because random client IDs would otherwise
    /// grow the map without bound.
    pub(crate) fn insert(
        &mut self,
        name: ClientName<'_>,
        meter: M,
        now: Instant,
        is_idle: impl Fn(&M) -> bool,
    ) {
        if now >= self.next_cleanup {
            self.next_cleanup = now + CLEANUP_INTERVAL;
            self.by_user.retain(|_, clients| {
                clients.retain(|_, meter| !is_idle(meter));
                !clients.is_empty()
            });
        }
        let clients = self.by_user.entry(name.user.into()).or_default();
        clients.insert(name.client_id.into(), meter);
    }

    pub(crate) fn clear(&mut self) {
        self.by_user.clear();
    }

    /// Iterates over the meters in name order.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (ClientName<'_>, &mut M)> {
        self.by_user.iter_mut().flat_map(|(user, clients)| {
            let clients = clients.iter_mut();
            clients.map(move |(client_id, meter)| (ClientName { user, client_id }, meter))
        })
    }
}
