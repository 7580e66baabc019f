//! Plans the workload and faults for the `table` topic, a compacted topic with transactional writes
//! and expiring tombstones. The faults are chosen to make its replicas diverge.

use std::time::Duration;

use environment_sim::{Crash, Random};

use super::fault::{Fault, Target, TransientDiskFault};
use super::plan::{Durability, Plan, random_choice, random_millis};
use crate::clients::IDLE_PARTITION;

/// Time that a leader needs to notice an open transaction and query its coordinator twice.
const HANGING_CHECK_DURATION: Duration = Duration::from_secs(55);

/// The table topic and its clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TablePlan {
    pub replication_factor: i16,
    pub configs: Vec<(String, String)>,
    /// The transaction in the idle partition, if any.
    pub long_transaction: Option<LongTransaction>,
}

/// A long-running transaction that exercises the hanging transaction check. Times are relative to
/// the start of the clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LongTransaction {
    /// A healthy transaction that commits at this time. The leader must not end it early.
    Healthy(Duration),
    /// A transaction that aborts at this time, but whose marker is lost. The leader must not commit
    /// it.
    Hanging(Duration),
}

impl Plan {
    /// Adds the table topic and its faults.
    pub(super) fn add_table(&mut self, random: &mut Random) {
        let segment_ms = random_millis(random, 700, 3_000).as_millis().to_string();
        let retention_ms = random_millis(random, 500, 3_000).as_millis().to_string();
        let mut settings = vec![
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0.01"),
            ("file.delete.delay.ms", "1000"),
            ("segment.ms", segment_ms.as_str()),
            ("delete.retention.ms", retention_ms.as_str()),
        ];
        if random.below(3) == 0 {
            settings.push(("max.compaction.lag.ms", "5000"));
        }
        let mut table = TablePlan {
            replication_factor: 3,
            configs: self.topic_configs_with(&settings),
            long_transaction: None,
        };
        let is_long = random.below(2) == 0;
        if self.allows_unclean_election {
            self.add_lost_marker(&mut table, &mut self.stream("lost marker"));
        } else if self.restricts_brokers && is_long {
            // Commit only after all faults, because a leader change restarts hanging transaction
            // detection.
            let commit_at = self.fault_duration + HANGING_CHECK_DURATION;
            table.long_transaction = Some(LongTransaction::Healthy(commit_at));
        }
        self.table = Some(table);
        self.add_table_faults(random);
    }

    /// Adds faults that lose an abort marker: the follower is down when the transaction aborts, and
    /// then wins an unclean election. The topic has two replicas, so a majority of the controllers
    /// keeps running.
    fn add_lost_marker(&mut self, table: &mut TablePlan, random: &mut Random) {
        table.replication_factor = 2;
        for (key, value) in &mut table.configs {
            if key == "min.insync.replicas" {
                "1".clone_into(value);
            }
        }
        let (start, absence) = (Duration::from_secs(3), random_millis(random, 3_000, 8_000));
        let abort_at = start + Duration::from_millis(100);
        table.long_transaction = Some(LongTransaction::Hanging(abort_at));
        let (follower, leader) = (
            Target::TableFollower(IDLE_PARTITION),
            Target::TableLeader(IDLE_PARTITION),
        );
        let leader_fails = start + absence - Duration::from_millis(100);
        self.faults.extend([
            (start, Fault::Crash(follower, Crash::Process, absence)),
            (
                leader_fails,
                Fault::Crash(leader, Crash::Process, Duration::from_secs(10)),
            ),
        ]);
    }

    /// Adds a fault that takes a replica of the busy partition down for `down`.
    fn add_outage(
        &mut self,
        random: &mut Random,
        fault: fn(Target, Duration) -> Fault,
        down: Duration,
    ) {
        let at = random.between(Duration::from_secs(4), self.fault_duration - down);
        let target = random_choice(random, &[Target::TableLeader(0), Target::TableFollower(0)]);
        self.faults.push((at, fault(target, down)));
    }

    pub(super) fn add_corrupt_markers(&mut self, random: &mut Random) {
        for _ in 0..1 + random.below(2) {
            let down = random_millis(random, 50, 800);
            let fault = |target, down| {
                Fault::Disk(target, TransientDiskFault::CorruptMarker(down)).retried()
            };
            self.add_outage(random, fault, down);
        }
    }

    fn add_table_faults(&mut self, random: &mut Random) {
        if random.below(2) == 0 {
            // The outage is long enough for a tombstone to be written, compacted and expired.
            let absence = random_millis(random, 10_000, 18_000);
            let crash = |target, down| Fault::Crash(target, Crash::Process, down);
            let fault = random_choice(random, &[crash, Fault::Stop, Fault::Isolate]);
            self.add_outage(random, fault, absence);
        }
        // Keep these restarts short: after a long outage the replica is copied again, which would
        // hide any bug.
        for _ in 0..random.below(3) {
            let down = random_millis(random, 50, 800);
            let fault = |target, down| Fault::Disk(target, TransientDiskFault::LostIndexes(down));
            self.add_outage(random, fault, down);
        }
        if self.durability != Durability::ProcessesOnly {
            self.add_remount(random);
        }
    }

    /// Remounts a volume, losing its unflushed data, while another replica is down. This tests that
    /// the broker reports the loss; otherwise it would remain eligible for leadership.
    fn add_remount(&mut self, random: &mut Random) {
        let last = self.fault_duration - Duration::from_secs(8);
        let at = random.between(Duration::from_secs(2), last);
        let absence = random_millis(random, 2_000, 5_000);
        let target = random_choice(random, &[Target::Leader, Target::Follower]);
        let remount = TransientDiskFault::Remounted(random_millis(random, 50, 1_000));
        self.faults.extend([
            (at, Fault::Crash(Target::Follower, Crash::Process, absence)),
            (
                at + random_millis(random, 200, 1_500),
                Fault::Disk(target, remount),
            ),
        ]);
    }
}
