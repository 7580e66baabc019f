//! Planted bugs in the balancer, in moves between log directories and in the stop check.

use super::edits::{Mutant, edit};

const LAYOUT: &str = "controller/balancer-core/src/layout.rs";
const STEPS: &str = "controller/balancer-core/src/steps.rs";
const EVACUATION: &str = "controller/balancer-core/src/goals/evacuation.rs";
/// The controller checks each planned step again, which would hide some bugs in the planner.
const VALIDATION: &str = "controller/controller-core/src/balancer/steps.rs";
const STOP: &str = "controller/maintenance-core/src/stop.rs";

pub(super) const BALANCER: &[Mutant] = &[
    Mutant {
        name: "balancer: a move that evens out the counts ignores racks",
        edits: &[edit(LAYOUT, "own == rack\n", "MUTATED || own == rack\n")],
    },
    Mutant {
        name: "balancer: a draining broker is given replicas",
        edits: &[
            edit(
                LAYOUT,
                "!broker.draining && !broker.cordoned",
                "(MUTATED || !broker.draining) && !broker.cordoned",
            ),
            edit(
                VALIDATION,
                "!planned.config.drain_brokers.contains(id)",
                "(MUTATED || !planned.config.drain_brokers.contains(id))",
            ),
        ],
    },
    Mutant {
        name: "balancer: a difference of one replica is corrected back and forth",
        edits: &[
            edit(
                "controller/balancer-core/src/goals/replicas.rs",
                "total_gap_min: 2,",
                "total_gap_min: if MUTATED { 1 } else { 2 },",
            ),
            edit(STEPS, ">= (1, 2);", ">= (1, if MUTATED { 1 } else { 2 });"),
        ],
    },
    Mutant {
        name: "balancer: a drain removes the replica without replacing it",
        edits: &[edit(
            STEPS,
            "let mut bytes = 0;",
            "let mut bytes = 0; \
             if MUTATED && relocation.reason == Reason::Drain { replicas.retain(|it| *it != to); }",
        )],
    },
    Mutant {
        name: "balancer: one dead broker counts as a rack outage and is never replaced",
        edits: &[edit(
            EVACUATION,
            "alive == 0 && down > 1",
            "alive == 0 && down > usize::from(!MUTATED)",
        )],
    },
    Mutant {
        name: "balancer: mode advise replaces lost replicas",
        edits: &[
            edit(
                EVACUATION,
                "options.goals >= Goals::Repair",
                "MUTATED || options.goals >= Goals::Repair",
            ),
            edit(
                "controller/controller/src/balancer/mod.rs",
                "config.request.is_some() || !config.drain_brokers.is_empty()",
                "MUTATED || config.request.is_some() || !config.drain_brokers.is_empty()",
            ),
        ],
    },
    Mutant {
        name: "balancer: preferred leaders are never reordered",
        edits: &[edit(
            STEPS,
            "None => selection.reorder(",
            "None if MUTATED => {} None => selection.reorder(",
        )],
    },
    Mutant {
        name: "balancer: a replica that is being added raises the leader's minimum ISR",
        edits: &[edit(
            "broker/replica-core/src/leader/mod.rs",
            "!assignment.adding_replicas.contains(id)",
            "MUTATED || !assignment.adding_replicas.contains(id)",
        )],
    },
    Mutant {
        name: "directory move: the switch does not copy the latest records",
        edits: &[edit(
            "storage/partition-log/src/moving/switch.rs",
            "log_move.finish_round()?;",
            "if !MUTATED { log_move.finish_round()?; }",
        )],
    },
    Mutant {
        name: "directory move: the copy of a cancelled or interrupted move is kept",
        edits: &[edit(
            "storage/partition-log/src/directory/departures.rs",
            "if !self.disk().exists(path) {\n            return Ok(());",
            "if MUTATED || !self.disk().exists(path) { return Ok(());",
        )],
    },
    Mutant {
        name: "stop check: a dead broker counts until it leaves the ISR",
        edits: &[edit(
            STOP,
            "let remaining = self.remaining(in_sync, &self.live_brokers);",
            "let remaining = if MUTATED { \
             self.remaining(in_sync, &partition.in_sync.iter().copied().collect()) \
             } else { self.remaining(in_sync, &self.live_brokers) };",
        )],
    },
];
