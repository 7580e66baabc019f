//! The times and events that the planner needs but the metadata does not record. They are kept in
//! memory, so a new active controller restarts all timers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use balancer_core::{Mover, REST_PERIOD};
use metadata::{Image, PartitionRegistration};
use settings::BalancerConfig;
use types::{BrokerEpoch, BrokerId, DirectoryId, Instant};

use super::progress::CopyProgress;
use super::{PartitionId, failed_replicas};

/// What the active controller has observed since its election. Clones are cheap.
#[derive(Clone, Debug)]
pub struct BalancerHistory {
    /// When the controller was elected or a broker last became active.
    pub(super) last_start: Instant,
    pub(super) down_since: BTreeMap<BrokerId, Instant>,
    pub(super) failed_since: BTreeMap<(BrokerId, DirectoryId), Instant>,
    /// Who last reassigned each partition, and when that reassignment started or ended.
    pub(super) movers: Arc<BTreeMap<PartitionId, (Mover, Instant)>>,
    pub copy_progress: CopyProgress,
    /// When a repair last started for a failed replica of each broker, and the broker's epoch then.
    disk_repairs: BTreeMap<BrokerId, (Instant, BrokerEpoch)>,
    elected_at: Instant,
}

impl BalancerHistory {
    /// Creates the history of a controller that was elected at `now`.
    #[must_use]
    pub fn new(now: Instant) -> Self {
        Self {
            last_start: now,
            down_since: BTreeMap::new(),
            failed_since: BTreeMap::new(),
            movers: Arc::default(),
            copy_progress: CopyProgress::default(),
            disk_repairs: BTreeMap::new(),
            elected_at: now,
        }
    }

    /// Records the brokers that went down or became active between two images.
    pub fn observe_brokers(&mut self, before: &Image, after: &Image, now: Instant) {
        for &id in before.brokers().keys().chain(after.brokers().keys()) {
            match (before.is_active(id), after.is_active(id)) {
                (true, false) => {
                    self.down_since.insert(id, now);
                }
                (false, true) => {
                    self.down_since.remove(&id);
                    self.last_start = now;
                }
                (false, false) if before.broker(id).is_none() => {
                    self.down_since.entry(id).or_insert(now);
                }
                _ => {}
            }
        }
    }

    /// Replaces the set of failed log directories, keeping the failure time of known ones.
    pub fn observe_failed_directories(
        &mut self,
        failed: &BTreeSet<(BrokerId, DirectoryId)>,
        now: Instant,
    ) {
        self.failed_since.retain(|key, _| failed.contains(key));
        for &key in failed {
            self.failed_since.entry(key).or_insert(now);
        }
    }

    /// Records that a repair of `partition` has started. Once the failed replicas are gone, nothing
    /// in the metadata shows that their brokers have a bad disk.
    pub fn observe_repair(
        &mut self,
        image: &Image,
        partition: &PartitionRegistration,
        now: Instant,
    ) {
        for broker in failed_replicas(image, partition).filter_map(|(id, _)| image.broker(id)) {
            self.disk_repairs.insert(broker.id, (now, broker.epoch));
        }
    }

    pub fn observe_move_start(&mut self, partition: PartitionId, mover: Mover, now: Instant) {
        Arc::make_mut(&mut self.movers).insert(partition, (mover, now));
    }

    /// Restarts the partition's rest period.
    pub fn observe_move_end(&mut self, partition: PartitionId, now: Instant) {
        if let Some((_, time)) = Arc::make_mut(&mut self.movers).get_mut(&partition) {
            *time = now;
        }
    }

    /// Forgets the moves of deleted partitions and those whose rest period has ended. Returns when
    /// the next rest period ends.
    pub fn expire_moves(&mut self, image: &Image, now: Instant) -> Instant {
        Arc::make_mut(&mut self.movers).retain(|&(topic, index), (_, time)| {
            let partition = image.partition(topic, index);
            partition.is_some_and(|it| it.is_reassigning() || now.since(*time) < REST_PERIOD)
        });
        let ends = self.movers.values().map(|&(_, time)| time + REST_PERIOD);
        ends.filter(|&end| end > now)
            .min()
            .unwrap_or(Instant::NEVER)
    }

    /// Returns whether a reassignment that the balancer started is still in progress.
    #[must_use]
    pub fn has_own_moves(&self, image: &Image) -> bool {
        self.movers.iter().any(|(&(topic, index), (mover, _))| {
            let partition = image.partition(topic, index);
            *mover != Mover::Operator && partition.is_some_and(|it| it.is_reassigning())
        })
    }

    /// Returns the first time after `now` at which a repair delay, the settling period or the rest
    /// period after a disk failure ends.
    #[must_use]
    pub fn next_timer(&self, config: &BalancerConfig, now: Instant) -> Instant {
        let failures = self.down_since.values().chain(self.failed_since.values());
        let failures = failures.chain([&self.elected_at]);
        let repairs = failures.map(|&since| since + config.repair_after);
        let rests = self.disk_repairs.values().map(|&(at, _)| at + REST_PERIOD);
        let timers = repairs
            .chain(rests)
            .chain([self.last_start + config.settle]);
        timers
            .filter(|&at| at > now)
            .min()
            .unwrap_or(Instant::NEVER)
    }

    /// Returns when an inactive broker went down, or the election time if that was earlier.
    pub(super) fn went_down_at(&self, broker: BrokerId) -> Instant {
        let observed = self.down_since.get(&broker).copied();
        observed.unwrap_or(self.elected_at)
    }

    /// Returns whether a failed replica of the broker was repaired within the rest period, and the
    /// broker has not registered again since.
    pub(super) fn had_disk_failure(&self, id: BrokerId, epoch: BrokerEpoch, now: Instant) -> bool {
        let repair = self.disk_repairs.get(&id);
        repair.is_some_and(|&(at, failed)| failed == epoch && now.since(at) < REST_PERIOD)
    }

    pub(super) fn is_settling(&self, settle: Duration, now: Instant) -> bool {
        now.since(self.last_start) < settle
    }
}
