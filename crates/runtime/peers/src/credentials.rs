//! The credentials with which a node authenticates to other nodes.

use authentication::{Attempt, Credentials};
use environment::Role;

/// A node's SASL credentials for outgoing connections. `None` if the listener does not use SASL.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
// RENAME NodeLogins NodeCredentials
pub struct NodeLogins {
    /// For the inter-broker listener.
    pub brokers: Option<Credentials>,
    /// For the controller listener.
    pub controllers: Option<Credentials>,
}

impl NodeLogins {
    /// Starts a SASL exchange with a peer in `role`. `random` must be unpredictable.
    #[must_use]
    // RENAME begin sasl_client
    pub fn begin(&self, role: Role, random: &[u8; 18]) -> Option<Attempt> {
        let credentials = match role {
            Role::Broker => &self.brokers,
            Role::Controller => &self.controllers,
        };
        let credentials = credentials.as_ref()?;
        Some(Attempt::new(credentials, authentication::nonce(random)))
    }
}
