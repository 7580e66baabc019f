//! Election timeouts that adapt to slow disks and links.
//!
//! A member that measures its own disk as slow extends the running timeout immediately. Slowness
//! elsewhere is visible only as an election round that times out, which doubles the timeout of the
//! following rounds.

use std::time::Duration;

use types::Instant;

use crate::quorum::Role;
use crate::{Quorum, Request};

/// Maximum number of doublings after elections that time out.
pub(crate) const VOTE_DOUBLINGS_MAX: u32 = 3;
/// Maximum number of doublings after pre-votes that time out. It is lower than for votes, because
/// an isolated member's pre-votes also time out and that member must rejoin quickly.
pub(crate) const PRE_VOTE_DOUBLINGS_MAX: u32 = 2;
/// The election timeout is halved each time that this interval passes without a failed round.
const BACKOFF_DECAY_INTERVAL: Duration = Duration::from_secs(60);
/// Cap on the state write time that is used to extend timeouts. A longer write indicates a local
/// stall rather than slow disks across the quorum.
const STORE_TIME_MAX: Duration = Duration::from_secs(5);

/// The number of times that the election timeout is currently doubled.
#[derive(Clone, Copy, Hash, Debug, Default)]
pub(crate) struct Backoff {
    doublings: u32,
    failed_at: Instant,
}

impl Backoff {
    fn doublings(self, now: Instant) -> u32 {
        let halvings = now.since(self.failed_at).as_secs() / BACKOFF_DECAY_INTERVAL.as_secs();
        self.doublings
            .saturating_sub(u32::try_from(halvings).unwrap_or(u32::MAX))
    }

    /// Records a failed round, doubling the timeout unless it has already doubled `limit` times.
    pub(crate) fn grow(&mut self, now: Instant, limit: u32) {
        let doublings = self.doublings(now);
        self.doublings = doublings + u32::from(doublings < limit);
        self.failed_at = now;
    }
}

impl Quorum {
    pub(crate) fn election_timeout(&self, now: Instant) -> Duration {
        self.settings.election_timeout * 2_u32.pow(self.backoff.doublings(now))
    }

    /// Returns a randomized time at which to start an election if the current one produces no
    /// leader.
    pub(crate) fn next_election_time(&mut self, now: Instant) -> Instant {
        let timeout = self.election_timeout(now);
        now + timeout + self.random.duration_below(timeout)
    }

    /// Returns how long to wait for the response to a request.
    #[must_use]
    pub fn request_timeout(&self, now: Instant, request: &Request) -> Duration {
        let shortest = self.settings.fetch_timeout / 2;
        match request {
            Request::Fetch(_) | Request::FetchSnapshot(_) | Request::ClusterId => {
                self.settings.fetch_timeout
            }
            // Allow for both sides persisting the vote first. The round has its own deadline.
            Request::Vote(vote) if !vote.pre_vote => {
                let longest_round = self.settings.election_timeout * 2_u32.pow(VOTE_DOUBLINGS_MAX);
                longest_round.max(shortest)
            }
            Request::Vote(_) | Request::BeginQuorumEpoch(_) | Request::EndQuorumEpoch(_) => {
                self.election_timeout(now).max(shortest)
            }
        }
    }

    /// Reports how long this member took to persist its vote or membership. The running timeout is
    /// extended by three times that duration: once for this write, and twice to allow for the
    /// peer's write that follows.
    pub fn on_state_persisted(&mut self, store_time: Duration) {
        let by = store_time.min(STORE_TIME_MAX) * 3;
        match &mut self.role {
            Role::Unattached {
                election_at: start_at,
            }
            | Role::Resigned {
                election_at: start_at,
            } => *start_at = *start_at + by,
            Role::Prospective(election) | Role::Candidate(election) => {
                election.deadline = election.deadline + by;
            }
            Role::Follower(follower) => follower.extend_timeout(by),
            Role::Leader(leader) => leader.extend_timeout(by),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_grows_to_limit_and_decays_over_time() {
        let mut backoff = Backoff::default();
        let at = |seconds| Instant(0) + Duration::from_secs(seconds);
        for (limit, doublings) in [(2, 1), (2, 2), (2, 2), (3, 3), (2, 3)] {
            backoff.grow(at(100), limit);
            assert_eq!(backoff.doublings(at(100)), doublings);
        }
        let later = [159, 160, 220, 280, 1_000].map(|seconds| backoff.doublings(at(seconds)));
        assert_eq!(later, [3, 2, 1, 0, 0]);
    }
}
