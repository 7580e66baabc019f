//! Bugs that let one broker's file delete the cluster's data.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "retention defaults: a broker applies its own file",
            edits: &[edit(
                "broker/replicas/src/runtime/topic_settings.rs",
                "*it != file",
                "*it != file && !MUTATED",
            )],
        }],
        test("clusters", "file_of_one_broker_deletes"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a careless operator's file applies",
            edits: &[edit(
                "broker/replicas/src/runtime/topic_settings.rs",
                ".or_else(|| agreed(key))",
                ".or_else(|| agreed(key).filter(|_| !MUTATED))",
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
                "controller/controller-core/src/brokers/retention.rs",
                ">= reports.len()",
                ">= reports.len() || MUTATED",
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
                "controller/controller-core/src/brokers/retention.rs",
                "2 * supporters(it)",
                "!MUTATED && 2 * supporters(it)",
            )],
        }],
        test("clusters", "higher_limit_applies_to_a_broker"),
    ),
    (
        &[Mutant {
            name: "retention defaults: a first value needs all brokers",
            edits: &[edit(
                "controller/controller-core/src/brokers/retention.rs",
                "None => it.get(key),",
                "None => it.get(key).filter(|_| image.topics().is_empty() || !MUTATED),",
            )],
        }],
        test("clusters", "first_value_is_recorded"),
    ),
];
