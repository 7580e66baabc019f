//! Broker and controller registrations.

use std::collections::BTreeMap;
use std::sync::Arc;

use types::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, Offset};

/// A listener's security protocol, as Kafka's numeric ID.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct SecurityProtocol(pub i16);

impl SecurityProtocol {
    /// Neither encrypted nor authenticated.
    pub const PLAINTEXT: Self = Self(0);
    /// TLS.
    pub const SSL: Self = Self(1);
    /// SASL without encryption.
    pub const SASL_PLAINTEXT: Self = Self(2);
    /// SASL over TLS.
    pub const SASL_SSL: Self = Self(3);
}

/// The address of one of a node's listeners.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Endpoint {
    /// Listener name, unique within a node.
    pub name: Arc<str>,
    /// Advertised host name or IP address.
    pub host: Arc<str>,
    pub port: u16,
    pub security_protocol: SecurityProtocol,
}

/// The inclusive range of levels that a node supports for a feature.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FeatureRange {
    pub min: i16,
    pub max: i16,
}

impl FeatureRange {
    #[must_use]
    pub fn contains(self, level: i16) -> bool {
        self.min <= level && level <= self.max
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerRegistration {
    pub id: BrokerId,
    /// Identifies this registration. The broker includes it in its requests, and stale epochs are
    /// rejected (KIP-903).
    pub epoch: BrokerEpoch,
    /// Identifies the broker process that registered.
    pub incarnation_id: IncarnationId,
    pub rack: Option<Arc<str>>,
    /// Advertised endpoints. As in Kafka, the first is the inter-broker listener.
    pub endpoints: Vec<Endpoint>,
    /// Supported levels, by feature name.
    pub features: BTreeMap<Arc<str>, FeatureRange>,
    /// Whether the broker is out of service. A fenced broker cannot lead partitions or join an ISR.
    pub fenced: bool,
    /// Whether the broker is handing over its partitions before it shuts down (KIP-841).
    pub in_controlled_shutdown: bool,
    /// Online log directories. Empty if the registration predates directory IDs.
    pub log_dirs: Vec<DirectoryId>,
    /// Log directories that accept no new replicas. `None` until the broker reports them in a
    /// heartbeat.
    pub cordoned_log_dirs: Option<Vec<DirectoryId>>,
    /// Offset of the registration record. The broker is caught up once it has replayed this offset.
    /// In an image loaded from a snapshot, this is the snapshot's last offset, which is never lower
    /// than the real one.
    pub registered_at: Offset,
}

impl BrokerRegistration {
    /// Returns whether the broker may lead partitions and join ISRs, which requires it to be
    /// neither fenced nor in controlled shutdown.
    #[must_use]
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }

    /// Returns whether a replica in `directory` is available. Placeholder IDs, which mean that the
    /// directory is not known yet, count as online. [`LOST_DIRECTORY`] and
    /// [`INCOMPLETE_DIRECTORY`] count as offline.
    #[must_use]
    pub fn has_online_directory(&self, directory: DirectoryId) -> bool {
        if blocks_leadership(directory) {
            return false;
        }
        // A running broker has an online directory, so an empty list means that it does not report
        // IDs.
        directory.is_reserved() || self.log_dirs.is_empty() || self.log_dirs.contains(&directory)
    }

    #[must_use]
    pub fn endpoint(&self, name: &str) -> Option<&Endpoint> {
        self.endpoints
            .iter()
            .find(|endpoint| &*endpoint.name == name)
    }

    /// Returns the broker's `inter.broker.listener.name`.
    #[must_use]
    pub fn inter_broker_listener(&self) -> Option<&str> {
        self.endpoints.first().map(|endpoint| &*endpoint.name)
    }

    /// Returns the directory to record for a new replica: the broker's only directory, or a
    /// placeholder if it has several or reports none.
    #[must_use]
    pub fn default_directory(&self) -> DirectoryId {
        match self.log_dirs.as_slice() {
            [] => MIGRATING_DIRECTORY,
            [only] => *only,
            _ => UNASSIGNED_DIRECTORY,
        }
    }
}

/// Placeholder for a replica that was created before directories had IDs.
pub const MIGRATING_DIRECTORY: DirectoryId = DirectoryId::ZERO;
/// Placeholder until the broker reports which directory holds the replica.
pub const UNASSIGNED_DIRECTORY: DirectoryId = DirectoryId::from_u128(1);
/// Marks a replica whose directory no longer exists.
pub const LOST_DIRECTORY: DirectoryId = DirectoryId::from_u128(2);
/// Placeholder that a broker reports for a replica while it copies it from the leader again. No
/// broker has this directory, so the controller removes the replica from the ISR and the ELR, and
/// never elects it.
pub const INCOMPLETE_DIRECTORY: DirectoryId =
    DirectoryId::from_u128(u128::from_be_bytes(*b"incomplete-copy."));

/// Returns whether `directory` is a placeholder for a replica that must not be elected.
#[must_use]
pub fn blocks_leadership(directory: DirectoryId) -> bool {
    matches!(directory, LOST_DIRECTORY | INCOMPLETE_DIRECTORY)
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerRegistration {
    pub id: BrokerId,
    /// Identifies the controller process that registered.
    pub incarnation_id: IncarnationId,
    pub endpoints: Vec<Endpoint>,
    /// Supported levels, by feature name.
    pub features: BTreeMap<Arc<str>, FeatureRange>,
}
