//! Moves the metadata of a plan to the in-memory reference store, and plans its faults.

use std::time::Duration;

use environment_sim::Random;
use metadata_store::MemoryFaults;

use super::fault::Fault;
use super::plan::{Plan, random_millis};

impl Plan {
    pub(super) fn use_memory_store(&mut self, random: &mut Random) {
        for _ in 0..1 + random.below(5) {
            let at = random.between(
                Duration::from_secs(1),
                self.fault_duration - Duration::from_secs(2),
            );
            self.faults.push((at, Fault::Deposed));
        }
        // Do not inject partial commits: the in-memory store would split commits in ways that
        // cannot happen with KRaft or ZooKeeper.
        self.memory_store_faults = Some(MemoryFaults {
            delay_max: random_millis(random, 1, 60),
            unknown_one_in: 10 + random.below(50),
            ..MemoryFaults::default()
        });
    }
}
