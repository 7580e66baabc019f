//! The balancer makes only safe moves, meets its goals after the faults, and then stops.
//!
//! These checks share no code with the planner. A *move* is a metadata change that
//! gives a partition a new replica or reorders its replicas.

mod goals;
mod moves;
mod writes;

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::internal_topics::REMOTE_LOG_METADATA;
use metadata::{ConfigResource, Image, PartitionRegistration};
use remote_format::catalogue::partition_for;
use settings::{BalancerConfig, BalancerMode};
use types::{BrokerId, Instant, PartitionIndex, TopicName, TopicPartition};

use super::ClusterView;
use crate::clients::MinIsrRejection;
use moves::Transition;
use writes::MovesKeepWritesAvailable;
pub(crate) use writes::{SMALL_TOPIC, SMALL_TOPIC_REPLICAS};

/// Maximum number of moves of one partition in a healthy cluster: each of three replicas may be
/// replaced and reordered for two goals.
const MOVES_PER_PARTITION_MAX: u32 = 12;
/// How long after a broker's return a move may still be a repair that was planned earlier.
const REPAIR_LATENCY_MAX: Duration = Duration::from_secs(5);

/// A metadata image and the balancer settings in effect with it.
#[derive(Debug)]
struct Snapshot {
    image: Image,
    config: BalancerConfig,
}

impl Snapshot {
    fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &PartitionRegistration)> {
        self.image.topics().iter().flat_map(|topic| {
            topic.partitions.iter().map(|(&partition, registration)| {
                let topic = topic.name.clone();
                (TopicPartition { topic, partition }, &**registration)
            })
        })
    }

    /// Returns whether an active broker has a replica that is not in an online log directory.
    fn has_failed_replica(&self, partition: &PartitionRegistration) -> bool {
        let mut replicas = partition.replicas.iter();
        replicas.any(|id| self.image.is_active(*id) && !moves::is_online(self, partition, *id))
    }

    /// Returns the catalogue partition of a tiered partition.
    fn catalogue_partition(&self, name: &TopicPartition) -> Option<&PartitionRegistration> {
        let (image, topic) = (&self.image, name.topic.as_str());
        image.topic_config(topic)?.get("remote.storage.enable")?;
        let (id, catalogue) = (image.topic(topic)?.id, image.topic(REMOTE_LOG_METADATA)?);
        let index = partition_for(id, name.partition, catalogue.partition_count());
        catalogue.partition(index).map(|it| &**it)
    }

    fn is_draining(&self, broker: BrokerId) -> bool {
        self.config.drain_brokers.contains(&broker)
    }

    fn rack(&self, broker: BrokerId) -> Option<&str> {
        self.image.broker(broker)?.rack.as_deref()
    }

    fn count_racks(&self, brokers: &[BrokerId]) -> usize {
        let mut racks: Vec<_> = brokers.iter().map(|id| self.rack(*id)).collect();
        racks.sort_unstable();
        racks.dedup();
        racks.len()
    }
}

/// Compares each metadata image with the previous one.
#[derive(Debug)]
pub(crate) struct BalancerChecker {
    /// The settings in the nodes' properties files.
    static_config: BalancerConfig,
    latest: Option<Snapshot>,
    /// The partition that an operator has reassigned, if any. Its moves are not checked.
    manual_partition: Option<TopicPartition>,
    /// When each broker was last seen inactive or draining.
    last_impaired: BTreeMap<BrokerId, Instant>,
    has_moved_failed_replica: bool,
    last_move_at: Instant,
    move_count: u64,
    /// The moves per partition since [`Self::limit_further_moves`].
    final_moves: Option<BTreeMap<TopicPartition, u32>>,
    writes: MovesKeepWritesAvailable,
}

impl BalancerChecker {
    pub(crate) fn new(static_config: BalancerConfig) -> Self {
        Self {
            static_config,
            latest: None,
            manual_partition: None,
            last_impaired: BTreeMap::new(),
            has_moved_failed_replica: false,
            last_move_at: Instant(0),
            move_count: 0,
            final_moves: None,
            writes: MovesKeepWritesAvailable::default(),
        }
    }

    /// Notes that an operator may reassign the first partition of `topic` from now on.
    pub(crate) fn expect_manual_moves(&mut self, topic: &str) {
        self.manual_partition = Some(TopicPartition {
            topic: TopicName::trusted(topic),
            partition: PartitionIndex(0),
        });
    }

    /// Starts to limit the number of moves. Call this once the cluster has recovered.
    pub(crate) fn limit_further_moves(&mut self) {
        self.final_moves = Some(BTreeMap::new());
    }

    /// Returns when a reassignment last started, ended or reordered replicas.
    pub(crate) fn last_move_at(&self) -> Instant {
        self.last_move_at
    }

    /// Returns whether a partition was moved while it had a replica on a failed or slow disk.
    pub(crate) fn has_moved_failed_replica(&self) -> bool {
        self.has_moved_failed_replica
    }

    pub(crate) fn move_count(&self) -> u64 {
        self.move_count
    }

    /// Checks the changes and the rejected writes since the previous call, and returns the
    /// violations.
    pub(crate) fn check(
        &mut self,
        view: &ClusterView<'_>,
        rejections: Vec<MinIsrRejection>,
    ) -> Vec<String> {
        let mut violations = self.check_metadata(view);
        violations.extend(self.writes.check(view, rejections));
        violations
    }

    fn check_metadata(&mut self, view: &ClusterView<'_>) -> Vec<String> {
        if let Some(latest) = &self.latest {
            let ids = view.nodes.iter().map(|node| node.id);
            let impaired = ids.filter(|id| !latest.image.is_active(*id) || latest.is_draining(*id));
            self.last_impaired.extend(impaired.map(|id| (id, view.now)));
        }
        let position = self.latest.as_ref().map(|it| it.image.position());
        let Some(image) = view
            .newest_image()
            .filter(|it| Some(it.position()) > position)
        else {
            return Vec::new();
        };
        let overrides = image.config(&ConfigResource::all_brokers());
        let lookup = |key: &str| overrides?.get(key).map(|value| &**value);
        let after = Snapshot {
            image: image.clone(),
            config: self.static_config.with_overrides(lookup),
        };
        let violations = match self.latest.take() {
            Some(before) => self.check_changes([&before, &after], view.now),
            None => Vec::new(),
        };
        self.latest = Some(after);
        violations
    }

    fn check_changes(&mut self, snapshots: [&Snapshot; 2], now: Instant) -> Vec<String> {
        let impaired = self.last_impaired.iter();
        let impaired = impaired.filter(|(_, at)| now.since(**at) <= REPAIR_LATENCY_MAX);
        let recently_impaired: Vec<_> = impaired.map(|(id, _)| *id).collect();
        let mut violations = Vec::new();
        for (name, after) in snapshots[1].partitions() {
            let topic_id = snapshots[1].image.topics().id_of(name.topic.as_str());
            let before = topic_id.and_then(|id| snapshots[0].image.partition(id, name.partition));
            let Some(before) = before.filter(|before| before.replicas != after.replicas) else {
                continue;
            };
            self.last_move_at = now;
            self.has_moved_failed_replica |=
                snapshots[0].has_failed_replica(before) || snapshots[1].has_failed_replica(after);
            if self.manual_partition.as_ref() == Some(&name) {
                continue;
            }
            let transition = Transition {
                snapshots,
                before,
                after,
                recently_impaired: &recently_impaired,
            };
            let mut problem = transition.find_violation();
            if transition.is_move() && self.count_move(&name) > MOVES_PER_PARTITION_MAX {
                problem = Some("the partition is moved again and again");
            }
            violations.extend(problem.map(|problem| {
                let (from, to) = (&before.replicas, &after.replicas);
                format!("moves are safe: {name} changes from {from:?} to {to:?}: {problem}")
            }));
        }
        violations
    }

    /// Counts a move. Returns the number of limited moves of its partition.
    fn count_move(&mut self, name: &TopicPartition) -> u32 {
        self.move_count += 1;
        self.final_moves.as_mut().map_or(0, |moves| {
            let count = moves.entry(name.clone()).or_default();
            *count += 1;
            *count
        })
    }

    /// Describes the partitions that still have a replica on `dead`, if the mode repairs them.
    pub(crate) fn unrepaired_partitions(&self, dead: BrokerId) -> Vec<String> {
        let repairs =
            |it: &&Snapshot| matches!(it.config.mode, BalancerMode::Repair | BalancerMode::Full);
        let Some(latest) = self.latest.iter().find(repairs) else {
            return Vec::new();
        };
        // A new replica of a tiered partition needs the catalogue, whose election may wait for that
        // broker: as a complete replica, or to compare its log.
        let awaits_dead = |it: &PartitionRegistration| match it.has_no_complete_replica() {
            true => it.replicas.contains(&dead),
            false => !it.has_leader() && it.eligible_leaders.contains(&dead),
        };
        let awaits_catalogue =
            |name: &TopicPartition| latest.catalogue_partition(name).is_some_and(awaits_dead);
        let unrepaired = latest.partitions().filter(|(name, partition)| {
            let is_manual =
                self.manual_partition.as_ref() == Some(name) && partition.is_reassigning();
            let is_repairable = partition.has_leader() && !is_manual && !awaits_catalogue(name);
            partition.replicas.contains(&dead) && is_repairable
        });
        let describe =
            |(name, partition)| format!("{name} is on dead broker {dead}: {partition:?}");
        unrepaired.map(describe).collect()
    }

    /// Describes the goals of the current mode that a healthy cluster does not meet.
    pub(crate) fn unmet_goals(&self) -> Vec<String> {
        let manual = self.manual_partition.as_ref();
        let latest = self.latest.iter();
        latest
            .flat_map(|it| goals::unmet_goals(it, manual))
            .collect()
    }
}
