//! Notices two running controllers with the same node ID, such as a voter and a copy of its disk.
//!
//! They count as one voter, so a record can be committed although only the copy has it. Each of
//! them registers again when the other has replaced it, so their incarnation IDs alternate.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{BrokerId, IncarnationId, Instant};

/// How often the previous incarnation must return. A delayed request from a stopped process
/// explains two returns.
const RETURNS_MIN: u32 = 3;
/// How long a duplicate is reported after the last registration.
const EXPIRY: Duration = Duration::from_secs(5);

/// The last change of each controller's registration.
#[derive(Debug, Default)]
pub(crate) struct Duplicates(BTreeMap<BrokerId, Replacement>);

#[derive(Debug)]
struct Replacement {
    replaced: IncarnationId,
    /// How many consecutive changes have undone the one before.
    returns: u32,
    at: Instant,
}

impl Duplicates {
    pub(super) fn record(
        &mut self,
        id: BrokerId,
        replaced: IncarnationId,
        new: IncarnationId,
        now: Instant,
    ) {
        let undone = self.0.get(&id).filter(|it| it.replaced == new);
        let returns = undone.map_or(0, |it| it.returns.saturating_add(1));
        if returns == RETURNS_MIN {
            tracing::error!("two running controllers have node.id={id}: stop the copy");
        }
        self.0.insert(
            id,
            Replacement {
                replaced,
                returns,
                at: now,
            },
        );
    }

    pub(crate) fn ids(&self, now: Instant) -> impl Iterator<Item = BrokerId> {
        self.0
            .iter()
            .filter(move |(_, it)| it.returns >= RETURNS_MIN && now < it.at + EXPIRY)
            .map(|(id, _)| *id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restarts_and_a_delayed_registration_are_not_duplicates() {
        let (mut duplicates, now) = (Duplicates::default(), Instant(0));
        for pair in [1, 2, 1, 2, 3, 4, 3, 4]
            .map(IncarnationId::from_u128)
            .windows(2)
        {
            duplicates.record(BrokerId(1), pair[0], pair[1], now);
            assert_eq!(duplicates.ids(now).next(), None);
        }
    }
}
