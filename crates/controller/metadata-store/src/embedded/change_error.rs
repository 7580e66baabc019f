//! The reasons why a leader rejects a change of the voters, with their error codes.

use std::fmt;

use environment::Endpoint;
use protocol::ErrorCode;
use quorum_core::{ChangeError, ReplicaKey};
use types::BrokerId;

/// A rejected change of the voter set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChangeRejection {
    pub code: ErrorCode,
    pub message: String,
}

impl ChangeRejection {
    #[must_use]
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { code, message }
    }

    pub(super) fn not_leader() -> Self {
        Self::new(
            ErrorCode::NotLeaderOrFollower,
            "This node is not the active controller.",
        )
    }

    pub(super) fn in_progress() -> Self {
        Self::new(
            ErrorCode::RequestTimedOut,
            "Another change of the voters is in progress. Retry when it has completed.",
        )
    }

    /// Describes why the quorum rejects the addition or removal of `subject`.
    pub(super) fn of(error: &ChangeError, subject: ReplicaKey) -> Self {
        let ReplicaKey { id, directory } = subject;
        let (code, message) = match error {
            ChangeError::NotLeader => return Self::not_leader(),
            ChangeError::ChangeInProgress => return Self::in_progress(),
            ChangeError::StaticQuorum => (
                ErrorCode::UnsupportedVersion,
                "The voters are fixed, because kraft.version is 0. Run `highwater cluster features \
                 upgrade kraft.version=1` first."
                    .to_owned(),
            ),
            ChangeError::Duplicate(existing) => (
                ErrorCode::DuplicateVoter,
                format!(
                    "Controller {id} is already a voter, with directory {}. To replace its disk, \
                     remove it first.",
                    existing.directory
                ),
            ),
            ChangeError::NotFound => (
                ErrorCode::VoterNotFound,
                format!("Controller {id} with directory {directory} is not a voter."),
            ),
            ChangeError::LastVoter => (
                ErrorCode::InvalidRequest,
                format!("Controller {id} is the last voter. Add another one first."),
            ),
            ChangeError::OlderRelease(node) => (
                ErrorCode::InvalidRequest,
                format!(
                    "Node {node} runs a release that does not support changes of the voters. \
                     Upgrade it first."
                ),
            ),
            ChangeError::NotFetching => (
                ErrorCode::RequestTimedOut,
                format!(
                    "Controller {id} with directory {directory} is not fetching the metadata log. \
                     Start it with controller.quorum.bootstrap.servers set to this cluster's \
                     controllers."
                ),
            ),
            ChangeError::Lagging(records) => (
                ErrorCode::RequestTimedOut,
                format!(
                    "Controller {id} is {records} records behind in the metadata log. Retry when \
                     it has caught up."
                ),
            ),
            ChangeError::NoMajority(missing) => (
                ErrorCode::RequestTimedOut,
                format!(
                    "The quorum would lose its majority, because these voters are down or behind: \
                     {}. Start or remove them first.",
                    list(missing)
                ),
            ),
        };
        Self::new(code, message)
    }

    pub(super) fn unreachable(id: BrokerId, endpoint: &Endpoint, reason: &str) -> Self {
        let message = format!(
            "The active controller cannot reach controller {id}: {endpoint} {reason}. Check its \
             listeners and advertised.listeners."
        );
        Self::new(ErrorCode::RequestTimedOut, message)
    }

    pub(super) fn unconfirmed(voters: &[BrokerId]) -> Self {
        let message = format!(
            "These voters have not shown that they support changes of the voters: {}. All voters \
             must be running and caught up, with a release that supports kraft.version 1.",
            list(voters)
        );
        Self::new(ErrorCode::InvalidUpdateVersion, message)
    }
}

impl fmt::Display for ChangeRejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

fn list(ids: &[BrokerId]) -> String {
    Vec::from_iter(ids.iter().map(ToString::to_string)).join(", ")
}
