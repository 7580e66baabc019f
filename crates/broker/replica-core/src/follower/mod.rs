//! Follower state, and the handling of fetch responses.

mod fetch;
mod truncate;

use types::BrokerId;

pub use fetch::{FetchRejection, FollowerAction};
pub use truncate::DivergingEpoch;

/// The state of a follower during one leader epoch.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Follower {
    leader: BrokerId,
    awaiting_metadata: bool,
    /// Whether a fetch in this leader epoch has confirmed that the leader had this log's last
    /// record, and therefore all earlier ones.
    log_matches_leader: bool,
    lag: i64,
}

impl Follower {
    pub(crate) fn new(leader: BrokerId) -> Self {
        Self {
            leader,
            awaiting_metadata: false,
            log_matches_leader: false,
            lag: 0,
        }
    }

    #[must_use]
    pub fn leader(&self) -> BrokerId {
        self.leader
    }

    /// Returns how many records this replica was behind the leader's high watermark after its last
    /// fetch. This cannot be derived from the local high watermark, which never exceeds the log end
    /// offset.
    #[must_use]
    pub fn lag(&self) -> i64 {
        self.lag
    }

    /// Returns whether fetching is suspended until newer metadata arrives, because the leader has
    /// fenced this follower's leader epoch.
    #[must_use]
    pub fn is_awaiting_metadata(&self) -> bool {
        self.awaiting_metadata
    }
}
