//! What clients use, by those who share a quota.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use types::Instant;

use crate::limits::ClientName;

/// How often entries that are as new are removed.
const TIDY_INTERVAL: Duration = Duration::from_secs(10);

/// One meter for all who share a quota.
#[derive(Clone, Debug)]
pub(crate) struct Meters<M> {
    by_user: BTreeMap<Arc<str>, BTreeMap<Arc<str>, M>>,
    tidy_at: Instant,
}

impl<M> Default for Meters<M> {
    fn default() -> Self {
        Self {
            by_user: BTreeMap::new(),
            tidy_at: Instant::default(),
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

    /// Adds a meter, and removes at times those that are as new: client ids may be random.
    pub(crate) fn insert(
        &mut self,
        name: ClientName<'_>,
        meter: M,
        now: Instant,
        is_new: impl Fn(&M) -> bool,
    ) {
        if now >= self.tidy_at {
            self.tidy_at = now + TIDY_INTERVAL;
            self.by_user.retain(|_, clients| {
                clients.retain(|_, meter| !is_new(meter));
                !clients.is_empty()
            });
        }
        let clients = self.by_user.entry(name.user.into()).or_default();
        clients.insert(name.client_id.into(), meter);
    }

    pub(crate) fn clear(&mut self) {
        self.by_user.clear();
    }

    /// All of them, sorted by name.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (ClientName<'_>, &mut M)> {
        self.by_user.iter_mut().flat_map(|(user, clients)| {
            let clients = clients.iter_mut();
            clients.map(move |(client_id, meter)| (ClientName { user, client_id }, meter))
        })
    }
}
