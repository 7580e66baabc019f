//! Who asks.

use std::sync::Arc;

use types::Principal;

/// Somebody who needs permissions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Client {
    /// As who it logged in.
    pub principal: Arc<Principal>,
    /// The address that it comes from.
    pub host: Arc<str>,
}

/// The principal that sent a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Requester {
    /// It needs no permission: there is no authorizer, or the node asks itself.
    Trusted,
    /// It needs permissions.
    Client(Client),
}
