//! The brokers' reports of replica and volume sizes, corrected for moves that they do not reflect.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use balancer_core::Directory;
use metadata::PartitionRegistration;
use types::{BrokerId, Instant, PartitionIndex};

/// How long a removed replica keeps its disk space: the default of `file.delete.delay.ms`.
const DELETION_DELAY: Duration = Duration::from_secs(60);

/// The content of one broker's DescribeLogDirs response.
#[derive(Clone, Debug, Default)]
pub struct SizeReport {
    /// The online log directories. Empty if the broker does not report volume sizes.
    pub directories: Vec<Directory>,
    /// Replica sizes by topic name and partition.
    pub replicas: BTreeMap<String, BTreeMap<PartitionIndex, ReplicaSize>>,
}

#[derive(Clone, Copy, Debug)]
pub struct ReplicaSize {
    /// Index into [`SizeReport::directories`].
    pub directory: usize,
    pub bytes: u64,
}

/// A change in usable space that is missing from reports requested up to `until`.
#[derive(Clone, Copy, Debug)]
struct Correction {
    directory: usize,
    freed_bytes: u64,
    used_bytes: u64,
    until: Instant,
}

#[derive(Clone, Debug, Default)]
struct BrokerSizes {
    report: Arc<SizeReport>,
    requested_at: Instant,
    corrections: Vec<Correction>,
}

/// The latest report of each broker. Clones share the reports.
#[derive(Clone, Debug, Default)]
pub struct Sizes(BTreeMap<BrokerId, BrokerSizes>);

impl Sizes {
    /// Stores a report. Returns whether the usage of a volume changed by a percentage point.
    pub fn insert(&mut self, broker: BrokerId, report: SizeReport, requested_at: Instant) -> bool {
        let percentages = |report: &SizeReport| -> Vec<u64> {
            let percent = |it: &Directory| it.usable_bytes / (it.total_bytes / 100).max(1);
            report.directories.iter().map(percent).collect()
        };
        let sizes = self.0.entry(broker).or_default();
        let has_changed = percentages(&sizes.report) != percentages(&report);
        // The corrections refer to directories by index.
        let is_same_layout = sizes.report.directories.len() == report.directories.len();
        let corrections = &mut sizes.corrections;
        corrections.retain(|it| is_same_layout && requested_at <= it.until);
        sizes.report = Arc::new(report);
        sizes.requested_at = requested_at;
        has_changed
    }

    /// Forgets a broker's report.
    pub fn remove(&mut self, broker: BrokerId) {
        self.0.remove(&broker);
    }

    /// Returns when the broker's latest report was requested, or `None` if it has no report.
    #[must_use]
    pub fn reported_at(&self, broker: BrokerId) -> Option<Instant> {
        self.0.get(&broker).map(|it| it.requested_at)
    }

    /// Corrects the usable space for a change that ends a reassignment or removes a replica.
    /// Otherwise the planner would fill a target too much, or move too much off a full disk.
    pub fn observe_move_end(
        &mut self,
        (topic, index): (&str, PartitionIndex),
        before: &PartitionRegistration,
        after: &PartitionRegistration,
        now: Instant,
    ) {
        let size = self.partition_bytes(topic, index, before);
        for broker in &before.replicas {
            let reported = self.replica(*broker, topic, index);
            let Some(sizes) = self.0.get_mut(broker) else {
                continue;
            };
            let directories = sizes.report.directories.iter().enumerate();
            let fullest = directories.min_by_key(|(_, it)| it.usable_bytes);
            let Some(directory) = reported.map(|it| it.directory).or(fullest.map(|it| it.0)) else {
                continue;
            };
            let reported_bytes = reported.map_or(0, |it| it.bytes);
            let (freed_bytes, used_bytes, until) = if !after.replicas.contains(broker) {
                (reported_bytes, 0, now + DELETION_DELAY)
            } else if before.adding_replicas.contains(broker) {
                (0, size.unwrap_or(0).saturating_sub(reported_bytes), now)
            } else {
                continue;
            };
            sizes.corrections.push(Correction {
                directory,
                freed_bytes,
                used_bytes,
                until,
            });
        }
    }

    /// Returns a broker's directories with corrected usable space, or none if they are unknown.
    pub(super) fn directories(&self, broker: BrokerId) -> Vec<Directory> {
        let Some(sizes) = self.0.get(&broker) else {
            return Vec::new();
        };
        let mut directories = sizes.report.directories.clone();
        for correction in &sizes.corrections {
            if let Some(directory) = directories.get_mut(correction.directory) {
                let usable = directory
                    .usable_bytes
                    .saturating_add(correction.freed_bytes);
                let usable = usable.saturating_sub(correction.used_bytes);
                directory.usable_bytes = usable.min(directory.total_bytes);
            }
        }
        directories
    }

    fn replica(&self, broker: BrokerId, topic: &str, index: PartitionIndex) -> Option<ReplicaSize> {
        let report = &self.0.get(&broker)?.report;
        report.replicas.get(topic)?.get(&index).copied()
    }

    /// Returns the size of a replica, or zero if it has not been reported.
    pub(super) fn replica_bytes(
        &self,
        broker: BrokerId,
        topic: &str,
        index: PartitionIndex,
    ) -> u64 {
        self.replica(broker, topic, index).map_or(0, |it| it.bytes)
    }

    /// Returns the size of the largest replica that is not being copied. The leader's may have been
    /// reported before its copy was complete.
    pub(super) fn partition_bytes(
        &self,
        topic: &str,
        index: PartitionIndex,
        partition: &PartitionRegistration,
    ) -> Option<u64> {
        let complete = partition
            .replicas
            .iter()
            .filter(|id| partition.in_sync.contains(id) || !partition.adding_replicas.contains(id));
        let reported = complete.map(|&id| self.replica(id, topic, index));
        reported.flatten().map(|it| it.bytes).max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: BrokerId = BrokerId(1);
    const TARGET: BrokerId = BrokerId(2);
    const INDEX: PartitionIndex = PartitionIndex(0);

    fn report(usable_bytes: u64, bytes: u64) -> SizeReport {
        let replica = ReplicaSize {
            directory: 0,
            bytes,
        };
        SizeReport {
            directories: vec![Directory {
                total_bytes: 1000,
                usable_bytes,
            }],
            replicas: [("t".to_owned(), [(INDEX, replica)].into())].into(),
        }
    }

    #[test]
    fn finished_move_corrects_usable_space_until_reports_reflect_it() {
        let at = |seconds| Instant(0) + Duration::from_secs(seconds);
        let usable =
            |sizes: &Sizes| [SOURCE, TARGET].map(|it| sizes.directories(it)[0].usable_bytes);
        let mut sizes = Sizes::default();
        sizes.insert(SOURCE, report(100, 300), at(0));
        sizes.insert(TARGET, report(900, 100), at(0));
        let before = PartitionRegistration {
            replicas: vec![TARGET, SOURCE],
            adding_replicas: vec![TARGET],
            removing_replicas: vec![SOURCE],
            ..PartitionRegistration::default()
        };
        let after = PartitionRegistration {
            replicas: vec![TARGET],
            ..PartitionRegistration::default()
        };
        sizes.observe_move_end(("t", INDEX), &before, &after, at(5));
        assert_eq!(usable(&sizes), [400, 700]);
        // The source has not deleted the files yet.
        assert!(!sizes.insert(SOURCE, report(100, 0), at(10)));
        assert!(sizes.insert(TARGET, report(700, 300), at(10)));
        assert_eq!(usable(&sizes), [400, 700]);
        sizes.insert(SOURCE, report(400, 0), at(70));
        assert_eq!(usable(&sizes), [400, 700]);
    }
}
