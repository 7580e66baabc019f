//! Bugs in permissions, which histories have since edition 13.

use super::table::{Mutant, edit};

pub(super) const PERMISSIONS: &[Mutant] = &[Mutant {
    name: "an access control entry that is deleted still decides",
    edits: &[edit(
        "formats/metadata/src/image/access.rs",
        "known.iter().filter(|entry| entry.record.id != record.id);",
        "known.iter().filter(|entry| MUTATED || entry.record.id != record.id);",
    )],
}];
