//! Adds the check behind `/can-stop` to a plan.

use std::time::Duration;

use environment_sim::{Crash, Random};

use super::fault::{Fault, Target};
use super::plan::{Plan, random_millis};

impl Plan {
    /// Adds a stop check at a random time, and one right after another node has crashed.
    pub(super) fn add_stop_checks(&mut self, random: &mut Random) {
        let last = self.fault_duration - Duration::from_secs(5);
        let [at, crash_at] = [(); 2].map(|()| random.between(Duration::from_secs(2), last));
        let node = self.random_node(random);
        let crashed = Target::Node((node + 1) % self.nodes);
        let down = random_millis(random, 500, 3_000);
        self.faults.extend([
            (at, Fault::StopCheck(node)),
            (crash_at, Fault::Crash(crashed, Crash::Process, down)),
            (
                crash_at + random_millis(random, 1, 300),
                Fault::StopCheck(node),
            ),
        ]);
    }
}
