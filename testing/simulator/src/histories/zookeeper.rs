//! Moves the metadata of a plan to ZooKeeper, and plans its faults.

use std::time::Duration;

use environment_sim::{Random, SimZookeeperSettings};

use super::fault::{Fault, ZookeeperFault, random_target};
use super::plan::{Plan, random_choice, random_millis};

impl Plan {
    pub(super) fn use_zookeeper(&mut self, random: &mut Random) {
        let mut model = SimZookeeperSettings {
            seed: self.seed,
            ..SimZookeeperSettings::default()
        };
        if let Some(availability) = &mut self.availability {
            availability.add_zookeeper_episode(random, self.nodes);
        } else {
            model.lag.1 = random_millis(random, 1, 40);
            model.breaks_one_in = random_choice(random, &[0, 0, 20_000]);
            for _ in 0..1 + random.below(5) {
                let last = self.fault_duration - Duration::from_secs(2);
                let at = random.between(Duration::from_secs(1), last);
                self.faults
                    .push((at, Fault::Ensemble(random_fault(random, self.nodes))));
            }
        }
        self.controllers = self.nodes;
        self.zookeeper = Some(model);
    }
}

fn random_fault(random: &mut Random, nodes: usize) -> ZookeeperFault {
    let target = random_target(random, nodes);
    let time = random_millis(random, 500, 12_000);
    match random.below(12) {
        0..3 => ZookeeperFault::Expired(target),
        3..6 => ZookeeperFault::CutOff(target, time),
        6 | 7 => ZookeeperFault::NoMajority(time),
        8 | 9 => ZookeeperFault::ControllerRemoved,
        _ => ZookeeperFault::LosesReplies(time),
    }
}
