//! The stored state of a consumer group: the latest value of each record key.
//!
//! The keys are independent of each other, so every order and subset of records that compaction can
//! leave behind replays to the same state.

use std::collections::BTreeMap;
use std::mem::replace;
use std::sync::Arc;

use assignor_core::{Assignment, Assignor};

use crate::{
    ConsumerGroupState, ConsumerMetadata, ConsumerRecord, CurrentAssignment, EpochMetadata,
    GroupEpoch, MemberId, ResolvedRegex, TargetMetadata,
};

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct StoredGroup {
    pub(super) epoch: Option<EpochMetadata>,
    pub(super) partition_metadata: Option<()>,
    pub(super) target_epoch: Option<TargetMetadata>,
    pub(super) members: BTreeMap<MemberId, Arc<ConsumerMetadata>>,
    pub(super) targets: BTreeMap<MemberId, Assignment>,
    pub(super) current: BTreeMap<MemberId, Arc<CurrentAssignment>>,
    pub(super) regexes: BTreeMap<Arc<str>, Arc<ResolvedRegex>>,
}

impl StoredGroup {
    /// Applies a record and returns the record that undoes it.
    pub(super) fn apply(&mut self, record: ConsumerRecord) -> ConsumerRecord {
        use ConsumerRecord as Record;
        match record {
            Record::Epoch(value) => Record::Epoch(replace(&mut self.epoch, value)),
            Record::PartitionMetadata(value) => {
                Record::PartitionMetadata(replace(&mut self.partition_metadata, value))
            }
            Record::TargetEpoch(value) => {
                Record::TargetEpoch(replace(&mut self.target_epoch, value))
            }
            Record::Member(key, value) => {
                Record::Member(key.clone(), replace_entry(&mut self.members, key, value))
            }
            Record::Target(key, value) => {
                Record::Target(key.clone(), replace_entry(&mut self.targets, key, value))
            }
            Record::Current(key, value) => {
                Record::Current(key.clone(), replace_entry(&mut self.current, key, value))
            }
            Record::Regex(key, value) => {
                Record::Regex(key.clone(), replace_entry(&mut self.regexes, key, value))
            }
        }
    }

    /// Returns whether no key has a value, which means that the group does not exist.
    pub(super) fn is_empty(&self) -> bool {
        self.epoch.is_none()
            && self.partition_metadata.is_none()
            && self.target_epoch.is_none()
            && self.members.is_empty()
            && self.targets.is_empty()
            && self.current.is_empty()
            && self.regexes.is_empty()
    }

    /// Returns the tombstones that delete the group, in the order that Kafka's replay requires.
    pub(super) fn tombstones(&self) -> Vec<ConsumerRecord> {
        use ConsumerRecord as Record;
        let current = self.current.keys().cloned();
        let targets = self.targets.keys().cloned();
        let members = self.members.keys().cloned();
        let regexes = self.regexes.keys().cloned();
        current
            .map(|member| Record::Current(member, None))
            .chain(targets.map(|member| Record::Target(member, None)))
            .chain([Record::TargetEpoch(None)])
            .chain(members.map(|member| Record::Member(member, None)))
            .chain(regexes.map(|regex| Record::Regex(regex, None)))
            .chain([Record::PartitionMetadata(None), Record::Epoch(None)])
            .collect()
    }

    pub(super) fn group_epoch(&self) -> GroupEpoch {
        self.epoch.map_or(GroupEpoch::INITIAL, |value| value.epoch)
    }

    pub(super) fn metadata_hash(&self) -> i64 {
        self.epoch.map_or(0, |value| value.metadata_hash)
    }

    pub(super) fn assignment_epoch(&self) -> GroupEpoch {
        self.target_epoch
            .map_or(GroupEpoch::INITIAL, |value| value.epoch)
    }

    pub(super) fn is_target_outdated(&self) -> bool {
        self.assignment_epoch() < self.group_epoch()
    }

    pub(super) fn target_assignment(&self, member: &MemberId) -> Assignment {
        self.targets.get(member).cloned().unwrap_or_default()
    }

    pub(super) fn current_assignment(&self, member: &MemberId) -> Arc<CurrentAssignment> {
        self.current.get(member).cloned().unwrap_or_default()
    }

    /// Derives the group's state, in time proportional to the number of members.
    pub(super) fn state(&self) -> ConsumerGroupState {
        let is_reconciled = |member| {
            let current = self.current.get(member);
            current.is_some_and(|current| current.is_reconciled_to(self.assignment_epoch()))
        };
        if self.members.is_empty() {
            ConsumerGroupState::Empty
        } else if self.is_target_outdated() {
            ConsumerGroupState::Assigning
        } else if self.members.keys().all(is_reconciled) {
            ConsumerGroupState::Stable
        } else {
            ConsumerGroupState::Reconciling
        }
    }
}

fn replace_entry<K: Ord, V>(map: &mut BTreeMap<K, V>, key: K, value: Option<V>) -> Option<V> {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    }
}

/// Returns the enabled assignor that most members prefer. The earlier one wins a tie, so the first
/// is the default.
pub(super) fn elect_assignor(enabled: &[Assignor], votes: impl Fn(&str) -> usize) -> Assignor {
    let candidates = enabled.iter().rev().copied();
    let winner = candidates.max_by_key(|assignor| votes(assignor.name()));
    winner.unwrap_or(Assignor::Uniform)
}
