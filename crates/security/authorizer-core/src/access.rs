//! Permission checks for a single requester.

use metadata::AccessControl;

use crate::authorizer::Authorizer;
use crate::requester::{CheckedRequest, Requester};
use crate::resource::{Operation, Resource, ResourceType};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Denied;

/// A requester's permissions under the ACLs of one metadata image.
#[derive(Clone, Copy, Debug)]
pub struct Access<'a> {
    entries: &'a AccessControl,
    /// `None` if the requester needs no permissions.
    check_context: Option<(Authorizer<'a>, &'a CheckedRequest)>,
}

impl<'a> Access<'a> {
    /// Creates an `Access` that allows everything.
    #[must_use]
    pub fn trusted(entries: &'a AccessControl) -> Self {
        let checked = None;
        Self {
            entries,
            check_context: checked,
        }
    }

    /// Creates the `Access` of `requester`.
    ///
    /// # Panics
    /// Panics if the requester needs permissions but `authorizer` is `None`.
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
        Self {
            entries,
            check_context: checked,
        }
    }

    /// Authorizes an operation that the client requested. A denial is recorded once per request and
    /// resource.
    pub fn check(self, operation: Operation, resource: Resource<'_>) -> Result<(), Denied> {
        let Some((authorizer, request)) = self.check_context else {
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

    /// Returns whether the requester has a permission, without recording a denial, like Kafka's
    /// `logIfDenied = false`.
    ///
    /// Use this method to filter a response or to try an alternative permission. To reject a
    /// request, use [`Access::check`].
    #[must_use]
    pub fn may(self, operation: Operation, resource: Resource<'_>) -> bool {
        self.check_context.is_none_or(|(authorizer, request)| {
            let client = &request.origin.client;
            let decision = authorizer.decide(self.entries, client, operation, resource);
            decision.is_allowed
        })
    }

    /// Returns whether `operation` is allowed on at least one resource of a type.
    #[must_use]
    pub fn may_any(self, operation: Operation, resource_type: ResourceType) -> bool {
        self.check_context.is_none_or(|(authorizer, request)| {
            authorizer.allows_any(
                self.entries,
                &request.origin.client,
                operation,
                resource_type,
            )
        })
    }

    /// Returns the allowed operations on a resource as a bit set, indexed by Kafka's operation
    /// codes.
    #[must_use]
    pub fn authorized_operations(self, resource: Resource<'_>) -> i32 {
        let operations = resource.resource_type.operations().iter();
        let allowed = operations.filter(|operation| self.may(**operation, resource));
        allowed.fold(0, |bits, operation| bits | 1 << operation.number())
    }

    /// Returns [`Access::authorized_operations`] for the cluster, or 0 without permission to
    /// describe it.
    #[must_use]
    pub fn cluster_operations(self) -> i32 {
        match self.may(Operation::Describe, Resource::CLUSTER) {
            true => self.authorized_operations(Resource::CLUSTER),
            false => 0,
        }
    }
}
