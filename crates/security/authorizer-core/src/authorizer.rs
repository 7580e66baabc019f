//! Evaluates ACLs.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::LazyLock;

use metadata::records::AccessControlEntryRecord;
use metadata::{AccessControl, AccessControlEntry, EntriesByPrincipal};
use types::Principal;

use crate::requester::Client;
use crate::resource::{Operation, PatternType, Permission, Resource, ResourceType};

/// The placeholder name that Kafka uses to test for access to every resource of a type.
const PLACEHOLDER_NAME: &str = "hardcode";

/// `User:*`, which matches every principal.
static WILDCARD_PRINCIPAL: LazyLock<Principal> = LazyLock::new(|| Principal::user("*"));

/// Evaluates ACLs under the node's authorizer settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Authorizer<'a> {
    /// Principals that may do everything.
    super_users: &'a BTreeSet<Principal>,
    /// Whether a resource without ACLs is open to everyone.
    allow_if_no_entry: bool,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Decision<'a> {
    pub is_allowed: bool,
    pub rule: Rule<'a>,
}

/// The reason for a decision.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Rule<'a> {
    /// The client is in `super.users`.
    SuperUser,
    /// A matching ACL.
    Entry(&'a AccessControlEntryRecord),
    /// The resource has no ACLs, so `allow.everyone.if.no.acl.found` applies.
    NoEntryForResource,
    /// The resource has ACLs, but none allows the operation.
    NoEntryAllows,
}

impl fmt::Display for Rule<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SuperUser => f.write_str("super.users"),
            Self::Entry(entry) => write_entry(entry, f),
            Self::NoEntryForResource => {
                f.write_str("no ACL is about the resource (allow.everyone.if.no.acl.found)")
            }
            Self::NoEntryAllows => f.write_str("no ACL of the resource allows it"),
        }
    }
}

fn write_entry(entry: &AccessControlEntryRecord, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let permission = Permission::from_number(entry.permission_type).map_or("?", Permission::name);
    let operation = Operation::from_number(entry.operation).map_or("?", Operation::name);
    let kind = ResourceType::from_number(entry.resource_type).map_or("?", ResourceType::name);
    let pattern = PatternType::from_number(entry.pattern_type).map_or("?", PatternType::name);
    write!(
        f,
        "{permission} {} from {} {operation} on {kind} {pattern} {}",
        entry.principal, entry.host, entry.resource_name
    )
}

impl<'s> Authorizer<'s> {
    /// Creates an authorizer from `super.users` and `allow.everyone.if.no.acl.found`.
    #[must_use]
    pub fn new(super_users: &'s BTreeSet<Principal>, allow_if_no_entry: bool) -> Self {
        Self {
            super_users,
            allow_if_no_entry,
        }
    }

    /// Returns an authorizer for use before the ACLs are loaded. It ignores
    /// `allow.everyone.if.no.acl.found`, because every resource would appear to have no ACLs.
    #[must_use]
    pub fn without_entries(self) -> Self {
        Self {
            allow_if_no_entry: false,
            ..self
        }
    }

    /// Authorizes an operation. As in Kafka, a DENY entry overrides all ALLOW entries.
    #[must_use]
    pub fn decide<'a>(
        self,
        entries: &'a AccessControl,
        client: &Client,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Decision<'a> {
        let decided = |is_allowed, rule| Decision { is_allowed, rule };
        if self.super_users.contains(&*client.principal) {
            return decided(true, Rule::SuperUser);
        }
        let mut allowing = None;
        let mut has_entries = false;
        let resource_type = resource.resource_type.number();
        for pattern in entries.matching_resource(resource_type, resource.name) {
            has_entries = true;
            for entry in entries_for_client(pattern, client, &WILDCARD_PRINCIPAL) {
                match permission_for(&entry.record, operation) {
                    Some(Permission::Deny) => return decided(false, Rule::Entry(&entry.record)),
                    Some(Permission::Allow) => allowing = allowing.or(Some(&*entry.record)),
                    None => {}
                }
            }
        }
        match allowing {
            Some(entry) => decided(true, Rule::Entry(entry)),
            None if has_entries => decided(false, Rule::NoEntryAllows),
            None => decided(self.allow_if_no_entry, Rule::NoEntryForResource),
        }
    }

    /// Returns whether `operation` is allowed on at least one resource of a type.
    #[must_use]
    pub fn allows_any(
        self,
        entries: &AccessControl,
        client: &Client,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        let placeholder = Resource {
            resource_type,
            name: PLACEHOLDER_NAME,
        };
        if self
            .decide(entries, client, operation, placeholder)
            .is_allowed
        {
            return true;
        }
        let mut denied = BTreeSet::new();
        let mut allowed = Vec::new();
        for (is_prefixed, name, pattern) in entries.patterns_for_type(resource_type.number()) {
            for entry in entries_for_client(pattern, client, &WILDCARD_PRINCIPAL) {
                let record = &entry.record;
                if ![operation.number(), Operation::All.number()].contains(&record.operation) {
                    continue;
                }
                match Permission::from_number(record.permission_type) {
                    Some(Permission::Deny) if !is_prefixed && name == "*" => return false,
                    Some(Permission::Deny) => {
                        denied.insert((is_prefixed, name));
                    }
                    Some(Permission::Allow) => allowed.push((is_prefixed, name)),
                    None => {}
                }
            }
        }
        let is_denied = |(is_prefixed, name): &(bool, &str)| {
            let ends = name
                .char_indices()
                .map(|(at, character)| at + character.len_utf8());
            let mut prefixes = ends.map(|end| (true, &name[..end]));
            !is_prefixed && denied.contains(&(false, *name))
                || prefixes.any(|prefix| denied.contains(&prefix))
        };
        let is_wildcard = |(is_prefixed, name): &(bool, &str)| !is_prefixed && *name == "*";
        allowed
            .iter()
            .any(|pattern| is_wildcard(pattern) || !is_denied(pattern))
    }
}

/// Returns the entries of a pattern that match the client's principal and host.
fn entries_for_client<'a, 'c>(
    pattern: &'a EntriesByPrincipal,
    client: &'c Client,
    wildcard: &Principal,
) -> impl Iterator<Item = &'a AccessControlEntry> + use<'a, 'c> {
    let exact = pattern.get(&*client.principal);
    let exact = exact.filter(|_| *client.principal != *wildcard);
    let all = exact.into_iter().chain(pattern.get(wildcard));
    all.flat_map(|entries| entries.iter())
        .filter(|entry| entry.hosts.contains(&client.host))
}

/// Returns whether an entry allows or denies `operation`, or `None` if it does not apply. Allowing
/// READ, WRITE, DELETE or ALTER also allows DESCRIBE, but denying them does not deny DESCRIBE.
fn permission_for(entry: &AccessControlEntryRecord, operation: Operation) -> Option<Permission> {
    let permission = Permission::from_number(entry.permission_type)?;
    let entry_operation = Operation::from_number(entry.operation)?;
    let implies: &[Operation] = match (permission, operation) {
        (Permission::Allow, Operation::Describe) => &[
            Operation::Read,
            Operation::Write,
            Operation::Delete,
            Operation::Alter,
        ],
        (Permission::Allow, Operation::DescribeConfigs) => &[Operation::AlterConfigs],
        _ => &[],
    };
    let applies = entry_operation == Operation::All
        || entry_operation == operation
        || implies.contains(&entry_operation);
    applies.then_some(permission)
}
