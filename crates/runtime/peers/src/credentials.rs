//! The credentials with which a node authenticates to other nodes.

use authentication::{Credentials, SaslClient};
use environment::Role;

/// A node's SASL credentials for outgoing connections. `None` if the listener does not use SASL.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeCredentials {
    /// For the inter-broker listener.
    pub brokers: Option<Credentials>,
    /// For the controller listener.
    pub controllers: Option<Credentials>,
}

impl NodeCredentials {
    /// Starts a SASL exchange with a peer in `role`. `random` must be unpredictable.
    #[must_use]
    pub fn sasl_client(&self, role: Role, random: &[u8; 18]) -> Option<SaslClient> {
        let credentials = match role {
            Role::Broker => &self.brokers,
            Role::Controller => &self.controllers,
        };
        let credentials = credentials.as_ref()?;
        Some(SaslClient::new(credentials, authentication::nonce(random)))
    }
}
