//! Bugs that make the timeline wrong or incomplete.

use super::edits::{Mutant, edit};

const DECISION: &str = "timeline/timeline/src/decision.rs";

pub(super) const TIMELINE: &[Mutant] = &[
    Mutant {
        name: "timeline: an expired session is reported as a refused connection",
        edits: &[edit(
            "controller/controller/src/state/isolation.rs",
            "Cause::SessionExpired",
            "if MUTATED { Cause::ConnectionRefused } else { Cause::SessionExpired }",
        )],
    },
    Mutant {
        name: "timeline: the preferred replica is reported as the leader",
        edits: &[edit(
            DECISION,
            "then_some(partition.leader.0)",
            "then_some(if MUTATED { partition.replicas[0].0 } else { partition.leader.0 })",
        )],
    },
    Mutant {
        name: "timeline: ISR changes without an election are not recorded",
        edits: &[edit(
            DECISION,
            "(before != after ||",
            "(before != after && !MUTATED ||",
        )],
    },
    Mutant {
        name: "timeline: a restart does not load the stored events",
        edits: &[edit(
            "timeline/timeline/src/file.rs",
            "Line::decode_file(&content)",
            "Line::decode_file(&content).filter(|_| !MUTATED)",
        )],
    },
    Mutant {
        name: "timeline: the controller ignores the events of other nodes",
        edits: &[edit(
            "controller/controller/src/state/events.rs",
            "timeline.merge(request.lines);",
            "if !MUTATED { timeline.merge(request.lines); }",
        )],
    },
];
