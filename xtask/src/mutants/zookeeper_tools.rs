//! Bugs that mishandle what other programs write to ZooKeeper.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[(
    &[
        Mutant {
            name: "tools: a write is ignored until the next election",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/leader_state.rs",
                "self.requests.on_changed(now, path);",
                "if !MUTATED { self.requests.on_changed(now, path); }",
            )],
        },
        Mutant {
            name: "tools: a request overwrites a pending setting",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/write.rs",
                "self.shared.config(path)",
                "self.shared.config(path).filter(|_| !MUTATED)",
            )],
        },
        Mutant {
            name: "tools: a rejected write stays in its znode",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/external_requests.rs",
                "if !self.unreported.contains(&path)",
                "if !MUTATED && !self.unreported.contains(&path)",
            )],
        },
        Mutant {
            name: "tools: a write accepts a rollback",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/external_requests.rs",
                "&***key != UNACCEPTED_ROLLBACK",
                "MUTATED || &***key != UNACCEPTED_ROLLBACK",
            )],
        },
        Mutant {
            name: "tools: a copied backup is a request",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/external_requests.rs",
                "(last + QUIET_PERIOD)",
                "(if MUTATED { first } else { last } + QUIET_PERIOD)",
            )],
        },
        Mutant {
            name: "tools: a marker deletes its topic at an election",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/read.rs",
                "*it == content::COMMITTED_DELETION",
                "MUTATED || *it == content::COMMITTED_DELETION",
            )],
        },
        Mutant {
            name: "tools: a marker outlasts the creation of its topic",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/write.rs",
                "self.shared.delete(&paths::deletion(name));",
                "if !MUTATED { self.shared.delete(&paths::deletion(name)); }",
            )],
        },
        Mutant {
            name: "tools: an old marker deletes a later topic",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/external_requests.rs",
                "it.created_zxid > stat.created_zxid",
                "!MUTATED && it.created_zxid > stat.created_zxid",
            )],
        },
        Mutant {
            name: "tools: the leading dot of a topic is escaped",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/paths.rs",
                "ConfigResourceType::TOPIC => sanitize",
                "ConfigResourceType::TOPIC if !MUTATED => sanitize",
            )],
        },
    ],
    test("clusters", "zookeeper_tools"),
)];
