//! Adds silent disk corruption to a plan.

use std::time::Duration;

use environment_sim::Random;

use super::fault::{Fault, TransientDiskFault, random_target};
use super::plan::{Plan, random_choice};

impl Plan {
    /// Adds disk corruption faults. Also makes flushes frequent, because only flushed data is
    /// corrupted, and scrubbing frequent, so that corruption is detected within seconds.
    pub(super) fn add_corruption(&mut self, random: &mut Random) {
        if self.allows_unclean_election || random.below(4) > 0 {
            return;
        }
        for line in [
            "highwater.scrub.interval.ms=8000",
            "log.flush.interval.ms=1500",
            "replica.high.watermark.checkpoint.interval.ms=2000",
        ] {
            self.properties.push(line.to_owned());
        }
        for _ in 0..2 + random.below(4) {
            let last = self.fault_duration - Duration::from_secs(1);
            let at = random.between(Duration::from_secs(8), last);
            let choices = [
                TransientDiskFault::BitFlip,
                TransientDiskFault::Misdirected,
                TransientDiskFault::LostWrite,
            ];
            let disk_fault = random_choice(random, &choices);
            let target = random_target(random, self.nodes);
            self.faults.push((at, Fault::Disk(target, disk_fault)));
        }
    }

    pub(super) fn has_corruption(&self) -> bool {
        let is_corruption = |fault: &Fault| {
            matches!(fault,
            Fault::Disk(_, disk_fault) if disk_fault.is_corruption())
        };
        self.faults.iter().any(|(_, fault)| is_corruption(fault))
    }
}
