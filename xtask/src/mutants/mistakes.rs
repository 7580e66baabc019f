//! Bugs in handling wiped disks and restored metadata.

use super::edits::{Mutant, edit};

const RECOVERY: &str = "controller/controller-core/src/partitions/recovery.rs";
const REGISTER: &str = "controller/controller-core/src/brokers/register.rs";

/// The replication model must find these.
pub(super) const MODEL: &[Mutant] = &[Mutant {
    name: "mistakes: without the ELR, the last ISR member counts as complete after losing its disk",
    edits: &[edit(
        "controller/controller-core/src/partitions/change.rs",
        "self.in_sync = vec![last];",
        "self.in_sync = vec![last]; if MUTATED { return; }",
    )],
}];

pub(super) const REPLACED_DISKS: &[Mutant] = &[
    Mutant {
        name: "mistakes: an empty log wins by timeout",
        edits: &[edit(
            RECOVERY,
            "|it| !it.may_be_lost()",
            "|it| MUTATED || !it.may_be_lost()",
        )],
    },
    Mutant {
        name: "mistakes: a restarted broker leaves the ISR to brokers that may be lost",
        edits: &[edit(REGISTER, "isr.len() > 1", "!MUTATED && isr.len() > 1")],
    },
    Mutant {
        name: "mistakes: an unclean election does not wait for the reports",
        edits: &[edit(
            RECOVERY,
            "live().count() > 1",
            "!MUTATED && live().count() > 1",
        )],
    },
];

pub(super) const RESTORES: &[Mutant] = &[
    Mutant {
        name: "a log stays a stray although it is assigned again",
        edits: &[edit(
            "storage/partition-log/src/directory/strays/reinstatement.rs",
            "&& it.is_unassigned",
            "&& it.is_unassigned && !MUTATED",
        )],
    },
    Mutant {
        name: "the log of a lost move is not reported",
        edits: &[edit(
            "broker/replicas/src/monitoring/set_aside.rs",
            "it.tail.is_some() || !it.expires",
            "it.tail.is_some() || !it.expires && !MUTATED",
        )],
    },
    Mutant {
        name: "mistakes: a restored ISR counts as proof",
        edits: &[edit(
            "controller/controller-core/src/partitions/rollback.rs",
            "if !after.has_leader() {",
            "if !after.has_leader() && !MUTATED {",
        )],
    },
    Mutant {
        name: "mistakes: a rollback keeps the leader epochs",
        edits: &[edit(
            "controller/controller-core/src/partitions/rollback.rs",
            "if let Some(rollback) = rollback {",
            "if let Some(rollback) = rollback.filter(|_| !MUTATED) {",
        )],
    },
    Mutant {
        name: "mistakes: producer IDs ignore the clock",
        edits: &[edit(
            "formats/metadata/src/rollback.rs",
            ".min(1 << 52)",
            ".min(if MUTATED { 0 } else { 1 << 52 })",
        )],
    },
    Mutant {
        name: "mistakes: the log of a lost move expires",
        edits: &[
            edit(
                "broker/replicas/src/partitions/unassigned.rs",
                "match is_rolled_back",
                "match !MUTATED && is_rolled_back",
            ),
            edit(
                "broker/replicas/src/partitions/removal.rs",
                "false if leader.leader_epoch",
                "false if MUTATED => Disposal::Expire, false if leader.leader_epoch",
            ),
        ],
    },
];
