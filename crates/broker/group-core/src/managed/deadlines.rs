//! A timer queue in which each key has at most one deadline.

use std::collections::{BTreeMap, BTreeSet};

use types::Instant;

#[derive(Debug)]
pub(crate) struct Deadlines<K> {
    by_key: BTreeMap<K, Instant>,
    by_time: BTreeSet<(Instant, K)>,
}

impl<K> Default for Deadlines<K> {
    fn default() -> Self {
        Self {
            by_key: BTreeMap::new(),
            by_time: BTreeSet::new(),
        }
    }
}

impl<K: Clone + Ord> Deadlines<K> {
    /// Sets or replaces the deadline of a key.
    pub(crate) fn set(&mut self, key: K, at: Instant) {
        if let Some(previous) = self.by_key.insert(key.clone(), at) {
            self.by_time.remove(&(previous, key.clone()));
        }
        self.by_time.insert((at, key));
    }

    pub(crate) fn next(&self) -> Instant {
        self.by_time.first().map_or(Instant::NEVER, |(at, _)| *at)
    }

    pub(crate) fn pop_expired(&mut self, now: Instant) -> Option<K> {
        if self.next() > now {
            return None;
        }
        let (_, key) = self.by_time.pop_first()?;
        self.by_key.remove(&key);
        Some(key)
    }
}
