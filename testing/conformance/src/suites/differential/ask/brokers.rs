//! Requests about brokers: log directories, the metadata quorum, features, config resources and
//! SASL.

use kafka_protocol::messages::ApiKey;

use super::Place;

#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME BrokerAsk BrokerRequest
pub(crate) enum BrokerAsk {
    /// Describes the given partitions, or all if `None`.
    // RENAME Directories DescribeLogDirs
    Directories(Option<Vec<Place>>),
    /// Moves replicas to a log directory that does not exist.
    // RENAME Move AlterLogDirs
    Move(Vec<Place>),
    /// Describes the quorum of a topic partition. Only the metadata partition has one.
    // RENAME Quorum DescribeQuorum
    Quorum(&'static str, i32),
    /// Unregisters a broker that does not exist.
    Unregister(i32),
    /// Sets a feature to an unsupported level.
    // RENAME Feature UpdateFeature
    Feature(&'static str, i16),
    /// Lists the resources with these type codes, or all if empty.
    // RENAME Resources ListConfigResources
    Resources(Vec<i8>),
    // RENAME Mechanism SaslHandshake
    Mechanism(&'static str),
    // RENAME Login SaslAuthenticate
    Login,
    /// A heartbeat of the KIP-848 consumer protocol.
    // RENAME ConsumerMember ConsumerGroupHeartbeat
    ConsumerMember,
    // RENAME ShareMember ShareGroupHeartbeat
    ShareMember,
}

impl BrokerAsk {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::Directories(_) => ApiKey::DescribeLogDirs,
            Self::Move(_) => ApiKey::AlterReplicaLogDirs,
            Self::Quorum(..) => ApiKey::DescribeQuorum,
            Self::Unregister(_) => ApiKey::UnregisterBroker,
            Self::Feature(..) => ApiKey::UpdateFeatures,
            Self::Resources(_) => ApiKey::ListConfigResources,
            Self::Mechanism(_) => ApiKey::SaslHandshake,
            Self::Login => ApiKey::SaslAuthenticate,
            Self::ConsumerMember => ApiKey::ConsumerGroupHeartbeat,
            Self::ShareMember => ApiKey::ShareGroupHeartbeat,
        }
    }
}
