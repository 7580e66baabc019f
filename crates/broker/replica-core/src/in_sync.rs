//! The committed ISR and the leader's pending change to it.
//!
//! Only the controller changes the ISR, so a leader with a proposal in flight does not know which
//! version is in effect. It therefore computes the high watermark from the *maximal* ISR: the
//! committed members plus any proposed addition. A pending change can only make commits stricter
//! (KIP-497).

use types::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch};

use crate::LeaderRecovery;

/// The ISR as committed by the controller, sorted by broker ID.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CommittedIsr(Vec<BrokerId>);

impl CommittedIsr {
    #[must_use]
    pub fn new(mut members: Vec<BrokerId>) -> Self {
        members.sort_unstable();
        members.dedup();
        Self(members)
    }

    #[must_use]
    pub fn contains(&self, broker: BrokerId) -> bool {
        self.0.binary_search(&broker).is_ok()
    }

    /// Returns the members in ascending order.
    #[must_use]
    pub fn members(&self) -> &[BrokerId] {
        &self.0
    }
}

/// An ISR change that the leader submits to the controller with AlterPartition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct IsrProposal {
    /// Leader epoch in which the proposal was made.
    pub leader_epoch: LeaderEpoch,
    /// Partition epoch that the proposal is based on.
    pub partition_epoch: PartitionEpoch,
    /// Members of the new ISR, each with the broker epoch of its last fetch, or `NONE` if it has
    /// not fetched (KIP-903).
    pub members: Vec<(BrokerId, BrokerEpoch)>,
    /// Always `Recovered`: an uncleanly elected leader reports recovery with its first proposal.
    pub recovery: LeaderRecovery,
}

/// The result of submitting an [`IsrProposal`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum ProposalOutcome {
    /// The controller committed the change. The fields are the new partition state.
    Committed {
        in_sync: Vec<BrokerId>,
        leader_epoch: LeaderEpoch,
        partition_epoch: PartitionEpoch,
    },
    /// The change was not applied and never will be, because a member is ineligible or the
    /// controller did not attempt it.
    Rejected,
    /// The controller has newer partition state, so the leader must wait for a metadata update.
    AwaitMetadata,
    /// The change may or may not have been applied, so the leader must resend it.
    Unknown,
}

/// The committed ISR and the pending proposal, if any.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum IsrState {
    /// No proposal is pending.
    Committed(CommittedIsr),
    /// Adding the given broker has been proposed.
    PendingExpand(CommittedIsr, BrokerId, IsrProposal),
    /// Removing the given brokers has been proposed.
    PendingShrink(CommittedIsr, Vec<BrokerId>, IsrProposal),
}

impl IsrState {
    #[must_use]
    pub fn committed(&self) -> &CommittedIsr {
        match self {
            Self::Committed(isr) | Self::PendingExpand(isr, ..) | Self::PendingShrink(isr, ..) => {
                isr
            }
        }
    }

    #[must_use]
    pub fn proposal(&self) -> Option<&IsrProposal> {
        match self {
            Self::Committed(_) => None,
            Self::PendingExpand(_, _, proposal) | Self::PendingShrink(_, _, proposal) => {
                Some(proposal)
            }
        }
    }

    /// Returns whether `broker` is in the maximal ISR, which limits the high watermark.
    #[must_use]
    pub fn maximal_contains(&self, broker: BrokerId) -> bool {
        let proposed = matches!(self, Self::PendingExpand(_, joining, _) if *joining == broker);
        proposed || self.committed().contains(broker)
    }

    /// Returns the size of the maximal ISR.
    #[must_use]
    pub fn maximal_len(&self) -> usize {
        let joining = match self {
            Self::PendingExpand(isr, joining, _) => usize::from(!isr.contains(*joining)),
            Self::Committed(_) | Self::PendingShrink(..) => 0,
        };
        self.committed().members().len() + joining
    }
}
