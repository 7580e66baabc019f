//! The parts of the cluster metadata that a replica needs.

use types::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch};

/// Whether the leader is still recovering from an unclean election (KIP-704).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum LeaderRecovery {
    #[default]
    Recovered,
    /// The leader was elected uncleanly and has not reported recovery yet. Records may be lost.
    Recovering,
}

/// Why a replica cannot lead.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Impairment {
    /// It has reported a disk problem.
    Withdrawn,
    /// It is copying the log again. The controller does not admit it to the ISR.
    Incomplete,
    /// Its log directory is offline in this broker epoch. The controller does not admit it to the
    /// ISR.
    Offline(BrokerEpoch),
}

/// The committed metadata of a partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Assignment {
    /// All replicas, in order of leader preference.
    pub replicas: Vec<BrokerId>,
    pub adding_replicas: Vec<BrokerId>,
    /// Replicas that are temporarily ineligible for leadership.
    pub impaired: Vec<(BrokerId, Impairment)>,
    pub in_sync: Vec<BrokerId>,
    /// The ELR: replicas outside the ISR that the controller can elect cleanly (KIP-966).
    pub eligible_leaders: Vec<BrokerId>,
    /// `None` while the partition has no leader.
    pub leader: Option<BrokerId>,
    /// Incremented on every leader election.
    pub leader_epoch: LeaderEpoch,
    /// Incremented on every change to the partition.
    pub partition_epoch: PartitionEpoch,
    /// Set to `Recovering` by an unclean election.
    pub recovery: LeaderRecovery,
}

/// The leader's view of the other brokers, based on the metadata that it has applied.
pub trait BrokerView {
    /// Returns the broker's epoch if it is eligible for the ISR, which means registered, not fenced
    /// and not shutting down (KIP-841).
    fn eligible_epoch(&self, broker: BrokerId) -> Option<BrokerEpoch>;
}

impl<F: Fn(BrokerId) -> Option<BrokerEpoch>> BrokerView for F {
    fn eligible_epoch(&self, broker: BrokerId) -> Option<BrokerEpoch> {
        self(broker)
    }
}
