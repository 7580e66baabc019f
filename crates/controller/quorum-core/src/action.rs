//! Side effects that a quorum member asks its driver to perform.

use types::{BrokerId, LeaderEpoch, Offset};

use crate::{ElectionState, LogPosition, Membership, Request, RequestTag};

/// One side effect. The driver must perform actions in order, before it sends the response that the
/// call returned and before it passes any further input to the member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Durably store the epoch and vote before the next action.
    PersistElection(ElectionState),
    /// Durably store the membership before the next action.
    PersistMembership(Membership),
    /// Send a request. The driver calls [`crate::Quorum::on_response`] or
    /// [`crate::Quorum::on_failure`] at most once for it.
    Send {
        /// Identifies the request when its response or failure is reported.
        tag: RequestTag,
        to: BrokerId,
        request: Request,
    },
    /// This member was elected. Append and flush the control batch that opens the epoch, calling
    /// [`crate::Quorum::on_appended`] and then [`crate::Quorum::on_flushed`].
    AppendLeaderChange {
        /// The new epoch, of which this batch is the first.
        epoch: LeaderEpoch,
        voters: Vec<BrokerId>,
        /// The voters that granted their vote, including this member.
        granting: Vec<BrokerId>,
    },
    /// Append and flush the records of the current fetch response, reporting progress as for
    /// [`Action::AppendLeaderChange`]. If the log rejects them, call
    /// [`crate::Quorum::on_append_rejected`].
    AppendFetched,
    /// Truncate the log to this offset, then call [`crate::Quorum::on_truncated`].
    Truncate(Offset),
    /// Write the snapshot bytes of the current response to the snapshot's file.
    WriteSnapshotChunk {
        snapshot: LogPosition,
        /// Byte position in the snapshot file.
        position: u64,
        /// Whether this is the final chunk. If so, reset the log to start at the snapshot's end and
        /// call [`crate::Quorum::on_truncated`].
        last: bool,
    },
    /// Records below this offset are committed.
    HighWatermark(Offset),
    /// The known leader of the epoch has changed. `None` means that it is unknown.
    LeaderChanged {
        epoch: LeaderEpoch,
        leader: Option<BrokerId>,
    },
    /// This member is the leader and the first batch of its epoch is committed, so it may act as
    /// the active controller.
    LeadershipEstablished(LeaderEpoch),
    /// This member is no longer the leader. This may occur without a preceding
    /// [`Action::LeadershipEstablished`].
    LeadershipLost(LeaderEpoch),
    /// This leader lacks records that are committed here, so it leads another quorum. The member
    /// keeps its log.
    LeaderRejected(BrokerId),
    /// Fatal error: the member cannot continue.
    Fail(String),
}
