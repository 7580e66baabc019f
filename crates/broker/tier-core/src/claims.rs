//! Decides whether a catalogue partition owns the object store.
//!
//! Each leader of the partition makes a *claim*: it announces a random ID in the catalogue, writes
//! an empty object with that name, and records that the object is stored. A store without the
//! latest claim is the wrong one, or has moved on since the catalogue was backed up. A claim that
//! the catalogue has not announced is *foreign*: it was made by a copy of the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use remote_format::SegmentState;
use types::{Instant, Uuid};

/// The number of checks for which a new claim must be the only one. A running owner needs one to
/// notice it, and then responds with a claim of its own.
const UNCONTESTED_INTERVALS: u32 = 3;
/// How long a claim is used. A bucket's expiration rule would remove an old one.
const RENEWAL_INTERVAL: Duration = Duration::from_hours(12);
/// The first bytes of a claim with which a cluster takes over the store.
const TAKEOVER_PREFIX: &[u8] = b"take";

/// The claims in one catalogue partition.
#[derive(Clone, Debug, Default)]
pub struct Claims {
    /// The order in which the claims were announced.
    positions: BTreeMap<Uuid, usize>,
    /// The position and ID of the latest claim whose object was stored.
    latest: Option<(usize, Uuid)>,
}

impl Claims {
    pub const ANNOUNCED: SegmentState = SegmentState::CopyStarted;
    pub const STORED: SegmentState = SegmentState::CopyFinished;

    /// Turns a random ID into that of a claim for a takeover.
    #[must_use]
    pub fn takeover_id(mut random: Uuid) -> Uuid {
        random.0[..TAKEOVER_PREFIX.len()].copy_from_slice(TAKEOVER_PREFIX);
        random
    }

    pub(crate) fn apply(&mut self, id: Uuid, state: SegmentState) {
        let next = self.positions.len();
        let position = *self.positions.entry(id).or_insert(next);
        if state == Self::STORED {
            // The record of a former leader may arrive late.
            self.latest = self.latest.max(Some((position, id)));
        }
    }

    #[must_use]
    pub fn contains(&self, id: Uuid) -> bool {
        self.positions.contains_key(&id)
    }

    /// Returns the claim that the right store has, or `None` if none was stored yet.
    #[must_use]
    pub fn latest(&self) -> Option<Uuid> {
        self.latest.map(|(_, id)| id)
    }

    /// Returns whether the object of a claim is no longer needed.
    #[must_use]
    pub fn is_superseded(&self, id: Uuid) -> bool {
        let positions = self.positions.get(&id).zip(self.latest);
        positions.is_some_and(|(position, (latest, _))| *position < latest)
    }
}

/// A leader's standing in a store that has the latest claim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ownership {
    NeedsClaim,
    /// Another cluster may not have noticed the leader's claim yet.
    Pending,
    /// Another cluster may need any object.
    Shared,
    /// Objects may be deleted.
    Exclusive,
}

/// The progress of one leader's claim.
#[derive(Clone, Debug, Default)]
pub struct Claimant {
    stored_at: Option<Instant>,
    /// The foreign claims in the last listing.
    seen: Vec<Uuid>,
}

impl Claimant {
    /// Handles a listing of the claims that began at `listed_at`. There is one every `interval`.
    pub fn on_listing(
        &mut self,
        listed_at: Instant,
        foreign: &[Uuid],
        interval: Duration,
    ) -> Ownership {
        let has_foreign = !foreign.is_empty();
        let seen = std::mem::replace(&mut self.seen, foreign.to_vec());
        let is_new = |id: &Uuid| !seen.contains(id);
        // A copy of the running cluster knows the current claim, so only a new one can stop it.
        // So does a cluster that takes over. Responding to every claim would never end.
        let is_new_takeover = |id: &Uuid| is_new(id) && id.0.starts_with(TAKEOVER_PREFIX);
        if has_foreign && foreign.iter().all(is_new) || foreign.iter().any(is_new_takeover) {
            self.stored_at = None;
        }
        let delay = interval.saturating_mul(UNCONTESTED_INTERVALS);
        let lifetime = RENEWAL_INTERVAL.max(delay.saturating_mul(2));
        match self.stored_at {
            None => Ownership::NeedsClaim,
            Some(at) if listed_at > at + lifetime => Ownership::NeedsClaim,
            Some(_) if has_foreign => Ownership::Shared,
            Some(at) if listed_at < at + delay => Ownership::Pending,
            Some(_) => Ownership::Exclusive,
        }
    }

    pub fn on_claim_stored(&mut self, now: Instant) {
        self.stored_at = Some(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claim_is_renewed_within_a_day() {
        let mut claimant = Claimant::default();
        claimant.on_claim_stored(Instant(0));
        let results = [1, 23].map(|hours| {
            let now = Instant(0) + Duration::from_hours(hours);
            claimant.on_listing(now, &[], Duration::from_secs(30))
        });
        assert_eq!(results, [Ownership::Exclusive, Ownership::NeedsClaim]);
    }

    #[test]
    fn takeover_that_replaces_another_is_contested() {
        let mut claimant = Claimant::default();
        let [first, second] = [1, 2].map(|it| Claims::takeover_id(Uuid::from_u128(it)));
        let results = [first, first, second, second].map(|id| {
            claimant.on_claim_stored(Instant(0));
            claimant.on_listing(Instant(0), &[id], Duration::from_secs(30)) == Ownership::NeedsClaim
        });
        assert_eq!(results, [true, false, true, false]);
    }

    #[test]
    fn late_record_does_not_revive_superseded_claim() {
        let mut claims = Claims::default();
        let [old, new, pending, foreign] = [4, 3, 2, 1].map(Uuid::from_u128);
        for id in [old, new, pending] {
            claims.apply(id, Claims::ANNOUNCED);
        }
        claims.apply(new, Claims::STORED);
        claims.apply(old, Claims::STORED);
        assert_eq!(claims.latest(), Some(new));
        let superseded = [old, new, pending, foreign].map(|id| claims.is_superseded(id));
        assert_eq!(superseded, [true, false, false, false]);
    }
}
