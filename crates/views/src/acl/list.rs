//! Lists and filters ACLs.

use std::fmt;

use authorizer_core::{Operation, PatternType, Permission, ResourceType};
use client::Cluster;
use metadata::records::AccessControlEntryRecord;
use schemars::JsonSchema;
use serde::Serialize;

use super::syntax::{ResourceName, normalize_principal, to_kebab_case};
use crate::Failure;

/// A rule that allows or denies one operation.
#[derive(Clone, PartialEq, Debug, Serialize, JsonSchema)]
pub struct Acl {
    pub principal: String,
    /// `allow` or `deny`.
    pub permission: String,
    pub operation: String,
    /// The resource pattern, such as `cluster`, `topic:orders` or `group:billing- (prefixed)`.
    pub resource: String,
    /// The client address or range, or `*` for all hosts.
    pub host: String,
    #[serde(skip)]
    pub(super) entry: AccessControlEntryRecord,
}

/// Returns all ACLs, ordered by principal.
pub fn list(cluster: &mut Cluster) -> Result<Vec<Acl>, Failure> {
    let mut acls: Vec<Acl> = cluster.acls()?.into_iter().map(Acl::new).collect();
    acls.sort_by(|a, b| a.columns().cmp(&b.columns()));
    Ok(acls)
}

impl Acl {
    pub(super) fn new(entry: AccessControlEntryRecord) -> Self {
        let number = |number: i8| format!("unknown ({number})");
        let format_name =
            |name: Option<&'static str>, code: i8| name.map_or_else(|| number(code), to_kebab_case);
        let kind = ResourceType::from_number(entry.resource_type);
        let kind = format_name(kind.map(ResourceType::name), entry.resource_type);
        let is_prefixed = entry.pattern_type == PatternType::Prefixed.number();
        let resource = match kind.as_str() {
            "cluster" => kind,
            _ if is_prefixed => format!("{kind}:{} (prefixed)", entry.resource_name),
            _ => format!("{kind}:{}", entry.resource_name),
        };
        let permission = Permission::from_number(entry.permission_type);
        let operation = Operation::from_number(entry.operation);
        Self {
            principal: entry.principal.to_string(),
            permission: format_name(permission.map(Permission::name), entry.permission_type),
            operation: format_name(operation.map(Operation::name), entry.operation),
            resource,
            host: entry.host.to_string(),
            entry,
        }
    }

    /// Returns the principal, permission, operation, resource and host.
    pub fn columns(&self) -> [&str; 5] {
        [
            &self.principal,
            &self.permission,
            &self.operation,
            &self.resource,
            &self.host,
        ]
    }

    pub fn is_prefixed(&self) -> bool {
        self.entry.pattern_type == PatternType::Prefixed.number()
    }

    pub fn is_deny(&self) -> bool {
        self.entry.permission_type == Permission::Deny.number()
    }

    /// Returns the resource in the syntax of [`parse_resource`](super::parse_resource).
    pub fn resource_argument(&self) -> &str {
        let bare = self.resource.strip_suffix(" (prefixed)");
        bare.filter(|_| self.is_prefixed())
            .unwrap_or(&self.resource)
    }

    /// Returns whether this ACL names `principal` and applies to `resource`. `None` matches all.
    pub fn matches(&self, principal: Option<&str>, resource: Option<&ResourceName>) -> bool {
        principal.is_none_or(|principal| normalize_principal(principal) == self.principal)
            && resource.is_none_or(|resource| applies_to(&self.entry, resource))
    }
}

impl fmt::Display for Acl {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [principal, permission, operation, resource, host] = self.columns();
        write!(formatter, "{permission} {principal} {operation} {resource}")?;
        match host {
            "*" => Ok(()),
            _ => write!(formatter, " from {host}"),
        }
    }
}

fn applies_to(entry: &AccessControlEntryRecord, resource: &ResourceName) -> bool {
    let acl_name = &*entry.resource_name;
    let name_matches = match PatternType::from_number(entry.pattern_type) {
        Some(PatternType::Prefixed) => resource.name.starts_with(acl_name),
        _ => acl_name == "*" || acl_name == resource.name,
    };
    name_matches && entry.resource_type == resource.resource_type.number()
}
