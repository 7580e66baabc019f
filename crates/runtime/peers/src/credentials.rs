//! With what a node logs in at others.

use authentication::{Attempt, Credentials};
use environment::Role;

/// The credentials of a node for listeners with SASL; none where it connects to others.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeLogins {
    /// For the inter-broker listener.
    pub brokers: Option<Credentials>,
    /// For the listener of the controllers.
    pub controllers: Option<Credentials>,
}

impl NodeLogins {
    /// A login at a node in this role. `random` has to be unpredictable.
    #[must_use]
    pub fn begin(&self, role: Role, random: &[u8; 18]) -> Option<Attempt> {
        let credentials = match role {
            Role::Broker => &self.brokers,
            Role::Controller => &self.controllers,
        };
        let credentials = credentials.as_ref()?;
        Some(Attempt::new(credentials, authentication::nonce(random)))
    }
}
