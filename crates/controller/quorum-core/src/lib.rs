//! The KRaft consensus protocol (KIP-595, with KIP-853 and the pre-vote of KIP-996): elections,
//! epochs, replication progress, commit and changes of the voter set.
//!
//! A [`Quorum`] is the state machine of one member. It takes messages, information about its local
//! log and the current time, and emits [`Action`]s. It performs no I/O, reads no clock and is
//! independent of the wire format. A single voter runs the same code as three or five.
//!
//! The code asserts these invariants:
//! - A vote is durable before it counts, and a voter votes at most once per epoch.
//! - The high watermark never decreases. The leader advances it only over records of its own epoch
//!   that a majority has flushed.
//! - The voter set changes by one voter at a time, after the previous change is committed.
//! - Records that a member knows to be committed are never truncated or replaced, even after a
//!   restart. The driver drops the messages of members whose [`EpochHistory`] conflicts.
//! - A voter that may have lost its disk neither votes nor counts towards a majority until it has
//!   recovered every record that it may have held.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod action;
mod discovery;
mod election;
mod follower;
mod history;
mod leader;
mod log_view;
mod message;
mod progress;
mod quorum;
mod random;
mod reconfiguration;
mod settings;
mod timeouts;
mod transitions;
mod vote;
mod voter_set;

pub use action::Action;
pub use history::{EpochHistory, EpochMarker, EpochSpan};
pub use log_view::{LogPosition, LogView};
pub use message::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, Failure, FetchPlan, FetchRequest,
    FetchResponse, QuorumEpochResponse, QuorumError, Request, RequestTag, Response, SnapshotChunk,
    SnapshotRequest, VoteRequest, VoteResponse,
};
pub use quorum::{Quorum, QuorumDescription, ReplicaProgress, State};
pub use reconfiguration::{ChangeError, VoterChange};
pub use settings::{ElectionState, Membership, QuorumSettings};
pub use voter_set::{ReplicaKey, VoterSet};
