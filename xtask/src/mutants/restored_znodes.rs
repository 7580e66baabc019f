//! Bugs that mishandle a restore of some of ZooKeeper's znodes.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[
            Mutant {
                name: "tools: a restored leader epoch is ignored",
                edits: &[edit(
                    "broker/replicas/src/partitions/epoch_ahead.rs",
                    "if epoch < applied",
                    "if !MUTATED && epoch < applied",
                )],
            },
            Mutant {
                name: "tools: a restored state waits for the next failover",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/partition_writes.rs",
                    "Some(now + RELOAD_DELAY)",
                    "(!MUTATED).then(|| now + RELOAD_DELAY)",
                )],
            },
            Mutant {
                name: "tools: a disconnected controller misses a restored state",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/commits.rs",
                    "self.check_all_states(effects);",
                    "if !MUTATED { self.check_all_states(effects); }",
                )],
            },
            Mutant {
                name: "tools: the controller distrusts its own writes",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/partition_writes.rs",
                    "*sequence >= oldest",
                    "!MUTATED && *sequence >= oldest",
                )],
            },
            Mutant {
                name: "tools: deleted parents stay deleted",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/loading.rs",
                    "(!parents.is_empty())",
                    "(!MUTATED && !parents.is_empty())",
                )],
            },
            Mutant {
                name: "tools: a restored topic starts empty",
                edits: &[edit(
                    "broker/replicas/src/partitions/assignments.rs",
                    "any(|it| it.created) {\n            self.keep",
                    "any(|it| !MUTATED && it.created) { self.keep",
                )],
            },
            Mutant {
                name: "tools: a later commit hides a restored state",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "if !self.replaced.is_empty()",
                    "if !MUTATED && !self.replaced.is_empty()",
                )],
            },
            Mutant {
                name: "tools: a second restore reuses the epochs of the first",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/damage.rs",
                    "image.highest_skipped_epoch()",
                    "if MUTATED { known } else { image.highest_skipped_epoch() }",
                )],
            },
            Mutant {
                name: "tools: a restored state is trusted",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "(zxid > self.zxid",
                    "(!MUTATED && zxid > self.zxid",
                )],
            },
            Mutant {
                name: "tools: a deleted partition counts as new",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "if cached.is_some() ||",
                    "if !MUTATED && cached.is_some() ||",
                )],
            },
            Mutant {
                name: "tools: the state of an earlier release is distrusted",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "it.epoch < writer",
                    "!MUTATED && it.epoch < writer",
                )],
            },
            Mutant {
                name: "tools: a state that names the next controller is trusted",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "writer < self.reader",
                    "(MUTATED || writer < self.reader)",
                )],
            },
            Mutant {
                name: "tools: a controller does not undo an edit",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/election.rs",
                    "last_served.as_ref()",
                    "last_served.as_ref().filter(|_| !MUTATED)",
                )],
            },
            Mutant {
                name: "tools: a controller relies on metadata of an older epoch",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/loading.rs",
                    "self.image.position().epoch.next() == epoch",
                    "(MUTATED || self.image.position().epoch.next() == epoch)",
                )],
            },
            Mutant {
                name: "tools: a restored leader ends the wait for other logs",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/damage.rs",
                    "after.last_known_eligible_leaders.clear();",
                    "after.last_known_eligible_leaders =
                         Vec::from_iter(partition.last_leader().filter(|_| MUTATED));",
                )],
            },
            Mutant {
                name: "tools: a restored assignment drops partitions",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "assignments.extend(omitted);",
                    "assignments.extend(omitted.filter(|_| !MUTATED));",
                )],
            },
            Mutant {
                name: "tools: a restored topic znode is trusted",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "self.is_foreign(&paths::topic(topic))",
                    "!MUTATED && self.is_foreign(&paths::topic(topic))",
                )],
            },
            Mutant {
                name: "tools: a topic that returns without partitions counts as new",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "false) => true,",
                    "false) => !MUTATED,",
                )],
            },
            Mutant {
                name: "tools: a topic that returns without settings gets the defaults",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "topic || is_replaced",
                    "topic || !MUTATED && is_replaced",
                )],
            },
            Mutant {
                name: "tools: a new partition ignores the restore of its topic",
                edits: &[edit(
                    "controller/controller-core/src/topics/mod.rs",
                    "cluster.image.highest_skipped_epoch()",
                    "if MUTATED { cluster.image.last_rollback() }
                     else { cluster.image.highest_skipped_epoch() }",
                )],
            },
            Mutant {
                name: "tools: a tool's partition starts at epoch 0",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "history(cache)",
                    "history(cache).filter(|_| !MUTATED)",
                )],
            },
            Mutant {
                name: "tools: a second restore hides the loss of the first",
                edits: &[edit(
                    "formats/metadata/src/rollback.rs",
                    "image.rollback_list(key)",
                    "image.rollback_list(key).filter(|_| !MUTATED)",
                )],
            },
            Mutant {
                name: "tools: corrections pass for the commits of an earlier release",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "self.current_summary()?",
                    "self.current_summary().filter(|_| !MUTATED)?",
                )],
            },
            Mutant {
                name: "tools: a cleanup hides a restore",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "json!(self.zxid)",
                    "json!(if MUTATED { i64::MAX } else { self.zxid })",
                )],
            },
            Mutant {
                name: "tools: a write during the corrections hides an earlier one",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/leader_state.rs",
                    "self.cleanups.is_empty()",
                    "(MUTATED || self.cleanups.is_empty())",
                )],
            },
            Mutant {
                name: "tools: an offset of Kafka's outlasts a partial restore",
                edits: &[edit(
                    "broker/broker/src/groups/offset_limits.rs",
                    "image.rollbacks_of(partition)",
                    "image.rollbacks_of(partition).filter(|_| !MUTATED)",
                )],
            },
            Mutant {
                name: "tools: a transaction commits in a restored topic",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/damage.rs",
                    "if may_lack_partitions {",
                    "if !MUTATED && may_lack_partitions {",
                )],
            },
            Mutant {
                name: "tools: restored settings fence producers",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/damage.rs",
                    "let may_lack_partitions =",
                    "let may_lack_partitions = MUTATED ||",
                )],
            },
            Mutant {
                name: "tools: a controller relies on corrections that it has not written",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/leader_state.rs",
                    "!has_replaced_states",
                    "MUTATED || !has_replaced_states",
                )],
            },
            Mutant {
                name: "tools: a new topic takes the name of a removed one",
                edits: &[edit(
                    "controller/controller-core/src/topics/create.rs",
                    "cluster.image.has_missing_topics()",
                    "!MUTATED && cluster.image.has_missing_topics()",
                )],
            },
            Mutant {
                name: "tools: an accepted removal blocks topic creation after a later rollback",
                edits: &[edit(
                    "controller/controller-core/src/configs.rs",
                    "acceptance_record(&records)",
                    "acceptance_record(&records).filter(|_| !MUTATED)",
                )],
            },
            Mutant {
                name: "tools: a removed topic goes unnoticed",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "json!(self.topic_count)",
                    "json!(if MUTATED { 0 } else { self.topic_count })",
                )],
            },
            Mutant {
                name: "tools: an added partition counts as a restore",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "if adds_partition",
                    "if !MUTATED && adds_partition",
                )],
            },
            Mutant {
                name: "tools: partitions of an earlier topic stay",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/rewrite.rs",
                    "self.delete_other_partitions(topic);",
                    "if !MUTATED { self.delete_other_partitions(topic); }",
                )],
            },
            Mutant {
                name: "tools: the logs of a restored topic are removed on schedule",
                edits: &[edit(
                    "broker/replicas/src/partitions/assignments.rs",
                    "self.cancel_topic_deletions();",
                    "if !MUTATED { self.cancel_topic_deletions(); }",
                )],
            },
            Mutant {
                name: "tools: a later commit hides a restored topic znode",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "it.lists(topic)",
                    "!MUTATED && it.lists(topic)",
                )],
            },
            Mutant {
                name: "tools: an election without a commit hides a restore",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "&& has_later_commit",
                    "&& (MUTATED || has_later_commit)",
                )],
            },
            Mutant {
                name: "tools: an empty log end hides a restore",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/log_end.rs",
                    "history(cache)?.expects_log_end()",
                    "(!MUTATED && history(cache)?.expects_log_end())",
                )],
            },
            Mutant {
                name: "tools: an import after an export counts as a restore",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/export.rs",
                    "!image.expects_log_end()",
                    "MUTATED || !image.expects_log_end()",
                )],
            },
            Mutant {
                name: "tools: an export hides a restore of all znodes",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/export.rs",
                    "StampCheck::Contained",
                    "StampCheck::Contained || MUTATED",
                )],
            },
            Mutant {
                name: "tools: an export hides a restore of some znodes",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/export.rs",
                    "|| has_damage",
                    "|| !MUTATED && has_damage",
                )],
            },
            Mutant {
                name: "tools: a block of producer IDs includes the skipped ones",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/content.rs",
                    "(next - PRODUCER_ID_BLOCK_SIZE).max(0)",
                    "if MUTATED { 0 } else { (next - PRODUCER_ID_BLOCK_SIZE).max(0) }",
                )],
            },
            Mutant {
                name: "tools: the topic ID of settings is ignored",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "other != id",
                    "!MUTATED && other != id",
                )],
            },
            Mutant {
                name: "tools: a returning topic has the settings of its replacement",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/read.rs",
                    "ids_match == Some(false)",
                    "!MUTATED && ids_match == Some(false)",
                )],
            },
            Mutant {
                name: "tools: an invalid partition of a tool is accepted",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/rewrite.rs",
                    ".skip(topic.partitions.len())",
                    ".skip(topic.partitions.len() + usize::from(MUTATED))",
                )],
            },
            Mutant {
                name: "tools: a rewritten state keeps its leader epoch",
                edits: &[edit(
                    "controller/metadata-store/src/zookeeper/znodes/rewrite.rs",
                    "last.leader_epoch.0.saturating_add(1)",
                    "last.leader_epoch.0.saturating_add(i32::from(!MUTATED))",
                )],
            },
        ],
        test("clusters", "restored_states"),
    ),
    (
        &[Mutant {
            name: "tools: broker epochs fall in a new ensemble",
            edits: &[edit(
                "controller/metadata-store/src/session.rs",
                "registered.0.saturating_add(distance)",
                "if MUTATED { 0 } else { registered.0.saturating_add(distance) }",
            )],
        }],
        test("clusters", "older_disk_from_before_the_copy"),
    ),
    (
        &[Mutant {
            name: "tools: a migration trusts a restored state",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/migration/steps.rs",
                "TreeLoader::new(paths::metadata_roots())",
                "TreeLoader::new(paths::metadata_roots().skip(usize::from(MUTATED)))",
            )],
        }],
        test("clusters", "migration_distrusts"),
    ),
    (
        &[Mutant {
            name: "tools: an idle controller misses the deletion of its commit znode",
            edits: &[edit(
                "controller/metadata-store/src/zookeeper/partition_writes.rs",
                "|| ends_commits",
                "|| ends_commits && !MUTATED",
            )],
        }],
        test("clusters", "controller_resigns_while_a_znode"),
    ),
];
