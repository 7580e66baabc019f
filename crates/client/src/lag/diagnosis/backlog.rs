//! Decides which partitions are behind, and tracks those that no cause explains yet.

use std::collections::BTreeMap;
use std::time::Duration;

use lag_core::FirstUnread;

use crate::lag::facts::GroupFacts;
use crate::lag::figures::PartitionLag;
use crate::{GroupMember, GroupState, PartitionName};

/// The longest wait that a rare commit can excuse. Kafka Streams commits every 30 seconds and Kafka
/// Connect every 60. A longer interval means that the partition was idle.
const COMMIT_WAIT_MAX: Duration = Duration::from_secs(90);
/// Records per second above which a partition without a commit must have records to commit.
const ACTIVE_RATE_MIN: f64 = 1.0;

pub(super) struct Backlog<'a> {
    pub(super) facts: &'a GroupFacts,
    pub(super) group: &'a GroupState,
    pub(super) max_lag: Duration,
    /// The index in `group.members` of each partition's current owner.
    owners: BTreeMap<&'a PartitionName, usize>,
    unexplained: Vec<&'a PartitionLag>,
}

impl<'a> Backlog<'a> {
    pub(super) fn new(facts: &'a GroupFacts, group: &'a GroupState, max_lag: Duration) -> Self {
        let mut owners = BTreeMap::new();
        for (index, member) in group.members.iter().enumerate() {
            owners.extend(member.assigned.iter().map(|partition| (partition, index)));
        }
        let mut backlog = Self {
            facts,
            group,
            max_lag,
            owners,
            unexplained: Vec::new(),
        };
        let partitions = facts.lag.partitions.iter();
        // A group without any commit may store its offsets elsewhere.
        let has_commits = partitions.clone().any(|lag| lag.committed.is_some());
        let behind = partitions.filter(|lag| has_commits && backlog.is_behind(lag));
        backlog.unexplained = behind.collect();
        backlog
    }

    pub(super) fn is_explained(&self) -> bool {
        self.unexplained.is_empty()
    }

    pub(super) fn unexplained(&self) -> &[&'a PartitionLag] {
        &self.unexplained
    }

    /// Removes and returns the partitions that a cause explains.
    pub(super) fn take(
        &mut self,
        is_explained: impl Fn(&PartitionLag) -> bool,
    ) -> Vec<&'a PartitionLag> {
        self.unexplained
            .extract_if(.., |lag| is_explained(lag))
            .collect()
    }

    /// Removes the given partitions, which must be ordered by name.
    pub(super) fn remove(&mut self, explained: &[&PartitionLag]) {
        self.take(|lag| {
            explained
                .binary_search_by(|other| other.name.cmp(&lag.name))
                .is_ok()
        });
    }

    pub(super) fn has_assignments(&self) -> bool {
        !self.owners.is_empty()
    }

    pub(super) fn owner_index(&self, partition: &PartitionLag) -> Option<usize> {
        self.owners.get(&partition.name).copied()
    }

    pub(super) fn owner(&self, partition: &PartitionLag) -> Option<&'a GroupMember> {
        self.group.members.get(self.owner_index(partition)?)
    }

    /// Returns the time since the last rebalance began, if one is known.
    pub(super) fn since_rebalance(&self) -> Option<Duration> {
        match &self.facts.rebalances {
            Some(history) => Some(history.last()?.age),
            None => self.facts.has_membership_changed.then_some(Duration::ZERO),
        }
    }

    /// Returns whether the committed offset has not changed for longer than is normal.
    pub(super) fn is_stalled(&self, partition: &PartitionLag) -> bool {
        match partition.activity {
            Some(activity) => activity.since_advance >= self.tolerated_wait(partition),
            None => partition.committed.is_none(),
        }
    }

    /// Returns how long a record may wait for its commit.
    pub(super) fn tolerated_wait(&self, partition: &PartitionLag) -> Duration {
        let interval = partition.activity.and_then(|activity| {
            match self.group.members.is_empty() && !self.group.are_members_hidden {
                // The last commit may be an offset reset, so an interval counts only if it repeats.
                true => activity.commit_interval.min(activity.previous_interval),
                false => activity.commit_interval,
            }
        });
        let expected = interval.map_or(Duration::ZERO, |interval| {
            interval.saturating_add(interval / 2)
        });
        self.max_lag.max(expected.min(COMMIT_WAIT_MAX))
    }

    fn is_behind(&self, partition: &PartitionLag) -> bool {
        let (Some(status), Some(summary)) = (partition.status(), partition.summary()) else {
            let is_active = partition
                .produce_rate()
                .is_some_and(|rate| rate >= ACTIVE_RATE_MIN);
            return is_active
                && self
                    .since_rebalance()
                    .is_some_and(|time| time >= self.max_lag);
        };
        if status.first_unread == FirstUnread::None {
            return false;
        }
        let tolerated = self.tolerated_wait(partition);
        if summary
            .age
            .or(partition.unread_for)
            .is_some_and(|age| age < tolerated)
        {
            return false;
        }
        // Producers may set old timestamps, so a consumer that advances is also judged by its rate.
        let unread = (summary.records - summary.lost_records) as f64;
        let is_small = |rate: f64| unread <= rate * tolerated.as_secs_f64();
        self.is_stalled(partition) || !partition.consume_rate().is_some_and(is_small)
    }
}
