//! Checks permissions for dry runs, and loads data that only affects a page's buttons and hints.

use client::{AclOperation, ClientError, Cluster};
use protocol::ErrorCode;

use crate::context::{Context, Freshness};
use crate::error::Error;

/// Fails a dry run that ACLs would deny, for group requests that have no validation mode.
pub(super) fn require_on_group(
    cluster: &mut Cluster,
    group: &str,
    operation: AclOperation,
) -> Result<(), Error> {
    match cluster.group_operations(group)?.allows(operation) {
        true => Ok(()),
        false => Err(denial(
            &format!("group {group}"),
            operation,
            ErrorCode::GroupAuthorizationFailed,
        )),
    }
}

/// Like [`require_on_group`], for an operation on the cluster.
pub(super) fn require_on_cluster(
    cluster: &mut Cluster,
    operation: AclOperation,
) -> Result<(), Error> {
    match cluster.cluster_operations()?.allows(operation) {
        true => Ok(()),
        false => Err(denial(
            "cluster",
            operation,
            ErrorCode::ClusterAuthorizationFailed,
        )),
    }
}

fn denial(resource: &str, operation: AclOperation, code: ErrorCode) -> Error {
    let message = format!("this change requires the {operation:?} permission");
    ClientError::rejected(resource, code.code(), Some(&message)).into()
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
