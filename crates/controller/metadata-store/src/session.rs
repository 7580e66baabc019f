//! Derives broker epochs from the brokers' sessions with the store.

use types::BrokerEpoch;

/// The distance between the epochs that stand for one session. An ensemble's zxids grow by this
/// much in 4,096 of its elections.
const EPOCH_CYCLE: i64 = 1 << 44;

/// Source of the epoch for a broker's next registration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SessionEpoch {
    /// The store does not track sessions, so the epoch is the offset of the registration record.
    Offset,
    /// The epoch comes from the broker's session with the store.
    Session(StoreSession),
    /// The broker has no session with the store and cannot register without one.
    None,
}

impl SessionEpoch {
    /// Returns whether the broker has a session, in which it has registered with `epoch`.
    #[must_use]
    pub fn has_epoch(self, epoch: BrokerEpoch) -> bool {
        matches!(self, Self::Session(it) if it.has_epoch(epoch))
    }
}

/// A broker's session, identified by the zxid that created its ephemeral znode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StoreSession(pub(crate) i64);

impl StoreSession {
    /// Returns the broker epoch of this session, which is normally its zxid (KIP-380).
    ///
    /// Epochs order the runs of a broker, so they must not fall. If the zxid is below the
    /// `registered` epoch, as in a new ensemble or after a migration, whole cycles are added.
    #[must_use]
    pub fn epoch(self, registered: BrokerEpoch) -> BrokerEpoch {
        let distance = self.0.wrapping_sub(registered.0).rem_euclid(EPOCH_CYCLE);
        BrokerEpoch(self.0.max(registered.0.saturating_add(distance)))
    }

    /// Returns whether a broker has registered with `epoch` in this session.
    #[must_use]
    pub fn has_epoch(self, epoch: BrokerEpoch) -> bool {
        self.epoch(epoch) == epoch
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epoch_is_zxid_unless_that_would_lower_it() {
        for (zxid, registered, expected) in [
            (20, -1, 20),
            (20, 10, 20),
            (20, 20, 20),
            (3 * EPOCH_CYCLE, 10, 3 * EPOCH_CYCLE),
            (20, 30, EPOCH_CYCLE + 20),
            (25, EPOCH_CYCLE + 20, EPOCH_CYCLE + 25),
            (5, EPOCH_CYCLE + 25, 2 * EPOCH_CYCLE + 5),
        ] {
            let session = StoreSession(zxid);
            assert_eq!(session.epoch(BrokerEpoch(registered)).0, expected);
            assert!(session.has_epoch(BrokerEpoch(expected)));
            assert!(!StoreSession(zxid + 1).has_epoch(BrokerEpoch(expected)));
        }
    }
}
