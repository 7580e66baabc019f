//! Confirms from successive DescribeQuorum responses that voters are running and caught up.

use std::collections::BTreeSet;

use types::BrokerId;

use crate::Controllers;

/// How long after a voter's death the leader may still record a fetch for it, in milliseconds.
/// Kafka records a delayed fetch again when it completes, which takes up to 500 ms.
const DELAYED_FETCH_MS: i64 = 600;

/// The state of the quorum, as its leader reports it.
#[derive(Clone, Debug)]
pub struct QuorumSample {
    pub leader: BrokerId,
    pub epoch: i32,
    /// Negative until the leader has committed a record in its epoch.
    pub high_watermark: i64,
    pub voters: Vec<VoterSample>,
}

#[derive(Clone, Copy, Debug)]
pub struct VoterSample {
    pub id: BrokerId,
    pub log_end_offset: i64,
    /// Unix milliseconds on the leader's clock, or negative if unknown. The leader reports the
    /// current time for itself.
    pub last_fetch_ms: i64,
}

/// Counts a voter once it has fetched after the watch began, and has all records that were
/// committed by then.
#[derive(Clone, Debug)]
pub struct VoterWatch {
    epoch: i32,
    high_watermark: i64,
    started_ms: i64,
    voters: BTreeSet<BrokerId>,
    caught_up: BTreeSet<BrokerId>,
}

impl VoterWatch {
    /// Starts a watch. Returns `None` if the sample has no fetch times or no high watermark.
    #[must_use]
    pub fn new(first: &QuorumSample) -> Option<Self> {
        let leader = first.voters.iter().find(|it| it.id == first.leader)?;
        (leader.last_fetch_ms >= 0 && first.high_watermark >= 0).then(|| Self {
            epoch: first.epoch,
            high_watermark: first.high_watermark,
            started_ms: leader.last_fetch_ms,
            voters: first.voters.iter().map(|it| it.id).collect(),
            caught_up: BTreeSet::new(),
        })
    }

    /// Applies a later sample. After an election, the watch starts over.
    pub fn observe(&mut self, sample: &QuorumSample) {
        if sample.epoch != self.epoch {
            self.caught_up.clear();
            if let Some(restarted) = Self::new(sample) {
                *self = restarted;
            }
            return;
        }
        let is_caught_up = |voter: &&VoterSample| {
            voter.last_fetch_ms.saturating_sub(self.started_ms) > DELAYED_FETCH_MS
                && voter.log_end_offset >= self.high_watermark
        };
        let caught_up = sample.voters.iter().filter(is_caught_up);
        self.caught_up = caught_up.map(|it| it.id).collect();
        self.voters = sample.voters.iter().map(|it| it.id).collect();
    }

    /// Returns whether a majority outside `excluded`, or else every voter outside it, is confirmed.
    /// Further samples are then unnecessary.
    #[must_use]
    pub fn is_conclusive(&self, excluded: &BTreeSet<BrokerId>) -> bool {
        let confirmed = self.caught_up.difference(excluded).count();
        confirmed > self.voters.len() / 2 || confirmed == self.voters.difference(excluded).count()
    }

    #[must_use]
    pub fn controllers(&self) -> Controllers {
        Controllers::Quorum {
            voters: self.voters.clone(),
            caught_up: self.caught_up.clone(),
        }
    }
}
