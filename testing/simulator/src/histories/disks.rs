//! Adds corrupt, failing, lost and slow disks to a plan.

use std::time::Duration;

use environment_sim::{DiskOperation, Random};

use super::fault::{Fault, Target, TransientDiskFault, random_target};
use super::plan::{Plan, random_choice, random_millis, set_config};

impl Plan {
    /// Adds disk corruption faults. Also makes flushes frequent, because only flushed data is
    /// corrupted, and scrubbing frequent, so that corruption is detected within seconds.
    pub(super) fn add_corruption(&mut self, random: &mut Random) {
        for line in [
            "highwater.scrub.interval.ms=8000",
            "log.flush.interval.ms=1500",
            "replica.high.watermark.checkpoint.interval.ms=2000",
        ] {
            self.properties.push(line.to_owned());
        }
        let choices = [
            TransientDiskFault::BitFlip,
            TransientDiskFault::Misdirected,
            TransientDiskFault::LostWrite,
        ];
        // The cluster is most likely to be in sync at the start.
        let (first, isolation) = (random_choice(random, &choices), Duration::from_secs(12));
        let fault = Fault::IsolatedCorruption(Target::Follower, first, isolation);
        self.faults
            .push((random_millis(random, 2_000, 5_000), fault.retried()));
        for _ in 0..2 + random.below(4) {
            let last = self.fault_duration - Duration::from_secs(1);
            let at = random.between(Duration::from_secs(8), last);
            let disk_fault = random_choice(random, &choices);
            let target = random_target(random, self.nodes);
            self.faults
                .push((at, Fault::Disk(target, disk_fault).retried()));
        }
    }

    /// Adds one I/O error of each type. The first comes early, because an error is injected only
    /// while all replicas are in sync.
    pub(super) fn add_io_errors(&mut self, random: &mut Random) {
        // A segment is flushed when it rolls.
        let segment_ms = random_millis(random, 1_000, 4_000).as_millis();
        set_config(&mut self.topics[0].configs, "segment.ms", segment_ms);
        let mut operations = [
            DiskOperation::Read,
            DiskOperation::Write,
            DiskOperation::Flush,
        ];
        operations.rotate_left(random_choice(random, &[0, 1, 2]));
        for (operation, latest_ms) in operations.into_iter().zip([4_000, 25_000, 50_000]) {
            let target = match operation {
                // A follower may never read its log.
                DiskOperation::Read => Target::Leader,
                _ => random_choice(random, &[Target::Leader, Target::Follower]),
            };
            let fault = Fault::Disk(target, TransientDiskFault::Fails(operation));
            self.faults
                .push((random_millis(random, 1_000, latest_ms), fault.retried()));
        }
    }

    pub(super) fn add_lost_disks(&mut self, random: &mut Random) {
        for loss in [TransientDiskFault::Gone, TransientDiskFault::Stale] {
            let target = random_target(random, self.nodes);
            let fault = Fault::Disk(target, loss(random_millis(random, 500, 6_000)));
            self.faults
                .push((random_millis(random, 6_000, 40_000), fault.retried()));
        }
    }

    pub(super) fn add_slow_disks(&mut self, random: &mut Random) {
        for _ in 0..1 + random.below(2) {
            let last = self.fault_duration - Duration::from_secs(5);
            let at = random.between(Duration::from_secs(2), last);
            let disk_fault = TransientDiskFault::KeepsNoPace(random_millis(random, 1_000, 16_000));
            let target = match random.below(2) {
                0 => Target::Leader,
                _ => random_target(random, self.nodes),
            };
            self.faults.push((at, Fault::Disk(target, disk_fault)));
        }
    }
}
