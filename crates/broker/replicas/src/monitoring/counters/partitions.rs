//! Per-partition gauges and their broker-wide totals.

use std::sync::Arc;

use metadata::Image;
use metrics::{Exposition, Metric, metric};
use replica_core::Role;
use types::TopicPartition;

use crate::partitions::HostedPartition;

/// Maximum number of partitions with their own metrics. Unhealthy partitions come first.
const PARTITIONS_MAX: usize = 2000;

#[derive(Debug)]
struct ReplicaStats {
    name: TopicPartition,
    size_bytes: u64,
    /// `None` if this broker is not the leader.
    leader_stats: Option<LeaderStats>,
}

/// Replication statistics that only the leader has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct LeaderStats {
    replicas: usize,
    in_sync: usize,
    is_under_replicated: bool,
    is_under_min_in_sync: bool,
    is_at_min_in_sync: bool,
}

impl ReplicaStats {
    fn is_unhealthy(&self) -> bool {
        let stats = self.leader_stats;
        stats.is_some_and(|it| it.is_under_replicated || it.is_under_min_in_sync)
    }
}

/// The statistics of all replicas on a broker.
#[derive(Debug, Default)]
pub(super) struct PartitionMetrics {
    replicas: Vec<ReplicaStats>,
    /// Number of replicas whose lock could not be acquired.
    stalled_count: usize,
    reassigning_count: usize,
    lag_max: i64,
}

impl PartitionMetrics {
    pub(super) fn collect(partitions: &[Arc<HostedPartition>], image: &Image) -> Self {
        let mut collected = Self::default();
        for hosted in partitions {
            // A hung disk must not block the scrape. The replica is counted as stalled instead.
            let Some(state) = hosted.lock_unless_stalled() else {
                collected.stalled_count += 1;
                continue;
            };
            let size_bytes = state.log.size_bytes();
            let Role::Leader(leader) = state.replica.role() else {
                if let Role::Follower(follower) = state.replica.role() {
                    collected.lag_max = collected.lag_max.max(follower.lag());
                }
                drop(state);
                collected.add(hosted, size_bytes, None);
                continue;
            };
            let in_sync = leader.in_sync().committed().members().len();
            let min_isr = leader.effective_min_in_sync(state.replica.settings().min_in_sync);
            let replicas = leader.replicas().len();
            drop(state);
            let registered = image.partition(hosted.topic_id, hosted.name.partition);
            let adding = registered.map_or(0, |it| it.adding_replicas.len());
            collected.reassigning_count +=
                usize::from(registered.is_some_and(|it| it.is_reassigning()));
            let stats = LeaderStats {
                replicas,
                in_sync,
                // As in Kafka, a replica that is still being added does not count as missing.
                is_under_replicated: in_sync < replicas.saturating_sub(adding),
                is_under_min_in_sync: in_sync < min_isr,
                is_at_min_in_sync: in_sync == min_isr,
            };
            collected.add(hosted, size_bytes, Some(stats));
        }
        let order = |it: &ReplicaStats| (!it.is_unhealthy(), it.name.clone());
        collected.replicas.sort_by_cached_key(order);
        collected
    }

    fn add(&mut self, hosted: &HostedPartition, size_bytes: u64, stats: Option<LeaderStats>) {
        self.replicas.push(ReplicaStats {
            name: hosted.name.clone(),
            size_bytes,
            leader_stats: stats,
        });
    }

    fn led_partitions(&self) -> impl Iterator<Item = (&TopicPartition, LeaderStats)> {
        let replicas = self.replicas.iter();
        replicas.filter_map(|it| Some((&it.name, it.leader_stats?)))
    }

    pub(super) fn expose(&self, text: &mut Exposition) {
        let count = |predicate: fn(LeaderStats) -> bool| {
            self.led_partitions()
                .filter(|(_, stats)| predicate(*stats))
                .count()
        };
        text.value(
            &metric::PARTITIONS,
            self.replicas.len() + self.stalled_count,
        );
        text.value(&metric::LEADERS, self.led_partitions().count());
        text.value(
            &metric::UNDER_REPLICATED,
            count(|it| it.is_under_replicated),
        );
        text.value(&metric::UNDER_MIN_ISR, count(|it| it.is_under_min_in_sync));
        text.value(&metric::AT_MIN_ISR, count(|it| it.is_at_min_in_sync));
        text.value(&metric::REASSIGNING, self.reassigning_count);
        type LeaderGaugeFn = fn(LeaderStats) -> usize;
        let gauges: [(&'static Metric, LeaderGaugeFn); 5] = [
            (&metric::PARTITION_REPLICAS, |it| it.replicas),
            (&metric::PARTITION_IN_SYNC, |it| it.in_sync),
            (&metric::PARTITION_UNDER_REPLICATED, |it| {
                it.is_under_replicated.into()
            }),
            (&metric::PARTITION_UNDER_MIN_ISR, |it| {
                it.is_under_min_in_sync.into()
            }),
            (&metric::PARTITION_AT_MIN_ISR, |it| {
                it.is_at_min_in_sync.into()
            }),
        ];
        for (metric, value) in gauges {
            for (name, stats) in self.led_partitions().take(PARTITIONS_MAX) {
                write_partition_metric(text, metric, name, value(stats));
            }
        }
        for replica in self.replicas.iter().take(PARTITIONS_MAX) {
            write_partition_metric(text, &metric::LOG_SIZE, &replica.name, replica.size_bytes);
        }
        text.labelled(&metric::MAX_LAG, &["Replica"], self.lag_max);
    }
}

fn write_partition_metric(
    text: &mut Exposition,
    metric: &'static Metric,
    name: &TopicPartition,
    value: impl Into<metrics::Number>,
) {
    let partition = name.partition.to_string();
    text.labelled(metric, &[name.topic.as_str(), &partition], value);
}
