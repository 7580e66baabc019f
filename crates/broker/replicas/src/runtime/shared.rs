//! What every part of a broker uses and none owns.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use environment::{Endpoint, Entropy, Lane, Role};
use metadata::Image;
use replica_core::BrokerView;
use settings::BrokerConfig;
use types::{BrokerEpoch, BrokerId, Uuid};

use crate::monitoring::counters::Counters;
use crate::runtime::calls::Target;
use crate::runtime::controllers::Controllers;
use crate::runtime::deadlines::Deadlines;
use crate::runtime::sync::Swap;

/// One for each broker. No part sees another part through it.
pub struct Shared {
    /// This broker's node id.
    pub id: BrokerId,
    /// The settings of its file.
    pub config: Arc<BrokerConfig>,
    /// None while the log directories are new, and the controllers have not said which cluster this is.
    pub cluster_id: OnceLock<String>,
    /// For ids that nobody may guess or repeat.
    pub entropy: Arc<dyn Entropy>,
    /// The metadata that hold now.
    pub image: Swap<Image>,
    /// Whom requests to the active controller go to.
    pub controllers: Controllers,
    /// All that is due at a time.
    pub deadlines: Deadlines,
    /// All that is counted.
    pub counters: Counters,
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

impl Shared {
    /// The cluster, once it is known.
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.get().map(String::as_str)
    }

    /// A fresh random id, none of those that Kafka reserves.
    pub fn random_id(&self) -> Uuid {
        Uuid::random(|id| self.entropy.fill(id))
    }

    /// Another broker, or this one, as where a request between brokers goes; none while it is not registered.
    pub fn broker_target(
        &self,
        image: &Image,
        broker: BrokerId,
        lane: Lane,
        patience: Duration,
    ) -> Option<Target> {
        Some(Target {
            node: broker,
            endpoint: self.replication_endpoint(image, broker)?,
            role: Role::Broker,
            lane,
            patience,
        })
    }

    /// Where another broker listens for brokers.
    pub(crate) fn replication_endpoint(&self, image: &Image, broker: BrokerId) -> Option<Endpoint> {
        let registered = image.broker(broker)?;
        let endpoint = registered.endpoint(&self.config.inter_broker_listener_name)?;
        Some(Endpoint {
            host: endpoint.host.to_string(),
            port: endpoint.port,
        })
    }
}

/// What a leader knows of the other brokers, from one image.
pub struct ImageView<'a>(pub &'a Image);

impl BrokerView for ImageView<'_> {
    fn eligible(&self, broker: BrokerId) -> Option<BrokerEpoch> {
        self.0
            .broker(broker)
            .filter(|known| known.is_active())
            .map(|known| known.epoch)
    }
}
