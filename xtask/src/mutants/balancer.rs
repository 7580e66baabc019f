//! Planted bugs in the balancer. Finding them requires the simulator's `--edition 19` or later.

use super::table::{Mutant, edit};

const LAYOUT: &str = "controller/balancer-core/src/layout.rs";
const STEPS: &str = "controller/balancer-core/src/steps.rs";
const EVACUATION: &str = "controller/balancer-core/src/goals/evacuation.rs";

pub(super) const BALANCER: &[Mutant] = &[
    Mutant {
        name: "balancer: a move that evens out the counts ignores racks",
        edits: &[edit(LAYOUT, "own == rack\n", "MUTATED || own == rack\n")],
    },
    Mutant {
        name: "balancer: a draining broker is given replicas",
        edits: &[edit(
            LAYOUT,
            "!broker.draining && !broker.cordoned",
            "(MUTATED || !broker.draining) && !broker.cordoned",
        )],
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
        edits: &[edit(
            EVACUATION,
            "options.goals >= Goals::Repair",
            "MUTATED || options.goals >= Goals::Repair",
        )],
    },
    Mutant {
        name: "balancer: preferred leaders are never reordered",
        edits: &[edit(
            STEPS,
            "None => selection.reorder(",
            "None if MUTATED => {} None => selection.reorder(",
        )],
    },
];
