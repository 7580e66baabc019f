//! Validates ACL changes and turns them into metadata records.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::records::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};
use metadata::{AddressRange, Image, METADATA_VERSION, ParseRangeError, Record};
use types::{Principal, Uuid};

use crate::filter::AclFilter;
use crate::resource::{CLUSTER_NAME, Operation, PatternType, Permission, ResourceType};

/// Maximum number of ACLs that one request may delete.
pub const DELETED_ACLS_MAX: usize = 10_000;
/// First `metadata.version` level that allows address ranges as hosts.
const RANGES_LEVEL: i16 = 32;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CreateAclError {
    /// The resource type is not valid in an ACL.
    #[error("An ACL cannot have resource type {0}.")]
    ResourceType(i8),
    /// The pattern is neither literal nor prefixed.
    #[error("An ACL cannot have pattern type {0}: LITERAL and PREFIXED are possible.")]
    PatternType(i8),
    /// The operation is not valid in an ACL.
    #[error("An ACL cannot have operation {0}.")]
    Operation(i8),
    /// The permission is neither ALLOW nor DENY.
    #[error("An ACL cannot have permission type {0}: ALLOW and DENY are possible.")]
    PermissionType(i8),
    #[error("The resource name is empty.")]
    NoResourceName,
    /// The cluster resource is not named `kafka-cluster`.
    #[error("The resource CLUSTER is called {CLUSTER_NAME}, and not {0}.")]
    OtherCluster(String),
    /// The principal is not of the form `TYPE:NAME`.
    #[error("The principal {0} has no type: write it as User:{0}.")]
    Principal(String),
    #[error("The host is empty: name an address, or * for all of them.")]
    NoHost,
    /// The host contains a slash but is not a valid address range.
    #[error("The host {0} is not a range of addresses: {1}.")]
    Range(String, ParseRangeError),
    /// The cluster's `metadata.version` is too old for address ranges.
    #[error(
        "Ranges of addresses need metadata.version {RANGES_LEVEL}, the cluster has {0}: upgrade \
         all brokers, then run `highwater cluster features upgrade \
         metadata.version={RANGES_LEVEL}`."
    )]
    RangesNeedLevel(i16),
}

/// The filters match more ACLs than one request may delete.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "The filters match more than {DELETED_ACLS_MAX} ACLs, the most that one request deletes: use \
     narrower filters."
)]
pub struct TooManyAcls;

/// Returns the records that create the given ACLs, and one result per ACL. A duplicate succeeds
/// without a record. Each input carries the ID to use if it is new.
#[must_use]
pub fn decide_create_acls(
    image: &Image,
    entries: &[AccessControlEntryRecord],
) -> (Vec<Record>, Vec<Result<(), CreateAclError>>) {
    let existing = &image.security_and_quotas().access_control;
    let mut created: Vec<AccessControlEntryRecord> = Vec::new();
    let mut seen = BTreeSet::new();
    let mut results = Vec::with_capacity(entries.len());
    for entry in entries {
        let checked = validate_entry(image, entry);
        if checked.is_ok() {
            let same = |other: &AccessControlEntryRecord| {
                fields_without_id(other) == fields_without_id(entry)
            };
            let exists = existing
                .with_same_pattern_and_principal(entry)
                .iter()
                .any(|existing| same(&existing.record));
            if !exists && seen.insert(fields_without_id(entry)) {
                created.push(entry.clone());
            }
        }
        results.push(checked);
    }
    let records = created.into_iter().map(Record::from).collect();
    (records, results)
}

fn fields_without_id(entry: &AccessControlEntryRecord) -> (i8, i8, i8, i8, &str, &str, &str) {
    (
        entry.resource_type,
        entry.pattern_type,
        entry.operation,
        entry.permission_type,
        &*entry.resource_name,
        &*entry.principal,
        &*entry.host,
    )
}

fn validate_entry(image: &Image, entry: &AccessControlEntryRecord) -> Result<(), CreateAclError> {
    let resource_type = ResourceType::from_number(entry.resource_type)
        .ok_or(CreateAclError::ResourceType(entry.resource_type))?;
    PatternType::from_number(entry.pattern_type)
        .ok_or(CreateAclError::PatternType(entry.pattern_type))?;
    Operation::from_number(entry.operation).ok_or(CreateAclError::Operation(entry.operation))?;
    Permission::from_number(entry.permission_type)
        .ok_or(CreateAclError::PermissionType(entry.permission_type))?;
    let name = entry.resource_name.as_str();
    if name.is_empty() {
        return Err(CreateAclError::NoResourceName);
    }
    if resource_type == ResourceType::Cluster && name != CLUSTER_NAME {
        return Err(CreateAclError::OtherCluster(name.to_owned()));
    }
    let principal = entry.principal.as_str();
    if principal.parse::<Principal>().is_err() {
        return Err(CreateAclError::Principal(principal.to_owned()));
    }
    check_host(image, &entry.host)
}

fn check_host(image: &Image, host: &str) -> Result<(), CreateAclError> {
    if host.is_empty() {
        return Err(CreateAclError::NoHost);
    }
    if !host.contains('/') {
        return Ok(());
    }
    let level = image.feature_level(METADATA_VERSION);
    if level < RANGES_LEVEL {
        return Err(CreateAclError::RangesNeedLevel(level));
    }
    match host.parse::<AddressRange>() {
        Ok(_) => Ok(()),
        Err(error) => Err(CreateAclError::Range(host.to_owned(), error)),
    }
}

/// The records that delete ACLs, and the ACLs that matched each filter.
pub type Deletion = (Vec<Record>, Vec<Vec<Arc<AccessControlEntryRecord>>>);

/// Deletes the ACLs that match any filter. Fails without deleting any if more than
/// [`DELETED_ACLS_MAX`] match.
pub fn decide_delete_acls(
    image: &Image,
    filters: &[AclFilter<'_>],
) -> Result<Deletion, TooManyAcls> {
    let existing = &image.security_and_quotas().access_control_entries;
    let mut removed: BTreeSet<Uuid> = BTreeSet::new();
    let mut results = Vec::with_capacity(filters.len());
    for filter in filters {
        let matching = existing.values().filter(|entry| filter.matches(entry));
        let matching: Vec<_> = matching.cloned().collect();
        removed.extend(matching.iter().map(|entry| entry.id));
        if removed.len() > DELETED_ACLS_MAX {
            return Err(TooManyAcls);
        }
        results.push(matching);
    }
    let records = removed
        .into_iter()
        .map(|id| RemoveAccessControlEntryRecord { id }.into());
    Ok((records.collect(), results))
}
