//! The feature levels that this release supports.

use types::BrokerId;

use crate::image::Image;
use crate::image::brokers::FeatureRange;
use crate::image::{ELIGIBLE_LEADER_REPLICAS_VERSION, METADATA_VERSION};
use crate::level::MetadataVersion;

/// The feature that selects the transaction record format and controls whether each transaction
/// bumps the producer epoch.
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// Returns each feature's name and supported levels, which a broker registers and advertises to
/// clients. A feature that supports only level 0 is known but disabled, so clients do not try to
/// use it.
pub fn supported_features() -> impl Iterator<Item = (&'static str, FeatureRange)> {
    [
        (ELIGIBLE_LEADER_REPLICAS_VERSION, 0, 1),
        ("group.version", 0, 0),
        ("kraft.version", 0, 1),
        (
            METADATA_VERSION,
            MetadataVersion::OLDEST.0,
            MetadataVersion::LATEST.0,
        ),
        ("share.version", 0, 0),
        ("streams.version", 0, 0),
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
        let mut brokers = self.brokers().values();
        let unsupported = brokers.find(|broker| {
            let range = broker.features.get(TRANSACTION_VERSION);
            range.is_none_or(|range| range.max == 0)
        });
        match unsupported {
            Some(broker) => Err(broker.id),
            None => Ok(self.feature_level(TRANSACTION_VERSION)),
        }
    }
}
