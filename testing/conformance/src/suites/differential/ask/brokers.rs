//! Requests about brokers: their directories, the quorum, what has settings, and logins.

use kafka_protocol::messages::ApiKey;

use super::Place;

/// One request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum BrokerAsk {
    /// Describes the directories of a broker, with some partitions; without any, with all.
    Directories(Option<Vec<Place>>),
    /// Moves replicas to a directory that no broker has.
    Move(Vec<Place>),
    /// Describes the quorum of a partition of this topic: only that of the metadata has one.
    Quorum(&'static str, i32),
    /// Forgets a broker that is not there.
    Unregister(i32),
    /// Changes a feature to a level that it cannot have.
    Feature(&'static str, i16),
    /// Lists what has settings, by kinds as the protocol numbers them; without any, all kinds.
    Resources(Vec<i8>),
    /// Names a mechanism to log in with.
    Mechanism(&'static str),
    /// Sends what a mechanism asks for.
    Login,
    /// Takes part in a group of consumers whose members the broker assigns.
    ConsumerMember,
    /// Takes part in a share group.
    ShareMember,
}

impl BrokerAsk {
    /// The key of the request.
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
