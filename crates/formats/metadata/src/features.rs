//! The feature levels that this release supports.

use std::fmt;

use types::BrokerId;

use crate::image::Image;
use crate::image::brokers::FeatureRange;
use crate::image::{ELIGIBLE_LEADER_REPLICAS_VERSION, METADATA_VERSION};
use crate::level::MetadataVersion;

/// The feature that enables the consumer group protocol (KIP-848).
pub const GROUP_VERSION: &str = "group.version";

/// The feature that enables share groups (KIP-932), and at level 2 their dead-letter topics.
pub const SHARE_VERSION: &str = "share.version";

/// The feature that enables streams groups (KIP-1071).
pub const STREAMS_VERSION: &str = "streams.version";

/// The feature that enables dynamic quorum membership.
pub const KRAFT_VERSION: &str = "kraft.version";

/// The feature that selects the transaction record format and controls whether each transaction
/// bumps the producer epoch.
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// Returns each feature's name and supported levels, which a broker registers and advertises to
/// clients.
pub fn supported_features() -> impl Iterator<Item = (&'static str, FeatureRange)> {
    [
        (ELIGIBLE_LEADER_REPLICAS_VERSION, 0, 1),
        (GROUP_VERSION, 0, 1),
        (KRAFT_VERSION, 0, 1),
        (
            METADATA_VERSION,
            MetadataVersion::OLDEST.0,
            MetadataVersion::LATEST.0,
        ),
        (SHARE_VERSION, 0, 2),
        (STREAMS_VERSION, 0, 1),
        (TRANSACTION_VERSION, 0, 2),
    ]
    .into_iter()
    .map(|(name, min, max)| (name, FeatureRange { min, max }))
}

impl Image {
    /// Returns the finalized level of `transaction.version`. Transactions also work at level 0.
    ///
    /// Fails with the ID of the first registered broker that does not support transactions, because
    /// that broker could neither coordinate one nor write its markers.
    pub fn transaction_version(&self) -> Result<i16, BrokerId> {
        match self.first_broker_without(TRANSACTION_VERSION) {
            Some(broker) => Err(broker),
            None => Ok(self.feature_level(TRANSACTION_VERSION)),
        }
    }

    /// Checks that clients may use the consumer group protocol (KIP-848). Every registered broker
    /// must support it, because any of them can become a group's coordinator.
    pub fn check_consumer_protocol(&self) -> Result<(), ConsumerProtocolUnavailable> {
        if let Some(broker) = self.first_broker_without(GROUP_VERSION) {
            return Err(ConsumerProtocolUnavailable::UnsupportedBroker(broker));
        }
        match self.feature_level(GROUP_VERSION) {
            0 => Err(ConsumerProtocolUnavailable::Disabled),
            _ => Ok(()),
        }
    }

    /// Fails with a message for the client unless share groups are enabled.
    pub fn check_share_groups(&self) -> Result<(), &'static str> {
        match self.feature_level(SHARE_VERSION) {
            0 => Err(
                "Share groups are disabled on this cluster. Enable them with `highwater \
                      cluster features upgrade share.version=2`.",
            ),
            _ => Ok(()),
        }
    }

    /// Fails with a message for the client unless streams groups are enabled.
    pub fn check_streams_groups(&self) -> Result<(), &'static str> {
        match self.feature_level(STREAMS_VERSION) {
            0 => Err(
                "Streams groups are disabled on this cluster. Enable them with `highwater \
                      cluster features upgrade streams.version=1`, or set \
                      group.protocol=classic in the application.",
            ),
            _ => Ok(()),
        }
    }

    /// Returns the first registered broker that cannot enable `feature`.
    fn first_broker_without(&self, feature: &str) -> Option<BrokerId> {
        let unsupported = self.brokers().values().find(|broker| {
            let range = broker.features.get(feature);
            range.is_none_or(|range| range.max == 0)
        });
        unsupported.map(|broker| broker.id)
    }
}

/// The reason why a cluster does not offer the consumer group protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConsumerProtocolUnavailable {
    /// The finalized `group.version` is 0.
    Disabled,
    /// This registered broker does not support `group.version` 1.
    UnsupportedBroker(BrokerId),
}

impl fmt::Display for ConsumerProtocolUnavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Disabled => write!(
                f,
                "The consumer group protocol is disabled on this cluster. Enable it with \
                 `highwater cluster features upgrade {GROUP_VERSION}=1`, or set \
                 group.protocol=classic in the client."
            ),
            Self::UnsupportedBroker(broker) => write!(
                f,
                "Broker {broker} does not support the consumer group protocol. Upgrade that \
                 broker, or set group.protocol=classic in the client."
            ),
        }
    }
}

impl std::error::Error for ConsumerProtocolUnavailable {}
