//! Determines whether an operation is allowed, and which rule decides it.

use std::collections::BTreeSet;
use std::sync::Arc;

use authorizer_core::{Authorizer, Client, Operation, Resource, Rule};
use client::{Cluster, Resource as ConfigResource};
use metadata::records::AccessControlEntryRecord;
use metadata::{Image, Record, replay};
use schemars::JsonSchema;
use serde::Serialize;
use types::{ControllerEpoch, Offset, Principal, Uuid};

use super::Acl;
use super::syntax::{ResourceName, normalize_principal, to_kebab_case};
use crate::Failure;

/// A placeholder client address that only ACLs with the wildcard host match.
const ANY_ADDRESS: &str = "any other address";

/// The authorizer's decision about one operation.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AclDecision {
    pub principal: String,
    pub operation: String,
    pub resource: String,
    /// The client address. If null, only ACLs for all hosts were considered.
    pub host: Option<String>,
    pub allowed: bool,
    /// The ACL or setting that decides.
    pub rule: String,
}

/// Runs the broker's authorizer locally, with the cluster's ACLs and one broker's settings.
pub fn explain(
    cluster: &mut Cluster,
    principal_text: &str,
    host: Option<&str>,
    operation: Operation,
    resource: &ResourceName,
) -> Result<AclDecision, Failure> {
    let entries = cluster.acls()?;
    let records: Vec<Record> = (1..)
        .zip(entries)
        .map(|(id, entry)| {
            let id = Uuid::from_u128(id);
            AccessControlEntryRecord { id, ..entry }.into()
        })
        .collect();
    let image = replay(&Image::empty(), Offset(0), ControllerEpoch(0), &records)
        .map_err(|error| Failure::failed(error.to_string()))?
        .0;
    let AuthorizerSettings {
        super_users,
        allow_everyone,
    } = authorizer_settings(cluster)?;
    let principal: Principal = normalize_principal(principal_text)
        .parse()
        .map_err(|_| Failure::usage(format!("{principal_text} is not a principal")))?;
    let client = Client {
        principal: Arc::new(principal),
        host: host.unwrap_or(ANY_ADDRESS).into(),
    };
    let requested_resource = Resource {
        resource_type: resource.resource_type,
        name: &resource.name,
    };
    let access = &image.security_and_quotas().access_control;
    let decision = Authorizer::new(&super_users, allow_everyone).decide(
        access,
        &client,
        operation,
        requested_resource,
    );
    let rule = match decision.rule {
        Rule::Entry(entry) => Acl::new(AccessControlEntryRecord::clone(entry)).to_string(),
        rule => rule.to_string(),
    };
    let resource_type = to_kebab_case(resource.resource_type.name());
    Ok(AclDecision {
        principal: client.principal.to_string(),
        operation: to_kebab_case(operation.name()),
        resource: format!("{resource_type}:{}", resource.name),
        host: host.map(str::to_owned),
        allowed: decision.is_allowed,
        rule,
    })
}

/// Returns the resource patterns of `acls` that are open to all users if only `others` exist.
/// Assumes that `allow.everyone.if.no.acl.found` is true if it cannot be read.
pub fn find_open_resources<'a>(
    cluster: &mut Cluster,
    acls: &'a [Acl],
    others: &[Acl],
) -> BTreeSet<&'a str> {
    if authorizer_settings(cluster).is_ok_and(|it| !it.allow_everyone) {
        return BTreeSet::new();
    }
    let open = acls
        .iter()
        .filter(|acl| !others.iter().any(|other| covers(other, acl)));
    open.map(|acl| acl.resource.as_str()).collect()
}

/// Returns whether `outer` applies to every resource that `inner` applies to.
fn covers(outer: &Acl, inner: &Acl) -> bool {
    let name = outer.entry.resource_name.as_str();
    outer.entry.resource_type == inner.entry.resource_type
        && match outer.is_prefixed() {
            true => inner.entry.resource_name.as_str().starts_with(name),
            false => name == "*" || outer.resource == inner.resource,
        }
}

struct AuthorizerSettings {
    super_users: BTreeSet<Principal>,
    /// Whether resources without ACLs are open to all principals.
    allow_everyone: bool,
}

/// Reads `super.users` and `allow.everyone.if.no.acl.found` from any broker.
fn authorizer_settings(cluster: &mut Cluster) -> Result<AuthorizerSettings, Failure> {
    let broker = cluster.any_broker()?;
    let configs = cluster.describe_configs(&ConfigResource::Broker(broker))?;
    let value = |key: &str| {
        let entry = configs.iter().find(|entry| entry.name == key);
        entry.and_then(|entry| entry.value.as_deref()).unwrap_or("")
    };
    let super_users = value("super.users").split(';');
    let super_users = super_users.filter_map(|name| name.trim().parse().ok());
    Ok(AuthorizerSettings {
        super_users: super_users.collect(),
        allow_everyone: value("allow.everyone.if.no.acl.found").eq_ignore_ascii_case("true"),
    })
}
