//! Access control entries by what they are about: a decision looks at those of its resource and its client only, however
//! many others there are.

use std::collections::BTreeMap;
use std::sync::Arc;

use types::Principal;

use super::hosts::Hosts;
use crate::records::AccessControlEntryRecord;
use crate::sorted_map::SortedMap;

/// Kafka's number of the patterns that are one name.
const LITERAL: i8 = 3;
/// Kafka's number of the patterns that are the beginning of names.
const PREFIXED: i8 = 4;
/// As a literal pattern: every name.
const EVERY_NAME: &str = "*";

/// One access control entry, read for decisions.
#[derive(Clone, PartialEq, Debug)]
pub struct AccessControlEntry {
    /// What was recorded.
    pub record: Arc<AccessControlEntryRecord>,
    /// From where it holds.
    pub hosts: Hosts,
}

/// The entries of one pattern by the principal that they name.
pub type EntriesOfPattern = SortedMap<Principal, Arc<[AccessControlEntry]>>;

type Patterns = SortedMap<Arc<str>, EntriesOfPattern>;

/// The patterns of one type of resources.
#[derive(Clone, PartialEq, Debug, Default)]
struct PatternsOfType {
    literal: Patterns,
    prefixed: Patterns,
}

/// All access control entries, by type of resource and pattern.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct AccessControl {
    by_type: BTreeMap<i8, PatternsOfType>,
}

impl AccessControl {
    /// The entries that are about a resource: those of its name, of all names, and of every beginning of its name.
    pub fn of_resource<'a, 'n>(
        &'a self,
        resource_type: i8,
        name: &'n str,
    ) -> impl Iterator<Item = &'a EntriesOfPattern> + use<'a, 'n> {
        let patterns = self.by_type.get(&resource_type);
        patterns.into_iter().flat_map(move |patterns| {
            let own = patterns.literal.get(name);
            let every = patterns.literal.get(EVERY_NAME);
            let every = every.filter(|_| name != EVERY_NAME);
            own.into_iter().chain(every).chain(Beginnings {
                patterns: &patterns.prefixed,
                name,
            })
        })
    }

    /// All patterns of a type of resources with their entries: whether a pattern is the beginning of names, and its text.
    pub fn of_type(
        &self,
        resource_type: i8,
    ) -> impl Iterator<Item = (bool, &str, &EntriesOfPattern)> {
        let patterns = self.by_type.get(&resource_type);
        patterns.into_iter().flat_map(|patterns| {
            let literal = patterns.literal.iter();
            let prefixed = patterns.prefixed.iter();
            let literal = literal.map(|(name, entries)| (false, &**name, entries));
            literal.chain(prefixed.map(|(name, entries)| (true, &**name, entries)))
        })
    }

    /// The entries of exactly this pattern.
    #[must_use]
    pub fn of_pattern(
        &self,
        resource_type: i8,
        pattern_type: i8,
        name: &str,
    ) -> Option<&EntriesOfPattern> {
        let patterns = self.by_type.get(&resource_type)?;
        patterns.of(pattern_type)?.get(name)
    }

    /// The entries of exactly this pattern and principal.
    #[must_use]
    pub fn alike(&self, record: &AccessControlEntryRecord) -> &[AccessControlEntry] {
        let found = || {
            let name = record.resource_name.as_str();
            let entries = self.of_pattern(record.resource_type, record.pattern_type, name)?;
            entries.get(&principal(record)?)
        };
        found().map_or(&[], |entries| entries)
    }

    /// Takes an entry in. One of an unknown kind of pattern, or without a principal, is about nothing.
    pub(crate) fn insert(&mut self, record: &Arc<AccessControlEntryRecord>) {
        let Some(principal) = principal(record) else {
            return;
        };
        if ![LITERAL, PREFIXED].contains(&record.pattern_type) {
            return;
        }
        let patterns = self.by_type.entry(record.resource_type).or_default();
        let Some(patterns) = patterns.of_mut(record.pattern_type) else {
            return;
        };
        let name = record.resource_name.as_str();
        let mut entries = patterns.get(name).cloned().unwrap_or_default();
        let known = entries.get(&principal).map_or(&[][..], |known| known);
        let added = AccessControlEntry {
            record: Arc::clone(record),
            hosts: Hosts::of(&record.host),
        };
        // In the order of a snapshot, so that the same entries always make the same index.
        let mut all: Vec<_> = known.iter().cloned().chain([added]).collect();
        all.sort_by_key(|entry| entry.record.id);
        entries.insert(principal, all.into());
        patterns.insert(name.into(), entries);
    }

    /// Forgets an entry.
    pub(crate) fn remove(&mut self, record: &AccessControlEntryRecord) {
        let Some(principal) = principal(record) else {
            return;
        };
        let Some(of_type) = self.by_type.get_mut(&record.resource_type) else {
            return;
        };
        let Some(patterns) = of_type.of_mut(record.pattern_type) else {
            return;
        };
        let name = record.resource_name.as_str();
        let Some(mut entries) = patterns.get(name).cloned() else {
            return;
        };
        let known = entries.get(&principal).map_or(&[][..], |known| known);
        let others = known.iter().filter(|entry| entry.record.id != record.id);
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
        if of_type.literal.is_empty() && of_type.prefixed.is_empty() {
            self.by_type.remove(&record.resource_type);
        }
    }
}

impl PatternsOfType {
    fn of(&self, pattern_type: i8) -> Option<&Patterns> {
        match pattern_type {
            LITERAL => Some(&self.literal),
            PREFIXED => Some(&self.prefixed),
            _ => None,
        }
    }

    fn of_mut(&mut self, pattern_type: i8) -> Option<&mut Patterns> {
        match pattern_type {
            LITERAL => Some(&mut self.literal),
            PREFIXED => Some(&mut self.prefixed),
            _ => None,
        }
    }
}

fn principal(record: &AccessControlEntryRecord) -> Option<Principal> {
    record.principal.as_str().parse().ok()
}

/// The patterns that a name begins with, longest first. Each step is one search: a pattern in the order before the name that is
/// none of its beginnings shows how long the next one can be.
struct Beginnings<'a, 'n> {
    patterns: &'a Patterns,
    /// What is left of the name.
    name: &'n str,
}

impl<'a> Iterator for Beginnings<'a, '_> {
    type Item = &'a EntriesOfPattern;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.name.is_empty() {
            let (pattern, entries) = self.patterns.last_to(self.name)?;
            let pairs = pattern.bytes().zip(self.name.bytes());
            let same = pairs.take_while(|(one, other)| one == other).count();
            let is_beginning = same == pattern.len();
            // The patterns that are left are shorter than the one that was found.
            let longest = if is_beginning { same - 1 } else { same };
            self.name = &self.name[..self.name.floor_char_boundary(longest)];
            if is_beginning {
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

    fn found(access: &AccessControl, name: &str) -> Vec<String> {
        let entries = access.of_resource(2, name).flat_map(|it| it.values());
        let entries = entries.flat_map(|it| it.iter());
        let mut names: Vec<_> = entries
            .map(|it| it.record.resource_name.to_string())
            .collect();
        names.sort();
        names
    }

    #[test]
    fn a_name_finds_its_own_entries_those_of_all_names_and_those_of_its_beginnings() {
        let mut access = AccessControl::default();
        let prefixes = ["a", "ab", "abb", "abc", "abcd", "b", "é", "éa", "*"];
        for (id, name) in prefixes.iter().enumerate() {
            access.insert(&entry(id as u128, PREFIXED, name, "User:a"));
        }
        for (id, name) in ["*", "abc", "abd"].iter().enumerate() {
            access.insert(&entry(100 + id as u128, LITERAL, name, "User:a"));
        }
        assert_eq!(found(&access, "abc"), ["*", "a", "ab", "abc", "abc"]);
        assert_eq!(found(&access, "abbx"), ["*", "a", "ab", "abb"]);
        assert_eq!(found(&access, "éb"), ["*", "é"]);
        assert_eq!(found(&access, "x"), ["*"]);
        assert_eq!(found(&access, "*"), ["*", "*"]);
        assert_eq!(access.of_resource(3, "abc").count(), 0);
    }

    #[test]
    fn what_is_removed_leaves_nothing_behind() {
        let mut access = AccessControl::default();
        let entries = [
            entry(1, LITERAL, "t", "User:a"),
            entry(2, LITERAL, "t", "User:a"),
            entry(3, PREFIXED, "t", "User:b"),
        ];
        for entry in &entries {
            access.insert(entry);
        }
        assert_eq!(access.alike(&entries[0]).len(), 2);
        access.remove(&entries[0]);
        assert_eq!(found(&access, "t"), ["t", "t"]);
        access.remove(&entries[1]);
        access.remove(&entries[2]);
        assert_eq!(access.of_type(2).count(), 0);
    }
}
