//! Decides whether the leader accepts an append, and when it acknowledges it.

use types::Offset;

use crate::{Replica, Role};

/// The `acks` setting of a produce request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Acks {
    /// `acks=0`: no response is sent.
    None,
    /// `acks=1`: wait for the leader's log.
    Leader,
    /// `acks=all`: wait for all ISR members.
    AllInSync,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AppendRejection {
    NotLeader,
    /// This broker has lost contact with the controllers and its followers, so the partition may
    /// have a new leader.
    Isolated,
    /// The ISR is smaller than `min.insync.replicas`.
    NotEnoughReplicas {
        in_sync: usize,
        required: usize,
    },
}

/// The condition for acknowledging an accepted append or record deletion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AckCondition {
    /// The records are in the leader's log.
    Written,
    /// The leader has flushed the records.
    Flushed,
    /// The high watermark has passed the records.
    Committed,
    /// No ISR member has records below the offset (KIP-107), so the next leader will not have them
    /// either.
    Deleted,
}

/// The status of an append or record deletion that awaits acknowledgement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AckOutcome {
    Waiting,
    Done,
    /// The records are committed, but the ISR has shrunk below `min.insync.replicas` in the
    /// meantime.
    DoneUnderMinIsr {
        in_sync: usize,
        required: usize,
    },
    /// This broker has lost leadership since the append, so the records may or may not survive.
    LeadershipEnded,
}

impl Replica {
    /// Decides whether to accept an append, and returns the condition for acknowledging it.
    ///
    /// Fails if this replica is not the leader, is isolated, or has too small an ISR for
    /// [`Acks::AllInSync`].
    pub fn decide_append(&self, acks: Acks) -> Result<AckCondition, AppendRejection> {
        let Role::Leader(leader) = &self.role else {
            return Err(AppendRejection::NotLeader);
        };
        if self.has_lost_contact {
            return Err(AppendRejection::Isolated);
        }
        let flushed = self.settings.durability == crate::Durability::Flushed;
        match acks {
            Acks::None => Ok(AckCondition::Written),
            Acks::Leader if flushed => Ok(AckCondition::Flushed),
            Acks::Leader => Ok(AckCondition::Written),
            Acks::AllInSync => {
                let in_sync = leader.in_sync.committed().members().len();
                let required = leader.effective_min_in_sync(self.settings.min_in_sync);
                if in_sync < required {
                    return Err(AppendRejection::NotEnoughReplicas { in_sync, required });
                }
                Ok(AckCondition::Committed)
            }
        }
    }

    /// Returns the status of an append or record deletion that was made in `write_epoch` and ends
    /// at `end_offset` (exclusive).
    ///
    /// An epoch bump that keeps the leader, such as at the end of a reassignment, does not change
    /// the log, so the request continues to wait.
    #[must_use]
    pub fn ack_outcome(
        &self,
        condition: AckCondition,
        end_offset: Offset,
        write_epoch: types::LeaderEpoch,
    ) -> AckOutcome {
        let leader = match &self.role {
            Role::Leader(leader) if write_epoch >= leader.first_epoch => leader,
            Role::Leader(_) | Role::Leaderless | Role::Follower(_) => {
                return AckOutcome::LeadershipEnded;
            }
        };
        let reached = match condition {
            AckCondition::Written => true,
            AckCondition::Flushed => self.offsets.flushed_end >= end_offset,
            AckCondition::Committed => self.offsets.high_watermark >= end_offset,
            AckCondition::Deleted => leader.low_watermark(self.offsets.log_start) >= end_offset,
        };
        if !reached {
            return AckOutcome::Waiting;
        }
        let (in_sync, required) = (
            leader.in_sync.maximal_len(),
            leader.effective_min_in_sync(self.settings.min_in_sync),
        );
        if condition == AckCondition::Committed && in_sync < required {
            return AckOutcome::DoneUnderMinIsr { in_sync, required };
        }
        AckOutcome::Done
    }
}
