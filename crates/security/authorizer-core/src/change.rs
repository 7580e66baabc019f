//! Changes of access control entries: as in every decision, records come out and nothing is changed.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use metadata::records::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};
use metadata::{AddressRange, Image, METADATA_VERSION, NotARange, Record};
use types::{Principal, Uuid};

use crate::filter::AclFilter;
use crate::resource::{CLUSTER_NAME, Operation, PatternType, Permission, ResourceType};

/// So many entries go with one request.
pub const DELETED_ACLS_MAX: usize = 10_000;
/// The first level of `metadata.version` at which hosts may be ranges of addresses.
const RANGES_LEVEL: i16 = 32;

/// Why an entry is not created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CreateAclError {
    /// The type of resource stands for nothing that an entry can be about.
    ResourceType(i8),
    /// The pattern is neither literal nor prefixed.
    PatternType(i8),
    /// The operation stands for nothing that an entry can be about.
    Operation(i8),
    /// It neither allows nor forbids.
    PermissionType(i8),
    /// It names no resource.
    NoResourceName,
    /// It is about another cluster.
    OtherCluster(String),
    /// The principal is no type and name.
    Principal(String),
    /// It names no host.
    NoHost,
    /// The host has a slash and is no range of addresses.
    Range(String, NotARange),
    /// Brokers of earlier releases would not understand a range of addresses.
    RangesNeedLevel(i16),
}

impl fmt::Display for CreateAclError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ResourceType(number) => write!(f, "An ACL cannot have resource type {number}."),
            Self::PatternType(number) => write!(
                f,
                "An ACL cannot have pattern type {number}: LITERAL and PREFIXED are possible."
            ),
            Self::Operation(number) => write!(f, "An ACL cannot have operation {number}."),
            Self::PermissionType(number) => write!(
                f,
                "An ACL cannot have permission type {number}: ALLOW and DENY are possible."
            ),
            Self::NoResourceName => f.write_str("The resource name is empty."),
            Self::OtherCluster(name) => write!(
                f,
                "The resource CLUSTER is called {CLUSTER_NAME}, and not {name}."
            ),
            Self::Principal(text) => write!(
                f,
                "The principal {text} has no type: write it as User:{text}."
            ),
            Self::NoHost => {
                f.write_str("The host is empty: name an address, or * for all of them.")
            }
            Self::Range(host, why) => {
                write!(f, "The host {host} is not a range of addresses: {why}.")
            }
            Self::RangesNeedLevel(level) => write!(
                f,
                "Ranges of addresses need metadata.version {RANGES_LEVEL}, the cluster has {level}: upgrade all brokers, then run \
                 kafka-features upgrade."
            ),
        }
    }
}

impl std::error::Error for CreateAclError {}

/// More entries match than may go with one request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooManyAcls;

impl fmt::Display for TooManyAcls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "The filters match more than {DELETED_ACLS_MAX} ACLs, the most that one request deletes: use narrower filters."
        )
    }
}

impl std::error::Error for TooManyAcls {}

/// Creates entries. One that exists already succeeds and changes nothing. An entry has the id that it gets if it is new.
#[must_use]
pub fn decide_create_acls(
    image: &Image,
    asked: &[AccessControlEntryRecord],
) -> (Vec<Record>, Vec<Result<(), CreateAclError>>) {
    let known = &image.security_and_quotas().access_control;
    let mut created: Vec<AccessControlEntryRecord> = Vec::new();
    let mut seen = BTreeSet::new();
    let mut outcome = Vec::with_capacity(asked.len());
    for entry in asked {
        let checked = check(image, entry);
        if checked.is_ok() {
            let same = |other: &AccessControlEntryRecord| content(other) == content(entry);
            let exists = known.alike(entry).iter().any(|known| same(&known.record));
            if !exists && seen.insert(content(entry)) {
                created.push(entry.clone());
            }
        }
        outcome.push(checked);
    }
    let records = created.into_iter().map(Record::from).collect();
    (records, outcome)
}

/// All of an entry but its id.
fn content(entry: &AccessControlEntryRecord) -> (i8, i8, i8, i8, &str, &str, &str) {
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

fn check(image: &Image, entry: &AccessControlEntryRecord) -> Result<(), CreateAclError> {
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
        Err(why) => Err(CreateAclError::Range(host.to_owned(), why)),
    }
}

/// The records that delete entries, and the entries that passed each filter.
pub type Deletion = (Vec<Record>, Vec<Vec<Arc<AccessControlEntryRecord>>>);

/// Deletes the entries that pass each filter, and names them.
///
/// # Errors
/// When more match than may go with one request. Nothing is deleted then.
pub fn decide_delete_acls(
    image: &Image,
    filters: &[AclFilter<'_>],
) -> Result<Deletion, TooManyAcls> {
    let known = &image.security_and_quotas().access_control_entries;
    let mut removed: BTreeSet<Uuid> = BTreeSet::new();
    let mut outcome = Vec::with_capacity(filters.len());
    for filter in filters {
        let matching = known.values().filter(|entry| filter.matches(entry));
        let matching: Vec<_> = matching.cloned().collect();
        removed.extend(matching.iter().map(|entry| entry.id));
        if removed.len() > DELETED_ACLS_MAX {
            return Err(TooManyAcls);
        }
        outcome.push(matching);
    }
    let records = removed
        .into_iter()
        .map(|id| RemoveAccessControlEntryRecord { id }.into());
    Ok((records.collect(), outcome))
}
