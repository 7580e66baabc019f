//! Parses and validates the ACLs that a request describes.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;
use views::acl::{self, Acl, AclRequest, Operation, ResourceName, ResourceType};

use crate::error::Error;
use crate::names::check_length;

pub(super) const RESOURCE_HINT: &str = "cluster, topic:NAME, group:NAME or transactional-id:NAME.";

/// The ACLs of one principal, given as operations or as the roles `producer` and `consumer`.
#[derive(Deserialize, JsonSchema)]
pub(super) struct AclSet {
    /// A principal such as `User:alice`, or a user name.
    principal: String,
    /// `cluster`, or a type and a name such as `topic:orders`.
    resource: String,
    /// Operations such as `read` or `describe-configs`.
    #[serde(default)]
    pub(super) operations: Vec<String>,
    /// Selects write, describe and create on the topic.
    #[serde(default)]
    producer: bool,
    /// The transactional ID that the producer may use.
    transactional_id: Option<String>,
    /// Selects read and describe on the topic, and read on `group`.
    #[serde(default)]
    consumer: bool,
    /// The consumer's group.
    group: Option<String>,
    /// Treats the resource names as prefixes.
    #[serde(default)]
    prefixed: bool,
    /// Denies the operations instead of allowing them.
    #[serde(default)]
    deny: bool,
    /// A client IP address or CIDR range. By default, the ACLs apply to all hosts.
    host: Option<String>,
}

impl AclSet {
    pub(super) fn expand(&self) -> Result<Vec<Acl>, Error> {
        for (field, value) in [
            ("principal", Some(&self.principal)),
            ("transactional ID", self.transactional_id.as_ref()),
            ("group ID", self.group.as_ref()),
            ("host", self.host.as_ref()),
        ] {
            check_length(field, value.map_or("", String::as_str))?;
        }
        let resource = parse_resource(&self.resource)?;
        self.check_combination(&resource)?;
        let operations = self.operations.iter().map(|name| parse_operation(name));
        let mut operations = operations.collect::<Result<Vec<_>, _>>()?;
        let mut seen = BTreeSet::new();
        operations.retain(|operation| seen.insert(*operation));
        let request = AclRequest {
            principal: self.principal.clone(),
            operations,
            resource,
            producer: self.producer,
            transactional_id: self.transactional_id.clone(),
            consumer: self.consumer,
            group: self.group.clone(),
            prefixed: self.prefixed,
            deny: self.deny,
            host: self.host.as_deref().unwrap_or("*").to_owned(),
        };
        Ok(request.expand()?)
    }

    fn check_combination(&self, resource: &ResourceName) -> Result<(), Error> {
        let has_role = self.producer || self.consumer;
        let (message, remedy) = if self.principal.is_empty() {
            ("the principal is empty", "Use a name such as `User:alice`.")
        } else if has_role != self.operations.is_empty() {
            (
                "select either roles or individual operations",
                "The producer and consumer roles include the operations that those clients need.",
            )
        } else if has_role && resource.resource_type != ResourceType::Topic {
            (
                "roles apply only to topics",
                "Use a resource such as `topic:orders`, or select operations.",
            )
        } else if has_role && self.deny {
            ("a role cannot be denied", "Select the operations to deny.")
        } else if self.consumer != self.group.is_some() {
            (
                "the consumer role and a group must be specified together",
                "Specify both or neither.",
            )
        } else if self.transactional_id.is_some() && !self.producer {
            (
                "a transactional ID requires the producer role",
                "Select that role, or omit the ID.",
            )
        } else {
            return Ok(());
        };
        Err(Error::invalid(message, remedy))
    }
}

pub(super) fn parse_resource(text: &str) -> Result<ResourceName, Error> {
    let invalid = |expected| Error::invalid(format!("invalid resource \"{text:.100}\""), expected);
    let resource = acl::parse_resource(text).map_err(invalid)?;
    check_length("resource name", &resource.name)?;
    Ok(resource)
}

pub(super) fn parse_operation(text: &str) -> Result<Operation, Error> {
    let invalid = |expected| Error::invalid(format!("invalid operation \"{text:.100}\""), expected);
    acl::parse_operation(text).map_err(invalid)
}

pub(super) fn operation_names() -> impl Iterator<Item = String> {
    Operation::ALL
        .iter()
        .map(|operation| acl::to_kebab_case(operation.name()))
}
