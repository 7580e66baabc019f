//! The ACLs that histories create and delete.

use authorizer_core::{Operation, PatternType, Permission, Resource, ResourceType};
use codec::Frame;
use metadata::Image;
use metadata::records::AccessControlEntryRecord;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};

use super::PROTECTED_TOPIC;
use super::wire::encode;

/// The principal of clients in plans with authentication.
pub(crate) const CLIENT_PRINCIPAL: &str = "User:client";

/// Prefixes that match every topic except the ACL-protected one. A wildcard ACL would also match
/// that topic, which would make it impossible to revoke access.
const TOPIC_PREFIXES: [&str; 5] = ["t", "ledger", "compacted", "re", "__"];

/// An ACL that applies to all hosts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Acl {
    pub(crate) resource_type: ResourceType,
    pub(crate) name: &'static str,
    pattern: PatternType,
    pub(crate) principal: &'static str,
    operation: Operation,
    pub(crate) permission: Permission,
}

impl Acl {
    /// Allows everyone to write to the ACL-protected topic.
    pub(crate) const ALLOW_WRITE: Self = Self {
        resource_type: ResourceType::Topic,
        name: PROTECTED_TOPIC,
        pattern: PatternType::Literal,
        principal: "User:*",
        operation: Operation::Write,
        permission: Permission::Allow,
    };

    /// Overrides [`Acl::ALLOW_WRITE`], including the `Describe` permission that it implies.
    pub(crate) const DENY_ALL: Self = Self {
        operation: Operation::All,
        permission: Permission::Deny,
        ..Self::ALLOW_WRITE
    };

    /// A placeholder ACL. Without it, `allow.everyone.if.no.acl.found` would open the protected
    /// topic to everyone once its other ACLs are deleted.
    pub(crate) const PLACEHOLDER: Self = Self {
        principal: "User:somebody",
        operation: Operation::Read,
        ..Self::ALLOW_WRITE
    };

    /// Returns ACLs that restrict the brokers to `ClusterAction`. Once a resource has an ACL for
    /// the clients, `allow.everyone.if.no.acl.found` no longer grants the brokers access to it.
    pub(crate) fn broker_restrictions() -> Vec<Self> {
        let for_clients = |resource_type, name, pattern| Self {
            resource_type,
            name,
            pattern,
            principal: CLIENT_PRINCIPAL,
            operation: Operation::All,
            permission: Permission::Allow,
        };
        let literal = |resource_type, name| for_clients(resource_type, name, PatternType::Literal);
        let prefixed = |prefix| for_clients(ResourceType::Topic, prefix, PatternType::Prefixed);
        let cluster = literal(ResourceType::Cluster, Resource::CLUSTER.name);
        let mut acls = vec![
            Self {
                principal: "User:broker",
                operation: Operation::ClusterAction,
                ..cluster
            },
            cluster,
            literal(ResourceType::Group, "*"),
            literal(ResourceType::TransactionalId, "*"),
        ];
        acls.extend(TOPIC_PREFIXES.map(prefixed));
        acls
    }

    pub(crate) fn exists_in(self, image: &Image) -> bool {
        let entries = &image.security_and_quotas().access_control_entries;
        entries.values().any(|entry| self.matches(entry))
    }

    fn matches(self, entry: &AccessControlEntryRecord) -> bool {
        entry.resource_type == self.resource_type.number()
            && entry.resource_name.as_str() == self.name
            && entry.pattern_type == self.pattern.number()
            && entry.principal.as_str() == self.principal
            && entry.operation == self.operation.number()
            && entry.permission_type == self.permission.number()
    }
}

pub(super) fn create_request(acls: &[Acl]) -> Frame {
    let creations = acls.iter().map(|acl| AclCreation {
        resource_type: acl.resource_type.number(),
        resource_name: acl.name.into(),
        resource_pattern_type: acl.pattern.number(),
        principal: acl.principal.into(),
        host: "*".into(),
        operation: acl.operation.number(),
        permission_type: acl.permission.number(),
    });
    encode(&CreateAclsRequest {
        creations: creations.collect(),
    })
}

pub(super) fn delete_request(acl: &Acl) -> Frame {
    let filter = DeleteAclsFilter {
        resource_type_filter: acl.resource_type.number(),
        resource_name_filter: Some(acl.name.into()),
        pattern_type_filter: acl.pattern.number(),
        principal_filter: Some(acl.principal.into()),
        host_filter: Some("*".into()),
        operation: acl.operation.number(),
        permission_type: acl.permission.number(),
    };
    encode(&DeleteAclsRequest {
        filters: vec![filter],
    })
}
