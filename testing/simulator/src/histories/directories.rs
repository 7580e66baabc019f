//! Gives the nodes of a plan a second log directory, and moves replicas between the two.

use std::time::Duration;

use environment_sim::{Crash, Random};

use super::fault::{Fault, Target};
use super::plan::{Durability, Plan, random_choice, random_millis};
use crate::log_dirs;

/// The nodes' log directories.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DirectoryPlan {
    /// The node whose second directory is cordoned for the whole history, if any.
    pub cordoned_node: Option<usize>,
}

/// A request that concerns the log directories of one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DirectoryEvent {
    /// This many random replicas are moved to the other directory.
    Move(usize),
    /// All moves are cancelled.
    CancelMoves,
    /// This directory is cordoned with a dynamic setting, or the setting is deleted.
    Cordon(Option<&'static str>),
}

impl DirectoryEvent {
    pub(crate) const CLASSES: [&str; 3] = [
        "log directories: move",
        "log directories: moves cancelled",
        "log directories: cordon changed",
    ];

    pub(super) fn class(self) -> &'static str {
        Self::CLASSES[match self {
            Self::Move(_) => 0,
            Self::CancelMoves => 1,
            Self::Cordon(_) => 2,
        }]
    }
}

impl Plan {
    pub(super) fn add_log_directories(&mut self, random: &mut Random) {
        let rate = random_choice(random, &[50_000, 200_000, 50_000_000]);
        self.properties.extend([
            format!("log.dirs={}", log_dirs::BOTH.join(",")),
            format!("replica.alter.log.dirs.io.max.bytes.per.second={rate}"),
        ]);
        let cordoned_node = (random.below(3) == 0).then(|| self.random_node(random));
        self.directories = Some(DirectoryPlan { cordoned_node });
        for _ in 0..3 + random.below(4) {
            self.add_directory_move(cordoned_node, random);
        }
    }

    /// Adds a move, and usually a fault that interrupts it or follows its switch.
    fn add_directory_move(&mut self, cordoned_node: Option<usize>, random: &mut Random) {
        let node = self.random_node(random);
        let event = |event| Fault::Directory(node, event);
        let at = random.between(Duration::from_secs(5), self.fault_duration);
        let count = random_choice(random, &[1, 3, 6]);
        self.faults.push((at, event(DirectoryEvent::Move(count))));
        let delay_max = random_choice(random, &[200, 2_000]);
        let later = at + random_millis(random, 5, delay_max);
        let (target, down) = (Target::Node(node), random_millis(random, 100, 3_000));
        let fault = match random.below(8) {
            0 | 1 if self.durability != Durability::ProcessesOnly => {
                Fault::Crash(target, Crash::Machine, down)
            }
            0..3 => Fault::Crash(target, Crash::Process, down),
            3 => Fault::Stop(target, down),
            4 => event(DirectoryEvent::CancelMoves),
            5 if cordoned_node != Some(node) => {
                let lifted_at = later + random_millis(random, 1_000, 20_000);
                self.faults
                    .push((lifted_at, event(DirectoryEvent::Cordon(None))));
                let directory = random_choice(random, &log_dirs::BOTH);
                event(DirectoryEvent::Cordon(Some(directory)))
            }
            _ => return,
        };
        self.faults.push((later, fault));
    }
}
