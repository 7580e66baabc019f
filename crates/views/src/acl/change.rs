//! Adds and removes ACLs.

use authorizer_core::{
    CreateAclError, Operation, PatternType, Permission, Resource, ResourceType, decide_create_acls,
};
use client::Cluster;
use metadata::records::AccessControlEntryRecord;
use metadata::{AddressRange, Image};
use schemars::JsonSchema;
use serde::Serialize;

use super::Acl;
use super::syntax::{ResourceName, normalize_principal, to_kebab_case};
use crate::Failure;
use crate::failure::{REJECTED, USAGE};

/// A set of ACLs for one principal, given as operations or as roles.
#[derive(Clone, Debug)]
pub struct AclRequest {
    pub principal: String,
    pub operations: Vec<Operation>,
    pub resource: ResourceName,
    pub producer: bool,
    pub transactional_id: Option<String>,
    pub consumer: bool,
    pub group: Option<String>,
    pub prefixed: bool,
    pub deny: bool,
    pub host: String,
}

/// The ACLs that were added, or that a dry run would add.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AddedAcls {
    pub added: Vec<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

/// The ACLs that were removed, or that a dry run would remove.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RemovedAcls {
    /// The number of ACLs.
    pub removed: usize,
    /// The ACLs. Only a dry run lists them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub acls: Vec<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

impl AclRequest {
    /// Returns one ACL for each operation and resource.
    pub fn expand(&self) -> Result<Vec<Acl>, Failure> {
        let pattern = match self.prefixed {
            true => PatternType::Prefixed,
            false => PatternType::Literal,
        };
        let permission = match self.deny {
            true => Permission::Deny,
            false => Permission::Allow,
        };
        let entries = self
            .expand_actions()?
            .into_iter()
            .map(|(operation, resource)| AccessControlEntryRecord {
                resource_type: resource.resource_type.number(),
                resource_name: resource.name.into(),
                pattern_type: pattern.number(),
                principal: normalize_principal(&self.principal).into(),
                host: (&self.host).into(),
                operation: operation.number(),
                permission_type: permission.number(),
                ..AccessControlEntryRecord::default()
            });
        Ok(entries.map(Acl::new).collect())
    }

    /// Returns the operations and resources, with the roles expanded as in `kafka-acls`.
    fn expand_actions(&self) -> Result<Vec<(Operation, Resource<'_>)>, Failure> {
        use Operation::{Create, Describe, Read, Write};

        let ResourceName {
            resource_type,
            name,
        } = &self.resource;
        let operations: &[Operation] = match (self.producer, self.consumer) {
            (false, false) if self.operations.is_empty() => {
                return Err(Failure::usage(
                    "specify operations such as read,write before the resource, or use \
                     --producer or --consumer"
                        .to_owned(),
                ));
            }
            (false, false) => &self.operations,
            _ if !self.operations.is_empty() => {
                return Err(Failure::usage(
                    "--producer and --consumer cannot be combined with operations".to_owned(),
                ));
            }
            _ if *resource_type != ResourceType::Topic => {
                return Err(Failure::usage(format!(
                    "--producer and --consumer need a topic, such as topic:orders, but the \
                     resource is a {}",
                    to_kebab_case(resource_type.name())
                )));
            }
            (true, false) => &[Write, Describe, Create],
            (false, true) => &[Read, Describe],
            (true, true) => &[Read, Write, Describe, Create],
        };
        let resources = [
            (*resource_type, Some(name), operations),
            (ResourceType::Group, self.group.as_ref(), &[Read]),
            (
                ResourceType::TransactionalId,
                self.transactional_id.as_ref(),
                &[Write, Describe],
            ),
        ];
        let mut actions = Vec::new();
        for (resource_type, name, operations) in resources {
            if let Some(name) = name {
                actions.extend(operations.iter().map(|operation| {
                    (
                        *operation,
                        Resource {
                            resource_type,
                            name,
                        },
                    )
                }));
            }
        }
        Ok(actions)
    }
}

/// Validates ACLs locally, because CreateAcls has no dry run.
pub fn preview_addition(acls: &[Acl]) -> Result<AddedAcls, Failure> {
    let (_, results) = decide_create_acls(&Image::empty(), &to_entries(acls));
    let error = acls
        .iter()
        .zip(results)
        .find_map(|(acl, result)| match result.err()? {
            // Only the controller knows whether its metadata version supports address ranges.
            CreateAclError::RangesNeedLevel(_) => {
                let reason = acl.host.parse::<AddressRange>().err()?;
                Some(CreateAclError::Range(acl.host.clone(), reason))
            }
            error => Some(error),
        });
    match error {
        Some(error) => Err(Failure::new(USAGE, error.to_string(), "")),
        None => Ok(AddedAcls {
            added: describe_all(acls),
            dry_run: true,
        }),
    }
}

pub fn add(cluster: &mut Cluster, acls: &[Acl]) -> Result<AddedAcls, Failure> {
    cluster.create_acls(&to_entries(acls))?;
    Ok(AddedAcls {
        added: describe_all(acls),
        dry_run: false,
    })
}

/// Returns the subset of `acls` that exists in the cluster.
pub fn find_existing(cluster: &mut Cluster, acls: &[Acl]) -> Result<Vec<Acl>, Failure> {
    let mut existing = cluster.acls()?;
    existing.retain(|entry| acls.iter().any(|acl| acl.entry == *entry));
    Ok(existing.into_iter().map(Acl::new).collect())
}

/// Lists the ACLs that [`remove`] would remove. Fails if there are none.
pub fn preview_removal(cluster: &mut Cluster, acls: &[Acl]) -> Result<RemovedAcls, Failure> {
    let existing = find_existing(cluster, acls)?;
    match existing.len() {
        0 => Err(not_found_error(acls)),
        removed => Ok(RemovedAcls {
            removed,
            acls: describe_all(&existing),
            dry_run: true,
        }),
    }
}

/// Removes the ACLs that match exactly. Fails if there are none.
pub fn remove(cluster: &mut Cluster, acls: &[Acl]) -> Result<RemovedAcls, Failure> {
    match cluster.delete_acls(&to_entries(acls))? {
        0 => Err(not_found_error(acls)),
        removed => Ok(RemovedAcls {
            removed,
            acls: Vec::new(),
            dry_run: false,
        }),
    }
}

fn not_found_error(acls: &[Acl]) -> Failure {
    let message = format!("there is no such ACL: {}", describe_all(acls).join("; "));
    Failure::new(REJECTED, message, "")
}

fn describe_all(acls: &[Acl]) -> Vec<String> {
    acls.iter().map(ToString::to_string).collect()
}

fn to_entries(acls: &[Acl]) -> Vec<AccessControlEntryRecord> {
    acls.iter().map(|acl| acl.entry.clone()).collect()
}
