//! Checks permissions for dry runs, and loads data that only affects a page's buttons and hints.

use std::time::Duration;

use client::{AclOperation, AuthorizedOperations, ClientError, Cluster};
use protocol::ErrorCode;

use crate::context::{Context, Freshness};

const OPERATIONS_AGE_MAX: Duration = Duration::from_secs(10);

/// A resource that ACLs protect.
pub(super) enum AclResource {
    Cluster,
    Topic(String),
    Group(String),
}

impl AclResource {
    fn label(&self) -> String {
        match self {
            Self::Cluster => "cluster".to_owned(),
            Self::Topic(name) => format!("topic {name}"),
            Self::Group(id) => format!("group {id}"),
        }
    }

    fn query(&self, cluster: &mut Cluster) -> Result<AuthorizedOperations, ClientError> {
        match self {
            Self::Cluster => cluster.cluster_operations(),
            Self::Topic(name) => cluster.topic_operations(name),
            Self::Group(id) => cluster.group_operations(id),
        }
    }

    /// Returns the cached authorized operations, or the empty set while they are unknown.
    pub(super) fn operations(self, context: &Context) -> AuthorizedOperations {
        let key = self.label();
        let query = move |cluster: &mut Cluster| Ok(self.query(cluster)?);
        let operations = ignore_age(context, || context.cached(&key, OPERATIONS_AGE_MAX, query));
        operations.map(|it| *it).unwrap_or_default()
    }

    /// Fails if ACLs would deny `operation`, for requests that have no validation mode.
    pub(super) fn require(
        &self,
        cluster: &mut Cluster,
        operation: AclOperation,
    ) -> Result<(), ClientError> {
        if self.query(cluster)?.allows(operation) {
            return Ok(());
        }
        let code = match self {
            Self::Cluster => ErrorCode::ClusterAuthorizationFailed,
            Self::Topic(_) => ErrorCode::TopicAuthorizationFailed,
            Self::Group(_) => ErrorCode::GroupAuthorizationFailed,
        };
        let message = format!("this requires the {operation:?} permission");
        Err(ClientError::rejected(
            self.label(),
            code.code(),
            Some(&message),
        ))
    }
}

/// Runs `load` without counting its cached results towards the age that the page shows.
pub(super) fn ignore_age<T>(context: &Context, load: impl FnOnce() -> T) -> T {
    let before = context.freshness.get();
    let result = load();
    let is_pending = context.freshness.get().is_pending;
    context.freshness.set(Freshness {
        is_pending,
        ..before
    });
    result
}
