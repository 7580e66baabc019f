//! Filters that select ACLs to describe or delete.

use std::collections::BTreeMap;

use metadata::records::AccessControlEntryRecord;

use crate::resource::{Operation, PatternType, Permission, ResourceType};

/// Kafka's code for `ANY` in filters.
const ANY_CODE: i8 = 1;
/// Kafka's code for the pattern type `MATCH`.
const MATCH_CODE: i8 = 2;

/// A filter contains an unknown code.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UnknownFilter {
    /// The resource type or pattern type is unknown.
    #[error("The filter has an unknown type of resource or pattern.")]
    Pattern,
    /// The operation or permission type is unknown.
    #[error("The filter has an unknown operation or permission type.")]
    Entry,
}

/// Selects ACLs by pattern type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PatternFilter {
    Any,
    /// Every literal, wildcard or prefixed pattern that applies to the name.
    Match,
    /// Only patterns of this type.
    Exactly(PatternType),
}

/// Selects ACLs. A `None` field matches every value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AclFilter<'a> {
    pub resource_type: Option<ResourceType>,
    pub pattern_type: PatternFilter,
    /// The resource name or prefix.
    pub name: Option<&'a str>,
    pub principal: Option<&'a str>,
    /// Compared literally with the ACL's host, without expanding wildcards or ranges.
    pub host: Option<&'a str>,
    pub operation: Option<Operation>,
    pub permission: Option<Permission>,
}

impl<'a> AclFilter<'a> {
    /// Creates a filter from the codes in a request. Fails if a code is unknown.
    pub fn from_numbers(
        (resource_type, pattern_type): (i8, i8),
        (operation, permission): (i8, i8),
    ) -> Result<Self, UnknownFilter> {
        fn parse_code<T>(
            number: i8,
            from: fn(i8) -> Option<T>,
            unknown: UnknownFilter,
        ) -> Result<Option<T>, UnknownFilter> {
            match number {
                ANY_CODE => Ok(None),
                number => from(number).map(Some).ok_or(unknown),
            }
        }
        let pattern_type = match pattern_type {
            ANY_CODE => PatternFilter::Any,
            MATCH_CODE => PatternFilter::Match,
            number => PatternType::from_number(number)
                .map(PatternFilter::Exactly)
                .ok_or(UnknownFilter::Pattern)?,
        };
        Ok(Self {
            resource_type: parse_code(
                resource_type,
                ResourceType::from_number,
                UnknownFilter::Pattern,
            )?,
            pattern_type,
            name: None,
            principal: None,
            host: None,
            operation: parse_code(operation, Operation::from_number, UnknownFilter::Entry)?,
            permission: parse_code(permission, Permission::from_number, UnknownFilter::Entry)?,
        })
    }

    /// Returns the matching entries, grouped by resource type, pattern type and name.
    #[must_use]
    pub fn group_by_pattern<'e>(
        &self,
        entries: impl Iterator<Item = &'e AccessControlEntryRecord>,
    ) -> BTreeMap<(i8, i8, &'e str), Vec<&'e AccessControlEntryRecord>> {
        let mut patterns: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for entry in entries.filter(|entry| self.matches(entry)) {
            let name = entry.resource_name.as_str();
            let pattern = (entry.resource_type, entry.pattern_type, name);
            patterns.entry(pattern).or_default().push(entry);
        }
        patterns
    }

    #[must_use]
    pub fn matches(&self, entry: &AccessControlEntryRecord) -> bool {
        fn matches_field<T: PartialEq + ?Sized>(expected: Option<&T>, actual: &T) -> bool {
            expected.is_none_or(|expected| expected == actual)
        }
        matches_field(
            self.resource_type.map(ResourceType::number).as_ref(),
            &entry.resource_type,
        ) && self.matches_pattern(entry)
            && matches_field(self.principal, &*entry.principal)
            && matches_field(self.host, &*entry.host)
            && matches_field(
                self.operation.map(Operation::number).as_ref(),
                &entry.operation,
            )
            && matches_field(
                self.permission.map(Permission::number).as_ref(),
                &entry.permission_type,
            )
    }

    fn matches_pattern(&self, entry: &AccessControlEntryRecord) -> bool {
        let entry_name = &*entry.resource_name;
        let is_prefixed = entry.pattern_type == PatternType::Prefixed.number();
        match (self.pattern_type, self.name) {
            (PatternFilter::Exactly(expected), _) if expected.number() != entry.pattern_type => {
                false
            }
            (_, None) => true,
            (PatternFilter::Match, Some(name)) if is_prefixed => name.starts_with(entry_name),
            (PatternFilter::Match, Some(name)) => name == entry_name || entry_name == "*",
            (_, Some(name)) => name == entry_name,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(pattern_type: PatternType, name: &str) -> AccessControlEntryRecord {
        AccessControlEntryRecord {
            resource_type: ResourceType::Topic.number(),
            resource_name: name.into(),
            pattern_type: pattern_type.number(),
            principal: "User:a".into(),
            host: "*".into(),
            operation: Operation::Read.number(),
            permission_type: Permission::Allow.number(),
            ..AccessControlEntryRecord::default()
        }
    }

    #[test]
    fn filter_selects_acls_by_pattern_type_and_name() {
        use PatternType::{Literal, Prefixed};
        let entries = [
            entry(Literal, "orders"),
            entry(Literal, "*"),
            entry(Prefixed, "ord"),
            entry(Prefixed, "x"),
        ];
        let matching = |pattern: i8, name: Option<&'static str>| {
            let filter =
                AclFilter::from_numbers((ANY_CODE, pattern), (ANY_CODE, ANY_CODE)).expect("known");
            let filter = AclFilter { name, ..filter };
            let matching = entries.iter().filter(|entry| filter.matches(entry));
            matching
                .map(|entry| entry.resource_name.to_string())
                .collect::<Vec<_>>()
        };
        assert_eq!(matching(ANY_CODE, None).len(), 4);
        assert_eq!(matching(MATCH_CODE, Some("orders")), ["orders", "*", "ord"]);
        assert_eq!(matching(ANY_CODE, Some("orders")), ["orders"]);
        assert_eq!(matching(4, None), ["ord", "x"]);
        assert_eq!(matching(3, Some("*")), ["*"]);
        let other = AclFilter::from_numbers((2, ANY_CODE), (4, ANY_CODE)).expect("known");
        assert!(!other.matches(&entries[0]));
        let unknown = AclFilter::from_numbers((99, ANY_CODE), (ANY_CODE, ANY_CODE));
        assert_eq!(unknown, Err(UnknownFilter::Pattern));
        let unknown = AclFilter::from_numbers((ANY_CODE, ANY_CODE), (0, ANY_CODE));
        assert_eq!(unknown, Err(UnknownFilter::Entry));
    }
}
