//! Bugs that trust a wrong clock.

use super::catalog::Finder;
use super::edits::{Mutant, edit};
use super::foreign_state::test;

pub(super) const TABLES: &[(&[Mutant], Finder)] = &[
    (
        &[Mutant {
            name: "clocks: a node that is alone ends its lead",
            edits: &[edit(
                "controller/controller/src/sessions.rs",
                "offsets.len() > 1",
                "MUTATED || offsets.len() > 1",
            )],
        }],
        test("clusters", "when_it_is_alone"),
    ),
    (
        &[Mutant {
            name: "clocks: those of stopped brokers count",
            edits: &[edit(
                "controller/controller/src/sessions.rs",
                "&& is_running(it)",
                "&& (MUTATED || is_running(it))",
            )],
        }],
        test("clusters", "of_stopped_brokers_delay"),
    ),
    (
        &[Mutant {
            name: "clocks: a new controller ends a lead",
            edits: &[edit(
                "broker/replicas/src/runtime/clock_lead.rs",
                "if awaits_clocks",
                "if !MUTATED && awaits_clocks",
            )],
        }],
        test("clusters", "becomes_the_controller"),
    ),
    (
        &[Mutant {
            name: "clocks: a clock that was behind ages the records",
            edits: &[edit(
                "storage/partition-log/src/retention.rs",
                "appended.max(now)",
                "appended.max(if MUTATED { appended } else { now })",
            )],
        }],
        test("logs", "clock_that_was_behind"),
    ),
    (
        &[
            Mutant {
                name: "clocks: a clock that is ahead shortens the retention",
                edits: &[edit(
                    "storage/partition-log/src/wall_clock.rs",
                    "saturating_sub(self.lead_ms)",
                    "saturating_sub(if MUTATED { 0 } else { self.lead_ms })",
                )],
            },
            Mutant {
                name: "clocks: a clock that is ahead lets offsets expire",
                edits: &[edit(
                    "broker/broker/src/groups/cluster_snapshot.rs",
                    "|| self.clock_lead",
                    "|| !MUTATED && self.clock_lead",
                )],
            },
            Mutant {
                name: "clocks: the earliest clock delays all retention",
                edits: &[edit(
                    "controller/controller/src/sessions.rs",
                    "(offsets.len() - 1) / 2",
                    "if MUTATED { 0 } else { (offsets.len() - 1) / 2 }",
                )],
            },
        ],
        test("clusters", "wrong_clocks::"),
    ),
    (
        &[Mutant {
            name: "clocks: a restart repeats a declared restore",
            edits: &[edit(
                "controller/controller-core/src/brokers/register.rs",
                "|| is_restart",
                "|| is_restart && !MUTATED",
            )],
        }],
        test("decisions", "repeats_no_restore"),
    ),
    (
        &[Mutant {
            name: "clocks: the date of a declaration hides a restore",
            edits: &[edit(
                "controller/controller-core/src/brokers/register.rs",
                ".rollback < image.last_rollback()",
                ".rollback < image.last_rollback() || MUTATED",
            )],
        }],
        test("decisions", "whatever_its_date"),
    ),
];
