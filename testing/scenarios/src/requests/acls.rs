//! ACLs, and the protocol's codes for their resource types and operations.

use protocol::messages::create_acls::AclCreation;

use super::Resource;

pub const ACL_TOPIC: i8 = 2;
pub const ACL_GROUP: i8 = 3;
pub const ACL_CLUSTER: Resource = (4, "kafka-cluster");

pub const ALL_OPERATIONS: i8 = 2;
pub const READ: i8 = 3;
pub const ALTER: i8 = 7;
pub const DESCRIBE: i8 = 8;
pub const CLUSTER_ACTION: i8 = 9;
pub const DESCRIBE_CONFIGS: i8 = 10;

const LITERAL: i8 = 3;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

/// Returns an ACL that allows an operation. Everything else on its resource is then denied.
pub fn allow_user(resource: Resource, principal: &str, operation: i8) -> AclCreation {
    AclCreation {
        resource_type: resource.0,
        resource_name: resource.1.into(),
        resource_pattern_type: LITERAL,
        principal: principal.into(),
        host: "*".into(),
        operation,
        permission_type: ALLOW,
    }
}

/// Like [`allow_user`], for all users on a host.
pub fn allow_host(resource: Resource, host: &str, operation: i8) -> AclCreation {
    AclCreation {
        host: host.into(),
        ..allow_user(resource, "User:*", operation)
    }
}

/// Returns an ACL for another user, which denies the test client access to the resource.
pub fn allow_other_user(resource: Resource) -> AclCreation {
    allow_user(resource, "User:other", ALL_OPERATIONS)
}

/// Returns ACLs that deny one operation to all users, and allow all other operations.
pub fn allow_all_except(resource: Resource, operation: i8) -> [AclCreation; 2] {
    let mut acls = [ALL_OPERATIONS, operation].map(|it| allow_user(resource, "User:*", it));
    acls[1].permission_type = DENY;
    acls
}
