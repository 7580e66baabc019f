//! The optional parts of a plan.
//!
//! Each feature draws from a random stream that depends only on the seed and the feature's name.
//! Adding, changing or disabling a feature therefore does not change what the others draw. To keep
//! it that way, the number of draws and their ranges may depend only on the base plan. Use
//! [`Plan::stream`] for draws that only some combinations of features need.

use std::collections::BTreeSet;
use std::fmt;

use clap::ValueEnum;
use environment_sim::Random;

use super::plan::{Durability, Plan};

/// A workload, a group of faults or a cluster configuration that a plan may have.
///
/// Features are added in this order. Of two that exclude each other, a plan gets the first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, ValueEnum)]
pub enum Feature {
    /// Lasting faults instead of transient ones, during which writes must resume
    Availability,
    /// Unclean leader election for all topics
    UncleanElections,
    /// Fault sequences that need acks=1 or single-batch fetches
    RareFaults,
    /// Bit flips, and lost and misdirected writes
    Corruption,
    /// EIO on a read, a write and a flush
    IoErrors,
    /// A disk that is replaced, or restored from an old copy
    LostDisks,
    /// Flushes that take longer than replica.lag.time.max.ms
    SlowDisks,
    /// A follower that loses records while its addition to the ISR is pending
    StaleExpansions,
    /// A topic that is deleted and recreated
    TopicRecreation,
    /// DeleteRecords requests
    Deletions,
    /// ZooKeeper as the metadata store, and its faults
    Zookeeper,
    /// The in-memory metadata store, and its faults
    MemoryStore,
    /// Two log directories per node, and moves between them
    LogDirectories,
    /// The check behind /can-stop
    StopChecks,
    /// A compacted topic
    Compaction,
    /// A topic with time and size retention
    Retention,
    /// Transactional producers that also commit offsets
    Transactions,
    /// Transactions that stay open while retention deletes their records
    TransactionRetention,
    /// Authentication, ACL changes and the audit log
    Permissions,
    /// Brokers that have only the ClusterAction permission
    RestrictedBrokers,
    /// Transactions in a compacted topic, lost indexes and remounts
    Table,
    /// Corrupt transaction markers
    CorruptMarkers,
    /// A classic group with opaque assignments
    ClassicGroup,
    /// Groups with members of the consumer and classic protocols
    ConsumerGroups,
    /// A streams group
    StreamsGroup,
    /// A share group
    ShareGroup,
    /// Frequent segment rolls, so that the offsets topic is compacted
    OffsetsCompaction,
    /// Tiered storage, and faults of the object store
    Tiering,
    /// The balancer, with brokers that join, drain or stay dead
    Balancer,
}

pub type Features = BTreeSet<Feature>;

impl fmt::Display for Feature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

impl Feature {
    /// Returns whether the default plan of a seed has this feature, provided that it fits.
    pub(super) fn is_selected_by(self, seed: u64) -> bool {
        let percent = match self {
            Self::Availability => return seed.is_multiple_of(4),
            Self::UncleanElections | Self::MemoryStore => 17,
            Self::Zookeeper => 25,
            Self::Corruption | Self::TopicRecreation | Self::ClassicGroup | Self::Tiering => 33,
            Self::RareFaults
            | Self::Deletions
            | Self::StopChecks
            | Self::TransactionRetention
            | Self::RestrictedBrokers
            | Self::StreamsGroup
            | Self::ShareGroup
            | Self::Balancer => 50,
            Self::IoErrors | Self::LostDisks | Self::LogDirectories => 60,
            Self::SlowDisks | Self::CorruptMarkers => 67,
            Self::StaleExpansions
            | Self::Compaction
            | Self::Retention
            | Self::Transactions
            | Self::Permissions
            | Self::Table
            | Self::ConsumerGroups
            | Self::OffsetsCompaction => 100,
        };
        Random::named(seed, &format!("has {self}")).below(100) < percent
    }

    /// Returns all features that this one builds on.
    pub(crate) fn prerequisites(self) -> &'static [Self] {
        match self {
            Self::TransactionRetention => &[Self::Retention, Self::Transactions],
            Self::RestrictedBrokers => &[Self::Permissions],
            Self::Table => &[Self::Compaction, Self::Transactions],
            Self::CorruptMarkers => &[Self::Compaction, Self::Transactions, Self::Table],
            Self::StreamsGroup => &[Self::ConsumerGroups],
            Self::OffsetsCompaction => &[Self::Compaction],
            _ => &[],
        }
    }

    /// Returns the earlier features that exclude this one.
    fn conflicts(self) -> &'static [Self] {
        match self {
            // An unclean election may lose committed offsets and markers, or the only intact copy.
            Self::Corruption
            | Self::TransactionRetention
            | Self::ClassicGroup
            | Self::ConsumerGroups
            | Self::ShareGroup => &[Self::UncleanElections],
            // Corrupt data below the log start offset is never read, and so never repaired.
            Self::Deletions => &[Self::Corruption],
            Self::OffsetsCompaction => &[Self::UncleanElections, Self::Corruption],
            // A move would copy corrupt bytes, which the checkers cannot tell from a wrong copy.
            // After an I/O error, the node would keep running without the directory.
            Self::LogDirectories => &[Self::Corruption, Self::IoErrors],
            Self::CorruptMarkers => &[Self::UncleanElections, Self::LogDirectories],
            Self::MemoryStore | Self::Permissions => &[Self::Zookeeper],
            // The in-memory store supports neither the stop check nor authentication.
            Self::StopChecks | Self::RestrictedBrokers => &[Self::MemoryStore],
            _ => &[],
        }
    }

    /// Returns whether this feature can be added to a plan.
    pub(super) fn fits(self, plan: &Plan) -> bool {
        let fits_base = match self {
            Self::Zookeeper | Self::Tiering => true,
            _ if plan.availability.is_some() => false,
            Self::IoErrors | Self::LostDisks | Self::StaleExpansions => {
                plan.durability == Durability::PageCache && plan.controllers > 1
            }
            Self::SlowDisks => plan.durability == Durability::Flushed,
            _ => true,
        };
        let is_present = |feature| plan.features.contains(feature);
        fits_base
            && self.prerequisites().iter().all(is_present)
            && !self.conflicts().iter().any(is_present)
    }

    pub(super) fn add_to(self, plan: &mut Plan) {
        let random = &mut plan.stream(&self.to_string());
        match self {
            Self::Availability => plan.use_lasting_faults(random),
            Self::UncleanElections => plan.allow_unclean_elections(),
            Self::RareFaults => plan.add_rare_faults(random),
            Self::Corruption => plan.add_corruption(random),
            Self::IoErrors => plan.add_io_errors(random),
            Self::LostDisks => plan.add_lost_disks(random),
            Self::SlowDisks => plan.add_slow_disks(random),
            Self::StaleExpansions => plan.add_stale_expansions(random),
            Self::TopicRecreation => plan.add_topic_recreation(random),
            Self::Deletions => plan.add_deletions(random),
            Self::Zookeeper => plan.use_zookeeper(random),
            Self::MemoryStore => plan.use_memory_store(random),
            Self::LogDirectories => plan.add_log_directories(random),
            Self::StopChecks => plan.add_stop_checks(random),
            Self::Compaction => plan.add_compaction(random),
            Self::Retention => plan.add_retention(random),
            Self::Transactions => plan.add_transactions(random),
            Self::TransactionRetention => plan.add_expiring_topic(random),
            Self::Permissions => plan.add_permissions(random),
            Self::RestrictedBrokers => plan.restrict_brokers(),
            Self::Table => plan.add_table(random),
            Self::CorruptMarkers => plan.add_corrupt_markers(random),
            Self::ClassicGroup => plan.has_consumer_group = true,
            Self::ConsumerGroups => plan.add_groups(random),
            Self::StreamsGroup => plan.add_streams_group(random),
            Self::ShareGroup => plan.add_share_group(random),
            Self::OffsetsCompaction => plan.compact_offsets_topic(random),
            Self::Tiering => plan.add_tiering(random),
            Self::Balancer => plan.add_balancer(random),
        }
        plan.features.insert(self);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_subset<T: PartialEq>(part: &[T], whole: &[T]) -> bool {
        part.iter().all(|it| whole.contains(it))
    }

    #[test]
    fn disabling_feature_does_not_change_draws_of_others() {
        let mut disabled = Features::new();
        for full in (0..200).map(Plan::from_seed) {
            assert_eq!(Plan::new(full.seed, &full.features), full);
            // `Availability` replaces the base plan.
            for &feature in full.features.range(Feature::UncleanElections..) {
                let plan = full.without(&[feature]);
                let mut removed = full.features.difference(&plan.features);
                assert_eq!(removed.next(), Some(&feature));
                assert!(removed.all(|it| it.prerequisites().contains(&feature)));
                // With a quorum instead of the in-memory store, permissions add SASL settings.
                let has_same_settings = feature == Feature::MemoryStore
                    || is_subset(&plan.properties, &full.properties);
                assert!(
                    has_same_settings
                        && is_subset(&plan.faults, &full.faults)
                        && is_subset(plan.episodes(), full.episodes())
                        && is_subset(&plan.groups, &full.groups)
                        && is_subset(&plan.transactional_producers, &full.transactional_producers),
                    "{full}without {feature}:\n{plan}"
                );
                disabled.insert(feature);
            }
        }
        assert_eq!(disabled.len(), Feature::value_variants().len() - 1);
    }

    #[test]
    fn features_refer_only_to_earlier_ones() {
        for feature in Feature::value_variants() {
            let mut others = feature.prerequisites().iter().chain(feature.conflicts());
            assert!(others.all(|other| other < feature), "{feature}");
        }
    }
}
