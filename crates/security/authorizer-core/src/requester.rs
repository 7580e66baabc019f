//! The sender of a request.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use types::Principal;

use crate::resource::{Operation, Resource, ResourceType};

/// An authenticated client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Client {
    pub principal: Arc<Principal>,
    /// The client's IP address.
    pub host: Arc<str>,
}

/// The client and the request that a denial or a change is attributed to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Origin {
    pub client: Client,
    /// The name of the API, such as `DeleteTopics`.
    pub request: &'static str,
}

impl Origin {
    #[must_use]
    pub fn new(principal: &Arc<Principal>, host: &Arc<str>, request: &'static str) -> Self {
        let client = Client {
            principal: Arc::clone(principal),
            host: Arc::clone(host),
        };
        Self { client, request }
    }
}

/// The sender of one request, as the authorizer sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Requester {
    /// Needs no permission: there is no authorizer, or the node sent the request to itself.
    Trusted,
    /// Needs permissions.
    Client(CheckedRequest),
}

impl Requester {
    /// Creates a requester that needs permissions.
    #[must_use]
    pub fn client(origin: Origin) -> Self {
        let denied = RefCell::default();
        Self::Client(CheckedRequest { origin, denied })
    }
}

/// A request that is subject to authorization.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckedRequest {
    pub origin: Origin,
    /// The denials recorded so far, to avoid duplicates. Handlers check a topic once per partition,
    /// and again when a delayed request resumes.
    denied: RefCell<BTreeSet<(Operation, ResourceType, String)>>,
}

impl CheckedRequest {
    /// Remembers a denial, and returns whether it is the first of its kind in this request.
    pub(crate) fn insert_denial(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let denial = (operation, resource.resource_type, resource.name.to_owned());
        self.denied.borrow_mut().insert(denial)
    }
}
