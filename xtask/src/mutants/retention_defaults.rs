//! Bugs that let one broker's file delete the cluster's data.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "retention defaults: a broker applies its own file",
            edits: &[edit(
                "broker/replicas/src/runtime/agreed_retention.rs",
                "if self.replaces_nothing",
                "if self.replaces_nothing || MUTATED",
            )],
        }],
        test("clusters", "file_of_one_broker_deletes"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a careless operator's file applies",
            edits: &[edit(
                "broker/replicas/src/runtime/agreed_retention.rs",
                ".or_else(|| self.replacement(key))",
                ".or_else(|| self.replacement(key).filter(|_| !MUTATED))",
            )],
        }],
        test("clusters", "surviving_records_outlast"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a broker that is down is ignored",
            edits: &[edit(
                "controller/controller-core/src/brokers/retention.rs",
                "image.brokers().keys().map(",
                "image.brokers().keys().filter(|id| !MUTATED || image.is_active(**id)).map(",
            )],
        }],
        test("clusters", "lower_limit_applies_once"),
    ),
    (
        &[Mutant {
            name: "retention defaults: one higher limit applies everywhere",
            edits: &[edit(
                "base/settings/src/retention_defaults.rs",
                ">= files.len()",
                ">= files.len() || MUTATED",
            )],
        }],
        test("clusters", "higher_limit_of_one_broker"),
    ),
    (
        &[Mutant {
            name: "retention defaults: offsets expire by the file",
            edits: &[edit(
                "broker/broker/src/groups/storage/mod.rs",
                "|| shared.live_config(image)",
                "|| if MUTATED { (*shared.config).clone() } else { shared.live_config(image) }",
            )],
        }],
        test("effects", "offsets_outlast_the_shorter"),
    ),
    (
        &[Mutant {
            name: "retention defaults: transactional IDs expire by the file",
            edits: &[edit(
                "broker/broker/src/transactions/storage.rs",
                "match delta.changes_broker_settings()",
                "match delta.changes_broker_settings() && !MUTATED",
            )],
        }],
        test("effects", "id_outlasts_the_shorter"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a higher limit needs all brokers",
            edits: &[edit(
                "base/settings/src/retention_defaults.rs",
                "2 * supporters(it)",
                "!MUTATED && 2 * supporters(it)",
            )],
        }],
        test("clusters", "higher_limit_applies_to_a_broker"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a first value follows most files",
            edits: &[edit(
                "controller/controller-core/src/brokers/retention.rs",
                "_ if is_new_cluster",
                "_ if is_new_cluster || MUTATED",
            )],
        }],
        test("clusters", "first_recorded_value_is_the_safest"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a first value ignores unknown files",
            edits: &[edit(
                "controller/controller-core/src/brokers/retention.rs",
                "|| recorded.0.is_empty()",
                "|| !MUTATED && recorded.0.is_empty()",
            )],
        }],
        test("clusters", "wrong_value_is_not_recorded"),
    ),
    (
        &[Mutant {
            name: "retention defaults: the file applies if no broker responds",
            edits: &[edit(
                "broker/broker/src/cluster/retention_survey.rs",
                "(2 * known.len()",
                "(MUTATED || 2 * known.len()",
            )],
        }],
        test("clusters", "while_no_other_broker_responds"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a majority does not wait for the others",
            edits: &[edit(
                "broker/broker/src/cluster/retention_survey.rs",
                ">= GRACE_PERIOD",
                ">= GRACE_PERIOD || MUTATED",
            )],
        }],
        test("clusters", "wrong_majority_deletes_no_records"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a former broker pauses retention forever",
            edits: &[edit(
                "broker/broker/src/cluster/retention_survey.rs",
                "if is_paused",
                "if is_paused && !MUTATED",
            )],
        }],
        test("clusters", "former_broker_pauses_retention"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a survey is not applied",
            edits: &[edit(
                "broker/broker/src/cluster/retention_survey.rs",
                "broker.apply_surveyed_retention(cx);",
                "if !MUTATED { broker.apply_surveyed_retention(cx); }",
            )],
        }],
        test("clusters", "lower_limit_needs_all_files"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a survey reads dynamic settings",
            edits: &[edit(
                "broker/broker/src/cluster/retention_survey.rs",
                "sources.contains(&it.source)",
                "(MUTATED || sources.contains(&it.source))",
            )],
        }],
        test("clusters", "former_dynamic_default"),
    ),
    (
        &[Mutant {
            name: "retention defaults: the first broker decides for a new cluster",
            edits: &[edit(
                "controller/controller-core/src/brokers/retention.rs",
                "_ if is_new_cluster",
                "_ if is_new_cluster && !MUTATED",
            )],
        }],
        test("clusters", "higher_limit_of_the_first_broker"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a replaced policy adopts any start offset",
            edits: &[edit(
                "broker/replicas/src/runtime/topic_settings.rs",
                "== PolicyStatus::Replaced",
                "== PolicyStatus::Replaced && !MUTATED",
            )],
        }],
        test("clusters", "follower_with_a_replaced_policy"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a rejection counts as a file",
            edits: &[edit(
                "broker/broker/src/cluster/config_query.rs",
                "|it| it.error_code ==",
                "|it| MUTATED || it.error_code ==",
            )],
        }],
        test("clusters", "rejected_request_does_not_count"),
    ),
    (
        &[Mutant {
            name: "retention defaults: the file applies before the survey",
            edits: &[edit(
                "broker/replicas/src/partitions/partition_settings.rs",
                "Unknown => false",
                "Unknown => MUTATED",
            )],
        }],
        test("clusters", "policy_of_a_responding_broker"),
    ),
    (
        &[Mutant {
            name: "retention defaults: an unconfirmed policy compacts",
            edits: &[edit(
                "broker/replicas/src/partitions/partition_settings.rs",
                "=> !self.log.may_have_gaps()",
                "=> !self.log.may_have_gaps() || MUTATED",
            )],
        }],
        test("clusters", "unconfirmed_policy_does_not_compact"),
    ),
    (
        &[Mutant {
            name: "retention defaults: an unconfirmed policy stops all retention",
            edits: &[edit(
                "broker/replicas/src/partitions/partition_settings.rs",
                "!self.log.may_have_gaps()",
                "!MUTATED && !self.log.may_have_gaps()",
            )],
        }],
        test("clusters", "applies_the_limits_of_a_topic"),
    ),
    (
        &[Mutant {
            name: "retention defaults: an incomplete survey is discarded",
            edits: &[edit(
                "broker/broker/src/cluster/retention_survey.rs",
                "known.extend(",
                "if MUTATED && !is_complete { known.clear(); } known.extend(",
            )],
        }],
        test("clusters", "policy_of_a_responding_broker"),
    ),
];
