//! What one requester may do.

use metadata::AccessControl;

use crate::authorizer::Authorizer;
use crate::requester::{CheckedRequest, Requester};
use crate::resource::{Operation, Resource, ResourceType};

/// The authorizer denied an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Denied;

/// What one requester may do, by the entries of one image.
#[derive(Clone, Copy, Debug)]
pub struct Access<'a> {
    entries: &'a AccessControl,
    /// None where no permission is needed.
    checked: Option<(Authorizer<'a>, &'a CheckedRequest)>,
}

impl<'a> Access<'a> {
    /// For who needs no permission.
    #[must_use]
    pub fn trusted(entries: &'a AccessControl) -> Self {
        let checked = None;
        Self { entries, checked }
    }

    /// For a requester, whom a node with this authorizer has made.
    ///
    /// # Panics
    /// When a client is to be checked and there is no authorizer.
    #[must_use]
    pub fn new(
        authorizer: Option<Authorizer<'a>>,
        requester: &'a Requester,
        entries: &'a AccessControl,
    ) -> Self {
        let checked = match (requester, authorizer) {
            (Requester::Trusted, _) => None,
            (Requester::Client(request), Some(authorizer)) => Some((authorizer, request)),
            (Requester::Client(_), None) => panic!("a client is checked without an authorizer"),
        };
        Self { entries, checked }
    }

    /// Authorizes an operation that the client requested. A denial is recorded, once per request and resource.
    ///
    /// # Errors
    /// Returns [`Denied`] if the requester lacks the permission.
    pub fn check(self, operation: Operation, resource: Resource<'_>) -> Result<(), Denied> {
        let Some((authorizer, request)) = self.checked else {
            return Ok(());
        };
        let origin = &request.origin;
        let decision = authorizer.decide(self.entries, &origin.client, operation, resource);
        if decision.is_allowed {
            return Ok(());
        }
        if request.insert_denial(operation, resource) {
            origin.record_denial(operation, resource, decision.rule);
        }
        Err(Denied)
    }

    /// Returns whether the requester has a permission, without recording a denial, like Kafka's `logIfDenied = false`.
    ///
    /// Use it to filter a response or to try an alternative permission. To reject a request, use [`Access::check`].
    #[must_use]
    pub fn may(self, operation: Operation, resource: Resource<'_>) -> bool {
        self.checked.is_none_or(|(authorizer, request)| {
            let client = &request.origin.client;
            let decision = authorizer.decide(self.entries, client, operation, resource);
            decision.is_allowed
        })
    }

    /// Whether the requester may do something with at least one resource of a type.
    #[must_use]
    pub fn may_any(self, operation: Operation, resource_type: ResourceType) -> bool {
        self.checked.is_none_or(|(authorizer, request)| {
            authorizer.allows_any(
                self.entries,
                &request.origin.client,
                operation,
                resource_type,
            )
        })
    }

    /// What the requester may do with a resource, as a set of bits: bit n stands for the operation that Kafka numbers n.
    #[must_use]
    pub fn operations(self, resource: Resource<'_>) -> i32 {
        let operations = resource.resource_type.operations().iter();
        let allowed = operations.filter(|operation| self.may(**operation, resource));
        allowed.fold(0, |bits, operation| bits | 1 << operation.number())
    }

    /// As [`Access::operations`] of the cluster, which shows none to who may not describe it.
    #[must_use]
    pub fn cluster_operations(self) -> i32 {
        match self.may(Operation::Describe, Resource::CLUSTER) {
            true => self.operations(Resource::CLUSTER),
            false => 0,
        }
    }
}
