//! An index of ACLs by resource pattern and principal.
//!
//! An authorization check visits only the entries for its resource and principal, regardless of how
//! many other ACLs exist.

use std::collections::BTreeMap;
use std::sync::Arc;

use types::Principal;

use super::hosts::HostPattern;
use crate::records::AccessControlEntryRecord;
use crate::sorted_map::SortedMap;

/// Kafka's code for the `LITERAL` pattern type.
const LITERAL: i8 = 3;
/// Kafka's code for the `PREFIXED` pattern type.
const PREFIXED: i8 = 4;
/// The literal pattern that matches every resource name.
const WILDCARD: &str = "*";

/// An ACL record with its host already parsed.
#[derive(Clone, PartialEq, Debug)]
pub struct AccessControlEntry {
    pub record: Arc<AccessControlEntryRecord>,
    /// Client hosts to which the entry applies.
    pub hosts: HostPattern,
}

/// The entries of one resource pattern, keyed by principal.
pub type EntriesByPrincipal = SortedMap<Principal, Arc<[AccessControlEntry]>>;

type Patterns = SortedMap<Arc<str>, EntriesByPrincipal>;

/// The literal and prefixed patterns of one resource type.
#[derive(Clone, PartialEq, Debug, Default)]
struct PatternIndex {
    literal: Patterns,
    prefixed: Patterns,
}

/// All ACLs, indexed by resource type and pattern.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct AccessControl {
    by_type: BTreeMap<i8, PatternIndex>,
}

impl AccessControl {
    /// Returns the entries of all patterns that match a resource: its literal name, the wildcard,
    /// and each prefix of its name.
    pub fn matching_resource<'a, 'n>(
        &'a self,
        resource_type: i8,
        name: &'n str,
    ) -> impl Iterator<Item = &'a EntriesByPrincipal> + use<'a, 'n> {
        let patterns = self.by_type.get(&resource_type);
        patterns.into_iter().flat_map(move |patterns| {
            let exact = patterns.literal.get(name);
            let wildcard = patterns.literal.get(WILDCARD);
            let wildcard = wildcard.filter(|_| name != WILDCARD);
            exact.into_iter().chain(wildcard).chain(MatchingPrefixes {
                patterns: &patterns.prefixed,
                name,
            })
        })
    }

    /// Returns all patterns of a resource type as `(is_prefixed, name, entries)`.
    pub fn patterns_for_type(
        &self,
        resource_type: i8,
    ) -> impl Iterator<Item = (bool, &str, &EntriesByPrincipal)> {
        let patterns = self.by_type.get(&resource_type);
        patterns.into_iter().flat_map(|patterns| {
            let literal = patterns.literal.iter();
            let prefixed = patterns.prefixed.iter();
            let literal = literal.map(|(name, entries)| (false, &**name, entries));
            literal.chain(prefixed.map(|(name, entries)| (true, &**name, entries)))
        })
    }

    /// Returns the entries of exactly this pattern.
    #[must_use]
    pub fn entries_for_pattern(
        &self,
        resource_type: i8,
        pattern_type: i8,
        name: &str,
    ) -> Option<&EntriesByPrincipal> {
        let patterns = self.by_type.get(&resource_type)?;
        patterns.get(pattern_type)?.get(name)
    }

    /// Returns the entries with the same pattern and principal as `record`.
    #[must_use]
    pub fn with_same_pattern_and_principal(
        &self,
        record: &AccessControlEntryRecord,
    ) -> &[AccessControlEntry] {
        let lookup = || {
            let name = record.resource_name.as_str();
            let entries =
                self.entries_for_pattern(record.resource_type, record.pattern_type, name)?;
            entries.get(&parse_principal(record)?)
        };
        lookup().map_or(&[], |entries| entries)
    }

    /// Adds an entry. Entries with an unknown pattern type or an invalid principal match nothing
    /// and are ignored.
    pub(crate) fn insert(&mut self, record: &Arc<AccessControlEntryRecord>) {
        let Some(principal) = parse_principal(record) else {
            return;
        };
        if ![LITERAL, PREFIXED].contains(&record.pattern_type) {
            return;
        }
        let patterns = self.by_type.entry(record.resource_type).or_default();
        let Some(patterns) = patterns.get_mut(record.pattern_type) else {
            return;
        };
        let name = record.resource_name.as_str();
        let mut entries = patterns.get(name).cloned().unwrap_or_default();
        let existing = entries.get(&principal).map_or(&[][..], |existing| existing);
        let added = AccessControlEntry {
            record: Arc::clone(record),
            hosts: HostPattern::parse(&record.host),
        };
        // Sort by ID, as snapshots do, so that the same entries always produce the same index.
        let mut all: Vec<_> = existing.iter().cloned().chain([added]).collect();
        all.sort_by_key(|entry| entry.record.id);
        entries.insert(principal, all.into());
        patterns.insert(name.into(), entries);
    }

    pub(crate) fn remove(&mut self, record: &AccessControlEntryRecord) {
        let Some(principal) = parse_principal(record) else {
            return;
        };
        let Some(type_index) = self.by_type.get_mut(&record.resource_type) else {
            return;
        };
        let Some(patterns) = type_index.get_mut(record.pattern_type) else {
            return;
        };
        let name = record.resource_name.as_str();
        let Some(mut entries) = patterns.get(name).cloned() else {
            return;
        };
        let existing = entries.get(&principal).map_or(&[][..], |existing| existing);
        let others = existing.iter().filter(|entry| entry.record.id != record.id);
        let others: Arc<[_]> = others.cloned().collect();
        if others.is_empty() {
            entries.remove(&principal);
        } else {
            entries.insert(principal, others);
        }
        if entries.is_empty() {
            patterns.remove(name);
        } else {
            patterns.insert(name.into(), entries);
        }
        if type_index.literal.is_empty() && type_index.prefixed.is_empty() {
            self.by_type.remove(&record.resource_type);
        }
    }
}

impl PatternIndex {
    fn get(&self, pattern_type: i8) -> Option<&Patterns> {
        match pattern_type {
            LITERAL => Some(&self.literal),
            PREFIXED => Some(&self.prefixed),
            _ => None,
        }
    }

    fn get_mut(&mut self, pattern_type: i8) -> Option<&mut Patterns> {
        match pattern_type {
            LITERAL => Some(&mut self.literal),
            PREFIXED => Some(&mut self.prefixed),
            _ => None,
        }
    }
}

fn parse_principal(record: &AccessControlEntryRecord) -> Option<Principal> {
    record.principal.as_str().parse().ok()
}

/// Iterates over the patterns that are prefixes of a name, longest first.
///
/// Each step looks up the greatest pattern that is less than or equal to the name. If that pattern
/// is not a prefix, the name is shortened to their common prefix, because no longer pattern can
/// match.
struct MatchingPrefixes<'a, 'n> {
    patterns: &'a Patterns,
    /// The longest prefix of the name that can still match.
    name: &'n str,
}

impl<'a> Iterator for MatchingPrefixes<'a, '_> {
    type Item = &'a EntriesByPrincipal;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.name.is_empty() {
            let (pattern, entries) = self.patterns.floor_entry(self.name)?;
            let pairs = pattern.bytes().zip(self.name.bytes());
            let common_len = pairs.take_while(|(one, other)| one == other).count();
            let is_prefix = common_len == pattern.len();
            // Any remaining match is shorter than the pattern just found.
            let longest = if is_prefix {
                common_len - 1
            } else {
                common_len
            };
            self.name = &self.name[..self.name.floor_char_boundary(longest)];
            if is_prefix {
                return Some(entries);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(
        id: u128,
        pattern_type: i8,
        name: &str,
        principal: &str,
    ) -> Arc<AccessControlEntryRecord> {
        Arc::new(AccessControlEntryRecord {
            id: types::Uuid(id.to_be_bytes()),
            resource_type: 2,
            resource_name: name.into(),
            pattern_type,
            principal: principal.into(),
            host: "*".into(),
            operation: 3,
            permission_type: 3,
        })
    }

    fn matching_patterns(access: &AccessControl, name: &str) -> Vec<String> {
        let entries = access.matching_resource(2, name).flat_map(|it| it.values());
        let entries = entries.flat_map(|it| it.iter());
        let mut names: Vec<_> = entries
            .map(|it| it.record.resource_name.to_string())
            .collect();
        names.sort();
        names
    }

    #[test]
    fn lookup_finds_literal_wildcard_and_prefixed_entries() {
        let mut access = AccessControl::default();
        let prefixes = ["a", "ab", "abb", "abc", "abcd", "b", "é", "éa", "*"];
        for (id, name) in prefixes.iter().enumerate() {
            access.insert(&entry(id as u128, PREFIXED, name, "User:a"));
        }
        for (id, name) in ["*", "abc", "abd"].iter().enumerate() {
            access.insert(&entry(100 + id as u128, LITERAL, name, "User:a"));
        }
        assert_eq!(
            matching_patterns(&access, "abc"),
            ["*", "a", "ab", "abc", "abc"]
        );
        assert_eq!(matching_patterns(&access, "abbx"), ["*", "a", "ab", "abb"]);
        assert_eq!(matching_patterns(&access, "éb"), ["*", "é"]);
        assert_eq!(matching_patterns(&access, "x"), ["*"]);
        assert_eq!(matching_patterns(&access, "*"), ["*", "*"]);
        assert_eq!(access.matching_resource(3, "abc").count(), 0);
    }

    #[test]
    fn removing_all_entries_leaves_index_empty() {
        let mut access = AccessControl::default();
        let entries = [
            entry(1, LITERAL, "t", "User:a"),
            entry(2, LITERAL, "t", "User:a"),
            entry(3, PREFIXED, "t", "User:b"),
        ];
        for entry in &entries {
            access.insert(entry);
        }
        assert_eq!(access.with_same_pattern_and_principal(&entries[0]).len(), 2);
        access.remove(&entries[0]);
        assert_eq!(matching_patterns(&access, "t"), ["t", "t"]);
        access.remove(&entries[1]);
        access.remove(&entries[2]);
        assert_eq!(access.patterns_for_type(2).count(), 0);
    }
}
