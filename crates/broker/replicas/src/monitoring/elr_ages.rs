//! Tracks how long this broker's partitions have had a non-empty ELR.
//!
//! Such a partition commits nothing, but its leader still accepts `acks=1` records that the ELR
//! members lack. The controller replaces a live leader with an ELR member only if the ELR is
//! recent, so that few of these records can be lost.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::PartitionChange;
use types::{BrokerId, Instant};

use crate::runtime::sync::Mutex;
use crate::{PartitionKey, locked};

/// Maximum time span of `acks=1` records that may be lost by replacing a live leader.
const AGE_MAX: Duration = Duration::from_secs(30);

/// The hosted partitions whose ELR is not empty. A leaf lock.
#[derive(Debug, Default)]
pub struct ElrAges(Mutex<BTreeMap<PartitionKey, ElrEntry>>);

#[derive(Clone, Copy, Debug)]
struct ElrEntry {
    /// `None` if the partition had an ELR when this process first saw it.
    non_empty_since: Option<Instant>,
    is_leader: bool,
}

impl ElrAges {
    pub(crate) fn update(
        &self,
        now: Instant,
        broker_id: BrokerId,
        key: PartitionKey,
        change: &PartitionChange,
    ) {
        if change.after.eligible_leaders.is_empty() {
            return self.remove(key);
        }
        let before = change.before.as_ref();
        let is_new = before.is_some_and(|it| it.eligible_leaders.is_empty() && it.has_leader());
        let mut entries = locked(&self.0);
        let since = entries.get(&key).map(|entry| entry.non_empty_since);
        let entry = ElrEntry {
            non_empty_since: since.unwrap_or(is_new.then_some(now)),
            is_leader: change.after.leader == broker_id,
        };
        entries.insert(key, entry);
    }

    pub(crate) fn remove(&self, key: PartitionKey) {
        locked(&self.0).remove(&key);
    }

    /// Returns whether no partition that this broker leads has had a non-empty ELR for longer than
    /// `AGE_MAX`.
    pub fn are_all_recent(&self, now: Instant) -> bool {
        let is_recent = |entry: &ElrEntry| {
            entry
                .non_empty_since
                .is_some_and(|at| now.since(at) <= AGE_MAX)
        };
        let entries = locked(&self.0);
        entries.values().filter(|it| it.is_leader).all(is_recent)
    }
}
