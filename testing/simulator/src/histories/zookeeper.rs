//! Selects the histories that use ZooKeeper, and plans their ZooKeeper faults.

use std::time::Duration;

use environment_sim::{Random, SimZookeeperSettings};

use super::fault::{Fault, ZookeeperFault, random_target};
use super::plan::{random_choice, random_millis};

/// One in this many histories uses ZooKeeper.
const ZOOKEEPER_ONE_IN: u64 = 5;
/// Mixed into the seed of a separate random generator, so that choosing ZooKeeper does not change
/// the plans of other seeds.
const SEED_SALT: u64 = 0x7a00_6b33_9e72_0000;
const NODES_MIN: usize = 3;

/// Returns the ZooKeeper model if this seed uses one, and adds its faults to `faults`.
pub(super) fn plan_zookeeper(
    seed: u64,
    fault_duration: Duration,
    faults: &mut Vec<(Duration, Fault)>,
) -> Option<SimZookeeperSettings> {
    let random = &mut Random::new(seed ^ SEED_SALT);
    if random.below(ZOOKEEPER_ONE_IN) != 0 {
        return None;
    }
    for _ in 0..1 + random.below(5) {
        let at = random.between(
            Duration::from_secs(1),
            fault_duration - Duration::from_secs(2),
        );
        faults.push((at, Fault::Ensemble(random_fault(random))));
    }
    let model = SimZookeeperSettings::default();
    Some(SimZookeeperSettings {
        seed,
        lag: (model.lag.0, random_millis(random, 1, 40)),
        breaks_one_in: random_choice(random, &[0, 0, 20_000]),
        ..model
    })
}

fn random_fault(random: &mut Random) -> ZookeeperFault {
    let target = random_target(random, NODES_MIN);
    let time = random_millis(random, 500, 12_000);
    match random.below(10) {
        0..3 => ZookeeperFault::Expired(target),
        3..6 => ZookeeperFault::CutOff(target, time),
        6 => ZookeeperFault::NoMajority(time),
        7 => ZookeeperFault::ControllerRemoved,
        _ => ZookeeperFault::LosesReplies(time),
    }
}
