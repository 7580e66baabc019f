//! State shared by all parts of a broker.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use environment::{Endpoint, Entropy, Lane, Role};
use metadata::Image;
use partition_log::ClusterClock;
use protocol::Text;
use replica_core::BrokerView;
use settings::BrokerConfig;
use timeline::Timeline;
use types::{BrokerEpoch, BrokerId, Uuid};

use crate::monitoring::counters::Counters;
use crate::runtime::agreed_retention::SurveyedRetention;
use crate::runtime::calls::Target;
use crate::runtime::controllers::Controllers;
use crate::runtime::deadlines::Deadlines;
use crate::runtime::metadata_age::MetadataAge;
use crate::runtime::settings_digest::SettingsDigest;
use crate::runtime::sync::Swap;

/// The services that all components of a broker use. Components cannot reach each other through it.
pub struct Shared {
    pub id: BrokerId,
    /// The static configuration. See [`Self::live_config`] for the dynamic overrides.
    pub config: Arc<BrokerConfig>,
    /// The text of the [`settings::RetentionDefaults`] in `config`.
    pub retention_defaults: Text,
    /// Applies while the metadata has no agreed retention defaults.
    pub surveyed_retention: Swap<SurveyedRetention>,
    /// Unset while the log directories are new and no controller has reported the cluster ID.
    pub cluster_id: OnceLock<String>,
    /// The ID of the first log directory. It tells this broker's metadata fetches from those of a
    /// voter that has the same node ID by mistake.
    pub directory_id: Uuid,
    /// Randomness for IDs that must be unique and unpredictable.
    pub entropy: Arc<dyn Entropy>,
    pub image: Swap<Image>,
    pub metadata_age: Arc<MetadataAge>,
    pub settings_digest: SettingsDigest,
    pub controllers: Controllers,
    pub clock: ClusterClock,
    pub deadlines: Deadlines,
    pub counters: Counters,
    pub timeline: Arc<Timeline>,
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

impl Shared {
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.get().map(String::as_str)
    }

    /// Returns a random ID that is not one of Kafka's reserved values.
    pub fn random_id(&self) -> Uuid {
        Uuid::random(|id| self.entropy.fill(id))
    }

    /// Returns the target for an inter-broker request to `broker`, which may be this one. Returns
    /// `None` if it is not registered.
    pub fn broker_target(
        &self,
        image: &Image,
        broker: BrokerId,
        lane: Lane,
        timeout: Duration,
    ) -> Option<Target> {
        Some(Target {
            node: broker,
            endpoint: self.replication_endpoint(image, broker)?,
            role: Role::Broker,
            lane,
            timeout,
        })
    }

    /// Returns the endpoint of a broker's inter-broker listener.
    pub(crate) fn replication_endpoint(&self, image: &Image, broker: BrokerId) -> Option<Endpoint> {
        let registered = image.broker(broker)?;
        let endpoint = registered.endpoint(&self.config.inter_broker_listener_name)?;
        Some(Endpoint {
            host: endpoint.host.to_string(),
            port: endpoint.port,
        })
    }
}

/// A [`BrokerView`] backed by a metadata image.
pub struct ImageView<'a>(pub &'a Image);

impl BrokerView for ImageView<'_> {
    fn eligible_epoch(&self, broker: BrokerId) -> Option<BrokerEpoch> {
        self.0
            .broker(broker)
            .filter(|registration| registration.is_active())
            .map(|registration| registration.epoch)
    }
}
