//! The broker lifecycle: registration, heartbeats, controlled shutdown and fencing.

pub(crate) mod controllers;
pub(crate) mod directories;
mod directory_age;
pub(crate) mod fence;
pub(crate) mod heartbeat;
pub(crate) mod register;
pub(crate) mod retention;
pub(crate) mod unregister;

use std::fmt;
use std::sync::Arc;

use metadata::{BrokerRegistration, Image};
use types::{BrokerEpoch, BrokerId};

/// The request's broker epoch does not match the current registration (KIP-903).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StaleBrokerEpoch {
    pub broker: BrokerId,
    /// The epoch in the request.
    pub given: BrokerEpoch,
    /// The current epoch, or `None` if the broker is not registered.
    pub registered: Option<BrokerEpoch>,
}

impl fmt::Display for StaleBrokerEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.registered {
            None => write!(
                f,
                "No broker registration found for broker id {}",
                self.broker
            ),
            Some(epoch) => write!(
                f,
                "Expected broker epoch {epoch}, but got broker epoch {}",
                self.given
            ),
        }
    }
}

impl std::error::Error for StaleBrokerEpoch {}

/// Returns the broker's registration, or fails if it is not registered with the `given` epoch.
pub fn check_broker_epoch(
    image: &Image,
    broker: BrokerId,
    given: BrokerEpoch,
) -> Result<&Arc<BrokerRegistration>, StaleBrokerEpoch> {
    let registration = image.broker(broker);
    match registration {
        Some(registration) if registration.epoch == given => Ok(registration),
        other => Err(StaleBrokerEpoch {
            broker,
            given,
            registered: other.map(|other| other.epoch),
        }),
    }
}
