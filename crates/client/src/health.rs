//! Derives the health of a partition, and the number of broker failures that it tolerates.

use std::collections::BTreeSet;

use crate::PartitionState;

/// A partition together with its topic's `min.insync.replicas`.
#[derive(Clone, Copy, Debug)]
pub struct PartitionHealth<'a> {
    pub partition: &'a PartitionState,
    pub min_in_sync: usize,
}

/// The number of consecutive broker failures that a partition tolerates.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FailureTolerance {
    /// Maximum number of failures after which acks=all writes still succeed. `None` if such writes
    /// are already rejected.
    pub writes: Option<usize>,
    /// Maximum number of failures after which a replica with all committed records can still lead.
    /// `None` if there is no leader now.
    pub reads: Option<usize>,
    /// Maximum number of permanent failures, including disk loss, after which all records
    /// acknowledged with acks=all still exist.
    pub acknowledged: usize,
}

impl PartitionHealth<'_> {
    /// Returns whether the partition has no leader.
    pub fn is_offline(self) -> bool {
        self.partition.leader < 0
    }

    /// Returns whether the ISR is smaller than the replication factor.
    pub fn is_under_replicated(self) -> bool {
        self.partition.is_under_replicated()
    }

    /// Returns whether the ISR is too small for acks=all writes.
    pub fn is_under_min_in_sync(self) -> bool {
        self.partition.in_sync.len() < self.effective_min_in_sync()
    }

    /// Returns whether acks=all writes would fail if one more replica left the ISR.
    pub fn is_at_min_in_sync(self) -> bool {
        self.partition.in_sync.len() == self.effective_min_in_sync()
    }

    /// Returns `min.insync.replicas`, capped at the replication factor. While the ELR has members,
    /// the leader also counts the replicas that are being added.
    pub fn effective_min_in_sync(self) -> usize {
        let cap = match self.partition.eligible.is_empty() {
            true => self.partition.replication_factor(),
            false => self.partition.replicas.len(),
        };
        self.min_in_sync.min(cap).max(1)
    }

    /// Returns a label for the most severe condition.
    pub fn label(self) -> &'static str {
        if self.is_offline() {
            "offline"
        } else if self.is_under_min_in_sync() {
            "under min ISR"
        } else if self.is_under_replicated() {
            "under-replicated"
        } else {
            "good"
        }
    }

    pub fn failure_tolerance(self) -> FailureTolerance {
        let in_sync = self.partition.in_sync.len();
        let is_up = |id: &&i32| !self.partition.offline.contains(id);
        let complete: BTreeSet<&i32> = self
            .partition
            .in_sync
            .iter()
            .chain(&self.partition.eligible)
            .collect();
        let has_leader = !self.is_offline();
        FailureTolerance {
            writes: in_sync
                .checked_sub(self.effective_min_in_sync())
                .filter(|_| has_leader),
            reads: complete
                .iter()
                .copied()
                .filter(is_up)
                .count()
                .checked_sub(1)
                .filter(|_| has_leader),
            acknowledged: complete.len().saturating_sub(1),
        }
    }
}

impl FailureTolerance {
    /// Returns the minimum over all partitions, or `None` if there are none.
    pub fn minimum(tolerances: impl IntoIterator<Item = Self>) -> Option<Self> {
        // `None` orders before every `Some`, so it is the minimum.
        tolerances.into_iter().reduce(|a, b| Self {
            writes: a.writes.min(b.writes),
            reads: a.reads.min(b.reads),
            acknowledged: a.acknowledged.min(b.acknowledged),
        })
    }

    /// Formats the tolerated failure counts as one line.
    pub fn summary(self) -> String {
        let format_count = |count: Option<usize>| match count {
            None => "unavailable".to_owned(),
            Some(count) => count.to_string(),
        };
        format!(
            "Broker failures tolerated: writes {}, reads {}, data {}",
            format_count(self.writes),
            format_count(self.reads),
            self.acknowledged
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(leader: i32, in_sync: &[i32], eligible: &[i32]) -> PartitionState {
        let replicas = vec![1, 2, 3];
        let offline = replicas
            .iter()
            .copied()
            .filter(|id| !in_sync.contains(id))
            .collect();
        PartitionState {
            index: 0,
            leader,
            leader_epoch: 4,
            replicas,
            adding: Vec::new(),
            in_sync: in_sync.to_vec(),
            offline,
            eligible: eligible.to_vec(),
            last_known_eligible: Vec::new(),
        }
    }

    fn tolerated_failures(partition: &PartitionState) -> (Option<usize>, Option<usize>, usize) {
        let health = PartitionHealth {
            partition,
            min_in_sync: 2,
        };
        let survives = health.failure_tolerance();
        (survives.writes, survives.reads, survives.acknowledged)
    }

    #[test]
    fn failure_tolerance_depends_on_isr_and_elr_size() {
        assert_eq!(
            tolerated_failures(&partition(1, &[1, 2, 3], &[])),
            (Some(1), Some(2), 2)
        );
        assert_eq!(
            tolerated_failures(&partition(1, &[1, 2], &[])),
            (Some(0), Some(1), 1)
        );
        // The eligible replica is down. It cannot lead, but its disk has all committed records.
        assert_eq!(
            tolerated_failures(&partition(1, &[1], &[2])),
            (None, Some(0), 1)
        );
        assert_eq!(
            tolerated_failures(&partition(-1, &[], &[1, 2])),
            (None, None, 1)
        );
    }

    #[test]
    fn label_names_most_severe_condition() {
        let reported = |partition: &PartitionState| {
            PartitionHealth {
                partition,
                min_in_sync: 2,
            }
            .label()
        };
        assert_eq!(reported(&partition(1, &[1, 2, 3], &[])), "good");
        assert_eq!(reported(&partition(1, &[1, 2], &[])), "under-replicated");
        assert_eq!(reported(&partition(1, &[1], &[2])), "under min ISR");
        assert_eq!(reported(&partition(-1, &[1], &[2])), "offline");
    }

    #[test]
    fn weakest_partition_determines_topic_tolerance() {
        let strong = partition(1, &[1, 2, 3], &[]);
        let weak = partition(1, &[1], &[]);
        let health_of = |partition| PartitionHealth {
            partition,
            min_in_sync: 2,
        };
        let all = FailureTolerance::minimum([
            health_of(&strong).failure_tolerance(),
            health_of(&weak).failure_tolerance(),
        ]);
        let all = all.expect("two partitions");
        assert_eq!(
            (all.writes, all.reads, all.acknowledged),
            (None, Some(0), 0)
        );
        assert_eq!(
            all.summary(),
            "Broker failures tolerated: writes unavailable, reads 0, data 0"
        );
        assert_eq!(FailureTolerance::minimum([]), None);
    }

    #[test]
    fn replica_being_added_is_not_missing_and_does_not_raise_min_isr() {
        let mut moving = partition(1, &[1], &[]);
        moving.adding = vec![2, 3];
        let health = PartitionHealth {
            partition: &moving,
            min_in_sync: 2,
        };
        assert_eq!(health.label(), "good");
        assert_eq!(health.failure_tolerance().writes, Some(0));
        moving.eligible = vec![2];
        assert_eq!(tolerated_failures(&moving).0, None);
        (moving.adding, moving.eligible) = (vec![3], Vec::new());
        assert_eq!(tolerated_failures(&moving).0, None);
    }

    #[test]
    fn min_isr_is_capped_at_replication_factor() {
        let mut lone = partition(1, &[1], &[]);
        lone.replicas = vec![1];
        let health = PartitionHealth {
            partition: &lone,
            min_in_sync: 2,
        };
        assert!(!health.is_under_min_in_sync() && health.is_at_min_in_sync());
        assert_eq!(health.failure_tolerance().writes, Some(0));
    }
}
