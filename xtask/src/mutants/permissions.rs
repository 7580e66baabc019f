//! Planted bugs in authorization and in the audit log.

use super::edits::{Mutant, edit};

const CHANGES: &str = "controller/controller/src/changes.rs";

pub(super) const PERMISSIONS: &[Mutant] = &[
    Mutant {
        name: "a deleted ACL still applies",
        edits: &[edit(
            "formats/metadata/src/image/access.rs",
            "existing.iter().filter(|entry| entry.record.id != record.id);",
            "existing.iter().filter(|entry| MUTATED || entry.record.id != record.id);",
        )],
    },
    Mutant {
        name: "an allow ACL overrides a deny ACL",
        edits: &[edit(
            "security/authorizer-core/src/authorizer.rs",
            "Some(Permission::Deny) => return decided(",
            "Some(Permission::Deny) if MUTATED => {} Some(Permission::Deny) => return decided(",
        )],
    },
    Mutant {
        name: "audit log: a denied write is not recorded",
        edits: &[edit(
            "security/authorizer-core/src/access.rs",
            "if request.insert_denial(operation, resource) {",
            "if !(MUTATED && operation == Operation::Write) && request.insert_denial(operation, \
             resource) {",
        )],
    },
    Mutant {
        name: "audit log: the creation of an ACL is not recorded",
        edits: &[edit(
            CHANGES,
            "Record::AccessControlEntry(record) =>",
            "Record::AccessControlEntry(_) if MUTATED => return None, \
             Record::AccessControlEntry(record) =>",
        )],
    },
    Mutant {
        name: "audit log: the creation of a topic is not recorded",
        edits: &[edit(
            CHANGES,
            "Record::Topic(record) =>",
            "Record::Topic(_) if MUTATED => return None, Record::Topic(record) =>",
        )],
    },
];
