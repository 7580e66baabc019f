//! The voters of a quorum, and the keys that identify its replicas (KIP-853).

use std::collections::BTreeMap;

use types::{BrokerId, DirectoryId};

/// Identifies one copy of the metadata log. A node with a new disk has a new key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ReplicaKey {
    pub id: BrokerId,
    /// Zero if unknown: in a static voter set, and in the requests of older releases.
    pub directory: DirectoryId,
}

impl ReplicaKey {
    #[must_use]
    pub fn without_directory(id: BrokerId) -> Self {
        let directory = DirectoryId::ZERO;
        Self { id, directory }
    }

    #[must_use]
    pub fn has_directory(self) -> bool {
        self.directory != DirectoryId::ZERO
    }

    /// Returns whether both keys may name the same replica. An unknown directory matches any.
    #[must_use]
    pub fn matches(self, other: Self) -> bool {
        let are_both_known = self.has_directory() && other.has_directory();
        self.id == other.id && (!are_both_known || self.directory == other.directory)
    }
}

/// The replicas that elect a leader and commit records. No two have the same ID.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct VoterSet(BTreeMap<BrokerId, DirectoryId>);

impl FromIterator<ReplicaKey> for VoterSet {
    fn from_iter<I: IntoIterator<Item = ReplicaKey>>(keys: I) -> Self {
        Self(keys.into_iter().map(|it| (it.id, it.directory)).collect())
    }
}

impl VoterSet {
    /// Creates a static voter set, which has no directory IDs.
    pub fn of_ids(ids: impl IntoIterator<Item = BrokerId>) -> Self {
        ids.into_iter().map(ReplicaKey::without_directory).collect()
    }

    /// Returns the voters in the order of their IDs.
    pub fn keys(&self) -> impl Iterator<Item = ReplicaKey> + '_ {
        (self.0.iter()).map(|(&id, &directory)| ReplicaKey { id, directory })
    }

    pub fn ids(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.0.keys().copied()
    }

    #[must_use]
    pub fn get(&self, id: BrokerId) -> Option<ReplicaKey> {
        (self.0.get(&id)).map(|&directory| ReplicaKey { id, directory })
    }

    #[must_use]
    pub fn contains(&self, replica: ReplicaKey) -> bool {
        self.get(replica.id).is_some_and(|it| it.matches(replica))
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of voters needed to elect a leader or commit a record.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.len() / 2 + 1
    }

    /// Returns whether every majority of this set overlaps every majority of `other`, because they
    /// differ by at most one voter.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        let only_in = |one: &Self, two: &Self| one.keys().filter(|it| !two.contains(*it)).count();
        only_in(self, other) + only_in(other, self) <= 1
    }
}
