//! Bugs that mishandle what other programs write to ZooKeeper.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[(
    &[
        Mutant {
            name: "tools: a restored parent resets the notifications",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/notifications.rs",
                ".max(*next)",
                ".max(if MUTATED { 0 } else { *next })",
            )],
        },
        Mutant {
            name: "tools: a copied notification counts",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/election.rs",
                "self.count_config_changes(effects);",
                "if !MUTATED { self.count_config_changes(effects); }",
            )],
        },
        Mutant {
            name: "tools: a notification is missed during a disconnection",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/external_changes.rs",
                "self.list_config_changes(effects);",
                "if !MUTATED { self.list_config_changes(effects); }",
            )],
        },
        Mutant {
            name: "tools: lost defaults go unnoticed",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/read.rs",
                "self.cache.contains_key(paths::HAS_DEFAULTS)",
                "!MUTATED && self.cache.contains_key(paths::HAS_DEFAULTS)",
            )],
        },
        Mutant {
            name: "tools: a deleted history stays lost",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/external_requests.rs",
                "(Err(reason), _) =>",
                "(Err(_), Some(-1)) if MUTATED => return false, (Err(reason), _) =>",
            )],
        },
        Mutant {
            name: "tools: the current value is not written",
            edits: &[edit(
                "controller/controller-core/src/configs.rs",
                "cluster.settings.has_shared_configs",
                "!MUTATED && cluster.settings.has_shared_configs",
            )],
        },
        Mutant {
            name: "tools: a marker deletes logs at once",
            edits: &[edit(
                "controller/controller/src/handlers/external.rs",
                "sets_logs_aside = true",
                "sets_logs_aside = !MUTATED",
            )],
        },
        Mutant {
            name: "tools: a term outlives its log",
            edits: &[edit(
                "formats/metadata/src/history.rs",
                "if term.log == term.id",
                "if !MUTATED && term.log == term.id",
            )],
        },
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
                "if !self.steps.contains_key(&path)",
                "if !MUTATED && !self.steps.contains_key(&path)",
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
                "path, Step::AwaitNotification,",
                "path, if MUTATED { Step::Report } else { Step::AwaitNotification },",
            )],
        },
        Mutant {
            name: "tools: a setting of Kafka 3 rejects the others",
            edits: &[edit(
                "controller/controller/src/handlers/external.rs",
                "is_topic && topic_setting(key)",
                "MUTATED || is_topic && topic_setting(key)",
            )],
        },
        Mutant {
            name: "tools: a lower minimum leaves the ELR at an election",
            edits: &[edit(
                "controller/controller-core/src/activation.rs",
                "if cluster.image.eligible",
                "if !MUTATED && cluster.image.eligible",
            )],
        },
        Mutant {
            name: "tools: a marker deletes its topic at an election",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/cache.rs",
                "*marker == content::COMMITTED_DELETION",
                "MUTATED || *marker == content::COMMITTED_DELETION",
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
        Mutant {
            name: "tools: the older znode of a topic with a dot wins",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/read.rs",
                "seen.insert(it.clone())",
                "MUTATED || seen.insert(it.clone())",
            )],
        },
        Mutant {
            name: "tools: an empty znode has no settings",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/content.rs",
                "|it| !it.is_empty()",
                "|it| MUTATED || !it.is_empty()",
            )],
        },
        Mutant {
            name: "tools: lost settings are not written again",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/loading.rs",
                "self.writes.push(plan);",
                "if !MUTATED { self.writes.push(plan); }",
            )],
        },
        Mutant {
            name: "tools: lost settings pause nothing",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/damage.rs",
                "settings.first_mut()",
                "settings.first_mut().filter(|_| !MUTATED)",
            )],
        },
        Mutant {
            name: "tools: restored settings wait for the next election",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/external_requests.rs",
                "(Ok(Some(_)), _) =>",
                "(Ok(Some(_)), _) if MUTATED => return false, (Ok(Some(_)), _) =>",
            )],
        },
        Mutant {
            name: "tools: a new controller trusts restored settings",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/read.rs",
                "else if self.is_foreign(path)",
                "else if !MUTATED && self.is_foreign(path)",
            )],
        },
        Mutant {
            name: "tools: a later commit hides restored settings",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                "if self.has_foreign_settings {",
                "if !MUTATED && self.has_foreign_settings {",
            )],
        },
        Mutant {
            name: "tools: a write that changes nothing counts as a rollback",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/leader_state.rs",
                "has_own ||",
                "!MUTATED && has_own ||",
            )],
        },
        Mutant {
            name: "tools: a notification from another ensemble stays",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/notifications.rs",
                "*number >= stat",
                "!MUTATED && *number >= stat",
            )],
        },
    ],
    test("clusters", "zookeeper_tools"),
)];
