//! Requests about brokers: log directories, the metadata quorum, features, config resources and
//! SASL.

use kafka_protocol::messages::ApiKey;

use super::PartitionRef;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum BrokerRequest {
    /// Describes the given partitions, or all if `None`.
    DescribeLogDirs(Option<Vec<PartitionRef>>),
    /// Moves replicas to a log directory that does not exist.
    AlterLogDirs(Vec<PartitionRef>),
    /// Describes the quorum of a topic partition. Only the metadata partition has one.
    DescribeQuorum(&'static str, i32),
    /// Unregisters a broker that does not exist.
    Unregister(i32),
    /// Sets a feature to an unsupported level.
    UpdateFeature(&'static str, i16),
    /// Lists the resources with these type codes, or all if empty.
    ListConfigResources(Vec<i8>),
    SaslHandshake(&'static str),
    SaslAuthenticate,
    /// A heartbeat of the KIP-848 consumer protocol.
    ConsumerGroupHeartbeat,
}

impl BrokerRequest {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::DescribeLogDirs(_) => ApiKey::DescribeLogDirs,
            Self::AlterLogDirs(_) => ApiKey::AlterReplicaLogDirs,
            Self::DescribeQuorum(..) => ApiKey::DescribeQuorum,
            Self::Unregister(_) => ApiKey::UnregisterBroker,
            Self::UpdateFeature(..) => ApiKey::UpdateFeatures,
            Self::ListConfigResources(_) => ApiKey::ListConfigResources,
            Self::SaslHandshake(_) => ApiKey::SaslHandshake,
            Self::SaslAuthenticate => ApiKey::SaslAuthenticate,
            Self::ConsumerGroupHeartbeat => ApiKey::ConsumerGroupHeartbeat,
        }
    }
}
