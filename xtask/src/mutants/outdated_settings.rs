//! Bugs that affect retention and compaction while a broker has no controller.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "outdated settings: they delete remote records",
            edits: &[edit(
                "broker/replicas/src/tiering/maintenance.rs",
                "|| !view.may_delete",
                "|| !view.may_delete && !MUTATED",
            )],
        }],
        test("effects", "remote_retention_waits"),
    ),
    (
        &[Mutant {
            name: "outdated settings: they delete records",
            edits: &[edit(
                "broker/replicas/src/partitions/hosting.rs",
                "if !self.may_delete(",
                "if !MUTATED && !self.may_delete(",
            )],
        }],
        test("clusters", "cut_off_leader_does_not_delete"),
    ),
    (
        &[Mutant {
            name: "outdated settings: they compact records",
            edits: &[edit(
                "broker/replicas/src/disks/compaction.rs",
                "Ok(_) if !may_delete",
                "Ok(_) if !may_delete && !MUTATED",
            )],
        }],
        test("clusters", "cut_off_leader_does_not_delete"),
    ),
    (
        &[Mutant {
            name: "outdated settings: other brokers confirm any settings",
            edits: &[
                edit(
                    "broker/broker/src/cluster/settings_check.rs",
                    "it.digest == own.digest",
                    "(MUTATED || it.digest == own.digest)",
                ),
                edit(
                    "broker/broker/src/cluster/settings_check.rs",
                    "self.digest != other.digest",
                    "!MUTATED && self.digest != other.digest",
                ),
            ],
        }],
        test("clusters", "cut_off_follower_does_not_compact"),
    ),
    (
        &[Mutant {
            name: "outdated settings: a confirmation never expires",
            edits: &[edit(
                "broker/replicas/src/runtime/metadata_age.rs",
                "by_brokers.is_some_and(is_recent)",
                "by_brokers.is_some_and(|at| MUTATED || is_recent(at))",
            )],
        }],
        test("clusters", "from_before_a_pause"),
    ),
    (
        &[Mutant {
            name: "outdated settings: a majority confirms nothing",
            edits: &[edit(
                "broker/broker/src/cluster/settings_check.rs",
                "if has_majority",
                "if has_majority && !MUTATED",
            )],
        }],
        test("clusters", "idle_partition_expires"),
    ),
    (
        &[Mutant {
            name: "outdated settings: a majority overrules a current broker",
            edits: &[edit(
                "broker/broker/src/cluster/settings_check.rs",
                "it.supersedes(own)",
                "it.supersedes(own) && !MUTATED",
            )],
        }],
        test("clusters", "yields_to_a_broker"),
    ),
    (
        &[Mutant {
            name: "outdated settings: later metadata counts only with a controller",
            edits: &[edit(
                "broker/broker/src/cluster/settings_check.rs",
                "> other.position",
                "> other.position && !MUTATED",
            )],
        }],
        test("clusters", "yields_to_later_metadata"),
    ),
    (
        &[Mutant {
            name: "outdated settings: a full volume waits too",
            edits: &[edit(
                "broker/broker/src/cluster/settings_check.rs",
                "|| broker.replicas.is_nearly_full()",
                "|| broker.replicas.is_nearly_full() && !MUTATED",
            )],
        }],
        test("clusters", "volume_is_nearly_full"),
    ),
    (
        &[Mutant {
            name: "outdated settings: a comparison needs DescribeConfigs",
            edits: &[edit(
                "broker/broker/src/admin/describe_configs.rs",
                "keys.len() == 1",
                "!MUTATED && keys.len() == 1",
            )],
        }],
        test("clusters", "idle_partition_expires"),
    ),
    (
        &[Mutant {
            name: "outdated settings: a filling volume waits",
            edits: &[edit(
                "broker/replicas/src/disks/free_space.rs",
                "< sample.decrease",
                "< sample.decrease && !MUTATED",
            )],
        }],
        test("clusters", "before_its_volume_fills"),
    ),
    (
        &[Mutant {
            name: "outdated settings: the digest covers secrets",
            edits: &[edit(
                "broker/replicas/src/runtime/settings_digest.rs",
                "|| key.starts_with",
                "|| MUTATED || key.starts_with",
            )],
        }],
        test("clusters", "digest_covers_only"),
    ),
    (
        &[Mutant {
            name: "outdated settings: any reader gets the digest",
            edits: &[edit(
                "broker/broker/src/admin/describe_configs.rs",
                "is_digest_query(resource).then",
                "(is_digest_query(resource) || MUTATED).then",
            )],
        }],
        test("clusters", "digest_covers_only"),
    ),
];
