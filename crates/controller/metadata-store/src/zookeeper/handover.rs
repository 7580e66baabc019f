//! Tracks a migration to a controller quorum on a broker, whose controller stays out of elections
//! while the quorum has the metadata.

use environment::{OperationResponse, ZookeeperError};
use types::ControllerEpoch;

use super::Zookeeper;
use super::operations::describe_failure;
use super::znodes::migration::{Migration, QuorumOffer, TargetQuorum};
use super::znodes::{content, paths};

type Result = std::result::Result<OperationResponse, ZookeeperError>;

/// A quorum that has taken the metadata from ZooKeeper.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumClaim {
    pub quorum: TargetQuorum,
    /// `/controller_epoch`. A lower value shows that ZooKeeper was restored from a backup.
    pub epoch: ControllerEpoch,
}

#[derive(Debug, Default)]
pub(super) struct Handover {
    claim: Option<QuorumClaim>,
    is_unreadable: bool,
    offer: Option<QuorumOffer>,
}

impl Handover {
    pub(super) fn allows_election(&self) -> bool {
        self.claim.is_none() && !self.is_unreadable
    }
}

impl Zookeeper {
    /// Returns the quorum that this node's broker must follow, if any.
    #[must_use]
    pub fn quorum_claim(&self) -> Option<&QuorumClaim> {
        self.handover.claim.as_ref()
    }

    /// Returns the quorum that is waiting for a migration, if any.
    #[must_use]
    pub fn quorum_offer(&self) -> Option<&QuorumOffer> {
        self.handover.offer.as_ref()
    }

    /// Handles a read of the migration znode, which follows a read of the epoch. A later claim
    /// changes the epoch, and so makes this node's election fail.
    pub(super) fn on_migration(&mut self, result: Result) {
        let Some((epoch, _)) = self.epoch else {
            return;
        };
        let read = match result {
            Ok(OperationResponse::Node(data, _)) => Migration::read(&data).map(Some),
            // Only a rollback ends a claim. Otherwise the znodes would be outdated.
            Err(ZookeeperError::NoNode) if self.handover.claim.is_some() => {
                Err("it was deleted during a migration".to_owned())
            }
            Err(ZookeeperError::NoNode) => Ok(None),
            other => Err(describe_failure(&other)),
        };
        self.handover.is_unreadable = read.is_err();
        match content::with_path(paths::MIGRATION, read) {
            Ok(migration) => {
                let claimed = migration.filter(|it| it.phase.is_claimed_by_quorum());
                self.handover.claim = claimed.map(|it| QuorumClaim {
                    quorum: it.quorum,
                    epoch,
                });
            }
            Err(error) => tracing::error!("cannot become the active controller: {error}"),
        }
    }

    pub(super) fn on_quorum_offer(&mut self, result: Result) {
        self.handover.offer = match result {
            Ok(OperationResponse::Node(data, _)) => QuorumOffer::read(&data).ok(),
            _ => None,
        };
    }
}
