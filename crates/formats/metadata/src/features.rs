//! Features: what this software supports.

use types::BrokerId;

use crate::image::Image;
use crate::image::brokers::FeatureRange;
use crate::image::{ELIGIBLE_LEADER_REPLICAS_VERSION, METADATA_VERSION};
use crate::level::Level;

/// The feature that says how transactions are recorded, and whether their producers' epochs rise.
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// Every feature by name, with the levels that a broker of this software works at: what it
/// registers and tells clients. A feature that is supported at zero only is known and off: clients
/// do not try what it would bring.
pub fn supported_features() -> impl Iterator<Item = (&'static str, FeatureRange)> {
    [
        (ELIGIBLE_LEADER_REPLICAS_VERSION, 0, 1),
        ("group.version", 0, 0),
        ("kraft.version", 0, 1),
        (METADATA_VERSION, Level::OLDEST.0, Level::LATEST.0),
        ("share.version", 0, 0),
        ("streams.version", 0, 0),
        (TRANSACTION_VERSION, 0, 2),
    ]
    .into_iter()
    .map(|(name, min, max)| (name, FeatureRange { min, max }))
}

impl Image {
    /// The finalized level of `transaction.version`, with which transactions work at zero, too.
    ///
    /// # Errors
    /// The first registered broker that has no transactions: it could neither coordinate one nor end it in its partitions.
    pub fn transaction_version(&self) -> Result<i16, BrokerId> {
        let mut brokers = self.brokers().values();
        let has_none = brokers.find(|broker| {
            let range = broker.features.get(TRANSACTION_VERSION);
            range.is_none_or(|range| range.max == 0)
        });
        match has_none {
            Some(broker) => Err(broker.id),
            None => Ok(self.feature_level(TRANSACTION_VERSION)),
        }
    }
}
